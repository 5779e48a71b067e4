"""A running spec keeps its data through changes, and is deployed only as it was checked."""

import json
import threading
from contextlib import closing, suppress
from pathlib import Path

import pytest
from quorate import CallError, CorruptLog, WarningCode, WriteAheadLog

from checker.cli import cluster_init
from checker.lang import Receive, Request, Start, Timeout
from checker.library.node_specs import find_protocol
from checker.tools.diff import diff
from impl.cluster.schema_guard import check_database
from impl.cluster.settings import Timing
from impl.codec import Malformed
from impl.node import Input
from impl.services.assembly import NodeConfig
from impl.services.generic.from_spec import assemble
from impl.services.generic.notation import MAX_TOKENS, parse_value
from impl.services.generic.spec_export import read_records, write_records
from impl.storage.archive import Archive
from impl.storage.disk import SQLiteDisk
from tests.checking.small_budgets import lower_budgets
from tests.one_search import check
from tests.verdicts.test_cases import run as quorate

SPEC = """
from dataclasses import dataclass
from typing import Annotated
from quorate import *

Number = Annotated[int, Between(0, 3)]

@dataclass(frozen=True)
class Add: ...

@dataclass(frozen=True)
class Total:
    value: Number

class Counter(BaseNode, replies=Total):
    count: Durable[Number] = 0
    heard: Number = 0

    @on_request
    def add(self, request: Add) -> None:
        self.count += 1
        self.reply(Total(self.count))
        self.broadcast(Total(self.count))

    @on_message
    def hear(self, m: Total) -> None:
        self.heard = max(self.heard, m.value)

@frozen
class Counters(System[Counter]):
    nodes: int = 2
    requests: int = 2

    @always
    def kept(self, w: SystemState[Counter]) -> bool:
        return all(any(r.value <= n.count for n in w.nodes.values()) for r in w.replies)
"""
HEARD, HANDLERS, COUNT = "    heard: Number = 0\n", "    @on_request", "    count: Durable[Number] = 0\n"


def add_field(line):
    return HEARD, f"{HEARD}    {line}\n"


def add_upgrade(parameters, body, name="convert"):
    return (
        HANDLERS,
        f"    @on_upgrade\n    def {name}(self, {parameters}) -> None:\n        {body}\n\n{HANDLERS}",
    )


ADDED = add_field("extra: Durable[int] = 7")
NEW_MESSAGE = (
    ("class Counter(", "@dataclass(frozen=True)\nclass Seen: ...\n\nclass Counter("),
    ("m: Total) -> None:\n", "m: Total, sender: NodeId) -> None:\n        self.send(sender, Seen())\n"),
    (
        "@frozen\nclass Counters",
        "    @on_message\n    def note(self, m: Seen) -> None:\n        pass\n\n@frozen\nclass Counters",
    ),
)
MARKS = (
    (COUNT, "    marks: Durable[Annotated[list[bool], MaxLen(3)]] = []\n"),
    ("self.count += 1", "self.marks.append(True)"),
    ("self.count", "len(self.marks)"),
    ("n.count", "len(n.marks)"),
)
FIXED = "-c", "nodes=2", "-c", "requests=2", "-c", "max_in_flight=2"
TO_MARKS = add_upgrade("count: Number", "self.marks += [True for _ in range(count)]")


@pytest.fixture
def write(tmp_path):
    def version(*edits):
        text, folder = SPEC, tmp_path / f"v{len([*tmp_path.glob('v*')])}"
        for old, new in edits:
            assert old in text
            text = text.replace(old, new)
        folder.mkdir()
        (folder / f"counter_{folder.name}.py").write_text(text)
        return str(folder / f"counter_{folder.name}.py")

    return version


def build(spec):
    return assemble(NodeConfig("n1", ("n1", "n2"), {}, Timing(), ""), find_protocol(spec))


@pytest.fixture
def restart(write, tmp_path):
    """Start a version on the one database, take some requests, and return the node's state."""

    def run(*edits, requests=0, adopt=None):
        parts = build(write(*edits))
        (tmp_path / "n1").mkdir(exist_ok=True)
        with closing(SQLiteDisk(tmp_path / "n1")) as disk:
            adopt(disk, parts.schema) if adopt else parts.evolution.adopt(disk)
            archive = Archive(parts.node.protocol, parts.node.me, parts.codec)
            parts.node.states.update(archive.states(disk.load()))
            for event in (Start(), *[Request(parts.service.types.command())] * requests):
                disk.write(archive.changes(parts.node.handle([Input("", event)])))
        return parts.node.states[""]

    return run


# -- what a node stores --

JOBS = ("class Counter(", "@dataclass\nclass Job:\n    age: Number\n\nclass Counter(")
READS = [
    "self.a + self.b",
    "[*self.a, *self.b]",
    "sum([self.a, self.b], [])",
    "vars(self)['a'] + vars(self)['b']",
]


@pytest.mark.parametrize("jobs", READS)
def test_a_change_of_an_item_is_stored_however_it_was_reached(jobs, restart):
    fields = [add_field(f"{name}: Durable[list[Job]] = [Job(0)]") for name in "ab"]
    edits = JOBS, *fields, ("self.count += 1", f"for job in {jobs}:\n            job.age += 1")
    restart(*edits, requests=3)
    state = restart(*edits)
    assert (state.a[0].age, state.b[0].age) == (3, 3)


# -- databases --


@pytest.mark.parametrize("adopt", [None, check_database], ids=["this version", "an earlier version"])
@pytest.mark.parametrize(
    "edit",
    [ADDED, add_field("other: int = 0"), ("(0, 3)", "(0, 9)"), ("requests: int = 2", "limit: int = 5")],
)
def test_new_fields_and_bounds_are_accepted(edit, adopt, restart):
    restart(requests=2, adopt=adopt)
    assert restart(edit, requests=1).count == restart().count == 3


def test_a_field_that_is_added_again_has_its_old_value(restart):
    restart(ADDED, ("self.count += 1", "self.extra += 1"), requests=1)
    restart()
    assert restart(ADDED).extra == 8


@pytest.mark.parametrize(
    ("edits", "why"),
    [
        ([(COUNT, "    count: Durable[int | None] = 0\n")], "the type of `Counter.count`"),
        ([(COUNT, "    count: Durable[Number] = 1\n")], "the value of `count` from `boot`"),
        ([("Constant[int] = 1", "Constant[int] = 2")], "the constant `quorum`"),
        ([add_upgrade("count: Number", "self.count = 1 // (count - 2)")], "ZeroDivisionError"),
        ([add_upgrade("count: Number", "self.count = str(count)")], "TypeError|wrong type"),
        (
            [(COUNT, "    count: Durable[int | None] = 0\n"), add_upgrade("count: int", "count += 1")],
            "does not assign",
        ),
        ([add_upgrade("count: str", "pass")], "str expected"),
        ([add_upgrade("total: int", "pass")], "no durable field `total`"),
        ([add_upgrade("count: int", "self.broadcast(Total(1))")], "sends"),
        ([add_upgrade("", "pass", "first"), add_upgrade("", "pass", "second")], "both `first` and `second`"),
    ],
)
def test_any_other_change_is_refused_and_leaves_the_database(edits, why, restart):
    constant = add_field("quorum: Constant[int] = 1")
    restart(constant, requests=2)
    with pytest.raises(CallError, match=why):
        restart(constant, *edits)
    assert restart(constant).count == 2


def test_an_upgrade_runs_once(restart):
    restart(requests=2)
    assert restart(*MARKS, TO_MARKS, requests=1).marks == restart(*MARKS, TO_MARKS).marks == [True] * 3


def test_an_earlier_version_refuses_an_upgraded_database(restart):
    restart(requests=2)
    restart(*MARKS, TO_MARKS)
    with pytest.raises(CallError, match="lacks `convert`"):
        restart()
    assert restart(*MARKS, TO_MARKS).marks == [True, True]


def test_a_new_database_needs_no_upgrade(restart):
    double = add_upgrade("count: int", "self.count = 2 * count + 1")
    assert restart(double, requests=1).count == restart(double).count == 1


def test_an_upgrade_reads_the_first_value_of_a_field_without_a_record(restart):
    restart(ADDED)
    assert restart(add_upgrade("extra: int", "self.count = extra")).count == 7


def test_an_upgrade_recovers_a_field_that_was_renamed_without_one(restart):
    restart(requests=2)
    assert (restart(*MARKS).marks, restart(*MARKS, TO_MARKS).marks) == ([], [True, True])


def test_a_constant_with_sets_does_not_depend_on_their_order(restart, write):
    zones = add_field("zones: Constant[tuple[frozenset[str], ...]] = (frozenset({'a', 'b', 'c'}),)")

    def adopt_as_before(disk, schema):
        assert "frozenset" not in schema.stored["the constant `zones`"]
        check_database(
            disk, type(schema)(schema.stored | {"the constant `zones`": "(frozenset({'c', 'a', 'b'}),)"}, {})
        )

    restart(zones, requests=1, adopt=adopt_as_before)
    assert restart(zones).count == 1
    with pytest.raises(CallError, match="zones"):
        restart(zones, ("'c'", "'d'"))


# -- peers --


def test_versions_exchange_the_messages_that_both_have(write):
    old, new = build(write()), build(write(ADDED, *NEW_MESSAGE))

    def deliver(sender, receiver, data):
        assert receiver.evolution.compare_peer(sender.schema.shared, "here", "there") is None
        frame = receiver.evolution.translate(sender.schema.shared, sender.codec.pack_plain(["", data]))
        return frame and receiver.codec.unpack(frame, tuple[str, receiver.message])[1].value

    assert (deliver(old, new, {"value": 1}), deliver(new, old, {"Total": {"value": 2}})) == (1, 2)
    assert deliver(new, old, {"Seen": {}}) is None


def test_a_peer_with_other_fields_in_a_message_is_refused(write):
    old, new = build(write()), build(write(("    value: Number\n", "    value: Number\n    more: int = 0\n")))
    assert "`Total`" in new.evolution.compare_peer(old.schema.shared, "here", "there")


@pytest.fixture
def diff_rolling(write, monkeypatch):
    """Compare a version with the first, without the phases that have no bearing on mixed clusters."""
    lower_budgets(monkeypatch)
    for phase in ("_with_larger_systems", "_with_details", "with_lost_work", "with_coverage"):
        monkeypatch.setattr(diff, phase, lambda pair, difference, *_: difference)

    def run(*edits):
        outcome = quorate("diff", write(), write(*edits), "--rolling", "--format", "json", *FIXED)
        return outcome.exit_code, json.loads(outcome.stdout)["mixture"]

    return run


@pytest.mark.parametrize(
    ("edits", "is_safe"),
    [
        ([ADDED, *NEW_MESSAGE], True),
        ([*MARKS, TO_MARKS], True),
        ([*MARKS, TO_MARKS, ("range(count)", "range(count - 1)")], False),
    ],
)
def test_diff_checks_the_mixed_clusters(edits, is_safe, diff_rolling):
    exit_code, mixture = diff_rolling(*edits)
    assert (mixture["stopped"], mixture["refuted"] is None, exit_code != 1) == (None, is_safe, is_safe)


def test_diff_does_not_pass_a_mixture_in_which_a_message_class_differs(diff_rolling):
    exit_code, mixture = diff_rolling(("(0, 3)", "(0, 4)"), ADDED)
    assert (exit_code, "message class" in mixture["stopped"]) == (3, True)


def test_an_export_keeps_the_count_of_unanswered_requests(tmp_path):
    nodes = {"n1": {"unanswered/": b"-1", "state//count": b"\x03"}}
    with (tmp_path / "export").open("wb") as file:
        write_records(file, nodes)
    assert read_records(str(tmp_path / "export")) == nodes


# -- init --


@pytest.mark.parametrize(
    ("edits", "nodes"), [([], "n1, n2"), ([("@frozen\n", "@tolerates(nodes=3)\n@frozen\n")], "n1, n2, n3")]
)
def test_init_chooses_a_size_that_the_model_claims(edits, nodes, write, tmp_path):
    outcome = quorate(
        "cluster", "init", "--cluster", tmp_path / "c", "--service", write(*edits), "--unchecked"
    )
    assert outcome.stdout.endswith(f"with the nodes {nodes}\n")


@pytest.mark.parametrize(
    ("constant", "options", "exit_code"), [("", [], 1), ("", ["--unchecked"], 0), ("crashes: int = 0", [], 0)]
)
def test_init_refuses_a_spec_that_a_crash_breaks(constant, options, exit_code, write, tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_init, "STEPS", 500)
    spec = write((COUNT, "    count: Number = 0\n"), ("requests: int = 2", constant))
    outcome = quorate("cluster", "init", "--cluster", tmp_path / "c", "--service", spec, *options)
    assert (outcome.exit_code, (tmp_path / "c").exists()) == (exit_code, not exit_code)
    assert ("crashes" in outcome.stdout) == bool(exit_code)


@pytest.mark.parametrize(
    ("guard", "count"), [("self.count < self.limit", 5), ("self.count in [*range(self.limit)]", 2)]
)
def test_a_search_bound_is_lifted_if_it_is_only_compared(guard, count, restart):
    limited = ("        self.count += 1", f"        if {guard}:\n            self.count += 1")
    assert restart(add_field("limit: SearchBound[int] = 2"), limited, requests=5).count == count


# -- replies, timers and requests --

STRAY = ("        self.heard = max", "        self.reply(m)\n        self.heard = max")


@pytest.mark.parametrize("edits", [[], [STRAY]])
def test_the_check_reports_a_reply_without_a_request(edits, write):
    result = check(find_protocol(write(*edits))(), deadlock=False)
    assert [x.code for x in result.warnings].count(WarningCode.STRAY_REPLY) == len(edits)


def test_no_client_gets_a_stray_reply(write):
    parts, answers = build(write(STRAY, ("        self.reply(Total(self.count))\n", ""))), []
    types, caller = parts.service.types, type("Caller", (), {"answer": answers.append})
    inputs = [*parts.service.start(parts.node, {}), Input("", Request(types.command()), caller)]
    batch = parts.node.handle([*inputs, Input("", Receive(parts.node.me, types.message(3)))])
    parts.service.records(batch)
    parts.service.after_write(batch)
    assert (answers, [reply.value for _, reply in parts.service.undelivered]) == ([], [3])


def test_a_timer_whose_step_fails_is_set_again(write):
    beat = "    def start(self) -> None:\n        self.set_timer('beat')\n\n    @on_timer\n    def beat(self) -> None:\n"
    parts = build(
        write(
            (
                HANDLERS,
                f"{beat}        self.heard = 1 // self.count\n        self.set_timer('beat')\n\n{HANDLERS}",
            )
        )
    )
    node, timeout = parts.node, Input("", Timeout("beat"))
    node.handle([Input("", Start()), timeout])
    assert node.timers == node.failing_timers == {("", "beat")}
    node.handle([Input("", Request(parts.service.types.command())), timeout])
    assert (node.states[""].heard, node.failing_timers) == (1, set())


def test_a_text_with_too_many_tokens_is_not_parsed(write):
    types = build(write()).service.types
    with pytest.raises(Malformed, match="at most"):
        parse_value(types, f"Add([{'1,' * MAX_TOKENS}])", types.command)
    assert len(parse_value(types, repr("1," * MAX_TOKENS), str)) == 2 * MAX_TOKENS


@pytest.mark.parametrize("kept", [0, 0.5, 0.99])
def test_a_closed_log_that_is_truncated_is_corrupt(kept, tmp_path):
    with WriteAheadLog(tmp_path) as log:
        for number in range(20):
            log.append(b"%d" % number)
    data = (tmp_path / "log").read_bytes()
    (tmp_path / "log").write_bytes(data[: int(len(data) * kept)])
    with pytest.raises(CorruptLog):
        WriteAheadLog(tmp_path)


# -- real nodes --


@pytest.fixture
def cluster(tmp_path):
    """Run a command of `quorate cluster` on a named folder, and stop all nodes at the end."""
    folders = set()

    def run(command, *arguments, name="c", exit_code=0):
        folders.add(tmp_path / name)
        outcome = quorate("cluster", command, "--cluster", tmp_path / name, *arguments)
        assert exit_code in (None, outcome.exit_code), outcome.output
        return outcome.output

    yield run
    for folder in folders:
        quorate("cluster", "stop", "--cluster", folder)


def test_a_cluster_is_upgraded_under_load_and_exported(cluster, write, tmp_path):
    cluster("init", "--service", write(), "--unchecked")
    cluster("start")
    replies, is_over = [], threading.Event()

    def load():
        from impl.cluster.client import Client, Unanswered

        with Client(tmp_path / "c", 1, "n1") as client:
            while not is_over.wait(0.01):
                with suppress(Unanswered):
                    replies.append(
                        client.persist("POST", "/v1/requests", again=False, json={"text": "Add()"}).json()
                    )

    new = write(*MARKS, TO_MARKS, *NEW_MESSAGE)
    (thread := threading.Thread(target=load)).start()
    try:
        next((tmp_path / "c" / "spec").glob("*.py")).write_text(Path(new).read_text())
        for node in ("n2", "n1"):
            cluster("stop", node)
            cluster("status", exit_code=1)
            cluster("start", node)
            cluster("status")
        cluster("export", tmp_path / "running.json")
    finally:
        is_over.set()
        thread.join()
    values = [each["reply"]["value"] for each in replies if "reply" in each]
    assert values == sorted({*values}) != []
    cluster("stop")
    cluster("export", tmp_path / "stopped.json", "--from-folder", tmp_path / "c")
    for name, least in (("running", 1), ("stopped", values[-1])):
        cluster("init", "--service", new, "--unchecked", "--from", tmp_path / f"{name}.json", name=name)
        cluster("start", "n1", name=name)
        assert len(json.loads(cluster("state", "--json", "n1", name=name))["n1"]["state"]["marks"]) >= least
        cluster("stop", name=name)


def test_a_store_keeps_an_expiry_and_never_discards_a_committed_write(cluster, tmp_path):
    import shutil
    import time

    from quorate import connect

    def wait_until(condition):
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline
            time.sleep(0.1)

    cluster("init")
    cluster("start")
    with connect(tmp_path / "c") as store:
        store.put("hits", "0", ttl=2)
        store.increment("hits")
        wait_until(lambda: store.get("hits") is None)
        cluster("stop", "n2", "n3")
        shutil.copytree(tmp_path / "c" / "n2", tmp_path / "backup")
        cluster("start", "n2")
        cluster("status", exit_code=3)
        store.put("key", "acknowledged")
        for number in range(12):
            store.put("later", str(number))
        cluster("stop")
        shutil.rmtree(tmp_path / "c" / "n2")
        shutil.copytree(tmp_path / "backup", tmp_path / "c" / "n2")
        # The guard compares terms. So these two use up the terms that n2 has forgotten, before their log is as long as n1's.
        for _ in range(2):
            cluster("start", "n2", "n3")
            store.put("other", "waits for a leader")
            cluster("stop")
        cluster("start", "n2", "n3")
        for number in range(15):
            store.put("other", str(number))
    cluster("start", "n1", exit_code=None)
    wait_until(lambda: "knows to be committed" in cluster("status", exit_code=None))
    cluster("stop")
    cluster("export", tmp_path / "saved", "--from-folder", tmp_path / "c" / "n1")
    assert "acknowledged" in (tmp_path / "saved").read_text()
