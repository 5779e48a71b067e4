"""Finds the code of a model and the names that this code reads, to tell used methods from forgotten methods."""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Callable, Iterator
from functools import lru_cache, wraps
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, TypeVar

from checker.lang.introspection import own_attributes
from checker.lang.model import Choice
from checker.lang.wrappers import inside

T = TypeVar("T")

_OURS = "checker."
_PYTHON = ("builtins", "typing", "abc", "enum")


def for_each_class(function: Callable[[type[Any]], T]) -> Callable[[type[Any]], T]:
    """The same function, asked once for each class."""
    known: dict[type[Any], T] = {}

    @wraps(function)
    def once(cls: type[Any]) -> T:
        if cls not in known:
            known[cls] = function(cls)
        return known[cls]

    return once


def is_of_spec(cls: type[Any]) -> bool:
    """Whether somebody wrote a class in a spec: no class of the language or of Python."""
    return not cls.__module__.startswith(_OURS) and cls.__module__ not in _PYTHON


def spec_classes(cls: type[Any]) -> tuple[type[Any], ...]:
    """The classes that a model is made of, itself first, without those of the language."""
    return tuple(owner for owner in cls.__mro__ if is_of_spec(owner))


def modules_of(cls: type[Any]) -> tuple[ModuleType, ...]:
    """The modules in which these classes are, that of the model first."""
    names = dict.fromkeys(owner.__module__ for owner in spec_classes(cls))
    return tuple(sys.modules[name] for name in names if name in sys.modules)


def names_in(code: CodeType) -> Iterator[str]:
    """Every name that a function looks up, in itself and in what it defines."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from names_in(constant)


def methods_in(cls: type[Any]) -> dict[str, FunctionType]:
    """The functions that a class itself defines, also those in wrappers; none that attrs has written."""
    found = {
        name: inspect.unwrap(inside(value))
        for name, value in own_attributes(cls).items()
        if callable(inside(value))
    }
    return {
        name: value
        for name, value in found.items()
        if isinstance(value, FunctionType) and not value.__code__.co_filename.startswith("<attrs")
    }


@for_each_class
def names_read(cls: type[Any]) -> frozenset[str]:
    """Every name that the code around a model reads: its own methods, and functions and classes beside them.

    Other models of a module count only where they share a base with this one: a base may have a method that
    another variant calls.
    """
    own = set(spec_classes(cls))
    found: set[str] = set()
    for function in _functions_around(cls, own):
        found |= names_read_by(function)
    return frozenset(found)


@lru_cache(maxsize=20_000)
def names_read_by(function: FunctionType) -> frozenset[str]:
    """What the code of a function names, and the methods that its parameters range over."""
    domains = (domain.__name__ for domain in domains_of(function))
    return frozenset((*names_in(function.__code__), *domains))


def domains_of(function: FunctionType) -> list[FunctionType]:
    """The functions that compute what the parameters of an action range over."""
    chosen = [one.domain for one in function.__defaults__ or () if isinstance(one, Choice)]
    return [domain for domain in chosen if isinstance(domain, FunctionType)]


def _functions_around(cls: type[Any], own: set[type[Any]]) -> Iterator[FunctionType]:
    for owner in own:
        yield from methods_in(owner).values()
    for module in modules_of(cls):
        for value in list(vars(module).values()):
            if getattr(value, "__module__", None) != module.__name__:
                continue
            if isinstance(value, type):
                related = not own.isdisjoint(value.__mro__) or not is_model(value)
                yield from methods_in(value).values() if related and value not in own else ()
            elif isinstance(inspect.unwrap(inside(value)) if callable(value) else None, FunctionType):
                yield inspect.unwrap(inside(value))


def is_model(cls: type[Any]) -> bool:
    """Whether a class is a model or a node protocol, whose methods only it and what derives from it call."""
    return any(base.__module__ == "checker.lang.model" for base in cls.__mro__)


def read_beside(cls: type[Any], name: str) -> bool:
    """Whether another file in the folder of a class reads an attribute of that name, or imports the name.

    A base in a file of its own serves models of other files, which need not be loaded.
    """
    file = getattr(sys.modules.get(cls.__module__), "__file__", None)
    if file is None:
        return False
    others = (other for other in Path(file).parent.glob("*.py") if other != Path(file))
    return any(
        re.search(rf"(\.|import .*){name}\b", other.read_text(encoding="utf-8", errors="replace"))
        for other in others
    )
