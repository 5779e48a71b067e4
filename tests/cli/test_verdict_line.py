"""The last line of a text report agrees with the exit code, and the default report is short."""

import json
import re
import shlex
from pathlib import Path

import pytest

from checker.cli import watch

WORDS = {0: "PASS", 1: "FAIL", 2: "FAIL", 3: "INCONCLUSIVE"}

SPEC = """
from attrs import frozen
from typing import Annotated
from quorate import Between, Model, action, always, initial

@frozen
class State:
    n: Annotated[int, Between(0, 5)]

@frozen
class Climb(Model[State]):
    @initial
    def start(self) -> State:
        return State(0)

    @action
    def climbs(self, s: State) -> State:
        return State((s.n + 1) % 6)

    @always
    def below_top(self, s: State) -> bool:
        return s.n < 5

    @always
    def below_three(self, s: State) -> bool:
        return s.n < 3

    @always
    def stays(self, s: State, t: State) -> bool:
        return s.n == t.n
"""


@pytest.fixture(autouse=True)
def _in_specs(specs: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(specs)


def assert_verdict(result, exit_code: int, evidence: str) -> None:
    """`output` interleaves both streams, so this also fails if anything follows on standard error."""
    lines = result.output.splitlines()
    assert result.exit_code == exit_code
    assert [line for line in lines if re.match("PASS|FAIL|INCONCLUSIVE", line)] == lines[-1:]
    assert lines[-1].startswith(f"{WORDS[exit_code]}: ")
    assert evidence in lines[-1]


@pytest.mark.parametrize(
    ("command", "exit_code", "evidence"),
    [
        ("check counter.py", 0, "3 properties hold, exhaustive for this size, 5 states; 1 warning"),
        ("check counter.py --brief", 0, "3 properties hold"),
        ("check counter.py --verbose --report json=-", 0, "3 properties hold"),
        ("check counter.py --strict", 3, "rejected by --strict"),
        ("check counter.py -c jump=9 --property only_grows --strict-bounds", 3, "1 property holds"),
        ("check counter.py --max-states 2", 3, "2 states"),
        ("check counter.py -c jump=5", 1, "stays_below is violated (counterexample of 1 step)"),
        ("check counter.py -c paces={} --property reaches_limit", 1, "reaches_limit is never reached"),
        ("check counter.py counter.py", 0, "2 specs"),
        ("check counter.py missing.py", 2, "1 not checked"),
        ("simulate counter.py --behaviours 3 --show", 3, "sampled"),
        ("simulate counter.py -c paces={SLOW,FAST} --seed 5", 1, "stays_below is violated"),
    ],
)
def test_the_last_line_agrees_with_the_exit_code(quorate, command, exit_code, evidence):
    assert_verdict(quorate(*command.split()), exit_code, evidence)


def test_an_interrupted_check_is_inconclusive(quorate, monkeypatch):
    monkeypatch.setattr(watch.Watch, "stopped", lambda _: True)
    assert_verdict(quorate("check", "two-phase-commit", "-c", "rms=5", "--no-cache"), 3, "interrupted")


@pytest.mark.parametrize("option", ["--save-trace", "--output"])
def test_messages_about_files_do_not_follow_the_verdict(quorate, tmp_path, option):
    assert_verdict(
        quorate("check", "counter.py", "-c", "jump=5", option, tmp_path / "file"), 1, "stays_below"
    )
    assert (tmp_path / "file").exists()


@pytest.mark.parametrize("form", ["json", "junit", "sarif", "markdown", "github", "mermaid", "svg"])
def test_machine_formats_have_no_verdict_line(quorate, form):
    assert "FAIL:" not in quorate("check", "counter.py", "-c", "jump=5", "--format", form).output


def test_a_short_report_keeps_bounds_and_warnings(quorate):
    text = quorate("check", "counter.py", "-c", "jump=9", "--property", "only_grows").stdout
    assert "holds: only_grows\n" in text
    assert "bounds reached: count: 0..5" in text
    assert "warning: " in quorate("check", "counter.py").stdout
    assert len(text.splitlines()) <= 10


def test_a_proof_says_that_liveness_was_not_attempted(quorate):
    result = quorate("prove", "two-phase-commit", "-c", "rms=2")
    assert_verdict(result, 3, "safety is proved; progress is not proved")


@pytest.mark.parametrize(
    ("options", "violated"),
    [
        ((), ["below_top", "stays"]),
        (("--max-depth", "4"), ["below_three", "stays"]),
        (("--max-depth", "2"), ["stays"]),
        (("--property", "stays"), ["stays"]),
    ],
)
def test_a_failure_shows_the_first_declared_invariant_within_the_budget(quorate, tmp_path, options, violated):
    (tmp_path / "climb.py").write_text(SPEC)
    data = json.loads(quorate("check", tmp_path / "climb.py", "--format", "json", *options).stdout)
    assert [prop["name"] for prop in data["properties"] if prop["verdict"] == "violated"] == violated
    assert data["states"]["distinct"] == 2


@pytest.mark.parametrize("command", ["check", "simulate", "prove"])
def test_help_puts_every_option_under_a_heading(quorate, command):
    text = quorate(command, "--help").stdout
    assert "\nLimits:\n" in text
    assert re.findall(r"--[a-z-]+", text.partition("Other options:")[2]) == ["--help"]
    assert "--trace" not in text


def test_the_suggested_command_shows_the_counterexample(quorate, tmp_path):
    text = quorate("check", "counter.py", "-c", "jump=5", "--no-cache").stdout
    command = shlex.split(re.search("See it: quorate (.*)", text)[1])
    assert quorate(*command, "--save", tmp_path / "page.html").exit_code == 0
    assert quorate("check", "counter.py", "-c", "jump=5", "--no-cache", "--brief").stdout == text
