"""The section on node classes: how long each command takes on three references, and on a class outside the library."""

import compileall
import sys
import tempfile
from pathlib import Path
from statistics import median

from tests.benchmarks.commands import Command
from tests.benchmarks.measure import Process, WrongResult, measured
from tests.benchmarks.page import ROOT
from tests.benchmarks.slowdowns import PACKAGES
from tests.benchmarks.table import head, row

GOSSIP = Path(__file__).with_name("max_gossip.py")

SPECS = {
    "two-phase commit": ("reference-two-phase-commit", "reference-two-phase-commit-forgets-decision"),
    "counter": ("reference-cas-counter", "reference-cas-counter-writes-blindly"),
    "Raft": ("reference-raft", "reference-raft-forgets-vote"),
    "gossip": (f"{GOSSIP}:MaxGossip", f"{GOSSIP}:Overwrites"),
}
"""The columns, each with a spec and a broken variant."""

LIMIT_S, KILL_S = 120, 180
"""The timeout of `mutate`, and the time after which any command is killed."""

COMMANDS = {
    "`check`": Command("check {spec}", 0),
    "`check` in Python": None,
    "`diff` to a broken variant": Command("diff {spec} {broken}", 1),
    "`prove`": Command("prove {spec}", 0),
    "`mutate`": Command(f"mutate {{spec}} --timeout {LIMIT_S}"),
    "`assumptions`": Command("assumptions {spec}"),
    "`explore --save`": Command("explore {broken} --save {folder}/page.html"),
    "`cluster simulate --runs 100`": Command("cluster simulate {spec} --runs 100", 0),
}

GRADE = Command(f"grade log-replication {ROOT}/tests/teaching/labs/solutions/log_replication_typed.py", 0)

API = "import quorate, sys; from checker.library.discovery import find; assert quorate.check(find(sys.argv[1])())"


def run(command: Command | None, spec: str, broken: str) -> Process:
    """Run a command, or else the function `check`, with an empty cache."""
    with tempfile.TemporaryDirectory() as folder:
        if command is not None:
            arguments = command.arguments.format(spec=spec, broken=broken, folder=folder)
            return Command(arguments, command.exit_code).run(limit_s=KILL_S)
        process = measured([sys.executable, "-c", API, spec], env={"QUORATE_CACHE": folder})
    if process.exit_code:
        raise WrongResult(process.errors)
    return process


def format_cell(command: Command | None, spec: str, broken: str, runs: int) -> str:
    """Return the median seconds, marked if the command has stopped at its limit."""
    seconds = median(run(command, spec, broken).wall_s for _ in range(runs))
    print(f"{spec}: {command.arguments if command else 'API'}: {seconds:.1f} s", file=sys.stderr, flush=True)
    limit = LIMIT_S if command is not None and "--timeout" in command.arguments else KILL_S
    return f"over {limit}" if seconds >= limit else f"{seconds:.1f}"


def section(*, runs: int, quick: bool) -> list[str]:
    """Return the table of seconds."""
    for package in PACKAGES:  # or the first command would compile bytecode
        compileall.compile_dir(ROOT / package, quiet=2)
    specs = {"two-phase commit": ("two-phase-commit", "")} if quick else SPECS
    lines = head(["seconds", *specs])
    for title, command in list(COMMANDS.items())[: 1 if quick else None]:
        lines.append(row([title, *(format_cell(command, *pair, runs) for pair in specs.values())]))
    if not quick:
        lines += [
            "",
            f"`grade` takes {format_cell(GRADE, '', '', runs)} s for a correct Raft in the lab on log replication.",
        ]
    return lines
