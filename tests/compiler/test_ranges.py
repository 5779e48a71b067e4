"""A result has room for the integers of all its operands, so generated code does not escape to CPython."""

from pathlib import Path

import pytest

from checker.api import prove
from checker.compiler.ir.nodes import INT
from checker.compiler.ir.typing import join
from checker.lang.types import FiniteType, IntType, NoneType, SeqType, SetType, TupleType, UnionType
from checker.result.diagnostics import NoteCode
from tests.compiler.snippets import load_source
from tests.one_search import check

WIDE, NARROW, LOW = IntType(1, 3), IntType(2, 3), IntType(1, 2)


@pytest.mark.parametrize(
    ("left", "right", "expected"),
    [
        (SetType(WIDE), SetType(NARROW), SetType(WIDE)),
        (SetType(LOW), SetType(NARROW), SetType(INT)),
        (SetType(INT), SetType(NARROW), SetType(INT)),
        (TupleType((WIDE,)), SeqType(NARROW, 2), SeqType(INT, None)),
        (UnionType((WIDE, NoneType())), NARROW, UnionType((WIDE, NoneType()))),
        (UnionType((NARROW, NoneType())), WIDE, UnionType((INT, NoneType()))),
    ],
    ids=str,
)
def test_a_join_has_the_integers_of_both_sides(
    left: FiniteType, right: FiniteType, expected: FiniteType
) -> None:
    assert join(left, right) == join(right, left) == expected


SPEC = """
from typing import Annotated, TypeVar
from quorate import *

T = TypeVar("T")
Wide = Annotated[int, Between(1, 3)]
Narrow = Annotated[int, Between(2, 3)]

class State(Shared):
    wide: set[Wide] = {1, 2}
    narrow: set[Narrow] = {3}
    pairs: set[tuple[Wide, Narrow]] = {(1, 2)}
    big: dict[Wide, Wide] = {1: 1}
    small: dict[Narrow, Narrow] = {2: 2}
    maybe: Narrow | None = None
    total: Annotated[int, Between(0, 20)] = 0

def either(a: T, b: T, first: bool) -> T:
    return a if first else b

def gather(s, n):
    result = {n}
    for _ in range(n):
        result = result | s.wide
    return result

def pick(s, n):
    if n == 2:
        result = s.narrow
    elif s.total:
        return 0
    else:
        result = s.wide
    total = sum(result)
    for member in result:
        total += member
    return total

@frozen
class Ranges(Model[State]):
    @always
    def is_small(self, s: State) -> bool:
        return s.total <= LIMIT
"""

EXPRESSIONS = [
    "sum(s.wide | {n})",
    "sum({w + 5} | s.narrow)",
    "sum(s.wide ^ s.narrow)",
    "sum(s.narrow & s.wide)",
    "sum(s.narrow - s.wide)",
    "sum(s.narrow - {w}) + sum(s.narrow & {w}) + sum(s.narrow - {1})",
    "sum(s.narrow | {x for x in s.wide})",
    "sum(s.wide.union(s.narrow)) + sum({*s.wide, *s.narrow})",
    "int(s.wide <= s.narrow) + int(s.wide.issuperset(s.narrow)) + int(s.narrow.isdisjoint(s.wide))",
    "int(s.wide == s.narrow) + int(s.maybe == w) + int(w in s.narrow)",
    "sum(a for a, _ in s.pairs | {(n, w)})",
    "sum(s.wide if n == 2 else s.narrow) + sum(s.wide or s.narrow)",
    "(w if n == 2 else s.maybe) or 0",
    "sum(([s.wide] + [s.narrow])[n - 2]) + sum([s.wide, s.narrow][n - 2])",
    "sum((s.big if n == 2 else s.small).values())",
    "sum((s.small | s.big).values()) + s.small.get(w, w) + int(s.big == s.small)",
    "sum(either(s.narrow, s.wide, n == 2))",
    "sum(gather(s, n))",
    "pick(s, n)",
]


def build_model(expressions: list[str], folder: Path, limit: int = 20) -> object:
    actions = (
        f"\n    @action\n    def step_{number}(self, s: State, w: Wide, n: Narrow) -> None:\n        s.total = {text}\n"
        for number, text in enumerate(expressions)
    )
    return load_source(f"LIMIT = {limit}\n" + SPEC + "".join(actions), folder).Ranges()


def test_operands_of_different_ranges_stay_in_generated_code(tmp_path: Path) -> None:
    model = build_model(EXPRESSIONS, tmp_path)
    native, python = (check(model, engine=engine) for engine in ("native", "python"))
    assert [str(note) for note in native.notes if note.code is NoteCode.PYTHON_FALLBACK] == []
    assert (native.exit_code, native.states) == (0, python.states)


def test_a_union_of_different_ranges_is_proved(tmp_path: Path) -> None:
    assert prove(build_model(EXPRESSIONS[:3], tmp_path)).exit_code == 0


def test_a_choice_of_maps_with_different_keys_gives_no_false_proof(tmp_path: Path) -> None:
    choice = "Map.fill(self.every(Wide), 1).set(2, w) if n == 2 else Map.fill(self.every(Narrow), 1)"
    assert prove(build_model([f"({choice})[2]"], tmp_path, limit=2)).exit_code in (1, 3)
