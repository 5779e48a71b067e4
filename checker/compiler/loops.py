"""Lowers `for` statements to `Fold` nodes.

The accumulators are the loop-carried variables: those that the loop assigns and that are read in it or after
it. `break` adds a flag accumulator. `return` adds one that holds None, or the result wrapped in a 1-tuple.
"""

from __future__ import annotations

import ast

from attrs import evolve, frozen

from checker.compiler import build
from checker.compiler.blocks import Flow, compile_block
from checker.compiler.context import Context
from checker.compiler.control_flow import assigned_names, has_break, used_names
from checker.compiler.errors import subset_error
from checker.compiler.flavours import flavours, join_flavoured, merge_flavours
from checker.compiler.ir.nodes import BOOL, INT, As, Expr, Fold, For, Is, Item, Literal, Local, MakeTuple
from checker.compiler.ir.typing import is_open, is_subtype, join, same_type
from checker.compiler.iteration import Domain, collect, compile_domain
from checker.compiler.scope import Scope
from checker.compiler.targets import unpack
from checker.lang.types import FiniteType, IntType, NoneType, SeqType, TupleType, UnionType

MAX_WIDENINGS = 8
"""The maximum number of attempts to reach a fixed point for the types of the accumulators."""


@frozen
class _Loop:
    """A loop being compiled: its statement, domain and loop-carried variables, and whether it contains `break`."""

    node: ast.For
    domain: Domain
    carried: tuple[str, ...]
    breaks: bool
    result: FiniteType | None  # the function's return type, if the loop contains `return`


def compile_for(ctx: Context, node: ast.For, scope: Scope, flow: Flow) -> Expr:
    """Compile a `for` statement and its continuation."""
    if node.orelse:
        raise subset_error(
            "subset/statement",
            "`else` on a loop is outside the supported Python subset",
            "It is easily mistaken for the `else` of an `if`.",
            "Set a variable before `break`, and test it after the loop.",
            ctx.at(node.orelse[0]),
        )
    name = node.target.id if isinstance(node.target, ast.Name) else "item"
    iteration = compile_domain(ctx, node.iter, scope, name)
    scope = scope.commit_walrus()
    changed = assigned_names([node.target, *node.body])
    if ctx.unit.types.is_empty(iteration.item.type):
        return flow.rest(scope)
    used = used_names(flow.following) | used_names(node.body) | flow.live_out
    carried = tuple(n for n in changed if n in used and isinstance(scope.names.get(n), Expr))
    returns = any(isinstance(inner, ast.Return) for inner in ast.walk(node))
    if returns and (ctx.result is None or is_open(ctx.result)):
        raise subset_error(
            "subset/needs-type",
            f"`{ctx.source.title}` returns from inside a loop, but has no concrete return type",
            "The result is carried between iterations, so its type must be declared.",
            "Add a return type annotation: def f(...) -> bool.",
            ctx.at(node),
        )
    info = _Loop(node, iteration, carried, has_break(node.body), ctx.result if returns else None)
    return _compile_after_loop(
        ctx, info, _fold(ctx, info, scope, flow, changed), scope.without(changed), flow
    )


def _fold(ctx: Context, info: _Loop, scope: Scope, flow: Flow, changed: list[str]) -> Fold:
    initial = [scope.narrow(value) for n in info.carried if isinstance(value := scope.names[n], Expr)]
    types: list[FiniteType] = [INT if isinstance(v.type, IntType) else v.type for v in initial]
    for _ in range(MAX_WIDENINGS):
        compiled = _compile_loop_body(ctx, info, types, scope.without(changed), flow)
        widened = [
            merge_flavours(old if same_type(new, old) or is_subtype(new, old) else join(old, new), old, new)
            for old, new in zip(types, compiled.types, strict=True)
        ]
        if widened == types and list(map(flavours, widened)) == list(map(flavours, types)):
            return compiled.fold(ctx, info, initial, types)
        types = widened
    raise subset_error(
        "subset/needs-type",
        "the type of a variable in this loop grows with every iteration",
        "Tuples nested to an unbounded depth have no finite type.",
        "Annotate the variable before the loop.",
        ctx.at(info.node),
    )


@frozen
class _LoopBody:
    """A compiled loop body.

    `names` holds the accumulators. `types` holds the types of the loop-carried variables at the end of an
    iteration.
    """

    names: tuple[str, ...]
    types: list[FiniteType]
    element: str
    iterable: Expr
    body: Expr

    def fold(self, ctx: Context, info: _Loop, initial: list[Expr], types: list[FiniteType]) -> Fold:
        """Build the `Fold` node, given the initial values and types of the loop-carried variables."""
        first = [build.coerce(value, type_) for value, type_ in zip(initial, types, strict=True)]
        until: list[Expr] = []
        if info.breaks:
            until.append(Local(self.names[len(first)], type=BOOL))
            first.append(build.FALSE)
            types = [*types, BOOL]
        if info.result is not None:
            option = _result_type(info.result)
            until.append(Is(Local(self.names[len(first)], type=option), option.options[1], type=BOOL))
            first.append(Literal(None, type=option))
            types = [*types, option]
        tuple_type = TupleType(tuple(types))
        step = build.coerce(self.body, tuple_type)
        stop_test = build.disjunction(until) if until else None
        at = ctx.at(info.node)
        return Fold(
            self.names, tuple(first), self.element, self.iterable, stop_test, step, type=tuple_type, at=at
        )


def _result_type(result: FiniteType) -> UnionType:
    """Return the type of the accumulator that records a `return` inside a loop.

    It holds None until the loop returns, and then `(result,)`. The tuple keeps `return None` distinguishable.
    """
    return UnionType((NoneType(), TupleType((result,))))


def _compile_loop_body(
    ctx: Context, info: _Loop, types: list[FiniteType], scope: Scope, flow: Flow
) -> _LoopBody:
    names = [ctx.names.fresh(name) for name in info.carried]
    for name, local, type_ in zip(info.carried, names, types, strict=True):
        scope = scope.bind(name, Local(local, type=type_, at=ctx.at(info.node)))
    if info.breaks:
        names.append(ctx.names.fresh("stopped"))
    option = None if info.result is None else _result_type(info.result)
    if option is not None:
        names.append(ctx.names.fresh("returned"))
    seen: list[list[FiniteType]] = []

    def end(scope: Scope, *, stopped: bool = False, result: Expr | None = None) -> Expr:
        scope = scope.commit_walrus()
        values = [_value_at_end(ctx, info, scope, name) for name in info.carried]
        seen.append([value.type for value in values])
        if info.breaks:
            values.append(build.TRUE if stopped else build.FALSE)
        if option is not None:
            wrapped = None if result is None else MakeTuple((result,), type=TupleType((result.type,)))
            values.append(Literal(None, type=option) if wrapped is None else build.coerce(wrapped, option))
        return MakeTuple(tuple(values), type=TupleType(tuple(value.type for value in values)))

    inner = Flow(
        rest=end,
        on_return=lambda scope, value: end(scope, result=value),
        on_continue=end,
        on_break=lambda scope: end(scope, stopped=True),
        following=(),
        live_out=flow.live_out | frozenset(info.carried),
    )
    element, over, item = _element(ctx, info)
    step = unpack(ctx, info.node.target, item, scope, lambda s: compile_block(ctx, info.node.body, s, inner))
    merged = list(types)
    for exit_types in seen:
        merged = [join_flavoured(old, new) for old, new in zip(merged, exit_types, strict=True)]
    return _LoopBody(tuple(names), merged, element, over, step)


def _value_at_end(ctx: Context, info: _Loop, scope: Scope, name: str) -> Expr:
    value = scope.lookup(name)
    assert isinstance(value, Expr), f"{name} has no value at the end of an iteration"
    return scope.narrow(value)


def _element(ctx: Context, info: _Loop) -> tuple[str, Expr, Expr]:
    """Return the loop variable's name, the collection to fold over, and the expression for the current item."""
    iteration = info.domain
    if len(iteration.qualifiers) == 1 and isinstance(only := iteration.qualifiers[0], For):
        return only.name, only.domain, iteration.item
    items = collect(ctx, iteration, SeqType, info.node.iter)
    name = ctx.names.fresh("item")
    return name, items, Local(name, type=iteration.item.type)


def _compile_after_loop(ctx: Context, info: _Loop, fold: Fold, scope: Scope, flow: Flow) -> Expr:
    """Compile the code after a loop, with the loop-carried variables bound to their final values."""
    assert isinstance(fold.type, TupleType)
    types = fold.type.items
    local = Local(ctx.names.fresh("after"), type=fold.type, at=fold.at)

    def item(index: int) -> Expr:
        return Item(local, index, type=types[index], at=fold.at)

    def bind_from(index: int, scope: Scope) -> Expr:
        if index < len(info.carried):
            return ctx.bind(info.carried[index], item(index), scope, lambda s: bind_from(index + 1, s))
        if info.result is None:
            return flow.rest(scope)
        last = item(len(types) - 1)
        assert isinstance(last.type, UnionType)
        wrapped = last.type.options[1]
        result = Item(As(last, type=wrapped), 0, type=info.result, at=fold.at)
        has_returned = Is(last, wrapped, type=BOOL, at=fold.at)
        return build.conditional(has_returned, flow.on_return(scope, result), flow.rest(scope), fold.at)

    return build.let(local.name, fold, bind_from(0, evolve(scope)))
