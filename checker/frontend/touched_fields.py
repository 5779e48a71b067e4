"""Finds the fields of the state that a function can read or write, so that a call need not convert the others.

    def promise(self, s, a):
        if self.may_promise(s, a):      # and whatever `may_promise` touches
            s.promised[a] = 0           # `promised`

This is sound because the state is reached only through the parameter that holds it. Three uses of that parameter are
understood: a field, a method or property of the state's class, and a positional argument of a function whose source
is read in turn. After any other use, such as `evolve(s, ...)` or `t = s`, every field counts as touched.
`tests/explore/test_memoised_calls.py` tries such uses.
"""

from __future__ import annotations

import ast
import inspect
from types import FunctionType
from typing import Any

import attrs

from checker.frontend.bytecode import names_in
from checker.frontend.definitions import body_nodes, definition
from checker.frontend.references import has_hidden_inputs, lookup
from checker.lang.hints import memoize
from checker.lang.plain import field_names

_REFLECTION = frozenset({"locals", "vars", "super", "f_locals"})
"""Ways to reach a parameter without naming it."""

_Use = tuple[Any, int, int | None]
"""A function, with the positions of its parameters for the state and for the model, if it gets that."""


@memoize
def find_touched_fields(
    function: Any, position: int, model: type[Any], state: type[Any], *, may_return: bool
) -> frozenset[str] | None:
    """Return the fields that a method of `model` can touch in its argument at `position`; None if that is unknown.

    An action `may_return` the argument.
    """
    if not _has_independent_fields(state):
        return None
    fields, touched = frozenset(field_names(state)), set[str]()
    uses: list[_Use] = [(function, position, 0)]
    for use in uses:
        callees = _list_callees(use, model, state, may_return=may_return and use is uses[0])
        if callees is None:
            return None
        touched |= fields.intersection(names_in(use[0].__code__))
        if may_return and uses[0] in callees:  # its result would be another name for the state
            return None
        uses += [callee for callee in dict.fromkeys(callees) if callee not in uses]
    return frozenset(touched)


def _has_independent_fields(state: type[Any]) -> bool:
    """True if building an instance, or accessing one of its fields, runs no code that could touch another field."""
    if issubclass(state, tuple) or (
        attrs.has(state) and any(field.converter or field.validator for field in attrs.fields(state))
    ):
        return False
    hooks = (
        "__getattr__",
        "__getattribute__",
        "__setattr__",
        "__delattr__",
        "__del__",
        "__attrs_post_init__",
    )
    members = [inspect.getattr_static(state, name, None) for name in (*hooks, *field_names(state))]
    return not any(map(_is_users_code, members))


def _is_users_code(member: Any) -> bool:
    function = member if isinstance(member, FunctionType) else getattr(type(member), "__get__", None)
    if not isinstance(function, FunctionType):
        return isinstance(member, property)
    is_generated = function.__code__.co_filename == "<string>"  # a frozen dataclass refuses assignments
    return not is_generated and not function.__module__.startswith(("attr.", "checker.lang."))


def _list_callees(use: _Use, model: type[Any], state: type[Any], *, may_return: bool) -> list[_Use] | None:
    """Return the functions to which one passes the state. None if it uses the state in an unknown way."""
    function, position, model_position = use
    node = definition(function) if type(function) is FunctionType else None
    if node is None or has_hidden_inputs(function) or not _REFLECTION.isdisjoint(names_in(function.__code__)):
        return None
    parameters = [parameter.arg for parameter in (*node.args.posonlyargs, *node.args.args)]
    if position >= len(parameters):
        return None
    nodes = list(body_nodes(node))
    bound = {name for _, inner in nodes if (name := _name_bound_by(inner))}
    me = None if model_position is None or parameters[model_position] in bound else parameters[model_position]
    local = bound | set(function.__code__.co_varnames) | set(parameters)
    has_inner_functions = any(isinstance(inner, ast.FunctionDef | ast.AsyncFunctionDef) for _, inner in nodes)
    callees: list[_Use] = []
    calls = {id(inner.func): inner for _, inner in nodes if isinstance(inner, ast.Call)}
    for parent, inner in nodes:
        if not isinstance(inner, ast.Name) or inner.id != parameters[position]:
            continue
        match parent:
            case ast.Attribute(attr=name) if name in field_names(state):
                pass
            case ast.Attribute(attr=name, ctx=ast.Load()):
                member = inspect.getattr_static(state, name, None)
                if type(member) is not property and id(parent) not in calls:
                    return None  # a bound method gives access to its object
                callees.append((member.fget if type(member) is property else member, 0, None))
            case ast.Return() if may_return and not has_inner_functions:
                pass
            case ast.Call(func=callee, args=arguments) if inner in arguments and not any(
                isinstance(argument, ast.Starred) for argument in arguments
            ):
                index = arguments.index(inner)
                match callee:
                    case ast.Attribute(value=ast.Name(id=owner), attr=name) if owner == me:
                        callees.append((inspect.getattr_static(model, name, None), index + 1, 0))
                    case ast.Name(id=name) if name not in local:
                        callees.append((lookup(function, name), index, None))
                    case _:
                        return None
            case _:
                return None
    return None if any(type(callee) is not FunctionType for callee, _, _ in callees) else callees


def _name_bound_by(node: ast.AST) -> str | None:
    if isinstance(node, ast.Name):
        return None if isinstance(node.ctx, ast.Load) else node.id
    return (
        node.arg if isinstance(node, ast.arg) else getattr(node, "name", None) or getattr(node, "rest", None)
    )
