"""Comparing several models in a matrix: its cells, the hierarchy of consistency models, and the command."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.api import check_model as check
from checker.cli.app import group
from checker.lang.errors import CallError
from checker.library.discovery import find, with_variants
from checker.report.verdict_line import VERDICTS
from checker.result.comparison import Comparison
from checker.tools.budgeted import Limits
from checker.tools.matrix import compare
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitDecidesEarly


def holds(comparison: Comparison, spec: str, name: str) -> bool:
    """True if a property holds in the given model."""
    cell = next(model for model in comparison.models if model.spec == spec).cell(name)
    assert cell is not None
    return cell.verdict.evidence.holds


def test_each_cell_agrees_with_a_check() -> None:
    """They agree on verdicts and trace lengths. `sometimes` properties are left out."""
    models = [("right", TwoPhaseCommit(rms=2)), ("wrong", TwoPhaseCommitDecidesEarly(rms=3))]
    outcome = compare(models, limits=Limits(engine="python"))
    for (_, model), comparison in zip(models, outcome.models, strict=True):
        result = check(model, keep_going=True, engine="python")
        assert {cell.property for cell in comparison.cells} == {
            prop.name for prop in result.properties if prop.kind != "sometimes"
        }
        for cell in comparison.cells:
            trace = result[cell.property].trace
            assert cell.verdict == result[cell.property].verdict
            assert cell.steps == (None if trace is None else len(trace.steps) - 1)
    assert outcome.exit_code == 1


def test_a_model_without_a_property_has_no_cell() -> None:
    """A property that none of the models has is a call error."""
    models = [("a", TwoPhaseCommit(rms=2)), ("b", find("consensus")())]
    result = compare(models, properties=["consistency"])
    assert [len(model.cells) for model in result.models] == [1, 0]
    assert result.exit_code == 0
    with pytest.raises(CallError, match="none of these specs"):
        compare(models, properties=["no_disagreemend"])


def test_an_undecided_cell_makes_the_comparison_inconclusive() -> None:
    """The cause may be an exhausted budget or Ctrl-C."""
    models = [("a", TwoPhaseCommit())]
    assert compare(models, limits=Limits(max_states=5)).exit_code == 3
    stopped = compare(models, stopped=lambda: True)
    assert (stopped.models[0].stopped, stopped.exit_code) == ("interrupted", 3)


def test_a_single_spec_is_compared_with_its_variants(tmp_path: Path) -> None:
    """The variants come from the library, or from the spec's file."""
    assert [name for name, _ in with_variants("transaction-commit")] == [
        "transaction-commit",
        "transaction-commit-without-looking",
        "transaction-commit-aborts-late",
    ]
    file = tmp_path / "mine.py"
    file.write_text(Path("specs/transactions/transaction_commit.py").read_text())
    names = [name for name, _ in with_variants(f"{file}:TransactionCommit")]
    assert names[1] == f"{file}:TransactionCommitWithoutLooking"


ROUNDS = "tests/cli/specs/rounds.py"


def ran(*arguments: str) -> tuple[int, str]:
    """Run the command, and return its exit code and its output without line breaks."""
    result = CliRunner().invoke(group, ["matrix", *arguments], prog_name="quorate")
    return result.exit_code, " ".join((result.stdout + result.stderr).split())


def test_a_passing_cell_with_a_warning_is_marked() -> None:
    """The warning is printed once for each model that has it."""
    code, text = ran(f"{ROUNDS}:Rounds", f"{ROUNDS}:Broken", f"{ROUNDS}:Clipped")
    assert code == 0
    assert "stays_below ✓ ✓! (✓)! " in text
    assert "2: warning: never taken: `breaks`. Their effects" in text
    assert "3: warning: never taken: `breaks`, within the bounds" in text
    assert "is_full" not in text
    assert "✓! holds, with a warning" in text


def test_a_sometimes_that_one_model_never_reaches_has_a_row_and_counts() -> None:
    """It is violated if the search was exhaustive."""
    code, text = ran(f"{ROUNDS}:Rounds", f"{ROUNDS}:Stuck")
    assert code == 1
    assert "is_full ✓ ✗ " in text
    assert "✗ never happens" in text
    assert f"more on this: quorate check {ROUNDS}:Stuck --property is_full" in text


@pytest.mark.parametrize(
    ("models", "option", "code"),
    [
        (["Broken"], "--strict", 3),
        (["Broken"], "--strict-bounds", 0),
        (["Clipped"], "--strict-bounds", 3),
        (["Rounds"], "--strict", 0),
        (["Broken", "Stuck"], "--strict", 1),
    ],
)
def test_strict_options_count_warnings_and_bounds(models: list[str], option: str, code: int) -> None:
    """They only turn exit code 0 into 3, in JSON too."""
    names = [f"{ROUNDS}:{model}" for model in ("Rounds", *models)]
    exit_code, text = ran(*names, option)
    assert exit_code == code
    assert f" {VERDICTS[code]}: " in text
    report = json.loads(CliRunner().invoke(group, ["matrix", *names, option, "--format", "json"]).stdout)
    assert report["exit_code"] == code


def test_constants_are_given_to_each_model_that_has_them() -> None:
    """The suggested command includes them. A constant that no model has is an error."""
    code, text = ran("transaction-commit", "transaction-commit-aborts-late", "consensus", "-c", "rms=2")
    assert code == 1
    assert "1 transaction-commit rms=2 " in text
    assert "quorate check transaction-commit-aborts-late -c rms=2 --property consistency" in text
    code, text = ran("transaction-commit", "consensus", "-c", "rmz=2")
    assert code == 2
    assert "none of these specs has a constant `rmz`" in text
    assert "Did you mean `rms`?" in text


def test_the_command() -> None:
    """Text shows symbols, JSON has verdicts, and the worst result decides the exit code."""
    run = CliRunner().invoke
    text = run(group, ["matrix", "transaction-commit"])
    assert text.exit_code == 1
    assert "consistency" in text.stdout
    assert "✗3" in text.stdout
    assert "quorate check transaction-commit-without-looking --property consistency" in text.stdout
    report = json.loads(run(group, ["matrix", "consensus", "voting", "--format", "json"]).stdout)
    assert report["schema"] == "quorate.comparison/1"
    assert report["exit_code"] == 0
    assert [model["spec"] for model in report["models"]] == ["consensus", "voting"]
