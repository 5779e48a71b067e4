"""The section on changes: `quorate diff` and `quorate mutate` as whole commands, each with an empty cache."""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path
from statistics import median

from attrs import frozen

from tests.benchmarks.measure import Process, WrongResult, measured
from tests.benchmarks.table import head, row

TESTS = Path(__file__).resolve().parents[1]
VERSIONS = "raft_changes.py:FollowerTrustsCommit raft_changes.py:EmptyHeartbeats"


@frozen
class Command:
    """The arguments of `quorate` and the expected exit code."""

    arguments: str
    exit_code: int

    def run(self) -> Process:
        """Run it among the specs of the tests; WrongResult for another exit code."""
        command = [sys.executable, "-m", "checker", *self.arguments.split()]
        with tempfile.TemporaryDirectory() as cache:
            done = measured(
                command, cwd=TESTS / "changes", env={"QUORATE_CACHE": cache, "PYTHONPATH": str(TESTS.parent)}
            )
        if done.exit_code != self.exit_code:
            raise WrongResult(f"quorate {self.arguments}: exit {done.exit_code}\n{done.output}{done.errors}")
        return done


def commands(*, quick: bool) -> list[Command]:
    """A check comes first, as the measure of the others."""
    if quick:
        return [Command("diff two-phase-commit two-phase-commit-decides-early", 1)]
    return [
        Command("check raft --no-larger-bounds", 0),
        Command("check raft", 0),
        Command("check raft-forgets-vote", 1),
        Command("diff raft raft", 0),
        Command("diff raft raft-keeps-conflicts", 1),
        Command(f"diff {VERSIONS} --rolling -c crashes=0", 1),
        Command("mutate two-phase-commit", 0),
        Command("mutate raft", 0),
    ]


def section(*, runs: int, quick: bool) -> list[str]:
    """The table."""
    found: dict[Command, list[Process]] = {command: [] for command in commands(quick=quick)}
    for _ in range(runs):
        for command, past in found.items():
            past.append(command.run())
    rows = [
        [
            f"`quorate {command.arguments}`",
            str(command.exit_code),
            f"{median(done.wall_s for done in past):.1f}",
            f"{median(done.cpu_s for done in past):.1f}",
        ]
        for command, past in found.items()
    ]
    return [*head(["command", "exit code", "command, s", "CPU, s"]), *map(row, rows)]
