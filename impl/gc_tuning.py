"""Keeps Python's garbage collector away from the many values that will last.

The collector runs whenever there are many new values, and looks through all others too.  That takes 0.3 seconds for each 100,000 keys
of a store, in which the whole process does nothing else.  With a large store the other nodes would elect a new leader.

So such values are frozen: the collector skips them.  Python still frees a frozen value, unless it is a part of a cycle.  The values of a
store have no cycles, but connections have.  Those of clients are counted; those between nodes are few.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

THRESHOLDS = 20_000, 1, 3
"""When the collector looks through each generation.  With the usual 700 new objects it would look through the steps of each batch,
and with the usual factors of 10 the older generations would grow large."""
OLDEST = 2
PAUSE_S = 0.03
"""Seconds of processor time beyond which the survivors of a collection are frozen."""
MOST_STRANDED = 10_000
"""Ended connections of clients that may stay in memory, with some 10 kB each.  Beyond this number, a long pause is the lesser harm."""


@contextmanager
def lasting_values() -> Iterator[None]:
    """Whatever exists at the end of this context is never looked through.  So it should be used seldom."""
    gc.disable()
    try:
        yield
    finally:
        SHORT_PAUSES.freeze()
        gc.enable()


class ShortPauses:
    """A callback of the collector that freezes what a slow collection has left, and thaws all if too much garbage is among it."""

    def __init__(self) -> None:
        self.collections = 0  # so far; to freeze counts as one
        self._began = 0.0
        self._frozen_by = 0  # the number of the last one that froze
        self._old = 0  # ended connections in the older generations
        self._stranded = 0  # ended connections that are frozen

    def install(self) -> None:
        """Apply to this process from now on."""
        gc.set_threshold(*THRESHOLDS)
        gc.callbacks.append(self)

    def __call__(self, phase: str, collection: Mapping[str, int]) -> None:
        """A collection starts or stops."""
        if phase == "start":
            self._began = time.thread_time()
            return
        self.collections += 1
        if collection["generation"] == OLDEST:
            self._old = 0
        if time.thread_time() - self._began > PAUSE_S:
            self.freeze()

    def freeze(self) -> None:
        """Freeze all that exists, open and ended connections included."""
        gc.freeze()
        self.collections += 1
        self._frozen_by, self._stranded, self._old = self.collections, self._stranded + self._old, 0

    def connection_ends(self, collections: int) -> None:
        """A connection ends that began after so many collections."""
        if collections < self._frozen_by:
            self._stranded += 1
        elif collections < self.collections:
            self._old += 1
        if self._stranded > MOST_STRANDED:
            self._stranded = 0
            gc.unfreeze()
            gc.collect()


SHORT_PAUSES = ShortPauses()
"""That of this process."""
