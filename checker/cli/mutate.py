"""`quorate mutate`: mutation testing for specs. Makes small changes and shows which property kills each mutant."""

import sys
import time
from typing import Any, Literal

import click

from checker.cli import options
from checker.cli.streams import Command, process


@click.command("mutate", cls=Command, short_help="Test a spec's properties by mutating its actions.")
@options.spec
@options.constants
@options.properties
@click.option(
    "--weaker",
    is_flag=True,
    help="Drop clauses of the properties instead of mutating the protocol, to find clauses that never matter.",
)
@click.option(
    "--inherited",
    is_flag=True,
    help="Also mutate inherited methods. By default they are tested only in the spec that they come from.",
)
@click.option(
    "--since",
    metavar="REVISION",
    help="Mutate only lines that have changed since this git revision.",
)
@click.option(
    "--baseline",
    type=click.Path(dir_okay=False, exists=True),
    metavar="FILE",
    help="A TOML file of accepted mutants, each with a reason. [default: the library's baseline, for its specs]",
)
@click.option(
    "--times",
    type=options.POSITIVE,
    default=3,
    show_default=True,
    metavar="N",
    help="For each mutant, visit at most N times as many states as the original has.",
)
@options.timeout
@options.engine
@click.option(
    "--jobs",
    type=click.IntRange(1, 64),
    metavar="N",
    help="Search N mutants at a time. [default: the number of processors]",
)
@options.ray
@options.report
@click.option("--verbose", is_flag=True, help="In text reports, also list the killed and accepted mutants.")
@click.pass_context
def command(
    ctx: click.Context,
    /,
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
    engine: Literal["auto", "python", "native", "asyncio"],
    jobs: int | None,
    ray: str | None,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
    verbose: bool,
) -> None:
    """Make small changes to the actions of SPEC, one at a time, and show the mutants that no property kills.

    A mutant drops a condition, counts half as a majority, shifts a comparison by one, drops a `min` or `max`,
    loses a durable field in a crash, or reuses a term or ballot. --timeout applies to all mutants together.

    Exit codes: 0 every mutant is killed or accepted, 2 error in the spec or the arguments, 3 a mutant
    survives or is undecided.
    """
    from checker.checking.plan.background import owning_process
    from checker.cli.report_files import ReportFiles
    from checker.cli.watch import listening
    from checker.report.mutation import MutationReport, summary
    from checker.tools.mutate.mutation_run import MutationRequest, mutate
    from checker.tools.mutate.survival import MutationLimits
    from checker.tools.mutate.vacuity import check_vacuity
    from checker.tools.parallel_map import on_cluster

    files = ReportFiles(form, output, reports)
    files.prepare()
    deadline = None if timeout is None else time.time() + timeout
    request = MutationRequest(
        spec=spec,
        constants=constants,
        properties=properties,
        since=since,
        baseline=baseline,
        budget=MutationLimits(times, deadline, engine),
        at_once=jobs,
        inherited=inherited,
    )
    with on_cluster(ray), listening() as watch, owning_process(bool(process)):
        mutation = (check_vacuity if weaker else mutate)(request, _make_progress_callback(), watch.stopped)
    _clear_progress()
    files.write(MutationReport(mutation, verbose), f"{spec}: {summary(mutation)}")
    ctx.exit(mutation.exit_code)


def _make_progress_callback() -> Any:
    """Return a callback that updates a progress line, or None if standard error is not a terminal."""
    if sys.stderr is None or not sys.stderr.isatty():
        return None
    survivors = 0

    def show(mutant: Any, number: int, total: int) -> None:
        nonlocal survivors
        if mutant.survives:
            survivors += 1
        click.echo(f"\r{number} of {total}, {survivors} survive", nl=False, err=True)

    return show


def _clear_progress() -> None:
    if sys.stderr is not None and sys.stderr.isatty():
        click.echo("\r" + " " * 40 + "\r", nl=False, err=True)
