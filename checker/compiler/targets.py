"""Compiles the targets of assignments, `for` loops and comprehensions: names and tuple unpacking."""

from __future__ import annotations

import ast

from checker.compiler import build
from checker.compiler.body import Body
from checker.compiler.faults import outside
from checker.compiler.flavours import MUTABLE, ONCE, SEVERAL_TIMES, flavoured, require
from checker.compiler.flow import Rest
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
from checker.compiler.ir.typing import joined, options
from checker.compiler.scope import Scope
from checker.lang.types import NOTHING, FiniteType, IntType, SeqType, TupleType, UnionType


def assign(
    ctx: Body, target: ast.expr, node: ast.expr, type_: FiniteType | None, scope: Scope, rest: Rest
) -> Expr:
    """Compile the assignment of an expression to a target, then the continuation `rest`."""
    if isinstance(target, ast.Name):
        if isinstance(type_, IntType):
            value = ctx.integer(node, scope)
        else:
            value = ctx.expr(node, scope) if type_ is None else ctx.fit(node, scope, type_)
        return _follow(ctx, [(target.id, value)], scope.settled(), rest)
    value = ctx.expr(node, scope)
    return unpack(ctx, target, value, scope.settled(), rest)


def unpack(ctx: Body, target: ast.expr, value: Expr, scope: Scope, rest: Rest) -> Expr:
    """Bind a target to a compiled value, then compile the continuation `rest`."""
    if isinstance(target, ast.Name):
        return _follow(ctx, [(target.id, value)], scope, rest)
    if isinstance(value, MakeTuple) or build.simple(value):
        return _follow(ctx, parts(ctx, target, value, scope), scope, rest)
    temporary = ctx.names.fresh("parts")
    local = Local(temporary, type=value.type, at=value.at)
    inner = _follow(ctx, parts(ctx, target, local, scope), scope, rest)
    return build.let(temporary, value, inner)


def _follow(ctx: Body, pairs: list[tuple[str, Expr]], scope: Scope, rest: Rest) -> Expr:
    """Bind names simultaneously to already compiled values, then compile the continuation `rest`."""
    if not pairs:
        return rest(scope)
    (name, value), *others = pairs
    if ctx.unit.kinds.empty(value.type):
        return build.coerced(value, NOTHING) or value
    return ctx.bind(name, value, scope, lambda scope: _follow(ctx, others, scope, rest))


def parts(ctx: Body, target: ast.expr, value: Expr, scope: Scope) -> list[tuple[str, Expr]]:
    """Pair each name in a target with its component of a value, which must be simple or a `MakeTuple`."""
    match target:
        case ast.Name(id=name):
            return [(name, value)]
        case ast.Tuple(elts=targets) | ast.List(elts=targets):
            return _parts(ctx, target, targets, scope.view(value), scope)
        case ast.Attribute(attr=name):
            instead = f"Write evolve(..., {name}=...), which returns a new record."
        case ast.Subscript():
            instead = "Write m.set(key, value), which returns a new map."
        case _:
            instead = "Assign to a name, or to a tuple of names."
    raise outside("subset/statement", "a value cannot be changed in place", "Values are immutable.", instead,
                  ctx.at(target))  # fmt: skip


def _parts(
    ctx: Body, target: ast.expr, targets: list[ast.expr], value: Expr, scope: Scope
) -> list[tuple[str, Expr]]:
    if isinstance(value.type, UnionType):
        value = _tuple_option(ctx, target, value, scope)
    star = next((index for index, part in enumerate(targets) if isinstance(part, ast.Starred)), None)
    if isinstance(value.type, TupleType) and star is None:
        if len(value.type.items) != len(targets):
            raise _wrong_length(ctx, target, value, len(targets))
        items = [item(value, index) for index in range(len(targets))]
    elif isinstance(value.type, TupleType | SeqType):
        items = _from_sequence(value, len(targets), star)
    elif value.type == NOTHING:
        items = [value] * len(targets)
    else:
        raise _wrong_length(ctx, target, value, len(targets))
    bindings = []
    for part, inner in zip(targets, items, strict=True):
        bindings.extend(parts(ctx, part.value if isinstance(part, ast.Starred) else part, inner, scope))
    return bindings


def _tuple_option(ctx: Body, target: ast.expr, value: Expr, scope: Scope) -> Expr:
    """Downcast a union value to its tuple or sequence option, so that it can be unpacked."""
    types = [type_ for type_ in scope.possible(value) if isinstance(type_, TupleType | SeqType)]
    if not types:
        raise _wrong_length(ctx, target, value, 2)
    return As(value, type=types[0], at=value.at)


def item(value: Expr, index: int) -> Expr:
    """Build the item of a fixed-length tuple at a constant index."""
    if isinstance(value, MakeTuple):
        return value.items[index]
    assert isinstance(value.type, TupleType)
    if isinstance(value, Literal):
        return Literal(value.value[index], type=value.type.items[index], at=value.at)
    return Item(value, index, type=value.type.items[index], at=value.at)


def as_sequence(value: Expr) -> Expr:
    """Convert a fixed-length tuple to a sequence. Return other values unchanged, but reject a dict."""
    require(value.type, value.at, *SEVERAL_TIMES, ONCE)
    if isinstance(value.type, TupleType):
        return build.sure(value, SeqType(joined(value.type.items), None))
    return value


def _from_sequence(value: Expr, count: int, star: int | None) -> list[Expr]:
    """Build the items of a sequence for `count` targets. They are stuck if the length does not match."""
    sequence = as_sequence(value)
    type_ = sequence.type
    assert isinstance(type_, SeqType)
    length = Length(sequence, type=INT, at=value.at)
    if star is None:
        length_matches: Expr = Equal(length, build.number(count), type=BOOL, at=value.at)
    else:
        length_matches = Less(build.number(count - 1), length, False, type=BOOL, at=value.at)
    stuck = Stuck("the sequence has another length", type=NOTHING, at=value.at)
    items: list[Expr] = []
    for position in range(count):
        if position == star:
            high = position + 1 - count
            end = build.number(high) if high else None
            part: Expr = Slice(
                sequence, build.number(position), end, type=flavoured(type_, MUTABLE), at=value.at
            )
        else:
            index = position if star is None or position < star else position - count
            part = Index(sequence, build.number(index), type=type_.item, at=value.at)
        items.append(build.condition(length_matches, part, stuck, value.at))
    return items


def _wrong_length(ctx: Body, target: ast.expr, value: Expr, count: int) -> Exception:
    types = " | ".join(str(type_) for type_ in options(value.type))
    return outside(
        "subset/type",
        f"`{types}` cannot be unpacked into {count} parts",
        "A tuple is unpacked into as many names as it has items.",
        "Give as many names as there are items, or take the items by their index.",
        ctx.at(target),
    )
