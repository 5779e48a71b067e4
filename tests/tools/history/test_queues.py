"""Queues: contradictory operations are found without a search, and never in a linearizable history."""

from __future__ import annotations

from itertools import count
from random import Random

import pytest
from attrs import evolve

from checker.tools.history import Operation, Outcome, judge
from checker.tools.history.objects import Contradiction
from checker.tools.history.pruning.overtaking import find_overtaking
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_violations import with_free


@pytest.mark.parametrize("once", [True, False])
def test_a_reported_overtaking_is_not_linearizable(once: bool) -> None:
    met = 0
    for seed in range(200):
        values = count(1)

        def call(random: Random, values: count[int] = values) -> tuple[str, int | None]:
            value = next(values) if once else random.choice([1, 2, 3])
            return ("enqueue", value) if random.random() < 0.6 else ("dequeue", None)

        operations = [
            evolve(each, result=Random(seed).choice([1, 2, 3, None]))
            if each.f == "dequeue" and each.known
            else each
            for each in history("queue", Random(seed), 5, calls=call)
        ]
        bound = [each for each in operations if each.known]
        free = [each for each in operations if each.outcome is Outcome.UNKNOWN]
        found = find_overtaking(bound, free, ())
        if isinstance(found, Contradiction):
            met += 1
            assert not brute.holds("queue", "linearizable", with_free(operations, found.operations)), seed
    assert met > 5


def test_a_lost_value_in_a_long_history_is_found() -> None:
    """Five processes enqueue concurrently and later dequeue. One value is missing when the queue is found empty."""
    into = [Operation(place % 5, "enqueue", place, called=place, returned=place + 4) for place in range(600)]
    out = [
        Operation(
            each.process, "dequeue", None, each.value, called=each.called + 1000, returned=each.until + 1000
        )
        for each in into
    ]
    empty = Operation(0, "dequeue", None, None, called=2000, returned=2001)
    assert judge([*into, *out, empty]).holds
    lost = [evolve(each, outcome=Outcome.FAIL, result=None) if each.result == 300 else each for each in out]
    found = judge([*into, *lost, empty]).violation
    assert found is not None
    assert [each.f for each in found.operations] == ["enqueue", "dequeue"]
    assert found.operations[0].value == 300
