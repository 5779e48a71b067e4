"""Prunes an order that overwrites a value which a later operation must see and no remaining operation writes.

That is what makes long histories of registers short work: a write that is put in order too early is noticed at once, and
not when the read comes that misses the value.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable
from typing import Any

from attrs import field, frozen

from checker.history.objects import State
from checker.history.operations import Operation

Place = tuple[int | None, Hashable]
"""A part of a state, None for all of it, and a value there."""


@frozen
class _Value:
    """The operations that must see a value, and the bound and free operations that may write it."""

    needed: list[int] = field(factory=list)
    written: list[int] = field(factory=list)
    written_free: list[int] = field(factory=list)


class RegisterPruning:
    """The values of a task, with the operations that need and write each; for objects that define `touches`."""

    def __init__(self, thing: Any, bound: tuple[Operation, ...], free: tuple[Operation, ...]) -> None:
        self._values: defaultdict[Place, _Value] = defaultdict(_Value)
        self._parts: list[int | None] = []
        touched = [thing.touches(each) for each in bound]
        free_touched = [thing.touches(each) for each in free]
        self.useful = bool(touched) and None not in (*touched, *free_touched)
        if not self.useful:
            return
        for place, (part, needs, gives) in enumerate(touched):
            self._parts.append(part)
            for value in needs:
                self._values[part, value].needed.append(place)
            for value in gives:
                self._values[part, value].written.append(place)
        for place, (part, _, gives) in enumerate(free_touched):
            for value in gives:
                self._values[part, value].written_free.append(place)

    def missed_free(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """Free operations are taken just before one that needs them, so they end no chance too soon."""
        return False

    def missed(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """Whether a bound operation, taken now, ends the last chance to see the value that was there."""
        part = self._parts[place]
        value = state if part is None else state[part]
        if value == (new if part is None else new[part]):
            return False
        there = self._values.get((part, value))
        if there is None or all(one == place or order.has(done, one) for one in there.needed):
            return False
        return all(one != place and order.has(done, one) for one in there.written) and all(
            order.has_free(done, one) for one in there.written_free
        )
