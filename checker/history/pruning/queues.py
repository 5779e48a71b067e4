"""Prunes an order that enqueues a value too soon: a value that must be dequeued before it is not yet enqueued.

That holds in real time alone, and where every value is put in once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from math import inf
from typing import Any

from checker.history.objects import State
from checker.history.operations import Operation, same


class QueuePruning:
    """When each value comes out: the later it may go in."""

    def __init__(self, bound: Sequence[Operation], free: Sequence[Operation]) -> None:
        into = Counter(same(each.value) for each in (*bound, *free) if each.f == "enqueue")
        out = {same(each.result): each for each in bound if each.f == "dequeue" and each.result is not None}
        taken = min((each.called for each in free if each.f == "dequeue"), default=inf)
        self.useful = max(into.values(), default=0) == 1
        # From when on a value may come out: never, if nobody took it, and nobody can have.
        self._from = [taken] * len(bound)
        self._from_free = [
            dequeue.called if each.f == "enqueue" and (dequeue := out.get(same(each.value))) else -inf
            for each in free
        ]
        self._free_deadlines = [
            (dequeue.until, place)
            for place, each in enumerate(free)
            if each.f == "enqueue" and (dequeue := out.get(same(each.value)))
        ]
        deadlines: list[tuple[float, int]] = []
        for place, each in enumerate(bound):
            if each.f == "enqueue" and same(each.value) in out:
                dequeue = out[same(each.value)]
                self._from[place] = dequeue.called
                deadlines.append((dequeue.until, place))
            elif each.f == "dequeue":
                self._from[place] = -inf
                if each.result is None:  # it was empty, so what comes out later went in later
                    deadlines.append((each.until, place))
        self._deadlines = sorted(deadlines)
        self._skip = self._all_before(len(bound))

    def _all_before(self, count: int) -> list[int]:
        """For each place how many deadlines in front belong to operations before it."""
        skip, at = [], 0
        for place in range(count + 1):
            while at < len(self._deadlines) and self._deadlines[at][1] < place:
                at += 1
            skip.append(at)
        return skip

    def missed(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """Whether something that is not in order yet has to be over before this value comes out."""
        return self._early(order, done, self._from[place], place, -1)

    def missed_free(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """The same for a free operation."""
        return self._early(order, done, self._from_free[place], -1, place)

    def _early(self, order: Any, done: Any, begins: float, place: int, free_place: int) -> bool:
        for until, other in self._free_deadlines:
            if until < begins and other != free_place and not order.has_free(done, other):
                return True
        for until, other in self._deadlines[self._skip[done[0]] :]:
            if until >= begins:
                return False
            if other != place and not order.has(done, other):
                return True
        return False
