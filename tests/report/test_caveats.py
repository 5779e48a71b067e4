"""Every report format shows the caveats of a weak pass."""

import json
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.api import simulate
from checker.cli.output import Destination
from checker.library.discovery import find
from checker.report import as_json, junit
from checker.report.text import render, render_brief
from checker.result.result import Result

SPECS = Path(__file__).parents[1] / "cli" / "specs"
NEVER = "warning: never taken: `breaks`. Their effects have not been checked."


def check_rounds(name: str, **options: Any) -> Result:
    """Check one of the models in `rounds.py`."""
    return check(find(f"{SPECS / 'rounds.py'}:{name}")(), **options)


def flat(text: str) -> str:
    """Return a text without line breaks."""
    return " ".join(text.split())


def test_an_action_that_is_never_taken_is_a_warning_in_every_report() -> None:
    result = check_rounds("Broken")
    assert result.holds
    assert NEVER in flat(render(result))
    assert NEVER in flat(render_brief(result))
    assert NEVER.removeprefix("warning: ") in json.loads(as_json.render(result))["warnings"]
    assert NEVER in junit.render(result)


def test_a_clean_pass_has_no_caveats() -> None:
    """A short report has only the model and its properties."""
    result = check_rounds("Rounds")
    assert render_brief(result).splitlines()[1:] == [
        "holds: stays_below, deadlock_freedom",
        "reached: is_full",
    ]
    assert "warning" not in render(result) + junit.render(result)


def test_a_bound_that_was_reached_is_named_in_short_reports() -> None:
    """A pass within a small bound must not look like an unconditional one."""
    result = check_rounds("Clipped")
    assert result.exit_code == 0
    expected = "bounds reached: rounds: 0..3 (0 .. top)"
    assert expected in flat(render_brief(result))
    assert expected in junit.render(result)


def test_warnings_follow_a_violation_in_a_short_report() -> None:
    """A warning may point at the cause of the violation. Caveats that matter only for a pass are omitted."""
    result = check_rounds("Stuck")
    assert [prop.name for prop in result.violated] == ["is_full"]
    doubted = evolve(result, warnings=(*result.warnings, "never taken: `x`."))
    assert render_brief(doubted) == render_brief(result) + "warning: never taken: `x`. [other-warning]\n"
    assert "note: no compiler" in render_brief(evolve(result, not_native="no compiler"))


def test_short_reports_say_why_the_native_engine_did_not_run() -> None:
    """They give the reason and the remedy."""
    reason = "the native engine cannot run this (spec.py:7): a splat. Write the items out."
    result = evolve(check_rounds("Rounds"), not_native=reason)
    assert f"note: {reason}" in render_brief(result)
    assert json.loads(as_json.render(result))["not_native"] == reason


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"max_states": 2}, "not taken so far: `breaks`."),
        ({"properties": ["stays_below"]}, "never taken: `breaks`."),
    ],
)
def test_the_warning_depends_on_how_the_search_ended(options: dict[str, Any], words: str) -> None:
    """An unfinished search cannot claim that an action is never taken."""
    assert [text for text in check_rounds("Broken", **options).warnings if text.startswith(words)]


def test_simulations_and_bounded_searches_qualify_the_warning() -> None:
    """Neither claims "never" beyond what it has explored."""
    model = find(f"{SPECS / 'rounds.py'}:Broken")()
    (warning,) = simulate(model, behaviours=2, depth=5).warnings
    assert warning.startswith("not taken in any of these behaviours: `breaks`.")
    (never,) = check_rounds("Clipped").warnings
    assert never.startswith("never taken: `breaks`, within the bounds that were reached.")


def test_a_selection_without_a_sometimes_gets_a_note_and_no_warning() -> None:
    """It would be a warning if the model had no `sometimes` at all."""
    result = check_rounds("Rounds", properties=["stays_below"])
    assert result.warnings == ()
    assert any("no `sometimes` property was checked" in note for note in result.notes)


def test_a_strict_failure_appears_in_every_report(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The exit code in JSON matches that of the process, and JUnit has an error."""
    result = check_rounds("Broken")
    file = tmp_path / "report"
    assert Destination("json", str(file)).write(result) == 0
    assert Destination("json", str(file), strict_bounds=True).write(result) == 0
    assert Destination("json", str(file), strict=True).write(result) == 3
    assert json.loads(file.read_text())["exit_code"] == 3
    assert "--strict rejects warnings" in capsys.readouterr().err
    assert Destination("junit", str(file), strict=True).write(result) == 3
    (error,) = ET.fromstring(file.read_text()).iter("error")
    assert NEVER in str(error.text)


def test_a_violation_is_one_failure_in_junit_and_names_the_constants() -> None:
    """Viewers show the text of a failure, and not the name of its suite."""
    suites = ET.fromstring(junit.render(check_rounds("Stuck")))
    (failure,) = suites.iter("failure")
    assert suites.attrib["failures"] == "1"
    assert "is_full of stuck (top=3), " in str(failure.text)
