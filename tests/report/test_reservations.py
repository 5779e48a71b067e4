"""A pass that says little is loud in each form of report."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.api import simulate_model as simulate
from checker.cli.output import Destination
from checker.library.discovery import find
from checker.report import as_json, junit
from checker.report.text import render, render_brief
from checker.result.result import Result

SPECS = Path(__file__).parents[1] / "cli" / "specs"
NEVER = "warning: never taken: `breaks`. Their effects have not been checked."


def checked(name: str, **options: Any) -> Result:
    """What a check of one of the models of that file finds."""
    return check(find(f"{SPECS / 'rounds.py'}:{name}")(), **options)


def flat(text: str) -> str:
    """A text without its line breaks."""
    return " ".join(text.split())


def test_an_action_that_is_never_taken_is_a_warning_in_every_report() -> None:
    """Long and short, as JSON and as JUnit."""
    found = checked("Broken")
    assert found.holds
    assert NEVER in flat(render(found))
    assert NEVER in flat(render_brief(found))
    assert NEVER.removeprefix("warning: ") in json.loads(as_json.render(found))["warnings"]
    assert NEVER in junit.render(found)


def test_a_clean_pass_has_no_reservations() -> None:
    """A short report has only the model and its properties."""
    found = checked("Rounds")
    assert render_brief(found).splitlines()[1:] == [
        "holds: stays_below, deadlock_freedom",
        "reached: is_full",
    ]
    assert "warning" not in render(found) + junit.render(found)


def test_a_bound_that_was_reached_is_named_in_short_reports() -> None:
    """A small bound must not look like a pass."""
    found = checked("Clipped")
    assert found.exit_code == 0
    named = "bounds reached: rounds: 0..3 (0 .. top)"
    assert named in flat(render_brief(found))
    assert named in junit.render(found)


def test_warnings_follow_a_violation_in_a_short_report() -> None:
    """A slip that they name may be its cause; what is only of interest to a pass is left out."""
    found = checked("Stuck")
    assert [prop.name for prop in found.violated] == ["is_full"]
    doubted = evolve(found, warnings=(*found.warnings, "never taken: `x`."))
    assert render_brief(doubted) == render_brief(found) + "warning: never taken: `x`.\n"
    assert "note: no compiler" in render_brief(evolve(found, not_native="no compiler"))


def test_why_generated_code_did_not_run_is_in_short_reports() -> None:
    """The reason, and what to write instead."""
    why = "the native engine cannot run this (spec.py:7): a splat. Write the items out."
    found = evolve(checked("Rounds"), not_native=why)
    assert f"note: {why}" in render_brief(found)
    assert json.loads(as_json.render(found))["not_native"] == why


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"max_states": 2}, "not taken so far: `breaks`."),
        ({"properties": ["stays_below"]}, "never taken: `breaks`."),
    ],
)
def test_the_words_fit_how_the_search_ended(options: dict[str, Any], words: str) -> None:
    """A search that was cut off says nothing of what comes later."""
    assert [text for text in checked("Broken", **options).warnings if text.startswith(words)]


def test_random_behaviours_and_bounds_have_words_of_their_own() -> None:
    """Neither says "never" for more than was looked at."""
    model = find(f"{SPECS / 'rounds.py'}:Broken")()
    (warning,) = simulate(model, behaviours=2, depth=5).warnings
    assert warning.startswith("not taken in any of these behaviours: `breaks`.")
    (never,) = checked("Clipped").warnings
    assert never.startswith("never taken: `breaks`, within the bounds that were reached.")


def test_who_names_other_properties_is_not_warned_that_nothing_happens() -> None:
    """A note says so all the same; without any `sometimes` in the model it is a warning."""
    found = checked("Rounds", properties=["stays_below"])
    assert found.warnings == ()
    assert any("no `sometimes` property was checked" in note for note in found.notes)


def test_a_strict_run_says_in_each_report_that_it_is_no_pass(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The exit code in JSON is that of the process, and JUnit has an error."""
    found = checked("Broken")
    file = tmp_path / "report"
    assert Destination("json", str(file)).write(found) == 0
    assert Destination("json", str(file), strict_bounds=True).write(found) == 0
    assert Destination("json", str(file), strict=True).write(found) == 3
    assert json.loads(file.read_text())["exit_code"] == 3
    assert "--strict rejects warnings" in capsys.readouterr().err
    assert Destination("junit", str(file), strict=True).write(found) == 3
    (error,) = ET.fromstring(file.read_text()).iter("error")
    assert NEVER in str(error.text)


def test_a_violation_is_one_failure_in_junit_and_names_the_constants() -> None:
    """Viewers show the text of a failure, and not the name of its suite."""
    suites = ET.fromstring(junit.render(checked("Stuck")))
    (failure,) = suites.iter("failure")
    assert suites.attrib["failures"] == "1"
    assert "is_full of stuck (top=3), " in str(failure.text)
