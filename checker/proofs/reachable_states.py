"""A time-limited search of the reachable states, for violations of properties that a proof left undecided."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.checking.one_check import run_check
from checker.explore.options import CheckOptions
from checker.explore.reference.watchdog import with_watchdog
from checker.lang.model import Model
from checker.result.result import Result


@with_watchdog
def search_reachable_states(
    model: Model[Any],
    names: Sequence[str],
    options: CheckOptions,
    *,
    timeout_s: float | None,
    stopped: Callable[[], bool] | None = None,
) -> Result:
    """Check the named properties within `timeout_s` seconds.

    Raises SpecError for an error in the spec, and SpecError `run/unfinished` if time ran out before there was
    any result.
    """
    budget = evolve(options.budget, timeout_s=timeout_s)
    return run_check(model, evolve(options, properties=names, budget=budget, stopped=stopped))
