"""Causal consistency of reads and writes, by bad patterns (Bouajjani, Enea, Guerraoui and Hamza 2017, section 5: CC).

An operation happened before another if the same process called it earlier, or if the other read what it wrote, and so
on.  A history is causally consistent exactly if none of four things happened: a value was read that nobody wrote; an
operation happened before itself; a first value was read after a write was known; a value was read after it was known to be
overwritten.

That is exact where it is clear which write a read saw.  Where several wrote the same value, each choice is tried: the
history is consistent exactly if one of them has no bad pattern.

A compare-and-swap reads and writes.  One that failed, or got no answer, is taken for less than it is; so with them a bad
pattern is still bad, but to find none proves nothing.
"""

from __future__ import annotations

import itertools
from bisect import bisect_left
from collections import defaultdict, deque
from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from attrs import frozen

from checker.history.budget import Meter
from checker.history.objects.registers import denied, seen, written
from checker.history.operations import Operation, same
from checker.history.wording import label, named, text

ABLE = ("read", "write", "get", "put", "delete")
"""Operations that either read or write."""

Sources = Mapping[int, int | None]
"""For a read the write that it saw; None is the beginning."""


@frozen
class BadPattern:
    """Operations that cannot be, and why."""

    operations: tuple[Operation, ...]
    why: tuple[str, ...]


def bad_pattern(
    bound: Sequence[Operation], free: Sequence[Operation], initial: Mapping[Hashable, Any], meter: Meter
) -> BadPattern | None:
    """What makes a history inconsistent, or None; RanOut if there are too many choices.

    `initial` has the first value of each key.
    """
    operations = [*bound, *(each for each in free if written(each))]
    options = _options(operations, len(bound), initial)
    for read, writes in options.items():
        if not writes:
            why = f"nobody wrote {_value(operations[read])}, and it was not there at the beginning"
            return BadPattern((operations[read],), (why,))
    clear = {read: writes[0] for read, writes in options.items() if len(writes) == 1}
    found = _Past(operations, len(bound), clear, meter).bad()
    if found is not None or len(clear) == len(options):
        return found
    likely = {read: writes[0] for read, writes in options.items()}
    found = _Past(operations, len(bound), likely, meter).bad()
    return found and _any_choice(operations, len(bound), clear, options, meter)


def _any_choice(
    operations: Sequence[Operation],
    bound: int,
    clear: Sources,
    options: Mapping[int, Sequence[int | None]],
    meter: Meter,
) -> BadPattern | None:
    """None if some choice of writes has no bad pattern; otherwise that none has."""
    open_reads = [read for read in options if read not in clear]
    waiting: list[dict[int, int | None]] = [dict(clear)]
    while waiting:
        chosen = waiting.pop()
        meter.look()
        if _Past(operations, bound, chosen, meter).bad() is not None:
            continue
        left = next((read for read in open_reads if read not in chosen), None)
        if left is None:
            return None
        waiting += [{**chosen, left: write} for write in reversed(options[left])]
    why = "whichever of the writes of the same value each read saw, one of them had been overwritten"
    return BadPattern(tuple(operations[:bound]), (why,))


def _options(
    operations: Sequence[Operation], bound: int, initial: Mapping[Hashable, Any]
) -> dict[int, list[int | None]]:
    """For each read the writes that it may have seen, the latest before its return in front."""
    writes: defaultdict[Any, list[int]] = defaultdict(list)
    for place, each in enumerate(operations):
        for value in written(each):
            writes[same(each.key), value].append(place)
    found: dict[int, list[int | None]] = {}
    for place, each in enumerate(operations[:bound]):
        for value in () if denied(each) else seen(each):
            key = same(each.key)
            able = sorted(
                (one for one in writes[key, value] if one != place),
                key=lambda one: (operations[one].called > each.until, -operations[one].called),
            )
            found[place] = [*able, *([None] if value == same(initial.get(key)) else [])]
    return found


def _value(read: Operation) -> str:
    """The value that an operation saw."""
    return text(read.value[0] if read.f == "cas" else read.result)


class _Past:
    """What happened before each operation, for a choice of writes: how many operations of each process."""

    def __init__(self, operations: Sequence[Operation], bound: int, sources: Sources, meter: Meter) -> None:
        self.operations = operations
        self.sources = sources
        self.meter = meter
        chains: defaultdict[Any, list[int]] = defaultdict(list)
        for place in sorted(range(bound), key=lambda place: operations[place].called):
            chains[operations[place].process].append(place)
        # A free write that was seen comes after what its process did before it, and before nothing of it.
        late = sorted({write for write in sources.values() if write is not None and write >= bound})
        self.chains = [*chains.values(), *([place] for place in late)]
        self.where = {
            place: (number, step)
            for number, chain in enumerate(self.chains)
            for step, place in enumerate(chain)
        }
        self.next: defaultdict[int, list[int]] = defaultdict(list)
        for chain in self.chains:
            for one, other in itertools.pairwise(chain):
                self.next[one].append(other)
        for write in late:
            mine = chains.get(operations[write].process, ())
            before = [one for one in mine if operations[one].called < operations[write].called]
            if before:
                self.next[before[-1]].append(write)
        for read, source in sources.items():
            if source is not None:
                self.next[source].append(read)
        self.clocks: dict[int, list[int]] = {}

    def bad(self) -> BadPattern | None:
        """The first bad pattern."""
        if (circle := self._count()) is not None:
            return circle
        writes: defaultdict[Any, list[int]] = defaultdict(list)
        for number, chain in enumerate(self.chains):
            for step, place in enumerate(chain):
                if written(self.operations[place]):
                    writes[same(self.operations[place].key), number].append(step)
        for read, write in self.sources.items():
            for number, known in enumerate(self.clocks[read]):
                steps = writes.get((same(self.operations[read].key), number), ())
                last = bisect_left(steps, known) - 1
                if last >= 0 and self._after(write, other := self.chains[number][steps[last]]):
                    return self._overwritten(write, other, read)
        return None

    def _after(self, write: int | None, other: int) -> bool:
        """Whether a write was known when another one was called."""
        if write is None:
            return True
        number, step = self.where[write]
        return other != write and self.clocks[other][number] > step

    def _count(self) -> BadPattern | None:
        """Fill in the clocks; an operation that happened before itself, if there is one."""
        missing = dict.fromkeys(self.where, 0)
        for followers in self.next.values():
            for place in followers:
                missing[place] += 1
        ready = [place for place, count in missing.items() if not count]
        self.clocks = {place: [0] * len(self.chains) for place in self.where}
        while ready:
            place = ready.pop()
            self.meter.tick()
            number, step = self.where[place]
            clock = list(self.clocks[place])
            clock[number] = max(clock[number], step + 1)
            for later in self.next[place]:
                self.clocks[later] = list(map(max, self.clocks[later], clock))
                missing[later] -= 1
                if not missing[later]:
                    ready.append(later)
        stuck = [place for place, count in missing.items() if count]
        return self._circle(stuck) if stuck else None

    def _circle(self, stuck: Sequence[int]) -> BadPattern:
        """The operations of a circle: each stuck operation waits for another, until an operation repeats."""
        left = set(stuck)
        waits_for = {later: place for place in stuck for later in self.next[place] if later in left}
        place, met = stuck[0], set()
        while place not in met:
            met.add(place)
            place = waits_for[place]
        path = self._path(place, place)
        return BadPattern(self._all(path), ("these happened before themselves:", *self._told(path)))

    def _overwritten(self, write: int | None, other: int, read: int) -> BadPattern:
        first = [] if write is None else self._path(write, other)
        second = self._path(other, read)
        value = _value(self.operations[read])
        head = f"{named(self.operations[read])} came after {named(self.operations[other])}, which replaced {value}:"
        return BadPattern(self._all([*first, *second]), (head, *self._told(first), *self._told(second)))

    def _all(self, path: Sequence[int]) -> tuple[Operation, ...]:
        there = [self.operations[place] for place in set(path)]
        return tuple(sorted(there, key=lambda each: each.called))

    def _path(self, start: int, end: int) -> list[int]:
        """The shortest way from one to another along what happened before; a process counts as one step."""
        before: dict[int, int] = {}
        waiting = deque([start])
        reached = [len(chain) for chain in self.chains]
        while waiting:
            place = waiting.popleft()
            number, step = self.where[place]
            same_process = self.chains[number][step + 1 : reached[number]]
            reached[number] = min(reached[number], step + 1)
            for later in (*same_process, *self.next[place]):
                if later not in before:
                    before[later] = place
                    waiting.append(later)
                if later == end:
                    path = [end]
                    while (end := before[end]) != start:
                        path.append(end)
                    return [start, *reversed(path)]
        return []

    def _told(self, path: Sequence[int]) -> list[str]:
        told = []
        for one, other in itertools.pairwise(path):
            first, second = self.operations[one], self.operations[other]
            if self.sources.get(other, other) == one:
                told.append(f"  {named(second)} saw {named(first)}")
            else:
                told.append(f"  {named(first)} came before its `{label(second)}`")
        return told
