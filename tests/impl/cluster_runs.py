"""Helpers for tests that run a whole cluster, simulated or real."""

from pathlib import Path
from typing import Any

from click.testing import CliRunner

from checker.cli.app import group
from checker.cli.client_histories import check_client_history
from impl.cluster.status import collect_status, latest_leader
from impl.simulation.faults import Faults

NONE = Faults(lossy=0, duplicating=0, delay=(0.0005, 0.01), crashes=0, pauses=0, partitions=0, drift=0)
"""No faults, only message latency."""


def run(*arguments: str, cluster: Path) -> tuple[int, str]:
    """Run a command, and return its exit code and output."""
    result = CliRunner().invoke(group, [*arguments, "--cluster", str(cluster)], prog_name="quorate")
    return result.exit_code, result.stdout + result.stderr


def run_unwrapped(*arguments: str, cluster: Path) -> tuple[int, str]:
    """Run a command, and return its exit code and its output on one line."""
    code, output = run(*arguments, cluster=cluster)
    return code, " ".join(output.split())


def find_violation(history: list[dict[str, Any]], model: str = "linearizable") -> str | None:
    """Return None if a history satisfies the model, or else the violation or why the check was inconclusive."""
    return check_client_history(history, model)[0]


def leader(folder: Path) -> str | None:
    """Return the leader with the highest term, or None if no node is leader."""
    return latest_leader(collect_status(folder))
