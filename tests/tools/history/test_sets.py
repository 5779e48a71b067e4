"""Sets: verdicts that need no search agree with brute force, and long histories are checked quickly."""

from __future__ import annotations

from itertools import count
from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from checker.engine.search.budget import Meter
from checker.tools.history import Operation, Outcome, judge, read_history
from checker.tools.history.budget import Budget
from checker.tools.history.objects import UNDECIDED, Contradiction
from checker.tools.history.objects.sets import Set
from tests.tools.history import brute
from tests.tools.history.random_histories import history
from tests.tools.history.test_oracle import LOCAL


def growing(seed: int, *, once: bool, many: int = 6) -> list[Operation]:
    """Return a random history without `remove`, with some wrong reads. With `once`, each value is added once."""
    values = count(1)

    def call(random: Random) -> tuple[str, int | None]:
        if random.random() < 0.5:
            return "read", None
        return "add", next(values) if once else random.choice([1, 2])

    random = Random(seed)
    found = history("set", random, many, calls=call)
    added = [each.value for each in found if each.f == "add"] or [1]
    return [
        evolve(each, result=sorted({*each.result} ^ {random.choice(added)}))
        if each.f == "read" and each.known and random.random() < 0.2
        else each
        for each in found
    ]


@pytest.mark.parametrize("once", [True, False])
@pytest.mark.parametrize("model", LOCAL)
def test_a_grow_only_set_agrees_with_brute_force(model: str, once: bool) -> None:
    met = set()
    for seed in range(250):
        operations = growing(seed, once=once)
        if any(each.known and each.f == "read" for each in operations):
            found = judge(operations, model=model, object="set")
            assert found.holds == brute.holds("set", model, operations), (seed, operations)
            met.add(found.holds)
    assert met == {True, False}


@pytest.mark.parametrize("once", [True, False])
def test_sorting_gives_a_valid_order_or_a_real_contradiction(once: bool) -> None:
    met = {"order": 0, "contradiction": 0}
    for seed in range(300):
        operations = growing(seed, once=once)
        bound = [each for each in operations if each.known]
        free = [each for each in operations if each.outcome is Outcome.UNKNOWN]
        found = Set().linearize(bound, free, Budget().start_meter())
        assert found is not UNDECIDED
        if isinstance(found, Contradiction):
            met["contradiction"] += 1
            mine = {id(each) for each in found.operations}
            others = [
                each if id(each) in mine else evolve(each, outcome=Outcome.UNKNOWN, result=None)
                for each in operations
                if each.outcome is not Outcome.FAIL
            ]
            assert not brute.holds("set", "linearizable", others), seed
            continue
        met["order"] += 1
        assert {id(each) for each in bound} <= {id(each) for each in found}
        there: set[int] = set()
        latest = float("-inf")
        for each in found:
            assert each.until >= latest, "nothing comes after what was called when it had returned"
            latest = max(latest, each.called)
            there |= {each.value} if each.f == "add" else set()
            assert each.f == "add" or {*each.result} == there
    assert min(met.values()) > 50


def long_set(adds: int, every: int) -> list[Operation]:
    """Return overlapping adds, with a read after every `every` of them."""
    found = []
    for place in range(adds):
        at = 10 * place
        found.append(Operation(place % 5, "add", place, called=at, returned=at + 25))
        if place % every == every - 1:
            found.append(
                Operation("reader", "read", result=[*range(place + 1)], called=at + 1, returned=at + 9)
            )
    return found


def test_long_histories_need_no_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Meter, "tick", lambda _: pytest.fail("a search has begun"))
    right = long_set(4000, 10)
    assert judge(right).holds
    stale = next(each for each in right if each.f == "read" and len(each.result) == 2000)
    wrong = [evolve(each, result=each.result[5:]) if each is stale else each for each in right]
    found = judge(wrong)
    assert found.object == "set"
    assert found.violation is not None
    assert found.violation.culprit is not None
    assert found.violation.culprit.called == stale.called
    assert len(found.violation.operations) == 2
    assert any(note.startswith("stale: 0, 1, 2, 3 and 4") for note in found.notes)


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


@pytest.mark.parametrize("why", WRONG)
def test_the_explanation_says_what_happened_to_a_value(why: str, tmp_path: Path) -> None:
    (tmp_path / "h.edn").write_text(events(*WRONG[why]))
    found = judge(read_history(tmp_path / "h.edn").operations).violation
    assert found is not None
    assert found.why == (why,)


def test_values_added_after_the_last_read_are_named() -> None:
    found = judge(
        [
            Operation(0, "add", "a", called=0, returned=1),
            Operation(0, "read", result=["a"], called=2, returned=3),
            Operation(0, "add", "b", called=4, returned=5),
        ]
    )
    assert found.holds
    assert found.notes == ('never read, because no read was called afterwards: "b" (1 of 2 added values)',)


def test_the_order_and_the_number_of_members_do_not_matter() -> None:
    adds = [Operation(0, "add", value, called=value, returned=value) for value in (1, 2)]
    found = judge([*adds, Operation(0, "read", result=[2, 1, 2], called=3, returned=4)])
    assert found.holds
    assert found.notes == ("1 read answered with a value more than once, which counts once: 2",)
