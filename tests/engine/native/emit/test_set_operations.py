"""Set operations in C give the interpreter's values and evaluate each operand once."""

from pathlib import Path
from random import Random
from typing import Any, Literal

import pytest
from attrs import evolve

from checker.compiler.interpreter.evaluator import Evaluator
from checker.compiler.ir import nodes as n
from checker.compiler.ir.nodes import BOOL, INT, Expr, For, Local, Where
from checker.compiler.ir.program import Program
from checker.lang import frozen
from checker.lang.types import FiniteType, IntType, RecordType, SetType, UnionType
from tests.engine.native.emit.harness import compile_library, emit_unit, functions


@frozen
class Left:
    """A record of too many values for a set of bits."""

    x: int


@frozen
class Right:
    """Another of the same fields."""

    x: int


@frozen
class Middle:
    """A third, for unions of different width."""

    x: int


WIDE = IntType(-100_000, 100_000)
LEFT, MIDDLE, RIGHT = (RecordType(cls, (("x", WIDE),)) for cls in (Left, Middle, Right))
TWO, THREE = UnionType((LEFT, RIGHT)), UnionType((LEFT, MIDDLE, RIGHT))
LEFTS, RIGHTS, TWOS, THREES = (SetType(type_, 40) for type_ in (LEFT, RIGHT, TWO, THREE))
DIGITS, NUMBERS = SetType(IntType(0, 9)), SetType(WIDE, 40)
NARROWER: dict[SetType, list[SetType]] = {THREES: [TWOS, LEFTS, RIGHTS], TWOS: [LEFTS, RIGHTS]}
MEMBER_TYPES: dict[FiniteType, list[RecordType]] = {
    LEFT: [LEFT], RIGHT: [RIGHT], TWO: [LEFT, RIGHT], THREE: [LEFT, MIDDLE, RIGHT],
}  # fmt: skip
KINDS = [LEFTS, TWOS, THREES, THREES, DIGITS, NUMBERS]
OPERATORS: list[Literal["|", "&", "-", "^"]] = ["|", "|", "|", "|", "&", "-", "^"]
NAMES = {
    LEFTS: "lefts",
    RIGHTS: "rights",
    TWOS: "twos",
    THREES: "threes",
    DIGITS: "digits",
    NUMBERS: "numbers",
}
EMPTY = Program("Sets", (), LEFT, (), (), (), (), (), ())


def make_member(random: Random, type_: FiniteType, number: Expr) -> Expr:
    """An expression of the given member type, built from a number."""
    if isinstance(type_, IntType):
        return number
    option = random.choice(MEMBER_TYPES[type_])
    record = n.MakeRecord((number,), type=option)
    return record if option == type_ else n.Coerce(record, type=type_)


def comprehension(random: Random, type_: SetType, name: str) -> Expr:
    """A comprehension over `digits`, optionally filtered."""
    digit = Local(f"d_{name}", type=IntType(0, 9))
    ranged = For(digit.name, Local("digits", type=DIGITS))
    tests = [Where(n.Less(digit, n.Literal(7, type=INT), strict=True, type=BOOL))]
    return n.Comprehension(
        (ranged, *random.choice([(), tests])), make_member(random, type_.item, digit), type=type_
    )


def tree(random: Random, type_: SetType, depth: int, name: str = "0") -> Expr:
    """A random tree of set operations, in which some operands are coerced from narrower types."""
    choice = random.randint(0, 9)
    if depth and choice < 6:
        operator = random.choice(OPERATORS)
        sides = [tree(random, type_, depth - 1, f"{name}{side}") for side in "ab"]
        return n.SetOperation(operator, *sides, type=type_)
    if choice < 8 and type_ in NARROWER:
        narrow = random.choice(NARROWER[type_])
        return n.Coerce(tree(random, narrow, max(depth - 1, 0), f"{name}c"), type=type_)
    match random.randint(0, 2):
        case 0:
            return Local(NAMES[type_], type=type_)
        case 1:
            numbers = [
                n.Literal(random.randint(0, 9), type=IntType(0, 9)) for _ in range(random.randint(0, 4))
            ]
            return n.MakeSet(tuple(make_member(random, type_.item, number) for number in numbers), type=type_)
        case _:
            return comprehension(random, type_, name)


def environment(random: Random) -> dict[str, Any]:
    """One set of each type, small enough that their union fits the capacity."""

    def of(*classes: type[Any]) -> frozenset[Any]:
        return frozenset(cls(x) for cls in classes for x in random.sample(range(10), random.randint(0, 5)))

    return {
        "lefts": of(Left), "rights": of(Right), "twos": of(Left, Right), "threes": of(Left, Middle, Right),
        "digits": of(int), "numbers": of(int),
    }  # fmt: skip


def test_set_operations_agree_with_the_interpreter(tmp_path: Path) -> None:
    """Covers bit sets and arrays, with and without coercion. Nothing may escape."""
    random = Random(0)
    cases = [tree(random, random.choice(KINDS), 3) for _ in range(300)]
    for number, names in enumerate([environment(random) for _ in range(3)]):
        expected = [Evaluator(EMPTY).value(case, names) for case in cases]
        both = functions(list(zip(cases, expected, strict=True)), names)
        folder = tmp_path / str(number)
        folder.mkdir()
        text = emit_unit(evolve(EMPTY, functions=tuple(both)), [f"check_{i}" for i in range(len(cases))])
        library = compile_library(text, folder, "-O0", "-Wno-tautological-compare")
        assert [library.check(i) for i in range(len(cases))] == [1] * len(cases)


def generate_c(case: Expr) -> list[str]:
    """The lines of generated C for one expression."""
    program = evolve(EMPTY, functions=tuple(functions([(case, None)], environment(Random(0)))))
    text = emit_unit(program, ["check_0"])
    return text[text.index(" case_0(") :].partition("\n}")[0].splitlines()


def chain(operator: Literal["|", "&", "-", "^"], type_: SetType, terms: int, *, widened: bool) -> Expr:
    """A chain of `terms` operands joined by one operator, optionally coerced to a wider type."""
    universe: Expr = Local("digits", type=DIGITS) if type_ == DIGITS else comprehension(Random(0), type_, "x")
    for number in range(terms - 1):
        universe = n.SetOperation(
            operator, universe, comprehension(Random(0), type_, str(number)), type=type_
        )
    return n.Coerce(universe, type=THREES) if widened else universe


@pytest.mark.parametrize("operator", OPERATORS[3:])
@pytest.mark.parametrize(("type_", "widened"), [(LEFTS, False), (LEFTS, True), (DIGITS, False), (TWOS, True)])
def test_code_size_is_linear_in_the_number_of_operands(
    operator: Literal["|", "&", "-", "^"], type_: SetType, widened: bool
) -> None:
    sizes = [len(generate_c(chain(operator, type_, terms, widened=widened))) for terms in (3, 6, 9)]
    assert sizes[2] - sizes[1] == sizes[1] - sizes[0]
