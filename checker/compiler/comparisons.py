"""Compiles comparisons: equality, ordering and membership."""

from __future__ import annotations

import ast
from itertools import product
from typing import Any

from checker.compiler import build
from checker.compiler.conditions import compile_condition
from checker.compiler.context import Context
from checker.compiler.errors import subset_error, type_mismatch
from checker.compiler.flavours import DICT, ITEMS, MIXED, MUTABLE, PLAIN, RANGE, flavour, require_flavour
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
from checker.compiler.ir.scopes import item_type_of
from checker.compiler.ir.typing import is_ordered, is_subtype, options
from checker.compiler.iteration import compile_collection, compile_domain, is_lazy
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


def compile_comparison(ctx: Context, node: ast.Compare, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a comparison. In a chain such as `a < b < c`, each middle operand is evaluated once."""
    if len(node.ops) == 1:
        test = compile_condition(ctx, node, scope) if _is_none_test(node) else None
        return test.value if test else _compare(ctx, node.left, node.ops[0], node.comparators[0], scope, node)
    right = ctx.expr(node.comparators[0], scope)

    def rest(middle: Expr) -> Expr:
        name = ctx.names.fresh("middle")
        inner = scope.forbid_walrus().bind(name, middle)
        reference = ast.copy_location(ast.Name(name, ast.Load()), node.comparators[0])
        first = _compare(ctx, node.left, node.ops[0], reference, scope.bind(name, middle), node)
        others = ast.copy_location(ast.Compare(reference, node.ops[1:], node.comparators[1:]), node)
        return build.conjunction([first, compile_comparison(ctx, others, inner, None)], ctx.at(node))

    return ctx.share(right, "middle", rest)


def _is_none_test(node: ast.Compare) -> bool:
    right = node.comparators[0]
    is_equality = isinstance(node.ops[0], ast.Is | ast.IsNot | ast.Eq | ast.NotEq)
    return is_equality and isinstance(right, ast.Constant) and right.value is None


def _compare(
    ctx: Context, left: ast.expr, op: ast.cmpop, right: ast.expr, scope: Scope, node: ast.Compare
) -> Expr:
    at = ctx.at(node)
    if isinstance(op, ast.In | ast.NotIn):
        test = _compile_membership(ctx, left, right, scope, node)
        return test if isinstance(op, ast.In) else build.negation(test, at)
    first = ctx.expr(left, scope)
    second = ctx.expr(right, scope, first.type)
    if isinstance(op, ast.Is | ast.IsNot):
        _check_identity_test(first, second, at)
    if isinstance(op, ast.Eq | ast.Is):
        return build_equality(ctx, first, second, scope, node)
    if isinstance(op, ast.NotEq | ast.IsNot):
        return build.negation(build_equality(ctx, first, second, scope, node), at)
    if isinstance(op, ast.Gt | ast.GtE):
        first, second = second, first
    return _build_ordering(ctx, first, second, isinstance(op, ast.Lt | ast.Gt), scope, node)


def _check_identity_test(left: Expr, right: Expr, at: Location) -> None:
    """Reject `is` unless one side has a singleton type, for which identity and equality coincide."""
    if not any(
        all(isinstance(type_, _SINGLETON_TYPES) for type_ in options(side.type)) for side in (left, right)
    ):
        raise subset_error(
            "subset/operator",
            f"`is` compares values of `{left.type}` and `{right.type}`",
            "`is` tests object identity, and Python may represent equal values by different objects.",
            "Write == or !=; `is` is for None, bools, members of an Enum, and identities.",
            at,
        )


_SINGLETON_TYPES = (NoneType, BoolType, EnumType, SortType)
"""The types whose values are singletons in Python."""


def build_equality(ctx: Context, left: Expr, right: Expr, scope: Scope, node: Any) -> Expr:
    """Build an equality test. If the types are disjoint, evaluate both sides and yield False."""
    at = ctx.at(node)
    left, right = _items_as_set(ctx, left), _items_as_set(ctx, right)
    for side in (left, right):
        for option in options(side.type):
            if isinstance(option, SeqType) and flavour(option) in (DICT, ITEMS, MIXED):
                require_flavour(option, at)
    _check_same_flavour(left.type, right.type, at)
    _check_bool_vs_int(ctx, left, right, node)
    if build.overlap(left.type, right.type):
        return build.equal(left, right, at)
    return ctx.share(left, "left", lambda _: ctx.share(right, "right", lambda _: build.FALSE))


def _items_as_set(ctx: Context, value: Expr) -> Expr:
    """Convert `m.items()` to a set of pairs, as Python does to compare it. Other values are returned unchanged."""
    if flavour(value.type) != ITEMS or not isinstance(value.type, SeqType):
        return value
    item = Local(ctx.names.fresh("item"), type=value.type.item, at=value.at)
    return Comprehension((For(item.name, value),), item, type=SetType(item.type), at=value.at)


def _check_same_flavour(left: FiniteType, right: FiniteType, at: Location) -> None:
    """Reject `==` between different Python sequence classes (list and tuple, say), or on views and iterators."""
    sequences = [
        [option for option in options(side) if isinstance(option, SeqType | TupleType)]
        for side in (left, right)
    ]
    if all(sequences) and len({flavour(option) for side in sequences for option in side} | {PLAIN}) > 1:
        for option, other in product(*sequences):
            if flavour(option) != flavour(other) or flavour(option) not in (MUTABLE, RANGE):
                require_flavour(option, at)
                require_flavour(other, at)


def _check_bool_vs_int(ctx: Context, left: Expr, right: Expr, node: Any) -> None:
    """Reject a comparison of bools with integers, because Python treats True and 1 as equal."""
    if build.mixes_bool_and_int(left.type, right.type):
        raise subset_error(
            "subset/type",
            "a bool is compared with a number",
            "In Python True equals 1; in the language they are values of different types.",
            "Wrap the bool in int(...), or compare it with True.",
            ctx.at(node),
        )


def _build_ordering(ctx: Context, left: Expr, right: Expr, strict: bool, scope: Scope, node: Any) -> Expr:
    at = ctx.at(node)
    left, right = scope.narrow(left), scope.narrow(right)
    if isinstance(left.type, BoolType | IntType) and isinstance(right.type, BoolType | IntType):
        first, second = ctx.as_integer(left, scope, node), ctx.as_integer(right, scope, node)
        return Less(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, SetType) and isinstance(right.type, SetType):
        first, second = unify_operands(ctx, left, right, node)
        return Subset(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, BagType) and isinstance(right.type, BagType) and not strict:
        first, second = unify_operands(ctx, left, right, node)
        return BagIncluded(first, second, type=BOOL, at=at)
    if is_ordered(left.type) and is_ordered(right.type):
        first, second = unify_operands(ctx, left, right, node)
        if isinstance(first.type, TupleType):
            return Less(first, second, strict, type=BOOL, at=at)
    raise subset_error(
        "subset/operator",
        f"`{left.type}` and `{right.type}` have no order",
        "Integers, tuples of them, sets and bags can be compared with `<` and `<=`; identities and "
        "members of an Enum cannot.",
        "Compare numbers, or test for equality.",
        at,
    )


def unify_operands(ctx: Context, left: Expr, right: Expr, node: Any) -> tuple[Expr, Expr]:
    """Coerce two values to their least common supertype."""
    type_ = ctx.join([left.type, right.type], ctx.at(node))
    first, second = build.try_coerce(left, type_), build.try_coerce(right, type_)
    if first is None or second is None:
        raise subset_error("subset/type", f"`{left.type}` and `{right.type}` are incompatible",
                      "Both operands must have the same type.", "Convert one operand to the other's type.", ctx.at(node))  # fmt: skip
    return first, second


def _compile_membership(ctx: Context, left: ast.expr, right: ast.expr, scope: Scope, node: Any) -> Expr:
    """Compile `x in collection`. For a literal like `(a, b)` with simple items, this is `x == a or x == b`."""
    value = ctx.expr(left, scope)
    if isinstance(right, ast.Tuple | ast.List | ast.Set):
        if isinstance(right, ast.Set):
            ctx.require_immutable(value, ctx.at(left))  # Python hashes the value
        unstarred = not any(isinstance(part, ast.Starred) for part in right.elts)
        items = [ctx.expr(part, scope, value.type) for part in right.elts] if unstarred else []
        if unstarred and build.is_simple(value) and all(build.is_simple(element) for element in items):
            tests = [build_equality(ctx, value, element, scope, node) for element in items]
            return build.disjunction(tests, ctx.at(node))
    if is_lazy(ctx, right, scope):
        iteration = compile_domain(ctx, right, scope.forbid_walrus())
        if ctx.source.static(right, scope.names) is not MISSING and value.type != iteration.item.type:
            raise type_mismatch(value.type, iteration.item.type, ctx.at(left))  # Python raises here
        test = build_equality(ctx, value, iteration.item, scope, node)
        return Quantifier("any", iteration.qualifiers, test, type=BOOL, at=ctx.at(node))
    return build_membership(ctx, value, compile_collection(ctx, right, scope), scope, node)


def build_membership(ctx: Context, value: Expr, collection: Expr, scope: Scope, node: Any) -> Expr:
    """Build a membership test for a compiled value and collection."""
    at = ctx.at(node)
    ctx.require_immutable(value, at)
    collection = as_sequence(scope.narrow(collection))
    type_ = item_type_of(collection.type)
    if type_ is None:
        raise subset_error("subset/type", f"`{collection.type}` is not a collection",
                      "`in` works on sets, sequences, bags and the keys of maps.", "Use one of these collection types.", at)  # fmt: skip
    if type_ == NOTHING:
        return ctx.share(value, "value", lambda _: build.FALSE)
    if build.mixes_bool_and_int(value.type, type_):
        _check_bool_vs_int(ctx, value, Local("item", type=type_), node)
    if is_subtype(value.type, type_):
        return Member(build.coerce(value, type_), collection, type=BOOL, at=at)
    fitting = [option for option in scope.possible_options(value) if is_subtype(option, type_)]
    if not fitting or not isinstance(value.type, UnionType):
        if build.overlap(value.type, type_):
            return ctx.share(
                value,
                "value",
                lambda reference: _build_search(ctx, reference, collection, type_, scope, node),
            )
        return ctx.share(value, "left", lambda _: ctx.share(collection, "right", lambda _: build.FALSE))

    def test_options(reference: Expr) -> Expr:
        tests = [
            build.conjunction(
                [
                    Is(reference, option, type=BOOL, at=at),
                    Member(
                        build.coerce(As(reference, type=option, at=at), type_), collection, type=BOOL, at=at
                    ),
                ]
            )
            for option in fitting
        ]
        return build.disjunction(tests, at)

    return ctx.share(value, "value", test_options)


def _build_search(
    ctx: Context, value: Expr, collection: Expr, type_: FiniteType, scope: Scope, node: Any
) -> Expr:
    """Build `x in xs` as `any(x == item for item in xs)`, for when `x` and the items have different types."""
    item = Local(ctx.names.fresh("item"), type=type_, at=ctx.at(node))
    test = build_equality(ctx, value, item, scope, node)
    return Quantifier("any", (For(item.name, collection),), test, type=BOOL, at=ctx.at(node))
