"""Presents a divided search as a whole to the code that reads its outcome, although this process holds only a part."""

from __future__ import annotations

from typing import Protocol

from attrs import frozen

from checker.explore.system import OutOfBudget
from checker.native.library import Counts, Words
from checker.native.parts.divided import Divided, Tally


class Traced(Protocol):
    """The stored states, wherever they are."""

    def trace(self, words: Words, depth: int) -> list[Words]:
        """The stored states that lead from an initial one to a state of some depth."""


@frozen
class Unreachable:
    """In place of states that were lost."""

    why: str

    def trace(self, words: Words, depth: int) -> list[Words]:
        """Raises OutOfBudget: no trace can be found."""
        raise OutOfBudget(self.why)


@frozen
class Whole:
    """What is known of a search of which only a part is in memory."""

    tally: Tally
    levels: tuple[int, ...]
    complete: int
    states: Traced


class WholeSearch(Divided):
    """A divided search that tells of all that was ever counted, once it is told that itself."""

    whole: Whole | None = None

    def counts(self) -> Counts:
        """The counts of the whole search."""
        found = super().counts()
        if self.whole is not None:
            totals = self.whole.tally.totals
            found.distinct, found.generated = totals.distinct, totals.generated
            found.depth, found.queue = len(self.whole.levels), totals.distinct - totals.expanded
        return found

    def levels(self) -> tuple[tuple[int, ...], int]:
        """How many states each depth has, and how many depths are complete."""
        return super().levels() if self.whole is None else (self.whole.levels, self.whole.complete)

    def trace(self, words: Words, depth: int, seconds: float | None = None) -> list[Words] | None:
        """The stored states that lead to a state, from memory or from disk."""
        if self.whole is None:
            return super().trace(words, depth, seconds)
        return self.whole.states.trace(words, depth)
