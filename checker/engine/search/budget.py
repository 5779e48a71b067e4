"""Resource limits for a search, and the meter that enforces them."""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from copy import copy
from math import inf
from pathlib import Path
from typing import Protocol, runtime_checkable

import psutil
from attrs import evolve, frozen

from checker.engine.search.system import OutOfBudget as OutOfBudget
from checker.result.diagnostics import Diagnostic, StopReason

GIB = 1 << 30


@frozen
class Budget:
    """The resource limits of a search. None means unlimited, except that memory has a default limit.

    With `whole_levels`, a breadth-first search that reaches `max_states` finishes the current level. Its
    result then does not depend on the order within a level, which varies with the engine and the number of
    workers. Only Quorate's own follow-up searches set it, so `max_states` is then just a ceiling, and a search with
    wider caps keeps to its own lower budget. `python_states` is a further limit for the reference engine, which is
    a thousand times slower, and `max_escapes` one for the steps that generated code leaves to it.
    A native search that reaches such a limit continues with the budget that `extend` returns for the sizes of its levels.
    """

    max_states: int | None = None
    max_depth: int | None = None
    timeout_s: float | None = None
    memory_gib: float | None = None
    whole_levels: bool = False
    python_states: int | None = None
    max_escapes: int | None = None
    extend: Callable[[Sequence[int]], Budget | None] | None = None


@frozen
class Progress:
    """A snapshot of a running search, for the live display. `about` labels the search if there are several.

    `level_done` is the fraction of the current level that has been expanded, and `detail` is extra text for
    the progress line. For a resumed search, `generated_before` is the value that `generated` had when
    `seconds` started counting. While `compiling` is true, the search has not started and the counts are 0.
    While `walking` is true, `generated` counts the steps of random walks, and the other counts mean little.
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
    compiling: bool = False
    walking: bool = False


INTERRUPTED = Diagnostic(StopReason.INTERRUPTED, "interrupted")

OUT_OF_CPU_TIME = Diagnostic(StopReason.PHASE_TIME_LIMIT, "the CPU time for this phase ran out")
"""The stop reason of a trial search, or of a block under `Meter.at_most`."""

ProgressSink = Callable[[Progress], None]


@runtime_checkable
class Watching(Protocol):
    """The interface of the watchdog: a stop callback that can also abort a search.

    It aborts a search that runs `rest_s` seconds past its time limit.
    """

    rest_s: float

    def __call__(self) -> bool:
        """True if the search should stop."""


class Meter:
    """Monitors time, memory and interrupts during a search.

    Memory is measured for this process. By default a search stops at 80 % of the memory that was available at
    its start, so that it can return a result instead of being killed. Time is measured from `began`, a
    `time.monotonic` reading, or else from the creation of the meter.
    """

    CHECK_EVERY_S = 0.1
    CHECK_EVERY_TICKS = 1 << 10

    def __init__(
        self,
        budget: Budget,
        sink: ProgressSink | None = None,
        stopped: Callable[[], bool] | None = None,
        *,
        began: float | None = None,
    ) -> None:
        self.budget = budget
        self.level_done: float | None = None
        self.detail: Callable[[], str] = str
        self.generated_before = 0
        self.walking = False
        self._sink = sink
        self._stopped = stopped
        self._process = psutil.Process()
        self._began = time.monotonic() if began is None else began
        self._next = self._began + self.CHECK_EVERY_S
        self._last = (0, 0, 0, 0)
        self._patient_until = 0.0
        self._kept_s = 0.0
        self._cpu_deadline = inf
        self._steps = 0
        self._last_step = inf
        self.limit_bytes = memory_limit(budget.memory_gib)

    def stopped(self) -> bool:
        """True if the user asked to stop."""
        return self._stopped is not None and self._stopped()

    @property
    def seconds(self) -> float:
        """The time since the search began."""
        return time.monotonic() - self._began

    def with_budget(self, budget: Budget) -> Meter:
        """Return a meter with the same start time and other limits on states."""
        meter = copy(self)
        meter.budget = budget
        return meter

    def with_state_limit(self, max_states: int) -> Meter:
        """Return such a meter that stops at once after `max_states`."""
        return self.with_budget(evolve(self.budget, max_states=max_states, whole_levels=False))

    def for_trial(self, max_states: int, processor_s: float) -> Meter:
        """Return a meter for a trial search, limited to `max_states` states and `processor_s` seconds of CPU time.

        It keeps this meter's start time. CPU time is used so that a busy machine gets the same result as an
        idle one.
        """
        trial = self.with_state_limit(max_states)
        trial._cpu_deadline = time.process_time() + processor_s
        return trial

    def memory_left(self) -> int:
        """Return the number of bytes this process may still allocate; at least 1 MB, enough to build a result."""
        return max(1_000_000, self.limit_bytes - int(self._process.memory_info().rss))

    def seconds_left(self) -> float | None:
        """Return the time until `poll` raises for a timeout; None if there is no limit."""
        timeout = self.budget.timeout_s
        if timeout is None and not self.stopped():
            return None
        left = 0.0 if timeout is None else timeout - self._kept_s - self.seconds
        left = max(left, self._patient_until - time.monotonic(), 0.0)
        return None if left == inf else left

    @contextmanager
    def grace_period(self, seconds: float = inf) -> Iterator[None]:
        """Suspend budget enforcement inside the block, for at most `seconds`."""
        before = self._patient_until
        self._patient_until = time.monotonic() + seconds
        try:
            with self.ending_within(seconds):
                yield
        finally:
            self._patient_until = before

    @contextmanager
    def ending_within(self, seconds: float) -> Iterator[None]:
        """Set the watchdog's grace period to `seconds` inside the `with` block."""
        watchdog = self._stopped
        if not isinstance(watchdog, Watching):
            yield
            return
        before, watchdog.rest_s = watchdog.rest_s, seconds
        try:
            yield
        finally:
            watchdog.rest_s = before

    @contextmanager
    def share(self, parts: float) -> Iterator[None]:
        """Limit the `with` block to `1 / parts` of the remaining time, reserving the rest for later phases."""
        before, timeout = self._kept_s, self.budget.timeout_s
        if timeout is not None:
            self._kept_s += max(0.0, timeout - before - self.seconds) * (1 - 1 / parts)
        try:
            yield
        finally:
            self._kept_s = before

    @contextmanager
    def at_most(self, seconds: float) -> Iterator[None]:
        """Limit the `with` block to `seconds` of CPU time, so that a busy machine gets the same result as an idle one."""
        before = self._cpu_deadline
        self._cpu_deadline = min(before, time.process_time() + seconds)
        try:
            yield
        finally:
            self._cpu_deadline = before

    @contextmanager
    def steps(self, limit: int) -> Iterator[None]:
        """Limit the `with` block to `limit` calls of `tick`."""
        before, self._last_step = self._last_step, self._steps + limit
        try:
            yield
        finally:
            self._last_step = before

    def tick(self) -> None:
        """Count a step that is too short to read the clock for. Raises OutOfBudget if a limit was reached."""
        self._steps += 1
        if self._steps > self._last_step:
            raise OutOfBudget("the step limit for this phase was reached")
        if self._steps % self.CHECK_EVERY_TICKS == 0:
            self.check_limits()

    def check_limits(self) -> None:
        """Check the budget now. Raises OutOfBudget if a limit was reached or the user asked to stop."""
        reason = self.look(*self._last)
        if reason is not None:
            raise OutOfBudget(reason)

    @property
    def over(self) -> bool:
        """True if the time is up or the user asked to stop."""
        return self._stop_reason(memory=0) is not None

    def due(self) -> bool:
        """True if the next budget check is due. Cheap enough to call for every state."""
        return time.monotonic() >= self._next

    def poll(self) -> None:
        """Check the budget in the middle of a step, if a check is due. Raises OutOfBudget if a limit was reached."""
        if self.due():
            reason = self.look(*self._last)
            if reason is not None and time.monotonic() >= self._patient_until:
                raise OutOfBudget(reason)

    def report_compiling(self) -> None:
        """Report that the search is waiting for the C compiler."""
        if self._sink is not None:
            self._sink(Progress(0, 0, 0, 0, self.seconds, self._process.memory_info().rss, compiling=True))

    def look(self, states: int, generated: int, depth: int, queue: int) -> Diagnostic | None:
        """Report progress and check the budget. Return the stop reason, or None to continue."""
        self._last = (states, generated, depth, queue)
        self._next = time.monotonic() + self.CHECK_EVERY_S
        memory = self._process.memory_info().rss
        if self._sink is not None:
            progress = Progress(states, generated, depth, queue, self.seconds, memory, walking=self.walking)
            progress = evolve(progress, level_done=self.level_done, generated_before=self.generated_before)
            self._sink(evolve(progress, detail=self.detail()))
        return self._stop_reason(memory)

    def _stop_reason(self, memory: int) -> Diagnostic | None:
        if self.stopped():
            return INTERRUPTED
        timeout = self.budget.timeout_s
        if timeout is not None and self.seconds >= timeout - self._kept_s:
            return out_of_time(timeout) if self.seconds >= timeout else out_of_share(timeout)
        if memory >= self.limit_bytes:
            return out_of_memory(self.limit_bytes)
        if time.process_time() >= self._cpu_deadline:
            return OUT_OF_CPU_TIME
        return None


def label_progress(sink: ProgressSink | None, about: str) -> ProgressSink | None:
    """Return a sink that passes progress on with a label before its own, or None if there is no sink."""

    def label(progress: Progress) -> Progress:
        return evolve(progress, about=f"{about}: {progress.about}" if progress.about else about)

    return None if sink is None else lambda progress: sink(label(progress))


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


def out_of_share(seconds: float) -> Diagnostic:
    """Return the stop reason for a phase that may use only a share of the remaining time."""
    return Diagnostic(
        StopReason.TIME_LIMIT, f"this phase's share of the time budget of {seconds:g} s ran out"
    )


def memory_limit(memory_gib: float | None) -> int:
    """Return the memory limit of this process in bytes; by default, its current size plus 80 % of the available memory."""
    if memory_gib is not None:
        return int(memory_gib * GIB)
    return int(psutil.Process().memory_info().rss + 0.8 * _available())


def _available() -> int:
    """Return the available memory of the machine, or of the container if that is less."""
    available: int = psutil.virtual_memory().available
    try:
        limit = int(Path("/sys/fs/cgroup/memory.max").read_text(encoding="ascii"))
        used = int(Path("/sys/fs/cgroup/memory.current").read_text(encoding="ascii"))
    except OSError, ValueError:
        return available
    return max(0, min(available, limit - used))
