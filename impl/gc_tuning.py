"""Keeps Python's garbage collector away from the many values that will last.

The collector runs whenever there are many new values, and looks through all others too.  That takes 0.3 seconds for each 100,000 keys
of a store, in which the whole process does nothing else.  With a large store the other nodes would elect a new leader.

So such values are frozen: the collector skips them.  Python still frees a frozen value, unless it is a part of a cycle.  The values of a
store have no cycles, but connections have.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Iterator
from contextlib import contextmanager
from weakref import WeakSet

THRESHOLDS = 20_000, 1, 3
"""When the collector looks through each generation.  With the usual 700 new objects it would look through the steps of each batch,
and with the usual factors of 10 the older generations would grow large."""
PAUSE_S = 0.03
"""Seconds of processor time beyond which the survivors of a collection are frozen."""
MOST_ENDED = 2000
"""Ended connections that may stay in memory, with up to 100 kB each.  Beyond this number, a long pause is the lesser harm."""

ENDED: WeakSet[object] = WeakSet()
"""The connections that have ended, and that only the collector can free."""


@contextmanager
def lasting_values() -> Iterator[None]:
    """Whatever exists at the end of this context is never looked through.  So it should be used seldom."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


class ShortPauses:
    """A callback of the collector that freezes what a slow collection has left."""

    def __init__(self) -> None:
        self._began = 0.0

    def install(self) -> None:
        """Apply to this process from now on."""
        gc.set_threshold(*THRESHOLDS)
        gc.callbacks.append(self)

    def __call__(self, phase: str, _: object) -> None:
        """A collection starts or stops."""
        if phase == "start":
            self._began = time.thread_time()
        elif len(ENDED) > MOST_ENDED:
            gc.unfreeze()  # for the next collection of the oldest generation
        elif time.thread_time() - self._began > PAUSE_S:
            gc.freeze()
