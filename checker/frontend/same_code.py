"""Decides whether two functions, classes or values mean the same, regardless of where they are defined.

Two functions are the same if their syntax is, apart from docstrings and signatures' annotations, and every global,
closure variable and default that they use has the same value. Values are compared as they are at run time, so it does
not matter whether they were written in the source, computed, or loaded from a file.

`identity` answers a stricter question, within one version: it gives a hashable key to closures of the same code object.

Invariant: "same" is never a guess. Whatever cannot be inspected counts as different.
"""

from __future__ import annotations

import ast
import copyreg
import sys
from collections.abc import Mapping
from enum import Enum
from functools import _lru_cache_wrapper, cached_property
from types import (
    CodeType,
    FunctionType,
    MappingProxyType,
    MethodType,
    ModuleType,
)
from typing import Any, NewType, TypeVar, get_args, get_origin

import attrs
from attrs import define, field

from checker.frontend.bytecode import names_in
from checker.frontend.classes import declared_attributes, functions_in
from checker.frontend.definitions import definition
from checker.frontend.references import (
    MISSING,
    content,
    free_paths,
    has_hidden_inputs,
    is_mangled,
    lookup,
    member,
)
from checker.lang import source
from checker.lang.closures import SNAPSHOTS
from checker.lang.hints import field_hints, function_hints, is_alias
from checker.lang.introspection import is_plain_class
from checker.lang.model import ROLE, Universe
from checker.lang.plain import field_names
from checker.lang.shared import Each, default_of
from checker.lang.wrappers import strip_wrappers

_SCALARS = (bool, int, float, complex, str, bytes)

_FIELD_OPTIONS = (
    "name",
    "alias",
    "default",
    "converter",
    "validator",
    "eq",
    "eq_key",
    "order",
    "init",
    "kw_only",
)


@define
class SameCode:
    """Compares functions, classes and values across two versions, and caches the results.

    `counterparts` maps state classes of the second version to the classes of the first that they extend. Each
    such pair counts as one class, so the caller must compare the methods and attributes that it uses.
    """

    counterparts: Mapping[type[Any], type[Any]] = field(factory=dict)
    _answers: dict[tuple[int, int], bool] = field(factory=dict, init=False)
    _alive: list[Any] = field(factory=list, init=False)
    """Keeps the ids in `_answers` from being reused."""

    def functions(self, one: FunctionType, other: FunctionType) -> bool:
        """True if two functions compute the same."""
        return self.values(one, other)

    def classes(self, one: type[Any], other: type[Any]) -> bool:
        """True if two classes have the same definition, bases and attributes."""
        return self.values(one, other)

    def values(self, one: Any, other: Any) -> bool:
        """True if one value can replace the other."""
        if one is other:
            return True
        key = (id(one), id(other))
        if key in self._answers:
            return self._answers[key]
        self._alive += [one, other]
        earlier = len(self._answers)
        self._answers[key] = True  # assumed while the parts are compared, which may refer back to the whole
        try:
            same = self._compare(one, other)
        except Exception:  # user-defined attributes and `__reduce__` may raise anything
            same = False
        if not same:
            while len(self._answers) > earlier:  # these answers may depend on the wrong assumption
                self._answers.popitem()
            self._answers[key] = False
        return same

    def _compare(self, one: Any, other: Any) -> bool:
        if get_args(one) or get_args(other):
            return self.values((get_origin(one), *get_args(one)), (get_origin(other), *get_args(other)))
        if isinstance(one, type):
            return isinstance(other, type) and self._classes(one, other)
        if isinstance(one, Enum):
            paired = self.counterparts.get(type(other)) is type(one)
            return (paired or self.values(type(one), type(other))) and one.name == other.name
        if not self.values(type(one), type(other)):
            return False
        if isinstance(one, FunctionType):
            return self._functions(one, other)
        if type(one) in _SCALARS:
            return repr(one) == repr(other)
        if type(one) in (tuple, list):
            return len(one) == len(other) and all(map(self.values, one, other))
        return self.values(_parts(one), _parts(other))

    def _functions(self, one: FunctionType, other: FunctionType) -> bool:
        if has_hidden_inputs(one) or _body(one) != _body(other):
            return False
        if not self.values(_settings(one), _settings(other)):
            return False
        return all(
            self._same_at(lookup(one, name), lookup(other, name), path) for name, *path in free_paths(one)
        )

    def _same_at(self, one: Any, other: Any, path: list[str]) -> bool:
        """Compare only the part of two values that the code reads: for `limits.MOST`, `MOST` and not all of
        `limits`.

        If the path cannot be followed to its end, the last values reached are compared.
        """
        for name in path:
            inner = member(one, name), member(other, name)
            if inner[0] is MISSING or inner[1] is MISSING:
                break
            one, other = inner
        return self.values(one, other)

    def _classes(self, one: type[Any], other: type[Any]) -> bool:
        if self.counterparts.get(other) is one and attrs.has(one):
            old, new = _fields(one), _fields(other)
            bases = [[base.__name__ for base in cls.__mro__] for cls in (one, other)]
            return bases[0] == bases[1] and self.values(old, new[: len(old)])
        first, second = source.class_node(one), source.class_node(other)
        if first is None or second is None or _syntax(first[1]) != _syntax(second[1]):
            return False
        return self.values(_class_parts(one, first[1]), _class_parts(other, second[1]))


def _parts(value: Any) -> Any:
    """Return a list of the components that determine a value. Raises an exception if they are unknown."""
    kind = type(value)
    if kind in (dict, MappingProxyType):
        return list(value.items())
    if kind is Each:
        return [value.value, list(dict.items(value))]
    if kind in (set, frozenset):
        return sorted(value, key=repr)
    if kind is MethodType:
        return [value.__func__, value.__self__]
    if kind is property:
        return [value.fget, value.fset]
    if kind in (staticmethod, classmethod, cached_property, _lru_cache_wrapper):
        return [strip_wrappers(value)]
    if kind is TypeVar:
        return [value.__name__, value.__bound__, getattr(value, "__default__", None)]
    if kind is NewType:
        return [value.__name__, value.__supertype__]
    if is_alias(value):
        return [value.__value__]
    reduce = copyreg.dispatch_table.get(kind)
    recipe = value.__reduce_ex__(4) if reduce is None else reduce(value)
    if isinstance(value, ModuleType) or isinstance(recipe, str):
        raise TypeError("the value has no inspectable contents")
    return [*recipe[:3], *(list(items or ()) for items in recipe[3:5])]


def _settings(function: FunctionType) -> list[Any]:
    """Return a function's defaults and attributes, for comparison.

    Captured snapshots and the role (such as action) are left out. The role is treated as part of the class,
    because overrides inherit it.
    """
    attributes = {name: value for name, value in vars(function).items() if name not in (ROLE, SNAPSHOTS)}
    return [function.__defaults__, function.__kwdefaults__, attributes]


def _body(function: FunctionType) -> Any:
    """Return a function's code without positions. Decorators have already run, so they are compared by their
    results.
    """
    node = definition(function)
    if not isinstance(node, source.Definition):
        return _instructions(function.__code__)
    bare = ast.parse(ast.unparse(node)).body[0]
    assert isinstance(bare, source.Definition)
    bare.returns, bare.decorator_list = None, []
    for argument in ast.walk(bare.args):
        if isinstance(argument, ast.arg):
            argument.annotation = None
    return _syntax(bare), sorted(filter(is_mangled, names_in(function.__code__)))


def _instructions(code: CodeType) -> tuple[Any, ...]:
    constants = tuple(
        _instructions(constant) if isinstance(constant, CodeType) else repr(constant)
        for constant in code.co_consts
    )
    signature = code.co_argcount, code.co_kwonlyargcount, code.co_flags, code.co_varnames
    return code.co_code, code.co_exceptiontable, constants, code.co_names, code.co_freevars, signature


def _syntax(node: source.Definition | ast.ClassDef) -> str:
    """Return a definition without its docstrings."""
    tree = ast.parse(ast.unparse(node))
    for inner in ast.walk(tree):
        if isinstance(inner, source.Definition | ast.ClassDef) and ast.get_docstring(inner) is not None:
            inner.body = inner.body[1:] or [ast.Pass()]
    return ast.dump(tree)


def _fields(cls: type[Any]) -> list[list[Any]]:
    return [[getattr(attribute, option) for option in _FIELD_OPTIONS] for attribute in attrs.fields(cls)]


def _class_parts(cls: type[Any], node: ast.ClassDef) -> list[Any]:
    """Return everything that determines a class, apart from its syntax."""
    attributes = dict(declared_attributes(cls))
    parts: list[Any] = [type(cls), cls.__bases__, vars(cls).get("__orig_bases__"), attributes]
    if attrs.has(cls):
        parts += [_fields(cls), field_hints(cls)]
    elif is_plain_class(cls) and not issubclass(cls, Universe):
        parts += [[default_of(cls, name) for name in field_names(cls)], field_hints(cls)]
    if issubclass(cls, Enum):
        parts.append([[name, one.value, _own_vars(one)] for name, one in cls.__members__.items()])
    if issubclass(cls, Universe):  # parameters of actions range over their types
        parts += [[getattr(one, ROLE, None), function_hints(one)] for _, one in functions_in(cls)]
    parts.append(_cached_properties(cls))
    module = getattr(sys.modules.get(cls.__module__), "__dict__", {})
    header = (inner for part in (*node.decorator_list, *node.keywords) for inner in ast.walk(part))
    return [*parts, [module.get(inner.id) for inner in header if isinstance(inner, ast.Name)]]


def _own_vars(enum_member: Enum) -> dict[str, Any]:
    return {name: value for name, value in vars(enum_member).items() if not name.endswith("_")}


def _cached_properties(cls: type[Any]) -> Any:
    """Return a class's cached properties, which attrs moves into a generated `__getattr__` if it has slots."""
    generated = vars(cls).get("__getattr__")
    if not isinstance(generated, FunctionType):
        return None
    cells = map(content, generated.__closure__ or ())
    return [one for one in (*(generated.__defaults__ or ()), *cells) if one is not cls]
