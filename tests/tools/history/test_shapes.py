"""The shapes of operations in Jepsen's workloads are recognised, and a note says how they were interpreted."""

from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.tools.history import Judgement, Operation, Outcome, check_history, read_history
from tests.tools.history import brute


def check_events(folder: Path, *lines: str, **kwargs: str) -> Judgement:
    """Check EDN events that are written as `process type f value`."""
    parts = [line.split(" ", 3) for line in lines]
    text = "".join(f"{{:process {p}, :type :{t}, :f :{f}, :value {v}}}\n" for p, t, f, v in parts)
    (folder / "h.edn").write_text(text)
    return check_history(read_history(folder / "h.edn").operations, **kwargs)  # type: ignore[arg-type]


WRITES = (
    "0 invoke write [[:w 0 1]]",
    "1 invoke write [[:w 1 1]]",
    "0 ok write [[:w 0 1]]",
    "1 ok write [[:w 1 1]]",
)


@pytest.mark.parametrize("second", ["[[:r 1 1] [:r 0 nil]]", "[[:r 1 1] [:r 0 1]]"])
def test_lists_of_micro_operations_are_transactions_under_any_name(second: str, tmp_path: Path) -> None:
    """A long fork is not serializable, but a read that sees both writes is."""
    result = check_events(
        tmp_path,
        *WRITES,
        "2 invoke read [[:r 0 nil] [:r 1 nil]]",
        "2 ok read [[:r 0 1] [:r 1 nil]]",
        "3 invoke read [[:r 1 nil] [:r 0 nil]]",
        f"3 ok read {second}",
        model="serialisable",
    )
    assert result.object == "transactions"
    assert result.holds == ("nil" not in second)
    assert result.notes == (
        "the values are lists of micro-operations: `read`, `write` are checked as transactions",
    )


ETCD = (
    "0 invoke write [5 [nil 3]]",
    "0 ok write [5 [1 3]]",
    "1 invoke cas [5 [nil [3 4]]]",
    "1 ok cas [5 [2 [3 4]]]",
    "2 invoke read [5 [nil nil]]",
)


@pytest.mark.parametrize(
    ("answer", "right"), [("[2 4]", True), ("[1 3]", False), ("[1 4]", False), ("[nil 4]", True)]
)
def test_pairs_of_version_and_value_are_checked_as_a_versioned_store(
    answer: str, right: bool, tmp_path: Path
) -> None:
    result = check_events(tmp_path, *ETCD, f"2 ok read [5 {answer}]")
    assert (result.object, result.holds) == ("kv", right)
    assert "a version and a value" in result.notes[-1]


@pytest.mark.parametrize(("answer", "right"), [([1, 3], True), ([2, 3], False), ([None, None], False)])
def test_versions_need_no_keys(answer: list[int | None], right: bool) -> None:
    result = check_history(
        [
            Operation(0, "write", [None, 3], [1, 3], called=0, returned=1),
            Operation(0, "read", [None, None], answer, called=2, returned=3),
        ]
    )
    assert (result.object, result.holds) == ("kv", right)


def test_written_pairs_are_plain_values_and_not_versions(tmp_path: Path) -> None:
    result = check_events(
        tmp_path, "0 invoke write [1 2]", "0 ok write [1 2]", "1 invoke read nil", "1 ok read [1 2]"
    )
    assert (result.object, result.holds, result.notes) == ("register", True, ())


@pytest.mark.parametrize(("rows", "right"), [("[0 1]", True), ("[1]", False), ("[]", False)])
def test_rows_that_were_written_and_read_together_are_a_set(rows: str, right: bool, tmp_path: Path) -> None:
    writes = ("0 invoke write 0", "0 ok write 0", "1 invoke write 1", "1 ok write 1")
    result = check_events(tmp_path, *writes, "2 invoke read nil", f"2 ok read {rows}")
    assert (result.object, result.holds) == ("set", right)


def test_final_read_is_treated_as_read(tmp_path: Path) -> None:
    result = check_events(
        tmp_path, "0 invoke add 1", "0 ok add 1", "0 invoke final-read nil", "0 ok final-read #{1}"
    )
    assert (result.object, result.holds) == ("set", True)
    assert result.notes == ("treated `final-read` as `read`",)


@pytest.mark.parametrize("f", ["send", "insert", "inc", "watch", "lock"])
def test_an_unsupported_operation_is_refused_with_the_closest_object(f: str, tmp_path: Path) -> None:
    with pytest.raises(CallError) as caught:
        check_events(tmp_path, f"0 invoke {f} 1", f"0 ok {f} 1")
    problem = caught.value.problem
    assert f"`{f}`" in problem.what
    assert "closest object is" in problem.instead


# -- drains --


def drain_history(seed: int) -> list[Operation]:
    """Return a random queue history with some altered responses. `drain` dequeues until the queue is empty."""
    random = Random(seed)
    queue: list[int] = []
    running: dict[int, tuple[Operation, list[int] | None]] = {}
    completed: list[Operation] = []
    value = 0
    for moment in range(16):
        process = random.choice([0, 1, 2])
        if process not in running:
            f = random.choice(["enqueue", "enqueue", "dequeue", "drain"])
            if len(completed) + len(running) >= 5:
                continue
            value += f == "enqueue"
            call = Operation(process, f, value if f == "enqueue" else None, called=moment)
            running[process] = (call, [] if f == "drain" else None)
            continue
        call, taken = running[process]
        result: object = None
        if taken is not None and queue:
            taken.append(queue.pop(0))
            continue
        if call.f == "enqueue":
            queue.append(call.value)
        else:
            result = taken if taken is not None else queue.pop(0) if queue else None
        del running[process]
        if random.random() < 0.25 and isinstance(result, list):
            result = random.choice([result[::-1], result[1:], result[:-1]])
        completed.append(evolve(call, result=result, returned=moment))
    return [*completed, *(evolve(call, outcome=Outcome.UNKNOWN) for call, _ in running.values())]


def expand_drains(operations: list[Operation]) -> list[Operation]:
    """Expand each `drain` into dequeues. A pending drain may have removed any values."""
    expanded = []
    for operation in operations:
        if operation.f != "drain":
            expanded.append(operation)
        elif operation.known:
            parts = [*operation.result, None]
            expanded += [
                evolve(operation, f="dequeue", result=part, part=index) for index, part in enumerate(parts)
            ]
        else:
            expanded += [evolve(operation, f="dequeue") for _ in range(3)]
    return expanded


@pytest.mark.parametrize("model", ["linearizable", "sequential"])
def test_a_queue_with_drains_agrees_with_brute_force(model: str) -> None:
    outcomes = set()
    for seed in range(400):
        operations = drain_history(seed)
        expanded = expand_drains(operations)
        if len(expanded) <= 7 and any(operation.f == "drain" and operation.known for operation in operations):
            result = check_history(operations, model=model)
            assert result.holds == brute.holds("queue", model, expanded), (seed, operations)
            outcomes.add(result.holds)
    assert outcomes == {True, False}


@pytest.mark.parametrize(("answer", "right"), [([1, 2], True), ([2, 1], False)])
def test_the_values_of_one_drain_keep_their_order_under_each_model(answer: list[int], right: bool) -> None:
    drain = Operation(0, "drain", result=answer, called=0, returned=1)
    for model in ("linearizable", "sequential", "serialisable"):
        assert check_history([drain], model=model, initial=[1, 2]).holds is right


def test_a_value_that_a_drain_misses_is_lost(tmp_path: Path) -> None:
    enqueued = ("0 invoke enqueue 1", "0 ok enqueue 1", "0 invoke enqueue 2", "0 ok enqueue 2")
    assert check_events(tmp_path, *enqueued, "1 invoke drain nil", "1 ok drain [1 2]").holds
    result = check_events(tmp_path, *enqueued, "1 invoke drain nil", "1 ok drain [1]")
    assert result.violation is not None
    assert result.violation.culprit is not None
    assert result.violation.culprit.said == "drain"
    assert result.violation.why == ("2 was in the queue, and had not been dequeued",)


def test_a_concurrent_enqueue_is_not_blamed_for_an_empty_dequeue(tmp_path: Path) -> None:
    """Only one of the two enqueues completed before the dequeue that found the queue empty."""
    overlaps = ("0 invoke enqueue 1", "1 invoke enqueue 2", "1 ok enqueue 2", "2 invoke dequeue nil")
    result = check_events(tmp_path, *overlaps, "2 ok dequeue nil", "0 ok enqueue 1")
    assert result.violation is not None
    assert result.violation.why == ("2 was in the queue, and had not been dequeued",)
    base_events = ("0 invoke enqueue 1", "2 invoke dequeue nil", "2 ok dequeue nil", "0 ok enqueue 1")
    assert check_events(tmp_path, *base_events).holds
