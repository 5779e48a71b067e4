"""Timers with durations allow exactly what a brute force over absolute time does, in every engine."""

from collections import deque
from dataclasses import dataclass

import pytest
from quorate import (
    BaseNode,
    CallError,
    Constant,
    Durable,
    Goal,
    NodeId,
    Role,
    SpecError,
    System,
    always,
    final,
    frozen,
    lemma,
    on_message,
    on_timer,
    prove,
    sometimes,
)

from checker.checking.plan.simulation import Simulation
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.options import CheckOptions
from checker.lang.goals import list_goals
from checker.lang.guesses import restart_if_outgrown
from tests.one_search import check

BEATS = 3


@dataclass(frozen=True)
class Beat: ...


class Sender(Role, count=1):
    period: Constant[int] = 1
    sent: int = 0

    def start(self):
        self.beat()

    @on_timer
    def beat(self):
        self.sent += 1
        self.broadcast(Beat())
        if self.sent < BEATS:
            self.set_timer("beat", self.period)


class Watcher(Role):
    patience: Constant[int] = 3
    heard: int = 0
    suspects: bool = False

    def start(self):
        self.set_timer("suspect", ticks=self.patience)

    @on_message
    def hear(self, m: Beat):
        self.heard, self.suspects = min(self.heard + 1, BEATS), False
        self.set_timer("suspect", self.patience)

    @on_timer
    def suspect(self):
        self.suspects = True


@frozen
class Detector(System[Sender | Watcher]):
    nodes: int = 2

    @always
    def is_accurate(self, w):
        return all(n.heard == BEATS or not n.suspects for n in w.nodes.values() if isinstance(n, Watcher))

    @final
    def may_rest(self, w):
        return True


def run_in_absolute_time(model):
    """Return each (sent, heard, suspects) of the detector. Timers and messages have absolute deadlines."""
    limit, horizon = model.max_delay, BEATS * (model.period + model.patience + 2 * model.drift + 3)

    def send(in_flight, now):
        yield (*in_flight, now if limit is not None else 0)
        if model.lossy:
            yield in_flight

    def follow(now, sent, next_beat, in_flight, heard, deadline):
        if next_beat is not None and now >= next_beat:
            for after in send(in_flight, now):
                yield now, sent + 1, now + model.period if sent + 1 < BEATS else None, after, heard, deadline
        if deadline is not None and now >= deadline:
            yield now, sent, next_beat, in_flight, heard, None
        for index in range(min(1, len(in_flight)) if model.fifo else len(in_flight)):
            rest = in_flight[:index] + in_flight[index + 1 :]
            for after in {rest, in_flight if model.duplicating else rest}:
                yield now, sent, next_beat, after, min(heard + 1, BEATS), now + model.patience
        latest = [moment + model.drift for moment in (next_beat, deadline) if moment is not None]
        latest += [message + limit for message in in_flight if limit is not None]
        if now < min([horizon, *latest]):
            yield now + 1, sent, next_beat, in_flight, heard, deadline

    seen = {(0, 1, model.period, first, 0, model.patience) for first in send((), 0)}
    queue = deque(seen)
    while queue:
        new = set(follow(*queue.popleft())) - seen
        seen |= new
        queue += new
    return {(sent, heard, deadline is None) for _, sent, _, _, heard, deadline in seen}


@restart_if_outgrown
def observe(model):
    system = ReferenceSystem(declare(model))
    worlds = list(dict.fromkeys(system.initial()))[:1]
    seen = set(worlds)
    for world in worlds:
        for action in range(len(system.action_names)):
            new = {after for _, after in system.transitions(action, world)} - seen
            seen |= new
            worlds += new
    pairs = (sorted(world.nodes.values(), key=lambda node: hasattr(node, "heard")) for world in worlds)
    return {(sender.sent, watcher.heard, watcher.suspects) for sender, watcher in pairs}


NETWORKS = {"bag": {}, "fifo": {"fifo": True}, "lossy": {"lossy": True}, "copies": {"duplicating": True}}


@pytest.mark.parametrize("network", NETWORKS)
def test_the_states_are_those_of_absolute_time(network):
    for patience, drift, max_delay in [(2, 0, 0), (2, 0, 1), (3, 1, 1), (3, 0, 1), (1, 1, 2), (2, 1, None)]:
        model = Detector(patience=patience, drift=drift, max_delay=max_delay, **NETWORKS[network])
        assert observe(model) == run_in_absolute_time(model), model


@pytest.mark.parametrize("network", ["bag", "fifo"])
@pytest.mark.parametrize("patience", [3, 4])
def test_generated_code_agrees_with_cpython(network, patience):
    model = Detector(patience=patience, drift=1, max_delay=1, **NETWORKS[network])
    python, native = (check(model, engine=engine) for engine in ("python", "native"))
    assert python.holds == native.holds == (patience == 4)
    assert not python.holds or python.states == native.states


class Lazy(Sender):
    """Only its eighth beat is late."""

    def beat(self):
        self.sent += 1
        self.broadcast(Beat())
        self.set_timer("beat", self.period + (self.sent == 8))


class Wary(Watcher):
    def hear(self, m: Beat):
        self.set_timer("suspect", self.patience)


@frozen
class LateBeat(Detector, System[Lazy | Wary]):
    max_delay: int | None = 1


def test_the_simulator_delivers_messages_in_time():
    def simulate(model):
        return Simulation(model, ["is_accurate"], {}, CheckOptions(), False).run(2_000)

    assert simulate(LateBeat(patience=4)) is None
    assert simulate(LateBeat(patience=3)).refuted


# -- leases, on the unbounded network and in a proof --


@dataclass(frozen=True)
class Ask: ...


@dataclass(frozen=True)
class Grant: ...


class Grantor(Role, count=1):
    margin: Constant[int] = 1
    holder: Durable[NodeId | None] = None

    def start(self):
        self.set_timer("release", 2 + self.margin)

    @on_message
    def ask(self, m: Ask, sender: NodeId):
        if self.holder is None:
            self.holder = sender
            self.start()
            self.send(sender, Grant())

    @on_timer
    def release(self):
        self.holder = None


class Tenant(Role):
    has_asked: Durable[bool] = False
    is_waiting: bool = False
    holds: bool = False

    def start(self):
        self.set_timer("want")

    @on_timer
    def want(self):
        if not self.has_asked:
            self.has_asked = self.is_waiting = True
            self.set_timer("expire", 2)
            self.send(self.one(Grantor), Ask())

    @on_message
    def grant(self, m: Grant):
        self.holds = self.is_waiting

    @on_timer
    def expire(self):
        self.is_waiting = self.holds = False


@frozen
class Lease(System[Grantor | Tenant]):
    crashes: int = 1

    @always
    def one_holder(self, w):
        return sum(isinstance(n, Tenant) and n.holds for n in w.nodes.values()) <= 1

    @sometimes
    def is_held(self, w):
        return any(isinstance(n, Tenant) and n.holds for n in w.nodes.values())


@pytest.mark.parametrize(("margin", "drift"), [(0, 0), (1, 0), (1, 1), (2, 1)])
def test_the_unbounded_network_needs_a_margin_above_the_drift(margin, drift):
    result = check(Lease(margin=margin, drift=drift), unbounded_network=True, deadlock=False)
    assert (result.holds, bool(result.refuted)) == (margin > drift, margin <= drift)


def test_the_unbounded_network_leaves_countdowns_and_delays_to_the_bounded_search():
    @frozen
    class Peeking(Lease):
        @always
        def is_never_late(self, w):
            return all(n.ticks_left("expire") != -1 for n in w.nodes.values() if isinstance(n, Tenant))

    options = {"unbounded_network": True, "deadlock": False, "properties": ["is_never_late"]}
    assert not check(Peeking(drift=1), **options).holds


class Racer(BaseNode):
    margin: Constant[int] = 1
    has_expired: bool = False
    has_released: bool = False

    def start(self):
        self.set_timer("expire", 2)
        self.set_timer("release", 2 + self.margin)

    @on_timer
    def expire(self):
        self.has_expired = True

    @on_timer
    def release(self):
        self.has_released = True


@frozen
class Race(System[Racer]):
    drift: int = 1

    @always
    def all_expire_first(self, w):
        return all(a.has_expired or not b.has_released for a in w.nodes.values() for b in w.nodes.values())

    def outlasts(self, a, b):
        expire, release = a.ticks_left("expire"), b.ticks_left("release")
        return a.has_expired or (expire is not None and release is not None and release > expire + self.drift)

    @lemma
    def releases_outlast(self, w):
        return all(self.outlasts(a, b) for a in w.nodes.values() for b in w.nodes.values())


@pytest.mark.parametrize("margin", [1, 2])
def test_a_proof_for_any_size_needs_the_margin_too(margin):
    result = prove(Race(margin=margin), any_size=True, deadlock=False, find_lemmas=False)
    assert (result.holds, bool(result.violated)) == (margin == 2, margin == 1)


# -- goals and mistakes --


class Ripening(BaseNode):
    is_ripe: bool = False

    def start(self):
        self.set_timer("ripen", 40)
        self.set_timer("stir", 7)

    @on_timer
    def stir(self):
        self.set_timer("stir", 7)

    @on_timer
    def ripen(self):
        self.is_ripe = True


class Restless(Ripening):
    def stir(self):
        self.start()


@pytest.mark.parametrize("node", [Ripening, Restless])
def test_time_passes_while_a_goal_is_pursued(node):
    @frozen
    class Cellar(System[node]):
        nodes: int = 1
        ripens = Goal.reaches(lambda w, nodes: all(w.nodes[n].is_ripe for n in nodes))

    assert bool(check(Cellar(), larger_bounds=True).refuted) == (node is Restless)


class Peeker(Ripening):
    def stir(self):
        self.is_ripe = self.ticks_left("ripen") == 5


class Hasty(Ripening):
    def stir(self):
        self.set_timer("stir", 0)


def arm(node):
    node.set_timer("ring", 3)


class Indirect(BaseNode):
    def start(self):
        arm(self)

    @on_timer
    def ring(self):
        pass


@pytest.mark.parametrize(
    ("node", "message"),
    [
        (Peeker, "uses the countdown"),
        (Hasty, "at least 1 tick"),
        (Indirect, "only in a method of the node class"),
    ],
)
def test_a_mistake_with_a_duration_is_an_error(node, message):
    @frozen
    class Mistaken(System[node]):
        nodes: int = 1

    with pytest.raises(SpecError, match=message):
        check(Mistaken())


@pytest.mark.parametrize("seconds", [0, (2, 1), "1", (1, 2, 3)])
def test_a_period_must_be_a_range_of_seconds(seconds):
    with pytest.raises(SpecError, match="has seconds="):
        on_timer(seconds=seconds)(arm)


@pytest.mark.parametrize("constants", [{"drift": -1}, {"max_delay": -1}], ids=str)
def test_a_negative_constant_is_refused_even_if_the_model_declares_it(constants):
    @frozen
    class Declaring(Detector):
        drift: int = 0
        max_delay: int | None = None

    with pytest.raises(CallError, match="not a number from 0 on"):
        check(Declaring(**constants))


def test_the_last_message_of_a_crashed_node_does_not_stop_time():
    @frozen
    class Failover(Detector, System[Lazy | Wary]):
        max_delay: int | None = 1
        patience: int = 4
        crashes: int = 1
        restarts: bool = False
        is_accurate = None
        notices = Goal.reaches(
            lambda w, nodes: any(isinstance(w.nodes[n], Sender) or w.nodes[n].suspects for n in nodes),
            connected=1,
        )

    assert Simulation(Failover(), [], list_goals(Failover), CheckOptions(), False).run(5_000) is None
