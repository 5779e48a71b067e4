"""Detects two FIFO violations of a queue without a search; two operations are enough to show each violation.

A value was put in, and nobody can have taken it out yet; but somebody found the queue empty, or took out what was put in later.
Those are two of the four patterns by which Henzinger, Sezgin and Vafeiadis (CONCUR 2013) describe all such queues; `objection` of
a queue knows the other ones.  Where neither is found, a search has to decide.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from itertools import chain
from math import inf

from checker.history.objects import UNDECIDED, Contradiction, Undecided
from checker.history.operations import Operation, same


def overtaken(
    bound: Sequence[Operation], free: Sequence[Operation], start: Iterable[Hashable]
) -> Contradiction | Undecided:
    """An enqueue, and a dequeue that missed its value although the value must have been in the queue."""
    into = Counter([*start, *(same(each.value) for each in chain(bound, free) if each.f == "enqueue")])
    taken: dict[Hashable, float] = {}
    anything = inf
    for each in chain(bound, free):
        if each.f == "dequeue" and each.result is not None:
            value = same(each.result)
            taken[value] = min(taken.get(value, inf), each.called)
        elif each.f == "dequeue" and not each.known:
            anything = min(anything, each.called)
    later = _Later(_witnesses(bound, free, into))
    for each in bound:
        if each.f != "enqueue" or into[value := same(each.value)] > 1:
            continue
        witness = later.first(each.until)
        if witness is not None and witness.until < min(anything, taken.get(value, inf)):
            return Contradiction((each, witness), by_answers=True)
    return UNDECIDED


def _witnesses(
    bound: Sequence[Operation], free: Sequence[Operation], into: Counter[Hashable]
) -> list[tuple[float, Operation]]:
    """Dequeues, each with a moment: the call of its value's enqueue, or its own call if it found the queue empty."""
    called = {same(each.value): each.called for each in chain(bound, free) if each.f == "enqueue"}
    found = []
    for each in bound:
        if each.f == "dequeue" and each.result is None:
            found.append((each.called, each))
        elif each.f == "dequeue" and into[value := same(each.result)] == 1 and value in called:
            found.append((called[value], each))
    return found


class _Later:
    """Operations by moments; asked for the first to return of those that belong to a later one."""

    def __init__(self, there: Iterable[tuple[float, Operation]]) -> None:
        ordered = sorted(there, key=lambda one: one[0])
        self._moments = [moment for moment, _ in ordered]
        self._first: list[Operation] = []
        for _, each in reversed(ordered):
            last = self._first[-1] if self._first else each
            self._first.append(each if each.until < last.until else last)
        self._first.reverse()

    def first(self, moment: float) -> Operation | None:
        """The first to return of those after this moment; None if there is none."""
        place = bisect_right(self._moments, moment)
        return self._first[place] if place < len(self._first) else None
