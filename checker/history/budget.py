"""Time and memory limits for checking a history.

The problem is NP-complete in general, so a history may exceed any budget. The verdict is then `unknown`.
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
    """Limits on time, in seconds, and on this process's memory, in GiB.

    `seconds=None` means no time limit, and `memory_gib=None` means 80 % of the free memory. Time is measured
    from `began`, a `time.monotonic` reading, or else from the start of the check. `stopped` is polled, and
    cancels the check by returning True.
    """

    seconds: float | None = 60.0
    memory_gib: float | None = None
    began: float | None = None
    stopped: Callable[[], bool] | None = None


class RanOut(Exception):
    """A limit was reached before a verdict. The message names the limit."""


class Meter:
    """Counts the steps of a history search, and checks time and memory periodically.

    It shares its limits and stop reasons with `checker.explore.budget.Meter`, but divides the budget among nested searches.
    """

    EVERY = 1 << 10
    """Number of steps between limit checks, each of which takes a few microseconds."""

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
        """Elapsed time in seconds."""
        return time.monotonic() - self._began

    def tick(self) -> None:
        """Count one step. Raise RanOut if a limit is exceeded."""
        self._steps += 1
        if self._last is not None and self._steps > self._last:
            raise RanOut("the steps of this part of the search ran out")
        if self._steps % self.EVERY == 0:
            self.check_limits()

    def check_limits(self) -> None:
        """Raise RanOut if time or memory is exhausted, or the caller has cancelled the check."""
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
        """Limit the enclosed block to `1 / parts` of the remaining time."""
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
        """True if the time is up or the caller has cancelled the check."""
        late = self._until is not None and time.monotonic() >= self._until
        return late or time.process_time() >= self._processor_until or self._stopped()

    @contextmanager
    def at_most(self, seconds: float) -> Iterator[None]:
        """Limit the enclosed block to `seconds` of CPU time.

        CPU time does not pass while other processes run, so a busy machine gives the same result as an idle
        one.
        """
        before = self._processor_until
        self._processor_until = min(before, time.process_time() + seconds)
        try:
            yield
        finally:
            self._processor_until = before

    @contextmanager
    def steps(self, limit: int) -> Iterator[None]:
        """Limit the enclosed block to `limit` steps."""
        before, self._last = self._last, self._steps + limit
        try:
            yield
        finally:
            self._last = before
