"""Lists the statements that the handlers of node classes can reach, and finds those that matter and have not run."""

import ast
import inspect
import logging
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby, takewhile
from operator import is_not
from types import FunctionType, SimpleNamespace
from typing import Any

from attrs import frozen

from checker.frontend.code_tracer import CodeTracer, find_instructions
from checker.frontend.compile_time import MUTATORS
from checker.frontend.definitions import body_nodes
from checker.frontend.per_class import once_per_class
from checker.frontend.references import lookup, static_value
from checker.frontend.walker import Origin, Walker
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.introspection import own_annotations
from checker.lang.node_class import handlers_of
from checker.lang.node_handlers import parts_of
from checker.lang.owners import Owner, owner_of


@frozen(eq=False)
class Statement:
    """A statement, a call or an arm of a conditional expression. It `has_effect` if it may change state or send.

    `guards` are the tests around it, each with the outcome that leads there. In a method, `self` has the `constants`.
    """

    function: Any
    node: ast.stmt | ast.expr
    has_effect: bool
    guards: Sequence[tuple[ast.expr, bool]]
    constants: Collection[str]

    @property
    def at(self) -> Location:
        """Where it begins."""
        return source.at_node(self.function.__code__.co_filename, self.node)

    @property
    def key(self) -> tuple[object, ...]:
        """Identifies it in other processes too."""
        node = self.node
        return self.function.__code__.co_filename, node.lineno, node.col_offset, node.end_col_offset

    def list_thresholds(self) -> list[str]:
        """Return the constants that its guards read."""
        read = (x.attr for test, _ in self.guards for x in source.nodes_in(test, ast.Attribute))
        return [name for name in read if name in self.constants]

    def is_ruled_out(self, constants: dict[str, Any]) -> bool:
        """True if the constants alone make some guard fail."""
        code = self.function.__code__
        scope = {
            name: value for name, value in self.function.__globals__.items() if name not in code.co_varnames
        }
        own = SimpleNamespace({name: constants[name] for name in self.constants if name in constants})
        scope |= dict.fromkeys(code.co_varnames[:1], own) if self.constants else {}
        return any(_evaluate(test, scope) is (not wanted) for test, wanted in self.guards)


def trace(statements: Sequence[Statement]) -> CodeTracer:
    """Return a tracer whose parts are the keys of the statements."""
    return CodeTracer({each.key: find_instructions(each.function.__code__, each.node) for each in statements})


@once_per_class
def list_statements(cls: type[Any]) -> list[Statement]:
    """Return the statements of a model's node classes and their helpers, each function's in source order."""
    walker, codes = _OwnFunctions(), [part.code for part in parts_of(cls)]
    for code in codes:
        walker.add_namespace(code)
    walker.walk([*_list_handlers(cls)], Origin())
    functions = sorted(walker.functions, key=lambda x: (x.__code__.co_filename, x.__code__.co_firstlineno))

    def list_constants(function: FunctionType) -> set[str]:
        owners = (x for x in codes if any(vars(b).get(function.__name__) is function for b in x.__mro__))
        return set.intersection(*[{*x.__quorate_constants__} for x in owners] or [set()])

    mutators = {*MUTATORS, "popleft", "send", "broadcast", "reply", "set_timer", "cancel_timer"}
    while True:  # a function with an effect is a mutator too
        statements = [x for each in functions for x in _read_function(each, list_constants(each), mutators)]
        if not (found := {each.function.__name__ for each in statements if each.has_effect} - mutators):
            return [each for each in statements if find_instructions(each.function.__code__, each.node)]
        mutators |= found


def group_unrun(cls: type[Any], unrun: Collection[object]) -> Iterator[list[Statement]]:
    """Yield the statements with an effect in each stretch of code that has not run.

    A function that never ran is left out if the code that calls it, sends its message or sets its timer has not run.
    """
    functions = {key: [*group] for key, group in groupby(list_statements(cls), lambda each: each.function)}
    handlers = {inspect.unwrap(function): names for function, names in _list_handlers(cls).items()}
    started = {function for function, statements in functions.items() if statements[0].key not in unrun}

    def list_names(callers: Collection[Any], *, has_run: bool) -> set[object]:
        effects = (x for each in callers for x in functions[each] if x.has_effect)
        nodes = (node for x in effects if (x.key not in unrun) == has_run for node in ast.walk(x.node))
        return {_name(node) for node in nodes}

    caused, explained = list_names(started, has_run=True), set[Any]()
    uncaused = {
        x: handlers[x] for x in functions.keys() & handlers.keys() - started if not handlers[x] & caused
    }
    helpers = {x: {x.__name__} for x in functions.keys() - handlers.keys() - started}
    while True:
        names = list_names(started | explained, has_run=False)
        if explained >= (found := {x for x, events in (uncaused | helpers).items() if events & names}):
            break
        explained |= found
    for function, statements in functions.items():
        if function in started or (function in handlers and function not in explained):
            stretches = groupby(statements, lambda each: each.key in unrun)
            yield from ([x for x in part if x.has_effect] for is_unrun, part in stretches if is_unrun)


def _name(node: ast.AST) -> object:
    match node:
        case ast.Name(name) | ast.Attribute(_, name) | ast.Constant(name):
            return name
    return None


def _list_handlers(cls: type[Any]) -> dict[Any, set[str]]:
    """Return each handler, with the names of its timer or its messages."""
    codes = [part.code for part in parts_of(cls)]
    return {code.start: set() for code in codes} | {
        getattr(code, x.name): {each.__name__ for each in x.types} or {x.name}
        for code in codes
        for x in handlers_of(code)
    }


class _OwnFunctions(Walker):
    def __init__(self) -> None:
        super().__init__()
        self.functions: list[FunctionType] = []

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        file = function.__code__.co_filename
        if owner_of(file) in (Owner.USER, Owner.LIBRARY) and not source.is_generated(file):
            self.functions.append(function)
            super().visit_function(function, origin)
        else:
            self.follow([getattr(function, "__wrapped__", None)], origin)


def _read_function(function: FunctionType, constants: set[str], mutators: set[str]) -> Iterator[Statement]:
    if not isinstance(root := source.code_node(function.__code__), source.Definition):
        return
    parents = {child: parent for parent, child in body_nodes(root)}
    statements = [node for node in parents if isinstance(node, ast.stmt)]
    effects: list[ast.stmt | ast.expr] = [node for node in statements if _has_effect(node, function)]
    calls = [node for node in parents if isinstance(node, ast.Call) and _name(node.func) in mutators]
    effects += [node for node in calls if parents[node] not in effects]
    used = {name.id for node in effects for name in source.nodes_in(node, ast.Name)}
    effects += [  # an assignment to a local matters if an effect reads it
        node
        for node in statements
        if isinstance(node, ast.Assign | ast.AugAssign | ast.AnnAssign)
        and any(isinstance(x.ctx, ast.Store) and x.id in used for x in source.nodes_in(node, ast.Name))
    ]
    arms = [arm for node in effects for x in source.nodes_in(node, ast.IfExp) for arm in (x.body, x.orelse)]
    nodes: set[ast.stmt | ast.expr] = {*statements, *effects, *arms}
    for node in sorted(nodes, key=lambda each: (each.lineno, each.col_offset, isinstance(each, ast.expr))):
        guards, child = [], node
        while (parent := parents.get(child)) is not None:
            if isinstance(parent, ast.If | ast.IfExp) and child is not parent.test:
                is_body = child in parent.body if isinstance(parent, ast.If) else child is parent.body
                guards.append((parent.test, is_body))
            elif isinstance(parent, ast.BoolOp):
                before = takewhile(partial(is_not, child), parent.values)
                guards += [(test, isinstance(parent.op, ast.And)) for test in before]
            child = parent  # type: ignore[assignment]
        yield Statement(function, node, node in effects or node in arms, guards, constants)


def _has_effect(node: ast.stmt, function: FunctionType) -> bool:
    match node:
        case ast.Expr(ast.Call(callee)):
            owner = static_value(getattr(callee, "value", callee), partial(lookup, function))
            return not (owner is print or owner is logging or isinstance(owner, logging.Logger))
        case ast.Assign(targets) | ast.Delete(targets):
            return any(
                isinstance(x, ast.Attribute | ast.Subscript) for each in targets for x in ast.walk(each)
            )
        case ast.AugAssign(target) | ast.AnnAssign(target):
            return not isinstance(target, ast.Name)
        case ast.Return(ast.Call()):  # as in `return self.reply(...)`
            return own_annotations(function).get("return") in (None, "None")
    return False


def _evaluate(test: ast.expr, scope: dict[str, Any]) -> bool | None:
    """Return the value of a test; None if it depends on the state, on the event or on a call."""
    match test:
        case ast.BoolOp(operator, operands):
            values, decisive = [_evaluate(each, scope) for each in operands], isinstance(operator, ast.Or)
            return decisive if decisive in values else None if None in values else not decisive
        case ast.UnaryOp(ast.Not(), operand):
            return None if (value := _evaluate(operand, scope)) is None else not value
    if not source.nodes_in(test, ast.Call):
        with suppress(Exception):
            return bool(eval(ast.unparse(test), dict(scope)))  # noqa: S307 - the spec's own expression
    return None
