"""Checks a model unchanged and then with each assumption dropped, with a separate budget for each check."""

from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile
from typing import Any

from checker.checking.selection import names_of
from checker.engine.search.budget import INTERRUPTED, ProgressSink
from checker.lang.errors import SpecError
from checker.lang.model import Model, identify
from checker.result.assumptions import AssumptionKind, Audit, WithoutOne
from checker.result.cells import cell_of, undecided
from checker.result.result import Result
from checker.tools.assumptions.relax import Assumption, assumptions_of, waived_by
from checker.tools.budgeted import Limits

RelaxedChecker = Callable[[Sequence[Assumption], Sequence[str]], Iterable[WithoutOne]]
"""A function that checks the named properties with each of the given assumptions dropped, in order."""


def audit(
    model: Model[Any],
    *,
    properties: Sequence[str] | None = None,
    limits: Limits | None = None,
    name: str | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
    others: RelaxedChecker | None = None,
) -> Audit:
    """Check the properties of a model with each of its assumptions dropped in turn.

    `properties` selects the properties. The default is all except the `sometimes` properties that the model
    reaches, since dropping an assumption only makes those easier to reach. Once `stopped` returns true, the
    remaining rows are undecided. `others` checks the relaxed models; by default they are checked sequentially
    in this process.

    Raises SpecError for an error in the spec and CallError for invalid arguments.
    """
    budget = limits or Limits()
    unchanged = budget.check(model, properties, progress, stopped)
    selected = [
        prop
        for prop in unchanged.properties
        if prop.kind != "sometimes" or not prop.holds or properties is not None
    ]
    names = [prop.name for prop in selected]

    assumptions = assumptions_of(model)
    if others is None:
        is_over = stopped or (lambda: False)
        remaining = takewhile(lambda _: not is_over(), assumptions)
        rows = [check_without(assumption, names, budget, progress, stopped) for assumption in remaining]
    else:
        rows = [*others(assumptions, names)]
    rows += [
        _undecided_row(assumption, names, stopped=INTERRUPTED) for assumption in assumptions[len(rows) :]
    ]
    return Audit(
        spec=name or identify(type(model)),
        constants=unchanged.constants,
        properties=tuple((prop.name, prop.kind) for prop in selected),
        waived=tuple(waived_by(model)),
        as_it_is=_build_row((None, "", ""), names, unchanged),
        rows=tuple(rows),
        max_states=budget.max_states,
    )


def check_without(
    assumption: Assumption,
    names: Sequence[str],
    limits: Limits,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> WithoutOne:
    """Check the named properties with one assumption dropped."""
    label = (assumption.kind, assumption.name, assumption.without)
    try:
        declaration = assumption.declaration
        # A model, unlike a declaration, leaves the check free to choose another engine.
        subject = declaration.model if assumption.kind == "constant" else declaration
        known = [name for name in names if name in names_of(declaration)]
        return _build_row(label, names, limits.check(subject, known, progress, stopped))
    except SpecError as error:
        return _undecided_row(assumption, names, error=f"{error.problem.code}: {error.problem.what}")


def _build_row(
    label: tuple[AssumptionKind | None, str, str], names: Sequence[str], result: Result
) -> WithoutOne:
    checked = {prop.name: prop for prop in result.properties}
    return WithoutOne(
        *label,
        cells=tuple(cell_of(checked[name]) if name in checked else undecided(name) for name in names),
        states=None if result.states is None else result.states.distinct,
        stopped=result.stopped,
        warnings=result.warnings,
    )


def _undecided_row(
    assumption: Assumption, names: Sequence[str], *, stopped: str | None = None, error: str | None = None
) -> WithoutOne:
    """Return an undecided row for a model that was not checked, because time ran out or it has a spec error."""
    label = (assumption.kind, assumption.name, assumption.without)
    return WithoutOne(*label, cells=tuple(map(undecided, names)), stopped=stopped, error=error)
