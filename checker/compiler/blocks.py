"""Compiles blocks of statements in continuation-passing style.

Each statement handler receives a `Flow`, whose `rest` compiles the following code in the scope that the
statement leaves. The handlers are in `checker.compiler.statements`, `loops` and `patterns`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve, frozen

from checker.compiler import build
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.ir.nodes import Expr, Literal, Local, Stuck
from checker.compiler.ir.typing import is_open, is_subtype
from checker.compiler.scope import Scope
from checker.lang.errors import Location
from checker.lang.types import NOTHING, NoneType

Continuation = Callable[[Scope], Expr]


@frozen
class Flow:
    """What to compile after a block, for each way of leaving it: falling through, `return`, `continue` and `break`.

    `following` holds the statements after the block. `live_out` holds any other names that later code reads.
    """

    rest: Continuation
    on_return: Callable[[Scope, Expr], Expr]
    on_continue: Continuation | None = None
    on_break: Continuation | None = None
    following: tuple[ast.stmt, ...] = ()
    live_out: frozenset[str] = frozenset()


StatementHandler = Callable[[Context, Any, Scope, Flow], Expr]


def compile_block(ctx: Context, statements: Sequence[ast.stmt], scope: Scope, flow: Flow) -> Expr:
    """Compile a list of statements, followed by their continuation, to one expression."""
    if not statements:
        return flow.rest(scope)
    first, *others = statements
    walrus: list[tuple[str, Local, Expr]] = []
    after = evolve(
        flow,
        rest=lambda scope: compile_block(ctx, others, scope.with_walrus(walrus), flow),
        following=(*others, *flow.following),
    )
    handler = ctx.unit.statements.get(type(first))
    if handler is None:
        raise _unsupported_statement(first, ctx.at(first))
    result = handler(ctx, first, scope.allow_walrus(walrus), after)
    for _, local, value in reversed(walrus):
        result = build.let(local.name, value, result)
    return result


def _unsupported_statement(node: ast.stmt, at: Location) -> Exception:
    noun, instead = _UNSUPPORTED.get(type(node), (type(node).__name__.lower(), "See docs/python-subset.md."))
    return subset_error(
        "subset/statement",
        f"`{noun}` is outside the supported Python subset",
        "A function in a spec must compute a value in a bounded number of steps.",
        instead,
        evolve(at, end=at.column + len(noun.split()[0])) if at.column else at,
    )


_UNSUPPORTED: dict[type[ast.stmt], tuple[str, str]] = {
    ast.While: ("while", "Use a `for` loop over a sufficiently long range, and exit it with `break`."),
    ast.Try: ("try", "Check with `if` whether the operation is possible."),
    ast.With: ("with", "Remove it: a spec has no resources."),
    ast.FunctionDef: ("def", "Define the function at the top level, or as a method of the model."),
    ast.ClassDef: ("class", "Define the class at the top level of the module."),
    ast.Import: ("import", "Import at the top of the module."),
    ast.ImportFrom: ("from", "Import at the top of the module."),
    ast.Global: ("global", "Store the value in the model's state instead."),
    ast.Nonlocal: ("nonlocal", "Store the value in the model's state instead."),
    ast.Delete: ("del", "Remove it: values are never changed in place."),
}


def compile_return_value(ctx: Context, scope: Scope, node: ast.Return | None) -> Expr:
    """Compile the value of a `return` statement, or the implicit None at the end of a function."""
    if node is not None and node.value is not None:
        if ctx.result is None:
            return ctx.expr(node.value, scope)
        return ctx.compile_as(node.value, scope, ctx.result)
    none = Literal(None, type=NoneType(), at=ctx.at(node) if node is not None else None)
    if ctx.result is None:
        return none
    if not is_subtype(none.type, ctx.result):
        location = ctx.at(node) if node is not None else ctx.at(ctx.source.node)
        type_ = NOTHING if is_open(ctx.result) else ctx.result
        return Stuck(f"`{ctx.source.title}` ends without a result", type=type_, at=location)
    return build.coerce(none, ctx.result)
