"""Finds two calls of a service's plain methods that a process may make without an await between them.

No engine can interleave such calls, although a real client blocks in each. The rule reads the source, so it holds
for every engine and size. It over-approximates: `x.name` may mean any reachable method of that name.
"""

import ast
import inspect
from collections import defaultdict
from collections.abc import Iterable
from functools import partial
from types import FunctionType
from typing import Any, cast

from checker.frontend.bytecode import names_in
from checker.frontend.inference.expressions import infer
from checker.frontend.lint.functions import LintTarget, make_target
from checker.frontend.lowering.reachable import Reachable
from checker.frontend.marks import roles_in
from checker.frontend.per_class import once_per_class
from checker.frontend.processes import is_blocking
from checker.frontend.references import lookup
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.hints import field_hints, type_arguments
from checker.lang.model import Model
from checker.lang.owners import Owner, owner_of
from checker.lang.processes import Service
from checker.lang.shared import Shared

Pending = Location | None
"""A blocking call that the current step may have made already."""

_SUBSCRIPTS = {ast.Load: "__getitem__", ast.Store: "__setitem__", ast.Del: "__delitem__"}


@once_per_class
def find_blocking_calls(cls: type[Any]) -> list[tuple[Location, Location]]:
    """Return pairs of blocking calls that may fall into one step of a model's process: one for each later call."""
    roles = {getattr(cls, name): role.kind for name, role in roles_in(cls).items()}
    processes, initial = ([each for each in roles if roles[each] == kind] for kind in ("process", "initial"))
    processes = [each for each in processes if not is_blocking(each)]
    classes = Reachable([*type_arguments(cls, Model).values(), *initial]).classes if processes else {}
    blocking, served = set(), set()
    for service in (each for each in classes if issubclass(each, Service)):
        for name, member in inspect.getmembers_static(service):
            method = member.fset if isinstance(member, property) else member
            if isinstance(method, FunctionType) and isinstance(body := inspect.unwrap(method), FunctionType):
                served.add(body)
                # The plain methods of ready-made services are local by design, as is one that ignores the service.
                if (
                    not inspect.iscoroutinefunction(method)
                    and name != "__init__"
                    and owner_of(body.__code__.co_filename) in (Owner.USER, Owner.INSTALLED)
                    and not {*field_hints(service), *dir(service)}.isdisjoint(names_in(body.__code__))
                ):
                    blocking.add(name)
    if not blocking:
        return []
    functions = (
        each
        for each in map(inspect.unwrap, Reachable(processes, [cls, *classes]).functions)
        if isinstance(each, FunctionType) and each not in served
    )
    targets = list(filter(None, (make_target(each, None, {}, Any, static=True) for each in functions)))
    flow = _Flow(blocking, targets)
    for target in targets:
        flow.call(target.node, target, None)
    return [*{(pair[1].file, pair[1].line): pair for pair in reversed([*flow.pairs])}.values()][::-1]


class _Flow:
    """A forward data-flow analysis. Each method takes the pending call before some code, and returns the one after."""

    def __init__(self, blocking: set[str], targets: list[LintTarget]) -> None:
        self.blocking = blocking
        self.pairs: list[tuple[Location, Location]] = []
        self.summaries: dict[tuple[ast.AST, Pending], Pending] = {}
        self.returns: list[Pending] = []
        self.visited: list[Pending] = []
        self.jumps: list[tuple[type[ast.AST], Pending]] = []
        self.definitions = defaultdict(list)
        for target in targets:
            owner, _, name = target.function.__qualname__.rpartition(".")
            if name in ("__init__", "__call__"):
                self.definitions[owner.rpartition(".")[2]].append((target.node, target))
            for node in ast.walk(target.node):
                if isinstance(node, source.Definition):
                    self.definitions[node.name].append((node, target))

    def call(self, node: source.Definition, target: LintTarget, pending: Pending) -> Pending:
        if (node, pending) not in self.summaries:
            self.summaries[node, pending] = None  # for a recursive call
            outer, self.returns = self.returns, []
            self.summaries[node, pending] = _join([self.run(node.body, target, pending), *self.returns])
            self.returns = outer
        return self.summaries[node, pending]

    def run(self, nodes: Iterable[ast.AST], target: LintTarget, pending: Pending) -> Pending:
        for node in nodes:
            pending = self.visit(node, target, pending)
            self.visited.append(pending)
        return pending

    def use(self, name: str, node: ast.expr, target: LintTarget, pending: Pending) -> Pending:
        """Naming a function counts as calling it, since it may be a callback."""
        after = [self.call(*definition, pending) for definition in self.definitions[name]]
        if name in self.blocking and isinstance(node, ast.Attribute | ast.Subscript):
            hint = infer(node.value, target.names)
            if getattr(hint, "__origin__", hint) in (dict, list, set, str, tuple):
                return pending
            # Any other annotation may name the real client, for which the spec passes a service.
            if not (isinstance(hint, type) and issubclass(hint, Shared)) or issubclass(hint, Service):
                at = source.at_node(target.file, node)
                if pending:
                    self.pairs.append((pending, at))
                return at
        return _join(after) if after else pending

    def visit(self, node: ast.AST, target: LintTarget, pending: Pending) -> Pending:
        if isinstance(node, ast.expr):
            return self._visit_expression(node, target, pending)
        run = partial(self.run, target=target, pending=pending)
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                return pending
            case ast.AugAssign():
                return run([node.target, node.value, node.target])
            case ast.If():
                return self._branch([node.body, node.orelse], target, run([node.test]))
            case ast.Match():
                return self._branch([[], *([case] for case in node.cases)], target, run([node.subject]))
            case ast.While() | ast.For() | ast.AsyncFor():
                return self._visit_loop(node, target, pending)
            case ast.Try() | ast.TryStar():
                return self._visit_try(node, target, pending)
            case ast.With() | ast.AsyncWith():
                prefix = "__a" if isinstance(node, ast.AsyncWith) else "__"
                manager = node.items[0].context_expr
                entered = self.use(f"{prefix}enter__", manager, target, run(node.items))
                return self.use(f"{prefix}exit__", manager, target, self.run(node.body, target, entered))
            case ast.Return() | ast.Raise():
                self.returns.append(run(ast.iter_child_nodes(node)))
                return None
            case ast.Break() | ast.Continue():
                self.jumps.append((type(node), pending))
                return None
        return run(ast.iter_child_nodes(node))

    def _visit_expression(self, node: ast.expr, target: LintTarget, pending: Pending) -> Pending:
        run = partial(self.run, target=target, pending=pending)
        children = list(ast.iter_child_nodes(node))
        match node:
            case ast.Await(value=ast.Call() as call):
                return self._visit_await(call, target, pending)
            case ast.Call(func=ast.Name(id="getattr"), args=[owner, ast.Constant(value=str(name)), *_]):
                return run([ast.copy_location(ast.Attribute(owner, name, ast.Load()), node)])
            case ast.Call(func=ast.Attribute() as callee):
                return self.use(callee.attr, callee, target, run([callee.value, *children[1:]]))
            case ast.Call():
                return run([*children[1:], node.func])
            case ast.Name(ctx=ast.Load()) | ast.Subscript():
                return self.use(_name(node, target), node, target, run(children))
            case ast.Attribute():  # a bound method, like a lambda, may be called repeatedly
                return self.use(node.attr, node, target, self.use(node.attr, node, target, run(children)))
            case ast.Lambda():
                return run([node.body, node.body])
            case ast.BoolOp():
                return run(node.values) or run(node.values[:1])
            case ast.IfExp():
                return self._branch([[node.body], [node.orelse]], target, run([node.test]))
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                first = node.generators[0]
                iteration = [*first.ifs, *(each for each in children if each is not first)]
                return run([first.iter, *iteration, *iteration])
        return run(children)

    def _branch(self, branches: Iterable[Iterable[ast.AST]], target: LintTarget, pending: Pending) -> Pending:
        return _join([self.run(branch, target, pending) for branch in branches])

    def _visit_await(self, call: ast.Call, target: LintTarget, pending: Pending) -> Pending:
        name = _name(call.func, target)
        if name in ("until", "wait_until"):  # the condition begins the next step
            return self.run([getattr(each, "body", each) for each in call.args], target, None)
        pending = self.run([*ast.iter_child_nodes(call.func), *call.args, *call.keywords], target, pending)
        # An await ends the step, except that a coroutine of the spec may return without waiting.
        coroutines = [each for each in self.definitions[name] if isinstance(each[0], ast.AsyncFunctionDef)]
        return _join([self.call(*each, pending) for each in coroutines])

    def _visit_loop(
        self, node: ast.While | ast.For | ast.AsyncFor, target: LintTarget, pending: Pending
    ) -> Pending:
        first_jump = len(self.jumps)
        pending = self.run([node.test if isinstance(node, ast.While) else node.iter], target, pending)
        head = node.test if isinstance(node, ast.While) else node.target
        for _ in range(2):  # the second pass pairs a call with one of the iteration before
            end = self.run(node.body, target, pending)
            continues = [at for jump, at in self.jumps[first_jump:] if jump is ast.Continue]
            pending = self.run([head], target, _join([end, *continues])) or pending
        exits = [at for _, at in self.jumps[first_jump:]]
        del self.jumps[first_jump:]
        return _join([self.run(node.orelse, target, pending), *exits])

    def _visit_try(self, node: ast.Try | ast.TryStar, target: LintTarget, pending: Pending) -> Pending:
        first_visit = len(self.visited)
        end = self.run([*node.body, *node.orelse], target, pending)
        raised = _join(self.visited[first_visit:])  # any part of the body may raise
        handled = self._branch([[handler] for handler in node.handlers], target, raised)
        uncaught = raised if node.finalbody else None
        return self.run(node.finalbody, target, _join([end, handled, uncaught]))


def _name(node: ast.expr, target: LintTarget) -> str:
    """Return the name under which the function that an expression may mean was defined."""
    if isinstance(node, ast.Name):
        value = lookup(cast(Any, target.function), node.id)
        return value.__name__ if isinstance(value, FunctionType | type) else node.id
    return _SUBSCRIPTS[type(node.ctx)] if isinstance(node, ast.Subscript) else getattr(node, "attr", "")


def _join(paths: list[Pending]) -> Pending:
    return next(filter(None, paths), None)
