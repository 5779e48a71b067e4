"""A sequence that behaves as a tuple, and shares its items with those that it grew from.

A protocol says `log + (entry,)`, and a tuple copies the whole log for that.  Code that follows a long run passes
this sequence instead: appending to the longest one of a family, and taking a part, cost the same whatever the length.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Generic, SupportsIndex, TypeVar, overload

T = TypeVar("T")


class SharedTuple(Sequence[T], Generic[T]):
    """The items of a list from one place to another.  The list only ever grows, so that nobody sees a change."""

    __slots__ = ("_items", "_start", "_stop")

    def __init__(self, items: Iterable[T] = ()) -> None:
        self._items = list(items)
        self._start, self._stop = 0, len(self._items)

    @classmethod
    def _part(cls, items: list[T], start: int, stop: int) -> SharedTuple[T]:
        made = cls.__new__(cls)
        made._items, made._start, made._stop = items, start, max(start, stop)
        return made

    def __len__(self) -> int:
        return self._stop - self._start

    def __iter__(self) -> Iterator[T]:
        return (self._items[place] for place in range(self._start, self._stop))

    @overload
    def __getitem__(self, place: SupportsIndex) -> T: ...
    @overload
    def __getitem__(self, place: slice[Any, Any, Any]) -> SharedTuple[T]: ...
    def __getitem__(self, place: Any) -> Any:
        if isinstance(place, slice):
            start, stop, step = place.indices(len(self))
            if step != 1:
                return type(self)(self._items[self._start : self._stop][place])
            return self._part(self._items, self._start + start, self._start + stop)
        return self._items[self._start + range(len(self))[place]]

    def __add__(self, other: Sequence[T]) -> SharedTuple[T]:
        """The items of both; they are copied only if the list has gone on with others."""
        end = self._stop + len(other)
        known = self._items[self._stop : end]
        if known != list(other[: len(known)]):
            return type(self)([*self, *other])
        self._items.extend(other[len(known) :])
        return self._part(self._items, self._start, end)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, SharedTuple | tuple) or len(self) != len(other):
            return False
        if isinstance(other, SharedTuple):
            if self._items is other._items and self._start == other._start:
                return True
            other = other._items[other._start : other._stop]
        return self._items[self._start : self._stop] == list(other)

    def __hash__(self) -> int:
        return hash(tuple(self))

    def __repr__(self) -> str:
        return repr(tuple(self))
