"""Subformulas have a deterministic order that does not depend on set iteration order."""

import os
import subprocess
import sys

from checker.engine.temporal.ordered import ordered
from checker.lang.temporal import Always, Conjunction, Eventually, Fair, Formula, Pattern, Taken


def fair(action: str, **arguments: str) -> Formula:
    """Fairness of an action with these arguments."""
    return Fair("strong", Taken((Pattern(action, tuple(arguments.items())),)))


def test_subformulas_that_differ_only_in_arguments_are_sorted() -> None:
    """This applies at any depth."""
    a, b, other = fair("send", to="a"), fair("send", to="b"), fair("crash")
    formula = ordered(Always(Eventually(Conjunction((b, other, a)))))
    assert formula == Always(Eventually(Conjunction((a, b, other))))


def test_the_report_of_a_lasso_is_the_same_in_every_run() -> None:
    """The assumptions come from a set of messages, whose order depends on the hash seed."""
    command = [sys.executable, "-m", "checker", "check", "two-phase-commit-sites-stay-down", "-c", "sites=2"]
    options = ["--property", "ac5_everyone_decides", "--brief", "--engine", "python"]
    outputs = {
        subprocess.run(
            [*command, *options], env={**os.environ, "PYTHONHASHSEED": seed}, capture_output=True, text=True
        ).stdout
        for seed in ("1", "2", "3")
    }
    assert len(outputs) == 1
    assert "fair, because" in outputs.pop()
