"""Aborts work that overruns its budget, such as a spec function that never returns or a slow explanation.

Searches check their budgets between steps, and a function that loops forever never reaches the next step.  So when a search
has not checked for a while, a timer thread interrupts it (`interrupt.py`).  Everything else happens in the interrupted thread:
it inspects its own stack, and raises `Overdue` if the budget ran out some time ago, the user asked to stop, or the call is in
an infinite loop (`endless.py`).  The search then reports what it has found, and the traceback says where the spec was.

A single C call such as `sum(count())` cannot be interrupted.  Only the operating system can end the process then, and `alive`
lets a command arrange for that.
"""

import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from math import inf
from types import CodeType, FrameType
from typing import Any, cast

import attrs

from checker.engine.reference.endless import LoopDetector, is_being_traced
from checker.engine.reference.interrupt import Interrupter
from checker.engine.reference.where_interrupted import (
    InterruptedCall,
    find_interrupted_call,
    never_returns,
    unfinished,
)
from checker.engine.search.budget import INTERRUPTED, out_of_time
from checker.engine.search.system import NO_MEMORY, OutOfBudget
from checker.frontend.probe import ending_probes_when
from checker.lang.errors import SpecError
from checker.lang.introspection import signature
from checker.lang.owners import is_spec_file
from checker.result.diagnostics import Diagnostic, NoteCode, StopReason

LOOK_EVERY_S = 0.1
"""The interval at which the timer thread tests whether the search still checks its budget."""

CALL_S = 1.0
"""Maximum duration of one call of a spec function after the time limit."""

AGAIN_S = 0.25
"""The time limit that replaces `CALL_S` after one call of a spec function has been aborted."""

REST_S = 30.0
"""Default grace period after the time limit for work outside the spec, such as reporting the results."""

SUSPICIOUS_S = 0.9
"""A call that lasts this long is checked for an infinite loop.  The threshold doubles after each attempt that finds none."""

SPECULATIVE_S = 5.0
"""Maximum duration of one call of a spec function whose arguments may be unreachable."""

_is_speculative = ContextVar("is_speculative", default=False)

alive: list[Callable[[float | None], None]] = []
"""Heartbeat callbacks. While Python runs, each is called periodically with the seconds left; at the end, with None."""


class Abandoned(BaseException):
    """A speculative call has taken too long. The argument is the name of the function."""


@contextmanager
def speculate() -> Iterator[None]:
    """In this block a call that does not return raises Abandoned, since that need not be an error in the spec."""
    with _is_speculative.set(True):
        yield


class Overdue(OutOfBudget):
    """Raised asynchronously in the interrupted function, whose location the traceback records."""

    def __init__(self, watchdog: Watchdog, why: Diagnostic | None) -> None:
        super().__init__("")
        self.watchdog = watchdog
        self.why = why
        """The limit that was reached; None for an infinite loop."""

    @property
    def reason(self) -> Diagnostic:
        """Why the search stopped, with the function of the spec that was interrupted.

        That function is found in the traceback, so read this only after the exception has been caught.
        """
        call = find_interrupted_call(self)
        if call is None:
            return self.why or Diagnostic(StopReason.ENDLESS_LOOP, "a function of the spec never returns")
        self.watchdog.stuck = self.watchdog.stuck or call
        if self.why is None:
            return Diagnostic(StopReason.ENDLESS_LOOP, f"{call.name} never returns ({call.where})", call.at)
        return Diagnostic(self.why.code, f"{self.why} {call}", call.at)

    def __str__(self) -> str:
        return str(self.reason)


def with_watchdog[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Decorate a function so that it returns soon after a timeout or a stop request, even if the spec hangs.

    The function's keyword arguments `timeout_s` and `stopped` give the limits. Raises SpecError if a spec
    function never returns, unless a violation was already found, and SpecError `run/unfinished` if there is
    no result to report.
    """

    accepts_stopped = "stopped" in signature(function).parameters

    @wraps(function)
    def watched(*args: P.args, **kwargs: P.kwargs) -> R:
        stopped = cast("Callable[[], bool] | None", kwargs.get("stopped"))
        watchdog = Watchdog(cast("float | None", kwargs.get("timeout_s")), stopped, kwargs.values())
        if accepts_stopped:
            kwargs["stopped"] = watchdog
        return watchdog.run(lambda: function(*args, **kwargs))

    return watched


class Watchdog:
    """Monitors the thread that created it for the duration of `run`.

    The watchdog also replaces the search's `stopped` callback. `rest_s` is how long the search may continue
    after its time limit; individual calls of the spec have a shorter limit.
    """

    def __init__(
        self,
        timeout_s: float | None = None,
        stopped: Callable[[], bool] | None = None,
        callbacks: Iterable[object] = (),
    ) -> None:
        self._timeout_s = timeout_s
        self._until = None if timeout_s is None else time.monotonic() + timeout_s
        self._should_stop = stopped
        self._last_poll = time.monotonic()
        self._polling = False
        self._stop_requested = False
        self._rest_s = REST_S
        # Like a spec, a callback is user code, but it may legitimately block on another thread.
        self._callbacks = {_code_of(callback) for callback in (stopped, *callbacks) if callable(callback)}
        self.stuck: InterruptedCall | None = None
        """Where the spec was when it was first interrupted."""
        self._endless: SpecError | None = None
        self._finished = threading.Event()
        self._base: FrameType | None = None
        self._call: FrameType | None = None
        self._call_since = 0.0
        self._detector: LoopDetector | None = None
        self._suspicious_s = SUSPICIOUS_S
        self._call_limit_s = CALL_S
        self._over_since: float | None = None
        self._inspecting = False

    @property
    def rest_s(self) -> float:
        """The grace period in seconds for work outside calls of the spec."""
        return self._rest_s

    @rest_s.setter
    def rest_s(self, seconds: float) -> None:
        self._rest_s = seconds
        if isinstance(self._should_stop, Watchdog):
            self._should_stop.rest_s = seconds

    def __call__(self) -> bool:
        """True if the user asked to stop."""
        self._last_poll = time.monotonic()
        return self._poll()

    def _poll(self) -> bool:
        if not self._stop_requested and not self._polling and self._should_stop is not None:
            self._polling = True  # an interruption of the callback must not call it again
            try:
                self._stop_requested = self._should_stop()
            finally:
                self._polling = False
        return self._stop_requested

    def run[R](self, work: Callable[[], R]) -> R:
        """Run `work` and return its result, adding a note on where the spec was if it had to be interrupted."""
        try:
            # A browser has no threads; there the page stops a check by terminating the worker.
            with ending_probes_when(lambda: not self._finished.is_set() and self._stop_reason() is not None):
                result = work() if sys.platform == "emscripten" else self._run_watched(work)
        except OutOfBudget as error:
            if self._endless is not None:
                raise self._endless from None
            raise unfinished(error.reason, self.stuck) from None
        except MemoryError:
            raise unfinished(NO_MEMORY, self.stuck) from None
        if self._endless is not None and getattr(result, "exit_code", None) != 1:
            raise self._endless
        return self._add_note(result)

    def _add_note[R](self, outcome: R) -> R:
        notes = getattr(outcome, "notes", None)
        if self.stuck is None or not self.stuck.note or not isinstance(notes, tuple):
            return outcome
        result: Any = outcome
        note = Diagnostic(NoteCode.CALL_INTERRUPTED, self.stuck.note, self.stuck.at)
        return cast("R", attrs.evolve(result, notes=(*notes, note)))

    def stand_down(self) -> None:
        """Stop watching, because the work now enforces its own budget."""
        self._finished.set()

    def _run_watched[R](self, work: Callable[[], R]) -> R:
        interrupter = Interrupter(self._on_interrupt)
        timer = threading.Thread(target=self._tick, args=(interrupter,), name="quorate-watchdog", daemon=True)
        if self._until is not None:
            for listener in alive:  # the thread never runs if `work` soon enters C code that keeps the GIL
                listener(max(0.0, self._until - time.monotonic()))
        timer.start()
        try:
            return self._enter(work)
        finally:
            self._finished.set()
            timer.join()
            interrupter.cancel()
            self._track(None)
            self._base = None

    def _enter[R](self, work: Callable[[], R]) -> R:
        """Call `work`. This frame is a barrier: `Overdue` is raised only inside `work`, never in the cleanup
        or the caller.
        """
        self._base = sys._getframe()
        return work()

    def _tick(self, interrupter: Interrupter) -> None:
        """Run the timer thread, which never inspects frames or calls user code."""
        listeners = alive if self._until is not None else []
        try:
            while not self._finished.wait(LOOK_EVERY_S):
                now = time.monotonic()
                left = inf if self._until is None else max(0.0, self._until - now)
                for listener in listeners:
                    listener(left)
                responsive = (
                    now - self._last_poll < 2 * LOOK_EVERY_S and left > 0 and not self._stop_requested
                )
                detector = self._detector
                if not responsive and not self._inspecting and not (detector and detector.is_active):
                    interrupter.request()
        finally:
            for listener in listeners:
                listener(None)

    def _on_interrupt(self, frame: FrameType) -> None:
        if self._finished.is_set() or self._inspecting:
            return
        if frame.f_globals.get("__name__") in ("weakref", "_weakrefset"):
            return  # Python prints and drops an exception in a callback, so wait for the next request
        self._inspecting = True
        try:
            if (frames := _user_frames(frame, self._base)) is not None:
                self._inspect(frames)
        finally:
            self._inspecting = False

    def _inspect(self, frames: list[FrameType]) -> None:
        """Raise `Overdue`, start looking for an infinite loop, or let the thread continue."""
        call = frames[-1] if frames else None
        if call is not self._call:
            self._track(call)
        age = -inf if call is None else time.monotonic() - self._call_since
        detector = self._detector
        if call is not None and detector is not None:
            if detector.is_active:
                return
            detector.stop()
            self._detector = None
            if detector.loop is not None:
                self._endless = self._endless or never_returns(call, detector.loop)
                self._suspicious_s /= 2
                raise self._overdue(None)
        # A call may also be Quorate's own wait for the C compiler. Tracing that would slow down what follows it.
        is_spec = (
            call is not None and call.f_code not in self._callbacks and is_spec_file(call.f_code.co_filename)
        )
        if call is not None and is_spec and _is_speculative.get() and age >= SPECULATIVE_S:
            raise Abandoned(call.f_code.co_name)
        may_trace = is_spec and detector is None and not _is_speculative.get()
        if may_trace and age >= self._suspicious_s and not is_being_traced():
            self._suspicious_s *= 2
            self._detector = LoopDetector()
            self._detector.start(frames)
        elif (why := self._stop_reason()) is not None:
            if self._over_since is None or self._rest_s == inf:
                self._over_since = time.monotonic()
            if age >= self._call_limit_s or time.monotonic() - self._over_since >= self._rest_s:
                raise self._overdue(why)

    def _track(self, call: FrameType | None) -> None:
        if self._detector is not None:
            self._detector.stop()
        self._call, self._call_since, self._detector = call, time.monotonic(), None

    def _overdue(self, why: Diagnostic | None) -> Overdue:
        self._track(None)
        self._over_since, self._call_limit_s = time.monotonic(), AGAIN_S
        return Overdue(self, why)

    def _stop_reason(self) -> Diagnostic | None:
        """Return the stop reason if the time limit has passed or the user asked to stop; otherwise None."""
        now = time.monotonic()
        if self._until is not None and now >= self._until:
            return out_of_time(self._timeout_s or 0)
        if self._stop_requested or (now - self._last_poll >= CALL_S and self._poll()):
            return INTERRUPTED
        return None


def _user_frames(top: FrameType, base: FrameType | None) -> list[FrameType] | None:
    """Return the stack frames that are outside Quorate's control, innermost first.

    They run from `top` to the outermost function that belongs to the spec or waits for a subprocess. Returns
    None if `base` is not on the stack.
    """
    frames: list[FrameType] = []
    count, callee = 0, ""
    frame: FrameType | None = top
    while frame is not None and frame is not base:
        frames.append(frame)
        file = frame.f_code.co_filename
        if is_spec_file(file) or (callee == subprocess.__file__ and file != callee):
            count = len(frames)
        frame, callee = frame.f_back, file
    return None if frame is None else frames[:count]


def _code_of(callback: object) -> CodeType | None:
    while isinstance(callback, partial):
        callback = callback.func
    return getattr(callback, "__code__", None) or getattr(type(callback).__call__, "__code__", None)
