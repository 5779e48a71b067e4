"""Read committed and snapshot isolation: named anomalies, and agreement with a brute-force oracle."""

import json
import random
import re
from collections import Counter
from collections.abc import Sequence
from itertools import combinations, count, permutations
from typing import Any

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.report.history import render, render_json
from checker.tools.history import Budget, Operation, Outcome, Verdict, check_history
from checker.tools.history.operations import freed

LEVELS = ("read-committed", "snapshot-isolation", "serialisable")


def parse_history(text: str) -> list[Operation]:
    """Parse sequential transactions such as `wx1 ry- | !aa1 | ?ra12`.

    Keys before `m` are lists, `-` is null, `!` marks a failed transaction and `?` a pending one.
    """
    history = []
    for number, part in enumerate(text.split("|")):
        steps: list[Any] = []
        for f, key, digits in re.findall(r"([rwa])([a-z])(\d*)", part):
            value = [*map(int, digits)] if f == "r" and key < "m" else int(digits) if digits else None
            steps.append(["append" if f == "a" else f, key, value])
        call = [[f, key, None if f == "r" else value] for f, key, value in steps]
        op = Operation(number, "txn", call, steps, called=2 * number, returned=2 * number + 1)
        history.append(evolve(op, outcome="fail") if "!" in part else freed(op) if "?" in part else op)
    return history


ANOMALIES = [
    ("garbage-read", 0, "wx1 | rx2"),
    ("duplicate-elements", 0, "aa1 | ra11"),
    ("G0", 0, "aa1 ab1 | aa2 ab2 | ra12 rb21"),
    ("G0", 0, "aa1 aa3 | aa2 | ra123"),
    ("G1a", 0, "!wx1 | rx1"),
    ("G1a", 0, "!aa1 | ra1"),
    ("G1b", 0, "wx1 wx2 | rx1"),
    ("G1b", 0, "aa1 aa2 | ra1"),
    ("G1c", 0, "wx1 ry1 | wy1 rx1"),
    ("G1c", 0, "wx1 ry1 | wy1 rx1 | wx1 ry1"),
    ("internal", 0, "wx1 rx-"),
    ("internal", 0, "ra1 aa1"),
    ("incompatible-order", 0, "aa1 | aa2 | ra12 | ra21"),
    ("lost-update", 1, "rx- wx1 | rx- wx2"),
    ("lost-update", 1, "rx- wx1 | rx- wx1 | rx1"),
    ("non-repeatable-read", 1, "wx1 | rx- rx1"),
    ("G-single", 1, "wx1 wy1 | rx1 ry-"),
    ("G-single", 1, "?aa1 ab1 | ra1 rb-"),
    ("G-single", 1, "wx1 wy1 | wx2 wy2 | rx1 ry2"),
    ("G-nonadjacent", 1, "wx1 | wy1 | rx1 ry- | ry1 rx-"),
    ("G2-item", 2, "rx- wy1 | ry- wx1"),
    ("G1a", 0, "rx- wy1 | ry- wx1 | rz- wz1 | rz- wz2 | wu1 | wu2 | !wu3 | ru3"),
    ("G-single", 1, "ru- wv1 | rv- wu1 | wx1 wy1 | wx2 wy2 | rx1 ry2"),
]


@pytest.mark.parametrize(("name", "allowed", "text"), ANOMALIES)
def test_the_worst_anomaly_is_named_under_every_model_that_forbids_it(
    name: str, allowed: int, text: str
) -> None:
    for model in (*LEVELS, "strict-serialisable", "linearizable"):
        result = check_history(parse_history(text), model=model)
        assert result.holds == (model in LEVELS[:allowed]), model
        if not result.holds:
            anomaly = json.loads(render_json(result, "h"))["violation"]["anomaly"]
            assert (anomaly["name"], anomaly["allowed_by"]) == (name, list(LEVELS[:allowed])), model
            assert render(result, "h").splitlines()[2].replace(" ", "-").startswith(name)


def test_a_stale_read_is_a_real_time_anomaly_that_every_isolation_level_allows() -> None:
    history = parse_history("aa1 | ra-")
    assert all(check_history(history, model=level).holds for level in LEVELS)
    violation = check_history(history, model="strict-serialisable").violation
    assert violation
    assert violation.anomaly
    assert (violation.anomaly.name, violation.anomaly.allowed_by) == ("G-single-realtime", LEVELS)


def test_repeated_appends_that_no_snapshot_explains_leave_read_committed_unknown() -> None:
    history = parse_history("aa1 ab1 | aa1 | ra11 rb-")
    assert check_history(history, model="read-committed").verdict is Verdict.UNKNOWN
    assert check_history(history, model="snapshot-isolation").verdict is Verdict.VIOLATED


@pytest.mark.parametrize("level", LEVELS[:2])
def test_initial_values_are_versions(level: str) -> None:
    history = parse_history("rx5 ra7 wx6 aa8 | rx6 ra78")
    assert check_history(history, model=level, initial={"x": 5, "a": [7]}).holds
    assert check_history(history, model=level).verdict is Verdict.VIOLATED


def test_an_interrupted_check_is_unknown() -> None:
    history = parse_history(" | ".join(f"rx{number or '-'} wx{number + 1}" for number in range(1100)))
    result = check_history(history, model="snapshot-isolation", budget=Budget(stopped=lambda: True))
    assert result.verdict is Verdict.UNKNOWN


def test_the_first_impossible_response_is_reported_along_with_a_worse_anomaly() -> None:
    result = check_history(parse_history("wx1 | rx- | !wy1 | ry1"))
    violation = json.loads(render_json(result, "h"))["violation"]
    assert (violation["anomaly"]["name"], violation["culprit"]["process"]) == ("G1a", 1)
    assert "is impossible" not in render(result, "h")


def test_a_history_without_reads_is_unknown_even_if_the_model_does_not_apply() -> None:
    assert check_history(parse_history("wx1"), model="causal").verdict is Verdict.UNKNOWN


def test_isolation_levels_need_transactions() -> None:
    with pytest.raises(CallError, match="snapshot isolation cannot be checked for this register"):
        check_history([Operation(0, "read", returned=1)], object="register", model="snapshot-isolation")


# -- the oracle executes the transactions in every commit order, and knows nothing of dependency graphs --

State = dict[str, Any]


def apply_writes(state: State, steps: Sequence[Any]) -> State:
    after = dict(state)
    for f, key, value in steps:
        if f != "r":
            after[key] = [*(after.get(key) or ()), value] if f == "append" else value
    return after


def can_commit(op: Operation, states: list[State], before: Sequence[Operation], level: str) -> bool:
    """True if a transaction can commit after `before`, whose commits produced `states`."""
    if not op.known:
        return True
    reads = [(op.result[:at], key, value or None) for at, (f, key, value) in enumerate(op.result) if f == "r"]
    if level == "read-committed":
        return all(
            any(
                apply_writes(state, earlier).get(key) == value
                for state in (states[-1:] if key in apply_writes({}, earlier) else states)
            )
            for earlier, key, value in reads
        )
    written = apply_writes({}, op.value).keys()
    return any(
        all(apply_writes(states[start], earlier).get(key) == value for earlier, key, value in reads)
        and not any(written & apply_writes({}, other.value).keys() for other in before[start:])
        for start in (range(len(states)) if level == "snapshot-isolation" else [len(before)])
    )


def is_valid(history: Sequence[Operation], level: str) -> bool:
    completed = [op for op in history if op.known]
    pending = [op for op in history if op.outcome is Outcome.UNKNOWN]
    for size in range(len(pending) + 1):
        for committed in combinations(pending, size):
            for order in permutations([*completed, *committed]):
                states: list[State] = [{}]
                for position, op in enumerate(order):
                    if not can_commit(op, states, order[:position], level):
                        break
                    states.append(apply_writes(states[-1], op.value))
                else:
                    return True
    return False


def generate_history(seed: int, *, unique: bool) -> list[Operation]:
    """Run transactions on a database that reads from old snapshots, and now and then from anywhere."""
    rng, values = random.Random(seed), count(1)
    keys, chaos = rng.choice(["xy", "ab", "xa", "xyz"]), rng.choice([0, 0.2, 0.5])
    plans = [
        [
            ["r", key, None]
            if rng.random() < 0.5
            else ["append" if key < "m" else "w", key, next(values) if unique else rng.randint(1, 2)]
            for key in rng.choices(keys, k=rng.randint(1, 4))
        ]
        for _ in range(rng.randint(2, 5))
    ]
    states: list[State] = [{}]
    for plan in plans:
        states.append(apply_writes(states[-1], plan))
    dirty = [apply_writes(rng.choice(states), plan[: rng.randint(1, 4)]) for plan in plans]
    history = []
    for number, plan in enumerate(plans):
        snapshot, steps = rng.choice(states[max(0, number - 2) : number + 1]), []
        for at, (f, key, value) in enumerate(plan):
            source = rng.choice(states + dirty) if rng.random() < chaos else snapshot
            steps.append([f, key, apply_writes(source, plan[:at]).get(key) if f == "r" else value])
        called = rng.randrange(10)
        op = Operation(number, "txn", plan, steps, called=called, returned=called + rng.randint(1, 5))
        history.append(rng.choices([op, freed(op), evolve(op, outcome="fail")], [16, 3, 1])[0])
    return history


def compare_with_oracle(seeds: range, *, unique: bool) -> Counter[tuple[bool, ...]]:
    tally: Counter[tuple[bool, ...]] = Counter()
    for seed in seeds:
        history = generate_history(seed, unique=unique)
        expected = tuple(is_valid(history, level) for level in LEVELS)
        tally[expected] += 1
        for level, valid in zip(LEVELS, expected, strict=True):
            result = check_history(history, model=level)
            if result.verdict is Verdict.UNKNOWN:
                assert result.says_nothing or (not unique and level == "read-committed"), (seed, level)
                continue
            assert result.holds == valid, (seed, level)
            if violation := result.violation:
                reported = set(map(id, violation.operations))
                relaxed = [freed(op) if op.known and id(op) not in reported else op for op in history]
                assert not is_valid(relaxed, level), (seed, level)
                assert violation.anomaly, (seed, level)
                if unique:
                    assert violation.anomaly.allowed_by == LEVELS[: sum(expected)], (seed, level)
    return tally


@pytest.mark.parametrize("unique", [True, False])
def test_verdicts_and_anomalies_agree_with_brute_force(unique: bool) -> None:
    assert len(compare_with_oracle(range(300), unique=unique)) == len(LEVELS) + 1


@pytest.mark.parametrize("unique", [True, False])
def test_many_more_histories_agree_with_brute_force(unique: bool) -> None:
    compare_with_oracle(range(300, 1500), unique=unique)
