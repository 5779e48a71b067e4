"""Whether reachable states violate what a proof has left open: an engine searches them, for a limited time."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.checking.one_check import run_check
from checker.explore.options import CheckOptions
from checker.explore.reference.watchdog import in_time
from checker.lang.model import Model
from checker.result.result import Result


@in_time
def search_reachable_states(
    model: Model[Any],
    names: Sequence[str],
    options: CheckOptions,
    *,
    timeout_s: float | None,
    stopped: Callable[[], bool] | None = None,
) -> Result:
    """The result of a check of these properties, within so many seconds.

    Raises SpecError for a mistake in the spec, and another, `run/unfinished`, where nothing was found out.
    """
    budget = evolve(options.budget, timeout_s=timeout_s)
    return run_check(model, evolve(options, properties=names, budget=budget, stopped=stopped))
