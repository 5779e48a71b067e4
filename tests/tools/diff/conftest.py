"""Fixtures that make the comparison of a toy spec cheaper. A test that uses them must assert what was found, and why."""

import pytest

from checker.checking.plan.simulation import Simulation
from checker.tools.diff import coverage, diff, larger_systems, recovery, searching, shared_steps
from tests.checking.small_budgets import lower_budgets


@pytest.fixture
def no_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    """Search the larger systems without trying a proof first. It only saves searches, and a toy's are cheaper."""
    monkeypatch.setattr(diff, "prove_quickly", lambda *_: ())


@pytest.fixture
def no_larger_systems(monkeypatch: pytest.MonkeyPatch, no_proof: None) -> None:
    """Do not look for a regression that needs more nodes or faults. Gains are still confirmed with more faults."""
    monkeypatch.setattr(larger_systems, "list_instances", lambda _: [])


@pytest.fixture
def no_recheck(monkeypatch: pytest.MonkeyPatch, no_larger_systems: None) -> None:
    """Search each version only with its own constants."""
    check = searching.check_with_recheck
    monkeypatch.setattr(
        searching, "check_with_recheck", lambda model, options, _: check(model, options, False)
    )


@pytest.fixture
def small_budgets(monkeypatch: pytest.MonkeyPatch, no_proof: None) -> None:
    """Run every search and simulation with a fraction of its budget."""
    lower_budgets(monkeypatch)
    monkeypatch.setattr(searching, "COMPARED_STEPS", 1_000)
    monkeypatch.setattr(recovery, "STEPS", 1_000)  # 400 miss the stalls of test_pull_requests.py
    monkeypatch.setattr(recovery, "OLD_STEPS", 2_000)
    monkeypatch.setattr(recovery, "MIN_ENDINGS", 3)
    monkeypatch.setattr(coverage, "MAX_STATES", 100)
    monkeypatch.setattr(coverage, "CLUSTER_STATES", 30)
    monkeypatch.setattr(shared_steps, "MAX_STATES", 200)
    monkeypatch.setattr(shared_steps, "DETAIL_STATES", 50)
    monkeypatch.setattr(Simulation.visit, "__defaults__", (1_000,))
