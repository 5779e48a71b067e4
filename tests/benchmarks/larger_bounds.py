"""The section on larger bounds: which strategy finds a bug that the bounds of a passing check hide."""

from collections.abc import Callable
from typing import Any

from attrs import evolve, frozen

from checker.api import check_model as check
from checker.checking.plan.budgets import WALK_MARGIN
from checker.checking.plan.larger_instances import bounds_among
from checker.checking.plan.wide_walks import DEPTHS, WALK_STEPS
from checker.checking.random_behaviours import RandomBehaviours
from checker.engine.search.options import CheckOptions, Walks
from checker.lang.model import constants_of
from checker.library.discovery import find
from tests.benchmarks.measure import WrongResult
from tests.benchmarks.table import head, row

BUDGET = WALK_STEPS["native"]


@frozen
class Case:
    """A broken variant, with constants that hide its bug."""

    spec: str
    constants: dict[str, int]
    properties: list[str] | None = None

    def model(self, raised_by: int = 0) -> Any:
        model = find(self.spec)(**self.constants)
        bounds = bounds_among(model, constants_of(model))
        return evolve(model, **{name: value + raised_by for name, value in bounds.items()})


CASES = [
    Case("paxos-any-report", {"max_ballot": 1}),
    Case("paxos-nodes-reuse-ballot", {}, ["agreement"]),
    Case("raft-commits-earlier-terms", {"max_term": 2, "max_in_flight": 1}),
    Case("raft-heartbeat-truncates", {"max_in_flight": 1}),
    Case("raft-snapshots-drop-tail", {"max_in_flight": 1}),
    Case("raft-snapshots-keep-conflicts", {"requests": 2}),
    Case("raft-reads-late-confirmations", {"max_in_flight": 1}),
    Case("raft-reads-at-once", {"max_term": 1}),
    Case("zab-longest-history", {"max_epoch": 2, "iterations": 4}),
]


def breadth_first(case: Case, seeds: int) -> str:
    """Use one worker: with more, thread timing decides which states of the last level fit in the budget."""
    result = check(case.model(1), properties=case.properties, max_states=BUDGET, temporal=False, workers=1)
    return "found" if result.refuted else "-"


def walks(*, swarm: bool) -> Callable[[Case, int], str]:
    def finds(case: Case, seed: int) -> bool:
        size = Walks(BUDGET // DEPTHS[0], DEPTHS[0], swarm=swarm)
        options = CheckOptions(properties=case.properties, engine="native", seed=seed, walks=size)
        return bool(RandomBehaviours.of(case.model(WALK_MARGIN), options).walk().exploration.violations)

    return lambda case, seeds: f"{sum(finds(case, seed) for seed in range(seeds))} of {seeds}"


def default_plan(case: Case, seeds: int) -> str:
    result = check(case.model(), properties=case.properties, larger_bounds=[*constants_of(case.model())])
    if not result.larger_bounds:
        raise WrongResult(f"{case.spec} does not pass with {case.constants}")
    if not result.refuted:
        return "-"
    trace = result.violated[0].trace
    assert trace is not None
    attempt = result.larger_bounds[-1]
    method = "simulation" if attempt.sample else "walk" if attempt.states is None else "search"
    return f"{method}, {len(trace.steps) - 1} steps"


STRATEGIES = {
    "breadth first": breadth_first,
    "uniform walks": walks(swarm=False),
    "swarm": walks(swarm=True),
    "`quorate check`": default_plan,
}


def section(*, runs: int, quick: bool) -> list[str]:
    """Build the table. Rounds differ only in their seed."""
    rows = []
    for case in CASES[:1] if quick else CASES:
        name = " ".join([case.spec, *(f"{key}={value}" for key, value in case.constants.items())])
        rows.append([name, *(strategy(case, runs) for strategy in STRATEGIES.values())])
    return [*head(["broken variant", *STRATEGIES]), *map(row, rows)]
