"""Queues: contradictory operations are found without a search, and never in a linearizable history."""

from itertools import count
from random import Random

import pytest
from attrs import evolve

from checker.tools.history import Operation, Outcome, check_history
from checker.tools.history.objects import Contradiction
from checker.tools.history.pruning.overtaking import find_overtaking
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_violations import with_free


@pytest.mark.parametrize("once", [True, False])
def test_a_reported_overtaking_is_not_linearizable(once: bool) -> None:
    violations = 0
    for seed in range(200):
        values = count(1)

        def call(random: Random, values: count[int] = values) -> tuple[str, int | None]:
            value = next(values) if once else random.choice([1, 2, 3])
            return ("enqueue", value) if random.random() < 0.6 else ("dequeue", None)

        operations = [
            evolve(operation, result=Random(seed).choice([1, 2, 3, None]))
            if operation.f == "dequeue" and operation.known
            else operation
            for operation in history("queue", Random(seed), 5, calls=call)
        ]
        bound = [operation for operation in operations if operation.known]
        free = [operation for operation in operations if operation.outcome is Outcome.UNKNOWN]
        overtaking = find_overtaking(bound, free, ())
        if isinstance(overtaking, Contradiction):
            violations += 1
            assert not brute.holds("queue", "linearizable", with_free(operations, overtaking.operations)), (
                seed
            )
    assert violations > 5


def test_a_lost_value_in_a_long_history_is_found() -> None:
    """Five processes enqueue concurrently and later dequeue. One value is missing when the queue is found empty."""
    into = [Operation(index % 5, "enqueue", index, called=index, returned=index + 4) for index in range(600)]
    out = [
        Operation(
            operation.process,
            "dequeue",
            None,
            operation.value,
            called=operation.called + 1000,
            returned=operation.until + 1000,
        )
        for operation in into
    ]
    empty = Operation(0, "dequeue", None, None, called=2000, returned=2001)
    assert check_history([*into, *out, empty]).holds
    lost = [
        evolve(operation, outcome=Outcome.FAIL, result=None) if operation.result == 300 else operation
        for operation in out
    ]
    violation = check_history([*into, *lost, empty]).violation
    assert violation is not None
    assert [operation.f for operation in violation.operations] == ["enqueue", "dequeue"]
    assert violation.operations[0].value == 300
