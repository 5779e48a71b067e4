"""Causal consistency when several operations write one value, as deletions do."""

from random import Random

import pytest
from attrs import evolve

from checker.tools.history import Operation, check_history, patterns
from tests.tools.history import brute
from tests.tools.history.random_histories import history


def replicate(seed, count, deletes=0.2, keys=10, clients=6, merges=0.3, values=10**9, lost=0.0):
    """A consistent history of three replicas that merge whole states, in which the latest Lamport time wins."""
    random, replicas, operations = Random(seed), [{}, {}, {}], []
    for time in range(count):
        if random.random() < merges:
            source, target = random.sample(replicas, 2)
            target.update({k: v for k, v in source.items() if k not in target or v[0] > target[k][0]})
        client, key, draw = random.randrange(clients), random.randrange(keys), random.random()
        data = replicas[client % 3]
        f = "get" if draw < 0.4 else "delete" if draw < 0.4 + deletes else "put"
        value = time % values if f == "put" else None
        if f != "get":
            data[key] = (1 + max((t for (t, _), _ in data.values()), default=0), client % 3), value
        result = data.get(key, (0, None))[1] if f == "get" else None
        outcome = "info" if f != "get" and random.random() < lost else "ok"
        operations.append(Operation(client, f, value, result, key, time, time + 0.5, outcome))
    return operations


@pytest.mark.parametrize("options", [{}, {"keys": 2}, {"values": 5}, {"lost": 0.05}], ids=str)
def test_a_consistent_history_needs_no_exhaustive_search(options, monkeypatch):
    monkeypatch.delattr(patterns, "_try_assignments")
    assert check_history(replicate(1, 1000, **options), model="causal", object="kv").holds


def test_a_wrong_guess_is_no_pass(monkeypatch):
    calls = [("delete", None), ("put", 1), ("get", None)]
    operations = [Operation(0, f, value, None, "k", t, t + 0.5) for t, (f, value) in enumerate(calls)]
    monkeypatch.setattr(patterns.ReadsFromSearch, "guess", lambda self: {2: 0})
    assert check_history(operations, model="causal", object="kv").violation is not None


def test_deletions_are_checked_as_by_trying_every_causal_order():
    def calls(random):
        return random.choice([("get", None), ("get", None), ("put", 1), ("delete", None)])

    verdicts = set()
    for seed in range(200):
        operations = history("kv", Random(seed), 4, calls=calls)
        result = check_history(operations, model="causal", object="kv")
        if not result.says_nothing:
            plain = [evolve(op, f="read" if op.f == "get" else "write") for op in operations]
            assert result.holds == brute.causal(plain), seed
            verdicts.add(result.holds)
    assert verdicts == {True, False}
