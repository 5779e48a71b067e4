"""The section on slowdowns: everyday commands in this checkout and at a released commit, in the same run."""

from __future__ import annotations

import compileall
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from statistics import median

from tests.benchmarks.commands import Command
from tests.benchmarks.measure import WrongResult
from tests.benchmarks.page import ROOT
from tests.benchmarks.table import head, row

RELEASED = "3cd727d6"
PACKAGES = ("checker", "specs", "impl")

TOLERANCE = 1.25
"""The ratio from which a command counts as slower. Smaller differences are noise on a shared machine."""

COMMANDS = [
    Command("check two-phase-commit", 0),
    Command("list", 0),
    Command("check paxos", 0),
    Command("check versioned-counter", 0),
    Command("check cache-aside", 0),
    Command("check two-phase-commit -c rms=7 --no-symmetry", 0),
    Command("check raft --no-larger-bounds", 0),
    Command("check raft-forgets-vote", 1),
    Command("simulate paxos"),
    Command("prove two-phase-commit"),
    Command("diff two-phase-commit two-phase-commit-decides-early", 1),
    Command("diff raft raft-keeps-conflicts", 1),
    Command("mutate two-phase-commit", 0),
]


def export(commit: str, folder: Path) -> None:
    """Write the source of a commit to a folder. Raises WrongResult if the repository lacks it."""
    archive = subprocess.run(["git", "archive", commit, *PACKAGES], cwd=ROOT, capture_output=True)
    if archive.returncode:
        raise WrongResult(f"git cannot export {commit}: {archive.stderr.decode().strip()}")
    subprocess.run(["tar", "-x"], cwd=folder, input=archive.stdout, check=True)


def format_table(seconds: Mapping[Command, list[tuple[float, float]]], commit: str) -> list[str]:
    """Format pairs of released and current times. The last line names the commands that are slower."""
    lines, slower = head(["command", f"{commit}, s", "now, s", "ratio"]), []
    for command, pairs in seconds.items():
        name, ratio = f"`quorate {command.arguments}`", median(now / before for before, now in pairs)
        times = (f"{median(column):.1f}" for column in zip(*pairs, strict=True))
        lines.append(row([name, *times, f"{ratio:.2f}"]))
        slower += [name] if ratio >= TOLERANCE else []
    return [*lines, "", f"Slower by {TOLERANCE - 1:.0%} or more: {', '.join(slower) or 'none'}."]


def section(commit: str, *, runs: int, quick: bool) -> list[str]:
    """Measure both versions in turn, and return the table."""
    seconds: dict[Command, list[tuple[float, float]]] = {
        each: [] for each in COMMANDS[: 1 if quick else None]
    }
    with tempfile.TemporaryDirectory() as folder:
        released = Path(folder)
        export(commit, released)
        for root in (released, ROOT):  # or the first commands would compile bytecode
            for package in PACKAGES:
                compileall.compile_dir(root / package, quiet=2)
        for _ in range(runs):
            for command, pairs in seconds.items():
                print(f"quorate {command.arguments}", file=sys.stderr, flush=True)
                pairs.append((command.run(released).wall_s, command.run().wall_s))
    return format_table(seconds, commit)
