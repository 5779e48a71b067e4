"""Lower budgets for the default check of a toy spec. A test that expects a pass needs a sibling that finds a fault."""

import pytest

from checker.checking.plan import budgets, simulation, wide_walks
from checker.checking.plan.cluster_stages import ClusterStages
from checker.checking.plan.larger_searches import LargerSearches

SMALL = {
    "STEPS_PER_STATE": 1,
    "MIN_STEPS": 1_000,
    "BRIEF_STEPS": 100,
    "VARIANT_STEPS": 1_000,
    "FAULT_STEPS": 300,
}


def lower_budgets(monkeypatch: pytest.MonkeyPatch, **changes: int) -> None:
    """Set the small budgets, apart from `changes`, until the test ends."""
    for name, value in (SMALL | changes).items():
        monkeypatch.setattr(budgets, name, value)
    monkeypatch.setattr(simulation, "FEWER_NODES_STEPS", (100, 500))
    monkeypatch.setattr(wide_walks, "MIN_WALK_STEPS", 2_000)
    monkeypatch.setattr(wide_walks, "WALK_STEPS", {"native": 20_000, "python": 500})


def skip_larger_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave out the exhaustive stages of the recheck, for a test of the simulator."""
    monkeypatch.setattr(ClusterStages, "search_networks", lambda *_, **__: None)
    for stage in ("search_first_round", "search_further"):
        monkeypatch.setattr(LargerSearches, stage, lambda _: None)
