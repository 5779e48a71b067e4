"""Ends what does not end by itself: a function of a spec that never returns, an explanation that takes too long.

Searches look at their budgets between two steps.  A function that loops for ever never comes to its next step.  So a second
thread watches the thread of the search.  Some time after the budget ran out, or after the user asked to stop, the second thread
raises an `OutOfBudget` in the first.  The search ends and reports what it has found, and the exception says where the spec
was.  A call that is certain never to return is ended before the budget runs out.

CPython raises the exception between two instructions, in every thread and on every system, but not within one
call of C code, as `sum(count())` is.  While that lasts no Python runs, and only the system can end the process: `alive`
lets a command arrange for that.
"""

from __future__ import annotations

import subprocess
import sys
import threading
import time
from collections.abc import Callable
from functools import wraps
from inspect import signature
from math import inf
from types import FrameType
from typing import Any, ParamSpec, TypeVar, cast

import attrs
from attrs import define

from checker.explore.reference.endless import Follower, following, never_repeat
from checker.explore.reference.interrupt import raise_in
from checker.explore.reference.where_interrupted import Stuck, never_returns, stuck_at, unfinished
from checker.explore.system import NO_MEMORY, OutOfBudget
from checker.lang.errors import SpecError
from checker.lang.spec_files import is_spec_file

P = ParamSpec("P")
R = TypeVar("R")

LOOK_EVERY_S = 0.1

CALL_S = 1.0
"""So long one call of a function of the spec may last when the time is over."""

AGAIN_S = 0.25
"""So long it may last when something had to be ended before."""

REST_S = 30.0
"""So long everything else may take then, unless a search says otherwise: what was found has to be put in words."""

SUSPICIOUS_S = 0.9
"""After so long a call of the spec is looked at: can it end at all?  Before it is ended for lack of time."""

LOOKED_AT = 3
"""So many calls are looked at for that, since it takes time."""


alive: list[Callable[[float | None], None]] = []
"""Called again and again while Python runs, with the seconds that are left of the budget; and with None at the end."""


class Overdue(OutOfBudget):
    """Raised from outside in the midst of a function; its traceback tells where that was."""

    watchdog: Watchdog
    why: str | None
    """What ran out; None where a function never returns."""

    def __init__(self) -> None:
        super().__init__("")

    @property
    def reason(self) -> str:
        """What ran out, and where the spec was."""
        place = stuck_at(self)
        if place is None:
            return self.why or "a function of the spec never returns"
        self.watchdog.stuck = self.watchdog.stuck or place
        return f"{place.name} never returns ({place.where})" if self.why is None else f"{self.why} {place}"

    @reason.setter
    def reason(self, _: str) -> None:
        """The text is made when it is read, of what is known then."""

    def __str__(self) -> str:
        return self.reason


def in_time(function: Callable[P, R]) -> Callable[P, R]:
    """A function that ends soon after `timeout_s`, or after `stopped` turned true, whatever a spec does in it.

    Both are read from its keyword arguments.  Raises SpecError where a function of the spec never returns, unless
    a violation was found before; and another one, `run/unfinished`, where there is nothing to report.
    """

    listens = "stopped" in signature(function).parameters

    @wraps(function)
    def ending(*args: P.args, **given: P.kwargs) -> R:
        stopped = cast("Callable[[], bool] | None", given.get("stopped"))
        for callback in filter(callable, given.values()):
            never_repeat(callback)
        watchdog = Watchdog(cast("float | None", given.get("timeout_s")), stopped)
        if listens:
            given["stopped"] = watchdog
        return watchdog.run(lambda: function(*args, **given))

    return ending


class Watchdog:
    """Watches the thread that made it while `run` lasts.

    It is also what a search asks whether to stop, in place of the function that it was given; and `rest_s` is how long
    the search may go on after its time, but for single calls of the spec.
    """

    def __init__(self, timeout_s: float | None = None, stopped: Callable[[], bool] | None = None) -> None:
        self._timeout_s = timeout_s
        self._until = None if timeout_s is None else time.monotonic() + timeout_s
        self._ask = stopped
        self._asked = time.monotonic()
        self._told = False
        self._rest_s = REST_S
        self.stuck: Stuck | None = None
        """Where the spec was when it was first interrupted."""
        self._endless: SpecError | None = None
        self._thread = threading.get_ident()
        self._rest = threading.Lock()
        self._watching = False
        self._done = False

    @property
    def rest_s(self) -> float:
        """Seconds for everything that is no call of the spec."""
        return self._rest_s

    @rest_s.setter
    def rest_s(self, seconds: float) -> None:
        self._rest_s = seconds
        if isinstance(self._ask, Watchdog):
            self._ask.rest_s = seconds

    def __call__(self) -> bool:
        """Whether the user asked to stop."""
        self._asked = time.monotonic()
        self._told = self._told or (self._ask is not None and self._ask())
        return self._told

    def run(self, work: Callable[[], R]) -> R:
        """What a piece of work gives, with a note on where the spec was if it was ended."""
        base = sys._getframe()
        self._rest.acquire()
        if (
            sys.platform != "emscripten"
        ):  # a browser has no threads; there the page stops a check by ending the whole worker
            self._watching = True
            threading.Thread(target=self._watch, args=(base,), name="quorate-watchdog", daemon=True).start()
        try:
            try:
                found = work()
            finally:
                self._end()
        except OutOfBudget as spent:
            if self._endless is not None:
                raise self._endless from None
            raise unfinished(spent.reason, self.stuck) from None
        except MemoryError:
            raise unfinished(NO_MEMORY, self.stuck) from None
        if self._endless is not None and getattr(found, "exit_code", None) != 1:
            raise self._endless
        return self._noted(found)

    def _noted(self, found: R) -> R:
        notes = getattr(found, "notes", None)
        if self.stuck is None or not self.stuck.note or not isinstance(notes, tuple):
            return found
        result: Any = found
        return cast("R", attrs.evolve(result, notes=(*notes, self.stuck.note)))

    def stand_down(self) -> None:
        """Watch no further: others do."""
        self._done = True

    def _end(self) -> None:
        """Stop watching, and let an exception come that was sent and has not come."""
        ended = False
        while not ended:
            try:
                self._done = True
                if self._rest.locked():
                    self._rest.release()
                while self._watching:
                    time.sleep(0.0002)
                for ended in (False, False, True):  # noqa: B007 - between two rounds it comes
                    pass
            except Overdue:  # what was to be ended has ended by itself
                ended = False

    # -- in the thread that watches --

    def _watch(self, base: FrameType) -> None:
        """End what runs above a frame, again and again, until nothing runs there any more."""
        latest = _Latest()
        try:
            self._look_after(base, latest)
        finally:
            self._is_alive(None)
            latest.is_now(None)
            self._watching = False

    def _look_after(self, base: FrameType, latest: _Latest) -> None:
        over: float | None = None
        patience = CALL_S
        while not self._rest.acquire(timeout=LOOK_EVERY_S) and not self._done:
            self._is_alive(0.0 if self._until is None else max(0.0, self._until - time.monotonic()))
            there, call = _outermost(self._thread, base)
            if not there:
                return
            latest.is_now(call)
            endless, why = latest.endless(), self._over()
            if endless is not None:
                self._endless, why = self._endless or endless, None
            elif why is None:
                continue
            else:
                over = time.monotonic() if over is None or self._rest_s == inf else over
                if not latest.lasts(patience) and time.monotonic() - over < self._rest_s:
                    continue
            raise_in(self._thread, type("Overdue", (Overdue,), {"watchdog": self, "why": why}))
            latest.is_now(None)
            over, patience = time.monotonic(), AGAIN_S

    def _is_alive(self, seconds: float | None) -> None:
        for tell in alive if self._until is not None else ():
            tell(seconds)

    def _over(self) -> str | None:
        """What ran out: the time, or the patience of a user who asked to stop."""
        now = time.monotonic()
        if self._until is not None and now >= self._until:
            return f"the time budget of {self._timeout_s:g} s ran out"
        if self._told or (self._ask is not None and now - self._asked >= CALL_S and self()):
            return "interrupted"
        return None


@define
class _Latest:
    """The call of the spec that runs now, its start time, and the follower that tests whether the call can end."""

    call: FrameType | None = None
    since: float = 0.0
    looked_at: int = 0
    follower: Follower | None = None

    def lasts(self, seconds: float) -> bool:
        """Whether the call lasts that long, and no follower is about to find out that it never ends."""
        undecided = self.follower is not None and self.follower.is_worth_waiting
        return self.call is not None and time.monotonic() - self.since >= seconds and not undecided

    def is_now(self, call: FrameType | None) -> None:
        """Take note of what runs now."""
        if call is not self.call:
            if self.follower is not None:
                self.follower.end()
            self.call, self.since, self.follower = call, time.monotonic(), None

    def endless(self) -> SpecError | None:
        """What to say of a call that never returns, once that is certain."""
        if self.call is None or time.monotonic() - self.since < SUSPICIOUS_S:
            return None
        if (
            self.follower is None
            and self.looked_at < LOOKED_AT
            and is_spec_file(self.call.f_code.co_filename)
        ):
            self.looked_at += 1
            self.follower = following(self.call)
        if self.follower is None or self.follower.found is None:
            return None
        self.looked_at -= 1
        return never_returns(self.call, self.follower.found)


def _outermost(thread: int, base: FrameType) -> tuple[bool, FrameType | None]:
    """Whether a frame is still there in a thread, and the outermost call above it that is not in our hands.

    That is a function of a spec, or one that waits for another program.
    """
    frame = sys._current_frames().get(thread)
    found, above = None, ""
    while frame is not None and frame is not base:
        file = frame.f_code.co_filename
        if is_spec_file(file) or above == subprocess.__file__ != file:
            found = frame
        frame, above = frame.f_back, file
    return frame is not None, found
