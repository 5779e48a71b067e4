"""Which constants of a model are assumptions: those marked `Relaxed`, with what that mark says."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, TypeVar, cast

import attrs
from attrs import frozen

from checker.lang.bounds import Relaxed
from checker.lang.hints import field_hints
from checker.lang.introspection import own_annotations
from checker.lang.model import Model

M = TypeVar("M")


@frozen
class Marked:
    """A constant that is an assumption: its value without the assumption, and which way is worse."""

    value: Any
    words: str
    along: str
    falls: bool

    def is_relaxed(self, value: Any) -> bool:
        """Whether a value is at least as bad as the one without the assumption."""
        if isinstance(self.value, bool):
            return bool(value) == self.value
        return bool(value <= self.value) if self.falls else bool(value >= self.value)


def marks_of_constants(cls: type[Model[Any]], kind: type[M]) -> Iterator[tuple[type[Any], str, M]]:
    """The marks of one kind, each with its class and the constant; those of derived classes come last."""
    for owner in reversed(cls.__mro__):
        if not own_annotations(owner) or not issubclass(owner, Model):
            continue
        for name, hint in field_hints(owner).items():
            for mark in getattr(hint, "__metadata__", ()):
                if isinstance(mark, kind):
                    yield owner, name, mark


def relaxed_constants(cls: type[Model[Any]]) -> dict[str, Marked]:
    """The constants that are assumptions; a class that gives another default need not mark it again.

    Smaller numbers are worse where the default of the class that has the mark is above the mark's value.
    """
    found: dict[str, Marked] = {}
    for owner, name, mark in marks_of_constants(cls, Relaxed):
        default = attrs.fields_dict(cast(Any, owner))[name].default
        falls = isinstance(default, int) and default > mark.value
        found[name] = Marked(mark.value, mark.words, mark.along, falls)
    return found
