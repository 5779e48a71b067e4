"""`quorate mutate`: leaves out conditions of a protocol, and shows whether anything notices."""

from __future__ import annotations

import sys
import time
from typing import Any, Literal

import click

from checker.cli import options
from checker.cli.streams import Command


@click.command(
    "mutate", cls=Command, short_help="Show whether a property notices when a condition is missing."
)
@options.spec
@options.constants
@options.properties
@click.option(
    "--weaker",
    is_flag=True,
    help="Leave out parts of the properties instead of parts of the protocol. A part that never matters tests nothing.",
)
@click.option(
    "--inherited",
    is_flag=True,
    help="Also change methods that SPEC inherits from another spec, which is where they are judged.",
)
@click.option(
    "--since",
    metavar="REVISION",
    help="Change only lines that differ from this revision of the git repository.",
)
@click.option(
    "--baseline",
    type=click.Path(dir_okay=False, exists=True),
    metavar="FILE",
    help="A TOML file with the mutants that are accepted, and why. [default: that of the library for its specs]",
)
@click.option(
    "--times",
    type=options.POSITIVE,
    default=3,
    show_default=True,
    metavar="N",
    help="Visit at most N times the states of the original for each mutant.",
)
@options.timeout
@options.engine
@click.option(
    "--jobs",
    type=click.IntRange(1, 64),
    metavar="N",
    help="Search N mutants at a time. [default: the processors]",
)
@options.ray
@options.report
@click.pass_context
def command(ctx: click.Context, /, **given: Any) -> None:
    """Make small changes to the steps of SPEC, one at a time, and show which property notices each.

    The changes leave out a condition, count half as a majority, move a comparison by one, drop a `min` or `max`, lose
    a durable field in a crash, or use a term or ballot again.  --timeout applies to all of them together.

    Exit codes: 0 every change is noticed or explained, 2 the spec or the call is wrong, 3 some change survives.
    """
    ctx.exit(run(**given))


def run(
    *,
    spec: str,
    constants: tuple[str, ...],
    properties: tuple[str, ...],
    weaker: bool,
    inherited: bool,
    since: str | None,
    baseline: str | None,
    times: int,
    timeout: float | None,
    engine: Literal["auto", "python", "native"],
    jobs: int | None,
    ray: str | None,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
) -> int:
    """Mutate as the options say; the exit code."""
    from checker.changes.mutation_run import MutationRequest, mutate
    from checker.changes.property_parts import weigh
    from checker.changes.survival import MutationLimits
    from checker.cli.report_files import ReportFiles
    from checker.cli.watch import listening
    from checker.report.mutation import MutationReport, summary
    from checker.surveys.processes import on_cluster

    files = ReportFiles(form, output, reports)
    files.prepare()
    deadline = None if timeout is None else time.time() + timeout
    asked = MutationRequest(
        spec=spec,
        constants=constants,
        properties=properties,
        since=since,
        baseline=baseline,
        budget=MutationLimits(times, deadline, engine),
        at_once=jobs,
        inherited=inherited,
    )
    with on_cluster(ray), listening() as watch:
        found = (weigh if weaker else mutate)(asked, _progress(), watch.stopped)
    _clear()
    files.write(MutationReport(found), f"{spec}: {summary(found)}")
    return found.exit_code


def _progress() -> Any:
    """A line that says how far the run is, on a terminal only."""
    if sys.stderr is None or not sys.stderr.isatty():
        return None
    survivors: list[Any] = []

    def show(one: Any, number: int, total: int) -> None:
        survivors.extend([one] if one.survives else [])
        click.echo(f"\r{number} of {total}, {len(survivors)} survive", nl=False, err=True)

    return show


def _clear() -> None:
    if sys.stderr is not None and sys.stderr.isatty():
        click.echo("\r" + " " * 40 + "\r", nl=False, err=True)
