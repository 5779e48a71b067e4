"""Registers with unique written values are decided by sorting, which agrees with brute force."""

from __future__ import annotations

from itertools import count
from random import Random

import pytest
from attrs import evolve

from checker.engine.search.budget import Meter
from checker.tools.history import Budget, Operation, Outcome, Verdict, judge
from checker.tools.history.linearizability import NOT_FOUND
from checker.tools.history.objects import UNDECIDED, Contradiction
from checker.tools.history.objects.registers import Cell, Register
from tests.tools.history import brute
from tests.tools.history.random_histories import history


def written_once(seed: int, many: int = 6) -> list[Operation]:
    """Return a random history with unique written values, in which some responses are wrong or lost."""
    values = count(1)

    def call(random: Random) -> tuple[str, int | None]:
        return ("write", next(values)) if random.random() < 0.5 else ("read", None)

    random = Random(seed)
    found = history("register", random, many, calls=call)
    seen = [each.value for each in found if each.f == "write"]
    return [
        evolve(each, result=random.choice([*seen, None]))
        if each.f == "read" and each.known and random.random() < 0.3
        else each
        for each in found
    ]


def linearized(operations: list[Operation]) -> tuple[Operation, ...] | Contradiction:
    """Return the order or the contradiction that sorting finds."""
    bound = [each for each in operations if each.known]
    free = [each for each in operations if each.outcome is Outcome.UNKNOWN]
    found = Register().linearize(bound, free, Budget().start_meter())
    assert found is not UNDECIDED
    return found


def test_sorting_agrees_with_brute_force() -> None:
    met = set()
    for seed in range(1500):
        operations = written_once(seed)
        found = linearized(operations)
        assert isinstance(found, tuple) == brute.holds("register", "linearizable", operations), seed
        met.add(isinstance(found, tuple))
    assert met == {True, False}


def test_the_order_respects_real_time_and_explains_the_responses() -> None:
    for seed in range(500):
        operations = written_once(seed)
        found = linearized(operations)
        if isinstance(found, Contradiction):
            continue
        assert {id(each) for each in operations if each.known} <= {id(each) for each in found}
        value, latest = None, float("-inf")
        for each in found:
            assert each.until >= latest, "nothing comes after what was called when it had returned"
            latest = max(latest, each.called)
            value = each.value if each.f == "write" else value
            assert each.f == "write" or each.result == value


def test_a_contradiction_does_not_depend_on_the_other_operations() -> None:
    tried = 0
    for seed in range(500):
        operations = written_once(seed)
        found = linearized(operations)
        if isinstance(found, Contradiction):
            mine = {id(each) for each in found.operations}
            others = [
                each if id(each) in mine else evolve(each, outcome=Outcome.UNKNOWN, result=None)
                for each in operations
                if each.outcome is not Outcome.FAIL
            ]
            assert not brute.holds("register", "linearizable", others), seed
            tried += 1
    assert tried > 50


def test_sorting_and_searching_blame_the_same_response(monkeypatch: pytest.MonkeyPatch) -> None:
    cases = [written_once(seed) for seed in range(200)]
    sorted_out = [judge(each, object="register") for each in cases if any(one.known for one in each)]
    monkeypatch.setattr(Cell, "linearize", lambda *_: UNDECIDED)
    searched = [judge(each, object="register") for each in cases if any(one.known for one in each)]
    for one, other in zip(sorted_out, searched, strict=True):
        assert one.verdict is other.verdict
        if one.violation is not None and other.violation is not None:
            assert one.violation.culprit == other.violation.culprit
            assert one.violation.minimal


def long_register(many: int, wrong_at: int) -> list[Operation]:
    """Return overlapping operations that are correct, except for one stale read."""
    found, value = [], None
    for place in range(many):
        if place % 3:
            found.append(Operation(place % 5, "read", result=value, called=4 * place, returned=4 * place + 9))
        else:
            value = place
            found.append(Operation(place % 5, "write", place, called=4 * place, returned=4 * place + 3))
    stale = found[wrong_at - wrong_at % 3 + 1]
    found[found.index(stale)] = evolve(stale, result=found[wrong_at - wrong_at % 3 - 6].value)
    return found


def test_long_histories_need_no_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Meter, "tick", lambda _: pytest.fail("a search has begun"))
    right = [each for each in long_register(6000, 3000) if each.called != 4 * 3001]
    assert judge(right).holds
    wrong = judge(long_register(6000, 3000))
    assert wrong.violation is not None
    assert wrong.violation.culprit is not None
    assert wrong.violation.culprit.called == 4 * 3001
    assert len(wrong.violation.operations) <= 3


def test_an_interrupted_minimisation_blames_no_wrong_operation(monkeypatch: pytest.MonkeyPatch) -> None:
    """If time runs out while the history is shrunk, the last operation of a prefix must not become the culprit."""
    operations = long_register(300, 150)
    for most in range(1, 60):
        looks = count()
        stops = Budget(stopped=lambda most=most, looks=looks: next(looks) >= most)  # type: ignore[misc]
        found = judge(operations, budget=stops)
        if found.verdict is Verdict.UNKNOWN:
            assert found.unknown == "interrupted"
            continue
        assert found.violation is not None
        if found.violation.culprit is None:
            assert found.violation.why[-1] == NOT_FOUND
            assert found.violation.prefix is None
        else:
            assert found.violation.culprit.called == 4 * 151
