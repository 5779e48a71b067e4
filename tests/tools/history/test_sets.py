"""Sets: verdicts that need no search agree with brute force, and long histories are checked quickly."""

from itertools import count
from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from checker.engine.search.budget import Meter
from checker.tools.history import Operation, Outcome, check_history, read_history
from checker.tools.history.budget import Budget
from checker.tools.history.objects import UNDECIDED, Contradiction
from checker.tools.history.objects.sets import Set
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_oracle import LOCAL


def grow_only_history(seed: int, *, once: bool, many: int = 6) -> list[Operation]:
    """Return a random history without `remove`, with some wrong reads. With `once`, each value is added once."""
    values = count(1)

    def call(random: Random) -> tuple[str, int | None]:
        if random.random() < 0.5:
            return "read", None
        return "add", next(values) if once else random.choice([1, 2])

    random = Random(seed)
    operations = history("set", random, many, calls=call)
    added = [operation.value for operation in operations if operation.f == "add"] or [1]
    return [
        evolve(operation, result=sorted({*operation.result} ^ {random.choice(added)}))
        if operation.f == "read" and operation.known and random.random() < 0.2
        else operation
        for operation in operations
    ]


@pytest.mark.parametrize("once", [True, False])
@pytest.mark.parametrize("model", LOCAL)
def test_a_grow_only_set_agrees_with_brute_force(model: str, once: bool) -> None:
    outcomes = set()
    for seed in range(250):
        operations = grow_only_history(seed, once=once)
        if any(operation.known and operation.f == "read" for operation in operations):
            result = check_history(operations, model=model, object="set")
            assert result.holds == brute.holds("set", model, operations), (seed, operations)
            outcomes.add(result.holds)
    assert outcomes == {True, False}


@pytest.mark.parametrize("once", [True, False])
def test_sorting_gives_a_valid_order_or_a_real_contradiction(once: bool) -> None:
    outcomes = {"order": 0, "contradiction": 0}
    for seed in range(300):
        operations = grow_only_history(seed, once=once)
        bound = [op for op in operations if op.known]
        free = [op for op in operations if op.outcome is Outcome.UNKNOWN]
        result = Set().linearize(bound, free, Budget().start_meter())
        assert result is not UNDECIDED
        if isinstance(result, Contradiction):
            outcomes["contradiction"] += 1
            reported_ids = {id(op) for op in result.operations}
            others = [
                op if id(op) in reported_ids else evolve(op, outcome=Outcome.UNKNOWN, result=None)
                for op in operations
                if op.outcome is not Outcome.FAIL
            ]
            assert not brute.holds("set", "linearizable", others), seed
            continue
        outcomes["order"] += 1
        assert {id(op) for op in bound} <= {id(op) for op in result}
        members: set[int] = set()
        latest = float("-inf")
        for operation in result:
            assert operation.until >= latest, "nothing comes after what was called when it had returned"
            latest = max(latest, operation.called)
            members |= {operation.value} if operation.f == "add" else set()
            assert operation.f == "add" or {*operation.result} == members
    assert min(outcomes.values()) > 50


def long_set(adds: int, every: int) -> list[Operation]:
    """Return overlapping adds, with a read after every `every` of them."""
    operations = []
    for index in range(adds):
        at = 10 * index
        operations.append(Operation(index % 5, "add", index, called=at, returned=at + 25))
        if index % every == every - 1:
            operations.append(
                Operation("reader", "read", result=[*range(index + 1)], called=at + 1, returned=at + 9)
            )
    return operations


def test_long_histories_need_no_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Meter, "tick", lambda _: pytest.fail("a search has begun"))
    right = long_set(4000, 10)
    assert check_history(right).holds
    stale = next(operation for operation in right if operation.f == "read" and len(operation.result) == 2000)
    wrong = [
        evolve(operation, result=operation.result[5:]) if operation is stale else operation
        for operation in right
    ]
    result = check_history(wrong)
    assert result.object == "set"
    assert result.violation is not None
    assert result.violation.culprit is not None
    assert result.violation.culprit.called == stale.called
    assert len(result.violation.operations) == 2
    assert any(note.startswith("stale: 0, 1, 2, 3 and 4") for note in result.notes)


def events(*lines: str) -> str:
    """Convert lines of the form `process type f value` to EDN events."""
    parts = [line.split(" ", 3) for line in lines]
    return "".join(f"{{:process {p}, :type :{t}, :f :{f}, :value {v}}}\n" for p, t, f, v in parts)


ADDED = ("0 invoke add 1", "0 ok add 1", "0 invoke add 2", "0 ok add 2")
WRONG = {
    "1 is lost: `add 1` of process 0 had returned before `read` of process 1 was called, which did not find it": (
        *ADDED,
        "1 invoke read nil",
        "1 ok read #{2}",
    ),
    "1 is stale: `add 1` of process 0 had returned before `read` of process 1 was called, which did not find it; "
    "the last read did": (
        *ADDED,
        "1 invoke read nil",
        "1 ok read [2]",
        "1 invoke read nil",
        "1 ok read [1 2]",
    ),
    "nobody added 3": (*ADDED, "1 invoke read nil", "1 ok read [1 2 3]"),
    "`add 3` of process 2 failed, but `read → [1 2 3]` of process 1 shows its effect": (
        *ADDED,
        "2 invoke add 3",
        "2 fail add 3",
        "1 invoke read nil",
        "1 ok read [1 2 3]",
    ),
    "`read` of process 1 returned before 4 was added": (
        *ADDED,
        "1 invoke read nil",
        "1 ok read #{1 2 4}",
        "2 invoke add 4",
        "2 ok add 4",
    ),
    "`read` of process 1 had found 4, and `read` of process 3, which was called later, did not": (
        "2 invoke add 4",
        "1 invoke read nil",
        "1 ok read #{4}",
        "3 invoke read nil",
        "3 ok read #{}",
    ),
}


@pytest.mark.parametrize("reason", WRONG)
def test_the_explanation_says_what_happened_to_a_value(reason: str, tmp_path: Path) -> None:
    (tmp_path / "h.edn").write_text(events(*WRONG[reason]))
    violation = check_history(read_history(tmp_path / "h.edn").operations).violation
    assert violation is not None
    assert violation.why == (reason,)


def test_values_added_after_the_last_read_are_named() -> None:
    result = check_history(
        [
            Operation(0, "add", "a", called=0, returned=1),
            Operation(0, "read", result=["a"], called=2, returned=3),
            Operation(0, "add", "b", called=4, returned=5),
        ]
    )
    assert result.holds
    assert result.notes == ('never read, because no read was called afterwards: "b" (1 of 2 added values)',)


def test_the_order_and_the_number_of_members_do_not_matter() -> None:
    adds = [Operation(0, "add", value, called=value, returned=value) for value in (1, 2)]
    result = check_history([*adds, Operation(0, "read", result=[2, 1, 2], called=3, returned=4)])
    assert result.holds
    assert result.notes == ("1 read answered with a value more than once, which counts once: 2",)
