"""Compiles join points, where control flow merges after a branching statement.

If no branch exits early, the variables that the branches assign are passed to the continuation in a tuple.
Otherwise a short continuation is duplicated into each branch that falls through, and a long one is lifted
into its own function. This keeps code size linear in the number of consecutive branching statements.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence

from attrs import evolve, frozen

from checker.compiler import build
from checker.compiler.blocks import Flow, compile_block
from checker.compiler.context import Context
from checker.compiler.control_flow import assigned_names, can_exit_early, can_fall_through, used_names
from checker.compiler.flavours import flavours
from checker.compiler.ir.nodes import INT, Call, Expr, Item, Literal, Local, MakeTuple
from checker.compiler.ir.program import Function, Variable
from checker.compiler.ir.typing import is_subtype
from checker.compiler.scope import Scope, rename_path
from checker.lang.errors import InternalError
from checker.lang.types import FiniteType, IntType, TupleType

MAX_DUPLICATED_NODES = 30
"""The maximum size, in AST nodes, of a continuation that is duplicated instead of lifted into a function."""


@frozen
class Branch:
    """One branch of a statement: its body, its initial scope, and the names that are bound on entry."""

    statements: Sequence[ast.stmt]
    scope: Scope
    names: tuple[tuple[str, Expr], ...] = ()


BranchCombiner = Callable[[list[Callable[[], Expr]]], Expr]
"""A function that combines branches into one conditional expression. Each callback compiles one branch."""


def compile_branches(
    ctx: Context, arms: list[Branch], scope: Scope, flow: Flow, choose: BranchCombiner
) -> Expr:
    """Compile a branching statement and its continuation."""
    continuing = [arm for arm in arms if can_fall_through(arm.statements)]
    if len(continuing) <= 1:
        return choose([_branch_thunk(ctx, arm, flow) for arm in arms])
    if not any(can_exit_early(arm.statements) for arm in arms):
        return _merge_variables(ctx, arms, scope, flow, choose)
    if sum(1 for statement in flow.following for _ in ast.walk(statement)) > MAX_DUPLICATED_NODES:
        changed = assigned_names([statement for arm in arms for statement in arm.statements])
        flow = evolve(flow, rest=_LiftedContinuation(ctx, scope, flow, frozenset(changed)).rest)
    return choose([_branch_thunk(ctx, arm, flow) for arm in arms])


def _branch_thunk(ctx: Context, arm: Branch, flow: Flow) -> Callable[[], Expr]:
    def enter(names: tuple[tuple[str, Expr], ...], scope: Scope) -> Expr:
        if not names:
            return compile_block(ctx, arm.statements, scope, flow)
        (name, value), *others = names
        return ctx.bind(name, value, scope, lambda scope: enter(tuple(others), scope))

    return lambda: enter(arm.names, arm.scope)


# -- merging variables ----------------------------------------------------------------------------


class _UnassignedError(Exception):
    """Raised when a variable is unassigned at the end of some branch."""


def _merge_variables(
    ctx: Context, arms: list[Branch], scope: Scope, flow: Flow, choose: BranchCombiner
) -> Expr:
    changed = assigned_names([statement for arm in arms for statement in arm.statements])
    changed += [name for arm in arms for name, _ in arm.names if name not in changed]
    used = used_names(flow.following) | flow.live_out
    names = [name for name in changed if name in used]
    while True:
        try:
            value = choose([_branch_thunk(ctx, arm, _packing_flow(flow, names)) for arm in arms])
            break
        except _UnassignedError as lost:
            names = [name for name in names if name != lost.args[0]]
    if ctx.unit.types.is_empty(value.type):
        return value
    after = scope.without(name for name in changed if name in scope.names or name in used)
    if not names:
        if isinstance(value, Literal):
            return flow.rest(after)
        return build.let(ctx.names.fresh("unused"), value, flow.rest(after))
    return _unpack(ctx, names, value, after, flow.rest)


def _packing_flow(flow: Flow, names: list[str]) -> Flow:
    def collect(scope: Scope) -> Expr:
        values = []
        for name in names:
            value = scope.lookup(name)
            if not isinstance(value, Expr):
                raise _UnassignedError(name)
            values.append(scope.narrow(value))
        return _pack(values)

    def never(scope: Scope, value: Expr) -> Expr:
        raise InternalError("unexpected return in a branch that was analysed as not returning")

    needed = flow.live_out | frozenset(names)
    return Flow(collect, never, following=flow.following, live_out=needed)


def _pack(values: list[Expr]) -> Expr:
    """Pack values into one: a tuple, the single value itself, or a dummy if there are none."""
    if not values:
        return build.TRUE
    if len(values) == 1:
        return values[0]
    return MakeTuple(tuple(values), type=TupleType(tuple(value.type for value in values)))


def _unpack(ctx: Context, names: list[str], value: Expr, scope: Scope, rest: Callable[[Scope], Expr]) -> Expr:
    """Bind `names` to the components of a packed value, then compile the continuation."""
    if len(names) == 1:
        return ctx.bind(names[0], value, scope, rest)
    assert isinstance(value.type, TupleType)
    types = value.type.items
    packed = ctx.names.fresh("_".join(names) if len(names) == 2 else "changed")
    local = Local(packed, type=value.type)

    def bind_from(index: int, scope: Scope) -> Expr:
        if index == len(names):
            return rest(scope)
        item = Item(local, index, type=types[index], at=value.at)
        return ctx.bind(names[index], item, scope, lambda scope: bind_from(index + 1, scope))

    return build.let(packed, value, bind_from(0, scope))


# -- lifted continuations -------------------------------------------------------------------------


class _LiftedContinuation:
    """The code after a branching statement, compiled as a function that each branch calls.

    Its parameters are the variables that the code uses. Branches that pass different types get separate
    functions.
    """

    def __init__(self, ctx: Context, before: Scope, flow: Flow, changed: frozenset[str]):
        self.ctx = ctx
        self.before = before
        self.flow = flow
        self.changed = changed
        self.used = used_names(flow.following) | flow.live_out
        self.functions: list[tuple[tuple[str, ...], Function]] = []

    def rest(self, scope: Scope) -> Expr:
        """Build the call of the lifted continuation from the end of one branch."""
        scope = scope.commit_walrus()
        values = {
            name: scope.narrow(value)
            for name, value in scope.names.items()
            if name in self.used and isinstance(value, Expr) and not self._is_fixed(name, value)
        }
        names = tuple(values)
        function = next(
            (
                candidate
                for parameter_names, candidate in self.functions
                if parameter_names == names and _accepts(candidate, values)
            ),
            None,
        )
        if function is None:
            function = self._make(scope, values)
            self.functions.append((names, function))
        arguments = tuple(
            build.coerce(value, parameter.type)
            for value, parameter in zip(values.values(), function.parameters, strict=True)
        )
        return Call(function.name, arguments, type=function.body.type, at=function.at)

    def _is_fixed(self, name: str, value: Expr) -> bool:
        """True if a variable holds the same literal on every branch, and so needs no parameter."""
        return isinstance(value, Literal) and name not in self.changed

    def _make(self, scope: Scope, values: dict[str, Expr]) -> Function:
        ctx = self.ctx
        parameters, inner, renamed = [], scope, {}
        for name, value in values.items():
            type_: FiniteType = INT if isinstance(value.type, IntType) else value.type
            variable = Variable(ctx.names.fresh(name), type_)
            parameters.append(variable)
            inner = inner.bind(name, Local(variable.name, type=type_))
            before = self.before.names.get(name)
            if isinstance(before, Local) and before == value:
                renamed[before.name] = variable.name
        facts = {
            path: types
            for original, types in self.before.facts.items()
            if (path := rename_path(original, renamed)) is not None
        }
        unused = {n for n, bound in inner.names.items() if isinstance(bound, Expr) and n not in self.used}
        inner = evolve(inner.without(unused), facts=facts)
        value = self.flow.rest(inner)
        title = f"{ctx.source.title}, continued"
        at = ctx.at(self.flow.following[0])
        name = ctx.unit.fresh_name(f"{ctx.source.function.__name__}_rest")
        function = Function(name, tuple(parameters), value, title, at=at)
        ctx.unit.functions.append(function)
        return function


def _accepts(function: Function, values: dict[str, Expr]) -> bool:
    return all(
        is_subtype(value.type, parameter.type) and flavours(value.type) == flavours(parameter.type)
        for parameter, value in zip(function.parameters, values.values(), strict=True)
    )
