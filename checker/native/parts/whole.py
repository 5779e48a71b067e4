"""Reports the totals of a partitioned search, although this process holds only some of its states."""

from __future__ import annotations

from typing import Protocol

from attrs import frozen

from checker.explore.system import OutOfBudget
from checker.native.library import Counts, Words
from checker.native.parts.divided import Divided, Tally


class Traced(Protocol):
    """A store of states that can rebuild traces."""

    def trace(self, words: Words, depth: int) -> list[Words]:
        """Return the stored states from an initial state to the state `words` at `depth`."""


@frozen
class Unreachable:
    """A placeholder for states that were lost."""

    why: str

    def trace(self, words: Words, depth: int) -> list[Words]:
        """Raise OutOfBudget, since no trace can be rebuilt."""
        raise OutOfBudget(self.why)


@frozen
class Whole:
    """The tally, level sizes and states of a search across all partitions."""

    tally: Tally
    levels: tuple[int, ...]
    complete: int
    states: Traced


class WholeSearch(Divided):
    """A partitioned search that reports results for all partitions once `aggregate` is set."""

    whole: Whole | None = None

    def counts(self) -> Counts:
        """Return the counts of the whole search."""
        counts = super().counts()
        if self.whole is not None:
            totals = self.whole.tally.totals
            counts.distinct, counts.generated = totals.distinct, totals.generated
            counts.depth, counts.queue = len(self.whole.levels), totals.distinct - totals.expanded
        return counts

    def levels(self) -> tuple[tuple[int, ...], int]:
        """Return the size of each BFS level, and the number of complete levels."""
        return super().levels() if self.whole is None else (self.whole.levels, self.whole.complete)

    def trace(self, words: Words, depth: int, seconds: float | None = None) -> list[Words] | None:
        """Return the path of stored states to a state, from memory or from disk."""
        if self.whole is None:
            return super().trace(words, depth, seconds)
        return self.whole.states.trace(words, depth)
