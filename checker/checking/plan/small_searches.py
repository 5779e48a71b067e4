"""Searches a further instance of a model with processes by running its coroutines, which compiles nothing.

Lowering and compiling such an instance takes several seconds, however few states it has. Only a plain pass counts here.
Whatever else happens is left to the usual engines, so traces, errors and warnings do not depend on this shortcut.
"""

from contextlib import suppress
from typing import Any

from attrs import evolve

from checker.checking.one_check import loses_nothing, run_check
from checker.checking.plan import budgets
from checker.checking.plan.larger_instances import list_sizes
from checker.engine.search.options import CheckOptions
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.errors import QuorateError
from checker.lang.model import Model
from checker.result.diagnostics import LIMIT_CODES
from checker.result.result import Result


def search_uncompiled(
    model: Model[Any], own: Declaration, first: Result, options: CheckOptions
) -> Result | None:
    """Return the result of an instance if it passes. `own` declares the model that the `first` search has checked.

    The count of states is scaled to what the first search's symmetry would leave, so that sizes can be compared.
    """
    if lowering_of(own.model) is None or options.engine != "auto" or not loses_nothing(own, options):
        return None
    if any(getattr(own.model, name) != size for name, size in list_sizes(model).items()):
        return None  # without symmetry, one more member costs too much
    counts = first.states
    unreduced = counts and (counts.represented or counts.distinct)
    if (
        counts is None
        or not unreduced
        or first.engine != "native"
        or unreduced > budgets.UNCOMPILED_STATES / 4
    ):
        return None
    limited = options.with_budget(
        max_states=budgets.UNCOMPILED_STATES, whole_levels=False, python_states=None
    )
    with suppress(QuorateError):
        result = run_check(model, evolve(limited, engine="asyncio", workers=None))
        is_limited = any(each.code in LIMIT_CODES for each in result.warnings) or any(
            bound.guessed for bound in result.bounds_reached
        )
        if result.has_passed and not (result.stopped or is_limited) and result.states is not None:
            states = max(1, result.states.distinct * counts.distinct // unreduced)
            return evolve(result, states=evolve(result.states, distinct=states))
    return None
