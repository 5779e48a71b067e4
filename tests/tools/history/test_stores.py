"""Stores with multi-key transactions: the checker agrees with brute force, and explains violations."""

from collections.abc import Iterator
from itertools import permutations
from random import Random
from typing import Any

import pytest
from attrs import evolve

from checker.engine.search.budget import Meter
from checker.lang.errors import CallError
from checker.tools.history import Operation, Outcome, Verdict, check_history
from checker.tools.history.wording import format_operation
from tests.tools.history.brute import before, iter_completions

LARGEST = 7
"""Versions go up to here."""
Cells = tuple[tuple[Any, int], ...]
"""The value and the version of each key."""
KEYS = "ab"


def parts(op: Operation) -> tuple[list[Any], dict[str, Any], list[str]]:
    """Return the conditions, writes and reads of an operation."""
    if op.f == "txn":
        writes = {**op.value.get("put", {}), **dict.fromkeys(op.value.get("delete", []))}
        return op.value.get("if", []), writes, op.value.get("get", [])
    if op.f == "get":
        return [], {}, [op.key]
    if op.f == "cas":
        return [{"key": op.key, "value": op.value[0]}], {op.key: op.value[1]}, []
    return [], {op.key: op.value}, []


def holds(condition: dict[str, Any], value: Any, version: int) -> bool:
    """True if a condition holds for a key."""
    if "value" in condition:
        return bool(value == condition["value"])
    if "exists" in condition:
        return (value is not None) is condition["exists"]
    expected = condition["version"]
    return value is None if expected == 0 else value is not None and version == expected


def answers(op: Operation, cells: Cells) -> Iterator[tuple[Any, int | None, Cells]]:
    """Yield every response that a correct store may give, with the next state."""
    conditions, writes, reads = parts(op)
    at = {key: cells[KEYS.index(key)] for key in KEYS}
    failed = [
        index for index, condition in enumerate(conditions, 1) if not holds(condition, *at[condition["key"]])
    ]
    entries = {key: [at[key][0], at[key][1]] for key in reads}
    result = (
        {"failed": failed, "get": entries} if op.f == "txn" else entries[op.key][0] if reads else not failed
    )
    if failed or not writes:
        yield result, entries[op.key][1] if op.f == "get" else None, cells
        return
    # Some stores do not count the deletion of a key that is not there.
    least = max(at[key][1] + (not at[key][0] is value is None) for key, value in writes.items())
    for version in range(least, LARGEST + 1):
        new = {**at, **{key: (value, version) for key, value in writes.items()}}
        yield result, version, tuple(new.values())


def possible(order: tuple[Operation, ...]) -> bool:
    """True if a store can give these responses when it runs the operations in this order."""
    states: set[Cells] = {((None, 0),) * len(KEYS)}
    for op in order:
        states = {
            new
            for state in states
            for result, version, new in answers(op, state)
            if (op.known or (not (isinstance(result, dict) and result["failed"]) and result is not False))
            and (not op.known or (op.result == result and op.version == version))
        }
    return bool(states)


def linearizable(operations: list[Operation]) -> bool:
    """True if some order that respects real time is possible."""
    first = before("linearizable")
    return any(
        not any(
            first(later, operation) for index, operation in enumerate(order) for later in order[index + 1 :]
        )
        and possible(order)
        for subset in iter_completions(operations)
        for order in permutations(subset)
    )


def random_operation(random: Random) -> dict[str, Any]:
    """Return a random operation."""
    key, value = random.choice(KEYS), random.choice([1, 2])
    condition = random.choice([{"value": value}, {"version": random.choice([0, 1, 2])}, {"exists": True}])
    transaction = {
        "if": [{"key": random.choice(KEYS), **condition}] * random.choice([0, 1]),
        "put": dict.fromkeys(random.choice([KEYS, KEYS, key]), value),
        "get": random.choice([[], [*KEYS]]),
    }
    return random.choice(
        [
            {"f": "get", "key": key},
            {"f": "put", "key": key, "value": value},
            {"f": "cas", "key": key, "value": [random.choice([1, 2, None]), value]},
            {"f": "delete", "key": key},
            {"f": "txn", "value": transaction},
            {"f": "txn", "value": transaction},
            {"f": "txn", "value": {"get": [*KEYS]}},
        ]
    )


def history(random: Random, count: int) -> list[Operation]:
    """Return a history of a correct store, with some responses lost and some altered."""
    cells: Cells = ((None, 0),) * len(KEYS)
    completed = []
    for process in range(count):
        called = 2.0 * process - random.choice([0, 0, 3, 5])
        op = Operation(process, called=called, outcome=Outcome.UNKNOWN, **random_operation(random))
        result, version, after = next(answers(op, cells))
        if random.random() < 0.3:  # its answer is lost, and perhaps it did nothing
            cells = random.choice([cells, after])
            completed.append(op)
            continue
        cells = after
        if random.random() < 0.1 and version:
            version += random.choice([-1, 1])
        if random.random() < 0.1 and isinstance(result, dict):
            result = {
                **result,
                "get": {key: [random.choice([1, 2]), entry[1]] for key, entry in result["get"].items()},
            }
        completed.append(
            evolve(op, outcome=Outcome.OK, returned=2.0 * process + 1, result=result, version=version)
        )
    return completed


def test_stores_agree_with_brute_force() -> None:
    """This includes transactions whose outcome is unknown."""
    outcomes = {True: 0, False: 0}
    for seed in range(500):
        operations = history(Random(seed), 5)
        result = check_history(operations, object="store")
        if result.says_nothing:
            continue
        assert result.verdict is not Verdict.UNKNOWN
        assert result.holds == linearizable(operations), (seed, operations)
        outcomes[result.holds] += 1
    assert min(outcomes.values()) > 50


def completed_operation(
    process: int, at: float, f: str, value: Any = None, result: Any = None, **kwargs: Any
) -> Operation:
    """Return a completed operation."""
    return Operation(process, f, value, result, called=at, returned=at + 0.5, **kwargs)


def test_a_write_whose_condition_was_false_is_a_violation() -> None:
    """The transaction took effect, although the value that it requires was never written."""
    history = [
        completed_operation(0, 0, "put", "x", key="a", version=1),
        completed_operation(0, 1, "txn", {"if": [{"key": "a", "value": "y"}], "put": {"b": "z"}}, version=2),
    ]
    result = check_history(history)
    assert (result.object, result.holds) == ("store", False)
    assert result.violation is not None
    labels = [format_operation(operation) for operation in result.violation.operations]
    assert labels == ['txn if "a" is "y", put "b"="z" → (version 2)']


def test_one_read_may_need_several_pending_writes() -> None:
    """The order in which the writes were invoked does not matter."""
    lost = [Operation(index, "put", 1, key=key, outcome=Outcome.UNKNOWN) for index, key in enumerate("abc")]
    for keys, right in (("abc", True), ("abcd", False)):
        entries = {key: [1, index + 1] for index, key in enumerate(keys)}
        for order in permutations(lost):
            calls = [evolve(operation, called=index) for index, operation in enumerate(order)]
            assert (
                check_history(
                    [*calls, completed_operation(9, 9, "txn", {"get": [*keys]}, {"get": entries})]
                ).holds
                is right
            )


def test_a_transaction_is_atomic() -> None:
    """A client that sees one of its writes also sees the others."""
    both = {"put": {"a": 1, "b": 1}}
    for second, right in ((1, True), (None, False)):
        history = [
            completed_operation(0, 0, "txn", both, version=1),
            completed_operation(1, 1, "get", result=1, key="a"),
            completed_operation(1, 2, "get", result=second, key="b"),
        ]
        assert check_history(history).holds is right


@pytest.mark.parametrize(
    "value",
    [
        {},
        {"puts": {"a": 1}},
        {"put": ["a"]},
        {"put": {"a": 1}, "delete": ["a"]},
        {"put": {"a": None}},
        {"if": [{"key": "a"}]},
        {"if": [{"value": 1}]},
        {"if": [{"key": "a", "value": 1, "version": 2}]},
        {"if": [{"key": "a", "version": -1}]},
        {"get": "a"},
    ],
)
def test_a_malformed_transaction_is_refused(value: Any) -> None:
    with pytest.raises(CallError, match="txn"):
        check_history([completed_operation(0, 0, "txn", value)], object="store")


@pytest.mark.parametrize(
    "result", [{"failed": [2]}, {"get": {"b": [1, 1]}}, {"get": {}}, 7, {"get": {"a": 1}}]
)
def test_a_response_that_does_not_match_its_transaction_is_refused(result: Any) -> None:
    """The response names a condition that does not exist, or a key that was not read."""
    with pytest.raises(CallError, match="answers"):
        check_history(
            [completed_operation(0, 0, "txn", {"if": [{"key": "a", "value": 1}], "get": ["a"]}, result)],
            object="store",
        )


def test_swaps_that_never_took_effect_do_not_slow_later_steps_down(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each value may expire, and every second one does. A history twice as long takes twice as many search steps."""

    def steps(count: int) -> int:
        operations, ticks = [], []
        for at in range(count):
            operations.append(completed_operation(0, 3 * at, "put", at, key="a"))
            operations.append(Operation(at + 1, "cas", [at, None], key="a", called=3 * at, outcome="info"))
            operations.append(
                completed_operation(0, 3 * at + 1, "get", result=None if at % 2 else at, key="a")
            )
        monkeypatch.setattr(Meter, "tick", lambda self: ticks.append(1))
        assert check_history(operations, object="store").holds
        return len(ticks)

    assert steps(100) == 2 * steps(50)
