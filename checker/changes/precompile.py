"""Compiles what a comparison will search next, in a second process, so that a second processor has something to do.

The rule it keeps: the cache of compiled models is all that the two processes share.  A search finds its library there, or
makes it as if there were no second process.  So no result depends on this one.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NoReturn

from checker.api import check
from checker.checking.engines import TRIAL_STATES
from checker.explore.reference import watchdog
from checker.lang.model import Model
from checker.native.engine import processors
from checker.native.flags import quickly

PATIENCE = 250
"""So often the second process is asked whether it has ended, before it is killed."""


@contextmanager
def compiling(models: Iterator[Model[Any]]) -> Iterator[None]:
    """Compile these models one after the other meanwhile, unless the first is too small for native code."""
    process = _begun(models) if _is_possible() else None
    try:
        yield
    finally:
        if process is not None:
            _end(process)


def _end(process: int) -> None:
    """End the second process, by force where a function of the spec lets no Python run."""
    os.kill(process, signal.SIGTERM)  # it is there until somebody has waited for it
    for _ in range(PATIENCE):
        if os.waitpid(process, os.WNOHANG) != (0, 0):
            return
        time.sleep(0.02)
    os.kill(process, signal.SIGKILL)
    os.waitpid(process, 0)


def _is_possible() -> bool:
    """Whether a second process would gain something, and can be made from this one: no other thread may hold a lock."""
    return sys.platform == "linux" and processors() > 1 and threading.active_count() == 1


def _begun(models: Iterator[Model[Any]]) -> int:
    sys.stdout.flush()
    process = os.fork()
    return process or _work(models)


def _work(models: Iterator[Model[Any]]) -> NoReturn:
    """All that the second process does.  It says nothing, and ends at a signal with the compiler that it runs."""
    try:
        for ending in (signal.SIGTERM, signal.SIGINT):
            signal.signal(ending, lambda *_: sys.exit())
        nothing = os.open(os.devnull, os.O_RDWR)
        for stream in (0, 1, 2):
            os.dup2(nothing, stream)
        sys.stdout = sys.stderr = os.fdopen(nothing, "w")  # a notebook or pytest has put other files there
        watchdog.alive.clear()
        with quickly():
            for number, model in enumerate(models):
                found = check(model, max_states=TRIAL_STATES + 1, workers=1 if number else None)
                if found.engine != "native":
                    break
    finally:
        os._exit(0)
