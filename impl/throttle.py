"""Long work that leaves most of the time to more urgent work.

Throttled work rests after each portion, in proportion to the time that the portion took.  So it takes the same share of a slow
machine and of a fast machine, whatever its items cost.  It runs at full speed while there is no urgent work.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

from attrs import define, frozen

T = TypeVar("T")

PORTION_S = 0.002
"""Seconds of work, at least, between two rests: timers are too coarse for shorter ones."""
LONGEST_REST_S = 0.2
"""Seconds of one rest, at most.  A portion takes long if the process was stopped meanwhile."""
SAMPLE_S = 0.25
"""Seconds, at least, over which a rate is measured."""
STALE_S = 2.0
"""Seconds after which a reading says nothing of the present rate."""


@frozen
class Throttle:
    """Limits work to a share of the time, as long as `applies` says so."""

    share: float
    applies: Callable[[], bool]

    def rest_s(self, worked_s: float) -> float:
        """For how many seconds work rests after a portion of so many seconds."""
        return min(LONGEST_REST_S, worked_s / self.share - worked_s) if self.applies() else 0.0

    def slowly(self, items: Iterable[T]) -> Iterator[T]:
        """The same items, with rests in between: the calling thread sleeps.  Its work is to make the items and to use them."""
        began = time.thread_time()
        for item in items:
            yield item
            if (worked_s := time.thread_time() - began) >= PORTION_S:
                time.sleep(self.rest_s(worked_s))
                began = time.thread_time()


UNTHROTTLED = Throttle(1.0, lambda: False)


@define
class Load:
    """Tells whether a counter grows by more than `limit` in a second.  It reads the counter only when it is asked."""

    counter: Callable[[], float]
    limit: float
    now: Callable[[], float] = time.monotonic
    _read: tuple[float, float] = (-math.inf, 0.0)  # when, and what
    _is_high: bool = True

    def is_high(self) -> bool:
        """Whether the counter has lately grown so fast; True until that is known."""
        now, (then, before) = self.now(), self._read
        if now - then >= SAMPLE_S:
            count = self.counter()
            self._is_high = now - then > STALE_S or count - before > self.limit * (now - then)
            self._read = now, count
        return self._is_high
