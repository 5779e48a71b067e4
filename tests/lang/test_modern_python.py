"""Node classes in today's Python mean the same in CPython, in generated C, in a proof and on a running node."""

import importlib.util
import sys
from itertools import count
from textwrap import indent

import pytest
from quorate import NodeId, Request, SpecError, prove

from checker.lang import Receive
from impl.services.generic.notation import parse_value
from tests.impl.test_in_place import HostedNode
from tests.one_search import check

SPEC = """
import copy
from collections import ChainMap, deque
from dataclasses import dataclass
from types import MappingProxyType
from typing import Annotated, Literal, NamedTuple
from quorate import *

type Small = Annotated[int, Between(0, 2)]

{top}

class Peer(BaseNode{options}):
    total: Durable[Small] = 0
{fields}

    @on_request
    def serve(self, request: {request}) -> None:
{body}

@dataclass(frozen=True)
class Put:
    key: Small

@dataclass(frozen=True)
class Command:
    op: str

@frozen
class Spec(System[Peer]):
    nodes: int = 2
    requests: int = 2

    @always
    def is_safe(self, w: SystemState[Peer]) -> bool:
        return all({invariant} for n in w.nodes.values())
"""

_serial = count()


def define(folder, body, *, fields="", invariant="n.total < 2", top="", request="Put", options=""):
    parts = {"body": indent(body, " " * 8), "fields": indent(fields, "    ")}
    file = folder / f"modern_{next(_serial)}.py"
    file.write_text(SPEC.format(**parts, invariant=invariant, top=top, request=request, options=options))
    spec = importlib.util.spec_from_file_location(file.stem, file)
    module = sys.modules[file.stem] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def assert_verdict(module, *, holds, any_size=False, nodes=1, **constants):
    """The engines and the prover agree. A pass in C must not come from steps that were left to CPython."""
    model = module.Spec(nodes=nodes, **constants)
    python, native = (check(model, engine=engine, deadlock=False) for engine in ("python", "native"))
    assert (not python.violated, not native.violated) == (holds, holds)
    assert not holds or python.states == native.states
    assert not [note for note in native.notes if note.code.value == "python-fallback"]
    proof = prove(model, deadlock=False, any_size=any_size)
    assert (proof.holds, bool(proof.violated)) == (holds, not holds)


def host(module):
    model = module.Spec()
    return HostedNode(model, min(model.every(NodeId), key=repr))


LATER = "last: Durable[Put | None] = None\nlimit: Constant[Small] = 1\nseen: set[Put] = set()"
KEEP = "if request.key <= self.limit:\n    self.last = request\n    self.seen.add(request)"


@pytest.mark.parametrize(("largest", "holds"), [(1, True), (0, False)])
def test_a_field_may_name_a_later_class(tmp_path, largest, holds):
    module = define(tmp_path, KEEP, fields=LATER, invariant=f"n.last is None or n.last.key <= {largest}")
    assert_verdict(module, holds=holds, any_size=True)


def test_such_a_field_keeps_its_markers_on_a_running_node(tmp_path):
    module = define(tmp_path, KEEP, fields=LATER)
    node = host(module)
    node.handle(Request(module.Put(1)), Request(module.Put(2)))
    node.restart()
    assert (node.state.last, node.state.seen) == (module.Put(1), set())


def test_a_subclass_waits_for_its_base(tmp_path):
    top = "class Base(BaseNode):\n    last: Durable[Put | None] = None\nBaseNode = Base"
    module = define(tmp_path, "self.last = request", top=top, invariant="n.last is None")
    assert check(module.Spec(), deadlock=False).violated


def test_a_name_that_is_never_defined_is_reported_at_its_field(tmp_path):
    with pytest.raises(SpecError, match=r"field `last` of `Peer` cannot be read") as raised:
        define(tmp_path, "pass", fields="last: Missing | None = None")
    assert raised.value.problem.code == "type/unknown-name"


BOX = "@dataclass(frozen=True)\nclass Box[T]:\n    value: T"
HEAR = "@on_message\ndef hear(self, message: Box[Small]) -> None:\n    self.total = {}"


@pytest.mark.parametrize(("stored", "holds"), [("min(message.value, 1)", True), ("message.value", False)])
def test_a_generic_message(tmp_path, stored, holds):
    module = define(tmp_path, "self.broadcast(Box(request.key))", top=BOX, fields=HEAR.format(stored))
    assert_verdict(module, holds=holds, any_size=True, nodes=2, requests=1, max_in_flight=1)
    node = host(module)
    node.handle(Receive(node.me, module.Box(2)))
    node.restart()
    assert node.state.total == (1 if holds else 2)


def test_a_generic_message_has_one_set_of_arguments(tmp_path):
    other = "\n@on_message\ndef other(self, message: Box[bool]) -> None: ..."
    with pytest.raises(SpecError, match="`Box` with 2 different type arguments"):
        define(tmp_path, "pass", top=BOX, fields=HEAR.format(0) + other)


def test_clients_fill_a_generic_request_with_its_argument(tmp_path):
    body = 'if request.value == "wipe":\n    self.total = 2\nself.reply(request)'
    module = define(tmp_path, body, top=BOX, request="Box[str]", options=", replies=Box[str]")
    assert check(module.Spec(), deadlock=False).violated


@pytest.mark.parametrize("options", ["", ", replies=Box[Small]"])
def test_a_generic_message_does_not_share_a_list_with_its_sender(tmp_path, options):
    fields = "log: list[Small] = []\n@on_message\ndef hear(self, message: Box[list[Small]]) -> None: ..."
    module = define(
        tmp_path, "self.broadcast(Box(self.log))\nself.log.append(1)", top=BOX, fields=fields, options=options
    )
    (step,) = host(module).handle(Request(module.Put(0))).steps
    assert [effect.message for effect in step.effects] == [module.Box([])]


RECORDS = {
    "dataclass": "@dataclass(frozen=True)\nclass Pair:",
    "attrs": "@frozen\nclass Pair:",
    "named tuple": "class Pair(NamedTuple):",
}
PAIR = "\n    left: Small = 0\n    right: Small = 0"
REPLACE = {
    "body": "self.pair = copy.replace(self.pair, left=request.key)",
    "fields": "pair: Durable[Pair] = Pair()",
}


@pytest.mark.parametrize("record", RECORDS)
@pytest.mark.parametrize(("field", "holds"), [("right", True), ("left", False)])
def test_copy_replace(tmp_path, record, field, holds):
    module = define(tmp_path, **REPLACE, top=RECORDS[record] + PAIR, invariant=f"n.pair.{field} == 0")
    assert_verdict(module, holds=holds)
    node = host(module)
    node.handle(Request(module.Put(2)))
    node.restart()
    assert node.state.pair == module.Pair(2, 0)


def test_a_hand_written_replace_is_not_compiled_as_the_usual_one(tmp_path):
    top = f"{RECORDS['dataclass']}{PAIR}\n    def __replace__(self, left): return Pair(right=left)"
    module = define(tmp_path, **REPLACE, top=top, invariant="n.pair.right == 0")
    assert check(module.Spec(), deadlock=False).violated
    with pytest.raises(SpecError, match="no generated `__replace__`"):
        check(module.Spec(), engine="native")


@pytest.mark.parametrize(
    "cls",
    [
        "dict",
        "MappingProxyType",
        "ChainMap",
        "Map",
        pytest.param("frozendict", marks=pytest.mark.python("3.15")),
    ],
)
def test_clients_send_the_keys_of_a_table(tmp_path, cls):
    body = "if request.op in COST:\n    self.total = COST[request.op]"
    module = define(tmp_path, body, top=f"COST = {cls}({{'read': 0, 'wipe': 2}})", request="Command")
    assert check(module.Spec(), deadlock=False).violated


@pytest.mark.python("3.15")
def test_clients_send_a_string_that_is_imported_lazily(tmp_path, monkeypatch):
    (tmp_path / "lazy_words.py").write_text("WIPE = 'wipe'")
    monkeypatch.syspath_prepend(tmp_path)
    body, top = "if request.op == WIPE:\n    self.total = 2", "lazy from lazy_words import WIPE"
    assert check(define(tmp_path, body, top=top, request="Command").Spec(), deadlock=False).violated


PROCESS = """
class State(Shared):
    has_matched: bool = False

@frozen
class Matching(Model[State]):
    @process
    async def run(self, s: State) -> None:
        await step("start")
        match CONSTANT:
            case {pattern}:
                await step("matched")
                s.has_matched = True

    @always
    def never_matches(self, s: State) -> bool:
        return not s.has_matched
"""


@pytest.mark.parametrize(
    ("constant", "pattern", "matches"),
    [
        pytest.param("frozendict({0: 1})", "{0: 1}", True, marks=pytest.mark.python("3.15")),
        ("MappingProxyType({0: 1})", "{0: 1}", True),
        ("deque([1])", "[1]", True),
        ("'a'", "['a']", False),
    ],
)
def test_a_pattern_in_a_process_matches_what_python_matches(tmp_path, constant, pattern, matches):
    module = define(tmp_path, "pass", top=f"CONSTANT = {constant}\n{PROCESS.format(pattern=pattern)}")
    assert bool(check(module.Matching()).violated) == matches


TABLE = "table: Durable[frozendict[Small, Small]] = frozendict()"


@pytest.mark.python("3.15")
@pytest.mark.parametrize(
    "body",
    [
        "self.table = self.table | {request.key: 1}",
        "self.table |= {request.key: 1}",
        "self.table = frozendict({**self.table, request.key: 1})",
        "copied = dict(self.table)\ncopied[request.key] = 1\nself.table = frozendict(copied)",
        "old = self.table\nself.table |= {request.key: 1}\nself.total = 0 if len(old) < 2 else 2",
    ],
)
@pytest.mark.parametrize(
    ("invariant", "holds"), [("n.table.get(0, 1) == 1", True), ("len(n.table) < 2", False)]
)
def test_a_frozendict_field(tmp_path, body, invariant, holds):
    assert_verdict(define(tmp_path, body, fields=TABLE, invariant=invariant), holds=holds)


@pytest.mark.python("3.15")
@pytest.mark.parametrize(
    ("body", "holds"),
    [
        ("old = self.table\nself.table |= {0: 1}\nself.total = 2 if old != self.table else 0", False),
        ("self.total = 2 if isinstance(self.table, dict) else 0", True),
        ("self.total = 2 if isinstance({} | self.table, dict) else 0", False),
        ("self.total = 0 if isinstance(self.table | {}, frozendict) else 2", True),
        ("self.total = 0 if self.table == {} else 2", True),
        ("self.total = frozendict({0: 0, 1: 1, 2: 2})[request.key]", False),
    ],
)
def test_a_frozendict_is_no_dict(tmp_path, body, holds):
    assert_verdict(define(tmp_path, body, fields=TABLE), holds=holds)


@pytest.mark.python("3.15")
@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize(
    "body",
    ["self.table[0] = 1", "self.table.update({0: 1})", "self.table = {0: 1}", "(self.table | {0: 1}).pop(0)"],
)
def test_a_frozendict_cannot_be_changed(tmp_path, body, engine):
    with pytest.raises(SpecError):
        check(define(tmp_path, body, fields=TABLE).Spec(), engine=engine, deadlock=False)


@pytest.mark.python("3.15")
def test_equal_frozendicts_are_one_member_of_a_set(tmp_path):
    body = "self.total = len({Box(frozendict({0: 0, 1: 1})), Box(frozendict({1: 1, 0: 0}))})"
    module = define(tmp_path, body, top=BOX)
    assert not check(module.Spec(), deadlock=False).violated
    with pytest.raises(SpecError, match="not compiled as a member of a set"):
        check(module.Spec(), engine="native")


@pytest.mark.python("3.15")
@pytest.mark.parametrize(
    "text", ["Box({'a': True})", "Box(frozendict(a=True))", "Box[Flags](frozendict({'a': True}))"]
)
def test_a_client_writes_a_request_as_the_spec_would(tmp_path, text):
    top = f"{BOX}\ntype Flags = frozendict[Literal['a'], bool]"
    types = host(define(tmp_path, "pass", top=top, request="Box[Flags]")).types
    assert repr(parse_value(types, text, types.command).value) == "frozendict({'a': True})"


@pytest.mark.python("3.15")
def test_a_frozendict_keeps_the_order_of_its_keys(tmp_path):
    body = "self.table |= {request.key: 1}"
    module = define(tmp_path, body, fields=TABLE, invariant="list(n.table) != [2, 0]")
    assert check(module.Spec(), deadlock=False).violated
    node = host(module)
    node.handle(Request(module.Put(2)), Request(module.Put(0)))
    node.restart()
    assert repr(node.state.table) == "frozendict({2: 1, 0: 1})"


@pytest.mark.python("3.15")
def test_a_frozendict_as_a_constant_and_in_a_message(tmp_path):
    top = "@dataclass(frozen=True)\nclass Share:\n    table: frozendict[bool, bool]"
    fields = (
        "cost: Constant[frozendict[bool, bool]] = frozendict({False: False, True: True})\n"
        "@on_message\ndef hear(self, message: Share) -> None:\n    self.total = 2 if message.table.get(True, False) else 0"
    )
    module = define(tmp_path, "self.broadcast(Share(self.cost))", top=top, fields=fields)
    assert_verdict(module, holds=False, nodes=2, requests=1, max_in_flight=1)


@pytest.mark.python("3.15")
def test_a_running_node_stores_a_change_inside_a_frozendict(tmp_path):
    fields = "logs: Durable[frozendict[Small, list[Small]]] = frozendict({0: []})"
    module = define(
        tmp_path, "self.logs[0].append(request.key)", fields=fields, invariant="len(n.logs[0]) < 2"
    )
    assert check(module.Spec(), deadlock=False).violated
    node = host(module)
    for key in (1, 2):
        node.handle(Request(module.Put(key)))
    node.restart()
    assert node.state.logs == {0: [1, 2]}


@pytest.mark.python("3.15")
@pytest.mark.parametrize("value", ["{**part for part in [{0: 2}]}[0]", "[*part for part in [[2]]][0]"])
def test_unpacking_in_a_comprehension(tmp_path, value):
    module = define(tmp_path, f"self.total = {value}")
    assert check(module.Spec(), deadlock=False).violated
    with pytest.raises(SpecError) as raised:
        check(module.Spec(), engine="native")
    assert raised.value.problem.code.startswith("subset/")
