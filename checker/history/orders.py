"""The orders that limit which operation a search may take next: real time, process order, or any order.

Each is an `Order` of a search.  What has been done is written so that a memory of it stays small: in real time as the
first operation that is not in order yet, with a bit for each later one that overlaps it and is.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Hashable, Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import accumulate, chain, pairwise
from math import inf
from operator import le
from typing import Any

from checker.history.objects import Task
from checker.history.operations import Operation

Taken = tuple[int, int, int]
"""The first that is not in order, bits of later ones by their slots, bits of free ones."""


class _Free:
    """The free operations of a task: of those alike, the first that is left comes first."""

    def __init__(self, given: Task, groups: Sequence[Hashable]) -> None:
        last: dict[Hashable, int] = {}
        self.before: list[int] = []
        for place, operation in enumerate(given.free):
            group = (groups[place], given.object.alike(operation))
            self.before.append(last.get(group, -1))
            last[group] = place

    def left(self, taken: int, upto: int, among: Sequence[int] | None) -> list[int]:
        """Those of the first `upto` that may come next; of all, or `among` some places in their order."""
        return [
            place
            for place in (range(upto) if among is None else among[: bisect_left(among, upto)])
            if not taken >> place & 1 and ((one := self.before[place]) < 0 or taken >> one & 1)
        ]


class RealTime:
    """An operation that returned before another was called comes first: linearizability."""

    in_real_time = True
    why = "the first returned before the second was called"

    def __init__(self, given: Task) -> None:
        self._given = given
        bound = given.bound
        self._free = _Free(given, [None] * len(given.free))
        self._count = len(bound)
        self._slots = _slots(bound)
        self._parts = _parts(bound)
        self._windows = _windows(bound, self._parts)
        self._calls = [each.called for each in bound]
        self._untils = [each.until for each in bound]
        calls = [each.called for each in given.free]
        self._upto = [*(bisect_right(calls, each.until) for each in bound), len(calls)]
        self.start: Taken = (0, 0, 0)

    def links(self) -> Iterator[tuple[int, int]]:
        """Each operation with those that returned before its call, but for those that others of them came after."""
        bound, free = self._given.bound, self._given.free
        latest = [*accumulate((each.called for each in bound), max, initial=-inf)]
        for place, each in chain(enumerate(bound), ((~place, each) for place, each in enumerate(free))):
            before = bisect_left(self._untils, each.called)
            first = bisect_left(self._untils, latest[before])
            yield from ((one, place) for one in range(first, before))

    def bound(self, done: Taken) -> list[int]:
        """Those that overlap the first that is not in order."""
        first, bits, _ = done
        slots = self._slots
        if self._parts:
            return self._with_parts(done)
        return [place for place in self._windows[first] if not bits >> slots[place] & 1]

    def _with_parts(self, done: Taken) -> list[int]:
        """The same where some calls have parts: of each, the first that is left."""
        found: list[int] = []
        for place in self._windows[done[0]]:
            parts = self._parts.get(place, (place,))
            left = bisect_left(parts, True, key=lambda one: not self.has(done, one))
            found += parts[left : left + 1]
        return sorted(found)

    def free(self, done: Taken, among: Sequence[int] | None = None) -> list[int]:
        """Those that were called before it returned."""
        return self._free.left(done[2], self._upto[done[0]], among)

    def after(self, done: Taken, place: int) -> Taken:
        """One more in order."""
        first, bits, free = done
        slots, count = self._slots, self._count
        bits |= 1 << slots[place]
        while first < count and bits >> slots[first] & 1:
            bits ^= 1 << slots[first]
            first += 1
        return first, bits, free

    def after_free(self, done: Taken, place: int) -> Taken:
        """One more free one."""
        return done[0], done[1], done[2] | 1 << place

    def has(self, done: Taken, place: int) -> bool:
        """Whether it is in order: those that have not been called share their slots with others."""
        first, bits, _ = done
        if place < first:
            return True
        return bool(bits >> self._slots[place] & 1) and self._calls[place] <= self._untils[first]

    def has_free(self, done: Taken, place: int) -> bool:
        """Whether a free one is."""
        return bool(done[2] >> place & 1)

    def complete(self, done: Taken) -> bool:
        """Whether there is none."""
        return done[0] == self._count


def _slots(bound: Sequence[Operation]) -> list[int]:
    """A small number for each operation that no other has that overlaps it."""
    slots = [0] * len(bound)
    unused: list[int] = []
    running: list[tuple[float, int]] = []
    for place in sorted(range(len(bound)), key=lambda place: bound[place].called):
        while running and running[0][0] < bound[place].called:
            heappush(unused, heappop(running)[1])
        slots[place] = heappop(unused) if unused else len(running)
        heappush(running, (bound[place].until, slots[place]))
    return slots


def _parts(bound: Sequence[Operation]) -> dict[int, list[int]]:
    """The operations that are parts of one call, by the first of them."""
    found: dict[Hashable, list[int]] = {}
    for place, each in enumerate(bound):
        if each.part is not None:
            found.setdefault((each.process, each.called), []).append(place)
    return {places[0]: places for places in found.values()}


def _windows(bound: Sequence[Operation], parts: Mapping[int, Sequence[int]]) -> list[list[int]]:
    """For each, itself and those that returned later and were called before it returned, by their return.

    The first part of a call stands for all of them.
    """
    windows: list[list[int]] = []
    later = {place for places in parts.values() for place in places[1:]}
    calls = sorted(set(range(len(bound))) - later, key=lambda place: bound[place].called)
    running: list[int] = []
    upto = 0
    for place, operation in enumerate(bound):
        while upto < len(calls) and bound[calls[upto]].called <= operation.until:
            running.append(calls[upto])
            upto += 1
        running = sorted(one for one in running if (parts[one][-1] if one in parts else one) >= place)
        windows.append(list(running))
    return [*windows, []]


def processes(given: Task) -> dict[int | str, list[int]]:
    """The bound operations of each process, in its order."""
    chains: dict[int | str, list[int]] = {}
    for place in sorted(range(len(given.bound)), key=lambda place: given.bound[place].called):
        chains.setdefault(given.bound[place].process, []).append(place)
    return chains


class EachProcess:
    """The operations of one process keep their order, whatever the clock says: sequential consistency.

    A free operation comes after what its process did before it.  `first` says for each operation how many of each process
    have to come first, where that is known.
    """

    in_real_time = False
    why = "their process did them in this order"

    def __init__(self, given: Task, first: Sequence[Sequence[int]] | None = None) -> None:
        chains = processes(given)
        self._first = first
        self._chains = list(chains.values())
        self._where = {
            place: (number, step)
            for number, chain in enumerate(self._chains)
            for step, place in enumerate(chain)
        }
        numbers = {process: number for number, process in enumerate(chains)}
        self._needs = [
            (
                numbers.get(each.process, -1),
                sum(given.bound[place].called < each.called for place in chains.get(each.process, ())),
            )
            for each in given.free
        ]
        self._free = _Free(given, [need if need[1] else None for need in self._needs])
        self._count = len(given.bound)
        self.start = ((0,) * len(self._chains), 0, 0)

    def links(self) -> Iterator[tuple[int, int]]:
        """Each operation with the next one of its process."""
        for each in self._chains:
            yield from pairwise(each)
        for place, (number, step) in enumerate(self._needs):
            if step:
                yield self._chains[number][step - 1], ~place

    def bound(self, done: Any) -> list[int]:
        """The next of each process."""
        steps, first = done[0], self._first
        heads = sorted(
            chain[step] for chain, step in zip(self._chains, steps, strict=True) if step < len(chain)
        )
        return heads if first is None else [one for one in heads if all(map(le, first[one], steps))]

    def free(self, done: Any, among: Sequence[int] | None = None) -> list[int]:
        """Those whose process has come that far."""
        steps = done[0]
        left = self._free.left(done[1], len(self._needs), among)
        return [place for place in left if (need := self._needs[place])[1] == 0 or steps[need[0]] >= need[1]]

    def after(self, done: Any, place: int) -> Any:
        """One more in order."""
        steps, free, count = done
        number, step = self._where[place]
        return (*steps[:number], step + 1, *steps[number + 1 :]), free, count + 1

    def after_free(self, done: Any, place: int) -> Any:
        """One more free one."""
        return done[0], done[1] | 1 << place, done[2]

    def has(self, done: Any, place: int) -> bool:
        """Whether its process has come that far."""
        number, step = self._where[place]
        return bool(done[0][number] > step)

    def has_free(self, done: Any, place: int) -> bool:
        """Whether a free one is in order."""
        return bool(done[1] >> place & 1)

    def complete(self, done: Any) -> bool:
        """Whether all are."""
        return bool(done[2] == self._count)


class AnyOrder:
    """Nothing has to come before anything else: serialisability.  Of operations alike the first comes first.

    Only the parts of one call keep their order.
    """

    in_real_time = False
    why = ""

    def __init__(self, given: Task) -> None:
        self._free = _Free(given, [None] * len(given.free))
        self._count = len(given.bound)
        self._all = (1 << self._count) - 1
        last: dict[Hashable, int] = {}
        self._before = []
        self._parts = [pair for places in _parts(given.bound).values() for pair in pairwise(places)]
        earlier = {later: one for one, later in self._parts}
        for place, each in enumerate(given.bound):
            if each.part is not None:
                self._before.append(earlier.get(place, -1))
                continue
            group = repr(
                (each.f, each.value, each.result, each.key, each.expects, each.version, _who(given, each))
            )
            self._before.append(last.get(group, -1))
            last[group] = place
        self.start = (0, 0)

    def links(self) -> Iterator[tuple[int, int]]:
        """Each part of a call with the next one."""
        return iter(self._parts)

    def bound(self, done: tuple[int, int]) -> list[int]:
        """All that are left, but for those like an earlier one."""
        taken = done[0]
        return [
            place
            for place, one in enumerate(self._before)
            if not taken >> place & 1 and (one < 0 or taken >> one & 1)
        ]

    def free(self, done: tuple[int, int], among: Sequence[int] | None = None) -> list[int]:
        """All that are left."""
        return self._free.left(done[1], len(self._free.before), among)

    def after(self, done: tuple[int, int], place: int) -> tuple[int, int]:
        """One more in order."""
        return done[0] | 1 << place, done[1]

    def after_free(self, done: tuple[int, int], place: int) -> tuple[int, int]:
        """One more free one."""
        return done[0], done[1] | 1 << place

    def has(self, done: tuple[int, int], place: int) -> bool:
        """Whether it is in order."""
        return bool(done[0] >> place & 1)

    def has_free(self, done: tuple[int, int], place: int) -> bool:
        """Whether a free one is."""
        return bool(done[1] >> place & 1)

    def complete(self, done: tuple[int, int]) -> bool:
        """Whether all are."""
        return done[0] == self._all


def _who(given: Task, operation: Operation) -> Any:
    """The process that called the operation, if that matters to the object; otherwise None."""
    return operation.process if given.object.depends_on_process else None
