"""Resolves inherited annotations in a class that has extended the types of its bases.

A class may give another type for a type parameter than its bases do, if that extends theirs: a record that derives
from the record, a union with more members.  What it inherits then speaks of the new type wherever it names the old
one, so the same methods work on a larger state and with more messages.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from enum import Enum
from types import FrameType
from typing import Annotated, Any, TypeVar, get_args, get_origin

import attrs

from checker.lang.hints import (
    Given,
    field_hints,
    function_hints,
    given_parameters,
    remembered,
    substitute,
    type_arguments,
)
from checker.lang.values import Sort

FORMS = "__quorate_forms__"
"""The attribute of a generic class with types that its heirs write, and that name its type parameters."""


@remembered
def meaning(cls: type[Any], owner: type[Any]) -> Given:
    """What type parameters, and types that the class has extended, stand for in the annotations of a base of it."""
    found: dict[Any, Any] = dict(type_arguments(cls, owner))
    for seen in reversed(cls.__mro__):
        for old, new in _extended(cls, seen):
            if issubclass(seen, owner) or is_larger_record(old, new):  # of such a record there are no others
                found.setdefault(old, new)
    return found


def is_larger_record(old: Any, new: Any) -> bool:
    """Whether one type is a record, and the other a record that derives from it."""
    return old != new and all(
        isinstance(one, type) and attrs.has(one) and not get_args(one) for one in (old, new)
    )


def _extended(cls: type[Any], owner: type[Any]) -> Iterator[tuple[Any, Any]]:
    """The types that a base of a class gives and the class has extended, with what it gives."""
    for generic in owner.__mro__:
        before, after = type_arguments(owner, generic), type_arguments(cls, generic)
        for parameter, old in before.items():
            if old != after[parameter] and has_a_name(old):
                yield old, after[parameter]
        for form in vars(generic).get(FORMS, ()):
            old, new = substitute(form, before), substitute(form, after)
            if old != new and not getattr(old, "__parameters__", ()):
                yield old, new


def has_a_name(hint: Any) -> bool:
    """Whether a type is the spec's own, so that an annotation that names it means this type.  A bool may be anything."""
    if isinstance(hint, type) and not get_args(hint):
        return attrs.has(hint) or issubclass(hint, Enum | Sort)
    return len(get_args(hint)) > 0 and get_origin(hint) is not Annotated


def method_hints(cls: type[Any], function: Callable[..., Any]) -> dict[str, Any]:
    """The annotations of a method as they are meant in a class that inherits it."""
    owner = next((one for one in cls.__mro__ if function in vars(one).values()), None)
    given = given_parameters(cls) if owner is None else meaning(cls, owner)
    return {name: substitute(hint, given) for name, hint in function_hints(function).items()}


@remembered
def extended_types(cls: type[Any]) -> Given:
    """The types of its bases that a class has extended, with those that it has in their place."""
    return {old: new for owner in cls.__mro__ for old, new in _extended(cls, owner)}


def speaker(cls: type[Any], frame: FrameType) -> type[Any] | None:
    """The class, of those that one is made of, whose method runs in a frame; None where a plain function does."""
    module, name = frame.f_globals.get("__name__"), frame.f_code.co_qualname
    return next(
        (one for one in cls.__mro__ if one.__module__ == module and name.startswith(f"{one.__qualname__}.")),
        None,
    )


class Meanings:
    """What types stand for in the fields of records, for one class.

    A record speaks as the class does that was the first to give it for a type parameter.  So an extension may name a
    type that it extends in records of its own.
    """

    def __init__(self, cls: type[Any]):
        self._cls = cls
        self._levels = [owner for owner in reversed(cls.__mro__) if any(True for _ in _extended(cls, owner))]
        self._known: dict[type[Any], Given] = {}

    def inside(self, record: type[Any]) -> Given:
        """What types stand for in the annotations of a record's own fields."""
        if not self._levels:
            return {}
        if record not in self._known:
            level = next((one for one in self._levels if record in records_in_type_arguments(one)), None)
            beside = next((one for one in self._levels if one.__module__ == record.__module__), None)
            speaks = level or beside
            given = meaning(self._cls, speaks) if speaks is not None else {}
            self._known[record] = {old: new for old, new in given.items() if not isinstance(old, TypeVar)}
        return self._known[record]


@remembered
def records_in_type_arguments(owner: type[Any]) -> frozenset[type[Any]]:
    """The records that a class gives for type parameters, and those in their fields."""
    found: set[type[Any]] = set()
    waiting = [hint for generic in owner.__mro__ for hint in type_arguments(owner, generic).values()]
    while waiting:
        hint = waiting.pop()
        waiting.extend(part for part in get_args(hint) if part is not Ellipsis)
        record = get_origin(hint) or hint
        if isinstance(record, type) and attrs.has(record) and record not in found:
            found.update(one for one in record.__mro__ if attrs.has(one))
            waiting.extend(field_hints(record).values())
    return frozenset(found)
