"""Crashes within steps, unsynced writes, duplicates, bounds, and what a report says of them."""

import random
import shlex
import sys
from itertools import product

import pytest

from checker.lang import always
from checker.lang.errors import CallError
from checker.tools.test.api import check_implementation
from checker.tools.test.bounds import UNBOUNDED, Usage
from checker.tools.test.disks import Disk, list_crash_points
from checker.tools.test.interface import Reply, Sync, Write, thaw
from checker.tools.test.model import build_model, follow_trace
from checker.tools.test.plan import build_plan
from checker.tools.test.player import Player
from checker.tools.test.traces import list_steps
from tests.tools.test import toys

QUICK = 0.01
AHEAD = "backup_is_not_ahead"


def list_labels(result, name):
    return [step.event.label for step in result[name].trace.steps[1:]]


def list_crashes(outputs):
    """By brute force: each disk that a crash after some outputs can leave, with the most replies sent by then."""
    crashes = {}
    for end in range(len(outputs) + 1):
        versions = {"a": [None], "b": [None]}
        for output in outputs[:end]:
            if isinstance(output, Write):
                versions[output.file].append(output.content)
            elif isinstance(output, Sync):
                versions = {
                    f: version[-1:] if output.file in (None, f) else version
                    for f, version in versions.items()
                }
        crashes |= dict.fromkeys(product(*versions.values()), outputs[:end].count(Reply(1)))
    return crashes


def test_the_crash_points_cover_every_crash():
    draw = random.Random(0)
    choices = [Reply(1), *(Sync(file, 0) for file in ("a", "b", None)), *map(Write, "aabb", (1, 2, 1, None))]
    for _ in range(300):
        outputs = draw.choices(choices, k=draw.randrange(8))
        points = [(0, Disk()), *list_crash_points(Disk(), outputs), (len(outputs), Disk().record(outputs))]
        crashes = {
            tuple(map(thaw(restart.files).get, "ab")): outputs[:index].count(Reply(1))
            for index, disk in points
            for restart in disk.list_restarts()
        }
        assert crashes == list_crashes(outputs), outputs


def test_a_step_that_syncs_before_it_sends_is_not_split():
    assert list_crash_points(Disk(), [Write("a", 1), Sync(None, 0), Reply(1)]) == []


@pytest.mark.parametrize(
    ("adapter", "label"),
    [
        (toys.SendsBeforeItWrites, "has not synced yet"),
        (toys.SyncsLate, "has not synced yet"),
        (toys.NeverSyncs, "restarts, without unsynced writes to count"),
        (toys.SyncsAnotherFile, "restarts, without unsynced writes to count"),
    ],
)
def test_a_crash_loses_what_is_not_synced(adapter, label, tmp_path):
    file = tmp_path / "trace.json"
    labels = list_labels(check_implementation(adapter, effort=QUICK, save=file, properties=[AHEAD]), AHEAD)
    assert (len(labels), label in " ".join(labels)) == (3, True)
    assert check_implementation(adapter, replay=file).violated
    assert not check_implementation(toys.Backup, replay=file).violated
    assert check_implementation(adapter, effort=QUICK, restarts=False)


def test_writes_need_a_restart_that_reads_them():
    adapter = type("Forgetful", (toys.Backup,), {"restart": lambda self: None})
    with pytest.raises(CallError, match="needs the parameter `files`"):
        check_implementation(adapter, effort=QUICK)


@pytest.mark.parametrize("network", ["fifo", "unordered"])
def test_only_a_duplicating_network_duplicates(network, tmp_path):
    plain = type("Plain", (toys.CountsMessages,), {"network": network})
    result, file = check_implementation(plain, effort=0.1), tmp_path / "trace.json"
    assert result
    assert any("duplicated messages" in note for note in result.notes)
    assert any("needs a duplicated message" in note for note in result.notes) == (network == "unordered")
    duplicating = type("Duplicating", (plain,), {"duplicating": True})
    labels = list_labels(check_implementation(duplicating, effort=QUICK, save=file), AHEAD)
    assert (len(labels), "a copy stays" in labels[1]) == (3, True)
    assert check_implementation(duplicating, replay=file).violated
    assert check_implementation(plain, replay=file).exit_code == 3


class Collects(toys.Toy):
    """Node 1 must get 20 messages in reverse order, so all of them must be in flight at once."""

    network, nodes, restarts = "unordered", 2, False

    def boot(self):
        self.state = 20
        for number in range(20) if self.me == 0 else ():
            self.send(1, number)

    def receive(self, sender, message):
        self.state -= message == self.state - 1

    def view(self):
        return self.state

    @always
    def is_incomplete(self, views):
        return views[1] > 0


def test_the_unbounded_network_holds_any_number_of_messages():
    result = check_implementation(Collects, effort=0.1)
    assert len(result["is_incomplete"].trace.steps) == 22
    assert any(note.startswith("found by unbounded network") for note in result.notes)


def test_a_step_may_send_more_messages_than_the_engine_takes_at_once():
    def request(self, id, operation, value):
        for number in range(40):
            self.send(1, {"type": "count", "value": 9 * (number == 39)})

    assert check_implementation(type("Chatty", (toys.Backup,), {"request": request}), effort=QUICK)[
        AHEAD
    ].trace


@pytest.mark.parametrize("network", ["tcp", "fifo", "unordered", "fifo duplicating", "unordered duplicating"])
def test_the_model_follows_any_trace_that_the_player_amends(network):
    members = {"network": network.split()[0], "duplicating": " " in network}
    system, draw = toys.build_system(type("Variant", (toys.Diverges,), members)), random.Random(network)
    model = build_model(system, UNBOUNDED)
    for _ in range(10):
        player = Player(system)
        for _ in range(30):
            offers = [offer for local in player.locals for offer in system.list_offers(local)]
            usage = Usage(player.issued)
            events = [
                (x.node, event) for x in offers for event, _ in UNBOUNDED.admit(usage, x, system.manifest)
            ]
            events += [(1, event) for event in system.events.values if hasattr(event, "sender")]
            player.give(*draw.choice(events), lost=[(1, 0)] * (draw.random() < 0.3))
        player.lose_in_flight()
        assert len(list(follow_trace(model, player))) == len(list(list_steps(system, player.taken))) > 3


@pytest.mark.parametrize("state", ["", '"fingerprint": "dead", "view": 7, '])
def test_an_exception_without_a_view_is_a_finding(state):
    script = f"""
import sys
print('{{"protocol": 1, "name": "panics", "network": "fifo", "family": "raft"}}', flush=True)
view = '{{"role": "follower", "term": 0, "log": [], "commit": 0}}'
for line in sys.stdin:
    answer = '"fingerprint": "idle", "timers": ["election"], "view": ' + view
    if "timeout" in line:
        answer = '{state}"outputs": [{{"type": "exception", "error": "index out of range"}}]'
    if "quiet" not in line:
        print("{{" + answer + "}}", flush=True)
"""
    (violated,) = check_implementation(command=shlex.join([sys.executable, "-c", script])).violated
    assert (violated.name, len(violated.trace.steps)) == ("no_exception", 2)
    assert "index out of range" in violated.why[0]


def test_a_python_node_may_be_unreadable_after_an_exception():
    def receive(self, sender, message):
        del self.count
        raise LookupError

    assert check_implementation(type("Broken", (toys.Backup,), {"receive": receive}))["no_exception"].trace


def test_the_user_raises_a_bound():
    assert check_implementation(toys.WrapsAround, effort=0.05)
    assert check_implementation(toys.WrapsAround, effort=0.05, bounds={"requests": 50}).violated


@pytest.mark.parametrize("bounds", [{"request": 1}, {"in_flight": 0}, {"in_flight": 65}, {"steps": "many"}])
def test_an_invalid_bound_is_refused(bounds):
    with pytest.raises(CallError, match=next(iter(bounds))):
        build_plan(toys.build_system(toys.Backup), restarts=True, effort=1, bounds=bounds)


def test_bounds_grow_with_the_effort_and_the_nodes():
    def measure(name, effort=1, nodes=3, choose=max, **bounds):
        plan = build_plan(toys.build_system(toys.ToyRaft, nodes), restarts=True, effort=effort, bounds=bounds)
        return choose(getattr(stage.bounds, name) for stage in plan)

    assert measure("requests") < measure("requests", effort=2) < measure("requests", effort=8)
    assert [measure("in_flight", nodes=nodes, choose=min) for nodes in (3, 5, 7)] == [1, 2, 3]
    assert (measure("timeouts", timeouts=1), measure("timeouts", timeouts=99)) == (1, 99)


class HasUnusedInputs(toys.Backup):
    def timers(self):
        return [*super().timers(), "reset"]

    def timeout(self, timer):
        if timer == "reset":
            self.count += 1
        else:
            super().timeout(timer)

    backup_catches_up = None


def test_the_report_lists_what_was_exercised():
    notes = check_implementation(HasUnusedInputs, effort=QUICK, bounds={"timeouts": 0}).notes
    expected = "messages received: count; timers fired: heartbeat (never: reset); requests made: write"
    assert any(note.startswith(expected) for note in notes)


def test_a_stage_without_a_leader_is_no_evidence():
    result = check_implementation(toys.ToyRaft, nodes=5, effort=0.02, bounds={"in_flight": 1, "timeouts": 1})
    assert any("exhaustive, but no evidence: no leader was elected" in note for note in result.notes)


class Lease(toys.Toy):
    """Node 0 grants a lease to node 1, and takes it back when its own timer expires."""

    nodes, restarts = 2, False

    def boot(self):
        self.state = "holds" if self.me else "granted"

    def timers(self):
        return [] if self.state == "free" else ["expiry"]

    def timeout(self, timer):
        self.state = "free"

    def view(self):
        return self.state

    @always
    def is_exclusive(self, views):
        return views != ["free", "holds"]


class TimedLease(Lease):
    def may_fire(self, views, node, timer):
        return node == 1 or views[1] == "free"


@pytest.mark.parametrize("network", ["fifo", "unordered"])
def test_a_timing_assumption_rules_out_traces(network):
    assert check_implementation(Lease, effort=QUICK).violated
    result = check_implementation(type("Timed", (TimedLease,), {"network": network}), effort=QUICK)
    assert result
    assert any("may_fire" in note for note in result.notes)


class BootsInTwoWrites(toys.Toy):
    nodes = 1

    def boot(self):
        self.state = 0
        for file in ("meta", "log"):
            self.write(file, 1)
            self.sync()

    def restart(self, files):
        self.state = files["log"] if "meta" in files else 0


def test_a_node_may_crash_during_its_first_boot():
    (violated,) = check_implementation(BootsInTwoWrites, effort=QUICK).violated
    assert "KeyError" in "\n".join(violated.why)


def test_with_tcp_a_crash_may_come_between_two_messages():
    outputs = [Sync(None, 1), Write("a", 1)]
    assert [len(list_crash_points(Disk(), outputs, linked)) for linked in (0, 2)] == [0, 1]


class CountsChanges(toys.Toy):
    nodes, restarts, object = 1, False, "register"

    def boot(self):
        self.state = 0

    def operations(self):
        return ["remove 0"]

    def request(self, id, operation, value):
        self.state += 1

    def view(self):
        return self.state

    @always
    def has_one_change(self, views):
        return views[0] < 2


@pytest.mark.parametrize("changes", [1, 2])
def test_no_stage_exceeds_the_bound_on_changes(changes):
    result = check_implementation(
        CountsChanges, effort=QUICK, bounds={"changes": changes}, properties=["has_one_change"]
    )
    assert len(result.violated) == changes - 1
