"""Checks a model as it is, and without each of its assumptions, within a budget for each."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile
from typing import Any

from checker.explore.budget import INTERRUPTED, ProgressSink
from checker.lang.declarations import declare
from checker.lang.errors import SpecError
from checker.lang.model import Model, identify
from checker.result.assumptions import AssumptionKind, Audit, WithoutOne
from checker.result.cells import cell_of, undecided
from checker.result.result import Result
from checker.surveys.assumptions.relax import Assumption, assumptions_of, waived_by
from checker.surveys.budgeted import Limits

Others = Callable[[Sequence[Assumption], Sequence[str]], Iterable[WithoutOne]]
"""Checks the named properties of a model without each of these assumptions, in their order."""


def audit(
    model: Model[Any],
    *,
    properties: Sequence[str] | None = None,
    limits: Limits | None = None,
    name: str | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
    others: Others | None = None,
) -> Audit:
    """Each property of a model, with each of its assumptions left out.

    `properties` names those to look at: by default all but a `sometimes` that the model reaches, since without an
    assumption that only becomes easier.
    Once `stopped`, what is left is undecided.  `others` checks the models without an assumption; by default this process
    does, one after the other.

    Raises SpecError for a mistake in the spec and CallError for one in the call.
    """
    within = limits or Limits()
    declaration = declare(model)
    first = within.check(declaration, properties, progress, stopped)
    asked = [
        prop
        for prop in first.properties
        if prop.kind != "sometimes" or not prop.holds or properties is not None
    ]
    names = [prop.name for prop in asked]

    made = assumptions_of(model)
    if others is None:
        is_over = stopped or (lambda: False)
        left = takewhile(lambda _: not is_over(), made)
        rows = [without_one(one, names, within, progress, stopped) for one in left]
    else:
        rows = [*others(made, names)]
    rows += [_left_open(one, names, stopped=INTERRUPTED) for one in made[len(rows) :]]
    return Audit(
        spec=name or identify(type(model)),
        constants=first.constants,
        properties=tuple((prop.name, prop.kind) for prop in asked),
        waived=tuple((one.name, one.without) for one in waived_by(model)),
        as_it_is=_row((None, "", ""), names, first),
        rows=tuple(rows),
        max_states=within.max_states,
    )


def without_one(
    assumption: Assumption,
    names: Sequence[str],
    limits: Limits,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> WithoutOne:
    """These properties of a model without one of its assumptions."""
    about = (assumption.kind, assumption.name, assumption.without)
    try:
        return _row(about, names, limits.check(assumption.declaration, names, progress, stopped))
    except SpecError as error:
        return _left_open(assumption, names, error=f"{error.problem.code}: {error.problem.what}")


def _row(about: tuple[AssumptionKind | None, str, str], names: Sequence[str], result: Result) -> WithoutOne:
    return WithoutOne(
        *about,
        tuple(cell_of(result[each]) for each in names),
        None if result.states is None else result.states.distinct,
        result.stopped,
        warnings=result.warnings,
    )


def _left_open(
    assumption: Assumption, names: Sequence[str], *, stopped: str | None = None, error: str | None = None
) -> WithoutOne:
    """A model that was not looked at: there was no time left, or it has a mistake without the assumption."""
    about = (assumption.kind, assumption.name, assumption.without)
    return WithoutOne(*about, tuple(map(undecided, names)), stopped=stopped, error=error)
