"""Any node protocol runs from its spec: on real processes, in the simulator, and against other types."""

import json
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from typing import Any

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.cli.cluster_specs import REFUSAL_NOTE
from checker.lang import NodeProtocol, Receive, Reply, Request, Size, Sort, frozen
from checker.lang.bounds import Durable
from impl.cluster import local
from impl.cluster.client import Client
from impl.codec import BYTES, Malformed
from impl.node import Input, Node
from impl.services.generic.from_spec import prepare
from impl.services.generic.notation import format_value, parse_value
from impl.services.generic.service import Ambiguous, ProtocolService
from impl.services.generic.types import Types

SPECS = Path(__file__).parents[1] / "specs_to_run"
SHELF = str(SPECS / "shelf.py")
NODES = ("n1", "n2", "n3")


def run(*arguments: Any) -> tuple[int, str]:
    result = CliRunner().invoke(group, [*map(str, arguments)])
    return result.exit_code, " ".join(result.output.split())


def edit(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.setenv("QUORATE_CLUSTER", str(tmp_path / "cluster"))
    yield tmp_path / "cluster"
    if (tmp_path / "cluster" / "cluster.toml").exists():
        local.stop(tmp_path / "cluster", NODES)


@pytest.fixture(scope="module")
def types() -> Types:
    service = prepare(SHELF, (), NODES).assembly.service
    assert isinstance(service, ProtocolService)
    return service.types


def test_a_spec_runs_survives_kills_and_refuses_other_types(folder: Path) -> None:
    assert run("cluster", "init", "--service", SHELF, "-c", "largest=99", "--unchecked")[0] == 0
    edit(folder / "cluster.toml", "service =", "journal = true\nservice =")
    assert run("cluster", "start") == (0, "n1, n2, n3: running")
    with Client(folder, node="n1") as client, ThreadPoolExecutor(4) as pool:
        bodies = [{"request": {"Put": {"number": number}}} for number in range(1, 9)]
        responses = pool.map(lambda body: client.persist("POST", "/v1/requests", json=body), bodies)
        assert [response.json()["reply"]["stamp"]["number"] for response in responses] == [*range(1, 9)]
    paint = "Paint({s1: RED, n2: Colour.BLUE, s3: RED}, (1, 'none'))"
    assert run("cluster", "request", paint) == (0, "n1: Stored(stamp=Stamp(node=s1, number=0))")
    assert run("cluster", "request", "--node", "n1", paint) == (1, f"n1: refused {REFUSAL_NOTE}")
    code, output = run("cluster", "request", '{"Put": {"number": 100}}')
    assert code == 2
    assert "Put(number=0..99); Paint(" in output

    before = run("cluster", "state", "--json", "n1")
    for fault, explanation in {
        "raise": "ValueError: boom",
        "mistype": "`numbers` does not match its type",
    }.items():
        code, output = run("cluster", "request", f"Explode({fault!r})")
        assert code == 1
        assert explanation in output
        assert explanation in (folder / "n1" / "log.jsonl").read_text()
    assert run("cluster", "stop", "--kill", "n1")[0] == run("cluster", "start")[0] == 0
    assert run("cluster", "state", "--json", "n1") == before
    assert sorted(json.loads(before[1])["n1"]["state"]["numbers"]) == [*range(9)]

    definitions = folder / "spec" / "shelf_types.py"
    run("cluster", "stop", "n3")
    edit(definitions, "last: Durable[tuple[Node, Number]]", "last: Durable[tuple[Node, Number | None]]")
    code, output = run("cluster", "start", "n3")
    assert code == 2
    assert (
        "`Shelf.last` is tuple[Node, None | int] in the spec, but tuple[Node, int] in the database" in output
    )
    shutil.copy(SPECS / definitions.name, definitions)
    edit(folder / "spec" / "shelf.py", "Shelf, Stamp, None", "Shelf, Stamp | int, None")
    reason = "the message type is Stamp on n1, but Stamp | int on n3"
    code, output = run("cluster", "start", "n3")
    assert code == 1
    assert reason in output
    assert reason in run("cluster", "status")[1]
    assert reason in (folder / "n3" / "log.jsonl").read_text()

    run("cluster", "stop")
    journals = [folder / name / "journal.jsonl" for name in NODES[:2]]
    assert run("validate", SHELF, *journals)[0] == 0
    edit(folder / "spec" / "shelf.py", "Stamp | int, None", "Stamp, None")
    edit(folder / "spec" / "shelf.py", "(*node.numbers, number)", "(number, *node.numbers)")
    code, output = run("validate", folder / "spec" / "shelf.py", *journals)
    assert code == 1
    assert "leads to a different state" in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((SHELF, "-c", "nodes=2"), "the number of nodes is 3"),
        ((SHELF, "-c", "larges=2"), "largest"),
        (("two-phase-commit",), "a model of a whole system"),
        (("stor",), "Did you mean `store`?"),
        (("store", "-c", "nodes=3"), "built-in service"),
    ],
)
def test_init_reports_mistakes(arguments: tuple[str, ...], message: str, folder: Path) -> None:
    code, output = run("cluster", "init", "--service", *arguments)
    assert (code, folder.exists()) == (2, False)
    assert message in output


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("Durable[frozenset[Gate]]", "Durable[object]", "`Turnstile.online` has the type `object`"),
        ("(admitted=0,", "(admitted='0',", "the field `admitted` does not match its type"),
        ("(SetTimer(Timer.REPORT), SetTimer(Timer.WATCH))", "None", "a tuple of effects"),
        (
            "    def start(",
            "    def recover(self, me: Gate, node: Turnstile) -> Turnstile:\n"
            "        return evolve(node, admitted=node.admitted + 1)\n\n    def start(",
            "skipped after an early crash",
        ),
        ("lossy: bool = True", "lossy: bool = False", "assumes: no message is lost"),
    ],
)
def test_init_examines_the_spec(old: str, new: str, message: str, folder: Path, tmp_path: Path) -> None:
    edit(spec := Path(shutil.copy(SPECS / "turnstiles.py", tmp_path)), old, new)
    assert message in run("cluster", "init", "--service", spec)[1]


def test_nodes_start_in_the_initial_state_that_a_model_chooses(folder: Path) -> None:
    assert (
        run("cluster", "init", "--service", "paxos-nodes", "--unchecked")[0]
        == run("cluster", "start")[0]
        == 0
    )
    assert any(node["state"]["mine"] for node in json.loads(run("cluster", "state", "--json")[1]).values())


@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        ("Turnstiles --runs 3", 0, "invariants held in"),
        (
            "TurnstilesForgetOfflineGates --runs 50 --seconds 0.5",
            1,
            "the invariant totals_never_drop is violated",
        ),
        ("Turnstiles --runs 1 --seed 9 -c fifo=False", 1, "-c fifo=False --seed 9"),
    ],
)
def test_the_simulator_checks_invariants(arguments: str, code: int, message: str) -> None:
    name, *options = arguments.split()
    exit_code, output = run("cluster", "simulate", f"{SPECS}/turnstiles.py:{name}", *options, "--jobs", "1")
    assert exit_code == code
    assert message in output
    assert "not checked" not in output


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ("raft-elections", "leads a node to another state"),
        ("raft-pre-vote", "cannot start"),
        ("quorum-replicas", "not checked to the end"),  # its invariant relies on `requests`
    ],
    ids=["raft-elections", "raft-pre-vote", "quorum-replicas"],
)
def test_a_simulation_that_leaves_the_model_claims_no_invariants(spec: str, reason: str) -> None:
    code, output = run("cluster", "simulate", spec, "--runs", "3", "--seconds", "1.5", "--jobs", "1")
    assert code == 3
    assert reason in output.splitlines()[-1]
    assert "Use `quorate check`" in output
    assert "held" not in output


@pytest.mark.parametrize(
    ("spec", "code", "message"),
    [("turnstiles.py", 0, "totals_never_drop held in"), ("shelf.py", 1, "a step of the protocol failed")],
)
def test_torture(spec: str, code: int, message: str, tmp_path: Path) -> None:
    exit_code, output = run(
        "cluster", "torture", "--service", SPECS / spec, "--seconds", "1", "--folder", tmp_path / "run"
    )
    assert exit_code == code, output
    assert message in output


def test_requests_survive_formatting_and_parsing(types: Types) -> None:
    rng = Random(0)
    for _ in range(50):
        command = types.draw(types.command, rng)
        assert parse_value(types, format_value(command), types.command) == command


@pytest.mark.parametrize(
    "text",
    [
        "", "Put(", "Put()", "Put(1, 2)", "Put(1, number=1)", "Put(4)", "Put(True)", "Put(1 + 1)", "Put(**{})", "print(1)",
        "Explode('other')", "Paint({s1: RED}, ())", "Paint({s1: RED, s2: RED, s4: RED}, ())",
        "Paint({s1: RED, s2: RED, s3: RED}, (1, 1, 1))",
    ],
)  # fmt: skip
def test_an_invalid_request_is_rejected(text: str, types: Types) -> None:
    with pytest.raises(Malformed):
        parse_value(types, text, types.command)


class Server(Sort):
    pass


class Data(Sort):
    pass


@frozen
class Queue:
    waiting: Durable[tuple[int, ...]]


@frozen
class Pipeline(NodeProtocol[Server, Queue, int, None, int, int]):
    """Replies to a request when a message acknowledges it."""

    servers: Size[Server] = 1

    def boot(self, me: Server) -> Queue:
        return Queue(())

    def request(self, me: Server, node: Queue, command: int) -> Any:
        return Queue((*node.waiting, command)), ()

    def receive(self, me: Server, node: Queue, sender: Server, message: int) -> Any:
        return node, (Reply(message),) if message in node.waiting else ()


class Recorder(list[Any]):
    def answer(self, answer: Any) -> None:
        self.append(answer)

    def refuse(self, *, done: bool | None) -> None:
        self.append(done)


def handle(node: Node, service: ProtocolService, disk: dict[str, Any], *inputs: Input) -> None:
    batch = node.handle(inputs)
    disk.update(service.records(batch))
    service.after_write(batch)


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("id_of", [None, abs])
def test_a_late_reply_does_not_answer_the_next_client(restarts: bool, id_of: Any) -> None:
    me, types = Server(1), Types(Pipeline(), {}, {})
    node, service, disk = Node(types.protocol, me), ProtocolService(types, id_of=id_of), dict[str, Any]()
    first, second, third = Recorder(), Recorder(), Recorder()
    handle(node, service, disk, *service.start(node, disk), Input("", Request(1), first))
    assert service.give_up("", 1, first)
    if restarts:
        service = ProtocolService(types, id_of=id_of)
        service.start(node, disk)
    handle(node, service, disk, Input("", Request(2), second), Input("", Receive(me, 1)))
    handle(node, service, disk, Input("", Receive(me, 2)))
    assert (first, second) == ([], [2] if id_of else [Ambiguous((1,))])
    handle(node, service, disk, Input("", Request(3), third), Input("", Receive(me, 3)))
    assert third == [3]


def test_a_reply_without_a_request_makes_later_ones_ambiguous() -> None:
    me, types = Server(1), Types(Pipeline(), {}, {})
    node, service, disk = Node(types.protocol, me), ProtocolService(types), dict[str, Any]()
    first, second, ack = Recorder(), Recorder(), Input("", Receive(me, 1))
    handle(node, service, disk, Input("", Request(1), first), ack, ack, Input("", Request(2), second), ack)
    assert (first, second) == ([1], [Ambiguous((1,))])


def test_a_release_is_not_answered_as_if_the_lock_were_held(folder: Path) -> None:
    assert run("cluster", "init", "--service", SPECS / "lock_server.py", "--unchecked")[0] == 0
    assert run("cluster", "start")[0] == 0
    assert [run("cluster", "request", text)[1] for text in ("Acquire(1)", "Acquire(2)", "Release(1)")] == [
        "n1: Granted()",
        "n1: accepted, no reply",
        "n1: accepted; the node sent Granted(), possibly for another request",
    ]


def test_a_reply_that_names_its_request_is_the_answer_after_a_crash(folder: Path) -> None:
    assert run("cluster", "init", "--service", SPECS / "tickets.py", "--unchecked")[0] == 0
    edit(folder / "cluster.toml", "service =", "journal = true\nservice =")
    assert run("cluster", "start")[0] == run("cluster", "stop", "--kill", "n2", "n3")[0] == 0
    assert run("cluster", "request", "--node", "n1", "Take()") == (3, "n1: accepted, no reply")
    assert run("cluster", "stop", "--kill", "n1")[0] == run("cluster", "start")[0] == 0
    with Client(folder, node="n1") as client:
        bodies = [{"text": "Take()"}, {"request": {}}, {"text": "Take(id=1)"}, {"request": {"id": 1}}]
        replies = [client.persist("POST", "/v1/requests", json=body).json()["reply"] for body in bodies]
    assert len({reply["id"] for reply in replies}) == len({reply["number"] for reply in replies}) == 4
    run("cluster", "stop")
    code, output = run("validate", SPECS / "tickets.py", *(folder / name / "journal.jsonl" for name in NODES))
    assert code == 0, output


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("Take:\n    id: RequestId[Id]", "Take:\n    id: Id", "the command `Take` has no `RequestId`"),
        ("Ticket:\n    id: RequestId[Id]", "Ticket:\n    id: Id", "the reply type has no `RequestId`"),
        ("Take:\n    id: RequestId[Id]", "Take:\n    id: RequestId[bool]", "not a single integer field"),
    ],
)
def test_request_ids_that_cannot_match_are_refused(old, new, message, folder, tmp_path):
    file = Path(shutil.copy(SPECS / "tickets.py", tmp_path))
    edit(file, old, new)
    code, output = run("cluster", "init", "--service", file)
    assert (code, message in output) == (2, True), output


def test_only_a_commands_own_id_is_left_out(tmp_path):
    file = Path(shutil.copy(SPECS / "tickets.py", tmp_path / "renewals.py"))
    edit(file, "import Annotated", "import Annotated, NamedTuple")
    edit(
        file,
        "@frozen\nclass Take:\n",
        "class Take(NamedTuple):\n    count: Number\n    last: 'Ticket'\n",
    )
    types = prepare(str(file), (), NODES).assembly.service.types
    command = parse_value(types, "Take(2, Ticket(77, 1, n2))", types.command)
    assert format_value(command) == "Take(count=2, last=Ticket(id=77, number=1, by=n2), id=0)"


def test_a_converted_sort_may_be_part_of_a_union() -> None:
    codec, hint = Types(Pipeline(), {}, {Data: BYTES}).codec, Data | Queue
    for value in (b"x", Queue((1,))):
        assert codec.unpack(codec.pack(value, hint), hint) == value
