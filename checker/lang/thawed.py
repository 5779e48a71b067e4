"""The dicts and sets that a thawed state holds. They behave like Python's, and record where they are iterated.

A state has no order of keys or members. So a function that iterated is run again in other orders, and must
give the same result.
"""

from __future__ import annotations

import copy
import sys
from collections.abc import Callable, Container, Iterable, Iterator, Sized
from types import CodeType
from typing import Any

from checker.lang.plain import build, record_fields
from checker.lang.shared import Each
from checker.lang.values import Map, order

Site = tuple[CodeType, int, int]
"""Where code iterates: its code object, the instruction and the line."""

Arrange = Callable[[list[Any]], list[Any]]

OTHER_ORDERS: tuple[Arrange, ...] = (
    lambda items: items[::-1],
    lambda items: items[1:] + items[:1],
    lambda items: items[-1:] + items[:-1],
)
"""The reversal and two rotations. The rotations put each of three items in each position."""

SWAPS: tuple[Arrange, ...] = (
    lambda items: items[1::-1] + items[2:],
    lambda items: items[:-2] + items[:-3:-1],
)
"""The two remaining orders of three items."""


def rotate(steps: int, items: list[Any]) -> list[Any]:
    """Move the first `steps` items to the end."""
    return items[steps:] + items[:steps]


class Iteration:
    """The order of the dicts and sets in one call of a spec's function, and the `sites` that have read it.

    `arrange` changes the canonical order everywhere, or else `only_at` one site, or `only_in` the `parts` with
    these indices. A part is the order of one collection, which is independent of the others unless its type
    `is_tied`. `sites` has the largest number of items that each site has read, and `size` the largest that was
    read in this very order. `objects` lists the mutable objects that are being thawed. Unless it `is_watched`, the dicts and
    sets are Python's own.
    """

    def __init__(
        self,
        arrange: Arrange = list,
        only_at: Site | None = None,
        only_in: Container[int] | None = None,
        is_tied: Callable[[Any], bool] = lambda kind: True,
        *,
        is_watched: bool = True,
    ) -> None:
        self.is_watched = is_watched
        self.objects: list[Any] = []
        self.arrange: Arrange = arrange if only_in is None else list
        self.only_at = only_at
        self.sites: dict[Site, int] = {}
        self.parts: list[Iteration] = []
        self.size = 0
        self._arrange, self._only_in, self._is_tied = arrange, only_in or (), is_tied

    def split(self, kind: Any) -> Iteration:
        """Return the order for one more collection of a type."""
        if self._is_tied(kind):
            return self
        part = Iteration(self._arrange if len(self.parts) in self._only_in else self.arrange, self.only_at)
        part.sites, part.objects = self.sites, self.objects
        self.parts.append(part)
        return part

    def iterate(self, source: Sized, members: list[Any]) -> Iterator[Any]:
        """Return an iterator over the arranged members of a set."""
        return iter(members)

    def record(self, size: int) -> bool:
        """Record the code that has called a container's method, which calls this. True if it is `only_at`."""
        frame = sys._getframe(1)
        while frame.f_back is not None and frame.f_globals is globals():
            frame = frame.f_back
        site = frame.f_code, frame.f_lasti, frame.f_lineno
        self.sites[site] = max(size, self.sites.get(site, 0))
        self.size = max(size, self.size)
        return site == self.only_at


class ThawedDict(dict[Any, Any]):
    """A dict of a thawed state."""

    iteration = Iteration()

    def __deepcopy__(self, memo: dict[int, Any]) -> ThawedDict:
        result = type(self)({key: copy.deepcopy(value, memo) for key, value in dict.items(self)})
        result.iteration = self.iteration
        return result


def _reading_order(name: str) -> Callable[..., Any]:
    method = getattr(dict, name)

    def read(self: ThawedDict) -> Any:
        if len(self) > 1 and self.iteration.record(len(self)):
            return method(dict(self.iteration.arrange(list(dict.items(self)))))
        return method(self)

    return read


for _name in ("__iter__", "__reversed__", "__repr__", "keys", "values", "items", "popitem"):
    setattr(ThawedDict, _name, _reading_order(_name))


class _Members:
    """Gives a set an order that does not depend on hashes. Sets that are computed from it inherit that."""

    iteration = Iteration()

    def __iter__(self: Any) -> Iterator[Any]:
        members = sorted(members_of(self), key=order)
        if len(members) > 1 and (self.iteration.record(len(members)) or self.iteration.only_at is None):
            members = self.iteration.arrange(members)
        iteration: Iteration = self.iteration
        return iteration.iterate(self, members)

    def __repr__(self: Any) -> str:
        return "{" + ", ".join(map(repr, self)) + "}" if self else "set()"

    def __deepcopy__(self: Any, memo: dict[int, Any]) -> Any:
        return self.copy()


class ThawedSet(_Members, set[Any]):
    """A set of a thawed state."""

    def pop(self) -> Any:
        """Remove and return the first member."""
        for member in self:
            self.remove(member)
            return member
        return super().pop()


class ThawedFrozenSet(_Members, frozenset[Any]):
    """A frozenset of plain values, whose hashes may differ from run to run."""


def _deriving(name: str) -> Callable[..., Any]:
    def derive(self: Any, *others: Any) -> Any:
        members = getattr(super(_Members, self), name)(*others)
        if members is NotImplemented:
            return members
        result = type(self)(members_of(members))
        result.iteration = self.iteration
        return result

    return derive


for _name in (
    *(f"__{side}{operator}__" for operator in ("or", "and", "sub", "xor") for side in ("", "r")),
    *("copy", "union", "intersection", "difference", "symmetric_difference"),
):
    setattr(_Members, _name, _deriving(_name))


def members_of(members: Any) -> Iterable[Any]:
    """Iterate over a set or frozenset without recording it."""
    return set.__iter__(members) if isinstance(members, set) else frozenset.__iter__(members)


# -- lists, dicts and sets inside the members of a set, such as the entries of a message in flight --


class _Hashable:
    def __hash__(self) -> int:
        return 0  # any other hash would change with the contents


class _SealedList(_Hashable, list[Any]):  # type: ignore[misc]
    pass


class _SealedDict(_Hashable, ThawedDict):  # type: ignore[misc]
    pass


class _SealedSet(_Hashable, ThawedSet):  # type: ignore[misc]
    pass


def seal(value: Any) -> Any:
    """Return a copy of a value in which lists, dicts and sets are hashable."""
    cls = class_of(value)
    sealed: Any
    if cls is list or cls is tuple:
        return (_SealedList if cls is list else tuple)(map(seal, value))
    if cls is dict:
        sealed = _SealedDict({key: seal(item) for key, item in dict.items(value)})
    elif cls is set:
        sealed = _SealedSet(members_of(value))
    elif cls is Map:
        return value.map(seal)
    elif (names := record_fields(cls)) is not None:
        return build(cls, {name: seal(getattr(value, name)) for name in names})
    else:
        return value
    sealed.iteration = getattr(value, "iteration", sealed.iteration)
    return sealed


_BUILT_IN: dict[type[Any], type[Any]] = {
    Each: dict,
    ThawedDict: dict,
    ThawedSet: set,
    ThawedFrozenSet: frozenset,
    _SealedList: list,
    _SealedDict: dict,
    _SealedSet: set,
}

for _cls, _base in _BUILT_IN.items():
    _cls.__name__ = _base.__name__  # for Python's own error messages


def class_of(value: Any) -> type[Any]:
    """Return the class of a value, as its author sees it: `dict` for a `ThawedDict`, and so on."""
    cls = type(value)
    return _BUILT_IN.get(cls, cls)
