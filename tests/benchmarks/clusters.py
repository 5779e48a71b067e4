"""The section on node classes: the default check in this checkout and at a released commit, in the same run."""

from __future__ import annotations

import compileall
import sys
import tempfile
from pathlib import Path
from statistics import median

from tests.benchmarks.commands import Command
from tests.benchmarks.measure import Process
from tests.benchmarks.page import ROOT
from tests.benchmarks.slowdowns import PACKAGES, export
from tests.benchmarks.table import head, row

RELEASED = "b0ea7c19"
LIMIT_S = 60
FIVE_NODES = (
    "-c nodes=5 -c requests=1 -c max_log=1 -c strings=1 --unbounded-network --any-crashes --no-deadlock"
)

COMMANDS = [
    Command("check reference-raft", 0),
    Command("check multi-paxos", 0),
    Command(f"check reference-raft {FIVE_NODES}"),
    Command("check paxos", 0),
    Command("check simple-raft", 0),
]


def format_seconds(runs: list[Process]) -> str:
    """Format the median time of a command."""
    seconds = median(run.wall_s for run in runs)
    return f"over {LIMIT_S}" if seconds >= LIMIT_S else f"{seconds:.1f}"


def section(*, runs: int, quick: bool) -> list[str]:
    """Measure both versions in turn, and return the table."""
    lines = head(["command", f"{RELEASED}, s", "now, s", "CPU now, s"])
    with tempfile.TemporaryDirectory() as folder:
        export(RELEASED, released := Path(folder))
        for root in (released, ROOT):  # or the first commands would compile bytecode
            for package in PACKAGES:
                compileall.compile_dir(root / package, quiet=2)
        for command in [Command("check two-phase-commit", 0)] if quick else COMMANDS:
            print(name := f"quorate {command.arguments}", file=sys.stderr, flush=True)
            pairs = [(command.run(released, LIMIT_S), command.run(ROOT, LIMIT_S)) for _ in range(runs)]
            before, now = map(list, zip(*pairs, strict=True))
            cpu = f"{median(run.cpu_s for run in now):.1f}"
            lines.append(row([f"`{name}`", format_seconds(before), format_seconds(now), cpu]))
    return lines
