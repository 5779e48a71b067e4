"""Finds every constant string that the code of a node class can reach, whatever it does with it.

`mentions.py` follows only some of the ways in which a string can get into a comparison. This list does not depend on
those ways, so a check can warn of each string that it may have missed.
"""

from __future__ import annotations

import ast
import re
import sys
from collections import ChainMap, UserDict, UserList, defaultdict, deque
from collections.abc import Iterator, Mapping, MappingView, Sequence
from contextlib import suppress
from enum import Enum, EnumType
from inspect import isclass, isfunction, ismodule
from types import FunctionType, MemberDescriptorType, SimpleNamespace
from typing import Any, Literal, get_args, get_origin

from checker.lang import source
from checker.lang.constant_flow import list_contents, read_names
from checker.lang.errors import Location
from checker.lang.held_values import list_all_held, list_attached, list_held
from checker.lang.hints import field_hints, strip_annotated
from checker.lang.introspection import own_attributes
from checker.lang.node_class import BaseNode, handled_types
from checker.lang.owners import is_generated, is_spec_module
from checker.lang.plain import record_fields
from checker.lang.shared import default_of
from checker.lang.values import Map

_TIMER_METHODS = ("set_timer", "cancel_timer", "ticks_left")

_REFLECTIVE_FUNCTIONS = (
    *("getattr", "hasattr", "setattr", "delattr", "vars", "dir", "globals", "locals", "eval"),
    *("attrgetter", "methodcaller", "getmembers", "asdict", "fields", "fields_dict"),
)

_PLAIN_ATTRIBUTES = ("__init__", "__post_init__", "__attrs_post_init__", "__class__", "__members__")
"""The special attributes that are not taken for reflection. `__members__` exposes only its own enumeration."""

Choices = Mapping[str, Sequence[Any]]
"""The values of each field of a node that has a `Literal` type, such as its role."""


Found = tuple[Any, Location | None]
"""A value, with the line that has it or with the function or class that leads to it."""


def find_reachable_strings(classes: Sequence[type[BaseNode]]) -> dict[str, Location | None]:
    """Return each string, with the line that has it or with the function or class that leads to it."""
    records = (
        each for cls in classes for kind in ("request", "message") for each in handled_types(cls, kind)
    )
    search = _Search(classes)
    pending: list[Found] = [(cls, None) for cls in (*classes, *records)]
    while pending:
        search.visit_all(pending)
        pending = search.list_module_attributes()
    strings: dict[str, Location | None] = {}
    for value, at in (*search.found.values(), *search.list_exposed_names()):
        if isinstance(value, str):
            strings.setdefault(str.__str__(value), at)
    return strings


class _Search:
    """The values that code reaches, and the names that it uses.

    Variables and attributes are matched by name alone, so a name with two meanings can only add strings.
    """

    def __init__(self, classes: Sequence[type[BaseNode]]) -> None:
        self.found: dict[int, Found] = {}  # keeps every value alive, so that no id is reused
        self._modules = {cls.__module__ for cls in classes}
        self._choices = _find_choices(classes)
        attributes = (value for cls in classes for base in cls.__mro__ for value in vars(base).values())
        self._methods = set(filter(isfunction, list_all_held(attributes)))
        self._enums: dict[str, list[EnumType]] = defaultdict(list)
        self._attributes: dict[str, Location] = {}
        self._uses: dict[
            tuple[str, str | None], Location
        ] = {}  # a name, and the attribute that is read from it
        self._reflection: Location | None = None

    def visit_all(self, roots: Sequence[Found]) -> None:
        """Find these values, and all that they lead to."""
        pending = list(roots)
        for value, at in pending:  # the list grows
            if id(value) not in self.found:
                self.found[id(value)] = value, at
                pending += self._visit(value, at)

    def list_module_attributes(self) -> list[Found]:
        """Return the new values that the code may read from a module. One function may pass a module to another."""
        modules = (vars(value) for value, _ in self.found.values() if is_spec_module(value))
        values = (
            (names[name], at) for names in modules for name, at in self._attributes.items() if name in names
        )
        return [(value, at) for value, at in values if id(value) not in self.found]

    def list_exposed_names(self) -> Iterator[Found]:
        """Yield the names that the code may use as strings, as in `Verb[request.op]` or `getattr(self, request.op)`."""
        for (name, attribute), line in self._uses.items():
            for enum in self._enums[name]:
                if attribute not in enum.__members__:
                    yield from ((key, line) for key in enum.__members__)
        reads_name = any(attribute in ("name", "_name_") for _, attribute in self._uses)
        for value, at in self.found.values():
            if reads_name and isinstance(value, Enum):  # it may be the name of any member
                yield value.name, at
            if self._reflection and (is_spec_module(value) or (isclass(value) and self._is_own(value))):
                fields = record_fields(value) if isclass(value) else None
                public = (name for name in vars(value) if not name.startswith("_"))
                yield from ((name, self._reflection) for name in (*public, *(fields or ())))

    def _is_own(self, value: Any) -> bool:
        module = _find_module(value)
        return module in self._modules or is_spec_module(sys.modules.get(module))

    def _visit(self, value: Any, at: Location | None) -> Iterator[Found]:
        """Yield the values that a value leads to directly."""
        parts = [*list_held(value), *_list_data(value)]
        named = list(vars(value).items()) if isclass(value) or ismodule(value) else []
        if not self._is_own(value):
            fields = () if isclass(value) or ismodule(value) else _list_fields(value)
            parts += *get_args(value), *filter(isfunction, fields)  # a library's descriptor holds a method
        elif isfunction(value):
            yield from self._visit_code(value)
            named = [(name, each) for name, meanings in read_names(value).items() for each in meanings]
            parts, at = [*parts, *(each for _, each in named)], source.at_function(value) or at
        elif isclass(value):
            parts, at = _list_class_parts(value, self._choices), source.at_class(value) or at
        else:
            parts += type(value), *_list_fields(value)
        for name, each in named:
            if issubclass(type(each), EnumType):
                self._enums[name].append(each)
        yield from ((part, at) for part in (*parts, *_list_unnamed_keys(value, parts, named)))

    def _visit_code(self, function: FunctionType) -> Iterator[Found]:
        """Yield the constants in a function that may meet a request, and record the names that it uses."""
        tree, file = source.code_node(function.__code__), function.__code__.co_filename
        if tree is None:
            return
        for read in source.nodes_in(tree, ast.Attribute):
            self._attributes.setdefault(read.attr, Location(file, read.lineno))
        roles = self._choices if function in self._methods else {}  # elsewhere, `self` is not the node
        nodes: list[tuple[ast.AST, str | None]] = [(tree, None)]
        for node, attribute in nodes:  # the list grows
            at = Location(file, getattr(node, "lineno", 0))
            match node:
                case ast.Constant(value):
                    yield value, at
                case ast.Attribute(attr=name):
                    yield self._choices.get(name), at
            if not self._reflection and _is_reflection(node):
                self._reflection = at
            self._uses.setdefault((getattr(node, "id", None) or getattr(node, "attr", ""), attribute), at)
            nodes += ((child, getattr(node, "attr", None)) for child in _list_open_children(node, roles))


def _find_choices(classes: Sequence[type[BaseNode]]) -> Choices:
    choices: dict[str, list[Any]] = defaultdict(list)
    for name, hint in (item for cls in classes for item in field_hints(cls).items()):
        if get_origin(bare := strip_annotated(hint)) is Literal:
            choices[name] += get_args(bare)
    return choices


def _is_reflection(node: ast.AST) -> bool:
    """True for an expression that turns a string into a name of the program, or a name into a string."""
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return name in _REFLECTIVE_FUNCTIONS
        case ast.Attribute(attr=name):
            is_special = name.startswith("__") and name.endswith("__") and name not in _PLAIN_ATTRIBUTES
            return is_special or name in ("_asdict", "_fields")
    return False


def _list_unnamed_keys(holder: Any, parts: Sequence[Any], named: Sequence[tuple[str, Any]]) -> list[str]:
    """Return the keys of the enumerations that a value holds without a name, so that their uses cannot be seen."""
    if isfunction(holder):
        parts, named = list_attached(holder), []
    visible = {*map(id, (holder, type(holder), *get_args(holder), *(value for _, value in named)))}
    unnamed = (part for part in parts if isinstance(part, EnumType) and id(part) not in visible)
    return [key for enum in unnamed for key in enum.__members__]


def _list_data(value: Any) -> list[Any]:
    """Return the data in a container of Python or Quorate. Other objects of libraries, such as loggers, have none."""
    match value:
        case Map():
            return list(value.pairs())
        case ChainMap():
            return value.maps
        case UserDict() | UserList():
            return [value.data]
        case MappingView() | deque():
            return [*value]  # type: ignore[misc]
        case SimpleNamespace():
            return list(vars(value).values())
        case re.Pattern():
            return [value.pattern]
        case bytes():
            return [value.decode(errors="replace")]
    return list_contents(value)


def _find_module(value: Any) -> str:
    if isfunction(value):  # a library's wrapper takes `__module__` from the function that it wraps
        return str(value.__globals__.get("__name__"))
    return (value if isclass(value) else type(value)).__module__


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
    fields = record_fields(cls) or ()  # the annotations of a helper class need not be valid types
    exempt = choices if issubclass(cls, BaseNode) else ()
    defaults = (default_of(cls, name, calls=False) for name in fields if name not in exempt)
    attributes = (
        value
        for name, value in own_attributes(cls).items()
        if (_is_written(value) if isfunction(value) else not name.endswith("__"))
        and name not in ("_fields", "_field_defaults", *fields)
    )
    constants = (value for _, value in vars(cls).get("__quorate_constants__", {}).values())
    return [*cls.__bases__, *defaults, *constants, *attributes]


def _is_written(method: FunctionType) -> bool:
    """False for a method that a class decorator or `NamedTuple` has added."""
    return not is_generated(method) and _find_module(method) != "collections"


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
