"""Which methods differ between two versions of a model."""

from __future__ import annotations

import sys
from enum import Enum
from typing import Any, Literal, TypeGuard

import attrs

from checker.changes.methods import Method, find_method, hands_model_on, methods_reached, steps_of
from checker.changes.same_code import SameCode
from checker.frontend.classes import functions_in
from checker.lang import source
from checker.lang.hints import function_hints
from checker.lang.marks import marked_methods
from checker.lang.model import Universe
from checker.result.difference import ChangedMethod


def changed_methods(old: type[Any], new: type[Any], same: SameCode) -> tuple[ChangedMethod, ...]:
    """The methods that steps are made of and that say something else, in the order of the new version."""
    here, there = _by_name(old), _by_name(new)
    marks = _marks(old), _marks(new)
    found = []
    for name, method in there.items():
        before = here.get(name) or find_method(old, name)
        if before is None:
            found.append(ChangedMethod(name, source.at_function(method.function), "added"))
        elif not same.values([before.function, marks[0].get(name)], [method.function, marks[1].get(name)]):
            found.append(ChangedMethod(name, source.at_function(method.function)))
    found += [
        ChangedMethod(name, source.at_function(method.function), "removed")
        for name, method in here.items()
        if name not in there and ((now := find_method(new, name)) is None or not now.is_of_language)
    ]
    return tuple(found)


def _marks(cls: type[Any]) -> dict[str, Any]:
    """The role of each marked method, and the types that its parameters range over."""
    marks = {}
    for name, (function, role) in marked_methods(cls).items():
        code, hints = function.__code__, function_hints(function)
        ranging = code.co_varnames[1 if role.kind == "initial" else 2 : code.co_argcount]
        marks[name] = [role, *map(hints.get, ranging)]
    return marks


def _by_name(cls: type[Any]) -> dict[str, Method]:
    """The methods of a version by name; where `super()` leads to another one of that name, the first counts."""
    found: dict[str, Method] = {}
    for method in steps_of(cls):
        found.setdefault(method.name, method)
    return found


def differs(old: type[Any], new: type[Any], name: str, same: SameCode) -> bool:
    """Whether a method, or anything that it leads to, is another one in the two versions.

    One that hands the model on may lead to anything.
    """
    if old is new:
        return False
    if any(map(hands_model_on, methods_reached(new, [name]))):
        return True
    here, there = (
        {(one.name, one.owner.__name__): one.function for one in methods_reached(cls, [name])}
        for cls in (old, new)
    )
    return here.keys() != there.keys() or not all(
        same.functions(function, there[key]) for key, function in here.items()
    )


def changed_records(old: type[Any], new: type[Any], same: SameCode) -> tuple[ChangedMethod, ...]:
    """The methods of records and enumerations that say something else, as `Entry.is_newer`."""
    here, there = (vars(sys.modules[cls.__module__]) for cls in (old, new))
    found: list[ChangedMethod] = []
    for name, cls in there.items():
        before = here.get(name)
        if not (_holds_values(cls) and _holds_values(before)) or same.classes(before, cls):
            continue
        mine, theirs = dict(functions_in(before)), dict(functions_in(cls))
        for method, function in theirs.items():
            if method not in mine or not same.functions(mine[method], function):
                where: Literal["changed", "added"] = "changed" if method in mine else "added"
                found.append(ChangedMethod(f"{name}.{method}", source.at_function(function), where))
        found += [
            ChangedMethod(f"{name}.{method}", source.at_function(function), "removed")
            for method, function in mine.items()
            if method not in theirs
        ]
    return tuple(found)


def _holds_values(cls: Any) -> TypeGuard[type[Any]]:
    """Whether something is a class whose members states are made of."""
    return (
        isinstance(cls, type) and not issubclass(cls, Universe) and (attrs.has(cls) or issubclass(cls, Enum))
    )
