"""Compiles assignments, `if`, `assert`, and the statements that exit a block.

A block and its continuation become one expression for the function's result. See `checker.compiler.blocks`
for sequencing, and `checker.compiler.join_points` for merging branches.
"""

from __future__ import annotations

import ast
from collections.abc import Callable

from checker.compiler import build
from checker.compiler.blocks import Flow, StatementHandler, compile_return_value
from checker.compiler.conditions import Condition, compile_condition
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.flavours import PLAIN, flavour
from checker.compiler.ir.nodes import Expr, Stuck
from checker.compiler.join_points import Branch, compile_branches
from checker.compiler.scope import Scope, is_contradictory
from checker.compiler.targets import compile_assignment
from checker.lang.errors import Location
from checker.lang.types import NOTHING

# -- simple statements ----------------------------------------------------------------------------


def _pass(ctx: Context, node: ast.Pass, scope: Scope, flow: Flow) -> Expr:
    return flow.rest(scope)


def _expression(ctx: Context, node: ast.Expr, scope: Scope, flow: Flow) -> Expr:
    """Compile an expression statement. Skip a docstring; evaluate anything else, since it may raise."""
    if isinstance(node.value, ast.Constant):
        return flow.rest(scope)
    value = ctx.expr(node.value, scope)
    if isinstance(value, Stuck):
        return value
    return build.let(ctx.names.fresh("unused"), value, flow.rest(scope))


def _assignment(ctx: Context, node: ast.Assign, scope: Scope, flow: Flow) -> Expr:
    if len(node.targets) == 1:
        return compile_assignment(ctx, node.targets[0], node.value, None, scope, flow.rest)
    name = ctx.names.fresh("value")

    def assign_targets(targets: list[ast.expr], scope: Scope) -> Expr:
        if not targets:
            return flow.rest(scope.without([name]))
        return compile_assignment(
            ctx, targets[0], ast.copy_location(ast.Name(name, ast.Load()), node.value), None, scope,
            lambda scope: assign_targets(targets[1:], scope),
        )  # fmt: skip

    return ctx.bind(
        name, ctx.expr(node.value, scope), scope, lambda scope: assign_targets(node.targets, scope)
    )


def _annotated(ctx: Context, node: ast.AnnAssign, scope: Scope, flow: Flow) -> Expr:
    if node.value is None:
        return flow.rest(scope)
    type_ = ctx.resolve_annotation(node.annotation, f"`{ast.unparse(node.target)}`")
    return compile_assignment(ctx, node.target, node.value, type_, scope, flow.rest)


def _augmented(ctx: Context, node: ast.AugAssign, scope: Scope, flow: Flow) -> Expr:
    target = node.target
    if not isinstance(target, ast.Name):
        return compile_assignment(ctx, target, node.value, None, scope, flow.rest)  # raises for this target
    current = scope.lookup(target.id)
    if isinstance(current, Expr) and flavour(scope.narrow(current).type) != PLAIN:
        raise _mutation_error(ctx, node, target.id)
    reference = ast.copy_location(ast.Name(target.id, ast.Load()), target)
    value = ast.copy_location(ast.BinOp(reference, node.op, node.value), node)
    return compile_assignment(ctx, target, value, None, scope, flow.rest)


def _mutation_error(ctx: Context, node: ast.AugAssign, name: str) -> Exception:
    replacement = ast.unparse(ast.BinOp(ast.Name(name), node.op, node.value))
    return subset_error(
        "subset/mutable",
        f"`{ast.unparse(node)}` changes a list or a set in place",
        "Every other reference to the list or set would see the change; values of a spec never change.",
        f"Write {name} = {replacement}.",
        ctx.at(node),
    )


def _return(ctx: Context, node: ast.Return, scope: Scope, flow: Flow) -> Expr:
    return flow.on_return(scope, compile_return_value(ctx, scope, node))


def _assert(ctx: Context, node: ast.Assert, scope: Scope, flow: Flow) -> Expr:
    test = compile_condition(ctx, node.test, scope)
    return build_branch(
        test,
        lambda: flow.rest(scope.assume(test.if_true)),
        lambda: Stuck("the assertion fails", type=NOTHING, at=ctx.at(node)),
        ctx.at(node),
    )


def _raise(ctx: Context, node: ast.Raise, scope: Scope, flow: Flow) -> Expr:
    return Stuck("the spec raises an exception", type=NOTHING, at=ctx.at(node))


def _continue(ctx: Context, node: ast.Continue, scope: Scope, flow: Flow) -> Expr:
    assert flow.on_continue is not None
    return flow.on_continue(scope)


def _break(ctx: Context, node: ast.Break, scope: Scope, flow: Flow) -> Expr:
    assert flow.on_break is not None
    return flow.on_break(scope)


# -- branches -------------------------------------------------------------------------------------


def _if(ctx: Context, node: ast.If, scope: Scope, flow: Flow) -> Expr:
    test = compile_condition(ctx, node.test, scope)
    scope = scope.commit_walrus()
    arms = [
        Branch(node.body, scope.assume(test.if_true)),
        Branch(node.orelse, scope.assume(test.if_false)),
    ]
    at = ctx.at(node.test)

    def choose(thunks: list[Callable[[], Expr]]) -> Expr:
        return build_branch(test, thunks[0], thunks[1], at)

    return compile_branches(ctx, arms, scope, flow, choose)


def build_branch(test: Condition, then: Callable[[], Expr], other: Callable[[], Expr], at: Location) -> Expr:
    """Build a conditional from two callbacks that compile its branches, skipping a branch that is unreachable."""
    if test.value == build.TRUE or is_contradictory(test.if_false):
        if test.value == build.TRUE:
            return then()
        return build.conditional(test.value, then(), Stuck("unreachable code", type=NOTHING, at=at), at)
    if test.value == build.FALSE:
        return other()
    if is_contradictory(test.if_true):
        return build.conditional(test.value, Stuck("unreachable code", type=NOTHING, at=at), other(), at)
    return build.conditional(test.value, then(), other(), at)


BASIC_STATEMENTS: dict[type[ast.stmt], StatementHandler] = {
    ast.Pass: _pass,
    ast.Expr: _expression,
    ast.Assign: _assignment,
    ast.AnnAssign: _annotated,
    ast.AugAssign: _augmented,
    ast.Return: _return,
    ast.Assert: _assert,
    ast.Raise: _raise,
    ast.Continue: _continue,
    ast.Break: _break,
    ast.If: _if,
}
