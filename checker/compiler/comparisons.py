"""Compiles comparisons: equality, ordering and membership."""

from __future__ import annotations

import ast
from itertools import product
from typing import Any

from checker.compiler import build
from checker.compiler.body import Body
from checker.compiler.conditions import condition
from checker.compiler.faults import mismatch, outside
from checker.compiler.flavours import DICT, ITEMS, MIXED, MUTABLE, PLAIN, RANGE, flavour, require
from checker.compiler.ir.nodes import (
    BOOL,
    As,
    BagIncluded,
    Comprehension,
    Expr,
    For,
    Is,
    Less,
    Local,
    Member,
    Quantifier,
    Subset,
)
from checker.compiler.ir.scopes import item_of
from checker.compiler.ir.typing import fits, is_ordered, options
from checker.compiler.iteration import collection, domain, is_lazy
from checker.compiler.scope import Scope
from checker.compiler.sources import MISSING
from checker.compiler.targets import as_sequence
from checker.lang.errors import Location
from checker.lang.types import (
    NOTHING,
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    NoneType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)


def comparison(ctx: Body, node: ast.Compare, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a comparison. In a chain such as `a < b < c`, each middle operand is evaluated once."""
    if len(node.ops) == 1:
        test = condition(ctx, node, scope) if _asks_for_none(node) else None
        return (
            test.value if test else _compared(ctx, node.left, node.ops[0], node.comparators[0], scope, node)
        )
    right = ctx.expr(node.comparators[0], scope)

    def rest(middle: Expr) -> Expr:
        name = ctx.names.fresh("middle")
        inner = scope.inner().binding(name, middle)
        reference = ast.copy_location(ast.Name(name, ast.Load()), node.comparators[0])
        first = _compared(ctx, node.left, node.ops[0], reference, scope.binding(name, middle), node)
        others = ast.copy_location(ast.Compare(reference, node.ops[1:], node.comparators[1:]), node)
        return build.conjunction([first, comparison(ctx, others, inner, None)], ctx.at(node))

    return ctx.named(right, "middle", rest)


def _asks_for_none(node: ast.Compare) -> bool:
    right = node.comparators[0]
    is_equality = isinstance(node.ops[0], ast.Is | ast.IsNot | ast.Eq | ast.NotEq)
    return is_equality and isinstance(right, ast.Constant) and right.value is None


def _compared(
    ctx: Body, left: ast.expr, op: ast.cmpop, right: ast.expr, scope: Scope, node: ast.Compare
) -> Expr:
    at = ctx.at(node)
    if isinstance(op, ast.In | ast.NotIn):
        test = _member(ctx, left, right, scope, node)
        return test if isinstance(op, ast.In) else build.negation(test, at)
    first = ctx.expr(left, scope)
    second = ctx.expr(right, scope, first.type)
    if isinstance(op, ast.Is | ast.IsNot):
        _single_objects(first, second, at)
    if isinstance(op, ast.Eq | ast.Is):
        return equality(ctx, first, second, scope, node)
    if isinstance(op, ast.NotEq | ast.IsNot):
        return build.negation(equality(ctx, first, second, scope, node), at)
    if isinstance(op, ast.Gt | ast.GtE):
        first, second = second, first
    return _ordered(ctx, first, second, isinstance(op, ast.Lt | ast.Gt), scope, node)


def _single_objects(left: Expr, right: Expr, at: Location) -> None:
    """Reject `is` unless one side has a singleton type, for which identity and equality coincide."""
    if not any(all(isinstance(type_, _SINGLE) for type_ in options(side.type)) for side in (left, right)):
        raise outside(
            "subset/operator",
            f"`is` compares values of `{left.type}` and `{right.type}`",
            "`is` tests object identity, and Python may represent equal values by different objects.",
            "Write == or !=; `is` is for None, bools, members of an Enum, and identities.",
            at,
        )


_SINGLE = (NoneType, BoolType, EnumType, SortType)
"""The types whose values are singletons in Python."""


def equality(ctx: Body, left: Expr, right: Expr, scope: Scope, node: Any) -> Expr:
    """Build an equality test. If the types are disjoint, evaluate both sides and yield False."""
    at = ctx.at(node)
    left, right = _pairs(ctx, left), _pairs(ctx, right)
    for side in (left, right):
        for option in options(side.type):
            if isinstance(option, SeqType) and flavour(option) in (DICT, ITEMS, MIXED):
                require(option, at)
    _one_flavour(left.type, right.type, at)
    _told_apart(ctx, left, right, node)
    if build.overlap(left.type, right.type):
        return build.equal(left, right, at)
    return ctx.named(left, "left", lambda _: ctx.named(right, "right", lambda _: build.NO))


def _pairs(ctx: Body, value: Expr) -> Expr:
    """Convert `m.items()` to the set of pairs that Python compares it as. Return other values unchanged."""
    if flavour(value.type) != ITEMS or not isinstance(value.type, SeqType):
        return value
    item = Local(ctx.names.fresh("item"), type=value.type.item, at=value.at)
    return Comprehension((For(item.name, value),), item, type=SetType(item.type), at=value.at)


def _one_flavour(left: FiniteType, right: FiniteType, at: Location) -> None:
    """Reject equality between sequences of different flavours, or flavours that compare by identity."""
    sequences = [
        [option for option in options(side) if isinstance(option, SeqType | TupleType)]
        for side in (left, right)
    ]
    if all(sequences) and len({flavour(option) for side in sequences for option in side} | {PLAIN}) > 1:
        for option, other in product(*sequences):
            if flavour(option) != flavour(other) or flavour(option) not in (MUTABLE, RANGE):
                require(option, at)
                require(other, at)


def _told_apart(ctx: Body, left: Expr, right: Expr, node: Any) -> None:
    """Reject a comparison of bools with integers, because Python treats True and 1 as equal."""
    if build.confusable(left.type, right.type):
        raise outside(
            "subset/type",
            "a bool is compared with a number",
            "In Python True equals 1; in the language they are values of different types.",
            "Wrap the bool in int(...), or compare it with True.",
            ctx.at(node),
        )


def _ordered(ctx: Body, left: Expr, right: Expr, strict: bool, scope: Scope, node: Any) -> Expr:
    at = ctx.at(node)
    left, right = scope.view(left), scope.view(right)
    if isinstance(left.type, BoolType | IntType) and isinstance(right.type, BoolType | IntType):
        first, second = ctx.as_integer(left, scope, node), ctx.as_integer(right, scope, node)
        return Less(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, SetType) and isinstance(right.type, SetType):
        first, second = alike(ctx, left, right, node)
        return Subset(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, BagType) and isinstance(right.type, BagType) and not strict:
        first, second = alike(ctx, left, right, node)
        return BagIncluded(first, second, type=BOOL, at=at)
    if is_ordered(left.type) and is_ordered(right.type):
        first, second = alike(ctx, left, right, node)
        if isinstance(first.type, TupleType):
            return Less(first, second, strict, type=BOOL, at=at)
    raise outside(
        "subset/operator",
        f"`{left.type}` and `{right.type}` have no order",
        "Integers, tuples of them, sets and bags can be compared with `<` and `<=`; identities and "
        "members of an Enum cannot.",
        "Compare numbers, or test for equality.",
        at,
    )


def alike(ctx: Body, left: Expr, right: Expr, node: Any) -> tuple[Expr, Expr]:
    """Coerce two values to their least common supertype."""
    type_ = ctx.join([left.type, right.type], ctx.at(node))
    first, second = build.coerced(left, type_), build.coerced(right, type_)
    if first is None or second is None:
        raise outside("subset/type", f"`{left.type}` and `{right.type}` are incompatible",
                      "Both operands must have the same type.", "Change one of them.", ctx.at(node))  # fmt: skip
    return first, second


def _member(ctx: Body, left: ast.expr, right: ast.expr, scope: Scope, node: Any) -> Expr:
    """Compile `x in collection`. A display of simple values becomes a disjunction of equalities."""
    value = ctx.expr(left, scope)
    if isinstance(right, ast.Tuple | ast.List | ast.Set):
        if isinstance(right, ast.Set):
            ctx.immutable(value, ctx.at(left))  # Python hashes the value
        unstarred = not any(isinstance(part, ast.Starred) for part in right.elts)
        items = [ctx.expr(part, scope, value.type) for part in right.elts] if unstarred else []
        if unstarred and build.simple(value) and all(build.simple(element) for element in items):
            tests = [equality(ctx, value, element, scope, node) for element in items]
            return build.disjunction(tests, ctx.at(node))
    if is_lazy(ctx, right, scope):
        iteration = domain(ctx, right, scope.inner())
        if ctx.source.static(right, scope.names) is not MISSING and value.type != iteration.item.type:
            raise mismatch(value.type, iteration.item.type, ctx.at(left))  # Python raises here
        test = equality(ctx, value, iteration.item, scope, node)
        return Quantifier("any", iteration.qualifiers, test, type=BOOL, at=ctx.at(node))
    return member(ctx, value, collection(ctx, right, scope), scope, node)


def member(ctx: Body, value: Expr, collection: Expr, scope: Scope, node: Any) -> Expr:
    """Build a membership test for a compiled value and collection."""
    at = ctx.at(node)
    ctx.immutable(value, at)
    collection = as_sequence(scope.view(collection))
    type_ = item_of(collection.type)
    if type_ is None:
        raise outside("subset/type", f"`{collection.type}` is not a collection",
                      "`in` works on sets, sequences, bags and the keys of maps.", "Use one of these.", at)  # fmt: skip
    if type_ == NOTHING:
        return ctx.named(value, "value", lambda _: build.NO)
    if build.confusable(value.type, type_):
        _told_apart(ctx, value, Local("item", type=type_), node)
    if fits(value.type, type_):
        return Member(build.sure(value, type_), collection, type=BOOL, at=at)
    fitting = [option for option in scope.possible(value) if fits(option, type_)]
    if not fitting or not isinstance(value.type, UnionType):
        if build.overlap(value.type, type_):
            return ctx.named(
                value, "value", lambda reference: _among(ctx, reference, collection, type_, scope, node)
            )
        return ctx.named(value, "left", lambda _: ctx.named(collection, "right", lambda _: build.NO))

    def test_options(reference: Expr) -> Expr:
        tests = [
            build.conjunction(
                [
                    Is(reference, option, type=BOOL, at=at),
                    Member(
                        build.sure(As(reference, type=option, at=at), type_), collection, type=BOOL, at=at
                    ),
                ]
            )
            for option in fitting
        ]
        return build.disjunction(tests, at)

    return ctx.named(value, "value", test_options)


def _among(ctx: Body, value: Expr, collection: Expr, type_: FiniteType, scope: Scope, node: Any) -> Expr:
    """Build a membership test as an `any` over equalities, for a collection with a different item type."""
    item = Local(ctx.names.fresh("item"), type=type_, at=ctx.at(node))
    test = equality(ctx, value, item, scope, node)
    return Quantifier("any", (For(item.name, collection),), test, type=BOOL, at=ctx.at(node))
