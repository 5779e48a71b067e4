"""The request for a comparison of two versions, and the searches that share its time budget."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Sequence
from typing import Any

from attrs import define, field, frozen

from checker.api import check
from checker.checking.engines import TRIAL_STATES, skipping_trial
from checker.explore.budget import ProgressSink
from checker.frontend.declarations import Declaration
from checker.lang.model import Model
from checker.result.result import Result


@frozen
class ComparisonRequest:
    """The options of `quorate diff`. `rolling` adds mixed clusters; `assumptions` looks for newly needed
    assumptions.
    """

    constants: Sequence[str] = ()
    properties: Sequence[str] | None = None
    rolling: bool = False
    timeout_s: float | None = None
    progress: ProgressSink | None = None
    stopped: Callable[[], bool] | None = None
    assumptions: bool = False
    old_constants: Sequence[str] | None = None
    """The constants of the old version; None if `constants` applies to both versions."""
    lemmas: Collection[str] = ()
    """Lemmas with these names are compared along with the default properties."""
    workers: int | None = None
    """The number of threads for each native search; None for one per processor."""


@define
class Searching:
    """Runs the searches of one comparison within a shared time budget."""

    request: ComparisonRequest
    began: float = field(factory=time.monotonic)
    most: int = 0
    """The state count of the largest search so far, as an estimate for the next one."""
    engine: str = ""
    """The engine that the last search used."""

    def left(self) -> float | None:
        """Return the remaining seconds, or None if there is no time limit."""
        limit = self.request.timeout_s
        return None if limit is None else max(0.01, limit - (time.monotonic() - self.began))

    def is_over(self) -> bool:
        """True once the time is up, or the user has interrupted."""
        limit, stopped = self.request.timeout_s, self.request.stopped
        return (limit is not None and time.monotonic() - self.began >= limit) or (
            stopped is not None and stopped()
        )

    def check(self, model: Model[Any] | Declaration, *, alike: bool = False, **options: Any) -> Result:
        """Check a model within the remaining time.

        Once a search has been too large for the reference engine, later ones start on the native engine. Pass
        `alike` if this search will be as slow as the last one.
        """
        large = self.most > TRIAL_STATES or (alike and self.engine == "native")
        with skipping_trial(large):
            result = check(
                model,
                timeout_s=self.left(),
                workers=None if options.get("engine") == "python" else self.request.workers,
                progress=self.request.progress,
                stopped=self.request.stopped,
                **options,
            )
        self.engine = result.engine
        if result.states is not None:
            self.most = max(self.most, result.states.distinct)
        return result
