"""Decides whether two functions or classes are the same code, regardless of where they are defined.

Two functions do if their syntax is the same, docstrings aside, and every name that they read stands for the same
thing.  So a method that a new version leaves as it was counts as unchanged, although Python made another object of
it; and one whose text is unchanged counts as changed if a function that it calls is another one.
"""

from __future__ import annotations

import ast
import builtins
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from copy import deepcopy
from enum import Enum
from functools import _lru_cache_wrapper
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any, get_args, get_origin

import attrs
from attrs import define, field

from checker.lang import source
from checker.lang.values import Sort
from checker.lang.wrappers import inside

ABSENT = object()
"""Stands for a name that nothing defines."""


@define
class SameCode:
    """Compares functions and classes; `known` holds what was found out, and what is being looked at."""

    known: dict[tuple[int, int], bool] = field(factory=dict)
    kept: list[Any] = field(factory=list)
    """What was compared: the identities in `known` stay theirs."""

    def functions(self, one: FunctionType, other: FunctionType) -> bool:
        """Whether two functions say the same."""
        if one is other:
            return True
        key = (id(one), id(other))
        if key not in self.known:
            self.kept += [one, other]
            self.known[key] = True  # a function that calls itself
            self.known[key] = self._functions(one, other)
        return self.known[key]

    def predicates(self, one: FunctionType, other: FunctionType) -> bool:
        """Whether two properties ask the same: the types of what they are given are those of the model."""
        return one is other or self._functions(one, other, _unannotated)

    def _functions(
        self,
        one: FunctionType,
        other: FunctionType,
        read: Callable[[ast.FunctionDef], ast.FunctionDef] = lambda node: node,
    ) -> bool:
        inner = [getattr(each, "__wrapped__", None) for each in (one, other)]
        if inner != [None, None]:  # a decorator runs something else around it
            around = [tuple(map(_content, each.__closure__ or ())) for each in (one, other)]
            return _instructions(one.__code__) == _instructions(other.__code__) and self.values(*around)
        first, second = source.function_node(one), source.function_node(other)
        if (first is None) != (second is None):
            return False
        if first is None or second is None:  # a lambda, for one
            if _instructions(one.__code__) != _instructions(other.__code__):
                return False
        elif written(read(first[1])) != written(read(second[1])):
            return False
        if not self.values(one.__defaults__, other.__defaults__):
            return False
        if not self.values(one.__kwdefaults__, other.__kwdefaults__):
            return False
        return all(self.values(_seen(one, name), _seen(other, name)) for name in names_of(one.__code__))

    def classes(self, one: type[Any], other: type[Any]) -> bool:
        """Whether two classes say the same, and stand on the same bases."""
        if one is other:
            return True
        key = (id(one), id(other))
        if key not in self.known:
            self.kept += [one, other]
            self.known[key] = True
            self.known[key] = self._classes(one, other)
        return self.known[key]

    def _classes(self, one: type[Any], other: type[Any]) -> bool:
        first, second = source.class_node(one), source.class_node(other)
        if first is None or second is None or written(first[1]) != written(second[1]):
            return False
        if len(one.__bases__) != len(other.__bases__):
            return False
        if not all(map(self.classes, one.__bases__, other.__bases__)):
            return False
        around = vars(sys.modules[one.__module__]), vars(sys.modules[other.__module__])
        if not all(self.values(*(names.get(name, ABSENT) for names in around)) for name in _read(first[1])):
            return False
        mine, theirs = dict(functions_in(one)), dict(functions_in(other))
        if mine.keys() != theirs.keys() or not all(self.functions(mine[name], theirs[name]) for name in mine):
            return False
        inner = [
            {
                name: value
                for name, value in vars(cls).items()
                if isinstance(value, type) and name != "__class__"
            }
            for cls in (one, other)
        ]
        return inner[0].keys() == inner[1].keys() and all(
            self.classes(value, inner[1][name]) for name, value in inner[0].items()
        )

    def values(self, one: Any, other: Any) -> bool:
        """Whether what a name stands for is the same in two places."""
        if one is other:
            return True
        if isinstance(one, FunctionType) and isinstance(other, FunctionType):
            return self.functions(one, other)
        if isinstance(one, _lru_cache_wrapper) and isinstance(other, _lru_cache_wrapper):
            return self.values(one.__wrapped__, other.__wrapped__)
        if isinstance(one, type) and isinstance(other, type):
            return self.classes(one, other)
        if type(one) is not type(other):
            alike = attrs.has(type(one)) or isinstance(one, Enum | Sort)
            if not (alike and self.classes(type(one), type(other))):
                return False
        if isinstance(one, ModuleType):
            return bool(one.__name__ == other.__name__ and not _is_of_spec(one))
        if isinstance(one, tuple | list):
            return len(one) == len(other) and all(map(self.values, one, other))
        if isinstance(one, dict):
            return one.keys() == other.keys() and all(self.values(one[key], other[key]) for key in one)
        if get_args(one):
            here, there = get_args(one), get_args(other)
            return self.values(get_origin(one), get_origin(other)) and self.values(here, there)
        if isinstance(one, Enum):
            return bool(one.name == other.name)
        if attrs.has(type(one)):
            return all(
                self.values(*(getattr(each, field.name) for each in (one, other)))
                for field in attrs.fields(type(one))
            )
        try:
            return bool(one == other)
        except Exception:
            return False


def _content(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return ABSENT


def _instructions(code: CodeType) -> tuple[Any, ...]:
    """What a function does, wherever it stands in its file."""
    constants = tuple(
        _instructions(one) if isinstance(one, CodeType) else (type(one), one) for one in code.co_consts
    )
    return code.co_code, constants, code.co_names, code.co_varnames, code.co_freevars


def _is_of_spec(module: ModuleType) -> bool:
    """Whether a module may be another one in another version."""
    return module.__name__.partition(".")[0] not in (*sys.stdlib_module_names, "checker", "attrs")


def _read(node: ast.ClassDef) -> Iterator[str]:
    """The names that the body of a class reads outside its functions, those in annotations that are texts too."""
    waiting: list[ast.AST] = [*node.bases, *node.keywords, *node.decorator_list, *node.body]
    while waiting:
        inner = waiting.pop()
        if isinstance(inner, ast.FunctionDef):
            continue  # compared by itself
        if isinstance(inner, ast.Name) and isinstance(inner.ctx, ast.Load):
            yield inner.id
        if isinstance(inner, ast.Constant) and isinstance(inner.value, str):
            with suppress(SyntaxError):
                waiting.append(ast.parse(inner.value, mode="eval").body)
        waiting += ast.iter_child_nodes(inner)


def written(node: ast.FunctionDef | ast.ClassDef) -> str:
    """A definition as its syntax, without the docstrings in it."""
    found = ast.parse(ast.unparse(node))
    for inner in ast.walk(found):
        if (
            isinstance(inner, ast.FunctionDef | ast.ClassDef)
            and ast.get_docstring(inner, clean=False) is not None
        ):
            inner.body = inner.body[1:] or [ast.Pass()]
    return ast.dump(found)


def _unannotated(node: ast.FunctionDef) -> ast.FunctionDef:
    """A definition without the types of its parameters and of its result."""
    found = deepcopy(node)
    found.returns = None
    for one in (*found.args.posonlyargs, *found.args.args, *found.args.kwonlyargs):
        one.annotation = None
    return found


def functions_in(cls: type[Any]) -> Iterator[tuple[str, FunctionType]]:
    """The functions that a class defines itself, those in wrappers too, without what attrs has written."""
    for name, value in vars(cls).items():
        function = inside(value)
        if isinstance(function, FunctionType) and not function.__code__.co_filename.startswith("<attrs"):
            yield name, function


def names_of(code: CodeType) -> Iterator[str]:
    """The names that a function reads outside itself, with those of the functions in it."""
    yield from (*code.co_names, *code.co_freevars)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from names_of(constant)


def _seen(function: FunctionType, name: str) -> Any:
    """What a name stands for around a function; attributes, which are names too, mostly stand for nothing."""
    free = function.__code__.co_freevars
    if name in free and function.__closure__ is not None:
        if name == "__class__":  # `super()` finds the class by it
            return None
        try:
            return function.__closure__[free.index(name)].cell_contents
        except ValueError:
            return ABSENT
    return function.__globals__.get(name, getattr(builtins, name, ABSENT))
