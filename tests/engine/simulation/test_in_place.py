"""In-place simulation of node classes finds deep bugs, and respects every part of a model."""

from dataclasses import dataclass
from random import Random

import pytest
from quorate import (
    BaseNode,
    Constant,
    NodeId,
    System,
    SystemState,
    action,
    always,
    boundary,
    frozen,
    on_message,
    on_request,
    on_timer,
)

from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions
from checker.engine.simulation import runs
from checker.engine.simulation.cluster import COPY, DELIVER, FIRE, SimulatedModel, Taken, Violated
from checker.engine.simulation.shortening import drop_duplicates, repeat
from checker.frontend.reader import declare_written
from checker.lang.world import Packet
from specs.reference import failure_detector, failure_detector_variants, multi_paxos, raft


def simulate(model, steps=40_000, seed=0):
    names = [prop.name for prop in declare_written(model).properties]
    simulation = Simulation(model, names, {}, CheckOptions(properties=names, seed=seed), True)
    return simulation, simulation.run(steps)


class CommitsOwnLength(raft.Server):
    def append_entries(self, m: raft.AppendEntries, leader: NodeId) -> None:
        is_accepted = (
            m.term == self.current_term
            and m.prev_log_index <= len(self.log)
            and self.term_at(m.prev_log_index) == m.prev_log_term
        )
        super().append_entries(m, leader)
        if is_accepted:
            self.commit_index = max(self.commit_index, min(m.leader_commit, len(self.log)))


class CountsOldReply(raft.Server):
    def count_reply(self, m: raft.AppendReply, follower: NodeId) -> None:
        super().count_reply(raft.AppendReply(self.current_term, m.success, m.match_index), follower)


class CountsOldPromise(multi_paxos.Server):
    def count_promise(self, m: multi_paxos.Promise, acceptor: NodeId) -> None:
        super().count_promise(multi_paxos.Promise(self.promised, m.accepted), acceptor)


@frozen
class RaftCommitsOwnLength(raft.ReferenceRaft, System[CommitsOwnLength]): ...


@frozen
class RaftCountsOldReply(raft.ReferenceRaft, System[CountsOldReply]): ...


@frozen
class PaxosCountsOldPromise(multi_paxos.MultiPaxos, System[CountsOldPromise]): ...


class CountsOldReplyQuietly(raft.Server):
    """It raises no exception, which would tell the simulator where to look."""

    def count_reply(self, m: raft.AppendReply, follower: NodeId) -> None:
        index = min(m.match_index, len(self.log))
        super().count_reply(raft.AppendReply(self.current_term, m.success, index), follower)


@frozen
class RaftCountsOldReplyQuietly(raft.ReferenceRaft, System[CountsOldReplyQuietly]): ...


@pytest.mark.parametrize(
    "cls", [RaftCommitsOwnLength, RaftCountsOldReply, RaftCountsOldReplyQuietly, PaxosCountsOldPromise]
)
def test_a_deep_mistake_is_found_and_replayed(cls):
    results = (simulate(cls(), seed=seed)[1] for seed in (0, 1))
    result = next(outcome for outcome in results if outcome is not None)
    assert result.engine == "python"
    assert len(result.violated[0].trace.steps) < 90


class KeepsOldBallots(multi_paxos.Server):
    def lead_if_promised(self) -> None:
        reported = list(self.reported)
        super().lead_if_promised()
        if self.role == "leader":
            self.accepted = reported


class CountsOldAccepted(multi_paxos.Server):
    def count_accepted(self, m: multi_paxos.Accepted, acceptor: NodeId) -> None:
        super().count_accepted(multi_paxos.Accepted(self.promised, m.slot), acceptor)


@frozen
class PaxosKeepsOldBallots(multi_paxos.MultiPaxos, System[KeepsOldBallots]): ...


@frozen
class PaxosCountsOldAccepted(multi_paxos.MultiPaxos, System[CountsOldAccepted]): ...


@pytest.mark.parametrize("cls", [PaxosKeepsOldBallots, PaxosCountsOldAccepted])
def test_a_mistake_that_needs_rival_values_for_a_slot_is_found(cls):
    assert simulate(cls(), seed=3)[1].refuted[0] in ("agreement", "learners_agree")


class CountsOldVote(raft.Server):
    def count_vote(self, m: raft.Vote, voter: NodeId) -> None:
        super().count_vote(raft.Vote(self.current_term), voter)


@frozen
class RaftCountsOldVote(raft.ReferenceRaft, System[CountsOldVote]): ...


def test_a_violation_is_shown_with_the_fewest_nodes(monkeypatch):
    monkeypatch.setattr("checker.checking.plan.simulation.IN_PLACE_WEIGHTS", {5: 10_000})
    assert dict(simulate(RaftCountsOldVote())[1].constants)["nodes"] <= 3


@dataclass(frozen=True)
class Ping: ...


class Tallier(BaseNode):
    pings: int = 0

    def start(self) -> None:
        self.set_timer("ping")

    @on_timer
    def ping(self) -> None:
        self.broadcast(Ping())
        if self.resends:
            self.set_timer("ping")

    @on_message
    def count(self, m: Ping) -> None:
        self.pings += 1

    resends: Constant[bool] = True


@frozen
class Tally(System[Tallier]):
    nodes: int = 2

    @always
    def one_ping_at_most(self, w: SystemState[Tallier]) -> bool:
        return all(node.pings < 2 for node in w.nodes.values())


@pytest.mark.parametrize("resends", [True, False])
def test_a_retransmission_replaces_a_duplicate_if_the_protocol_has_one(resends):
    declarations = (declare_written(Tally(resends=resends, duplicating=flag)) for flag in (True, False))
    duplicating, real = (SimulatedModel(declaration, declaration.properties) for declaration in declarations)
    start = duplicating.start(Random(0))
    sender, to = start[0].world.nodes
    copy = Taken(COPY, (Packet(sender, to, Ping()),), None)
    with pytest.raises(Violated) as violated:
        repeat(duplicating, start, [Taken(FIRE, (sender, "ping"), None), copy, copy])
    trace = drop_duplicates(duplicating, real, violated.value)
    actions = trace and [step.action for step in trace[1:]]
    assert actions == ([FIRE, FIRE, DELIVER, DELIVER] if resends else None)


@dataclass(frozen=True)
class Add: ...


@dataclass(frozen=True)
class Total:
    count: int


class Counter(BaseNode):
    mine: list[int] = []
    copy: list[int] = []
    highest: int = 0
    ticks: int = 0
    has_expired: bool = False
    has_regressed: bool = False

    def start(self) -> None:
        self.copy = self.mine
        self.set_timer("expire")

    @on_request
    def add(self, request: Add) -> None:
        self.mine.append(1)
        self.send(self.me, Total(len(self.mine)))

    @on_message
    def hear(self, m: Total) -> None:
        self.has_regressed |= m.count < self.highest
        self.highest = m.count

    @on_timer
    def expire(self) -> None:
        self.has_expired = True


State = SystemState[Counter]


@frozen
class Counters(System[Counter]):
    nodes: int = 2


@frozen
class Aliased(Counters):
    @always
    def holds(self, w: State) -> bool:
        return all(node.mine == node.copy for node in w.nodes.values())


@frozen
class Reordered(Counters):
    @always
    def holds(self, w: State) -> bool:
        return not any(node.has_regressed for node in w.nodes.values())


@frozen
class InOrder(Reordered):
    fifo: bool = True


@frozen
class Ticking(Counters):
    @action
    def tick(self, w: State) -> None:
        for node in w.nodes.values():
            node.ticks = min(node.ticks + 1, 3)

    @always
    def holds(self, w: State) -> bool:
        return not any(node.ticks == 3 and node.has_expired for node in w.nodes.values())


@frozen
class NeverFires(Ticking):
    def may_fire(self, w: State, node: NodeId, timer: str) -> bool:
        return False


@frozen
class Fenced(Ticking):
    @boundary
    def expires_late(self, w: State) -> bool:
        return not any(node.has_expired or node.ticks == 3 for node in w.nodes.values())


@frozen
class ReadsNetwork(Counters):
    @always
    def holds(self, w: State) -> bool:
        return len(w.in_flight) < 3


@frozen
class Steps(Counters):
    @always
    def holds(self, before: State, after: State) -> bool:
        return all(before.nodes[n].highest <= after.nodes[n].highest for n in after.nodes)


@pytest.fixture
def suspicions(monkeypatch):
    """Simulate only in place, and collect the suspected violations that are passed on for replay."""
    handed, repeat = [], runs.repeat
    monkeypatch.setattr(runs.Runs, "_take_whole", lambda self, *_, **__: setattr(self, "_whole_steps", 10**9))
    monkeypatch.setattr(runs, "repeat", lambda *args: handed.append(args) or repeat(*args))
    return handed


@pytest.mark.parametrize("cls", [Aliased, Reordered, Ticking, ReadsNetwork, Steps])
def test_a_run_in_place_finds_a_violation(cls, suspicions):
    assert simulate(cls(), 500)[1].refuted == ("holds",)
    assert suspicions


@pytest.mark.parametrize("cls", [InOrder, NeverFires, Fenced])
def test_a_run_in_place_respects_the_model(cls, suspicions):
    simulation, result = simulate(cls(), 200)
    assert (result, suspicions) == (None, [])
    assert sum(attempt.sample.steps % 10**9 for attempt in simulation.list_attempts()) >= 2_000


@pytest.mark.parametrize(
    ("cls", "refuted"),
    [
        (failure_detector.ReferenceFailureDetector, ()),
        (failure_detector_variants.ReferenceFailureDetectorWaitsOnePeriod, ("strong_accuracy",)),
        (failure_detector_variants.ReferenceFailureDetectorOnLossyNetwork, ("strong_accuracy",)),
    ],
    ids=["correct", "impatient", "lossy"],
)
def test_a_run_in_place_delays_a_message_up_to_max_delay(cls, refuted, suspicions):
    """The correct detector would be wrong if a message could be later, and the impatient one is wrong if it is late."""
    _, result = simulate(cls(), 2_000)
    assert (() if result is None else result.refuted) == refuted
    assert bool(suspicions) == bool(refuted)
