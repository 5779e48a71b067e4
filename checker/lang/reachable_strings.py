"""Finds every constant string that the code of a node class can reach, whatever it does with it.

`mentions.py` follows only some of the ways in which a string can get into a comparison. This list does not depend on
those ways, so a check can warn of each string that it may have missed.
"""

from __future__ import annotations

import ast
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from enum import Enum, EnumType
from inspect import isclass, isfunction, ismodule
from types import FunctionType, MemberDescriptorType
from typing import Any, Literal, get_args, get_origin

from checker.lang import source
from checker.lang.constant_flow import list_contents, list_named_values
from checker.lang.errors import Location
from checker.lang.held_values import list_held
from checker.lang.hints import field_hints, strip_annotated
from checker.lang.introspection import is_record_class
from checker.lang.node_class import BaseNode, handled_types
from checker.lang.owners import is_generated, is_spec_module
from checker.lang.shared import default_of

_TIMER_METHODS = ("set_timer", "cancel_timer", "ticks_left")

Choices = Mapping[str, Sequence[Any]]
"""The values of each field of a node that has a `Literal` type, such as its role."""


def find_reachable_strings(classes: Sequence[type[BaseNode]]) -> dict[str, Location | None]:
    """Return each string, with the line that has it or with the function or class that leads to it."""
    modules = {cls.__module__ for cls in classes}
    hints = (item for cls in classes for item in field_hints(cls).items())
    choices: dict[str, list[Any]] = defaultdict(list)
    for name, hint in hints:
        if get_origin(bare := strip_annotated(hint)) is Literal:
            choices[name] += get_args(bare)
    records = (
        each for cls in classes for kind in ("request", "message") for each in handled_types(cls, kind)
    )
    pending: list[tuple[Any, Location | None]] = [(cls, None) for cls in (*classes, *records)]
    strings: dict[str, Location | None] = {}
    seen: set[int] = set()
    for value, at in pending:  # the list grows, and keeps every value alive so that no id is reused
        if id(value) in seen:
            continue
        seen.add(id(value))
        parts, module = [*list_held(value), *list_contents(value)], _find_module(value)
        if isinstance(value, str):
            strings.setdefault(str.__str__(value), at)
        if module not in modules and not is_spec_module(sys.modules.get(module)):
            attributes = () if isclass(value) or ismodule(value) else _list_fields(value)
            parts += (
                *get_args(value),
                *filter(isfunction, attributes),
            )  # a library's descriptor holds a method
        elif isfunction(value):
            pending += _list_literals(value, choices)
            parts, at = [*parts, *list_named_values(value)], source.at_function(value) or at
        elif isclass(value):
            parts, at = _list_class_parts(value, choices), source.at_class(value) or at
        else:
            parts += type(value), *_list_fields(value)
        pending += ((part, at) for part in parts)
    return strings


def _find_module(value: Any) -> str:
    if isfunction(value):  # a library's wrapper takes `__module__` from the function that it wraps
        return str(value.__globals__.get("__name__"))
    return (value if isclass(value) else type(value)).__module__


def _list_literals(function: FunctionType, choices: Choices) -> Iterator[tuple[Any, Location]]:
    """Yield the constants in a function that may meet a request."""
    tree = source.code_node(function.__code__)
    nodes: list[ast.AST] = [tree] if tree else []
    for node in nodes:  # the list grows
        match node:
            case ast.Constant(value):
                yield value, Location(function.__code__.co_filename, node.lineno)
            case ast.Attribute(attr=name) if name in choices:
                yield choices[name], Location(function.__code__.co_filename, node.lineno)
        nodes += _list_open_children(node, choices)


def _list_open_children(node: ast.AST, choices: Choices) -> list[ast.AST]:
    """Return the children of a node, without texts for people, names of timers, and tests and changes of a role."""

    def is_choice(operand: ast.AST) -> bool:
        match operand:
            case ast.Attribute(ast.Name("self"), name):
                return name in choices
        return False

    def is_literal(operand: ast.AST) -> bool:
        if isinstance(operand, ast.Tuple | ast.List | ast.Set):
            return all(map(is_literal, operand.elts))
        return isinstance(operand, ast.Constant)

    match node:
        case ast.Expr(ast.Constant()) | ast.Raise():
            return []
        case ast.Assert(test):
            return [test]
        case ast.Call(ast.Attribute(ast.Name("self"), name), [ast.Constant(), *others], keywords) if (
            name in _TIMER_METHODS
        ):
            return [*others, *keywords]
        case ast.Compare(left, _, [right]) if is_choice(left) and is_literal(right):
            return []
        case ast.Assign([target], value):
            pairs = [(target, value)]
            if (
                isinstance(target, ast.Tuple)
                and isinstance(value, ast.Tuple)
                and len(target.elts) == len(value.elts)
            ):
                pairs = list(zip(target.elts, value.elts, strict=True))
            return [
                part for pair in pairs if not (is_choice(pair[0]) and is_literal(pair[1])) for part in pair
            ]
    annotation = getattr(node, "annotation", None) or getattr(node, "returns", None)
    return [child for child in ast.iter_child_nodes(node) if child is not annotation]


def _list_class_parts(cls: type[Any], choices: Choices) -> list[Any]:
    """Return the bases, methods, constants and defaults of a class, without what Python and libraries record in it."""
    if isinstance(cls, EnumType):
        return [*cls.__members__.values(), *(value for name, value in vars(cls).items() if name[0] != "_")]
    fields = field_hints(cls) if is_record_class(cls) else {}
    exempt = choices if issubclass(cls, BaseNode) else ()
    defaults = (default_of(cls, name, calls=False) for name in fields if name not in exempt)
    attributes = (
        value
        for name, value in vars(cls).items()
        if (not is_generated(value) if isfunction(value) else not name.endswith("__"))
        and name not in ("_fields", "_field_defaults", *fields)
    )
    constants = (value for _, value in vars(cls).get("__quorate_constants__", {}).values())
    return [*cls.__bases__, *defaults, *constants, *attributes]


def _list_fields(instance: Any) -> list[Any]:
    """Return the values that an instance stores, without running a property or `__getattr__`."""
    if isinstance(instance, Enum):
        return [instance.value]
    descriptors = (value for base in type(instance).__mro__ for value in vars(base).values())
    values = []
    for slot in descriptors:
        if isinstance(slot, MemberDescriptorType):
            with suppress(AttributeError):
                values.append(slot.__get__(instance))
    with suppress(AttributeError):
        values += object.__getattribute__(instance, "__dict__").values()
    return values
