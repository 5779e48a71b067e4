"""What each optimisation pass changes, and especially what it must leave unchanged."""

from typing import Any

import pytest
from attrs import evolve

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    And,
    Equal,
    Every,
    Expr,
    For,
    If,
    Literal,
    Local,
    Or,
    Quantifier,
    Where,
    With,
)
from checker.compiler.ir.passes.analysis import Analysis
from checker.compiler.ir.passes.bounds import type_contains
from checker.compiler.ir.passes.conditions import split_conditions
from checker.compiler.ir.passes.constant_folding import fold_constants
from checker.compiler.ir.passes.dead_functions import drop_unused
from checker.compiler.ir.passes.guards import hoist_guards
from checker.compiler.ir.passes.pipeline import PASSES, optimise
from checker.compiler.ir.printer import format_definition, format_expression
from checker.compiler.ir.program import Choice, Function, Predicate, Program, Variable
from checker.lang.types import IntType, MapType, NoneType, SeqType, SetType, TupleType, UnionType
from tests.compiler.ir import samples
from tests.compiler.ir.samples import (
    NOTHING,
    PHASE,
    PREPARES,
    PROGRAM,
    RESULT,
    RMS,
    STATE,
    S,
    some,
    state_field,
)
from tests.compiler.ir.verifier import verify

TRUE, FALSE = (Literal(value, type=BOOL) for value in (True, False))
STUCK = nodes.Stuck("boom", type=BOOL)


def rm(name: str) -> Local:
    return Local(name, type=RMS)


def ready(name: str) -> Expr:
    """A condition on one resource manager."""
    return Equal(nodes.Get(state_field("phase"), rm(name), type=PHASE), samples.READY, type=BOOL)


def conjoin(*conditions: Expr) -> Expr:
    return And(conditions, type=BOOL)


def negate(condition: Expr) -> Expr:
    return nodes.Not(condition, type=BOOL)


def number(value: int) -> Expr:
    return Literal(value, type=INT)


HEARD = state_field("heard")
STUCK_SET = nodes.If(STUCK, HEARD, HEARD, type=HEARD.type)


def through(one: Any, body: Expr) -> str:
    """The printed body of a predicate after a pass. The program is verified before and after."""
    before = evolve(PROGRAM, properties=(Predicate("asked", "always", ("s",), body),))
    verify(before)
    after = one(before)
    verify(after)
    return " ".join(format_expression(after.properties[0].body).split())


def test_every_pass_produces_valid_ir() -> None:
    program = PROGRAM
    for ir_pass in PASSES:
        program = ir_pass(program)
        verify(program)
    assert program == optimise(PROGRAM)


# -- fold_constants -------------------------------------------------------------------------------

X = Local("x", type=INT)
EMPTY = Literal(frozenset(), type=HEARD.type)
NUMBERS = Literal((1, 2, 3), type=SeqType(INT, None))


def equal(left: Expr, right: Expr) -> Expr:
    return Equal(left, right, type=BOOL)


@pytest.mark.parametrize(
    ("positions", "names", "is_folded"),
    [((0, 1), "ab", True), ((0, 1), "ba", False), ((1, 0), "ab", False), ((0, 1), "aa", False)],
)
def test_a_tuple_that_is_unpacked_and_packed_in_the_same_order_is_kept(
    positions: tuple[int, int], names: str, *, is_folded: bool
) -> None:
    kind = TupleType((HEARD.type, HEARD.type))
    pair = nodes.MakeTuple((STUCK_SET, HEARD), type=kind)
    body: Expr = nodes.MakeTuple(tuple(Local(name, type=HEARD.type) for name in names), type=kind)
    for name, position in zip("ba", reversed(positions), strict=True):
        body = nodes.Let(name, nodes.Item(Local("t", type=kind), position, type=HEARD.type), body, type=kind)
    folded = through(fold_constants, equal(nodes.Let("t", pair, body, type=kind), pair))
    assert (folded == through(fold_constants, equal(pair, pair))) == is_folded


def arithmetic(operator: Any, left: Expr, right: Expr) -> Expr:
    return nodes.Arithmetic(operator, left, right, type=INT)


FOLDED: list[tuple[Expr, str]] = [
    (equal(samples.RMS_CONSTANT, number(2)), "True"),
    (equal(arithmetic("+", number(1), number(2)), number(3)), "True"),
    (equal(arithmetic("//", number(1), number(0)), number(3)), "1 // 0 == 3"),
    (conjoin(TRUE, equal(HEARD, EMPTY)), "s.heard == {}"),
    (conjoin(equal(HEARD, EMPTY), FALSE), "False"),
    (conjoin(STUCK, FALSE), 'stuck("boom") and False'),
    (conjoin(FALSE, STUCK), "False"),
    (Or((equal(HEARD, EMPTY), TRUE, STUCK), type=BOOL), "True"),
    (If(TRUE, equal(HEARD, EMPTY), STUCK, type=BOOL), "s.heard == {}"),
    (If(equal(HEARD, EMPTY), FALSE, TRUE, type=BOOL), "s.heard != {}"),
    (nodes.Let("x", number(2), equal(X, arithmetic("*", number(1), X)), type=BOOL), "True"),
    (nodes.Let("x", nodes.Length(HEARD, type=INT), TRUE, type=BOOL), "True"),
    (nodes.Let("x", nodes.Index(NUMBERS, number(7), type=INT), TRUE, type=BOOL), "let x = [1, 2, 3][7] in True"),
    (nodes.Let("x", nodes.Length(HEARD, type=INT), equal(X, number(0)), type=BOOL), "let x = len(s.heard) in x == 0"),
    (nodes.Is(nodes.Coerce(samples.READY, type=samples.DECISION), PHASE, type=BOOL), "True"),
    (nodes.Is(nodes.Coerce(samples.READY, type=samples.DECISION), NoneType(), type=BOOL), "False"),
    (equal(nodes.As(nodes.Coerce(samples.READY, type=samples.DECISION), type=PHASE), samples.READY), "True"),
    (equal(nodes.SetOperation("|", EMPTY, HEARD, type=HEARD.type), HEARD), "s.heard == s.heard"),
    (equal(nodes.SetOperation("-", EMPTY, HEARD, type=HEARD.type), HEARD), "{} - s.heard == s.heard"),
    (Quantifier("any", (For("r", HEARD), Where(FALSE)), STUCK, type=BOOL), "False"),
    (Quantifier("all", (For("r", EMPTY),), STUCK, type=BOOL), "True"),
    (Quantifier("any", (For("r", STUCK_SET), Where(FALSE)), TRUE, type=BOOL),
     'any r in (if stuck("boom") then s.heard else s.heard), where False: True'),
    (Quantifier("all", (For("r", HEARD), Where(TRUE)), ready("r"), type=BOOL), "all r in s.heard: s.phase[r] == PREPARED"),
    (equal(nodes.Item(nodes.MakeTuple((number(1), nodes.Length(HEARD, type=INT)), type=TupleType((INT, INT))), 1,
                     type=INT), number(0)), "len(s.heard) == 0"),
    (equal(nodes.Item(nodes.MakeTuple((nodes.Index(NUMBERS, number(9), type=INT), number(2)),
                                     type=TupleType((INT, INT))), 1, type=INT), number(0)), "([1, 2, 3][9], 2).1 == 0"),
]  # fmt: skip


@pytest.mark.parametrize("case", FOLDED, ids=[text for _, text in FOLDED])
def test_constant_folding_preserves_errors(case: tuple[Expr, str]) -> None:
    """An expression is dropped only if it cannot be stuck."""
    body, expected = case
    assert through(fold_constants, body) == expected


def test_a_constant_that_holds_a_sort_member_is_not_folded() -> None:
    """A literal may not name a sort member."""
    constant = nodes.Constant("leader", type=RMS)
    body = Quantifier("any", (For("r", HEARD),), equal(rm("r"), constant), type=BOOL)
    program = evolve(PROGRAM, constants=(*PROGRAM.constants, ("leader", RMS, samples.RM(1))),
                     properties=(Predicate("asked", "always", ("s",), body),))  # fmt: skip
    assert fold_constants(program).properties[0].body == body


# -- split_conditions -----------------------------------------------------------------------------

A, B = For("a", HEARD), For("b", HEARD)
STUCK_B = For("b", STUCK_SET)

SPLIT: list[tuple[Expr, str]] = [
    (Quantifier("any", (A, B), conjoin(ready("a"), ready("b")), type=BOOL),
     "any a in s.heard, where s.phase[a] == PREPARED, b in s.heard: s.phase[b] == PREPARED"),
    (Quantifier("all", (A, B), Or((negate(ready("a")), ready("b")), type=BOOL), type=BOOL),
     "all a in s.heard, where s.phase[a] == PREPARED, b in s.heard: s.phase[b] == PREPARED"),
    (Quantifier("all", (A, B), negate(conjoin(ready("a"), ready("b"))), type=BOOL),
     "all a in s.heard, where s.phase[a] == PREPARED, b in s.heard: s.phase[b] != PREPARED"),
    (Quantifier("any", (A, B, Where(conjoin(ready("b"), ready("a")))), TRUE, type=BOOL),
     "any a in s.heard, where s.phase[a] == PREPARED, b in s.heard, where s.phase[b] == PREPARED: True"),
    (Quantifier("any", (A, STUCK_B, Where(ready("a"))), TRUE, type=BOOL),
     'any a in s.heard, b in (if stuck("boom") then s.heard else s.heard), where s.phase[a] == PREPARED: True'),
    (Quantifier("any", (A, B, Where(STUCK)), TRUE, type=BOOL), 'any a in s.heard, b in s.heard, where stuck("boom"): True'),
    (Quantifier("any", (A, B, Where(conjoin(STUCK, ready("a")))), TRUE, type=BOOL),
     'any a in s.heard, b in s.heard, where stuck("boom"), where s.phase[a] == PREPARED: True'),
    (Quantifier("any", (A, With("x", number(1)), Where(STUCK)), TRUE, type=BOOL),
     'any a in s.heard, where stuck("boom"), x = 1: True'),
    (Quantifier("any", (A, With("x", nodes.Index(NUMBERS, number(9), type=INT)), Where(ready("a"))), TRUE, type=BOOL),
     "any a in s.heard, x = [1, 2, 3][9], where s.phase[a] == PREPARED: True"),
]  # fmt: skip


@pytest.mark.parametrize("case", SPLIT, ids=[str(i) for i in range(len(SPLIT))])
def test_conditions_move_out_of_inner_loops_unless_something_may_be_stuck(case: tuple[Expr, str]) -> None:
    """The pass neither skips a domain that raises nor evaluates a condition that Python would not."""
    body, expected = case
    assert through(split_conditions, body) == expected


# -- hoist_guards ---------------------------------------------------------------------------------


def hoist(test: Expr, domain: Expr | None = None, type_: Any = RMS) -> str:
    """Run `hoist_guards` on an action with two choices that is disabled if `test` holds, and print its body."""
    body = If(test, NOTHING, some(S), type=RESULT)
    action = evolve(PREPARES, choices=(Choice("a", RMS), Choice("b", type_, domain)), body=body)
    before = evolve(PROGRAM, actions=(action,))
    verify(before)
    after = hoist_guards(before)
    verify(after)
    return format_definition(after.actions[0]).partition("\n")[2]


UNDECIDED = nodes.Is(state_field("decision"), NoneType(), type=BOOL)


def test_a_condition_is_evaluated_as_soon_as_its_choices_are_made() -> None:
    """A condition on the state comes first, one on the first choice follows that choice, and the rest stay."""
    assert hoist(Or((negate(UNDECIDED), ready("b"), ready("a")), type=BOOL)) == (
        "  guard knowing state: s.decision is None\n"
        "  guard knowing a: s.phase[a] != PREPARED\n"
        "  if s.phase[b] == PREPARED then None else s"
    )


def test_a_condition_that_may_be_stuck_is_not_hoisted_and_nor_are_later_ones() -> None:
    """Otherwise a guard would return where Python raises."""
    assert hoist(Or((STUCK, ready("a")), type=BOOL)) == (
        '  if stuck("boom") or s.phase[a] == PREPARED then None else s'
    )


def test_no_condition_moves_in_front_of_a_domain_that_may_be_stuck() -> None:
    """Python computes the domain first, and raises there."""
    assert hoist(ready("a"), STUCK_SET) == "  if s.phase[a] == PREPARED then None else s"
    assert hoist(ready("a"), HEARD).startswith("  guard knowing a: s.phase[a] != PREPARED")


def test_no_condition_moves_in_front_of_a_domain_that_may_leave_bounds() -> None:
    """A domain with a value outside its parameter's type is an error, even if the action is disabled."""
    digits = Literal(frozenset({1}), type=SetType(INT))
    assert hoist(ready("a"), digits, INT).startswith("  guard")
    assert not hoist(ready("a"), digits, IntType(0, 3)).startswith("  guard")
    narrow = Literal(frozenset({1}), type=SetType(IntType(0, 2)))
    assert hoist(ready("a"), narrow, IntType(0, 3)).startswith("  guard")


# -- drop_unused ----------------------------------------------------------------------------------


def test_unreachable_functions_are_dropped() -> None:
    inner = Function("inner", (), TRUE, "inner")
    outer = Function("outer", (), nodes.Call("inner", (), type=BOOL), "outer")
    lost = Function("lost", (), nodes.Call("outer", (), type=BOOL), "lost")
    predicate = Predicate("asked", "final", ("s",), nodes.Call("outer", (), type=BOOL))
    program = evolve(PROGRAM, functions=(*PROGRAM.functions, lost, inner, outer), final=(predicate,))
    assert [f.name for f in drop_unused(program).functions] == ["may_commit", "inner", "outer"]


def test_a_function_that_only_a_guard_or_a_domain_calls_stays() -> None:
    call = nodes.Call("asked", (), type=BOOL)
    function = Function("asked", (), TRUE, "asked")
    domain = Choice("r", RMS, If(call, HEARD, HEARD, type=HEARD.type))
    for change in ({"guards": ((0, call),)}, {"choices": (domain,)}):
        program = evolve(PROGRAM, functions=(function,), actions=(evolve(PREPARES, **change),))
        assert [f.name for f in drop_unused(program).functions] == ["asked"]


# -- facts ----------------------------------------------------------------------------------------

DIGIT = IntType(0, 3)
TABLE = Local("table", type=MapType(DIGIT, INT))


def at(key: Expr) -> Expr:
    return nodes.Get(TABLE, key, type=INT)


def facts(program: Program = PROGRAM) -> Analysis:
    return Analysis(program)


def test_a_lookup_is_safe_only_if_the_key_is_known_to_be_in_range() -> None:
    """A choice is known to be in range, but a computed integer is not."""
    known = frozenset({"d", "wide"})
    assert not facts().may_be_stuck(at(Local("d", type=DIGIT)), known)
    assert facts().may_be_stuck(at(Local("d", type=DIGIT)), frozenset())
    assert facts().may_be_stuck(at(Local("wide", type=IntType(0, 4))), known)
    assert facts().may_be_stuck(at(arithmetic("+", Local("d", type=DIGIT), number(1))), known)
    assert not facts().may_be_stuck(at(Literal(2, type=DIGIT)), known)
    assert facts().may_be_stuck(at(Literal(4, type=DIGIT)), known)


def test_a_variable_that_ranges_over_a_type_is_within_its_bounds() -> None:
    """So is a variable that ranges over a collection known to be within its bounds."""
    d = Local("d", type=DIGIT)
    body = equal(at(d), number(0))
    every = Quantifier("all", (For("d", Every(type=SetType(DIGIT))),), body, type=BOOL)
    held = Quantifier("all", (For("d", Local("held", type=SetType(DIGIT))),), body, type=BOOL)
    assert not facts().may_be_stuck(every, frozenset())
    assert facts().may_be_stuck(held, frozenset())
    assert not facts().may_be_stuck(held, frozenset({"held"}))


DECISION = state_field("decision")
DECIDED = nodes.Is(DECISION, PHASE, type=BOOL)
READY = equal(nodes.As(DECISION, type=PHASE), samples.READY)


@pytest.mark.parametrize("safe", [
    conjoin(DECIDED, READY),
    conjoin(negate(UNDECIDED), READY),
    Or((UNDECIDED, READY), type=BOOL),
    Or((negate(DECIDED), READY), type=BOOL),
    If(DECIDED, READY, TRUE, type=BOOL),
    If(UNDECIDED, TRUE, READY, type=BOOL),
    Quantifier("any", (For("r", HEARD), Where(DECIDED)), READY, type=BOOL),
])  # fmt: skip
def test_a_union_cast_is_safe_after_a_type_test(safe: Expr) -> None:
    """The test narrows the value both where it holds and where it fails."""
    assert not facts().may_be_stuck(safe, frozenset())


@pytest.mark.parametrize("unsafe", [
    READY,
    conjoin(READY, DECIDED),
    conjoin(UNDECIDED, READY),
    Or((DECIDED, READY), type=BOOL),
    If(UNDECIDED, READY, TRUE, type=BOOL),
    conjoin(Or((DECIDED, UNDECIDED), type=BOOL), READY),
    Quantifier("any", (Where(READY), Where(DECIDED)), TRUE, type=BOOL),
])  # fmt: skip
def test_a_union_cast_is_unsafe_without_the_right_type_test(unsafe: Expr) -> None:
    """The cast may come before the test, on its other branch, or after an unrelated test."""
    assert facts().may_be_stuck(unsafe, frozenset())


def test_a_condition_does_not_move_in_front_of_the_one_that_makes_it_safe() -> None:
    """It may leave the inner loop, but must stay behind the type test that narrows its operand."""
    body = Quantifier("any", (For("a", HEARD), Where(DECIDED), B, Where(READY)), ready("b"), type=BOOL)
    assert through(split_conditions, body) == (
        "any where s.decision is Phase, where s.decision as Phase == PREPARED, a in s.heard, b in s.heard: "
        "s.phase[b] == PREPARED"
    )


def test_lengths_are_known_to_be_non_negative() -> None:
    """So `Subsets` of a size computed from a length cannot be stuck, unless a subtraction is involved."""

    def subsets(size: Expr) -> Expr:
        every = Every(type=SetType(RMS))
        return nodes.Subsets(every, size, type=SetType(SetType(RMS)))

    half = arithmetic("+", arithmetic("//", nodes.Length(HEARD, type=INT), number(2)), number(1))
    assert not facts().may_be_stuck(subsets(half), frozenset())
    assert facts().may_be_stuck(subsets(arithmetic("-", half, number(1))), frozenset())


def test_whether_a_call_may_be_stuck_depends_on_its_arguments() -> None:
    body = equal(nodes.Get(Fill(), Local("k", type=DIGIT), type=INT), number(0))
    program = evolve(PROGRAM, functions=(Function("look", (Variable("k", DIGIT),), body, "look"),))

    def call(argument: Expr) -> Expr:
        return nodes.Call("look", (argument,), type=BOOL)

    assert not facts(program).may_be_stuck(call(Literal(1, type=DIGIT)), frozenset())
    assert facts(program).may_be_stuck(call(nodes.Length(HEARD, type=INT)), frozenset())


def Fill() -> Expr:  # noqa: N802 - reads as a node
    return nodes.Fill(number(0), type=MapType(DIGIT, INT))


CONTAINED: list[tuple[Any, Any, bool]] = [
    (INT, DIGIT, True),
    (DIGIT, INT, False),
    (IntType(0, 5), DIGIT, True),
    (IntType(1, 5), DIGIT, False),
    (SeqType(INT, 3), SeqType(INT, 2), True),
    (SeqType(INT, 2), SeqType(INT, None), False),
    (SetType(DIGIT), SetType(DIGIT, 2), True),
    (SetType(DIGIT, 2), SetType(DIGIT), False),
    (SetType(IntType(0, 5)), SetType(DIGIT), True),
    (UnionType((DIGIT, NoneType())), DIGIT, True),
    (UnionType((DIGIT, NoneType())), IntType(0, 4), False),
    (SeqType(DIGIT, 2), TupleType((DIGIT, DIGIT)), True),
    (SeqType(DIGIT, 1), TupleType((DIGIT, DIGIT)), False),
    (STATE, STATE, True),
    (RMS, PHASE, False),
]


@pytest.mark.parametrize("case", CONTAINED, ids=[f"{b} in {a}" for a, b, _ in CONTAINED])
def test_type_contains_takes_bounds_into_account(case: tuple[Any, Any, bool]) -> None:
    """Unlike `fits`, it does not compare shapes alone."""
    target, source, expected = case
    assert type_contains(target, source) is expected
