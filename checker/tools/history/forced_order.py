"""Derive the ordering constraints of sequential consistency from reads whose writer is known.

A read follows the write that it saw, with no other write to the key in between. So a write known to precede
the read also precedes its source, and a write known to follow the source also follows the read. These rules
are applied up to a fixed point (Gibbons and Korach 1997 show that this cannot decide every history). A cycle
means that no order exists; otherwise the constraints leave the search few choices.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
from typing import Any

from attrs import frozen

from checker.engine.search.budget import Meter
from checker.tools.history.objects import SearchProblem

Clock = tuple[int, ...]
"""A vector clock: for each process, the number of its operations that must come first."""


def derive_clocks(
    problem: SearchProblem, chains: Sequence[Sequence[int]], meter: Meter
) -> list[Clock] | None:
    """Return the clock of each completed operation, or None if no order exists. `chains` has one entry per process."""
    touched = [problem.object.touches(each) for each in (*problem.completed, *problem.pending)]
    if None in touched:
        return [(0,) * len(chains)] * len(problem.completed)
    graph = _Graph([touch for touch in touched if touch], problem, chains)
    while (clocks := graph.clocks(meter)) is not None:
        edges = graph.implied_edges(clocks, meter)
        if edges is None:
            return None
        if not edges:
            return [tuple(clock[: len(chains)]) for clock in clocks[: len(problem.completed)]]
        for before, after in edges:
            graph.next[before].append(after)
    return None


@frozen
class _Read:
    """A read and its only possible writer. `source` is None for the initial value."""

    index: int
    source: int | None
    part: Any


class _Graph:
    """The known precedence between operations. Each observed pending write forms its own chain."""

    def __init__(
        self, touched: Sequence[Any], problem: SearchProblem, chains: Sequence[Sequence[int]]
    ) -> None:
        count = len(problem.completed)
        writers: defaultdict[Any, list[int | None]] = defaultdict(list)
        for part, value in enumerate(problem.object.start):
            writers[part, value].append(None)
        for index, (part, _, writes) in enumerate(touched):
            for value in writes:
                writers[part, value].append(index)
        self.reads = []
        for index, (part, needs, _) in enumerate(touched[:count]):
            for value in needs:
                sources = [earlier for earlier in writers[part, value] if earlier != index]
                if len(sources) == 1:
                    self.reads.append(_Read(index, sources[0], part))
        observed_pending = sorted(
            {read.source for read in self.reads if read.source is not None and read.source >= count}
        )
        self.chains = [*chains, *([index] for index in observed_pending)]
        self.where = {
            index: (number, step)
            for number, chain in enumerate(self.chains)
            for step, index in enumerate(chain)
        }
        """The chain of each operation, and its position there."""
        self.next: defaultdict[int, list[int]] = defaultdict(list)
        for chain in chains:
            for earlier, later in pairwise(chain):
                self.next[earlier].append(later)
        for read in self.reads:
            if read.source is not None:
                self.next[read.source].append(read.index)
        # For each state component and chain, the positions of the writes to that component.
        self.writes: defaultdict[Any, list[list[int]]] = defaultdict(lambda: [[] for _ in self.chains])
        for number, chain in enumerate(self.chains):
            for step, index in enumerate(chain):
                part, _, written = touched[index]
                if written:
                    self.writes[part][number].append(step)
        self._size = len(touched)

    def clocks(self, meter: Meter) -> list[list[int]] | None:
        """Return the vector clock of each operation, or None if the graph has a cycle."""
        missing = dict.fromkeys(self.where, 0)
        for followers in self.next.values():
            for index in followers:
                missing[index] += 1
        ready = [index for index, count in missing.items() if not count]
        clocks = [[0] * len(self.chains) for _ in range(self._size)]
        done = 0
        while ready:
            index = ready.pop()
            done += 1
            meter.tick()
            number, step = self.where[index]
            clock = list(clocks[index])
            clock[number] = step + 1
            for later in self.next[index]:
                clocks[later] = list(map(max, clocks[later], clock))
                missing[later] -= 1
                if not missing[later]:
                    ready.append(later)
        return clocks if done == len(self.where) else None

    def implied_edges(self, clocks: list[list[int]], meter: Meter) -> set[tuple[int, int]] | None:
        """Return the new edges that the reads imply, or None if an initial value was read after a write."""
        edges: set[tuple[int, int]] = set()
        for read in self.reads:
            for number, steps in enumerate(self.writes[read.part]):
                meter.tick()
                if not steps:
                    continue
                chain = self.chains[number]
                last = bisect_left(steps, clocks[read.index][number]) - 1
                if last >= 0 and (before := chain[steps[last]]) != read.source:
                    if read.source is None:
                        return None
                    if clocks[read.source][number] <= steps[last]:
                        edges.add((before, read.source))
                after = self._next_write(read, number, steps, clocks)
                if after is not None and not self._precedes(read.index, after, clocks):
                    edges.add((read.index, after))
        return edges

    def _next_write(self, read: _Read, number: int, steps: list[int], clocks: list[list[int]]) -> int | None:
        """Return the first write in chain `number` that comes after the write that `read` saw, or None.

        A write by the reading operation itself is skipped.
        """
        chain = self.chains[number]
        source = read.source
        first = (
            0
            if source is None
            else bisect_left(steps, True, key=lambda s: self._precedes(source, chain[s], clocks))
        )
        for step in steps[first : first + 2]:
            if chain[step] != read.index:
                return chain[step]
        return None

    def _precedes(self, first: int, second: int, clocks: list[list[int]]) -> bool:
        number, step = self.where[first]
        return clocks[second][number] > step
