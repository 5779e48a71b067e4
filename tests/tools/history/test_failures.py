"""A failed operation whose effect was observed is named, for every object, but only if it explains the responses."""

from random import Random
from typing import Any

import pytest
from attrs import evolve

from checker.tools.history import Operation, Outcome, check_history
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_oracle import INITIAL, LOCAL
from tests.tools.history.test_violations import with_free

SEEN: dict[str, tuple[tuple[str, Any], tuple[str, Any]]] = {
    "register": (("write", 7), ("read", 7)),
    "kv": (("put", 7), ("get", 7)),
    "counter": (("add", 7), ("read", 7)),
    "set": (("add", 7), ("read", [7])),
    "queue": (("enqueue", 7), ("dequeue", 7)),
    "text": (("append", "x"), ("get", "x")),
    "transactions": (("txn", [["append", "x", 7]]), ("txn", [["r", "x", [7]]])),
}


def pair(name: str) -> list[Operation]:
    """Return a failed operation and one that observes its effect."""
    (change, value), (ask, answer) = SEEN[name]
    call = [["r", "x", None]] if name == "transactions" else None
    return [
        Operation(2, change, value, called=0, returned=1, outcome=Outcome.FAIL),
        Operation(1, ask, call, answer, called=2, returned=3),
    ]


@pytest.mark.parametrize("model", LOCAL)
@pytest.mark.parametrize("name", SEEN)
def test_a_failed_operation_whose_effect_was_observed_is_named(name: str, model: str) -> None:
    violation = check_history(pair(name), object=name, model=model).violation
    assert violation is not None
    assert violation.failed == pair(name)[0]
    assert len(violation.why) == 1
    assert "of process 2 failed, but" in violation.why[0]
    assert violation.why[0].endswith("of process 1 shows its effect")


def test_a_failed_cas_is_named_when_an_earlier_write_enabled_it() -> None:
    violation = check_history(
        [
            Operation(0, "write", 1, called=0, returned=1),
            Operation(2, "cas", [1, 2], called=2, returned=3, outcome=Outcome.FAIL),
            Operation(1, "read", None, 2, called=4, returned=5),
        ]
    ).violation
    assert violation is not None
    assert violation.why == (
        "`cas 1 to 2` of process 2 failed, but `read → 2` of process 1 shows its effect",
    )


@pytest.mark.parametrize("name", ["cas-register", "set", "queue", "lock", "transactions"])
def test_the_named_operation_would_explain_the_responses(name: str) -> None:
    """Some operations that took effect are recorded as failed."""
    checked = 0
    for seed in range(250):
        random = Random(seed)
        operations = [
            evolve(operation, outcome=Outcome.FAIL, result=None)
            if operation.known and operation.f not in ("read", "dequeue") and random.random() < 0.4
            else operation
            for operation in history(name, random, 5)
        ]
        if not any(operation.known for operation in operations):
            continue
        violation = check_history(operations, object=name, initial=INITIAL.get(name)).violation
        if violation is None or violation.failed is None:
            continue
        checked += 1
        extended = with_free(operations, violation.operations)
        assert not brute.holds(name, "linearizable", extended), seed
        explained = evolve(violation.failed, outcome=Outcome.UNKNOWN, result=None, returned=None)
        assert brute.holds(name, "linearizable", [*extended, explained]), seed
    assert checked > 5
