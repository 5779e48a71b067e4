"""Counters: the assumptions of each property."""

from typing import Any

import pytest

from checker.lang import Model
from checker.result.result import Evidence
from checker.tools.assumptions.audit import audit
from specs.counters.grow_only_counter import GrowOnlyCounter
from specs.counters.tagged_counter import TaggedCounter


@pytest.mark.parametrize(
    ("model", "rests_on"),
    [
        (
            TaggedCounter(rounds=2),
            {"tags": {"no_increment_is_lost"}, "fair_clients": {"all_increments_complete"}},
        ),
        (
            GrowOnlyCounter(),
            {
                "disks_lost": {"value_counts_observed_updates", "monotonic_reads"},
                "payloads_arrive": {"replicas_converge"},
            },
        ),
    ],
    ids=["tagged", "grow-only"],
)
def test_each_property_depends_on_the_expected_assumptions(
    model: Model[Any], rests_on: dict[str, set[str]]
) -> None:
    """Dropping an assumption violates exactly the listed properties."""
    assert {
        row.name: {cell.property for cell in row.cells if cell.verdict.evidence is Evidence.VIOLATED}
        for row in audit(model).rows
    } == rests_on
