"""The thread in which a node writes to its disk.

It does what an executor of one thread does, with less work in between: a node waits for its disk at each write, and so do its clients.
A brief write does without the thread, if a driver runs the event loop (`impl.loop_driver`).
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from threading import Lock, Thread
from typing import Any, TypeVar

from impl.loop_driver import BRIEF_S, running_driver

T = TypeVar("T")
Job = tuple["asyncio.Future[Any]", Callable[..., Any], tuple[Any, ...]]


class DiskThread:
    """Runs functions one after the other, in their order, beside the event loop in which it was made."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._driver = running_driver()
        self._jobs: deque[Job] = deque()  # those that have not begun
        self._works = Lock()  # for whichever thread does the next job
        self._last_was_slow = False
        self._orders: SimpleQueue[bool] = SimpleQueue()  # to the thread: do the next job, or end
        self._thread: Thread | None = None

    def run(self, function: Callable[..., T], *arguments: Any, brief: bool = False) -> asyncio.Future[T]:
        """Run a function after all earlier ones.  The future has its result, or its exception.

        `brief` says that the function will probably end soon, and that the event loop has nothing urgent to do until then.
        The futures of a brief function and of the next function may be completed in either order.
        """
        future: asyncio.Future[T] = self._loop.create_future()
        is_busy_or_slow = self._jobs or self._works.locked() or self._last_was_slow
        self._jobs.append((future, function, arguments))
        if brief and self._driver is not None and not is_busy_or_slow:
            self._driver.between_turns(self._do_next)
            return future
        if self._thread is None:
            self._thread = Thread(target=self._work, name="disk", daemon=True)
            self._thread.start()
        self._orders.put(True)
        return future

    def close(self) -> None:
        """Wait until all functions have ended."""
        if self._thread is not None:
            self._orders.put(False)
            self._thread.join()
            self._thread = None
        self._do_next()()  # the driver may have a job left, or be in the midst of one

    def _work(self) -> None:
        while self._orders.get():
            end = self._do_next()
            with suppress(RuntimeError):  # the loop is closed, and nobody waits
                self._loop.call_soon_threadsafe(end)

    def _do_next(self) -> Callable[[], None]:
        """Do the oldest job, if there is any.  Returns what completes its future."""
        with self._works:
            if not self._jobs:
                return lambda: None
            future, function, arguments = self._jobs.popleft()
            began, result, error = time.monotonic(), None, None
            try:
                result = function(*arguments)
            except BaseException as raised:
                error = raised
            self._last_was_slow = time.monotonic() - began > BRIEF_S
        return partial(_end, future, result, error)


def _end(future: asyncio.Future[Any], result: Any, error: BaseException | None) -> None:
    """Complete the future."""
    if future.done():  # cancelled
        return
    if error is None:
        future.set_result(result)
    else:
        future.set_exception(error)
