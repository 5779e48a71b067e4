"""What is to be searched, and what a search has found: the data that go to an engine and come back.

A task holds declarations and numbers.  Each engine makes its own predicates of them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal

from attrs import frozen

from checker.explore.budget import Meter
from checker.explore.exploration import ActionCount, Exploration
from checker.explore.reference.system import ReferenceSystem
from checker.explore.search import Checks
from checker.explore.storage import DiskOptions, RayOptions
from checker.explore.symmetry.reduction import Reduction, reduction_of
from checker.explore.system import Predicate
from checker.lang.declarations import Declaration, Property
from checker.temporal.check import Liveness

Engine = Literal["auto", "python", "native"]
Order = Literal["bfs", "dfs"]


@frozen
class Walks:
    """Random behaviours to be walked: how many, of how many states at most, and from which seed.

    `before` is how many of the same seed others walk: only native code can leave those out.
    """

    behaviours: int
    depth: int
    seed: int
    before: int = 0


@frozen
class Task:
    """A search for violations of some properties of a model; with `walks`, in random behaviours alone.

    `refinements` are predicates over steps: whether the abstract model has such a step.  `liveness` are the temporal
    properties that are looked at after the search.
    """

    declaration: Declaration
    properties: tuple[Property, ...]
    meter: Meter
    order: Order = "bfs"
    deadlock: bool = True
    refinements: tuple[Predicate, ...] = ()
    liveness: Liveness | None = None
    walks: Walks | None = None
    keep_going: bool = False
    symmetry: bool = True
    seed: int | None = None
    workers: int | None = None
    compact_bits: int | None = None
    shelter: DiskOptions | None = None
    spread: RayOptions | None = None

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
) -> tuple[Reduction | None, tuple[str, ...]]:
    """The symmetry that a search may use, None for none, and remarks about what it leaves out."""
    if not task.symmetry:
        return None, ()
    apart = None if task.liveness is None else task.liveness.apart
    return reduction_of(task.declaration, system, [*checks.always, *checks.sometimes], checks.steps, apart)


@frozen
class Explored:
    """What was found, by which engine, over which sorts symmetry was used, and what is to be remarked.

    `notes`, `warnings` and `not_native` are those of a result.
    """

    exploration: Exploration
    engine: str
    sorts: tuple[tuple[str, int], ...] = ()
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    not_native: str | None = None


def unexplored(task: Task, engine: Engine) -> Explored:
    """What is known before a search."""
    counts = {action.name: ActionCount() for action in task.declaration.actions}
    nothing = Exploration(0, 0, 0, task.meter.seconds, (), (), counts, (), None, False)
    return Explored(nothing, "native" if engine == "native" else "python")
