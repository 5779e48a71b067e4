"""What a node class means, and the mistakes in one that are refused at their line."""

import itertools
import textwrap
from contextlib import suppress

import pytest
from quorate import Input, Node, NodeId, Receive, Request, Send, SetTimer, SpecError, Start, Timeout, prove

from checker.lang import source
from checker.lang.errors import CallError
from checker.lang.node_steps import copy_value, with_copied_states, without_order
from checker.lang.protocol import CancelTimer
from checker.library.discovery import find
from tests.one_search import check

N1, N2, N3 = map(NodeId, (1, 2, 3))

SPEC = """
from dataclasses import dataclass
from typing import Annotated
from quorate import *

@dataclass(frozen=True)
class Go: ...

@dataclass(frozen=True)
class Ping:
    count: int

@dataclass(frozen=True)
class Pong: ...

class Peer(BaseNode, replies=Pong):
    stride: Constant[int] = 1
    count: Durable[int] = 0
    seen: list[str] = []
    heard: dict[NodeId, set[int]] = each(set())

    def start(self) -> None:
        self.set_timer("tick")

    @on_request
    def go(self, request: Go) -> None:
        if self.count == 0:
            self.count += self.stride
            self.broadcast(Ping(self.count))

    @on_message
    def first(self, m: Ping | Pong) -> None:
        self.seen.append("first")

    @on_message
    def second(self, m: Ping, sender: NodeId) -> None:
        self.seen.append("second")
        self.heard[sender].add(m.count)
        self.send(sender, Pong())

    @on_timer
    def tick(self) -> None:
        pass

@frozen
class Peers(System[Peer]):
    nodes: int = 2
    crashes: int = 1

    @always
    def counts_are_small(self, w: SystemState[Peer]) -> bool:
        return all(node.count <= 1 for node in w.nodes.values())
"""

ROLES = """
class Boss(Role, count="bosses"):
    @on_request
    def go(self, request: Go) -> None:
        self.multicast(self.all(Worker), Pong())

class Worker(Role):
    state: bool = False

    @on_message
    def work(self, m: Pong) -> None:
        self.state = True

@frozen
class Team(System[Boss | Worker]):
    bosses: int = 1

    @always
    def some_worker_is_idle(self, w) -> bool:
        return any(isinstance(node, Worker) and not node.state for node in w.nodes.values())
"""

_serial = itertools.count()


@pytest.fixture
def load(tmp_path):
    def load(*edits, more="", name="Peers"):
        text = SPEC + textwrap.dedent(more)
        for old, new in edits:
            assert old in text
            text = text.replace(old, new, 1)
        (file := tmp_path / f"peers_{next(_serial)}.py").write_text(text)
        return find(f"{file}:{name}")

    return load


def violated_names(model, **options):
    return [prop.name for prop in check(model, deadlock=False, **options).violated]


def test_handlers_are_pure_and_run_in_order(load):
    model = load()(nodes=3)
    ping = type(model.step(N2, model.boot(N2), Request(find_class(model, "Go")()))[1][0].message)
    before = model.boot(N1)
    after, effects = model.step(N1, before, Receive(N2, ping(7)))
    assert before == model.boot(N1)
    assert (after.seen, after.heard) == (["first", "second"], {N1: set(), N2: {7}, N3: set()})
    assert effects == (Send(N2, find_class(model, "Pong")()),)
    assert model.step(N1, before, Start()) == (before, (SetTimer("tick"),))
    assert model.step(N1, before, Timeout("tick")) == (before, ())


def find_class(model, name):
    return model.counts_are_small.__globals__[name]


def test_a_request_that_does_nothing_is_refused_and_a_crash_keeps_durable_fields(load):
    model = load()(stride=5)
    go = Request(find_class(model, "Go")())
    node, _ = model.step(N1, model.boot(N1), go)
    assert model.step(N1, node, go) is None
    node.seen.append("x")
    assert (model.recover(N1, node).count, model.recover(N1, node).seen) == (5, [])


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_variant_replaces_the_nodes_whichever_base_comes_first(load, engine):
    extra = """
        class Eager(Peer):
            def tick(self) -> None:
                self.count = 2

        @frozen
        class Last(Peers, System[Eager]): ...

        @frozen
        class First(System[Eager], Peers): ...
    """
    for name, expected in {"Peers": [], "Last": ["counts_are_small"], "First": ["counts_are_small"]}.items():
        assert violated_names(load(more=extra, name=name)(), engine=engine) == expected


@pytest.mark.parametrize("options", [{"engine": "python"}, {"engine": "native"}, {"unbounded_network": True}])
def test_properties_see_the_fields_of_every_role(load, options):
    team = load(more=ROLES, name="Team")
    assert violated_names(team(), **options) == ["some_worker_is_idle"]
    assert violated_names(team(bosses=0), **options) == []


def test_a_proof_does_not_assume_that_a_role_is_empty(load):
    assert prove(load(more=ROLES, name="Team")(), any_size=True, deadlock=False).violated


def test_every_order_is_checked_and_nodes_run_in_the_canonical_one(load):
    model = load(("    seen:", "    chain: Ordering\n    seen:"))(nodes=3, crashes=0, requests=0)
    states = check(model, deadlock=False).states
    assert (states.distinct, states.represented) == (2**3, 6 * 2**3)
    assert model.boot(N2).chain == (N1, N2, N3)


def test_a_request_without_bounds_is_sampled_with_a_warning(load):
    edits = (
        ("class Go: ...", "class Go:\n    by: int\n    name: str"),
        ("+= self.stride", "+= request.by * len(request.name)"),
    )
    assert violated_names(load(*edits)()) == ["counts_are_small"]
    result = check(load(*edits)(largest_int=1), deadlock=False)
    assert not result.violated
    assert sum("has no bounds" in str(warning) for warning in result.warnings) == 2


@pytest.mark.parametrize(
    ("old", "new", "message", "line"),
    [
        ("    @on_request\n", "", "nothing calls `go`", "def go"),
        ("    @on_message\n    def second", "    def append", "nothing calls `append`", "def append"),
        ("    @on_timer\n", "", "Write @on_timer above `tick`", 'set_timer("tick")'),
        ("def start", "def strat", "Name it `start`", "def strat"),
        ('set_timer("tick")', 'set_timer("tock")', "has no timer 'tock'", '"tock"'),
        ('set_timer("tick")', 'set_timer("ti" + "k")', "no @on_timer method named 'tik'", '"ti" + "k"'),
        ("send(sender, Pong())", "send(sender, Go())", "no node handles the message `Go`", "Go()"),
        (
            "self.send(sender, Pong())",
            "go = Go(); self.send(sender, go)",
            "no @on_message handler for Go()",
            "go = ",
        ),
        ("send(sender, Pong())", "reply(Go())", "replies=Pong | Go", "reply(Go"),
        ("self.count += ", "self.cuont = ", "`cuont` is not a field", "cuont"),
        ("self.count += ", "self.stride = ", "`stride` cannot be changed", "self.stride = "),
        ("seen: list[str] = []", "seen: list[str]", "has no first value", "seen:"),
        pytest.param(
            "class Peer(BaseNode, replies=Pong):",
            "import attrs\n@attrs.define\nclass Log: ...\nclass Peer(BaseNode, replies=Pong):\n    log: Log = Log()",
            "Write @dataclass above that class",
            "log: Log",
            id="mutable attrs default",
        ),
        ("seen: list[str] = []", "seen = []", "all nodes would share it", "class Peer("),
        ("def first", "def reply", "hides a part of `BaseNode`", "def reply"),
        ("def start(self)", "def __init__(self)", "defines `__init__`", "__init__"),
        ("def tick", "async def tick", "can be suspended", "def tick"),
        ("m: Ping | Pong", "m", "does not name the class of its message", "def first"),
        ("tick(self)", "tick(self, now: int)", "has the wrong parameters", "def tick"),
        (
            "@dataclass(frozen=True)\nclass Pong",
            "@dataclass\nclass Pong",
            "not a frozen dataclass",
            "class Pong",
        ),
        ("replies=Pong", "count=1", "Derive from Role", "class Peer("),
        ("self.send(sender, ", "self.send(None, ", "receiver of a message is None", "self.send(None"),
        ("self.count += ", "self.cuont = ", "Did you mean `count`?", "self.cuont"),
        ('self.seen.append("first")', "self.seen.append(None)", "should be: ", "seen: list"),
        ("in w.nodes.values())", "in w.sent)", "Only a @lemma can read `sent`", "w.sent"),
        ("self.send(sender, ", "self.send(max(self.nodes), ", "`chain: Ordering`", "max(self.nodes)"),
        ("System[Peer]", "System", "does not say which nodes", "class Peers"),
        ("System[Peer]", "System[Pong]", "is not a node class", "class Pong"),
        ("node.count <= 1", "node.me in w.nodes", "exists only while a handler runs", "node.me"),
        (
            "    @always",
            "    @on_timer\n    def stray(self): ...\n    @always",
            "is in the model",
            "def stray",
        ),
    ],
)
def test_a_mistake_is_an_error_at_its_line(load, old, new, message, line):
    with pytest.raises(SpecError) as raised:
        check(load((old, new))(), deadlock=False, engine="python")
    assert message in str(raised.value)
    at = raised.value.problem.at
    assert line in source.line_text(at.file, at.line)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (', count="bosses"', "", "2 of the 2 roles have no `count`"),
        ("    bosses: int = 1", "", "not a constant of `Team`"),
        ("class Worker(Role)", "class Worker(BaseNode)", "is not a `Role`"),
        ("self.all(Worker)", "self.all(Boss)", "`Boss` has no @on_message handler for Pong()"),
        ("self.all(Worker)", "self.all(Peer)", "`Peer` is not a role"),
        (
            "    bosses: int = 1",
            "    bosses: int = 1\n    def recover(self, me, node): return self.boot(me)",
            "uses or overrides `boot`",
        ),
    ],
)
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_mistake_with_roles_is_an_error(load, old, new, message, engine):
    with pytest.raises(SpecError) as raised:
        check(load((old, new), more=ROLES, name="Team")(), deadlock=False, engine=engine)
    assert message in str(raised.value)


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("fifo", [False, True])
def test_a_loop_over_a_stored_set_may_send_but_not_show_its_order(load, engine, fifo):
    def model(body):
        loop = f"self.count += 1\n            for n in self.known:\n                {body}"
        edits = [
            ("    seen:", "    known: set[NodeId] = set()\n    seen:"),
            ('self.set_timer("tick")', "self.known = set(self.peers)"),
            ("self.count += self.stride\n            self.broadcast(Ping(self.count))", loop),
        ]
        return load(*edits)(nodes=3, lossy=True, crashes=0, fifo=fifo)

    assert violated_names(model("self.send(n, Pong())"), engine=engine) == []
    with pytest.raises(SpecError, match="depends on the order"):
        violated_names(model("self.send(n, Ping(len(self.seen))); self.seen.append('x')"), engine=engine)


def test_a_search_says_which_lemmas_it_cannot_check(load):
    lemma = "    @lemma\n    def silent(self, w) -> bool:\n        return not w.sent\n\n    @always"
    model = load(("    @always", lemma))()
    assert any(
        "`silent`" in note for note in check(model, deadlock=False, lemmas=True, engine="python").notes
    )
    with pytest.raises(CallError, match="quorate prove"):
        check(model, properties=["silent"])


def test_only_the_order_within_a_channel_matters():
    def same(left, right, fifo=False):
        return without_order(left, fifo=fifo) == without_order(right, fifo=fifo)

    a, b, c = Send(N1, "a"), Send(N1, "b"), Send(N2, "a")
    assert same([a, b, c], [c, b, a])
    assert same([a, b, c], [c, a, b], fifo=True)
    assert not same([a, b], [b, a], fifo=True)
    assert not same([a, a, b], [a, b, b])
    assert not same([SetTimer("t"), CancelTimer("t")], [CancelTimer("t"), SetTimer("t")])


def test_a_copy_shares_nothing_even_with_itself():
    row = [1]
    first, second = copy_value({"rows": (row, row)})["rows"]
    first.append(2)
    assert (row, second) == ([1], [1])


def test_a_running_node_converts_what_a_check_converts(load):
    edits = (
        ("    seen:", "    known: set[NodeId] = set()\n    seen:"),
        ("        pass", "        self.known.add(self.me)"),
    )
    cls = load(*edits, ('self.set_timer("tick")', 'self.set_timer("tick"); self.known = self.peers'))
    assert violated_names(cls()) == []
    for protocol in (cls(), with_copied_states(cls)()):
        node = Node(protocol, N1)
        node.handle([Input("", Timeout("tick"))])
        assert node.states[""].known == {N1, N2}


GREEDY = """
class Greedy(Peer):
    stride: Constant[int] = 2

class Started(Peer):
    count: Durable[int] = 2

class Other(Peer): ...

@dataclass(frozen=True)
class History:
    steps: bool = False

@frozen
class WithHistory(Peers, System[Peer, History]): ...

@frozen
class Broken(Peers, System[Greedy]): ...
"""


@pytest.mark.parametrize("base", ["Greedy", "Started"])
def test_a_first_value_follows_the_order_of_the_bases(load, base):
    extra = f"{GREEDY}\nclass Both(Other, {base}): ...\n@frozen\nclass Made(Peers, System[Both]): ..."
    assert violated_names(load(more=extra, name="Made")()) == ["counts_are_small"]


@pytest.mark.parametrize(
    ("extra", "message"),
    [
        ("@frozen\nclass Made(WithHistory, Broken): ...", "does not run its `Greedy`"),
        (
            "@frozen\nclass A(Peers):\n    stride: int = 1\n@frozen\nclass Made(A, System[Greedy]): ...",
            "Set stride in `Made`",
        ),
        ("@frozen\nclass Made(Peers):\n    def boot(self, me): return Peer(count=1)", "overrides `boot`"),
        (
            "class A(Role, count=1):\n    n: Constant[int] = 1\nclass B(Role):\n    n: Constant[int] = 2\nclass Made(System[A | B]): ...",
            "declare the constant `n` differently",
        ),
    ],
)
def test_code_that_would_be_silently_ignored_is_refused(load, extra, message):
    with pytest.raises(SpecError) as raised:
        violated_names(load(more=GREEDY + extra, name="Made")())
    assert message in str(raised.value)


def test_lists_in_messages_and_first_values_compile(load):
    edits = [
        ("seen: list[str] = []", 'seen: list[str] = ["sentinel"]'),
        ("    count: int\n", "    count: int\n    seen: list[str]\n"),
        ("Ping(self.count)", "Ping(self.count, self.seen)"),
        (
            'self.seen.append("second")',
            "self.seen = list(m.seen); self.seen.append('x'); self.count = len(self.seen)",
        ),
    ]
    for engine in ("python", "native"):
        assert violated_names(load(*edits)(), engine=engine) == ["counts_are_small"]


NESTED = """
class Name(Sort): ...

@dataclass
class Lists:
    a: Volatile[Annotated[list[bool], MaxLen(2)]]
    b: Volatile[Annotated[list[bool], MaxLen(2)]]
    linked: Volatile[bool]

@frozen
class Nested(Cluster[Name, Lists, None, Go, Go]):
    nodes: Size[Name] = 1

    def boot(self, me):
        return Lists([], [], False)

    def request(self, me, node, command):
        node.a = node.b
        return self.timeout(me, node, command)

    def timeout(self, me, node, timer):
        node.a.append(True)
        return Lists([], [], len(node.b) > 0), ()

    @always
    def never_linked(self, w) -> bool:
        return not any(node.linked for node in w.nodes.values())
"""


def test_a_handler_that_calls_another_passes_its_own_objects(load):
    model = load(more=NESTED, name="Nested")()
    assert violated_names(model) == ["never_linked"]
    running = with_copied_states(type(model))()
    assert running.request(N1, running.boot(N1), None)[0].linked
    with suppress(SpecError):  # the compiler may refuse the aliasing
        assert prove(model, deadlock=False).violated
