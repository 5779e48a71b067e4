"""Immutable sequences that grow at their end in constant time.

A tuple is copied whenever it grows.  A leader appends to its log for each write, and keeps a long log while a new node catches up.
So the versions of a sequence share one list, and each version is a prefix of the list.

The rule it keeps: the items of a list never change, and so a prefix stays the same.  Only one thread may append.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, Generic, TypeVar

T = TypeVar("T")


class Prefix(Generic[T]):
    """The first `length` items of a list.  A prefix equals the tuple of these items, and its slices are tuples."""

    __slots__ = ("items", "length")

    def __init__(self, items: list[T], length: int) -> None:
        self.items = items
        self.length = length

    @staticmethod
    def of(items: Iterable[T]) -> Prefix[T]:
        """Some items as a prefix."""
        own = [*items]
        return Prefix(own, len(own))

    def __len__(self) -> int:
        return self.length

    def __iter__(self) -> Iterator[T]:
        return islice(self.items, self.length)

    def __getitem__(self, part: Any) -> Any:
        places = range(self.length)[part]
        if isinstance(places, int):
            return self.items[places]
        if places.step == 1:
            return tuple(self.items[places.start : places.stop])
        return tuple(self.items[place] for place in places)

    def __add__(self, more: Sequence[T]) -> Prefix[T]:
        """The list is copied only if a longer prefix of it exists already."""
        if not more:
            return self
        items = self.items if len(self.items) == self.length else self.items[: self.length]
        items += more
        return Prefix(items, len(items))

    def first(self, length: int) -> Prefix[T]:
        """The first items, up to a number, without a copy.  An empty prefix does not keep the list in memory."""
        return Prefix(self.items if length else [], min(length, self.length))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Prefix | tuple):
            return NotImplemented
        return self.length == len(other) and (share_a_list(self, other) or self[:] == other[:])

    def __hash__(self) -> int:
        return hash(self[:])

    def __repr__(self) -> str:
        return repr(self[:])


def share_a_list(one: object, other: object) -> bool:
    """Whether two values are prefixes of the same list.  Then the shorter one is the beginning of the longer one."""
    return isinstance(one, Prefix) and isinstance(other, Prefix) and one.items is other.items
