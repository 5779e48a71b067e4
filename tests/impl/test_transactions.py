"""The store's transactions are atomic, a failed one reports why, and malformed ones are rejected."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from starlette.exceptions import HTTPException

from checker.cli.simulate_cluster import load_target
from impl.services.store.json_values import condition_to_json
from impl.services.store.protocol import REQUESTS, apply, encode_command
from impl.services.store.transactions import parse_transaction, transaction_response
from impl.simulation.faults import Faults
from impl.simulation.schedules import play, schedule
from specs.store import machine
from specs.store import operations as op
from specs.store.machine import Machine
from tests.impl.cluster_runs import find_violation

A, B, C = (op.Write(key, key.encode()) for key in "abc")


def state_after(*operations: op.Operation) -> machine.State:
    """The state after some operations."""
    state = machine.State()
    for operation in operations:
        state, _ = machine.perform(state, operation)
    return state


def test_all_writes_have_one_revision() -> None:
    """The transaction's reads see the state before its writes."""
    state, answer = machine.perform(
        state_after(op.Put("a", b"1"), op.Put("b", b"2")),
        op.Transact((), (A, op.Write("b", None), C), ("a", "b", "c")),
    )
    assert answer == op.Committed(3, (op.Entry(b"1", 1), op.Entry(b"2", 2), None))
    assert {key: entry.revision for key, entry in state.entries.items()} == {"a": 3, "c": 3}
    assert state.size == state_after(op.Put("a", b"a"), op.Put("c", b"c")).size


@pytest.mark.parametrize(
    ("condition", "revision"),
    [
        (op.Condition("a", 0), 1),
        (op.Condition("a", 2), 1),
        (op.Condition("a", value=b"2"), 1),
        (op.Condition("a", 1, b"2"), 1),
        (op.Condition("c"), 0),
        (op.Condition("c", 1), 0),
        (op.Condition("c", value=b""), 0),
    ],
)
def test_nothing_is_done_unless_all_conditions_hold(condition: op.Condition, revision: int) -> None:
    """The answer identifies the condition that failed."""
    state = state_after(op.Put("a", b"1"))
    true = (op.Condition("a"), op.Condition("a", 1), op.Condition("a", value=b"1"), op.Condition("c", 0))
    assert machine.perform(state, op.Transact(true, (B,)))[1] == op.Committed(2, ())
    refused = machine.perform(state, op.Transact((*true, condition), (A, B), ("a",)))
    assert refused == (state, op.Unmet(((4, revision),), (op.Entry(b"1", 1),)))


def test_a_full_store_takes_all_or_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Deletions in the same transaction free space, wherever they come in it."""
    monkeypatch.setattr(machine, "OVERHEAD", 0)
    rules = Machine(max_size=4)
    state = state_after(op.Put("a", b"123"))
    assert rules.perform(state, op.Transact((), (B, C))) == (state, op.Full(4))
    assert rules.perform(state, op.Transact((), (B, C, op.Write("a", None))))[1] == op.Committed(2, ())


def test_a_retried_transaction_takes_effect_once() -> None:
    """It gets the original answer, including the values that it read."""
    state, _ = apply(machine.State(), encode_command(op.Open(), 0, 0))
    request = op.Transact((op.Condition("a", 0),), (A,), ("a",))
    for _ in range(2):
        state, answer = apply(state, encode_command(request, 0, 0, 1, 1))
        assert (answer, state.revision) == (op.Committed(2, (None,)), 2)


def test_cached_answers_count_towards_the_size_limit() -> None:
    """Otherwise transactions that read large values could fill the memory of all nodes."""
    state = state_after(op.Open(), op.Put("a", b"x" * 5000))
    size = state.size
    read = op.Transact((), (B,), ("a",))
    state, _ = apply(state, encode_command(read, 0, 0, 1, 1))
    with_b = state.size - 5000
    assert with_b > size
    state, answer = Machine(max_size=state.size).apply(state, op.Request(op.Put("b", b"y"), 0, 1, 2))
    assert (type(answer), state.size) == (op.Written, with_b)
    rules = Machine(max_size=state.size + 4999)
    refused, answer = rules.apply(state, op.Request(read, 0, 1, 3))
    assert (answer, refused.size, refused.revision) == (op.Full(rules.max_size), with_b, state.revision)
    state, _ = apply(state, encode_command(read, 0, 0, 1, 4))
    assert state.size == with_b + 5000
    for _ in range(2):  # the first session is forgotten
        state, _ = Machine(max_sessions=2).apply(state, op.Request(op.Open(), 0))
    assert (len(state.sessions), state.size) == (2, with_b + machine.RECORD_BYTES)


def test_the_size_of_a_transactions_reads_is_limited() -> None:
    """A transaction that exceeds the limit writes nothing."""
    state = state_after(op.Put("a", b"12"), op.Put("b", b"34"))
    assert Machine(max_read=3).perform(state, op.Transact((), (C,), ("a", "b"))) == (state, op.TooMuch(3))


def test_a_store_without_transactions_keeps_the_released_format() -> None:
    """Its encoded state has no new fields."""
    state = state_after(op.Put("a", b"1"), op.Add("c", 1), op.Acquire("l", "me", 9), op.Open())
    released = "revision now_ms clock read_ms size forgot_ms entries counters locks sessions"
    assert [*REQUESTS.plain(state, machine.State)] == released.split()
    assert REQUESTS.unpack(REQUESTS.pack(state, machine.State), machine.State) == state
    leased = machine.perform(state, op.Transact((), (op.Write("a", b"", 50),)))[0]
    assert REQUESTS.unpack(REQUESTS.pack(leased, machine.State), machine.State) == leased


# -- in JSON --


def test_a_json_request_is_parsed() -> None:
    """Values are strings or base64."""
    conditions = (
        op.Condition("a", 3),
        op.Condition("b", value=b"\xff"),
        op.Condition("c"),
        op.Condition("d", 0),
    )
    body = {
        "if": [*map(condition_to_json, conditions[:3]), {"key": "d", "exists": False}],
        "put": [{"key": "e", "value": "ä"}, {"key": "f", "base64": "/w==", "lease_ms": 5}],
        "delete": ["g"],
        "get": ["h"],
    }
    writes = op.Write("e", "ä".encode()), op.Write("f", b"\xff", 5), op.Write("g", None)
    assert parse_transaction(json.loads(json.dumps(body))) == op.Transact(conditions, writes, ("h",))


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ({}, "at least one step"),
        ({"then": []}, "there is no `then`"),
        ({"put": {"a": "1"}}, "`put` must be a list"),
        ({"put": [{"key": "a"}]}, "`put` number 1 has no `value`"),
        ({"put": [{"key": "a", "value": 1}]}, "has a `value` that is not a string"),
        ({"put": [{"key": "a", "value": "", "base64": ""}]}, "use only one"),
        ({"put": [{"key": "a", "base64": "?"}]}, "has invalid `base64`"),
        ({"put": [{"key": "a", "value": "", "lease_ms": 0}]}, "between 1 and 2592000000"),
        ({"put": [{"key": "a", "value": "", "revision": 1}]}, "there is no `revision` in `put` number 1"),
        ({"put": [{"key": "a", "value": ""}], "delete": ["a"]}, "writes 'a' 2 times"),
        ({"delete": [""]}, "a non-empty string"),
        ({"get": [7]}, "must be a key"),
        ({"get": ["x" * 70_000]}, "too long"),
        ({"if": [{"key": "a"}]}, "has no condition"),
        ({"if": [{"key": "a", "exists": True, "revision": 1}]}, "cannot be combined"),
        ({"if": [{"key": "a", "revision": -1}]}, "`revision` in `if` number 1"),
        ({"if": [{"value": "a"}]}, "with a `key`"),
        ({"get": ["a"] * 1001}, "at most 1000 steps"),
    ],
)
def test_a_malformed_request_is_rejected(body: Any, reason: str) -> None:
    """The error says where the mistake is."""
    with pytest.raises(HTTPException) as refused:
        parse_transaction(body)
    assert reason in refused.value.detail


def test_a_failed_transaction_reports_the_reason() -> None:
    """The response has a message for people and structured fields for programs."""
    conditions = op.Condition("a", 3), op.Condition("b", 0), op.Condition("c"), op.Condition("d", value=b"")
    request = op.Transact(conditions, (), ("d", "e"))
    answer = op.Unmet(((0, 4), (1, 5), (2, 0), (3, 6)), (op.Entry(b"\xff", 6), None))
    response = transaction_response(request, answer)
    assert response.status_code == 412
    assert json.loads(bytes(response.body)) == {
        "error": "not done: 'a' has revision 4; 'b' has revision 5, and should not exist; there is no 'c'; and 1 more",
        "failed": [
            {"condition": index, "key": key, "revision": revision}
            for index, (key, revision) in enumerate([("a", 4), ("b", 5), ("c", 0), ("d", 6)], 1)
        ],
        "entries": {"d": {"base64": "/w==", "revision": 6}, "e": None},
    }


# -- fences --

FENCED = {
    "if": [{"key": "a", "exists": False}],
    "fence": [{"lock": "l", "token": 1}],
    "put": [{"key": "b", "value": "b"}],
}


def test_a_fenced_transaction_reports_stale_tokens_apart_from_conditions() -> None:
    fenced = parse_transaction(FENCED)
    assert fenced == op.Fenced((op.Fence("l", 1),), op.Transact((op.Condition("a", 0),), (B,)))
    assert machine.perform(state_after(op.Acquire("l", "me", 9)), fenced)[1] == op.Committed(2, ())
    state = state_after(op.Put("a", b""), op.Acquire("l", "you", 9))
    assert machine.perform(state, fenced) == (state, unmet := op.Unmet(((0, 1), (1, 2)), ()))
    assert json.loads(bytes(transaction_response(fenced, unmet).body)) == {
        "error": "not done: token 1 does not hold the lock 'l', which is held with token 2",
        "failed": [{"condition": 1, "key": "a", "revision": 1}],
        "stale": [{"lock": "l", "token": 2}],
        "entries": {},
    }


def test_a_fenced_read_goes_through_the_log() -> None:
    """Only the log advances the clock, so a local read could accept an expired lease."""
    assert not machine.is_read(parse_transaction({"fence": FENCED["fence"], "get": ["a"]}))


@pytest.mark.parametrize(
    "fence",
    [
        "l",
        {"lock": "l"},
        {"lock": "", "token": 1},
        {"lock": "l", "token": 0},
        {"lock": "l", "token": "1"},
        {"lock": "l", "token": 1, "owner": "me"},
    ],
)
def test_a_malformed_fence_is_rejected(fence: Any) -> None:
    with pytest.raises(HTTPException, match="`fence` number 1"):
        parse_transaction({**FENCED, "fence": [fence]})


# -- histories --


TRANSACT = Machine.transact


def without_conditions(rules: Machine, state: machine.State, request: op.Transact) -> machine.Outcome:
    """A transaction that writes although a condition does not hold."""
    return TRANSACT(rules, state, op.Transact((), request.writes, request.reads))


def half_done(rules: Machine, state: machine.State, request: op.Transact) -> machine.Outcome:
    """A transaction that forgets its last write."""
    after, answer = TRANSACT(
        rules, state, op.Transact(request.conditions, request.writes[:-1], request.reads)
    )
    return after, answer


@pytest.mark.parametrize("wrong", [without_conditions, half_done])
def test_the_history_check_catches_a_broken_transaction(
    wrong: Callable[[Machine, machine.State, op.Transact], machine.Outcome], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A few simulated schedules are enough."""
    monkeypatch.setattr(Machine, "transact", wrong)
    subject = load_target("store", ()).subject
    runs = (play(subject, schedule(subject, seed, Faults(), 4)) for seed in range(20))
    assert any("store" in (find_violation(run.history) or "") for run in runs)
