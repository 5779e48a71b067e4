"""Runs an event loop, and brief blocking calls between its turns.

To hand a call to another thread, and to hear of its end, wakes a processor twice.  Both wake-ups together take half as long as a write to
a fast disk.  So the thread that runs the loop stops the loop, makes the call itself, and runs the loop again.  A second thread stands in,
and runs the loop for as long as a call is slow.  The scheduler of Go treats system calls in the same way.

The rule it keeps: at most one thread runs the loop, and no call stops the loop for much longer than `BRIEF_S` and `LOOKS_S` together.

The main thread runs the loop only for the cleanup.  There the loop would open sockets for signals at each start, and a node may have no file descriptor left.
Until then the main thread only passes signals on (`on_signal`).
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections import deque
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import ContextVar, copy_context
from functools import partial
from threading import Event, Lock, Thread
from typing import Any, TypeVar

T = TypeVar("T")
Call = Callable[[], Callable[[], None]]
"""A blocking call, which must not use the loop.  The function that it returns is called next, and may use the loop."""

BRIEF_S = 0.005
"""Seconds after which a call is slow."""
LOOKS_S = 0.025
"""Seconds between two looks for a slow call."""
HEARS_S = 0.2
"""Seconds after which the main thread notices a signal that the system has given to another thread."""
SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
"""Those that a task may wait for."""

_DRIVER: ContextVar[LoopDriver | None] = ContextVar("driver", default=None)


def drive(main: Coroutine[Any, Any, T], loop_factory: Callable[[], asyncio.AbstractEventLoop]) -> T:
    """What `asyncio.run` does, with a driver.  Only the main thread may call this function."""
    usual = {number: signal.getsignal(number) for number in SIGNALS}
    try:
        with asyncio.Runner(loop_factory=loop_factory) as runner:
            driver = LoopDriver(runner.get_loop())
            for number, handler in usual.items():
                signal.signal(number, partial(driver.hear, handler))
            return driver.run(main)
    finally:
        for number, handler in usual.items():
            signal.signal(number, handler)


def running_driver() -> LoopDriver | None:
    """The driver of the present task; None if asyncio runs the loop in its usual way."""
    return _DRIVER.get()


def on_signal(number: signal.Signals, action: Callable[[], None]) -> None:
    """Let the running loop do an action upon one of `SIGNALS`, with or without a driver."""
    if driver := running_driver():
        driver.actions[number] = action
    else:
        asyncio.get_running_loop().add_signal_handler(number, action)


class LoopDriver:
    """Runs one event loop, once."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.actions: dict[int, Callable[[], None]] = {}  # by signal
        self._loop = loop
        self._runs_loop = Lock()  # free only during a call
        self._runs_loop.acquire()
        self._calls: deque[Call] = deque()
        self._call_began: float | None = None
        self._has_news = Event()  # for the thread that stands in: a call has begun, or the run has ended
        self._has_ended = False
        self._failure: BaseException | None = None

    def run(self, main: Coroutine[Any, Any, T]) -> T:
        """Run the loop until a coroutine has ended, and return its result."""
        context = copy_context()
        context.run(_DRIVER.set, self)
        task = self._loop.create_task(main, context=context)
        task.add_done_callback(lambda _: self._loop.stop())
        threads = [
            Thread(target=self._drive, args=(task,), name="loop", daemon=True),
            Thread(target=self._watch, name="stand-in", daemon=True),
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            while thread.is_alive():
                thread.join(HEARS_S)
        if self._failure is not None:
            raise self._failure
        return task.result()

    def between_turns(self, call: Call) -> None:
        """Make a call after this turn of the loop."""
        self._calls.append(call)
        self._loop.stop()

    def hear(self, usual: Any, number: int, _: object) -> None:
        """Pass a signal on to the loop.  A signal without an action ends the process, unless its `usual` handler ignores it."""
        if action := self.actions.get(number):
            with suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(action)
        elif usual != signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)

    # -- the thread that usually runs the loop --

    def _drive(self, task: asyncio.Task[Any]) -> None:
        try:
            while not task.done() and self._failure is None:
                self._run_and_call()
            # A request to stop may be left, and would end the next run of the loop.  With uvloop it takes two turns.
            for _ in range(2):
                self._loop.stop()
                self._run_and_call()
        except BaseException as failure:
            self._failure = failure
        finally:
            self._has_ended = True
            self._has_news.set()

    def _run_and_call(self) -> None:
        self._loop.run_forever()
        while self._calls:
            self._make(self._calls.popleft())

    def _make(self, call: Call) -> None:
        self._call_began = time.monotonic()
        if not self._has_news.is_set():
            self._has_news.set()
        self._runs_loop.release()
        try:
            then = call()
        finally:
            self._call_began = None
            if not self._runs_loop.acquire(blocking=False):
                self._loop.call_soon_threadsafe(self._loop.stop)
                self._runs_loop.acquire()
        then()

    # -- the thread that stands in --

    def _watch(self) -> None:
        """Look for slow calls, and sleep while there are no calls at all."""
        while not self._has_ended:
            if self._call_began is None:
                self._has_news.wait()
            self._has_news.clear()
            time.sleep(LOOKS_S)
            began = self._call_began
            if began is not None and time.monotonic() - began > BRIEF_S:
                self._stand_in()

    def _stand_in(self) -> None:
        """Run the loop until the present call has ended."""
        if self._runs_loop.acquire(blocking=False):
            try:
                self._loop.run_forever()
            except BaseException as failure:  # `run` raises it once the call has ended
                self._failure = failure
            finally:
                self._runs_loop.release()
