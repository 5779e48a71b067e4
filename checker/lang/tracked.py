"""Lists, dicts and sets that record where a handler may have changed them, so that a step costs what it touches.

Invariant: a tracked container equals its `base`, except at the keys in `touched` and, for a list, from `start` on. Its items
must be immutable, since any other could change without the container's knowledge.

Some code goes past the methods of a subclass, as `heapq` does. `checker.frontend.tracking_bypass` looks for it, and
such a node class gets Python's own containers.
"""

from collections.abc import Callable, Collection
from typing import Any

from checker.lang.thawed import class_of, present_as


class Tracked:
    """The record of a container. It is kept in slots, which `copy_value` does not copy, so a copy has no base."""

    __slots__ = ()
    base: Any
    touched: set[Any]

    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        super().__init__(*arguments, **keywords)
        self.reset(None)

    def reset(self, base: Any) -> None:
        """Declare that the container equals `base`."""
        self.base, self.touched = base, set()  # type: ignore[misc]  # subclasses have the slots

    def __reduce_ex__(self, protocol: Any) -> Any:
        cls = class_of(self)
        return cls, (cls(self),)


def _before(record: Callable[[Any], None], method: Callable[..., Any]) -> Any:
    """Return a method that calls `record` on the container first."""

    def call(self: Any, *arguments: Any, **keywords: Any) -> Any:
        record(self)
        return method(self, *arguments, **keywords)

    return call


def _touch_all(container: Any) -> None:
    container.touched.update(container)


def _shift_all(items: TrackedList) -> None:
    items.start = 0


class TrackedList(Tracked, list[Any]):
    """A list. Items from `start` on may have moved, so appending needs no record."""

    __slots__ = ("__dict__", "base", "start", "touched")

    def reset(self, base: Any) -> None:
        """See `Tracked`."""
        self.base, self.touched, self.start = base, set(), len(self)

    def _locate(self, index: Any) -> range:
        """Return the positions of an index or a slice, and raise the error that a list would."""
        if isinstance(index, slice):
            return range(len(self))[index]
        list.__getitem__(self, index)
        position = range(len(self))[index]
        return range(position, position + 1)

    def _shift(self, positions: range) -> None:
        self.start = min(self.start, positions.start if positions.step > 0 else 0)

    def __setitem__(self, index: Any, value: Any) -> None:
        positions, length = self._locate(index), len(self)
        super().__setitem__(index, value)
        if len(self) == length:
            self.touched.update(positions)
        else:
            self._shift(positions)

    def __delitem__(self, index: Any) -> None:
        self._shift(self._locate(index))
        super().__delitem__(index)

    def pop(self, index: Any = -1, /) -> Any:
        """See `list`."""
        self._shift(self._locate(index))
        return super().pop(index)

    def insert(self, index: Any, item: Any, /) -> None:
        """See `list`."""
        self._shift(self._locate(slice(index, None)))
        super().insert(index, item)

    def remove(self, item: Any, /) -> None:
        """See `list`."""
        del self[self.index(item)]

    sort, reverse = _before(_shift_all, list.sort), _before(_shift_all, list.reverse)
    clear, __imul__ = _before(_shift_all, list.clear), _before(_shift_all, list.__imul__)


class TrackedDict(Tracked, dict[Any, Any]):
    """A dict. A key in `removed` has lost its position, even if it was added again."""

    __slots__ = ("__dict__", "base", "removed", "touched")

    def reset(self, base: Any) -> None:
        """See `Tracked`."""
        self.base, self.touched, self.removed = base, set(), set[Any]()

    def _remove(self, keys: Collection[Any]) -> None:
        self.touched.update(keys)
        self.removed.update(keys)

    def __setitem__(self, key: Any, value: Any) -> None:
        self.touched.add(key)
        super().__setitem__(key, value)

    def __delitem__(self, key: Any) -> None:
        self._remove([key])
        super().__delitem__(key)

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]  # it accepts more than `__or__`, as in `dict`
        self.update(other)
        return self

    def setdefault(self, key: Any, default: Any = None, /) -> Any:
        """See `dict`."""
        self.touched.add(key)
        return super().setdefault(key, default)

    def update(self, /, *arguments: Any, **keywords: Any) -> None:
        """See `dict`."""
        entries = dict(*arguments, **keywords)
        self.touched.update(entries)
        super().update(entries)

    def pop(self, key: Any, /, *default: Any) -> Any:
        """See `dict`."""
        self._remove([key])
        return super().pop(key, *default)

    def popitem(self) -> tuple[Any, Any]:
        """See `dict`."""
        key, value = super().popitem()
        self._remove([key])
        return key, value

    def clear(self) -> None:
        """See `dict`."""
        self._remove(self)
        super().clear()


def _touching_member(method: Callable[..., Any]) -> Any:
    def call(self: Any, member: Any, /) -> None:
        method(self, member)
        self.touched.add(frozenset(member) if isinstance(member, set) else member)

    return call


def _touching_operands(method: Any) -> Any:
    def call(self: Any, *operands: Any) -> Any:
        groups = [each if isinstance(each, Collection) else [*each] for each in operands]
        self.touched.update(*groups)
        return method(self, *groups)

    return call


class TrackedSet(Tracked, set[Any]):
    """A set."""

    __slots__ = ("__dict__", "base", "touched")

    def __repr__(self) -> str:
        return repr(set(self))

    def pop(self) -> Any:
        """See `set`."""
        self.touched.add(member := super().pop())
        return member

    add, discard, remove = map(_touching_member, (set.add, set.discard, set.remove))
    update, __ior__ = map(_touching_operands, (set.update, set.__ior__))
    difference_update, __isub__ = map(_touching_operands, (set.difference_update, set.__isub__))
    symmetric_difference_update, __ixor__ = map(
        _touching_operands, (set.symmetric_difference_update, set.__ixor__)
    )
    intersection_update = _before(_touch_all, set.intersection_update)
    clear, __iand__ = _before(_touch_all, set.clear), _before(_touch_all, set.__iand__)


TRACKED: dict[type[Any], type[Tracked]] = {list: TrackedList, dict: TrackedDict, set: TrackedSet}
"""The tracked class for each container."""

present_as({cls: base for base, cls in TRACKED.items()})
