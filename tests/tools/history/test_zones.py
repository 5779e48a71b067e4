"""Registers with unique written values are decided by sorting, which agrees with brute force."""

from itertools import count
from random import Random

import pytest
from attrs import evolve

from checker.engine.search.budget import Meter
from checker.tools.history import Budget, Operation, Outcome, Verdict, check_history
from checker.tools.history.linearizability import NOT_FOUND
from checker.tools.history.objects import UNDECIDED, Contradiction
from checker.tools.history.objects.registers import Cell, Register
from tests.tools.history import brute
from tests.tools.history.random_histories import history


def unique_writes_history(seed: int, many: int = 6) -> list[Operation]:
    """Return a random history with unique written values, in which some responses are wrong or lost."""
    values = count(1)

    def call(random: Random) -> tuple[str, int | None]:
        return ("write", next(values)) if random.random() < 0.5 else ("read", None)

    random = Random(seed)
    operations = history("register", random, many, calls=call)
    seen = [operation.value for operation in operations if operation.f == "write"]
    return [
        evolve(operation, result=random.choice([*seen, None]))
        if operation.f == "read" and operation.known and random.random() < 0.3
        else operation
        for operation in operations
    ]


def linearize(operations: list[Operation]) -> tuple[Operation, ...] | Contradiction:
    """Return the order or the contradiction that sorting finds."""
    bound = [operation for operation in operations if operation.known]
    free = [operation for operation in operations if operation.outcome is Outcome.UNKNOWN]
    result = Register().linearize(bound, free, Budget().start_meter())
    assert result is not UNDECIDED
    return result


def test_sorting_agrees_with_brute_force() -> None:
    outcomes = set()
    for seed in range(1500):
        operations = unique_writes_history(seed)
        result = linearize(operations)
        assert isinstance(result, tuple) == brute.holds("register", "linearizable", operations), seed
        outcomes.add(isinstance(result, tuple))
    assert outcomes == {True, False}


def test_the_order_respects_real_time_and_explains_the_responses() -> None:
    for seed in range(500):
        operations = unique_writes_history(seed)
        result = linearize(operations)
        if isinstance(result, Contradiction):
            continue
        assert {id(op) for op in operations if op.known} <= {id(op) for op in result}
        value, latest = None, float("-inf")
        for operation in result:
            assert operation.until >= latest, "nothing comes after what was called when it had returned"
            latest = max(latest, operation.called)
            value = operation.value if operation.f == "write" else value
            assert operation.f == "write" or operation.result == value


def test_a_contradiction_does_not_depend_on_the_other_operations() -> None:
    attempts = 0
    for seed in range(500):
        operations = unique_writes_history(seed)
        result = linearize(operations)
        if isinstance(result, Contradiction):
            reported_ids = {id(operation) for operation in result.operations}
            others = [
                operation
                if id(operation) in reported_ids
                else evolve(operation, outcome=Outcome.UNKNOWN, result=None)
                for operation in operations
                if operation.outcome is not Outcome.FAIL
            ]
            assert not brute.holds("register", "linearizable", others), seed
            attempts += 1
    assert attempts > 50


def test_sorting_and_searching_blame_the_same_response(monkeypatch: pytest.MonkeyPatch) -> None:
    cases = [unique_writes_history(seed) for seed in range(200)]
    sorted_out = [
        check_history(case, object="register") for case in cases if any(operation.known for operation in case)
    ]
    monkeypatch.setattr(Cell, "linearize", lambda *_: UNDECIDED)
    search_results = [
        check_history(case, object="register") for case in cases if any(operation.known for operation in case)
    ]
    for first, other in zip(sorted_out, search_results, strict=True):
        assert first.verdict is other.verdict
        if first.violation is not None and other.violation is not None:
            assert first.violation.culprit == other.violation.culprit
            assert first.violation.minimal


def long_register(many: int, wrong_at: int) -> list[Operation]:
    """Return overlapping operations that are correct, except for one stale read."""
    operations, value = [], None
    for index in range(many):
        if index % 3:
            operations.append(
                Operation(index % 5, "read", result=value, called=4 * index, returned=4 * index + 9)
            )
        else:
            value = index
            operations.append(Operation(index % 5, "write", index, called=4 * index, returned=4 * index + 3))
    stale = operations[wrong_at - wrong_at % 3 + 1]
    operations[operations.index(stale)] = evolve(stale, result=operations[wrong_at - wrong_at % 3 - 6].value)
    return operations


def test_long_histories_need_no_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Meter, "tick", lambda _: pytest.fail("a search has begun"))
    right = [operation for operation in long_register(6000, 3000) if operation.called != 4 * 3001]
    assert check_history(right).holds
    wrong = check_history(long_register(6000, 3000))
    assert wrong.violation is not None
    assert wrong.violation.culprit is not None
    assert wrong.violation.culprit.called == 4 * 3001
    assert len(wrong.violation.operations) <= 3


def test_an_interrupted_minimisation_blames_no_wrong_operation(monkeypatch: pytest.MonkeyPatch) -> None:
    """If time runs out while the history is shrunk, the last operation of a prefix must not become the culprit."""
    operations = long_register(300, 150)
    for limit in range(1, 60):
        looks = count()
        stops = Budget(stopped=lambda maximum=limit, looks=looks: next(looks) >= maximum)  # type: ignore[misc]
        result = check_history(operations, budget=stops)
        if result.verdict is Verdict.UNKNOWN:
            assert result.unknown == "interrupted"
            continue
        assert result.violation is not None
        if result.violation.culprit is None:
            assert result.violation.why[-1] == NOT_FOUND
            assert result.violation.prefix is None
        else:
            assert result.violation.culprit.called == 4 * 151
