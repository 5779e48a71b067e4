"""Checks several models, and puts their properties side by side."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.checking.choice import names_of
from checker.explore.budget import INTERRUPTED, ProgressSink
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import CallError, SpecError, suggestion
from checker.lang.model import Model
from checker.result.cells import cell_of, undecided
from checker.result.comparison import Compared, Comparison
from checker.surveys.budgeted import Limits


def compare(
    models: Sequence[tuple[str, Model[Any]]],
    *,
    properties: Sequence[str] | None = None,
    limits: Limits | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> Comparison:
    """What becomes of each property in each model that has it; models are given with their names.

    `properties` names those to look at: by default all but a `sometimes` that each model reaches which has it.  Once
    `stopped`, what is left is undecided.

    Raises SpecError for a mistake in a spec, and CallError where no model has a property that is named.
    """
    within = limits or Limits()
    declarations = [(spec, declare(model)) for spec, model in models]
    _all_known(properties or (), [declaration for _, declaration in declarations])

    def compared(spec: str, declaration: Declaration) -> Compared:
        known = names_of(declaration)
        asked = None if properties is None else [name for name in properties if name in known]
        constants = tuple((constant.name, constant.value) for constant in declaration.constants)
        about = Compared(spec, declaration.doc.partition("\n")[0], constants)
        if asked == []:
            return about
        if stopped is not None and stopped():
            return evolve(about, cells=tuple(map(undecided, asked or known)), stopped=INTERRUPTED)
        try:
            result = within.check(declaration, asked, progress, stopped)
        except SpecError as error:
            return evolve(about, error=f"{error.problem.code}: {error.problem.what}")
        return evolve(
            about,
            cells=tuple(map(cell_of, result.properties)),
            states=None if result.states is None else result.states.distinct,
            stopped=result.stopped,
            warnings=result.warnings,
            limits=result.limits,
        )

    found = [compared(*each) for each in declarations]
    if properties is None:
        found = _without_reached(found, declarations)
    return Comparison(tuple(found))


def _without_reached(
    models: Sequence[Compared], declarations: Sequence[tuple[str, Declaration]]
) -> list[Compared]:
    """The models without the cells of each `sometimes` that none of them misses."""
    sometimes = {p.name for _, each in declarations for p in each.properties if p.kind == "sometimes"}
    missed = {cell.property for model in models for cell in model.cells if not cell.holds}
    left_out = sometimes - missed
    return [
        evolve(model, cells=tuple(cell for cell in model.cells if cell.property not in left_out))
        for model in models
    ]


def _all_known(names: Sequence[str], declarations: Sequence[Declaration]) -> None:
    """Raises CallError for a name that no model has."""
    known = {name for declaration in declarations for name in names_of(declaration)}
    for name in names:
        if name not in known:
            raise CallError(
                "call/unknown-property",
                f"none of these specs has a property `{name}`",
                instead=suggestion(name, known),
            )
