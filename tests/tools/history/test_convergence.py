"""Eventual consistency, lost values, independent groups, and the notes and warnings beside a verdict."""

import json
import random
from collections.abc import Sequence
from itertools import combinations, permutations
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.report.history import render, render_json
from checker.tools.history import Operation, Outcome, Verdict, check_history, read_history
from checker.tools.history.groups import split_independent
from checker.tools.history.operations import freed


def sequence(*calls: tuple[Any, ...]) -> list[Operation]:
    """Build operations that do not overlap from (process, f, argument or result, optional key)."""
    return [
        Operation(
            process,
            f,
            *((None, value) if f == "read" else (value, None)),
            key[0] if key else None,
            2 * at,
            2 * at + 1,
        )
        for at, (process, f, value, *key) in enumerate(calls)
    ]


STALE = [(0, "add", 1), (1, "read", []), (0, "read", [1]), (1, "read", [1])]


def test_a_stale_read_is_eventually_consistent_and_the_final_reads_are_stated() -> None:
    result = check_history(sequence(*STALE), model="eventual")
    assert result.holds
    assert "each process's last read" in result.notes[0]
    assert "2 reads" in result.notes[0]
    assert not check_history(sequence(*STALE)).holds


@pytest.mark.parametrize("model", ["linearizable", "eventual"])
def test_lost_values_are_the_headline_even_after_a_stale_read(model: str) -> None:
    history = sequence(*STALE[:2], (0, "add", 2), (0, "add", 3), *STALE[2:])
    result = check_history(history, model=model)
    assert render(result, "h").splitlines()[2] == "lost values: 2 and 3"
    assert result.violation
    assert result.violation.operations[0].value == 2


@pytest.mark.parametrize(
    ("name", "calls"),
    [
        ("lost-values", [(0, "add", 1), (1, "read", []), (0, "read", [1])]),
        ("unexpected-values", [(0, "read", [7]), (0, "add", 1), (0, "read", [1])]),
        ("wrong-total", [(0, "add", 1), (1, "add", 2), (0, "read", 3), (1, "read", 2)]),
        ("divergence", [(0, "write", 1), (1, "write", 2), (0, "read", 1), (1, "read", 2)]),
        ("lost-values", [(0, "write", 1), (0, "read", None)]),
        ("unexpected-values", [(0, "write", 1), (0, "read", 2)]),
    ],
)
def test_a_failure_to_converge_is_named(name: str, calls: list[tuple[Any, ...]]) -> None:
    violation = check_history(sequence(*calls), model="eventual").violation
    assert violation
    assert violation.anomaly
    assert violation.anomaly.name == name


def test_a_key_without_a_final_read_is_inconclusive() -> None:
    history = sequence((0, "add", 1, "a"), (0, "read", [1], "a"), (0, "read", [], "b"), (0, "add", 1, "b"))
    result = check_history(history, model="eventual")
    assert result.exit_code == 3
    assert 'no final read of "b"' in result.words


@pytest.mark.parametrize("mark", ["final", "Final", ":final?"])
def test_the_final_mark_has_any_spelling(tmp_path: Path, mark: str) -> None:
    events = [
        {"process": 0, "type": event_type, "f": "read", "value": None, mark: True}
        for event_type in ("invoke", "ok")
    ]
    (tmp_path / "history.json").write_text(json.dumps(events))
    assert [op.final for op in read_history(tmp_path / "history.json")] == [True]


def test_only_marked_reads_are_final_if_there_are_any(tmp_path: Path) -> None:
    path = tmp_path / "history.edn"
    path.write_text(
        """{:process 0 :type :invoke :f :add :value 1} {:process 0 :type :ok :f :add :value 1}
        {:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value 0}
        {:process 2 :type :invoke :f :read :final? true} {:process 2 :type :ok :f :read :value 1}"""
    )
    history = read_history(path)
    assert check_history(history, model="eventual").holds
    assert (
        check_history([evolve(op, final=False) for op in history], model="eventual").verdict
        is Verdict.VIOLATED
    )


def test_a_set_with_removals_is_refused() -> None:
    with pytest.raises(CallError, match="eventual consistency cannot be checked"):
        check_history(sequence((0, "add", 1), (0, "remove", 1), (0, "read", [])), model="eventual")


def converges(name: str, updates: Sequence[Operation], reads: Sequence[Operation]) -> bool:
    """Try every order of the acknowledged updates, followed by some pending ones for each final read."""
    pending = [op.value for op in updates if op.outcome is Outcome.UNKNOWN]
    late = [subset for size in range(len(pending) + 1) for subset in combinations(pending, size)]
    evaluate: Any = {"set": sorted, "counter": sum, "register": lambda values: [None, *values][-1]}[name]
    return any(
        all(any(evaluate([*order, *subset]) == read.result for subset in late) for read in reads)
        for order in permutations(op.value for op in updates if op.known)
    )


@pytest.mark.parametrize("name", ["set", "counter", "register"])
def test_eventual_consistency_agrees_with_brute_force(name: str) -> None:
    verdicts = set()
    for seed in range(200):
        rng = random.Random(seed)
        f = "write" if name == "register" else "add"
        updates = [
            rng.choice([op, op, freed(op), evolve(op, outcome="fail")])
            for op in sequence(*((value, f, value) for value in (1, 2, 3)))
        ]
        reads = []
        for process in (4, 5):
            seen = [value for value in (1, 2, 3) if rng.random() < 0.8]
            answer = {"set": seen, "counter": sum(seen), "register": rng.choice([None, *seen, *seen])}[name]
            reads.append(Operation(process, "read", result=answer, called=10, returned=11))
        result = check_history([*updates, *reads], model="eventual", object=name)
        assert result.holds == converges(name, updates, reads), seed
        verdicts.add(result.verdict)
    assert verdicts == {Verdict.HOLDS, Verdict.VIOLATED}


STORE_BUFFER = [(0, "write", 1, "x"), (1, "write", 1, "y"), (0, "read", None, "y"), (1, "read", None, "x")]


def test_keys_that_share_a_process_stay_in_one_group() -> None:
    history = sequence(*STORE_BUFFER, (2, "write", 1, "z"), (3, "read", None, "z"))
    assert [*map(len, split_independent(history, "register", by_process=True))] == [2, 4]
    assert [*map(len, split_independent(history, "register", by_process=False))] == [2, 2, 2]
    assert check_history(history, model="sequential").verdict is Verdict.VIOLATED
    assert check_history(history[1:], model="sequential").holds


def test_a_pass_with_almost_no_answers_gets_warnings() -> None:
    history = sequence(
        (0, "write", 1), (0, "read", 1), *((process, "cas", [1, 2]) for process in range(1, 9))
    )
    result = check_history([*history[:2], *map(freed, history[2:])])
    assert result.holds
    assert "warning: almost nothing was answered" in render(result, "h")
    assert "no `cas` succeeded in 8 calls" in json.loads(render_json(result, "h"))["warnings"][1]
    assert not check_history(history[:3]).warnings


def test_only_a_nil_read_gets_the_note_on_knossos() -> None:
    assert "Knossos" in check_history(sequence((0, "write", 2), (1, "read", None))).notes[0]
    assert not check_history(sequence((0, "write", 2), (1, "read", 3))).notes
