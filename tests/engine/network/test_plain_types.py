"""Clusters with dataclasses, lists, dicts, sets, strings and integers without bounds."""

import pytest
from quorate import SpecError, WarningCode

from checker.engine.network.properties import ClusterProperties

TEMPLATE = """
import json, re
from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple
from quorate import *

class Node(Sort, label="n"): pass

@dataclass
class Idle: pass
@dataclass
class Busy:
    seen: set[int]
class Pair(NamedTuple):
    first: Durable[int]
    second: Durable[str]

@dataclass
class Local:
    value: Durable[{type}]

@dataclass(frozen=True)
class Ping:
    number: int
    text: str

@dataclass
class History:
    changes: list[Node]

State = World[Node, {node}, Ping, Literal["aa", "bb"], str, History]

@frozen
class Spec(Cluster[Node, {node}, Ping, Literal["aa", "bb"], {command}, str, History]):
    nodes: Size[Node] = 2
    lossy: bool = True
    duplicating: bool = True
    max_in_flight: int = 1

    def boot(self, me):
        return {wrap}({first})

    def begin_history(self):
        return History([])

    def remember(self, h, me, before, after):
        return History([*h.changes, me][:2]) if before != after else h

    def request(self, me, node, command):
        return node, [Send(n, Ping(k, "ab"[k - 1])) for n in self.every(Node) if n != me for k in (1, 2)]

    def receive(self, me, node, sender, m):
        v = node{field}
        {update}
        return {wrap}(v), {effects}

    @always
    def safe(self, w: State) -> bool:
        return not any({bad} for v in [w.nodes[n]{field} for n in w.nodes])
"""


def write_spec(kind, first, update, bad, *, bare=False, effects="[]", command="bool"):
    node, wrap, field = (kind, "", "") if bare else ("Local", "Local", ".value")
    return TEMPLATE.format(
        type=kind, first=first, update=update, bad=bad, node=node, wrap=wrap, field=field, effects=effects, command=command
    )  # fmt: skip


# The type, the first value, the update, and a measure that reaches 2 with both messages.
CASES = {
    "list": ("list[int]", "[]", "v = v if m.number in v else [*v, m.number]", "len(v)"),
    "set": ("set[str]", "set()", "v = v | {m.text}", "len(v)"),
    "dict": ("dict[str, int]", "{}", "v = {**v, m.text: m.number}", "len(v)"),
    "nested": ("dict[Node, set[int]]", "{}", "v = {sender: v.get(sender, set()) | {m.number}}", "sum(map(len, v.values()))"),
    "str": ("str", "''", "v = v if re.search(m.text, v) else json.loads(json.dumps(v + m.text))", "len(v)"),
    "int": ("int", "0", "v = 7 * m.number if v == 7 * m.number - 7 else v", "v // 7"),
    "tuple": ("Pair", "Pair(0, '')", "v = Pair(m.number, m.text) if m.number == v[0] + 1 else v", "v.first"),
    "union": ("Idle | Busy", "Idle()", "v = Busy(getattr(v, 'seen', set()) | {m.number})", "isinstance(v, Busy) and len(v.seen)"),
    "optional": ("Busy | None", "None", "v = Busy((v.seen if v else set()) | {m.number})", "v is not None and len(v.seen)"),
    "in-place": ("set[int]", "set()", "v.add(m.number)", "len(v)"),
}  # fmt: skip


@pytest.mark.parametrize(
    ("name", "bare"),
    [*((name, False) for name in CASES), ("union", True), ("tuple", True), ("optional", True)],
)
@pytest.mark.parametrize(("limit", "exit_code"), [(1, 1), (2, 0)])
def test_verdict(run, name, bare, limit, exit_code):
    *parts, measure = CASES[name]
    result = run(write_spec(*parts, f"{measure} > {limit}", bare=bare))
    assert (result.exit_code, result.engine) == (exit_code, "tables"), result.notes
    assert not any(bound.guessed for bound in result.bounds_reached)


@pytest.mark.parametrize(
    ("effect", "bad"),
    [
        ("Reply(m.text * 2)", "'aa' in w.replies"),
        ("SetTimer(m.text * 2)", "any('aa' in timers for timers in w.timers.values())"),
        ("Send(sender, Ping(9, 'cd'[0] * 2))", "'cc' in v"),
    ],
)
def test_effect_outgrows_its_guess(run, effect, bad):
    result = run(write_spec(*CASES["set"][:3], bad, effects=f"[{effect}] if len(v) == 2 else []"))
    assert (result.exit_code, result.engine) == (1, "tables"), result.notes


def test_endless_counter_is_cut_with_a_warning(run):
    result = run(write_spec("int", "0", "v += 1", "v < 0"), max_states=500)
    assert result.engine == "tables"
    assert any(bound.guessed for bound in result.bounds_reached)
    assert WarningCode.GUESSED_BOUND in [warning.code for warning in result.warnings]
    assert run(write_spec("int", "0", "v += 1", "v > 20")).violated


@pytest.mark.parametrize("command", ["tuple[bool, Node]", "Literal['x', 'y']"])
def test_commands(run, command):
    result = run(write_spec(*CASES["set"][:3], "len(v) > 1", command=command))
    assert (result.exit_code, result.engine) == (1, "tables"), result.notes


def test_property_that_changes_the_state_is_an_error(run):
    with pytest.raises(SpecError):
        run(write_spec(*CASES["list"][:3], "len(v) == 2 and v.pop() > 5"))


@pytest.mark.parametrize(
    "bad", ["len(v) == 2 and next(iter(v)) == 2", "len(v) == 2 and not any(1 // (2 - n) for n in v)"]
)
def test_property_that_holds_in_only_one_order_is_an_error(run, bad):
    with pytest.raises(SpecError):
        run(write_spec(*CASES["in-place"][:3], bad))


@pytest.mark.parametrize(("bad", "is_pure"), [("len(v) > 2", True), ("len(json.dumps(len(v))) > 2", False)])
def test_only_a_property_that_is_shown_pure_skips_the_guarded_call(run, monkeypatch, bad, is_pure):
    calls = []
    monkeypatch.setattr(ClusterProperties, "is_met", lambda *arguments: calls.append(arguments))
    assert run(write_spec(*CASES["in-place"][:3], bad)).exit_code == 0
    assert bool(calls) != is_pure


BARE_MESSAGES = """
from quorate import *

class Node(Sort, label="n"): pass

@frozen
class Spec(Cluster[Node, bool, {kind}, None, bool]):
    nodes: Size[Node] = 2
    fifo: bool = {fifo}

    def boot(self, me):
        return False

    def request(self, me, node, command):
        return node, [Send(n, {first}) for n in self.every(Node) if n != me]

    def receive(self, me, node, sender, m):
        return (node, [Send(sender, {second})]) if m == {first} else (True, [])

    @always
    def safe(self, w: World[Node, bool, {kind}, None]) -> bool:
        return sum(w.nodes.values()) <= {limit}

    @final
    def over(self, w: World[Node, bool, {kind}, None]) -> bool:
        return True
"""


@pytest.mark.parametrize(("limit", "exit_code"), [(0, 1), (2, 0)])
@pytest.mark.parametrize("fifo", [False, True])
@pytest.mark.parametrize(
    ("type_text", "first", "second"),
    [("str", "'ping'", "'pong'"), ("int", "40", "41"), ("tuple[str, int]", "('ping', 9)", "('pong', 9)")],
)
def test_messages_that_are_not_records(run, type_text, first, second, fifo, limit, exit_code):
    text = BARE_MESSAGES.format(kind=type_text, first=first, second=second, fifo=fifo, limit=limit)
    result = run(text, unbounded_network=not fifo)
    assert (result.exit_code, result.engine == "tables") == (exit_code, not fifo), result.notes
