"""Which actions hide a deadlock when they are all that a non-final state has left, and lead back to it.

Normally all of them: a message that is sent again changes nothing, and keeps a stuck protocol from deadlocking.  The
exception is a model that has temporal properties and no `@final` states.  Its temporal properties say what progress it
must make, and a state in which only duplicates remain is how it ends.  There only `return s` counts: its author means
"nothing happens", which is None.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from typing import Any

from checker.explore.system import System
from checker.lang.source import function_node

MOST_CALLS = 4
"""Methods that are called for the result are followed so deep."""


def idle_actions(system: System) -> frozenset[int]:
    """The actions whose self-loops may hide a deadlock; none of a system without a declared model."""
    declaration = getattr(system, "declaration", None)
    if declaration is None:
        return frozenset()
    if declaration.final or not declaration.temporal:
        return frozenset(range(len(declaration.actions)))
    return frozenset(
        number
        for number, action in enumerate(declaration.actions)
        if returns_argument(action.function, 1, type(declaration.model))
    )


def returns_argument(function: Callable[..., Any], place: int, model: type, calls: int = MOST_CALLS) -> bool:
    """Whether the source of a method has a way to return one of its arguments unchanged."""
    found = function_node(function)
    if found is None or calls == 0:
        return False
    parameters = [*found[1].args.posonlyargs, *found[1].args.args]
    if place >= len(parameters):
        return False
    names, before = {parameters[place].arg}, 0
    while before != len(names):
        before = len(names)
        names |= set(_aliases(found[1], names, model, calls))
    returned = [node.value for node in _statements(found[1]) if isinstance(node, ast.Return)]
    return any(value is not None and _is_one_of(value, names, model, calls) for value in returned)


def _statements(function: ast.FunctionDef) -> Iterator[ast.AST]:
    """What belongs to a function itself, and not to one within."""
    waiting: list[ast.AST] = list(function.body)
    while waiting:
        node = waiting.pop()
        yield node
        if not isinstance(node, ast.FunctionDef | ast.Lambda | ast.ClassDef):
            waiting += ast.iter_child_nodes(node)


def _aliases(function: ast.FunctionDef, names: set[str], model: type, calls: int) -> Iterator[str]:
    """Variables to which one of the names is assigned as it is."""
    for node in _statements(function):
        if isinstance(node, ast.Assign) and _is_one_of(node.value, names, model, calls):
            yield from (target.id for target in node.targets if isinstance(target, ast.Name))


def _is_one_of(value: ast.expr, names: set[str], model: type, calls: int) -> bool:
    """Whether an expression may be the value of one of the names."""
    match value:
        case ast.Name(id=name):
            return name in names
        case ast.IfExp(body=body, orelse=orelse):
            return any(_is_one_of(part, names, model, calls) for part in (body, orelse))
        case ast.BoolOp(values=values):
            return any(_is_one_of(part, names, model, calls) for part in values)
        case ast.Call(func=ast.Name(id="evolve"), args=[ast.Name(id=name)], keywords=[]):
            return name in names
        case ast.Call(func=ast.Attribute(value=ast.Name(id="self"), attr=method), args=args):
            called = getattr(model, method, None)
            places = [n for n, arg in enumerate(args, 1) if isinstance(arg, ast.Name) and arg.id in names]
            return called is not None and any(returns_argument(called, n, model, calls - 1) for n in places)
        case _:
            return False
