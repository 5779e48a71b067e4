"""Compiles join points, where control flow merges after a branching statement.

If no branch exits early, the variables that the branches assign are passed to the continuation in a tuple.
Otherwise a short continuation is duplicated into each branch that falls through, and a long one is lifted
into its own function. This keeps code size linear in the number of consecutive branching statements.

Branches that leave a variable referring to different objects take the second route too. The continuation is then
compiled once for each arrangement, so what the compiler knows about objects stays exact.
"""

import ast
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from typing import Any

from attrs import evolve, frozen

from checker.compiler import build
from checker.compiler.blocks import Continuation, Flow, compile_block
from checker.compiler.context import Context
from checker.compiler.control_flow import assigned_names, can_exit_early, can_fall_through
from checker.compiler.errors import Signal
from checker.compiler.flavours import find_mismatch
from checker.compiler.heap import Ref
from checker.compiler.ir.nodes import INT, Call, Expr, Item, Literal, Local
from checker.compiler.ir.program import Function, Variable
from checker.compiler.ir.scopes import free_variables
from checker.compiler.ir.traversal import iter_subexpressions
from checker.compiler.ir.typing import covers
from checker.compiler.scope import Binding, Scope, Self, rename_path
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
    if len(continuing) > 1:
        statements = [statement for arm in arms for statement in arm.statements]
        if not can_exit_early(statements):
            merged = _merge_variables(ctx, arms, scope, flow, choose)
            if merged is not None:
                return merged
        flow = evolve(flow, rest=shared_continuation(ctx, scope, flow, assigned_names(statements)))
    return choose([_branch_thunk(ctx, arm, flow) for arm in arms])


def shared_continuation(ctx: Context, before: Scope, flow: Flow, changed: Iterable[str]) -> Continuation:
    """Return `flow.rest` in a form that several paths can use. They may have assigned the names in `changed`."""
    return flow.rest if _is_short(flow) else _LiftedContinuation(ctx, before, flow, frozenset(changed)).rest


def _is_short(flow: Flow) -> bool:
    nodes = (node for statement in flow.following for node in ast.walk(statement))
    return next(islice(nodes, MAX_DUPLICATED_NODES, None), None) is None


def _branch_thunk(ctx: Context, arm: Branch, flow: Flow) -> Callable[[], Expr]:
    def enter(names: tuple[tuple[str, Expr], ...], scope: Scope) -> Expr:
        if not names:
            return compile_block(ctx, arm.statements, scope, flow)
        (name, value), *others = names
        return ctx.bind(name, value, scope, lambda scope: enter(tuple(others), scope))

    return lambda: enter(arm.names, arm.scope)


# -- merging variables ----------------------------------------------------------------------------


class _Mismatch(Signal):
    """Raised at the end of a branch whose scope does not fit the variables that are being merged."""

    def __init__(self, unassigned: str | None = None, cells: Sequence[str] = ()) -> None:
        self.unassigned, self.cells = unassigned, cells


def _merge_variables(
    ctx: Context, arms: list[Branch], scope: Scope, flow: Flow, choose: BranchCombiner
) -> Expr | None:
    """Compile the branches to one value that holds what they change. Return None if that is not enough."""
    statements = [statement for arm in arms for statement in arm.statements]
    changed = assigned_names(statements)
    changed += [name for arm in arms for name, _ in arm.names if name not in changed and name[0] != "#"]
    used = flow.live
    changed = [name for name in changed if not isinstance(scope.names.get(name), Ref)]
    names = [name for name in changed if name in used]
    cells = ctx.changed_cells.setdefault(statements[0], []) if statements else []
    known_errors = len(ctx.errors)
    while True:
        # An action that changes nothing need not copy its state.
        if None in cells or (cells and _is_short(flow)):
            return None
        merged = [*names, *(cell for cell in cells if cell is not None and cell in scope.names)]
        try:
            value = choose([_branch_thunk(ctx, arm, _packing_flow(scope, flow, merged)) for arm in arms])
            break
        except _Mismatch as mismatch:
            del ctx.errors[known_errors:]
            if mismatch.unassigned is not None and not ctx.may_be_unassigned(mismatch.unassigned):
                names.remove(mismatch.unassigned)
            else:
                cells += mismatch.cells or [None]
    if ctx.unit.types.is_empty(value.type):
        return value
    after = scope.without(changed)
    if not merged:
        if isinstance(value, Literal):
            return flow.rest(after)
        return build.let(ctx.names.fresh("unused"), value, flow.rest(after))
    return _unpack(ctx, merged, value, after, flow.rest)


def _packing_flow(before: Scope, flow: Flow, names: list[str]) -> Flow:
    used = flow.live
    cells = before.live_cells(used)

    def collect(scope: Scope) -> Expr:
        scope = scope.commit_walrus()
        if _arrangement(scope, used) != _arrangement(before, used):
            raise _Mismatch
        if changed := [c for c in sorted(cells) if c not in names and scope.names[c] != before.names[c]]:
            raise _Mismatch(cells=changed)
        values = []
        for name in names:
            value = (
                scope.lookup(name) if name in scope.names or name not in before.cells() else before.cell(name)
            )
            if not isinstance(value, Expr):
                raise _Mismatch(unassigned=name)
            values.append(scope.narrow(value))
        return _pack(values)

    def never(scope: Scope, value: Expr) -> Expr:
        raise InternalError("unexpected return in a branch that was analysed as not returning")

    return Flow(collect, never, following=flow.following, live_out=flow.live_out | frozenset(names))


def _arrangement(scope: Scope, used: frozenset[str]) -> tuple[Any, ...]:
    """Return what the code that reads `used` depends on, apart from the values of variables and cells."""
    others = {
        name: bound for name, bound in scope.names.items() if name in used and not isinstance(bound, Expr)
    }
    return others, scope.heap.restricted(scope.live_cells(used))


def _pack(values: list[Expr]) -> Expr:
    """Pack values into one: a tuple, the single value itself, or a dummy if there are none."""
    if not values:
        return build.TRUE
    return values[0] if len(values) == 1 else build.make_tuple(values)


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

    Its parameters are the variables that the code uses. Branches that pass different types, or whose variables
    refer to different objects, get separate functions.
    """

    def __init__(self, ctx: Context, before: Scope, flow: Flow, changed: frozenset[str]):
        self.ctx = ctx
        self.before = before
        self.flow = flow
        self.changed = changed
        self.used = flow.live
        self.functions: list[tuple[Any, Function]] = []

    def rest(self, scope: Scope) -> Expr:
        """Build the call of the lifted continuation from the end of one branch."""
        scope = scope.commit_walrus()
        cells = scope.live_cells(self.used)
        names: dict[str, Binding] = {
            name: evolve(bound, cache=None) if isinstance(bound, Ref) else bound
            for name, bound in scope.names.items()
            if name in self.used or name in cells or isinstance(bound, Self)
        }
        scope = evolve(scope, names=names, heap=scope.heap.restricted(cells))
        keys = _variables_in_keys(scope)
        kept = {name: bound for name, bound in names.items() if isinstance(bound, Local) and bound in keys}
        values = {
            name: scope.narrow(bound)
            for name, bound in names.items()
            if isinstance(bound, Expr) and name not in kept and not self._is_fixed(name, bound)
        }
        shape = (tuple(values), kept, _arrangement(scope, self.used))
        function = next((f for other, f in self.functions if other == shape and _accepts(f, values)), None)
        if function is None:
            function = self._make(scope, values, keys)
            self.functions.append((shape, function))
        arguments = tuple(
            build.coerce(value, parameter.type)
            for value, parameter in zip((*values.values(), *keys), function.parameters, strict=True)
        )
        return Call(function.name, arguments, type=function.body.type, at=function.at)

    def _is_fixed(self, name: str, value: Expr) -> bool:
        """True if a variable holds the same literal on every branch, and so needs no parameter."""
        is_same = name not in self.changed and self.before.names.get(name) is value
        return isinstance(value, Literal) and is_same and name in self.used

    def _make(self, scope: Scope, values: dict[str, Expr], keys: list[Local]) -> Function:
        ctx = self.ctx
        parameters, inner, renamed = [], scope, {key.name: key.name for key in keys}
        for name, value in values.items():
            type_: FiniteType = INT if isinstance(value.type, IntType) else value.type
            variable = Variable(ctx.names.fresh(name), type_)
            parameters.append(variable)
            inner = inner.bind(name, Local(variable.name, type=type_))
            before = self.before.names.get(name)
            if isinstance(before, Local) and before == value and name in self.used - self.changed:
                renamed[before.name] = variable.name
        parameters += [Variable(key.name, key.type) for key in keys]
        facts = {
            path: types
            for original, types in self.before.facts.items()
            if (path := rename_path(original, renamed)) is not None
        }
        value = ctx.unit.finish_body(self.flow.rest(evolve(inner, facts=facts)), [p.name for p in parameters])
        title = f"{ctx.source.title}, continued"
        at = ctx.at(self.flow.following[0])
        name = ctx.unit.fresh_name(f"{ctx.source.function.__name__}_rest")
        function = Function(name, tuple(parameters), value, title, at=at)
        ctx.unit.functions.append(function)
        return function


def _variables_in_keys(scope: Scope) -> list[Local]:
    """Return the IR variables that places mention. A lifted function receives them under their own names."""
    references = [bound for bound in scope.names.values() if isinstance(bound, Ref)]
    keys = [
        *scope.heap.expressions(),
        *(key for reference in references for key in reference.place.expressions()),
    ]
    variables = {
        node.name: node
        for key in keys
        for node in iter_subexpressions(key)
        if isinstance(node, Local) and node.name in free_variables(key)
    }
    return [variables[name] for name in sorted(variables)]


def _accepts(function: Function, values: dict[str, Expr]) -> bool:
    return all(
        covers(parameter.type, value.type) and find_mismatch(value.type, parameter.type) is None
        for parameter, value in zip(function.parameters, values.values(), strict=False)
    )
