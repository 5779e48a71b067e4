"""`quorate cluster simulate` and `torture` end with a verdict that matches the exit code."""

from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from checker.cli import journals
from checker.cli.app import group
from checker.cli.simulate_cluster import IDLE, RunVerdict, Target
from checker.engine.search.budget import Meter, OutOfBudget
from checker.lang.errors import counted
from checker.tools import parallel_map as processes
from impl.services.store.histories import completion_event, invocation_event
from impl.simulation.users import Attempt
from impl.torture import run
from specs.store import operations as op


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Worker processes would not see the patches of a test."""
    monkeypatch.setattr(processes, "side_by_side", lambda run, tasks, _: (run(task, bool) for task in tasks))


def verdict(*arguments: str) -> tuple[int, str]:
    result = CliRunner().invoke(group, ["cluster", *arguments])
    return result.exit_code, result.stdout.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "code", "start"),
    [
        ("store --runs 2", 0, "PASS: 2 schedules, "),
        ("heartbeat-nodes --runs 1 --seed 1 --seconds 1", 0, "PASS: 1 schedule, "),
        ("store --runs 1 --seconds 0.01", 3, "INCONCLUSIVE: 1 schedule, 0 operations"),
        ("raft-forgets-vote --runs 100 --seconds 1", 1, "FAIL: "),
    ],
)
def test_simulate(arguments: str, code: int, start: str) -> None:
    exit_code, line = verdict("simulate", *arguments.split(), "--jobs", "1")
    assert (exit_code, line[: len(start)]) == (code, start)


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("raft-elections --runs 1 --seconds 1", "leads a node to another state. Use `quorate check`"),
        ("raft --runs 2 --seconds 0.001", "no node did anything after its start. Increase --seconds"),
        ("two-phase-bank --runs 3 --seconds 0.1", "the clients had not finished"),
    ],
    ids=["outside", "idle", "unfinished"],
)
def test_unchecked_runs_are_inconclusive(arguments: str, reason: str) -> None:
    code, line = verdict("simulate", *arguments.split(), "--jobs", "1")
    assert code == 3
    assert reason in line


@pytest.mark.parametrize(("unchecked", "code"), [(1, 0), (2, 0), (3, 3)])
def test_half_of_the_runs_must_be_checked(unchecked: int, code: int, monkeypatch: pytest.MonkeyPatch) -> None:
    def examine(self: Any, run: Any) -> RunVerdict:
        return RunVerdict(gap=IDLE if run.schedule.seed < unchecked else None)

    monkeypatch.setattr(Target, "examine", examine)
    exit_code, line = verdict("simulate", "store", "--runs", "4", "--seconds", "0.01", "--jobs", "1")
    assert exit_code == code
    assert f"{counted(unchecked, 'run')} not checked to the end" in line


def test_unchecked_clients_that_give_up_on_every_request(monkeypatch: pytest.MonkeyPatch) -> None:
    """They finish, and their history is trivially linearizable."""
    monkeypatch.setattr(Attempt, "answer", lambda self, answer: self.refuse(done=None))
    code, line = verdict("simulate", "causal-store", "--runs", "1", "--jobs", "1")
    assert code == 3
    assert "too few requests succeeded" in line


def test_unchecked_history_is_no_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    def run_out(self: Meter) -> None:
        raise OutOfBudget("the time ran out")

    monkeypatch.setattr(Meter, "check_limits", run_out)
    code, line = verdict("simulate", "store", "--runs", "1", "--jobs", "1")
    assert code == 3
    assert "the check of the client history ran out of time" in line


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
