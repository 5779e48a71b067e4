"""The history checker agrees with brute force on thousands of small histories, for every object and model."""

from collections.abc import Iterator
from itertools import count
from random import Random
from typing import Any

import pytest

from checker.tools.history import Verdict, check_history
from tests.tools.history import brute
from tests.tools.history.random_histories import history, steps

LOCAL = ("linearizable", "sequential", "serialisable")
CASES = [*((name, model) for name in brute.START for model in LOCAL), ("bank", "strict-serialisable")]
INITIAL = {"bank": {"a": 2, "b": 1}}


def compare(name: str, model: str, seeds: range, many: int, keys: int, versions: bool = False) -> set[bool]:
    """Compare the checker with brute force on random histories, and return the verdicts that occurred."""
    outcomes = set()
    for seed in seeds:
        operations = history(name, Random(seed), many, keys, versions)
        result = check_history(operations, model=model, object=name, initial=INITIAL.get(name))
        if result.says_nothing:
            assert brute.holds(name, model, operations), (seed, operations)
            continue
        assert result.verdict is not Verdict.UNKNOWN
        assert result.holds == brute.holds(name, model, operations), (seed, operations)
        outcomes.add(result.holds)
    return outcomes


@pytest.mark.parametrize(("name", "model"), CASES)
def test_one_object_agrees_with_brute_force(name: str, model: str) -> None:
    assert compare(name, model, range(300), 5, keys=1) == {True, False}


@pytest.mark.parametrize("model", LOCAL)
def test_two_keys_agree_with_brute_force(model: str) -> None:
    assert compare("register", model, range(300), 5, keys=2) == {True, False}


@pytest.mark.parametrize("model", LOCAL)
def test_versions_agree_with_brute_force(model: str) -> None:
    assert compare("kv", model, range(300), 4, keys=1, versions=True) == {True, False}


def test_causal_consistency_agrees_with_brute_force() -> None:
    outcomes = set()
    for seed in range(600):
        operations = history("register", Random(seed), 4, keys=1 + seed % 2)
        result = check_history(operations, model="causal", object="register")
        if not result.says_nothing:
            assert result.holds == brute.causal(operations), (seed, operations)
            outcomes.add(result.holds)
    assert outcomes == {True, False}


@pytest.mark.parametrize("model", LOCAL)
def test_a_queue_may_have_initial_contents(model: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The initial values may also be enqueued again later."""
    for first in ((1,), (2, 1)):
        monkeypatch.setitem(brute.START, "queue", first)
        monkeypatch.setitem(INITIAL, "queue", [*first])
        assert compare("queue", model, range(300), 5, keys=1) == {True, False}


@pytest.mark.parametrize("model", LOCAL)
def test_appends_of_longer_strings_agree_with_brute_force(model: str) -> None:
    """Some results split into their appended parts in only one way, and others are ambiguous."""
    outcomes = set()
    for seed in range(800, 1200):
        random = Random(seed)
        parts = random.choice([["a", "b", "ab", "ba", "aba", ""], ["ax", "bx", "cx", "dx", "ex", "fx"]])
        random.shuffle(parts)

        def call(random: Random, parts: list[str] = parts) -> tuple[str, str | None]:
            f = random.choice(["get", "get", "put", "append", "append"])
            return f, None if f == "get" else parts.pop()

        operations = history("text", random, 6, calls=call)
        result = check_history(operations, model=model, object="text")
        if not result.says_nothing:
            assert result.holds == brute.holds("text", model, operations), (seed, operations)
            outcomes.add(result.holds)
    assert outcomes == {True, False}


@pytest.mark.parametrize("keys", ["XY", "xy", "xY"])
@pytest.mark.parametrize("model", LOCAL)
def test_transactions_that_write_each_value_once(model: str, keys: str) -> None:
    """The reads-from relation then decides the verdict without a search."""
    outcomes = set()
    for seed in range(400):
        random, values = Random(seed), count(1)

        def call(random: Random, values: Iterator[int] = values) -> tuple[str, list[list[Any]]]:
            return "txn", steps(random, lambda: next(values), keys)

        operations = history("transactions", random, 6, calls=call)
        result = check_history(operations, model=model, object="transactions")
        if not result.says_nothing:
            assert result.holds == brute.holds("transactions", model, operations), (seed, operations)
            outcomes.add(result.holds)
    assert outcomes == {True, False}
