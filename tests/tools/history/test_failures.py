"""A failed operation whose effect was observed is named, for every object, but only if it explains the responses."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest
from attrs import evolve

from checker.tools.history import Operation, Outcome, judge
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
    found = judge(pair(name), object=name, model=model).violation
    assert found is not None
    assert found.failed == pair(name)[0]
    assert len(found.why) == 1
    assert "of process 2 failed, but" in found.why[0]
    assert found.why[0].endswith("of process 1 shows its effect")


def test_a_failed_cas_is_named_when_an_earlier_write_enabled_it() -> None:
    found = judge(
        [
            Operation(0, "write", 1, called=0, returned=1),
            Operation(2, "cas", [1, 2], called=2, returned=3, outcome=Outcome.FAIL),
            Operation(1, "read", None, 2, called=4, returned=5),
        ]
    ).violation
    assert found is not None
    assert found.why == ("`cas 1 to 2` of process 2 failed, but `read → 2` of process 1 shows its effect",)


@pytest.mark.parametrize("name", ["cas-register", "set", "queue", "lock", "transactions"])
def test_the_named_operation_would_explain_the_responses(name: str) -> None:
    """Some operations that took effect are recorded as failed."""
    met = 0
    for seed in range(250):
        random = Random(seed)
        operations = [
            evolve(each, outcome=Outcome.FAIL, result=None)
            if each.known and each.f not in ("read", "dequeue") and random.random() < 0.4
            else each
            for each in history(name, random, 5)
        ]
        if not any(each.known for each in operations):
            continue
        found = judge(operations, object=name, initial=INITIAL.get(name)).violation
        if found is None or found.failed is None:
            continue
        met += 1
        there = with_free(operations, found.operations)
        assert not brute.holds(name, "linearizable", there), seed
        explained = evolve(found.failed, outcome=Outcome.UNKNOWN, result=None, returned=None)
        assert brute.holds(name, "linearizable", [*there, explained]), seed
    assert met > 5
