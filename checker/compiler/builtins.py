"""Handlers for calls of Python's built-in functions and of the spec language's library functions."""

from __future__ import annotations

import ast
from typing import Any, assert_never, cast

import attrs

from checker.compiler import build
from checker.compiler.body import Body, Handler
from checker.compiler.conditions import condition
from checker.compiler.displays import item_hint, listed
from checker.compiler.faults import outside
from checker.compiler.flavours import ONCE, SEVERAL_TIMES, refused, require
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    Aggregate,
    Arithmetic,
    Comprehension,
    Equal,
    Expr,
    Extreme,
    For,
    Index,
    Keys,
    Length,
    Less,
    Literal,
    Local,
    Quantifier,
    Stuck,
    Subsets,
    Support,
)
from checker.compiler.ir.typing import is_ordered
from checker.compiler.iteration import collected, comprehended, domain, is_lazy, over
from checker.compiler.maps import all_maps, fill, make_bag, make_map, of_counts
from checker.compiler.records import evolve, extend, kept
from checker.compiler.scope import Scope
from checker.compiler.sequences import (
    arguments,
    backwards,
    enumerated,
    list_of,
    range_of,
    settled,
    tuple_of,
    zipped,
)
from checker.lang import collections, protocol, records
from checker.lang.types import (
    NOTHING,
    BagType,
    FiniteType,
    IntType,
    MapType,
    SeqType,
    SetType,
    TupleType,
)
from checker.lang.values import Bag, Map

# -- quantifiers and sums -------------------------------------------------------------------------


def _quantifier(kind: Any) -> Handler:
    def handler(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
        arguments(ctx, node, 1, 1)
        argument = node.args[0]
        if isinstance(argument, ast.GeneratorExp):
            qualifiers, inner, _ = comprehended(ctx, argument.generators, scope)
            test = condition(ctx, argument.elt, inner.inner()).value
        else:
            iteration = domain(ctx, argument, scope)
            qualifiers, test = iteration.qualifiers, ctx.true(iteration.item, scope, argument)
        return Quantifier(kind, qualifiers, build.sure(test, BOOL), type=BOOL, at=ctx.at(node))

    return handler


def _sum(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    iteration = domain(ctx, node.args[0], scope, expected=INT)
    item = ctx.as_integer(iteration.item, scope, node.args[0])
    if item == build.number(1):
        return Aggregate("count", iteration.qualifiers, None, type=INT, at=ctx.at(node))
    return Aggregate("sum", iteration.qualifiers, item, type=INT, at=ctx.at(node))


def _extreme(which: Any) -> Handler:
    def handler(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
        keywords = arguments(ctx, node, 1, 99, "default")
        at = ctx.at(node)
        if len(node.args) > 1:
            values = [scope.view(ctx.expr(argument, scope, expected)) for argument in node.args]
            type_ = _comparable(ctx, values, node)
            if isinstance(type_, IntType):
                values = [ctx.as_integer(value, scope, node) for value in values]
            return Extreme(which, tuple(build.sure(value, type_) for value in values), type=type_, at=at)
        iteration = domain(ctx, node.args[0], scope, expected=expected)
        default = (
            scope.view(ctx.expr(keywords["default"], scope, iteration.item.type))
            if "default" in keywords
            else None
        )
        numbers = (
            [iteration.item] if default is None or not _is_number(default) else [iteration.item, default]
        )
        type_ = _comparable(ctx, numbers, node)
        item = build.sure(iteration.item, type_)
        if default is None or _is_number(default):
            fallback = None if default is None else build.sure(default, type_)
            return Aggregate(which, iteration.qualifiers, item, fallback, type=type_, at=at)
        return ctx.named(
            collected(ctx, iteration, SeqType, node.args[0]), "numbers",
            lambda items: _or_else(ctx, which, items, default, node),
        )  # fmt: skip

    return handler


def _or_else(ctx: Body, which: Any, numbers: Expr, default: Expr, node: ast.Call) -> Expr:
    """Build the minimum or maximum of a sequence, with a non-numeric default for when it is empty."""
    at = ctx.at(node)
    iteration = over(ctx, numbers, Scope({}), node)
    extreme = Aggregate(which, iteration.qualifiers, iteration.item, type=iteration.item.type, at=at)
    non_empty = Less(build.number(0), Length(numbers, type=INT, at=at), True, type=BOOL, at=at)
    return build.condition(non_empty, extreme, default, at)


def _is_number(value: Expr) -> bool:
    return isinstance(value.type, IntType | TupleType)


def _comparable(ctx: Body, values: list[Expr], node: ast.Call) -> FiniteType:
    type_ = ctx.join([value.type for value in values], ctx.at(node))
    if not is_ordered(type_):
        raise outside(
            "subset/operator",
            f"`{type_}` has no minimum or maximum",
            "Integers and tuples of them are ordered; identities and members of an Enum are not.",
            "Compare numbers.",
            ctx.at(node),
        )
    return INT if isinstance(type_, IntType) else type_


def _length(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    if isinstance(node.args[0], ast.GeneratorExp):
        raise refused(SeqType(INT, None, ONCE), ctx.at(node))
    if is_lazy(ctx, node.args[0], scope) and not _is_iterator(node.args[0]):
        iteration = domain(ctx, node.args[0], scope)
        return Aggregate("count", iteration.qualifiers, None, type=INT, at=ctx.at(node))
    value = scope.view(ctx.expr(node.args[0], scope))
    require(value.type, ctx.at(node), *SEVERAL_TIMES)
    if isinstance(value.type, TupleType):
        return ctx.named(value, "value", lambda _: build.number(len(value.type.items), ctx.at(node)))  # type: ignore[union-attr]
    over(ctx, value, scope, node.args[0])
    return Length(value, type=INT, at=ctx.at(node))


def _is_iterator(node: ast.expr) -> bool:
    """True for `m.pairs()` and `b.elements()`, which are iterators and have no length."""
    function = node.func if isinstance(node, ast.Call) else None
    return isinstance(function, ast.Attribute) and function.attr in ("pairs", "elements")


def _abs(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    at = ctx.at(node)
    zero = build.number(0)

    def absolute(value: Expr) -> Expr:
        test = Less(value, zero, True, type=BOOL, at=at)
        return build.condition(test, Arithmetic("-", zero, value, type=INT, at=at), value, at)

    return ctx.named(ctx.integer(node.args[0], scope), "value", absolute)


# -- sets -----------------------------------------------------------------------------------------


def _frozenset(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 0, 1)
    if not node.args:
        return Literal(frozenset(), type=SetType(NOTHING), at=ctx.at(node))
    hint = item_hint(expected, SetType)
    return as_set(ctx, node.args[0], scope, hint, node)


def _set(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `set(xs)`."""
    return listed(_frozenset(ctx, node, scope, expected))


def as_set(ctx: Body, node: ast.expr, scope: Scope, hint: FiniteType | None, at: ast.expr) -> Expr:
    """Compile an iterable expression to the set of its items."""
    if is_lazy(ctx, node, scope):
        iteration = domain(ctx, node, scope, expected=hint)
        ctx.immutable(iteration.item, ctx.at(node))
        return collected(ctx, iteration, SetType, at, hint)
    value = scope.view(ctx.expr(node, scope, None if hint is None else SetType(hint)))
    match value.type:
        case SetType():
            return settled(value)
        case MapType(key=key):
            return Keys(value, type=SetType(key), at=ctx.at(at))
        case BagType(item=item):
            return Support(value, type=SetType(item), at=ctx.at(at))
    if isinstance(value, Literal) and isinstance(value.type, TupleType):
        type_ = ctx.join(list(value.type.items), ctx.at(at))
        return Literal(frozenset(value.value), type=SetType(type_), at=ctx.at(at))
    iteration = over(ctx, value, scope, node)
    ctx.immutable(iteration.item, ctx.at(node))
    return collected(ctx, iteration, SetType, at)


def _subsets(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    keywords = arguments(ctx, node, 1, 2, "size")
    base = as_set(ctx, node.args[0], scope, None, node.args[0])
    size_node = node.args[1] if len(node.args) > 1 else keywords.get("size")
    if isinstance(size_node, ast.Constant) and size_node.value is None:
        size_node = None
    size = ctx.integer(size_node, scope) if size_node is not None else None
    return Subsets(base, size, type=SetType(base.type), at=ctx.at(node))


def _majorities(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    at = ctx.at(node)

    def majority_subsets(base: Expr) -> Expr:
        half = Arithmetic("//", Length(base, type=INT, at=at), build.number(2), type=INT, at=at)
        size = Arithmetic("+", half, build.number(1), type=INT, at=at)
        return Subsets(base, size, type=SetType(base.type), at=at)

    return ctx.named(as_set(ctx, node.args[0], scope, None, node.args[0]), "members", majority_subsets)


# -- next ------------------------------------------------------------------------------------------


def first_of(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `next(xs)` or `next(xs, default)`, the counterpart of TLA+'s CHOOSE.

    For a sequence, the result is the first item. A set has no order, so the result is its only member. If it
    has several, the expression is stuck and the engine falls back to CPython, which takes whichever comes
    first.
    """
    arguments(ctx, node, 1, 2)
    iteration = domain(ctx, _iterated(ctx, node.args[0], scope), scope.inner(), expected=expected)
    default = scope.view(ctx.expr(node.args[1], scope, expected)) if len(node.args) > 1 else None
    if ctx.unit.kinds.empty(iteration.item.type):
        return default or Stuck("there is no item", type=NOTHING, at=ctx.at(node))
    ctx.immutable(iteration.item, ctx.at(node))
    items = collected(ctx, iteration, SeqType if iteration.ordered else SetType, node)
    choose = _first if iteration.ordered else _sole
    if default is None:
        return ctx.named(items, "items", lambda collection: choose(ctx, collection, None, node))
    return ctx.named(
        default,
        "default",
        lambda fallback: ctx.named(
            items, "items", lambda collection: choose(ctx, collection, fallback, node)
        ),
    )


def _iterated(ctx: Body, node: ast.expr, scope: Scope) -> ast.expr:
    """Return the iterable that `next` consumes: a generator expression, or the argument of `iter(...)`."""
    if isinstance(node, ast.GeneratorExp):
        return node
    if (
        isinstance(node, ast.Call)
        and ctx.source.static(node.func, scope.names) is iter
        and len(node.args) == 1
    ):
        return node.args[0]
    raise outside(
        "subset/arguments",
        "`next` takes a generator",
        "An iterator is not a value, so the compiler must see what it iterates over.",
        "Write next(x for x in xs if ...).",
        ctx.at(node),
    )


def _first(ctx: Body, items: Expr, default: Expr | None, node: ast.Call) -> Expr:
    """Build the first item of a sequence, or `default` if the sequence is empty."""
    assert isinstance(items.type, SeqType)
    at = ctx.at(node)
    item = Index(items, build.number(0), type=items.type.item, at=at)
    if default is None:
        return item
    non_empty = Less(build.number(0), Length(items, type=INT, at=at), True, type=BOOL, at=at)
    return build.condition(non_empty, item, default, at)


def _sole(ctx: Body, items: Expr, default: Expr | None, node: ast.Call) -> Expr:
    """Build the only member of a set, or `default` if the set is empty. Stuck in all other cases."""
    assert isinstance(items.type, SetType)
    at, type_ = ctx.at(node), items.type.item
    member = Local(ctx.names.fresh("item"), type=type_, at=at)
    members = Comprehension((For(member.name, items),), member, type=SeqType(type_, None), at=at)
    length = Length(items, type=INT, at=at)
    is_singleton = Equal(length, build.number(1), type=BOOL, at=at)
    item = Index(members, build.number(0), type=type_, at=at)
    only = build.condition(
        is_singleton, item, Stuck("there is more than one item, or none", type=type_, at=at), at
    )
    if default is None:
        return only
    is_empty = Equal(length, build.number(0), type=BOOL, at=at)
    return build.condition(is_empty, default, only, at)


# -- others ---------------------------------------------------------------------------------------


def _bool(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    return condition(ctx, node.args[0], scope).value


def _int(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 1, 1)
    return ctx.integer(node.args[0], scope)


def _isinstance(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    arguments(ctx, node, 2, 2)
    return condition(ctx, node, scope).value


def _cast(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `cast(T, x)` to `x`; the cast only matters to type checkers."""
    arguments(ctx, node, 2, 2)
    return ctx.expr(node.args[1], scope, expected)


def _unreachable(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    return Stuck("no value gets here", type=NOTHING, at=ctx.at(node))


FUNCTIONS: dict[Any, Handler] = {
    any: _quantifier("any"),
    all: _quantifier("all"),
    sum: _sum,
    min: _extreme("min"),
    max: _extreme("max"),
    len: _length,
    abs: _abs,
    next: first_of,
    range: range_of,
    enumerate: enumerated,
    zip: zipped,
    reversed: backwards,
    tuple: tuple_of,
    list: list_of,
    frozenset: _frozenset,
    set: _set,
    bool: _bool,
    int: _int,
    isinstance: _isinstance,
    cast: _cast,
    assert_never: _unreachable,
    attrs.evolve: evolve,
    records.evolve: evolve,
    records.extend: extend,
    protocol.kept: kept,
    collections.subsets: _subsets,
    collections.majorities: _majorities,
    collections.maps: all_maps,
    Map: make_map,
    Map.fill: fill,
    Bag: make_bag,
    Bag.of_counts: of_counts,
}
