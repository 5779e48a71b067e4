"""Random behaviours on the machines of a cluster, each of which walks some of them.

Behaviour number n is the same wherever it is walked, so the result does not depend on the number of machines.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from attrs import evolve, frozen

from checker.checking.random_behaviours import RandomBehaviours
from checker.checking.task import Explored, unexplored
from checker.explore.budget import ProgressSink
from checker.explore.exploration import ActionCount, BoundReached, Exploration, Violation
from checker.explore.options import CheckOptions, Walks
from checker.explore.ray_cluster import machines
from checker.library.constants import instantiate
from checker.library.finding import find
from checker.result.result import Result
from checker.surveys.processes import side_by_side

SHARES = 4
"""For each processor: so a slow one holds up the others for a quarter of the time at most."""


@frozen
class SimulationRequest:
    """What is to be simulated, in the words of the command line, which every machine understands."""

    spec: str
    constants: tuple[str, ...]
    options: CheckOptions
    deadline: float | None = None
    """As time.time() counts, which machines have in common."""

    @property
    def walks(self) -> Walks:
        """The walks to take."""
        assert self.options.walks is not None
        return self.options.walks

    def behaviours(self, sink: ProgressSink | None, stopped: Callable[[], bool] | None) -> RandomBehaviours:
        """The behaviours, on this machine."""
        left_s = None if self.deadline is None else max(0.01, self.deadline - time.time())
        budget = evolve(self.options.budget, timeout_s=left_s)
        options = evolve(
            self.options, budget=budget, engine="native", workers=1, progress=sink, stopped=stopped
        )
        return RandomBehaviours.of(instantiate(find(self.spec), self.constants), options)


def simulate_on_cluster(
    asked: SimulationRequest,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> Result:
    """Walk random behaviours on the cluster to which this process is connected: see `processes.on_cluster`."""
    here = asked.behaviours(progress, stopped)
    meter, total = here.task.meter, asked.walks.behaviours
    processors = max(1, sum(count for _, count in machines()))
    found = unexplored(here.task)
    together = found.exploration
    for found in side_by_side(_walk, shares(asked, SHARES * processors), processors, meter.stopped):
        together = _merge((together, found.exploration))
        meter.look(0, together.generated, together.depth, total - together.behaviours)
        if together.violations or together.stopped:
            break
    if together.behaviours < total and not together.violations:
        reason = meter.look(0, together.generated, together.depth, total - together.behaviours)
        together = evolve(together, stopped=reason or together.stopped)
    together = evolve(together, seconds=meter.seconds, workers=processors)
    return here.judged(evolve(found, exploration=together))


def shares(asked: SimulationRequest, most: int) -> Sequence[SimulationRequest]:
    """The same behaviours in at most so many requests, in their order."""
    walks = asked.walks
    size = -(-walks.behaviours // most)
    parts = [
        Walks(min(size, walks.behaviours - before), walks.depth, before)
        for before in range(0, walks.behaviours, size)
    ]
    return [evolve(asked, options=evolve(asked.options, walks=part)) for part in parts]


def _walk(share: SimulationRequest, stopped: Callable[[], bool]) -> Explored:
    return share.behaviours(None, stopped).walk()


def _merge(parts: Sequence[Exploration]) -> Exploration:
    """One exploration for several, in the order of their behaviours: the first violation counts, as in one process."""
    first = next((place for place, part in enumerate(parts) if part.violations), len(parts) - 1)
    parts = parts[: first + 1]  # one process ends with the first violation
    actions = {name: ActionCount() for name in parts[0].actions}
    left_to_python = Counter[str]()
    for part in parts:
        left_to_python.update(dict(part.left_to_python))
        for name, count in part.actions.items():
            actions[name].taken += count.taken
            actions[name].added += count.added
    return evolve(
        parts[-1],
        distinct=sum(part.distinct for part in parts),
        generated=sum(part.generated for part in parts),
        depth=max(part.depth for part in parts),
        reached=_first_of_each(part.reached for part in parts),
        actions=actions,
        bounds=_bounds(parts),
        stopped=next((part.stopped for part in parts if part.stopped), None),
        behaviours=sum(part.behaviours for part in parts),
        abandoned=sum(part.abandoned for part in parts),
        left_to_python=tuple(left_to_python.items()),
    )


def _first_of_each(found: Iterable[Sequence[Violation]]) -> tuple[Violation, ...]:
    first: dict[str, Violation] = {}
    for violations in found:
        for violation in violations:
            first.setdefault(violation.name, violation)
    return tuple(first.values())


def _bounds(parts: Sequence[Exploration]) -> tuple[BoundReached, ...]:
    """Each bound once, with the nearest step that met it."""
    met: dict[tuple[str, str], BoundReached] = {}
    for bound in (bound for part in parts for bound in part.bounds):
        before = met.get((bound.kind, bound.bound))
        if before is None:
            met[bound.kind, bound.bound] = bound
            continue
        nearest = min(before, bound, key=lambda one: one.first_depth)
        met[bound.kind, bound.bound] = evolve(nearest, times=before.times + bound.times)
    return tuple(met.values())
