"""Compiles assignments, `if`, `assert`, and the statements that exit a block.

A block and its continuation become one expression for the function's result. See `checker.compiler.blocks`
for sequencing, and `checker.compiler.join_points` for merging branches.
"""

from __future__ import annotations

import ast
from collections.abc import Callable

from checker.compiler import build
from checker.compiler.body import Body
from checker.compiler.conditions import Condition, condition
from checker.compiler.faults import outside
from checker.compiler.flavours import PLAIN, flavour
from checker.compiler.flow import Flow, Statement, returned
from checker.compiler.ir.nodes import Expr, Stuck
from checker.compiler.joins import Branch, branches
from checker.compiler.scope import Scope, impossible
from checker.compiler.targets import assign
from checker.lang.errors import Location
from checker.lang.types import NOTHING

# -- simple statements ----------------------------------------------------------------------------


def _pass(ctx: Body, node: ast.Pass, scope: Scope, flow: Flow) -> Expr:
    return flow.rest(scope)


def _expression(ctx: Body, node: ast.Expr, scope: Scope, flow: Flow) -> Expr:
    """Compile an expression statement. Skip a docstring; evaluate anything else, since it may be stuck."""
    if isinstance(node.value, ast.Constant):
        return flow.rest(scope)
    value = ctx.expr(node.value, scope)
    if isinstance(value, Stuck):
        return value
    return build.let(ctx.names.fresh("unused"), value, flow.rest(scope))


def _assignment(ctx: Body, node: ast.Assign, scope: Scope, flow: Flow) -> Expr:
    if len(node.targets) == 1:
        return assign(ctx, node.targets[0], node.value, None, scope, flow.rest)
    name = ctx.names.fresh("value")

    def assign_targets(targets: list[ast.expr], scope: Scope) -> Expr:
        if not targets:
            return flow.rest(scope.without([name]))
        return assign(
            ctx, targets[0], ast.copy_location(ast.Name(name, ast.Load()), node.value), None, scope,
            lambda scope: assign_targets(targets[1:], scope),
        )  # fmt: skip

    return ctx.bind(
        name, ctx.expr(node.value, scope), scope, lambda scope: assign_targets(node.targets, scope)
    )


def _annotated(ctx: Body, node: ast.AnnAssign, scope: Scope, flow: Flow) -> Expr:
    if node.value is None:
        return flow.rest(scope)
    type_ = ctx.hint(node.annotation, f"`{ast.unparse(node.target)}`")
    return assign(ctx, node.target, node.value, type_, scope, flow.rest)


def _augmented(ctx: Body, node: ast.AugAssign, scope: Scope, flow: Flow) -> Expr:
    target = node.target
    if not isinstance(target, ast.Name):
        return assign(ctx, target, node.value, None, scope, flow.rest)  # raises for this target
    current = scope.named(target.id)
    if isinstance(current, Expr) and flavour(scope.view(current).type) != PLAIN:
        raise _changed_in_place(ctx, node, target.id)
    reference = ast.copy_location(ast.Name(target.id, ast.Load()), target)
    value = ast.copy_location(ast.BinOp(reference, node.op, node.value), node)
    return assign(ctx, target, value, None, scope, flow.rest)


def _changed_in_place(ctx: Body, node: ast.AugAssign, name: str) -> Exception:
    replacement = ast.unparse(ast.BinOp(ast.Name(name), node.op, node.value))
    return outside(
        "subset/mutable",
        f"`{ast.unparse(node)}` changes a list or a set in place",
        "Every other reference to the list or set would see the change; values of a spec never change.",
        f"Write {name} = {replacement}.",
        ctx.at(node),
    )


def _return(ctx: Body, node: ast.Return, scope: Scope, flow: Flow) -> Expr:
    return flow.leave(scope, returned(ctx, scope, node))


def _assert(ctx: Body, node: ast.Assert, scope: Scope, flow: Flow) -> Expr:
    test = condition(ctx, node.test, scope)
    return way_of(
        test,
        lambda: flow.rest(scope.knowing(test.yes)),
        lambda: Stuck("the assertion fails", type=NOTHING, at=ctx.at(node)),
        ctx.at(node),
    )


def _raise(ctx: Body, node: ast.Raise, scope: Scope, flow: Flow) -> Expr:
    return Stuck("the spec raises an exception", type=NOTHING, at=ctx.at(node))


def _again(ctx: Body, node: ast.Continue, scope: Scope, flow: Flow) -> Expr:
    assert flow.again is not None
    return flow.again(scope)


def _stop(ctx: Body, node: ast.Break, scope: Scope, flow: Flow) -> Expr:
    assert flow.stop is not None
    return flow.stop(scope)


# -- branches -------------------------------------------------------------------------------------


def _if(ctx: Body, node: ast.If, scope: Scope, flow: Flow) -> Expr:
    test = condition(ctx, node.test, scope)
    scope = scope.settled()
    arms = [
        Branch(node.body, scope.knowing(test.yes)),
        Branch(node.orelse, scope.knowing(test.no)),
    ]
    at = ctx.at(node.test)

    def choose(thunks: list[Callable[[], Expr]]) -> Expr:
        return way_of(test, thunks[0], thunks[1], at)

    return branches(ctx, arms, scope, flow, choose)


def way_of(test: Condition, then: Callable[[], Expr], other: Callable[[], Expr], at: Location) -> Expr:
    """Build a conditional from two thunks, without compiling a branch that is unreachable."""
    if test.value == build.YES or impossible(test.no):
        if test.value == build.YES:
            return then()
        return build.condition(test.value, then(), Stuck("no value gets here", type=NOTHING, at=at), at)
    if test.value == build.NO:
        return other()
    if impossible(test.yes):
        return build.condition(test.value, Stuck("no value gets here", type=NOTHING, at=at), other(), at)
    return build.condition(test.value, then(), other(), at)


SIMPLE: dict[type[ast.stmt], Statement] = {
    ast.Pass: _pass,
    ast.Expr: _expression,
    ast.Assign: _assignment,
    ast.AnnAssign: _annotated,
    ast.AugAssign: _augmented,
    ast.Return: _return,
    ast.Assert: _assert,
    ast.Raise: _raise,
    ast.Continue: _again,
    ast.Break: _stop,
    ast.If: _if,
}
