"""The table of assumptions: its verdicts, budgets, text and JSON output, and the command."""

import json
import shlex
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from checker.api import check_model as check
from checker.cli.app import group
from checker.report.assumptions import render
from checker.result.assumptions import Audit
from checker.result.cells import Cell
from checker.result.result import Evidence, Verdict
from checker.tools.assumptions import parallel_audit
from checker.tools.assumptions.audit import audit
from checker.tools.assumptions.relax import assumptions_of
from checker.tools.budgeted import Limits
from specs.consensus.paxos import Paxos
from specs.transactions.two_phase_commit import TwoPhaseCommit
from specs.transactions.two_phase_commit_sites import TwoPhaseCommitSites

Golden = Any


def sites(**limits: Any) -> Audit:
    """Audit two-phase commit with two sites, which is enough for most violations."""
    return audit(TwoPhaseCommitSites(sites=2), limits=Limits(engine="python", **limits))


def run(*arguments: str) -> tuple[int, str]:
    """Run the command, and return its exit code and output."""
    result = CliRunner().invoke(group, arguments, prog_name="quorate")
    return result.exit_code, result.stdout + result.stderr


def test_each_cell_agrees_with_a_check_of_the_property() -> None:
    """They agree on the verdict, the length of the trace and whether it is a lasso."""
    model = TwoPhaseCommitSites(sites=2)
    report = sites()
    for row, assumption in zip(report.rows, assumptions_of(model), strict=True):
        result = check(assumption.declaration, keep_going=True, engine="python")
        for cell in row.cells:
            prop = result[cell.property]
            assert cell.verdict == prop.verdict
            if prop.verdict.evidence is Evidence.VIOLATED:
                assert prop.trace is not None
                assert (cell.steps, cell.lasso) == (len(prop.trace.steps) - 1, prop.trace.loop is not None)
            else:
                assert cell.steps is None
    assert {cell.verdict.evidence for row in report.rows for cell in row.cells} >= {
        Evidence.VIOLATED,
        Evidence.WITHIN_BOUNDS,
    }


def test_a_sometimes_is_left_out_unless_it_is_named() -> None:
    """Dropping an assumption can only make it easier to reach."""
    assert "sometimes" not in {kind for _, kind in sites().properties}
    selected = audit(TwoPhaseCommitSites(sites=2), properties=["all_commit"], limits=Limits(engine="python"))
    assert selected.properties == (("all_commit", "sometimes"),)


def test_a_budget_that_ran_out_decides_nothing() -> None:
    """The report names the budget, and the undecided cells show a question mark."""
    report = sites(max_states=20)
    assert report.exit_code == 3
    assert report.as_it_is.stopped == "the budget of 20 states ran out"
    assert Evidence.WITHIN_BOUNDS not in {cell.verdict.evidence for cell in report.rows[0].cells}
    assert "as is: stopped: the budget of 20 states ran out" in render(report)
    assert " ?" in render(report)


def test_an_interrupted_audit_leaves_every_cell_unknown() -> None:
    report = audit(TwoPhaseCommitSites(sites=2), stopped=lambda: True)
    assert {cell.verdict.evidence for row in report.rows for cell in row.cells} == {Evidence.UNKNOWN}
    assert {row.stopped for row in report.rows} == {"interrupted"}


def test_text_report(golden: Golden) -> None:
    golden("report/assumptions.txt", render(sites()))


def test_the_command_of_a_cell_finds_its_counterexample() -> None:
    """The command includes the table's constants, quoted for a shell."""
    table = ("tagged-counter", "-c", "rounds = 2", "--property", "no_increment_is_lost", "--engine", "python")
    _, text = run("assumptions", *table)
    command = shlex.split(text.rpartition("a counterexample: quorate ")[2].splitlines()[0])
    assert command[:4] == ["check", "tagged-counter", "-c", "rounds = 2"]
    code, text = run(*command, "--engine", "python")
    assert (code, "rounds=2" in text, "FAIL: no_increment_is_lost" in text) == (1, True, True), text


def test_a_property_that_fails_with_all_assumptions_gets_a_plain_check_command() -> None:
    broken = ("two-phase-commit-sites-lose-patience", "-c", "sites=2")
    code, text = run("assumptions", *broken, "--property", "ac1_one_decision")
    assert code == 1
    assert text.endswith(
        f"a counterexample: quorate check {' '.join(broken)} --property ac1_one_decision\n\n"
        "FAIL: violated even with all assumptions: ac1_one_decision\n"
    )


def test_a_model_without_assumptions_says_so() -> None:
    report = audit(Paxos(acceptors=2), limits=Limits(engine="python"))
    assert report.rows == ()
    assert report.exit_code == 0
    assert "none is marked" in render(report)


@pytest.mark.parametrize(
    ("cell", "mark"),
    [
        (Cell("p", Verdict(Evidence.EXHAUSTIVE)), "✓"),
        (Cell("p", Verdict(Evidence.WITHIN_BOUNDS)), "(✓)"),
        (Cell("p", Verdict(Evidence.VIOLATED), 7), "✗7"),
        (Cell("p", Verdict(Evidence.VIOLATED), 7, lasso=True), "✗∞"),
        (Cell("p", Verdict(Evidence.UNKNOWN)), "?"),
        (Cell("p", Verdict(Evidence.BOUNDED, 3)), "?"),
    ],
)
def test_the_symbol_in_a_cell_never_overstates_the_verdict(cell: Cell, mark: str) -> None:
    """Only an exhaustive result gets the plain tick."""
    from attrs import evolve

    report = sites(max_states=1)
    reduced = evolve(
        report, properties=(("p", "always"),), as_it_is=evolve(report.as_it_is, cells=(cell,)), rows=()
    )
    lines = render(reduced).splitlines()
    assert next(line.split()[1] for line in lines if line.startswith("p ")) == mark


def test_the_command_prints_the_table_or_json() -> None:
    """The exit code is that of the model with all its assumptions."""
    code, text = run("assumptions", "two-phase-commit-sites", "-c", "sites=2")
    assert code == 0
    assert "a counterexample: quorate check two-phase-commit-sites -c sites=2 --without" in text
    code, text = run("assumptions", "two-phase-commit-sites", "-c", "sites=2", "--format", "json")
    data = json.loads(text)
    assert (code, data["exit_code"], data["schema"]) == (0, 0, "quorate.assumptions/1")
    forgets = next(row for row in data["without"] if row["assumption"] == "log")
    assert forgets["kind"] == "durable"
    assert forgets["verdicts"]["ac2_decisions_are_kept"]["verdict"] == "violated"
    assert run("assumptions", "two-phase-commit-sites-lose-patience", "-c", "sites=2")[0] == 1


def test_a_check_without_an_assumption_shows_the_counterexample() -> None:
    """The heading names the dropped assumption."""
    sites = ("two-phase-commit-sites", "-c", "sites=2")
    code, text = run("check", *sites, "--without", "log", "--property", "ac1_one_decision")
    assert code == 1
    assert text.startswith("two-phase-commit-sites without log ")
    assert "counterexample of 6 steps" in text


def test_save_trace_cannot_be_combined_with_without(tmp_path: Path) -> None:
    """The trace would belong to a modified model, so it could not be replayed."""
    file = tmp_path / "trace.json"
    code, text = run("check", "two-phase-commit-sites", "--without", "log", "--save-trace", str(file))
    assert code == 2
    assert "--save-trace and --without cannot be combined" in text
    assert not file.exists()


def test_an_unknown_assumption_is_a_call_error() -> None:
    """The message suggests the right name."""
    code, text = run("check", "two-phase-commit-sites", "--without", "logs")
    assert code == 2
    assert "call/unknown-assumption" in text
    assert "`log`" in text


def test_parallel_workers_fill_the_same_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each worker gets its assumption by name. A row that no worker finishes is undecided."""

    def side_by_side(function: Any, inputs: Any, *_: Any) -> Any:
        return [function(input_, lambda: False) for input_ in inputs][:-1]

    monkeypatch.setattr(parallel_audit, "side_by_side", side_by_side)
    limits = Limits(engine="python", max_states=100)
    others = parallel_audit.make_parallel_checker("two-phase-commit", ("rms=2",), limits, lambda: False)
    model = TwoPhaseCommit(rms=2)
    single, spread = audit(model, limits=limits), audit(model, limits=limits, others=others)
    assert len(single.rows) > 1
    assert spread.rows[:-1] == single.rows[:-1]
    assert spread.rows[-1].stopped == "interrupted"
