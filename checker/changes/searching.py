"""The request for a comparison of two versions, and the searches that share its time budget."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Sequence
from typing import Any

from attrs import define, field, frozen

from checker.api import check
from checker.checking.engines import TRIAL_STATES
from checker.explore.budget import ProgressSink
from checker.explore.options import processors
from checker.lang.declarations import Declaration
from checker.lang.model import Model
from checker.native.flags import quickly
from checker.result.result import Result

LARGE = 1_000_000
"""From so many states on a search gains by code that took longer to compile: several threads search, and one compiles."""


@frozen
class ComparisonRequest:
    """What a user wants to know: constants, properties, time, whether nodes are upgraded one by one, and which assumptions are new."""

    constants: Sequence[str] = ()
    properties: Sequence[str] | None = None
    rolling: bool = False
    timeout_s: float | None = None
    progress: ProgressSink | None = None
    stopped: Callable[[], bool] | None = None
    assumptions: bool = False
    old_constants: Sequence[str] | None = None
    """The constants of the old version, unless `constants` applies to both."""
    lemmas: Collection[str] = ()
    """Lemmas with these names are compared along with the default properties."""
    workers: int | None = None
    """The number of threads for each native search; None for one per processor."""


@define
class Searching:
    """Searches within what is left of the time."""

    asked: ComparisonRequest
    began: float = field(factory=time.monotonic)
    most: int = 0
    """The states of the largest search until now: what comes next is about as large."""
    engine: str = ""
    """What the last search has used."""

    def left(self) -> float | None:
        """Seconds that are left; None without a limit."""
        limit = self.asked.timeout_s
        return None if limit is None else max(0.01, limit - (time.monotonic() - self.began))

    def is_over(self) -> bool:
        """True once the time is up, or the user has interrupted."""
        limit, stopped = self.asked.timeout_s, self.asked.stopped
        return (limit is not None and time.monotonic() - self.began >= limit) or (
            stopped is not None and stopped()
        )

    def check(self, model: Model[Any] | Declaration, *, alike: bool = False, **options: Any) -> Result:
        """Check a model within what is left.

        Once a search was too large for the reference engine, the next ones do not begin with it.  `alike` says that the
        last search was as slow as this one will be.
        """
        large = self.most > TRIAL_STATES or (alike and self.engine == "native")
        workers = self.asked.workers or (processors() if large else None)
        with quickly(self.most < LARGE):
            found = check(
                model,
                timeout_s=self.left(),
                workers=None if options.get("engine") == "python" else workers,
                progress=self.asked.progress,
                stopped=self.asked.stopped,
                **options,
            )
        self.engine = found.engine
        if found.states is not None:
            self.most = max(self.most, found.states.distinct)
        return found
