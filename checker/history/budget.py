"""What judging a history may use, and the meter that ends it when something ran out.

The general question is NP-complete, so a history may be beyond any budget.  Then the verdict is `unknown`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from math import inf

import psutil
from attrs import frozen

from checker.explore.budget import INTERRUPTED, memory_limit, out_of_memory, out_of_time


@frozen
class Budget:
    """Seconds, and memory of this process in units of 2^30 bytes; None is no limit, or 80 % of what is free.

    The seconds count from `began`, a moment of `time.monotonic`, or from when the judging begins.  `stopped` is asked
    now and then whether to stop.
    """

    seconds: float | None = 60.0
    memory_gib: float | None = None
    began: float | None = None
    stopped: Callable[[], bool] | None = None


class RanOut(Exception):
    """Something ran out before the answer was found; the text says what."""


class Meter:
    """Counts the steps of a history search, and checks time and memory periodically.

    It shares its limits and stop reasons with `checker.explore.budget.Meter`, but divides the budget among nested searches.
    """

    EVERY = 1 << 10
    """Steps between two looks; each takes some microseconds."""

    def __init__(self, budget: Budget) -> None:
        self._process = psutil.Process()
        self._began = time.monotonic()
        self._seconds = budget.seconds
        self._limit = memory_limit(budget.memory_gib)
        self._until = None if budget.seconds is None else (budget.began or self._began) + budget.seconds
        self._stopped = budget.stopped or (lambda: False)
        self._processor_until = inf
        self._steps = 0
        self._last: int | None = None

    @property
    def seconds(self) -> float:
        """How long it has taken so far."""
        return time.monotonic() - self._began

    def tick(self) -> None:
        """One more step; RanOut if it was one too many."""
        self._steps += 1
        if self._last is not None and self._steps > self._last:
            raise RanOut("the steps of this part of the search ran out")
        if self._steps % self.EVERY == 0:
            self.look()

    def look(self) -> None:
        """RanOut if time or memory ran out, or the caller stops the judging."""
        if self._stopped():
            raise RanOut(INTERRUPTED)
        if self._until is not None and time.monotonic() >= self._until:
            raise RanOut(out_of_time(self._seconds or 0))
        if time.process_time() >= self._processor_until:
            raise RanOut("the time for this part of the search ran out")
        if self._process.memory_info().rss >= self._limit:
            raise RanOut(out_of_memory(self._limit))

    @contextmanager
    def share(self, parts: float) -> Iterator[None]:
        """Within, only one of so many parts of the time that is left may be spent."""
        before = self._until
        if before is not None:
            now = time.monotonic()
            self._until = now + max(0.0, before - now) / parts
        try:
            yield
        finally:
            self._until = before

    @property
    def over(self) -> bool:
        """Whether the time is over, or the caller stops the judging."""
        late = self._until is not None and time.monotonic() >= self._until
        return late or time.process_time() >= self._processor_until or self._stopped()

    @contextmanager
    def at_most(self, seconds: float) -> Iterator[None]:
        """Within, no more than so many seconds of the processor may be spent.

        They do not pass while others use it, so that a busy machine finds the same as an idle one.
        """
        before = self._processor_until
        self._processor_until = min(before, time.process_time() + seconds)
        try:
            yield
        finally:
            self._processor_until = before

    @contextmanager
    def steps(self, most: int) -> Iterator[None]:
        """Within, only so many steps may be taken."""
        before, self._last = self._last, self._steps + most
        try:
            yield
        finally:
            self._last = before
