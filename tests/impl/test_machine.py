"""The store's state machine: the answer and the effect of each request."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from impl.services.store.protocol import apply, encode_command
from impl.services.store.sorted_keys import listed
from specs.store import machine
from specs.store import operations as op
from specs.store.machine import Machine


def answers(*requests: op.Operation | op.Request, rules: Machine = machine.MACHINE) -> list[op.Answer]:
    """Apply the requests in order, and return their answers. A bare operation is applied at time 0."""
    state, answers = machine.State(), []
    for query in requests:
        request = query if isinstance(query, op.Request) else op.Request(query, 0)
        state, answer = rules.apply(state, request)
        answers.append(answer)
    return answers


def test_a_write_may_depend_on_the_revision() -> None:
    """Revision 0 means that the key is absent. A revision is never reused, even after a deletion."""
    assert answers(
        op.Put("k", b"1", 0), op.Put("k", b"2", 0), op.Put("k", b"3", 1), op.Delete("k", 1), op.Delete("k", 2),
        op.Put("k", b"1", 2), op.Put("k", b"1", 0), op.Get("k"), op.Delete("j"),
    ) == [
        op.Written(1), op.Conflict(1), op.Written(2), op.Conflict(2), op.Written(3),
        op.Conflict(0), op.Written(4), op.Entry(b"1", 4), op.Missing(),
    ]  # fmt: skip


def test_keys_are_listed_in_order() -> None:
    """A listing takes a prefix, a key to continue after, and a page size."""
    everything = answers(*[op.Put(key, b"") for key in ("b2", "a", "b1", "b3")], op.List())[-1]
    assert isinstance(everything, op.Everything)
    assert listed(everything.entries, "b", "", 2) == {"keys": {"b1": 3, "b2": 1}, "more": True}
    assert listed(everything.entries, "b", "b2", 2) == {"keys": {"b3": 4}, "more": False}
    assert [*listed(everything.entries, "", "", 9)["keys"]] == ["a", "b1", "b2", "b3"]


def test_the_size_of_the_store_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    """A full store still lets a value be replaced by a smaller one."""
    monkeypatch.setattr(machine, "OVERHEAD", 0)
    assert answers(
        op.Put("k", b"1234"), op.Put("j", b""), op.Put("k", b"12345"), op.Swap("k", b"1234", b"123"), op.Put("j", b""),
        op.Delete("k"), op.Put("j", b"1234"), op.Add("c", 1), rules=Machine(max_size=5),
    ) == [
        op.Written(1), op.Full(5), op.Full(5), op.Written(2), op.Written(3), op.Written(4), op.Written(5), op.Full(5),
    ]  # fmt: skip


def test_expired_locks_are_swept() -> None:
    """Any request can trigger the periodic sweep, which frees their space."""
    rules = Machine(lock_sweep_ms=30)
    state = machine.State()
    for number in range(10):
        state, _ = rules.apply(state, op.Request(op.Acquire(f"l{number}", "me", 15), 10 * number))
        assert len(state.locks) <= 4
    state, _ = rules.apply(state, op.Request(op.Get("k"), 200))
    assert (len(state.locks), state.size) == (0, 0)


def test_locks_and_sessions_count_towards_the_size_limit() -> None:
    """Otherwise a client could fill the memory of all nodes. A holder can still renew and release its lock."""
    rules = Machine(max_size=2 * machine.RECORD_BYTES + 2)
    full = op.Full(rules.max_size)
    assert answers(
        op.Acquire("a", "me", 9), op.Acquire("b", "me", 9), op.Acquire("c", "me", 9), op.Open(), op.Put("k", b""),
        op.Acquire("a", "me", 9), op.Release("a", 1), op.Open(), op.Open(), rules=rules,
    ) == [
        op.Granted(1, 9), op.Granted(2, 9), full, full, full,
        op.Granted(1, 9), op.Released(released=True), op.Opened(5), full,
    ]  # fmt: skip


def test_a_late_request_does_not_shorten_a_lease() -> None:
    """The holder has since extended the lease."""
    assert answers(op.Acquire("l", "a", 60), op.Acquire("l", "a", 1), op.Request(op.Acquire("l", "b", 1), 59)) == [
        op.Granted(1, 60), op.Granted(1, 60), op.Held("a", 1),
    ]  # fmt: skip


def test_compare_and_swap_compares_the_value() -> None:
    """None means that the key is absent, as the expected value and as the new one."""
    assert answers(op.Swap("k", b"0", b"1"), op.Swap("k", None, b"1"), op.Swap("k", b"1", None), op.Get("k")) == [
        op.Conflict(0), op.Written(1), op.Written(2), op.Missing(),
    ]  # fmt: skip


def test_a_lock_is_free_when_its_lease_expires() -> None:
    """Tokens increase, the holder can renew its lease, and a stale token releases nothing."""

    def at(now_ms: int, operation: op.Operation) -> op.Request:
        return op.Request(operation, now_ms)

    assert answers(
        at(0, op.Acquire("l", "a", 10)), at(9, op.Acquire("l", "b", 10)), at(9, op.Acquire("l", "a", 10)),
        at(18, op.Acquire("l", "b", 10)), at(19, op.Acquire("l", "b", 10)), at(19, op.Release("l", 1)),
        at(20, op.Release("l", 3)), at(20, op.Acquire("l", "a", 10)),
    ) == [
        op.Granted(1, 10), op.Held("a", 1), op.Granted(1, 10),
        op.Held("a", 1), op.Granted(3, 10), op.Released(released=False),
        op.Released(released=True), op.Granted(5, 10),
    ]  # fmt: skip


def test_time_never_goes_back() -> None:
    """A leader with a slow clock does not extend a lease that has already expired."""
    assert answers(
        op.Request(op.Acquire("l", "a", 10), 100),
        op.Request(op.Get("k"), 110),
        op.Request(op.Acquire("l", "b", 10), 50),
    )[-1] == op.Granted(2, 10)


def test_clock_skew_between_leaders_does_not_affect_leases() -> None:
    """When a node with a very different clock leads, leases neither expire at once nor last forever."""
    lease, other = op.Acquire("l", "a", 60), op.Acquire("l", "b", 60)
    hour = 3_600_000
    assert answers(
        op.Request(lease, 1000, clock=1), op.Request(other, 1010, clock=1),
        op.Request(other, hour, clock=2), op.Request(other, hour + 10, clock=2),
        op.Request(other, 1050, clock=1), op.Request(other, 1089, clock=1), op.Request(other, 1090, clock=1),
    ) == [
        op.Granted(1, 60), op.Held("a", 50), op.Held("a", 50), op.Held("a", 40),
        op.Held("a", 40), op.Held("a", 1), op.Granted(2, 60),
    ]  # fmt: skip


def test_a_retried_request_takes_effect_once() -> None:
    """It gets its original answer. An older request, or one of an unknown session, has no effect."""
    add = op.Add("c", 5)
    assert answers(
        op.Open(), op.Request(add, 0, 1, 1), op.Request(add, 0, 1, 1), op.Request(add, 0, 1, 2),
        op.Request(add, 0, 1, 1), op.Request(add, 0, 7, 1), op.Add("c", 0),
    ) == [
        op.Opened(1), op.Count(5), op.Count(5), op.Count(10), op.Passed(2), op.Expired(), op.Count(10),
    ]  # fmt: skip


def test_a_serial_number_identifies_one_request() -> None:
    """A different request with the same number is rejected. The first one can still be retried through any node."""
    state, answers = machine.State(), []
    for clock, (amount, serial) in enumerate([(5, 1), (6, 1), (5, 1), (6, 2)]):
        if not clock:
            state, _ = apply(state, encode_command(op.Open(), 0, 0))
        state, answer = apply(state, encode_command(op.Add("c", amount), 7, clock, 1, serial))
        answers.append(answer)
    assert answers == [op.Count(5), op.Mistaken(), op.Count(5), op.Count(11)]


def test_the_oldest_sessions_are_evicted_first() -> None:
    """Otherwise the store would grow with every client that it ever had."""
    state = machine.State()
    for _ in range(machine.MAX_SESSIONS + 1):
        state, _ = machine.apply(state, op.Request(op.Open(), 0))
    assert len(state.sessions) == machine.MAX_SESSIONS // 2 + 1
    assert min(state.sessions) == machine.MAX_SESSIONS // 2 + 1
    assert state.size == machine.RECORD_BYTES * len(state.sessions)


@given(st.lists(st.integers(-3, 3)))
def test_no_addition_is_lost(amounts: list[int]) -> None:
    """Each answer is the sum so far."""
    sums = [sum(amounts[: n + 1]) for n in range(len(amounts))]
    assert answers(*(op.Add("c", amount) for amount in amounts)) == [op.Count(value) for value in sums]
