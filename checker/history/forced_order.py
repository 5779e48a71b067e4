"""Derives the ordering constraints of sequential consistency, for histories in which each read has a known write.

A read comes after the write that it saw, and no other write of the key lies between them.  So another write that is known to
come before the read comes before what it saw; one that is known to come after that comes after the read.  This is
repeated until nothing new follows (Gibbons and Korach 1997 show that it cannot decide every history).  If something has
to come before itself, there is no such order; otherwise a search that keeps to what was found has few choices left.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
from typing import Any

from attrs import frozen

from checker.history.budget import Meter
from checker.history.objects import Task

Clock = tuple[int, ...]
"""For each process how many of its operations have to come first."""


def forced(given: Task, chains: Sequence[Sequence[int]], meter: Meter) -> list[Clock] | None:
    """The clock of each bound operation, or None if there is no order; `chains` are the processes."""
    touched = [given.object.touches(each) for each in (*given.bound, *given.free)]
    if None in touched:
        return [(0,) * len(chains)] * len(given.bound)
    graph = _Graph([touch for touch in touched if touch], given, chains)
    while (clocks := graph.clocks(meter)) is not None:
        news = graph.news(clocks, meter)
        if news is None:
            return None
        if not news:
            return [tuple(clock[: len(chains)]) for clock in clocks[: len(given.bound)]]
        for before, after in news:
            graph.next[before].append(after)
    return None


@frozen
class _Reads:
    """An operation that saw a value, and the only one that can have written it; None for the beginning."""

    place: int
    source: int | None
    part: Any


@frozen
class _Nodes:
    """Chains of operations, and for each operation its chain and its step there."""

    chains: list[Sequence[int]]
    where: dict[int, tuple[int, int]]


class _Graph:
    """Operations and what is known to come next; free writes that were seen have chains of their own."""

    def __init__(self, touched: Sequence[Any], given: Task, chains: Sequence[Sequence[int]]) -> None:
        count = len(given.bound)
        writers: defaultdict[Any, list[int | None]] = defaultdict(list)
        for part, value in enumerate(given.object.start):
            writers[part, value].append(None)
        for place, (part, _, gives) in enumerate(touched):
            for value in gives:
                writers[part, value].append(place)
        self.reads = []
        for place, (part, needs, _) in enumerate(touched[:count]):
            for value in needs:
                sources = [one for one in writers[part, value] if one != place]
                if len(sources) == 1:
                    self.reads.append(_Reads(place, sources[0], part))
        late = sorted(
            {each.source for each in self.reads if each.source is not None and each.source >= count}
        )
        every = [*chains, *([place] for place in late)]
        where = {
            place: (number, step) for number, chain in enumerate(every) for step, place in enumerate(chain)
        }
        self.nodes = _Nodes(every, where)
        self.next: defaultdict[int, list[int]] = defaultdict(list)
        for chain in chains:
            for one, other in pairwise(chain):
                self.next[one].append(other)
        for each in self.reads:
            if each.source is not None:
                self.next[each.source].append(each.place)
        # For each part of the state and each chain the steps that write there.
        self.writes: defaultdict[Any, list[list[int]]] = defaultdict(lambda: [[] for _ in every])
        for number, chain in enumerate(every):
            for step, place in enumerate(chain):
                if touched[place][2]:
                    self.writes[touched[place][0]][number].append(step)
        self._size = len(touched)

    def clocks(self, meter: Meter) -> list[list[int]] | None:
        """How many of each chain come before each operation; None if one comes before itself."""
        where = self.nodes.where
        missing = dict.fromkeys(where, 0)
        for followers in self.next.values():
            for place in followers:
                missing[place] += 1
        ready = [place for place, count in missing.items() if not count]
        clocks = [[0] * len(self.nodes.chains) for _ in range(self._size)]
        done = 0
        while ready:
            place = ready.pop()
            done += 1
            meter.tick()
            number, step = where[place]
            clock = list(clocks[place])
            clock[number] = step + 1
            for later in self.next[place]:
                clocks[later] = list(map(max, clocks[later], clock))
                missing[later] -= 1
                if not missing[later]:
                    ready.append(later)
        return clocks if done == len(where) else None

    def news(self, clocks: list[list[int]], meter: Meter) -> set[tuple[int, int]] | None:
        """What follows of each read; None if a first value was read after a write."""
        found: set[tuple[int, int]] = set()
        for read in self.reads:
            for number, steps in enumerate(self.writes[read.part]):
                meter.tick()
                if not steps:
                    continue
                chain = self.nodes.chains[number]
                last = bisect_left(steps, clocks[read.place][number]) - 1
                if last >= 0 and (before := chain[steps[last]]) != read.source:
                    if read.source is None:
                        return None
                    if clocks[read.source][number] <= steps[last]:
                        found.add((before, read.source))
                after = self._next_write(read, number, steps, clocks)
                if after is not None and not self._precedes(read.place, after, clocks):
                    found.add((read.place, after))
        return found

    def _next_write(self, read: _Reads, number: int, steps: list[int], clocks: list[list[int]]) -> int | None:
        """The first write of a chain that comes after the one that was seen, other than the reader's own."""
        chain = self.nodes.chains[number]
        source = read.source
        first = (
            0
            if source is None
            else bisect_left(steps, True, key=lambda s: self._precedes(source, chain[s], clocks))
        )
        for step in steps[first : first + 2]:
            if chain[step] != read.place:
                return chain[step]
        return None

    def _precedes(self, one: int, other: int, clocks: list[list[int]]) -> bool:
        number, step = self.nodes.where[one]
        return clocks[other][number] > step
