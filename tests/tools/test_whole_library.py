"""`quorate check --all` compares the library with its manifest."""

from typing import Any

import pytest
from attrs import evolve
from click.testing import CliRunner

import checker.tools.whole_library as everything
from checker.api import check_model as check
from checker.cli.app import group
from checker.library.discovery import find, library
from checker.library.manifest import Expected, expected_of, instances
from checker.report.library_table import line_of, total
from checker.result.library_run import LibraryResult
from checker.tools.whole_library import check_all, difference

FEW = ("two-phase-commit", "two-phase-commit-unilateral-abort", "two-phase-commit-sites-stay-down")


@pytest.fixture
def few(monkeypatch: pytest.MonkeyPatch) -> None:
    """Restrict the library to three specs."""
    entries = [entry for entry in library()[0] if entry.id in FEW]
    monkeypatch.setattr(everything, "library", lambda: (entries, []))


def manifest_entry(spec: str) -> Expected:
    """Return the manifest's entry for a spec."""
    entry = expected_of(spec, {})
    assert entry is not None
    return entry


def run(*arguments: str) -> tuple[int, str]:
    """Run the command, and return its exit code and output."""
    result = CliRunner().invoke(group, arguments, prog_name="quorate")
    return result.exit_code, result.stdout + result.stderr


@pytest.mark.usefixtures("few")
@pytest.mark.parametrize("jobs", ["1", "2"])
def test_correct_specs_hold_and_broken_variants_fail(jobs: str) -> None:
    """Each spec gets one line, in order, and the last line has the totals."""
    code, text = run("check", "--all", "--jobs", jobs)
    lines = text.splitlines()
    assert code == 0
    assert [line.split()[:2] for line in lines[:-1]] == [["✓", spec] for spec in FEW]
    assert "288 states" in lines[0]
    assert "violated as expected: consistency, after 9 steps" in lines[1]
    assert "violated as expected: ac5_everyone_decides, in an infinite behaviour" in lines[2]
    assert lines[-1].startswith("PASS: 3 models, all as expected")


def test_warnings_of_a_passing_model_appear_below_its_line() -> None:
    """The model still counts as expected, and the summary mentions its warnings."""
    doubted = evolve(check(find(FEW[0])(rms=2)), warnings=("never taken: `x`.",))
    result = LibraryResult(FEW[0], doubted, None)
    assert line_of(result).splitlines()[1:] == ["  warning: never taken: `x`. [other-warning]"]
    assert total([result], 1.0, interrupted=False).startswith("1 models, all as expected, 1 with warnings;")


@pytest.mark.usefixtures("few")
def test_an_unexpected_result_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """The exit code is 1, and the report has the expected and the actual value."""
    real = expected_of
    wrong: dict[str, Any] = {
        "two-phase-commit": {"distinct": 289},
        FEW[1]: {"steps": 8},
        FEW[2]: {"loop": False},
    }
    monkeypatch.setattr(everything, "expected_of", lambda spec, d: evolve(real(spec, d), **wrong[spec]))  # type: ignore[type-var]
    code, text = run("check", "--all")
    assert code == 1
    assert "NOT AS EXPECTED: states: expected 289, found 288" in text
    assert "NOT AS EXPECTED: steps: expected 8, found 9" in text
    assert "NOT AS EXPECTED: goes round: expected False, found True" in text
    assert "FAIL: 3 models, 3 not as expected" in text


def test_a_different_verdict_is_reported_first() -> None:
    """This covers a broken variant that holds, and a correct spec that fails."""
    right, wrong = check(find(FEW[0])()), check(find(FEW[1])())
    assert str(difference(manifest_entry(FEW[1]), right)).startswith(
        "verdict: expected violated, found exhaustive"
    )
    assert str(difference(manifest_entry(FEW[0]), wrong)).startswith("verdict: expected exhaustive")
    other = evolve(manifest_entry(FEW[1]), property="all_commit")
    assert "violated: expected ['all_commit']" in str(difference(other, wrong))


def test_a_budget_that_ran_out_is_not_as_expected() -> None:
    """The message names the budget."""
    stopped = check(find(FEW[0])(), max_states=5)
    assert "unknown (the budget of 5 states ran out)" in str(difference(manifest_entry(FEW[0]), stopped))


@pytest.mark.usefixtures("few")
def test_a_model_that_the_manifest_lacks_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(everything, "expected_of", lambda *_: None)
    assert {result.difference for result in check_all()} == {"the model is not listed in the manifest"}


@pytest.mark.usefixtures("few")
def test_an_error_in_one_model_does_not_stop_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error appears on that model's line."""
    real = everything.expected_of
    monkeypatch.setattr(
        everything,
        "expected_of",
        lambda spec, d: evolve(real(spec, d), constants={"rms": 0} if spec == FEW[0] else {}),  # type: ignore[type-var]
    )
    results = list(check_all())
    assert len(results) == 3
    assert "constant/outside-type" in line_of(results[0])
    assert results[1].difference is None


@pytest.mark.usefixtures("few")
def test_an_interrupt_keeps_the_results_so_far() -> None:
    """The last line says that the run was interrupted."""
    results = list(check_all(stopped=lambda: True))
    assert len(results) == 1
    assert total(results, 1.0, interrupted=True).rstrip().endswith("interrupted")


@pytest.mark.usefixtures("few")
def test_an_interrupt_stops_parallel_checks() -> None:
    """Running checks return partial results. The first ones may finish before they see the interrupt."""
    answers = iter([False])  # no worker starts after an interrupt
    results = list(check_all(at_once=2, stopped=lambda: next(answers, True)))
    assert "interrupted" in str(results[-1].difference)
    assert all(result.difference is None or "interrupted" in result.difference for result in results)


@pytest.mark.parametrize(
    ("options", "expected_text"),
    [
        (["raft"], "leave SPEC out"),
        (["-c", "nodes=3"], "leave -c out"),
        (["--keep-going"], "leave --keep-going out"),
    ],
)
def test_all_rejects_options_for_a_single_spec(options: list[str], expected_text: str) -> None:
    code, text = run("check", "--all", *options)
    assert code == 2
    assert expected_text in text


def test_jobs_requires_all() -> None:
    code, text = run("check", "raft", "--jobs", "2")
    assert code == 2
    assert "--jobs requires --all" in text


def test_a_check_without_a_spec_is_a_usage_error() -> None:
    code, text = run("check")
    assert code == 2
    assert "Missing argument" in text


def test_the_instance_with_default_constants_is_preferred() -> None:
    """If the manifest has no such instance, the first one is used."""
    assert expected_of("two-phase-commit", {"rms": 4}).constants == {"rms": 4}  # type: ignore[union-attr]
    assert expected_of("two-phase-commit", {"rms": 99}).constants == {"rms": 2}  # type: ignore[union-attr]
    assert expected_of("nothing", {}) is None
    assert {instance.spec for instance in instances()} >= set(FEW)
