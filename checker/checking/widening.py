"""Repeats a search with higher caps on its guessed bounds, while a cap cuts it and the state budget allows.

`count: int` declares no bound, so the checker guesses one, up to a cap. The count may stop at 40, or never, and no
search can tell a large model from an infinite one. So the first one has low caps and the user's budget, and each later
one a budget of states. If that runs out, the last complete search stands, with its warning.

Every result comes from one search, and lists the bounds that this search reached. So giving up never turns a cut model
into an exhaustive pass. A cap only removes behaviours, so a violation counts at any level, even if its search is
incomplete. A declared bound is never raised. tests/checking/test_widening.py has each of these outcomes.
"""

from collections.abc import Callable

from attrs import evolve

from checker.checking.caveats import add_warnings
from checker.checking.engines import is_native_obstacle
from checker.engine.search.budget import Meter
from checker.engine.search.options import CheckOptions
from checker.frontend.processes import skipped_pauses
from checker.lang.errors import SpecError
from checker.lang.guesses import CAP_LEVELS, at_cap_level, cap_level
from checker.result.diagnostics import Diagnostic, NoteCode, StopReason, WarningCode
from checker.result.result import Result

PYTHON_STATES, NATIVE_STATES = 20_000, 1_000_000
"""The default state budgets of the first wider search. Each further level has larger states, and a quarter of them."""

BLOCKING_STATES = 600
"""The same with blocking processes, whose states cost milliseconds each."""

PAUSE_STATES = 1_500
"""The default state budget of the search with pauses."""

MULTIPLE = 4
"""A wider search may always have this many times the states of the first one."""

Search = Callable[[Callable[[], Meter]], Result]
"""Declares and searches a model. Its argument returns the meter."""


def search_with_widening(
    search: Search, start_meter: Callable[[], Meter], options: CheckOptions, states: int
) -> Result:
    """Return the result of the first search that has a violation, or else of the widest one that is complete.

    `states` is the budget of the first wider search in Python.
    """
    result = search(start_meter)
    if options.disk or options.ray or options.walks or result.states is None:
        return result  # stored states have one layout, and walks have no state budget
    min_states, previous_caps = MULTIPLE * result.states.distinct, set[str]()
    for level in CAP_LEVELS[1:]:
        caps = {bound.bound for bound in result.bounds_reached if bound.guessed}
        if caps <= previous_caps or result.stopped or (result.violated and not options.keep_going):
            break
        with at_cap_level(level):
            wider = _search_within_budget(search, start_meter(), min_states, states, 4 ** (level - 1))
        if wider is None or (wider.stopped and len(wider.violated) <= len(result.violated)):
            text = f"a search with higher caps was abandoned{_describe_progress(wider)}. A larger --max-states lets it go on."
            note = Diagnostic(NoteCode.RECHECK_CUT_SHORT, text)
            return evolve(result, seconds=start_meter().seconds, notes=(*result.notes, note))
        result, previous_caps = wider, caps
    return result


def search_with_pauses(search: Search, start_meter: Callable[[], Meter], options: CheckOptions) -> Result:
    """Search a model with blocking processes without pauses of the clock, and then with them within a budget.

    Packages read the clock for their bookkeeping, and a pause at each reading multiplies the states. A pause only adds
    behaviours, so a violated invariant counts without it. A `sometimes` or a wait may need one, so those do not.
    """
    if options.walks:
        return search(start_meter)
    token = skipped_pauses.set(skipped := set[str]())
    try:
        first = search_with_widening(search, start_meter, options, BLOCKING_STATES)
    finally:
        skipped_pauses.reset(token)
    failed = first.violated or [prop for prop in first.properties if not prop.holds]
    kinds = {prop.kind for prop in failed}
    is_unsafe = any(prop.kind in ("always", "step") for prop in first.violated)
    if not skipped or first.stopped or (is_unsafe and not options.keep_going):
        return first
    limit = max(PAUSE_STATES, MULTIPLE * (first.states.distinct if first.states else 0))
    is_optional = kinds <= {"deadlock"} and start_meter().budget.max_states is None

    def search_paused(start: Callable[[], Meter]) -> Result:
        if is_optional and not cap_level.get():
            return search(lambda: start().with_state_limit(limit))
        return search(start)

    second = search_with_widening(search_paused, start_meter, options, BLOCKING_STATES)
    if second.has_passed or second.violated or not kinds <= {"deadlock"}:
        return second
    text = (
        f"only the behaviours without a pause of the clock were covered. The search with pauses was abandoned"
        f"{_describe_progress(second)}; a larger --max-states lets it go on."
    )
    return add_warnings(
        evolve(first, seconds=start_meter().seconds), Diagnostic(WarningCode.MODEL_LIMIT, text)
    )


def _describe_progress(result: Result | None) -> str:
    if result is None or not result.states or not result.states.distinct:
        return ""
    return f" after {result.states.distinct:,} states, at depth {result.states.depth}"


def _search_within_budget(
    search: Search, meter: Meter, min_states: int, python_states: int, divisor: int
) -> Result | None:
    """Search with the user's state limit, or else with that of the engine. None if the states are too large."""

    def run(states: int) -> Result:
        limit = max(min_states, states // divisor)
        return search(lambda: meter.with_state_limit(min(limit, meter.budget.max_states or limit)))

    try:
        if meter.budget.max_states is not None and not meter.budget.whole_levels:  # else the limit is our own
            return search(lambda: meter)
        result = run(python_states)
        is_cut = result.stop_reason is StopReason.STATE_LIMIT and not result.violated
        return run(NATIVE_STATES) if is_cut and result.engine == "native" else result
    except SpecError as error:
        if is_native_obstacle(error) or error.problem.code == "type/too-many-keys":
            return None
        raise
