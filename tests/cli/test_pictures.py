"""Traces as diagrams, from every command that produces a trace."""

import json
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from click.testing import Result

from checker.report.sequence import EMPTY_MERMAID

Quorate = Callable[..., Result]
BROKEN = ("two-phase-commit-unilateral-abort", "-c", "rms=2", "--property", "consistency")


def test_the_counterexample_of_a_check_is_drawn(quorate: Quorate, tmp_path: Path) -> None:
    result = quorate("check", *BROKEN, "--format", "mermaid", "--report", f"svg={tmp_path / 'run.svg'}")
    assert result.exit_code == 1
    assert (
        result.stdout.splitlines()[1] == 'title: "two-phase-commit-unilateral-abort: consistency is violated"'
    )
    assert "rm_chooses_to_abort(rm1)" in result.stdout
    assert ET.parse(tmp_path / "run.svg").getroot().tag.endswith("svg")


def test_without_a_violation_there_is_a_witness_or_nothing_to_draw(quorate: Quorate) -> None:
    holds = ("check", "two-phase-commit", "-c", "rms=1", "--no-larger-bounds", "--format")
    assert quorate(*holds, "mermaid").stdout == EMPTY_MERMAID
    assert "no trace to draw" in quorate(*holds, "svg").stdout
    assert "is reached" in quorate(*holds, "mermaid", "--witnesses").stdout


@pytest.mark.parametrize("form", ["mermaid", "svg"])
def test_the_first_random_behaviour_is_drawn(quorate: Quorate, form: str, tmp_path: Path) -> None:
    walk = ("simulate", "two-phase-commit", "-c", "rms=2", "--depth", "5", "--show", "--format", form)
    result = quorate(*walk)
    assert "the first behaviour of seed 0" in result.stdout
    assert quorate(*walk, "--output", tmp_path / "walk").exit_code == result.exit_code
    assert (tmp_path / "walk").read_text() == result.stdout


def test_a_saved_run_is_shown_and_drawn(quorate: Quorate, tmp_path: Path) -> None:
    """The saved run is short, and lists only actions."""
    run, drawing = tmp_path / "bad.run.json", tmp_path / "bad.svg"
    assert quorate("check", *BROKEN, "--save-trace", run).exit_code == 1
    assert ["state" in step for step in json.loads(run.read_text())["steps"]] == [True] + [False] * 7
    result = quorate("replay", BROKEN[0], run, "--show")
    assert (result.exit_code, "rm_chooses_to_abort(rm1)" in result.stdout) == (0, True)
    assert "point of no return at step 6: the correct two-phase-commit cannot take this step" in result.stdout
    assert quorate("replay", BROKEN[0], run, "--format", "svg", "--output", drawing).stdout == ""
    assert "point of no return at step 6" in drawing.read_text()
    assert quorate("replay", BROKEN[0], run, "--output", drawing).exit_code == 2


def test_the_correct_protocol_refuses_the_run_and_shows_how_far_it_came(
    quorate: Quorate, tmp_path: Path
) -> None:
    run = tmp_path / "bad.run.json"
    quorate("check", *BROKEN, "--save-trace", run)
    refused = quorate("replay", "two-phase-commit", run, "--show")
    assert refused.exit_code == 1
    assert "diverges at step 6 of 7" in refused.stdout
    assert "tm_commits()" in refused.stdout.partition("available instead")[2]
    assert "point of no return" not in refused.stdout


def test_a_witness_is_saved_where_nothing_is_violated(quorate: Quorate, tmp_path: Path) -> None:
    run = tmp_path / "good.run.json"
    holds = ("check", "two-phase-commit", "-c", "rms=1", "--no-larger-bounds", "--property", "all_commit")
    assert "is in" not in quorate(*holds, "--save-trace", run).stderr
    assert not run.exists()
    assert "the witness of all_commit is in" in quorate(*holds, "--save-trace", run, "--witnesses").stderr
    assert "`all_commit` is true in the last state" in quorate("replay", "two-phase-commit", run).stdout
