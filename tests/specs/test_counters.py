"""Counters: examples from the papers, the assumptions of each property, and the linearizability monitor."""

from collections.abc import Iterator
from itertools import permutations
from typing import Any

import pytest

from checker.lang import Model, frozen
from checker.result.result import Evidence
from checker.tools.assumptions.audit import audit
from specs.counters.grow_only_counter import GrowOnlyCounter
from specs.counters.linearizable import Client, Linearizable
from specs.counters.plus_minus_counter import PlusMinusCounter, PlusMinusCounterOneVector
from specs.counters.state_based import Replica
from specs.counters.tagged_counter import TaggedCounter

X = Replica(1)


def test_a_decrement_survives_a_merge_with_an_older_state() -> None:
    """x increments, y copies that state, x decrements, and y's stale copy is merged back into x."""
    for model, value in ((PlusMinusCounter(), 0), (PlusMinusCounterOneVector(), 1)):
        up = model.incremented(model.zero(), X)
        down = model.decremented(up, X)
        assert model.value(model.merged(down, up)) == value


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


# -- linearizability ------------------------------------------------------------------------------


@frozen
class Judge(Linearizable[int]):
    """Of a counter that begins at 0."""

    def plus_one(self, value: int) -> int:
        return value + 1


CLIENTS = frozenset({Client(1), Client(2), Client(3)})
Event = tuple[Client, int | None]
"""A client's call or its result."""


def histories(so_far: tuple[Event, ...] = ()) -> Iterator[tuple[Event, ...]]:
    """Yield every history of clients that increment once each, with every possible result."""
    yield so_far
    for c in CLIENTS:
        if (c, None) not in so_far:
            yield from histories((*so_far, (c, None)))
        elif all(client != c or result is None for client, result in so_far):
            for result in (1, 2, 3):
                yield from histories((*so_far, (c, result)))


def is_accepted(history: tuple[Event, ...]) -> bool:
    """True if the monitor still has a possible linearization at the end of the history."""
    candidates, waiting = Judge().nothing_called(CLIENTS, 0), frozenset[Client]()
    for c, result in history:
        if result is None:
            waiting = waiting | {c}
        else:
            candidates = Judge().after_return(candidates, waiting, c, result)
            waiting = waiting - {c}
    return len(candidates) > 0


def is_linearizable(history: tuple[Event, ...]) -> bool:
    """Apply the definition: some order explains all results and respects real-time order."""
    results = {c: result for c, result in history if result is not None}
    called = [c for c, result in history if result is None]
    before = {
        (a, b) for a in results for b in called if history.index((a, results[a])) < history.index((b, None))
    }
    return any(
        results.keys() <= set(order)
        and all(order.index(c) + 1 == result for c, result in results.items())
        and not any((b, a) in before for i, a in enumerate(order) for b in order[i:])
        for size in range(len(called) + 1)
        for order in permutations(called, size)
    )


def test_the_monitor_agrees_with_the_definition_of_linearizability() -> None:
    """The test covers all histories of three clients."""
    accepted = {history: is_accepted(history) for history in histories()}
    assert accepted == {history: is_linearizable(history) for history in accepted}
    assert {True, False} == set(accepted.values())
