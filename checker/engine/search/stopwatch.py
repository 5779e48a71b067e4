"""Attributes the time of a command to its phases. Only reports read these times."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal

Phase = Literal["loading", "compiling", "recheck"]

_seconds: ContextVar[dict[Phase, float] | None] = ContextVar("seconds", default=None)


@contextmanager
def stopwatch() -> Iterator[dict[Phase, float]]:
    """Yield the seconds that the block spends in each phase."""
    seconds: dict[Phase, float] = {"loading": 0.0, "compiling": 0.0, "recheck": 0.0}
    with _seconds.set(seconds):
        yield seconds


@contextmanager
def timed(phase: Phase) -> Iterator[None]:
    """Charge the block to a phase, including any phases inside it."""
    seconds, start = _seconds.get(), time.monotonic()
    try:
        with _seconds.set(None):
            yield
    finally:
        if seconds is not None:
            seconds[phase] += time.monotonic() - start
