"""`quorate cluster simulate` and `torture` end with a verdict that matches the exit code."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from checker.cli import journals
from checker.cli.app import group
from impl.services.store.histories import completion_event, invocation_event
from impl.torture import run
from specs.store import operations as op


def verdict(*arguments: str) -> tuple[int, str]:
    result = CliRunner().invoke(group, ["cluster", *arguments])
    return result.exit_code, result.stdout.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "code", "start"),
    [
        ("store --runs 2", 0, "PASS: 2 schedules, "),
        ("heartbeat-nodes --runs 1 --seconds 1", 0, "PASS: 1 schedule, "),
        ("store --runs 1 --seconds 0.01", 3, "INCONCLUSIVE: 1 schedule, 0 operations"),
        ("raft-forgets-vote --runs 100 --seconds 1", 1, "FAIL: "),
    ],
)
def test_simulate(arguments: str, code: int, start: str) -> None:
    exit_code, line = verdict("simulate", *arguments.split(), "--jobs", "1")
    assert (exit_code, line[: len(start)]) == (code, start)


def test_simulate_does_not_claim_invariants_that_it_checked_only_in_part() -> None:
    exit_code, line = verdict("simulate", "raft-elections", "--runs", "1", "--seconds", "1", "--jobs", "1")
    assert exit_code == 0
    assert "invariants were checked only in part" in line


@pytest.mark.parametrize(
    ("outcome", "code", "line"),
    [
        ({}, 0, "PASS: 1 fault, 1 operation, linearizable"),
        ({"failure": "down"}, 3, "INCONCLUSIVE: 1 fault, 1 operation, the cluster did not recover"),
        (
            {"failure": "down", "unnoticed": ("n2",)},
            1,
            "FAIL: 1 fault, 1 operation, a wiped node was not refused",
        ),
    ],
)
def test_torture(
    outcome: dict[str, Any], code: int, line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def torture(folder: Path, *_: Any, **__: Any) -> run.TortureResult:
        folder.mkdir()
        history = [
            invocation_event(0, 0, op.Put("a", b"1")),
            completion_event(0, 1, op.Put("a", b"1"), op.Written(1)),
        ]
        return run.TortureResult(("wipes n1",), history, (), ("n1",), **outcome)

    monkeypatch.setattr(run, "torture", torture)
    monkeypatch.setattr(journals, "explain", lambda *_: ("", 0))
    assert verdict("torture", "--wipe", "--folder", str(tmp_path / "run")) == (code, line)
