"""Lists the statements that the handlers of node classes can reach, and finds those that matter and have not run."""

import ast
import inspect
import logging
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby
from types import FunctionType, SimpleNamespace
from typing import Any

from attrs import frozen

from checker.frontend.code_tracer import CodeTracer, find_instructions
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
    """A statement, or an arm of a conditional expression. It `has_effect` if it may change state or send.

    `guards` are the tests around it, each with the outcome that leads there. A handler or a function `is_method` of a node.
    """

    function: Any
    node: ast.stmt | ast.expr
    has_effect: bool
    guards: Sequence[tuple[ast.expr, bool]]
    is_method: bool

    @property
    def at(self) -> Location:
        """Where it begins."""
        return source.at_node(self.function.__code__.co_filename, self.node)

    @property
    def key(self) -> tuple[str, int, int]:
        """Identifies it in other processes too."""
        return self.function.__code__.co_filename, self.node.lineno, self.node.col_offset

    def is_ruled_out(self, constants: dict[str, Any]) -> bool:
        """True if the constants alone make some guard fail."""
        code = self.function.__code__
        scope = {
            name: value for name, value in self.function.__globals__.items() if name not in code.co_varnames
        }
        scope |= {name: SimpleNamespace(**constants) for name in code.co_varnames[:1] if self.is_method}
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
    walker.walk(_list_handlers(cls), Origin())
    methods = [value for code in codes for base in code.__mro__ for value in vars(base).values()]
    functions = sorted(walker.functions, key=lambda x: (x.__code__.co_filename, x.__code__.co_firstlineno))
    return [
        statement
        for function in functions
        for statement in _read_function(function, is_method=any(function is each for each in methods))
        if find_instructions(function.__code__, statement.node)
    ]


def group_unrun(cls: type[Any], unrun: Collection[object]) -> Iterator[list[Statement]]:
    """Yield the statements with an effect in each stretch of code that has not run.

    A helper that never ran is left out, since the call that leads there has not run either.
    """
    handlers = [*map(inspect.unwrap, _list_handlers(cls))]
    for function, group in groupby(list_statements(cls), lambda each: each.function):
        statements = list(group)
        if function in handlers or statements[0].key not in unrun:
            stretches = groupby(statements, lambda each: each.key in unrun)
            yield from (
                [each for each in part if each.has_effect] for is_unrun, part in stretches if is_unrun
            )


def _list_handlers(cls: type[Any]) -> list[Any]:
    codes = (part.code for part in parts_of(cls))
    return [getattr(code, name) for code in codes for name in ("start", *(x.name for x in handlers_of(code)))]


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


def _read_function(function: FunctionType, *, is_method: bool) -> Iterator[Statement]:
    if not isinstance(root := source.code_node(function.__code__), source.Definition):
        return
    parents = {child: parent for parent, child in body_nodes(root)}
    statements = [node for node in parents if isinstance(node, ast.stmt)]
    effects = [node for node in statements if _has_effect(node, function)]
    used = {name.id for node in effects for name in source.nodes_in(node, ast.Name)}
    effects += [  # an assignment to a local matters if an effect reads it
        node
        for node in statements
        if isinstance(node, ast.Assign | ast.AugAssign | ast.AnnAssign)
        and any(isinstance(x.ctx, ast.Store) and x.id in used for x in source.nodes_in(node, ast.Name))
    ]
    arms = [arm for node in effects for x in source.nodes_in(node, ast.IfExp) for arm in (x.body, x.orelse)]
    nodes: set[ast.stmt | ast.expr] = {*statements, *arms}
    for node in sorted(nodes, key=lambda each: (each.lineno, each.col_offset)):
        guards, child = [], node
        while (parent := parents.get(child)) is not None:
            if isinstance(parent, ast.If | ast.IfExp) and child is not parent.test:
                guards.append(
                    (
                        parent.test,
                        child in parent.body if isinstance(parent, ast.If) else child is parent.body,
                    )
                )
            child = parent  # type: ignore[assignment]
        yield Statement(function, node, node in effects or node in arms, guards, is_method)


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
