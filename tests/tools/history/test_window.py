"""If a suffix of a history is impossible from every starting state, the whole history is impossible."""

from random import Random

import pytest
from attrs import evolve

from checker.tools.history import Budget, Operation, check_history
from checker.tools.history.objects import SequentialObject
from checker.tools.history.objects.bank import Bank
from checker.tools.history.objects.locks import Lock
from checker.tools.history.objects.registers import CasRegister, VersionedKeyValue
from checker.tools.history.window import window_from
from tests.tools.history import brute
from tests.tools.history.random_histories import history


@pytest.mark.parametrize(
    ("name", "sequential", "versions"),
    [
        ("cas-register", CasRegister(), False),
        ("kv", VersionedKeyValue(), True),
        ("lock", Lock(), False),
        ("bank", Bank(("a", "b")), False),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_impossible_window_implies_an_impossible_history(
    name: str, sequential: SequentialObject, versions: bool
) -> None:
    violations = 0
    for seed in range(400):
        operations = history(name, Random(seed), 6, versions=versions)
        bound = [op for op in operations if op.known]
        free = [op for op in operations if op.outcome.value == "info"]
        for moment in (3, 6):
            part = window_from(sequential, bound, free, moment, Budget().start_meter())
            if part.completed and part.impossible(part.completed, part.pending):
                violations += 1
                assert not brute.holds(name, "linearizable", operations)
    assert violations > 5


def test_repeated_values_still_give_a_short_counterexample() -> None:
    operations = [
        Operation(index % 3, f, value, result, called=3 * index, returned=3 * index + 2)
        for index in range(200)
        for f, value, result in [
            ("write", index // 2 % 3, None) if index % 2 == 0 else ("read", None, index // 2 % 3)
        ]
    ]
    operations[151] = evolve(operations[151], result=(operations[151].result + 1) % 3)
    violation = check_history(operations, object="register").violation
    assert violation is not None
    assert violation.anything_before
    assert violation.minimal
    assert [op.called for op in violation.operations] == [450, 453]
