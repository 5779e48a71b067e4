"""The simulator of `quorate test`: what it finds alone, its bounds, larger clusters, and nodes without fingerprints."""

import json
import shlex
import sys
from random import Random

import pytest
from attrs import asdict

from checker.engine.search.budget import Budget, Meter
from checker.explorer.implementations import open_explorer
from checker.lang import Reply, Send, always
from checker.lang.errors import CallError
from checker.lang.model import identify
from checker.lang.values import number_of
from checker.library.discovery import is_broken
from checker.result.result import Evidence
from checker.tools.test.adapter import TRIALS, Adapter, InProcess
from checker.tools.test.api import Settings, check_implementation, run_test
from checker.tools.test.bounds import UNBOUNDED, Bounds, Stimulus
from checker.tools.test.interface import Timeout
from checker.tools.test.model import build_model, follow_trace
from checker.tools.test.plan import build_plan, prepare_start
from checker.tools.test.player import Move, find_stimulus
from checker.tools.test.properties import ANSWERED, Activity
from checker.tools.test.runner import Runner
from checker.tools.test.simulation import simulate
from checker.tools.test.system import build_system
from checker.tools.test.table import Table
from checker.tools.test.traces import list_steps
from specs.consensus.raft import raft, reads, server
from tests.tools.test import toys

QUICK = 0.01
VARIANTS = [
    cls
    for module in (raft, reads)
    for cls in vars(module).values()
    if isinstance(cls, type) and issubclass(cls, raft.Raft) and is_broken(cls)
]


class ServesReads(toys.ToyRaft):
    """`waiting` has the ids of the reads that the leader has accepted in its term. They wait for its first write."""

    object = "register"
    spec = reads.RaftReads
    waiting = ()

    def operations(self):
        return ["write", "read"] * bool(super().operations())

    def request(self, id, operation, value):
        if operation == "read":
            self.waiting = (*self.waiting[: self.state.reads], id)
        self.finish(self.server.request(self.node, self.state, value or reads.Read()))

    def receive(self, sender, message):
        if "entries" in message:
            message["entries"] = tuple(raft.Entry(**entry) for entry in message["entries"])
        name = message.pop("type")
        decoded = (getattr(reads, name, None) or getattr(server, name))(**message)
        self.finish(self.server.receive(self.node, self.state, raft.Node(sender + 1), decoded))

    def finish(self, step):
        applied = self.state.commit_index
        self.state, effects = step
        for entry in self.state.log[applied : self.state.commit_index]:
            self.reply(entry.command)
        for effect in effects:
            if isinstance(effect, Send):
                message = {"type": type(effect.message).__name__, **asdict(effect.message)}
                self.send(number_of(effect.to) - 1, message)
            elif isinstance(effect, Reply):
                (_, count, index), waiting = (
                    asdict(*asdict(effect, recurse=False).values()).values(),
                    self.waiting,
                )
                self.waiting = (*[None] * count, *waiting[count:])
                for id in filter(None, waiting[:count]):
                    self.reply(id, self.state.log[index - 1].command if index else None)

    def fingerprint(self):
        return self.save()

    def save(self):
        return self.state, self.waiting

    def load(self, snapshot):
        self.state, self.waiting = snapshot


def without_fingerprint(adapter):
    return type("Private", (adapter,), {"fingerprint": Adapter.fingerprint, "save": Adapter.save})


@pytest.mark.parametrize("variant", VARIANTS, ids=identify)
def test_each_broken_variant_of_raft_is_found(variant):
    base = ServesReads if issubclass(variant, reads.RaftReads) else toys.ToyRaft
    adapter = type("Variant", (base,), {"spec": variant, "network": "unordered"})
    system = build_system(Table(InProcess(adapter, None, {})), skipped=[ANSWERED] * (base is ServesReads))
    is_late = variant in (reads.RaftReadsLateConfirmations, reads.RaftReadsVerifiedBefore)
    plan = build_plan(system, restarts=True, effort=1)
    stage = next(step for step in plan if step.name == ("stale read" if is_late else "simulation"))
    assert Runner(system, Meter(Budget())).search(stage, prepare_start(system, stage))[1] is not None


def test_correct_reads_raise_no_alarm():
    assert check_implementation(without_fingerprint(ServesReads), effort=0.02, skip_properties=[ANSWERED])


@pytest.mark.parametrize("network", ["tcp", "fifo", "unordered", "fifo duplicating", "unordered duplicating"])
@pytest.mark.parametrize("adapter", [toys.Diverges, toys.ToyRaft, toys.Register])
def test_every_run_is_a_trace_of_the_model_within_the_bounds(adapter, network):
    members = {"network": network.split()[0], "duplicating": " " in network}
    system, random = toys.build_system(type("Variant", (adapter,), members)), Random(0)
    model, bounds = build_model(system, UNBOUNDED), Bounds(3, timeouts=2, requests=3, retries=1, restarts=1)
    for _ in range(8):
        player = simulate(system, bounds, 40, random, Activity(), int)
        assert len(list(follow_trace(model, player))) == len(list(list_steps(system, player.taken)))
        stimuli = [find_stimulus(system, move) for move in player.taken if isinstance(move, Move)]
        assert stimuli.count(Stimulus.TIMEOUT) <= 2
        assert stimuli.count(Stimulus.RESTART) <= 1
        assert len(player.issued) <= 3
        assert len(player.in_flight) <= 3


class NeedsTwoVotes(toys.ToyRaft):
    """It is correct with three nodes."""

    class spec(raft.Raft):  # noqa: N801 -- the attribute's name
        def is_majority(self, nodes):
            return len(nodes) >= 2


class ClaimsFiveNodes(NeedsTwoVotes):
    max_nodes = 5


@pytest.mark.parametrize(("adapter", "nodes"), [(NeedsTwoVotes, None), (ClaimsFiveNodes, 3)])
def test_no_other_size_is_tested_unless_adapter_and_user_allow_it(adapter, nodes):
    result = check_implementation(without_fingerprint(adapter), nodes=nodes, effort=0.02)
    assert result
    assert any("max_nodes" in note for note in result.notes) == (adapter is NeedsTwoVotes)


def test_a_bug_of_five_nodes_is_saved_replayed_and_explored(tmp_path):
    file = tmp_path / "trace.json"
    result = check_implementation(ClaimsFiveNodes, effort=0.05, save=file)
    assert (result.exit_code, result.constants) == (1, (("nodes", 5),))
    assert check_implementation(ClaimsFiveNodes, replay=file).violated
    with run_test(Settings(adapter=ClaimsFiveNodes, effort=0.05), Meter(Budget())) as outcome:
        explorer, link = open_explorer(outcome.player)
        assert len(explorer.look({"run": link, "at": 0})["state"]["cards"]) == 5


def test_a_pass_lists_the_larger_clusters():
    adapter = type("Scales", (without_fingerprint(toys.ToyRaft),), {"max_nodes": 5})
    notes = check_implementation(adapter, effort=0.02).notes
    assert [note[:21] for note in notes if "simulation of" in note] == [
        "simulation of 5 nodes",
        "simulation of 4 nodes",
    ]


@pytest.mark.parametrize("adapter", [toys.ToyRaft, toys.TwoPhase, toys.Register, toys.Backup])
def test_a_clean_run_without_fingerprints_passes_as_sampled(adapter):
    result = check_implementation(without_fingerprint(adapter), effort=0.02)
    assert (result.exit_code, result.verdict.evidence) == (0, Evidence.SAMPLED)
    assert any("only the simulator ran" in note for note in result.notes)


@pytest.mark.parametrize(
    ("adapter", "name"),
    [
        (toys.ForgetsVote, "election_safety"),
        (toys.ReadsLocally, "linearizable"),
        (toys.SyncsLate, "backup_is_not_ahead"),
        (toys.NeverCatchesUp, "backup_catches_up"),
        (toys.NeverInquires, "participants_decide"),
    ],
)
def test_a_bug_is_found_and_replayed_without_fingerprints(adapter, name, tmp_path):
    private, file = without_fingerprint(adapter), tmp_path / "trace.json"
    assert check_implementation(private, properties=[name], save=file)[name].trace
    assert check_implementation(private, properties=[name], replay=file)[name].trace


@pytest.mark.parametrize("adapter", [toys.TakesNoWrites, toys.OnlyReads, toys.Silent])
def test_a_sample_in_which_nothing_happened_is_inconclusive(adapter):
    assert check_implementation(without_fingerprint(adapter), effort=QUICK).exit_code == 3


def test_a_sample_that_was_cut_short_is_inconclusive():
    assert check_implementation(without_fingerprint(toys.ToyRaft), memory_gib=0.001).exit_code == 3


def test_nondeterminism_is_reported_without_fingerprints():
    with pytest.raises(CallError) as caught:
        check_implementation(without_fingerprint(toys.Nondeterministic), effort=QUICK)
    assert caught.value.problem.code == "test/nondeterministic"


def test_a_run_does_not_replay_a_history_for_each_step():
    with run_test(Settings(adapter=without_fingerprint(toys.Counter)), Meter(Budget())) as outcome:
        assert len(outcome.player.taken) == 8
    nodes = InProcess(without_fingerprint(toys.Counter), None, {})
    for length in range(3 * TRIALS):
        before = nodes.steps
        assert nodes.run(0, [Timeout("tick")] * length).view == length
    assert nodes.steps - before == 1


def test_a_fake_that_only_boot_installs_still_works():
    class InstallsOnce(toys.Counter):
        nodes, current, save = 2, [], Adapter.save

        def boot(self):
            self.state = 0
            self.current[:] = [self]

        def timeout(self, timer):
            self.current[0].state += 1

    nodes = InProcess(InstallsOnce, None, {})
    for length in range(2 * TRIALS):
        assert [nodes.run(me, [Timeout("tick")] * length).view for me in (0, 1)] == [length, length]


class Small:
    @always
    def stays_small(self, views):
        return sum(views) < 30


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize(("limit", "exit_code"), [(9, 0), (10, 1)])
def test_a_program_needs_no_fingerprint(version, limit, exit_code):
    greeting = json.dumps({"protocol": version, "name": "counts", "network": "fifo", "restarts": False})
    script = f"""
import json, sys
print({greeting!r}, flush=True)
for line in sys.stdin:
    count = 0 if "boot" in line else min(count + 1, {limit})
    if "quiet" not in line:
        print(json.dumps(dict(view=count, timers=["heartbeat"])), flush=True)
"""
    command = shlex.join([sys.executable, "-c", script])
    assert check_implementation(command=command, properties_from=Small, effort=0.02).exit_code == exit_code
