"""Prepares the random simulation of a model, and turns its outcome into a result.

One process may walk all behaviours, or several processes may each walk some of them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import frozen

from checker.checking.choice import Chosen, only_safety, select
from checker.checking.engines import explore
from checker.checking.judge import judge
from checker.checking.task import Engine, Explored, Task, Walks
from checker.explore.budget import Meter
from checker.lang.declarations import declare
from checker.lang.model import Model, identify
from checker.lint import lint
from checker.result.result import Result
from checker.temporal.refinement.check import Refining, refining


@frozen
class RandomBehaviours:
    """The random behaviours of one model, and the properties that they are judged by."""

    task: Task
    chosen: Chosen
    refined: Refining
    doubts: tuple[str, ...]

    @classmethod
    def of(
        cls,
        model: Model[Any],
        walks: Walks,
        meter: Meter,
        properties: Sequence[str] | None = None,
        *,
        lemmas: bool = False,
        deadlock: bool = True,
        workers: int | None = None,
    ) -> RandomBehaviours:
        """Raises SpecError for a mistake in the spec and CallError for one in the call."""
        declaration = declare(model)
        doubts = lint(declaration)
        chosen = only_safety(
            select(declaration, properties, deadlock, lemmas=lemmas),
            properties,
            "a random behaviour ends too soon",
        )
        refined = refining(declaration.without_lemmas(but=chosen.properties), chosen.refinements, meter.poll)
        task = Task(
            declaration=refined.declaration,
            properties=chosen.properties,
            meter=meter,
            deadlock=chosen.deadlock,
            refinements=refined.steps,
            walks=walks,
            symmetry=False,
            workers=workers,
        )
        return cls(task, chosen, refined, doubts)

    def walk(self, engine: Engine) -> Explored:
        """Walk all of them in this process."""
        return explore(self.task, engine)

    def judged(self, explored: Explored, name: str | None) -> Result:
        """What they show; never that a property holds."""
        assert self.task.walks is not None
        seed = f"seed {self.task.walks.seed}: the same seed gives the same behaviours."
        return judge(
            self.task.declaration,
            [*self.chosen.properties, *self.refined.mappings],
            self.refined.added_to(explored.exploration),
            spec=name or identify(type(self.task.declaration.model)),
            engine=explored.engine,
            mode="simulate",
            deadlock=self.chosen.deadlock,
            notes=(seed, *explored.notes, *self.chosen.notes),
            warnings=(*self.doubts, *explored.warnings),
            not_native=explored.not_native,
        )
