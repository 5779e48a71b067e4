"""The classes that make up a model, and the methods and attributes that each of them defines."""

import inspect
import sys
from collections.abc import Iterator
from enum import Enum
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType, ModuleType
from typing import Any

from checker.lang.introspection import own_attributes
from checker.lang.model import Choice
from checker.lang.owners import is_generated, is_user_class
from checker.lang.shared import FieldOfClass
from checker.lang.values import Sort
from checker.lang.wrappers import strip_wrappers


def user_classes(cls: type[Any]) -> tuple[type[Any], ...]:
    """Return a class and its bases in resolution order, without those of Python and Quorate."""
    return tuple(filter(is_user_class, cls.__mro__))


def modules_of(cls: type[Any]) -> tuple[ModuleType, ...]:
    """Return the modules that define `user_classes(cls)`, in the same order."""
    names = dict.fromkeys(owner.__module__ for owner in user_classes(cls))
    return tuple(sys.modules[name] for name in names if name in sys.modules)


def declared_attributes(cls: type[Any]) -> Iterator[tuple[str, Any]]:
    """Yield the methods and values that a class itself defines, excluding fields and anything Python, attrs
    or `Sort` adds.
    """
    for name, value in own_attributes(cls).items():
        function = strip_wrappers(value)
        if isinstance(function, FunctionType):
            if not is_generated(function):
                yield name, value
        elif not (
            isinstance(value, MemberDescriptorType | GetSetDescriptorType | FieldOfClass)
            or (name.startswith("__") and name.endswith("__") and name != "__match_args__")
            or (issubclass(cls, Enum) and (name in cls.__members__ or name[0] == name[-1] == "_"))
            or (issubclass(cls, Sort) and name == "_members")
            or name == "_abc_impl"
        ):
            yield name, value


def functions_in(cls: type[Any]) -> Iterator[tuple[str, FunctionType]]:
    """Yield the functions that a class itself defines, with standard wrappers stripped."""
    for name, value in declared_attributes(cls):
        if isinstance(strip_wrappers(value), FunctionType):
            yield name, strip_wrappers(value)


def unwrap(value: Any) -> FunctionType | None:
    """Return the function inside any wrappers and decorators, or None if there is none."""
    function = inspect.unwrap(strip_wrappers(value)) if callable(strip_wrappers(value)) else None
    return function if isinstance(function, FunctionType) else None


def methods_in(cls: type[Any]) -> dict[str, FunctionType]:
    """Return the methods that a class itself defines, as they were before any decorator replaced them."""
    return {name: function for name, value in declared_attributes(cls) if (function := unwrap(value))}


def domains_of(function: FunctionType) -> list[FunctionType]:
    """Return the functions that compute the domains of an action's parameters."""
    domains = [default.domain for default in function.__defaults__ or () if isinstance(default, Choice)]
    return [domain for domain in domains if isinstance(domain, FunctionType)]
