"""Runs an event loop, and brief blocking calls between its turns.

To hand a call to another thread, and to hear of its end, wakes a processor twice.  With a fast disk that takes half as long as a write.
So the thread that runs the loop stops the loop, makes the call itself, and runs the loop again.  A second thread watches, and runs the
loop for as long as a call is slow.  The scheduler of Go treats system calls in the same way.

The rule it keeps: at most one thread runs the loop, and no call stops the loop for much longer than `BRIEF_S` and `LOOKS_S` together.

The main thread watches, since it would have to set up signals whenever it starts the loop.  So the driver takes the signals (`on_signal`).
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections import deque
from collections.abc import Callable, Coroutine
from contextvars import ContextVar, copy_context
from functools import partial
from threading import Lock, Thread
from typing import Any, TypeVar

T = TypeVar("T")

BRIEF_S = 0.005
"""Seconds after which a call is slow."""
LOOKS_S = 0.025
"""Seconds between two looks of the thread that watches."""
SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
"""Those that a task may wait for."""

_DRIVER: ContextVar[LoopDriver | None] = ContextVar("driver", default=None)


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
    """Runs one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.actions: dict[int, Callable[[], None]] = {}  # by signal
        self._loop = loop
        self._runs_loop = Lock()  # free only during a call
        self._runs_loop.acquire()
        self._calls: deque[Callable[[], Callable[[], None]]] = deque()
        self._call_began: float | None = None
        self._failure: BaseException | None = None

    def run(self, main: Coroutine[Any, Any, T]) -> T:
        """Run the loop until a coroutine has ended, and return its result.  Only the main thread may call this method."""
        context = copy_context()
        context.run(_DRIVER.set, self)
        task = self._loop.create_task(main, context=context)
        task.add_done_callback(lambda _: self._loop.stop())
        driving = Thread(target=self._drive, args=(task,), name="loop", daemon=True)
        usual = {number: signal.getsignal(number) for number in SIGNALS}
        try:
            for number, handler in usual.items():
                signal.signal(number, partial(self._hear, handler))
            driving.start()
            while driving.is_alive():
                self._stand_in()
                driving.join(LOOKS_S)
        finally:
            for number, handler in usual.items():
                signal.signal(number, handler)
        if self._failure is not None:
            raise self._failure
        return task.result()

    def between_turns(self, call: Callable[[], Callable[[], None]]) -> None:
        """Make a call after this turn of the loop.  The call must not use the loop; the function that it returns may."""
        self._calls.append(call)
        self._loop.stop()

    def _hear(self, usual: Any, number: int, _: object) -> None:
        """Pass a signal on to the loop.  A signal without an action ends the process, unless it is usually ignored."""
        if action := self.actions.get(number):
            self._loop.call_soon_threadsafe(action)
        elif usual != signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)

    def _drive(self, task: asyncio.Task[Any]) -> None:
        try:
            while not task.done() and self._failure is None:
                self._loop.run_forever()
                while self._calls:
                    self._make(self._calls.popleft())
        except BaseException as failure:
            self._failure = failure

    def _make(self, call: Callable[[], Callable[[], None]]) -> None:
        self._call_began = time.monotonic()
        self._runs_loop.release()
        try:
            then = call()
        finally:
            self._call_began = None
            if not self._runs_loop.acquire(blocking=False):
                self._loop.call_soon_threadsafe(self._loop.stop)
                self._runs_loop.acquire()
        then()

    def _stand_in(self) -> None:
        """Run the loop until the present call has ended, if that call is slow."""
        began = self._call_began
        if (
            began is not None
            and time.monotonic() - began > BRIEF_S
            and self._runs_loop.acquire(blocking=False)
        ):
            try:
                self._loop.run_forever()
            except BaseException as failure:  # `run` raises it once the call has ended
                self._failure = failure
            finally:
                self._runs_loop.release()
