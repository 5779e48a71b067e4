"""Which steps prevent a deadlock. A fault that the bounds rule out does not."""

from typing import Any

import pytest

from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.deadlocks import is_deadlock
from checker.result.result import Evidence
from tests.engine.search.raw_search import run_search
from tests.engine.search.waiting import Unanswered, UnansweredAndUnmarked, UnansweredBehindABoundary
from tests.one_search import check


@pytest.mark.parametrize("order", ["bfs", "dfs"])
@pytest.mark.parametrize("symmetry", [True, False], ids=["symmetry", "whole"])
@pytest.mark.parametrize("crashes", [0, 2])
def test_a_crash_beyond_the_budget_does_not_prevent_a_deadlock(
    order: Any, symmetry: bool, crashes: int
) -> None:
    """The clients are stuck once the crash budget is used up. The bound is still reported."""
    seen = run_search(Unanswered(crashes=crashes), order=order, symmetry=symmetry)
    (violation,) = seen.violations
    last = violation.behaviour[-1].state
    assert violation.name == "deadlock_freedom"
    assert (set(last.asked.values()), last.crashed) == ({True}, crashes)
    assert order == "dfs" or violation.depth == 1 + 2 + crashes
    assert [(bound.kind, bound.bound.split(":")[0]) for bound in seen.bounds] == [("type", "crashed")]


def test_a_crash_within_the_budget_prevents_a_deadlock() -> None:
    """No state before the last crash is a deadlock."""
    (violation,) = run_search(Unanswered(crashes=2), keep_going=True).violations
    assert violation.behaviour[-1].state.crashed == 2


def test_any_other_action_beyond_the_bounds_prevents_a_deadlock() -> None:
    """The protocol could take it, as in TLA+."""
    seen = run_search(UnansweredAndUnmarked())
    assert (seen.violations, seen.complete) == ((), True)


@pytest.mark.parametrize("limit", [0, 1])
def test_a_boundary_rules_a_fault_out_as_well(limit: int) -> None:
    """A boundary is the other way to limit the number of faults."""
    seen = run_search(UnansweredBehindABoundary(most=limit))
    (violation,) = seen.violations
    assert violation.depth == 1 + 2 + limit
    assert {bound.kind for bound in seen.bounds} == {"boundary"}


def test_a_result_shows_the_deadlock_within_bounds() -> None:
    """Only the last state of the trace satisfies `is_deadlock`."""
    result = check(Unanswered())["deadlock_freedom"]
    assert result.verdict.evidence is Evidence.VIOLATED
    assert result.trace is not None
    system = ReferenceSystem(declare(Unanswered()))
    stuck = [is_deadlock(system, step.state) for step in result.trace.steps]
    assert stuck == [False, False, False, True]
