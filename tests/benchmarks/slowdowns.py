"""The section on slowdowns: everyday commands in this checkout and at a released commit, in the same run."""

import compileall
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from itertools import chain
from pathlib import Path
from statistics import median

from tests.benchmarks.commands import Command
from tests.benchmarks.measure import WrongResult
from tests.benchmarks.page import ROOT
from tests.benchmarks.table import head, row

RELEASED = "a6988bcc"
PACKAGES = ("checker", "specs", "impl")

TOLERANCE = 1.25
"""The ratio from which a command counts as slower. Smaller differences are noise on a shared machine."""

COMMANDS = [
    Command("check two-phase-commit", 0),
    Command("list", 0),
    Command("check paxos", 0),
    Command("check grow-only-counter", 0),
    Command("check cache-aside", 0),
    Command("check two-phase-commit -c rms=7 --no-symmetry", 0),
    Command("check raft --no-larger-bounds", 0),
    Command("check raft-forgets-vote", 1),
    Command("simulate paxos"),
    Command("prove two-phase-commit"),
    Command("diff two-phase-commit two-phase-commit-decides-early", 1),
    Command("diff raft raft-keeps-conflicts", 1),
    Command("mutate two-phase-commit", 0),
    Command("check simple-paxos", 0),
]

SEARCH = "--workers 2 --no-symmetry --no-larger-bounds"
TEMPLATES = {
    "check {0}paxos": 0,
    f"check {{0}}paxos {SEARCH}": 0,
    f"check {{0}}paxos -c max_ballot=2 {SEARCH}": 0,
    f"check {{0}}two-phase-commit -c rms=7 {SEARCH}": 0,
    "prove {0}two-phase-commit": None,
    "diff {0}paxos {0}paxos-ignores-reports": 1,
    "mutate {0}two-phase-commit": 0,
}
BASELINES = {
    **{
        Command(text.format("simple-"), code): Command(text.format(""), code)
        for text, code in TEMPLATES.items()
    },
    **{
        Command(f"check {spec}", 0): Command(f"check {spec} --engine asyncio", 0)
        for spec in ("cache-aside", "outbox")
    },
}
"""Commands that should not take much longer than their baselines, which have bounded types or run the coroutines."""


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


def format_baselines(seconds: Mapping[Command, list[tuple[float, float]]], commit: str) -> list[str]:
    """Format the time of each command as a multiple of its baseline's in the same round, for both versions."""
    lines = head(["command", "baseline", f"ratio at {commit}", "ratio now"])
    for command, baseline in BASELINES.items():
        rounds = list(zip(seconds[command], seconds[baseline], strict=True))
        ratios = (median(current[side] / other[side] for current, other in rounds) for side in (0, 1))
        names = (f"`{candidate.arguments}`" for candidate in (command, baseline))
        lines.append(row([*names, *(f"{ratio:.2f}" for ratio in ratios)]))
    return lines


def section(commit: str, *, runs: int, quick: bool) -> list[str]:
    """Measure both versions in turn, and return the tables."""
    commands = COMMANDS[:1] if quick else [*COMMANDS, *chain.from_iterable(BASELINES.items())]
    seconds: dict[Command, list[tuple[float, float]]] = {command: [] for command in commands}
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
    return [*format_table(seconds, commit), "", *([] if quick else format_baselines(seconds, commit))]
