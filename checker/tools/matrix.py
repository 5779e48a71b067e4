"""Checks several models and tabulates their properties side by side."""

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.checking.selection import names_of
from checker.engine.declare import declare
from checker.engine.search.budget import INTERRUPTED, ProgressSink
from checker.frontend.declared import Declaration
from checker.lang.errors import CallError, SpecError, suggestion
from checker.lang.model import Model
from checker.result.cells import cell_of, undecided
from checker.result.comparison import ComparedModel, Comparison
from checker.tools.budgeted import Limits


def compare(
    models: Sequence[tuple[str, Model[Any]]],
    *,
    properties: Sequence[str] | None = None,
    limits: Limits | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> Comparison:
    """Check each (name, model) pair and return a table of the outcomes by property.

    `properties` selects the properties. The default is all except the `sometimes` properties that are reached
    in every model that has them. Once `stopped` returns true, the remaining models are undecided.

    Raises SpecError for an error in a spec, and CallError if no model has one of the named properties.
    """
    budget = limits or Limits()
    declarations = [(spec, declare(model)) for spec, model in models]
    _require_known_properties(properties or (), [declaration for _, declaration in declarations])

    def check_model(spec: str, declaration: Declaration) -> ComparedModel:
        available = names_of(declaration)
        selected = None if properties is None else [name for name in properties if name in available]
        constants = tuple((constant.name, constant.value) for constant in declaration.constants)
        row = ComparedModel(spec, declaration.doc.partition("\n")[0], constants)
        if selected == []:
            return row
        if stopped is not None and stopped():
            return evolve(row, cells=tuple(map(undecided, selected or available)), stopped=INTERRUPTED)
        try:
            result = budget.check(declaration.model, selected, progress, stopped)
        except SpecError as error:
            return evolve(row, error=f"{error.problem.code}: {error.problem.what}")
        return evolve(
            row,
            cells=tuple(map(cell_of, result.properties)),
            states=None if result.states is None else result.states.distinct,
            stopped=result.stopped,
            warnings=result.warnings,
            limits=result.limits,
        )

    rows = [check_model(*pair) for pair in declarations]
    if properties is None:
        rows = _without_reached(rows, declarations)
    return Comparison(tuple(rows))


def _without_reached(
    models: Sequence[ComparedModel], declarations: Sequence[tuple[str, Declaration]]
) -> list[ComparedModel]:
    """Drop the cells of each `sometimes` property that is reached in every model that has it."""
    properties = (prop for _, declaration in declarations for prop in declaration.properties)
    sometimes = {prop.name for prop in properties if prop.kind == "sometimes"}
    missed = {cell.property for model in models for cell in model.cells if not cell.holds}
    omitted = sometimes - missed
    return [
        evolve(model, cells=tuple(cell for cell in model.cells if cell.property not in omitted))
        for model in models
    ]


def _require_known_properties(names: Sequence[str], declarations: Sequence[Declaration]) -> None:
    """Raise CallError if a name is not a property of any model."""
    available = {name for declaration in declarations for name in names_of(declaration)}
    for name in names:
        if name not in available:
            raise CallError(
                "call/unknown-property",
                f"none of these specs has a property `{name}`",
                instead=suggestion(name, available),
            )
