"""A time-limited search of the reachable states, for violations of properties that a proof left undecided."""

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.checking.one_check import run_check
from checker.engine.reference.watchdog import with_watchdog
from checker.engine.search.options import CheckOptions
from checker.lang.errors import SpecError
from checker.lang.model import Model
from checker.proofs.attempt import SEARCH_S
from checker.proofs.session import Session
from checker.result.result import Result


def search_in_session(
    model: Model[Any],
    names: Sequence[str],
    options: CheckOptions,
    session: Session,
    seconds: float = SEARCH_S,
) -> Result | None:
    """Check the named properties as a stage of a proof. Return None if time runs out before there is a result."""
    session.begin("searching reachable states")
    remaining_s = session.seconds_left(seconds)
    if not names or session.out_of_budget():
        return None
    try:
        return search_reachable_states(
            model, names, options, timeout_s=remaining_s or seconds, stopped=session.stopped
        )
    except SpecError as error:
        if error.problem.code != "run/unfinished":
            raise
        return None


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
    options = evolve(options, properties=names, stopped=stopped, advice=False)
    return run_check(model, options.with_budget(timeout_s=timeout_s))
