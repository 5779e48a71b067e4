"""Reported violations are correct and minimal: the operations shown are impossible, and none can be left out."""

from collections.abc import Sequence
from random import Random

import pytest
from attrs import evolve

from checker.tools.history import Operation, Outcome, check_history
from checker.tools.history.operations import freed
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_oracle import INITIAL, LOCAL


def with_free(operations: Sequence[Operation], bound: Sequence[Operation]) -> list[Operation]:
    """Return all operations, with those outside `bound` made pending: they may take effect after their call, or never.

    A dequeue keeps its result, because otherwise operations on other values could not be left out.
    """
    kept = {id(op) for op in bound}
    result = []
    for op in operations:
        if id(op) in kept:
            result.append(op)
        elif op.f == "dequeue" and op.known:
            result += [] if op.result is None else [evolve(op, outcome=Outcome.UNKNOWN)]
        elif op.outcome is not Outcome.FAIL:
            result.append(evolve(op, outcome=Outcome.UNKNOWN, result=None, version=None))
    return result


@pytest.mark.parametrize("model", LOCAL)
@pytest.mark.parametrize("name", brute.START)
def test_the_operations_shown_are_impossible_and_none_can_be_left_out(name: str, model: str) -> None:
    violations = 0
    for seed in range(150):
        operations = history(name, Random(seed), 5)
        if not any(op.known for op in operations):
            continue
        violation = check_history(operations, model=model, object=name, initial=INITIAL.get(name)).violation
        if violation is None:
            continue
        violations += 1
        core = list(violation.operations)
        assert not brute.holds(name, model, with_free(operations, core))
        for op in core if violation.minimal else ():
            assert brute.holds(
                name, model, with_free(operations, [other for other in core if other is not op])
            )
    assert violations


def test_causal_violations_are_correct_and_minimal_too() -> None:
    violations = 0
    for seed in range(300):
        operations = history("register", Random(seed), 4, keys=2)
        violation = check_history(operations, model="causal", object="register").violation
        if violation is not None:
            violations += 1
            core = list(violation.operations)
            assert not brute.causal(with_free(operations, core))
            for op in core if violation.minimal else ():
                assert brute.causal(with_free(operations, [other for other in core if other is not op]))
    assert violations > 20


@pytest.mark.parametrize("name", ["register", "queue", "lock", "text", "transactions"])
def test_the_longest_prefix_ends_at_the_first_impossible_answer(name: str) -> None:
    """The history is impossible up to that response and possible before it. The order shown has every completed operation."""
    violations = 0
    for seed in range(200):
        operations = history(name, Random(seed), 6)
        if not any(op.known for op in operations):
            continue
        violation = check_history(operations, object=name).violation
        if violation is None or violation.prefix is None:
            continue
        violations += 1
        end = violation.prefix.ends_at.until
        before = [op for op in operations if op.called <= end]
        upto = [op if op.until <= end else freed(op) for op in before]
        short = [op if op.until < end else freed(op) for op in before]
        assert not brute.holds(name, "linearizable", upto)
        assert brute.holds(name, "linearizable", short)
        returned = {(op.process, op.called) for op in short if op.known}
        assert returned <= {(op.process, op.called) for op in violation.prefix.order}
    assert violations > 10


@pytest.mark.parametrize("by", [None, 3])
def test_a_decreasing_fencing_token_is_named(by: int | None) -> None:
    """This also works if the lock is released by its token."""
    violation = check_history(
        [
            Operation(0, "acquire", None, 3, called=0, returned=1),
            Operation(0, "release", by, called=2, returned=3),
            Operation(1, "acquire", None, 2, called=4, returned=5),
        ],
        object="lock",
    ).violation
    assert violation is not None
    assert violation.why[0].startswith("fencing tokens must increase: 2 was issued after 3")
