"""Resolves inherited annotations in a class that extends the types of its bases.

A subclass may pass a wider type argument than its bases do: a record derived from theirs, or a union with
more members. Inherited annotations that mention the old type then mean the new one, so the same methods work
with a larger state and more message types.
"""

from collections.abc import Callable, Iterator
from enum import Enum
from itertools import product
from types import FrameType
from typing import Annotated, Any, TypeVar, get_args, get_origin

from checker.lang.bounds import MENTIONED, NEEDS_IDS, SAMPLED
from checker.lang.hints import (
    Given,
    all_type_arguments,
    field_hints,
    function_hints,
    members,
    memoize,
    substitute,
    type_arguments,
)
from checker.lang.introspection import is_record_class
from checker.lang.values import Sort

FORMS = "__quorate_forms__"
"""The class attribute that lists types built from a generic class's parameters, such as `Send[N, M]`.

When a subclass extends a type argument, these types are replaced too.
"""

REPLACED = "__quorate_replaced__"
"""The class attribute that maps a generic class to the parameterised class that replaces it in all methods."""


@memoize
def substitutions_for(cls: type[Any], owner: type[Any]) -> Given:
    """Return the type replacements for annotations that `cls` inherits from its base `owner`.

    They cover both type parameters and the types that `cls` has extended.
    """
    substitutions: dict[Any, Any] = dict(type_arguments(cls, owner))
    for base in reversed(cls.__mro__):
        for old, new in _find_extensions(cls, base):
            if issubclass(base, owner) or is_larger_record(old, new):  # records are replaced everywhere
                substitutions.setdefault(old, new)
    replaced = getattr(cls, REPLACED, {})
    return {old: substitute(new, replaced) for old, new in substitutions.items()} | replaced


def is_larger_record(old: Any, new: Any) -> bool:
    """True if `old` and `new` are two different non-generic record classes."""
    return old != new and all(is_record_class(hint) and not get_args(hint) for hint in (old, new))


def _find_extensions(cls: type[Any], owner: type[Any]) -> Iterator[tuple[Any, Any]]:
    """Yield (old, new) for each type that `cls` widens, compared with its base `owner`."""
    for generic in owner.__mro__:
        before, after = type_arguments(owner, generic), type_arguments(cls, generic)
        for parameter, old in before.items():
            if old != after[parameter] and is_specific_type(old):
                yield old, after[parameter]
                new_members = members(after[parameter])
                replaced = [member for member in members(old) if member not in new_members]
                for member, new in product(replaced if len(members(old)) > 1 else (), new_members):
                    if is_larger_record(member, new) and issubclass(new, member):  # one role of several
                        yield member, new
        for form in vars(generic).get(FORMS, ()):
            old, new = substitute(form, before), substitute(form, after)
            if old != new and not getattr(old, "__parameters__", ()):
                yield old, new


def is_specific_type(hint: Any) -> bool:
    """True if a type is specific enough to be replaced wherever it occurs. A `bool`, for example, could mean
    anything.
    """
    if isinstance(hint, type) and not get_args(hint):
        return is_record_class(hint) or issubclass(hint, Enum | Sort)
    return len(get_args(hint)) > 0 and get_origin(hint) is not Annotated


def method_hints(cls: type[Any], function: Callable[..., Any]) -> dict[str, Any]:
    """Return a method's annotations as they apply in `cls`, which may have inherited it."""
    owner = next((base for base in cls.__mro__ if function in vars(base).values()), None)
    substitutions = all_type_arguments(cls) if owner is None else substitutions_for(cls, owner)
    return {name: substitute(hint, substitutions) for name, hint in function_hints(function).items()}


@memoize
def extended_types(cls: type[Any]) -> Given:
    """Map each type that `cls` has extended to the type that replaces it."""
    return {old: new for owner in cls.__mro__ for old, new in _find_extensions(cls, owner)}


def calling_class(cls: type[Any], frame: FrameType) -> type[Any] | None:
    """Return the class in the MRO of `cls` whose method is running in `frame`; None for a plain function."""
    module, name = frame.f_globals.get("__name__"), frame.f_code.co_qualname
    return next(
        (
            base
            for base in cls.__mro__
            if base.__module__ == module and name.startswith(f"{base.__qualname__}.")
        ),
        None,
    )


class RecordSubstitutions:
    """Decides which types are replaced in the fields of each record, for one model class.

    A record's annotations are read in the context of the first class that used the record in a type argument.
    This lets an extension use the original, unextended type in its own records.
    """

    def __init__(self, cls: type[Any]):
        self._cls = cls
        self.sampled = {(record, name) for record, name, _ in getattr(cls, SAMPLED, ())}
        self.strings = [value for value in getattr(cls, MENTIONED, ()) if type(value) is str]
        self.needs_ids: bool = getattr(cls, NEEDS_IDS, False)
        self._levels = [
            owner for owner in reversed(cls.__mro__) if any(True for _ in _find_extensions(cls, owner))
        ]
        self._known: dict[type[Any], Given] = {}

    def for_record(self, record: type[Any]) -> Given:
        """Return the substitutions for the fields that `record` itself declares."""
        if not self._levels:
            return {}
        if record not in self._known:
            level = next((base for base in self._levels if record in records_in_type_arguments(base)), None)
            same_module = next((base for base in self._levels if base.__module__ == record.__module__), None)
            context = level or same_module
            substitutions = substitutions_for(self._cls, context) if context is not None else {}
            self._known[record] = {
                old: new for old, new in substitutions.items() if not isinstance(old, TypeVar)
            }
        return self._known[record]


@memoize
def records_in_type_arguments(owner: type[Any]) -> frozenset[type[Any]]:
    """Return the records in a class's type arguments, including those nested in their fields."""
    records: set[type[Any]] = set()
    pending = [hint for generic in owner.__mro__ for hint in type_arguments(owner, generic).values()]
    while pending:
        hint = pending.pop()
        pending.extend(part for part in get_args(hint) if part is not Ellipsis)
        record = get_origin(hint) or hint
        if is_record_class(record) and record not in records:
            records.update(base for base in record.__mro__ if is_record_class(base))
            pending.extend(field_hints(record).values())
    return frozenset(records)
