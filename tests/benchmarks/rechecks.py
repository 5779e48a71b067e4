"""The section on rechecks: a default `quorate check` of small models, against the same without the recheck."""

from statistics import median

from tests.benchmarks.commands import Command
from tests.benchmarks.table import head, row

SPECS = (
    "tagged-counter",
    "paxos",
    "voting",
    "grow-only-counter",
    "cache-aside",
    "two-phase-commit-sites",
)


def section(*, runs: int, quick: bool) -> list[str]:
    """Measure every spec, and return the table."""
    lines = head(["model", "`--no-larger-bounds`, s", "default, s", "ratio"])
    for spec in SPECS[: 1 if quick else None]:
        commands = Command(f"check {spec} --no-larger-bounds", 0), Command(f"check {spec}", 0)
        rounds = [[command.run().wall_s for command in commands] for _ in range(runs)]
        figures = *map(median, zip(*rounds, strict=True)), median(total / main for main, total in rounds)
        lines.append(row([spec, *(f"{figure:.1f}" for figure in figures)]))
    return lines
