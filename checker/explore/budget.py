"""Budgets: what may be spent on a search, and the meter that says when something ran out."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from copy import copy
from math import inf
from pathlib import Path
from typing import Protocol, runtime_checkable

import psutil
from attrs import evolve, frozen

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.system import OutOfBudget

GIB = 1 << 30


@frozen
class Budget:
    """The most that a search may use; None is no limit, except that memory has a default.

    With `whole_levels` a breadth-first search that has stored its states goes on to the end of the level.  So what it
    finds does not depend on the order within a level, which differs with the engine and the number of workers.
    """

    max_states: int | None = None
    max_depth: int | None = None
    timeout_s: float | None = None
    memory_gib: float | None = None
    whole_levels: bool = False


@frozen
class Progress:
    """How far a search has come: what a live display needs; `about` says which one it is, where there are several.

    `level_done` is the part of the states at this depth that is expanded, and `detail` is more text for the progress line.
    Of `generated`, a resumed search had `generated_before` when its `seconds` began.
    """

    states: int
    generated: int
    depth: int
    queue: int
    seconds: float
    memory_bytes: int
    about: str = ""
    level_done: float | None = None
    detail: str = ""
    generated_before: int = 0


INTERRUPTED = Diagnostic(StopReason.INTERRUPTED, "interrupted")

END_OF_TRIAL = Diagnostic(StopReason.PHASE_TIME_LIMIT, "the trial is over")
"""The stop reason of a trial search, which only finds out whether a model is small."""

ProgressSink = Callable[[Progress], None]


@runtime_checkable
class Watching(Protocol):
    """A stop callback that also ends a search by force if the search runs `rest_s` seconds past its time limit."""

    rest_s: float

    def __call__(self) -> bool:
        """Whether to stop."""


class Meter:
    """Watches time, memory and interruption while a search runs.

    Memory is that of this process.  Without a limit of its own a search stops at 80 % of what was
    available when it began, so that it ends with a result and not with the process.
    """

    CHECK_EVERY_S = 0.1

    def __init__(
        self, budget: Budget, sink: ProgressSink | None = None, stopped: Callable[[], bool] | None = None
    ) -> None:
        self.budget = budget
        self.level_done: float | None = None
        self.detail: Callable[[], str] = str
        self.generated_before = 0
        self._sink = sink
        self._stopped = stopped
        self._process = psutil.Process()
        self._began = time.monotonic()
        self._next = self._began + self.CHECK_EVERY_S
        self._last = (0, 0, 0, 0)
        self._patient_until = 0.0
        self._kept_s = 0.0
        self._trial_until_s = inf
        self.limit_bytes = memory_limit(budget.memory_gib)

    def stopped(self) -> bool:
        """Whether the user asked to stop."""
        return self._stopped is not None and self._stopped()

    @property
    def seconds(self) -> float:
        """The time since the search began."""
        return time.monotonic() - self._began

    def for_trial(self, max_states: int, processor_s: float) -> Meter:
        """This meter, started when it was, for a search of so many states, and seconds of the processor.

        They do not pass while others use it, so that a busy machine finds the same as an idle one.
        """
        other = copy(self)
        other.budget = evolve(self.budget, max_states=max_states, whole_levels=False)
        other._trial_until_s = time.process_time() + processor_s
        return other

    def memory_left(self) -> int:
        """How many bytes this process may still take; at least a million, to end with a result."""
        return max(1_000_000, self.limit_bytes - int(self._process.memory_info().rss))

    def seconds_left(self) -> float | None:
        """The time until `poll` says that it is over, None for no limit."""
        timeout = self.budget.timeout_s
        if timeout is None and not self.stopped():
            return None
        left = 0.0 if timeout is None else timeout - self._kept_s - self.seconds
        left = max(left, self._patient_until - time.monotonic(), 0.0)
        return None if left == inf else left

    @contextmanager
    def patient(self, seconds: float = inf) -> Iterator[None]:
        """Let nothing end what is done within, for so many seconds, though the budget may run out."""
        before = self._patient_until
        self._patient_until = time.monotonic() + seconds
        try:
            with self.ending_within(seconds):
                yield
        finally:
            self._patient_until = before

    @contextmanager
    def ending_within(self, seconds: float) -> Iterator[None]:
        """Have the watchdog of this search end the work within, so many seconds after the budget ran out."""
        watching = self._stopped
        if not isinstance(watching, Watching):
            yield
            return
        before, watching.rest_s = watching.rest_s, seconds
        try:
            yield
        finally:
            watching.rest_s = before

    @contextmanager
    def keeping_half(self) -> Iterator[None]:
        """Spend only half of the time that is left on what is done within: what follows needs the other."""
        timeout = self.budget.timeout_s
        self._kept_s = 0.0 if timeout is None else max(0.0, timeout - self.seconds) / 2
        try:
            yield
        finally:
            self._kept_s = 0.0

    def due(self) -> bool:
        """Whether it is time to look again; cheap enough to ask for every state."""
        return time.monotonic() >= self._next

    def poll(self) -> None:
        """Look again in the middle of a step, if it is time; OutOfBudget if something ran out."""
        if self.due():
            reason = self.look(*self._last)
            if reason is not None and time.monotonic() >= self._patient_until:
                raise OutOfBudget(reason)

    def look(self, states: int, generated: int, depth: int, queue: int) -> Diagnostic | None:
        """Report progress; the reason to stop, or None to go on."""
        self._last = (states, generated, depth, queue)
        self._next = time.monotonic() + self.CHECK_EVERY_S
        memory = self._process.memory_info().rss
        if self._sink is not None:
            known = Progress(states, generated, depth, queue, self.seconds, memory)
            known = evolve(known, level_done=self.level_done, generated_before=self.generated_before)
            self._sink(evolve(known, detail=self.detail()))
        if self.stopped():
            return INTERRUPTED
        timeout = self.budget.timeout_s
        if timeout is not None and self.seconds >= timeout - self._kept_s:
            return out_of_time(timeout) if self.seconds >= timeout else out_of_half(timeout)
        if memory >= self.limit_bytes:
            return out_of_memory(self.limit_bytes)
        if time.process_time() >= self._trial_until_s:
            return END_OF_TRIAL
        return None


def out_of_states(limit: int) -> Diagnostic:
    """Return the stop reason for `max_states`."""
    return Diagnostic(StopReason.STATE_LIMIT, f"the budget of {limit} states ran out")


def out_of_depth(limit: int) -> Diagnostic:
    """Return the stop reason for `max_depth`."""
    return Diagnostic(StopReason.DEPTH_LIMIT, f"the depth budget of {limit} ran out")


def out_of_memory(limit_bytes: int) -> Diagnostic:
    """Return the stop reason for the memory limit."""
    return Diagnostic(StopReason.MEMORY_LIMIT, f"the memory budget of {limit_bytes / GIB:.2g} GiB ran out")


def out_of_time(seconds: float) -> Diagnostic:
    """Return the stop reason for the time limit."""
    return Diagnostic(StopReason.TIME_LIMIT, f"the time budget of {seconds:g} s ran out")


def out_of_half(seconds: float) -> Diagnostic:
    """Return the stop reason for a phase that may use half of the remaining time."""
    return Diagnostic(
        StopReason.TIME_LIMIT, f"half of what was left of the time budget of {seconds:g} s ran out"
    )


def memory_limit(memory_gib: float | None) -> int:
    """Return the memory limit of this process in bytes; by default, its current size plus 80 % of the available memory."""
    if memory_gib is not None:
        return int(memory_gib * GIB)
    return int(psutil.Process().memory_info().rss + 0.8 * _available())


def _available() -> int:
    """The memory that can still be had: of the machine, or of the container that this runs in."""
    available: int = psutil.virtual_memory().available
    try:
        limit = int(Path("/sys/fs/cgroup/memory.max").read_text(encoding="ascii"))
        used = int(Path("/sys/fs/cgroup/memory.current").read_text(encoding="ascii"))
    except (OSError, ValueError):
        return available
    return max(0, min(available, limit - used))
