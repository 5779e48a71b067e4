"""What is to be searched, and what a search has found: the data that go to an engine and come back.

A task holds declarations and numbers.  Each engine makes its own predicates of them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import frozen

from checker.diagnostics import Diagnostic, NoteCode, all_with_code
from checker.explore.budget import Meter
from checker.explore.exploration import ActionCount, Exploration
from checker.explore.options import CheckOptions
from checker.explore.reference.system import ReferenceSystem
from checker.explore.search import Checks
from checker.explore.symmetry.reduction import Reduction, reduction_of
from checker.explore.system import Predicate
from checker.lang.declarations import Declaration, Property
from checker.temporal.check import Liveness


@frozen
class Task:
    """A search for violations of some properties of a model.

    `refinements` are predicates over steps: whether the abstract model has such a step.  `liveness` are the temporal
    properties that are looked at after the search.  `deadlock` is false also if the selected properties exclude deadlock freedom.
    """

    declaration: Declaration
    properties: tuple[Property, ...]
    options: CheckOptions
    meter: Meter
    deadlock: bool = True
    refinements: tuple[Predicate, ...] = ()
    liveness: Liveness | None = None

    def checks(self, system: ReferenceSystem) -> Checks:
        """The properties as predicates that a search can ask."""
        return checks_of(system, self.properties, self.deadlock, self.refinements)


def checks_of(
    system: ReferenceSystem,
    selected: Sequence[Property],
    deadlock: bool,
    refinements: tuple[Predicate, ...] = (),
) -> Checks:
    """The selected properties, and steps of refinements, as predicates that a search can ask."""

    def kind(*wanted: str) -> Any:
        return tuple(system.predicates([prop.name for prop in selected if prop.kind in wanted]))

    return Checks(kind("always", "lemma"), (*kind("step"), *refinements), kind("sometimes"), deadlock)


def symmetry_of(
    task: Task, system: ReferenceSystem, checks: Checks
) -> tuple[Reduction | None, tuple[Diagnostic, ...]]:
    """The symmetry that a search may use, None for none, and notes about what it leaves out."""
    if not task.options.symmetry:
        return None, ()
    apart = None if task.liveness is None else task.liveness.apart
    reduction, notes = reduction_of(
        task.declaration, system, [*checks.always, *checks.sometimes], checks.steps, apart
    )
    return reduction, all_with_code(NoteCode.NO_SYMMETRY, notes)


@frozen
class Explored:
    """What was found, by which engine, over which sorts symmetry was used, and the diagnostics.

    `notes`, `warnings` and `not_native` are those of a result.
    """

    exploration: Exploration
    engine: str
    sorts: tuple[tuple[str, int], ...] = ()
    notes: tuple[Diagnostic, ...] = ()
    warnings: tuple[Diagnostic, ...] = ()
    not_native: Diagnostic | None = None


def unexplored(task: Task) -> Explored:
    """What is known before a search."""
    counts = {action.name: ActionCount() for action in task.declaration.actions}
    nothing = Exploration(0, 0, 0, task.meter.seconds, (), (), counts, (), None, False)
    return Explored(nothing, "native" if task.options.engine == "native" else "python")
