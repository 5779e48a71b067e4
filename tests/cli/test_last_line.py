"""A checking command's text report ends with one verdict line, which agrees with the exit code."""

import json
import shlex
from pathlib import Path

import pytest

from checker.lang.errors import CallError
from checker.report.checks import NotChecked, headline
from checker.report.verdict_line import VERDICTS

HISTORIES = Path(__file__).parents[1] / "tools" / "history" / "files"
PREPARES = {"action": "rm_prepares", "arguments": {"rm": "rm1"}}
FILES = {
    "good.jsonl": json.dumps(PREPARES),
    "bad.jsonl": f"{json.dumps(PREPARES)}\n{json.dumps(PREPARES)}",
    "pending.jsonl": '{"process": 0, "type": "invoke", "f": "write", "value": 1}',
    "stale.jsonl": (HISTORIES / "stale-read.register.not-linearizable.sequential.jsonl").read_text(),
}
SMALL = "-c rms=2 --engine python"


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).write_text(text + "\n")


def assert_verdict(result, code: int) -> None:
    """Check both streams together, so that a later message on standard error is caught too."""
    lines = result.output.splitlines()
    verdicts = [line for line in lines if line.partition(": ")[0] in VERDICTS.values()]
    assert result.exit_code == code, result.output
    assert verdicts == lines[-1:]
    assert result.stdout.splitlines()[-1].startswith(f"{VERDICTS[code]}: ")


@pytest.mark.parametrize(
    ("command", "code"),
    [
        ("history check stale.jsonl --consistency sequential", 0),
        ("history check stale.jsonl --picture stale.svg", 1),
        ("history check pending.jsonl", 3),
        ("validate two-phase-commit good.jsonl --save-trace trace.json", 0),
        ("validate two-phase-commit bad.jsonl", 1),
        (f"matrix transaction-commit two-phase-commit {SMALL}", 0),
        (f"matrix transaction-commit {SMALL}", 1),
        (f"matrix transaction-commit two-phase-commit {SMALL} --max-states 2", 3),
        (f"assumptions transaction-commit {SMALL}", 0),
        (f"assumptions transaction-commit-aborts-late {SMALL}", 1),
        (f"assumptions transaction-commit {SMALL} --max-states 2", 3),
        ("diff transaction-commit transaction-commit -c rms=2", 0),
        ("diff transaction-commit-aborts-late -c rms=2", 1),
        ("diff transaction-commit two-phase-commit -c rms=2 --max-states 2", 3),
    ],
)
def test_text_ends_with_the_verdict_and_json_does_not(quorate, command: str, code: int) -> None:
    assert_verdict(quorate(*shlex.split(command)), code)
    assert json.loads(quorate(*shlex.split(command), "--format", "json").stdout)["exit_code"] == code


def test_replay_shows_the_steps_before_the_verdict(quorate) -> None:
    broken = "transaction-commit-aborts-late"
    quorate("check", broken, "-c", "rms=2", "--save-trace", "trace.json")
    assert_verdict(quorate("replay", broken, "trace.json", "--show"), 0)
    assert_verdict(quorate("replay", "transaction-commit", "trace.json", "--show"), 1)
    assert "PASS" not in quorate("replay", broken, "trace.json", "--format", "mermaid").stdout


@pytest.mark.parametrize(("answer", "code"), [("{n3}", 0), ("{n2}", 1)])
def test_an_exercise_answer_gets_a_verdict(quorate, answer: str, code: int) -> None:
    assert_verdict(quorate("exercise", "what-the-manager-knows", answer), code)


def test_the_summary_names_the_specs_that_did_not_pass() -> None:
    error = CallError("run/unfinished", "stopped")
    outcomes = [NotChecked("bad.py", error), *(NotChecked(name, error, 3) for name in "abcdefg")]
    assert headline(outcomes) == (
        "8 specs: 1 not checked because of an error (bad.py), 7 inconclusive (a, b, c, d, e and 2 more)"
    )


def test_an_error_in_a_single_spec_leaves_standard_output_empty(quorate) -> None:
    result = quorate("check", "missing.py")
    assert (result.exit_code, result.stdout) == (2, "")
    assert result.stderr.startswith("error[")
