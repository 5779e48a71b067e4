"""The classes of a model's values: records and Enums, and what in them has no effect."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Any

import attrs

from checker.lang.introspection import own_annotations
from checker.lang.reading import is_of_spec
from checker.lang.type_parts import all_parts
from checker.lang.types import EnumType, FiniteType, RecordType

_SHOWN = "shown_as"
"""An attribute that reports look for."""


def classes_of(kinds: Iterable[FiniteType]) -> dict[type[Any], None]:
    """The classes of records and Enums in some types, also deep inside, in the order in which they appear."""
    return {kind.cls: None for kind in all_parts(*kinds) if isinstance(kind, RecordType | EnumType)}


def value_notes(classes: Iterable[type[Any]]) -> Iterator[str]:
    """A note for each part of these classes that looks like more than it is."""
    for cls in classes:
        if not is_of_spec(cls):
            continue
        yield from _aliases(cls) if issubclass(cls, Enum) else _no_fields(cls)


def _aliases(cls: type[Enum]) -> Iterator[str]:
    """Members of an Enum with the value of an earlier one: Python takes both names for one member."""
    for name, member in cls.__members__.items():
        if name != member.name:
            yield (
                f"`{cls.__name__}.{name}` and `{cls.__name__}.{member.name}` are one member, since both have the "
                f"value {member.value!r}: give each a value of its own"
            )


def _no_fields(cls: type[Any]) -> Iterator[str]:
    """Values in the body of a record that have no type, so that no state holds them."""
    fields = {one.name for one in attrs.fields(cls)}
    for owner in cls.__mro__:
        if not is_of_spec(owner):
            continue
        for name, value in vars(owner).items():
            typed = name in fields or name in own_annotations(owner) or name == _SHOWN
            constant = name.startswith("_") or name.isupper() or callable(value) or hasattr(value, "__get__")
            if not typed and not constant:
                yield (
                    f"`{name}` of `{owner.__name__}` has no type, so it is no field and always {value!r}: write "
                    f"{name}: ... = {value!r}, or {name}: ClassVar[...] if that is meant"
                )
