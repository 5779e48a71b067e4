"""Builds the optimised library of a model once its searches prove long.

Most searches finish sooner than an optimising compiler does, so a search in memory starts on a quick build.
If it runs for a while, the optimised library is built in the background, and the search then restarts on it.
Both libraries come from the same C source, so the result does not depend on which one finishes the search.
The quick build thus pays on small models, and the optimised one on searches of more than a few seconds.
"""

import threading
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import CancelledError
from contextlib import suppress
from math import inf
from pathlib import Path

from attrs import evolve

from checker.engine.native import cache
from checker.engine.native.compiler import require_compiler
from checker.engine.search.budget import Meter
from checker.lang.errors import CallError

LONG_SEARCH_S = 1.0
"""Duration of a search on a quick library after which the optimised build starts."""

SHORT_SEARCH_STATES = 2_000_000
"""A search that is limited to this many states ends at about the time when the optimised build would."""

MANY_SEARCHES_S = 5.0
"""Total duration of searches on one quick library after which the next search waits for the optimised build.

Mutants share a library, and each of their searches may be too short for a build in the background.
"""

_searched_s: defaultdict[str, float] = defaultdict(float)
"""Time that this process has spent searching on each quick library, by the identity of its source."""


class Superseded(Exception):
    """Ends a search on a quick library because the optimised one is ready."""

    def __init__(self, path: Path, seconds: float) -> None:
        super().__init__(path, seconds)
        self.path = path
        self.seconds = seconds
        """How long the abandoned search ran."""


def is_worth_waiting_for(source: cache.Source) -> bool:
    """True if earlier searches on the quick library took long enough to pay for the optimised build."""
    return _searched_s[source.identity] >= MANY_SEARCHES_S


def _read_native_clock() -> float:
    """Return the processor time of the other threads. The calling one audits a search, and no build speeds that up."""
    return time.process_time() - time.thread_time()


def build_optimised(source: cache.Source, poll: Callable[[], None]) -> Path | None:
    """Return the path of the optimised library, or None if the build fails. The quick library still works then."""
    try:
        return cache.library(source.text, source.name, evolve(require_compiler(), poll=poll))
    except CallError, OSError:
        return None


class BackgroundBuild:
    """The optimised build that accompanies one search. Leaving the `with` block kills its compiler."""

    def __init__(self, source: cache.Source, meter: Meter) -> None:
        self._source, self._meter = source, meter
        self._began, self._native_s = time.monotonic(), _read_native_clock()
        self._thread = threading.Thread(target=self._build, name="quorate-compiler", daemon=True)
        self._cancelled = threading.Event()
        self._path: Path | None = None

    def __enter__(self) -> BackgroundBuild:
        return self

    def __exit__(self, *_: object) -> None:
        self._cancelled.set()
        seconds = min(time.monotonic() - self._began, _read_native_clock() - self._native_s)
        _searched_s[self._source.identity] += max(0, seconds)
        if self._thread.is_alive():
            self._thread.join()

    def poll(self) -> None:
        """Start the build when it is due. Raises Superseded if it is done and a restart has time to catch up."""
        seconds = time.monotonic() - self._began
        may_be_long = (self._meter.budget.max_states or inf) > SHORT_SEARCH_STATES
        if self._thread.ident is None and may_be_long and seconds >= LONG_SEARCH_S:
            self._thread.start()
        if self._path is not None:
            left = self._meter.seconds_left()
            if left is None or left > seconds:
                raise Superseded(self._path, seconds)

    def _build(self) -> None:
        with suppress(CancelledError):
            self._path = build_optimised(self._source, self._raise_if_cancelled)

    def _raise_if_cancelled(self) -> None:
        if self._cancelled.is_set():
            raise CancelledError
