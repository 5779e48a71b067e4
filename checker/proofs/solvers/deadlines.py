"""Runs a solver so that a deadline, a stop hook or Ctrl-C can interrupt it.

A solver's C function gives Python no chance to act, so it runs in a thread of its own, with a stack for
deep formulas, while the caller's thread waits, looks at the clock and interrupts.  Python delivers
Ctrl-C to a waiting thread, and it comes out of here as the KeyboardInterrupt it is.  Nothing here knows
which solver runs.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")

STACKS = (512 << 20, 64 << 20, 8 << 20)
"""Bytes of address space for the solver's thread, the first that the system allows; only what is used becomes memory."""

POLL_S = 0.05
_starting = threading.Lock()


class Stopwatch:
    """Seconds since the start, and why to stop: the time allowed is over, or `stopped` says so."""

    def __init__(self, timeout_s: float | None, stopped: Callable[[], bool] | None) -> None:
        self._start = time.monotonic()
        self._timeout = timeout_s
        self._stopped = stopped

    @property
    def seconds(self) -> float:
        """Since the start."""
        return time.monotonic() - self._start

    def reason_to_stop(self) -> str:
        """In words; empty if there is none."""
        if self._timeout is not None and self.seconds >= self._timeout:
            return f"timeout after {self._timeout:g} s"
        if self._stopped is not None and self._stopped():
            return "interrupted"
        return ""

    def nap(self) -> float:
        """How long to wait before the next look, in seconds."""
        if self._timeout is None:
            return POLL_S
        return max(0.0, min(POLL_S, self._timeout - self.seconds))


class Watched(Generic[T]):
    """One call of a solver in a thread of its own.

    `interrupt` is called again and again once there is a reason to stop, for it may come too early to
    be heard.
    """

    def __init__(self, work: Callable[[], T], interrupt: Callable[[], None]) -> None:
        self._work = work
        self._interrupt = interrupt
        self._results: list[T] = []
        self._errors: list[BaseException] = []
        # Not Thread.join: interrupted by Ctrl-C, it takes a thread that runs for one that has ended.
        self._begun = False
        self._ended = threading.Event()

    @property
    def running(self) -> bool:
        """Whether the solver still runs, as it may after a second Ctrl-C."""
        return self._begun and not self._ended.is_set()

    def result(self, watch: Stopwatch) -> tuple[T, str]:
        """What the solver answered, and why it was interrupted, if it was.  Starts it, unless it has begun."""
        if not self._begun:
            self.start()
        reason = ""
        try:
            while self.running and not reason:
                self._ended.wait(watch.nap())
                if self.running:
                    reason = watch.reason_to_stop()
        finally:
            self.stop()
        if self._errors:
            raise self._errors[0]
        return self._results[0], reason

    def start(self) -> None:
        """Start the thread, with a smaller stack where the address space has a limit."""
        with _starting:
            before = threading.stack_size()
            try:
                self._begun = True
                for size in STACKS:
                    threading.stack_size(size)
                    thread = threading.Thread(target=self._run, name="solver", daemon=True)
                    try:
                        thread.start()
                    except RuntimeError:
                        if size == STACKS[-1]:
                            self._begun = False
                            raise
                    else:
                        return
            finally:
                threading.stack_size(before)

    def stop(self) -> None:
        """Interrupt the solver, if it runs, and wait for its end."""
        while self.running:
            self._interrupt()
            self._ended.wait(POLL_S)

    def _run(self) -> None:
        try:
            self._results.append(self._work())
        except BaseException as error:  # handed on by `result`
            self._errors.append(error)
        finally:
            self._ended.set()
