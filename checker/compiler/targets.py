"""Compiles the targets of assignments, `for` loops and comprehensions: names and tuple unpacking."""

from __future__ import annotations

import ast

from checker.compiler import build
from checker.compiler.blocks import Continuation
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.flavours import ITERATOR, MUTABLE, REITERABLE, require_flavour, with_flavour
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    As,
    Equal,
    Expr,
    Index,
    Item,
    Length,
    Less,
    Literal,
    Local,
    MakeTuple,
    Slice,
    Stuck,
)
from checker.compiler.ir.typing import join_all, options
from checker.compiler.scope import Scope
from checker.lang.types import NOTHING, FiniteType, IntType, SeqType, TupleType, UnionType


def compile_assignment(
    ctx: Context, target: ast.expr, node: ast.expr, type_: FiniteType | None, scope: Scope, rest: Continuation
) -> Expr:
    """Compile the assignment of an expression to a target, then the continuation `rest`."""
    if isinstance(target, ast.Name):
        if isinstance(type_, IntType):
            value = ctx.integer(node, scope)
        else:
            value = ctx.expr(node, scope) if type_ is None else ctx.compile_as(node, scope, type_)
        return _bind_all(ctx, [(target.id, value)], scope.commit_walrus(), rest)
    value = ctx.expr(node, scope)
    return unpack(ctx, target, value, scope.commit_walrus(), rest)


def unpack(ctx: Context, target: ast.expr, value: Expr, scope: Scope, rest: Continuation) -> Expr:
    """Bind a target to a compiled value, then compile the continuation `rest`."""
    if isinstance(target, ast.Name):
        return _bind_all(ctx, [(target.id, value)], scope, rest)
    if isinstance(value, MakeTuple) or build.is_simple(value):
        return _bind_all(ctx, destructure(ctx, target, value, scope), scope, rest)
    temporary = ctx.names.fresh("parts")
    local = Local(temporary, type=value.type, at=value.at)
    inner = _bind_all(ctx, destructure(ctx, target, local, scope), scope, rest)
    return build.let(temporary, value, inner)


def _bind_all(ctx: Context, pairs: list[tuple[str, Expr]], scope: Scope, rest: Continuation) -> Expr:
    """Bind names simultaneously to already compiled values, then compile the continuation `rest`."""
    if not pairs:
        return rest(scope)
    (name, value), *others = pairs
    if ctx.unit.types.is_empty(value.type):
        return build.try_coerce(value, NOTHING) or value
    return ctx.bind(name, value, scope, lambda scope: _bind_all(ctx, others, scope, rest))


def destructure(ctx: Context, target: ast.expr, value: Expr, scope: Scope) -> list[tuple[str, Expr]]:
    """Pair each name in an assignment target with its component of `value`.

    The value must be a `MakeTuple`, or safe to duplicate (`build.is_simple`).
    """
    match target:
        case ast.Name(id=name):
            return [(name, value)]
        case ast.Tuple(elts=targets) | ast.List(elts=targets):
            return _destructure_tuple(ctx, target, targets, scope.narrow(value), scope)
        case ast.Attribute(attr=name):
            instead = f"Write evolve(..., {name}=...), which returns a new record."
        case ast.Subscript():
            instead = "Write m.set(key, value), which returns a new map."
        case _:
            instead = "Assign to a name, or to a tuple of names."
    raise subset_error("subset/statement", "a value cannot be changed in place", "Values are immutable.", instead,
                  ctx.at(target))  # fmt: skip


def _destructure_tuple(
    ctx: Context, target: ast.expr, targets: list[ast.expr], value: Expr, scope: Scope
) -> list[tuple[str, Expr]]:
    if isinstance(value.type, UnionType):
        value = _tuple_option(ctx, target, value, scope)
    star = next((index for index, part in enumerate(targets) if isinstance(part, ast.Starred)), None)
    if isinstance(value.type, TupleType) and star is None:
        if len(value.type.items) != len(targets):
            raise _unpacking_error(ctx, target, value, len(targets))
        items = [tuple_item(value, index) for index in range(len(targets))]
    elif isinstance(value.type, TupleType | SeqType):
        items = _sequence_items(value, len(targets), star)
    elif value.type == NOTHING:
        items = [value] * len(targets)
    else:
        raise _unpacking_error(ctx, target, value, len(targets))
    bindings = []
    for part, inner in zip(targets, items, strict=True):
        bindings.extend(destructure(ctx, part.value if isinstance(part, ast.Starred) else part, inner, scope))
    return bindings


def _tuple_option(ctx: Context, target: ast.expr, value: Expr, scope: Scope) -> Expr:
    """Downcast a union value to its tuple or sequence type, so that it can be unpacked."""
    types = [type_ for type_ in scope.possible_options(value) if isinstance(type_, TupleType | SeqType)]
    if not types:
        raise _unpacking_error(ctx, target, value, 2)
    return As(value, type=types[0], at=value.at)


def tuple_item(value: Expr, index: int) -> Expr:
    """Build the item of a fixed-length tuple at a constant index."""
    if isinstance(value, MakeTuple):
        return value.items[index]
    assert isinstance(value.type, TupleType)
    if isinstance(value, Literal):
        return Literal(value.value[index], type=value.type.items[index], at=value.at)
    return Item(value, index, type=value.type.items[index], at=value.at)


def as_sequence(value: Expr) -> Expr:
    """Convert a fixed-length tuple to a sequence. Return other values unchanged, but reject a dict."""
    require_flavour(value.type, value.at, *REITERABLE, ITERATOR)
    if isinstance(value.type, TupleType):
        return build.coerce(value, SeqType(join_all(value.type.items), None))
    return value


def _sequence_items(value: Expr, count: int, star: int | None) -> list[Expr]:
    """Build one expression per target of an unpacking such as `a, *rest = xs`. They fail if `xs` has the
    wrong length.
    """
    sequence = as_sequence(value)
    type_ = sequence.type
    assert isinstance(type_, SeqType)
    length = Length(sequence, type=INT, at=value.at)
    if star is None:
        length_matches: Expr = Equal(length, build.number(count), type=BOOL, at=value.at)
    else:
        length_matches = Less(build.number(count - 1), length, False, type=BOOL, at=value.at)
    stuck = Stuck("the sequence has the wrong length", type=NOTHING, at=value.at)
    items: list[Expr] = []
    for position in range(count):
        if position == star:
            high = position + 1 - count
            end = build.number(high) if high else None
            part: Expr = Slice(
                sequence, build.number(position), end, type=with_flavour(type_, MUTABLE), at=value.at
            )
        else:
            index = position if star is None or position < star else position - count
            part = Index(sequence, build.number(index), type=type_.item, at=value.at)
        items.append(build.conditional(length_matches, part, stuck, value.at))
    return items


def _unpacking_error(ctx: Context, target: ast.expr, value: Expr, count: int) -> Exception:
    types = " | ".join(str(type_) for type_ in options(value.type))
    return subset_error(
        "subset/type",
        f"`{types}` cannot be unpacked into {count} parts",
        "Unpacking needs exactly one name for each item of the tuple.",
        "Use one name per item, or access the items by index.",
        ctx.at(target),
    )
