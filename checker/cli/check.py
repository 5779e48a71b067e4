"""`quorate check`: explore every reachable state of a model and report."""

import time
from typing import Any

import click

from checker.cli import options, streams

ARGUMENTS = "quorate.check.arguments"
"""The key of the unparsed arguments in `Context.meta`."""


class _CheckCommand(options.GroupedCommand):
    """Keeps its unparsed arguments, which --watch passes on to each check."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Save the arguments, then parse them."""
        ctx.meta[ARGUMENTS] = tuple(args)
        return super().parse_args(ctx, args)


@click.command("check", cls=_CheckCommand, short_help="Visit every reachable state and check the properties.")
@click.argument("spec", nargs=-1)
@click.option(
    "--all",
    "whole_library",
    is_flag=True,
    help="Check every spec of the library and print one line for each.",
)
@click.option(
    "--watch",
    is_flag=True,
    help="Check again whenever a file that the spec depends on changes. Ctrl-C quits.",
)
@click.option(
    "--jobs",
    type=options.POSITIVE,
    metavar="N",
    help="With --all: the number of specs to check at a time. [default: the number of processors, at most 8]",
)
@options.constants
@click.option(
    "--without",
    metavar="NAME",
    help="Drop this assumption. `quorate assumptions` shows the names.",
)
@options.properties
@options.lemmas
@click.option(
    "--search",
    type=click.Choice(["bfs", "dfs"]),
    default="bfs",
    show_default=True,
    help="The order of the search. Only breadth first (bfs) finds shortest counterexamples.",
)
@click.option("--max-states", type=options.POSITIVE, metavar="N", help="Stop after N states.")
@click.option(
    "--max-depth", type=options.POSITIVE, metavar="N", help="Search behaviours of at most N states."
)
@options.timeout
@options.memory
@click.option(
    "--seed",
    type=int,
    metavar="N",
    help="Seed the simulator, the walks and the order of ties. The counterexample may differ; the counts stay.",
)
@options.engine
@options.workers
@click.option(
    "--compact",
    type=click.IntRange(32, 64),
    metavar="BITS",
    help="Store hashes instead of states. This saves memory, and the report gives the probability of a missed state. "
    "Temporal properties are skipped.",
)
@click.option(
    "--disk",
    type=click.Path(file_okay=False),
    metavar="DIR",
    help="Keep the states in DIR, so that the search is not limited by memory. A search that did not finish can be resumed.",
)
@click.option(
    "--disk-limit",
    type=options.POSITIVE_REAL,
    metavar="GB",
    help="With --disk or --resume: stop before DIR takes more than this, in GiB.",
)
@click.option(
    "--keep-disk",
    is_flag=True,
    help="With --disk or --resume: leave the files in DIR after the search has finished.",
)
@click.option(
    "--resume",
    type=click.Path(file_okay=False),
    metavar="DIR",
    help="Resume the search in DIR. SPEC and its constants are read from DIR.",
)
@options.ray
@click.option(
    "--ray-workers",
    "ray_workers",
    type=options.POSITIVE,
    metavar="N",
    help="With --ray: the number of worker processes. [default: one on each machine]",
)
@click.option(
    "--no-symmetry",
    is_flag=True,
    help="Explore every state, even if states differ only in the names of identities.",
)
@click.option("--keep-going", is_flag=True, help="Continue after the first violation.")
@options.deadlock
@options.temporal
@click.option(
    "--larger-bounds/--no-larger-bounds",
    default=True,
    help="Also check the spec with larger bounds, the constants of its @tolerates and, for a cluster, the "
    "simulator and an unbounded network. Constants that -c sets are not raised. [default: yes]",
)
@click.option(
    "--unbounded-network",
    is_flag=True,
    help="Check the safety of a cluster with any number of lost, duplicated, reordered and delayed messages.",
)
@click.option(
    "--any-crashes", is_flag=True, help="With --unbounded-network: allow any number of crashes too."
)
@click.option(
    "--no-cache",
    is_flag=True,
    envvar="QUORATE_NO_CACHE",
    help="Check again, even if nothing has changed since an earlier run.",
)
@options.strict
@options.strict_bounds
@options.report_of_runs
@options.trace
@options.witnesses
@options.brief
@options.verbose
@click.pass_context
def command(ctx: click.Context, /, **params: Any) -> None:
    """Visit every reachable state of each SPEC and check its properties.

    SPEC is an id that `quorate list` shows, or path/to/file.py[:ClassName].  Without SPEC, the command checks the specs that
    [tool.quorate] names in the nearest pyproject.toml.

    With several specs, the exit code is 1 if any is violated, else 2 if any has an error, else 3 if any is inconclusive, else 0.

    --all checks every spec of the library and compares each verdict with the expected one.  A broken variant is
    expected to fail.
    """
    # Python's start-up precedes any clock that we can read. It is CPU-bound, so its CPU time is a good estimate.
    started = time.monotonic() - (time.process_time() if streams.process else 0)
    jobs = params.pop("jobs")
    if params.pop("whole_library"):
        from checker.cli import check_all

        check_all.validate_options(ctx)
        ctx.exit(check_all.run(params["timeout"], params["engine"], params["workers"], jobs, params["ray"]))
    if jobs is not None:
        raise click.UsageError("--jobs requires --all; for a single spec, use --workers")
    specs = params.pop("spec")
    if params["brief"] and params["verbose"]:
        raise click.UsageError("--brief and --verbose cannot be combined")
    if params["ray_workers"] and not params["ray"]:
        raise click.UsageError("--ray-workers requires --ray")
    for option in ("disk_limit", "keep_disk"):
        if params[option] and not (params["disk"] or params["resume"]):
            raise click.UsageError(f"--{option.replace('_', '-')} requires --disk or --resume")
    if params.pop("watch"):
        _watch(ctx, params, uses_project=not specs)
    with streams.tuning_collector():
        from checker.cli.check_specs import run
        from checker.cli.project import requests
    if params["disk"] or params["resume"]:
        from checker.cli.disk_options import resolve_disk_options

        ctx.exit(run([resolve_disk_options(specs, params)], started))
    selected = [(spec, params) for spec in specs] or requests(ctx, params)
    if not selected:
        raise click.MissingParameter(ctx=ctx, param=ctx.command.params[0])
    ctx.exit(run(selected, started))


def _watch(ctx: click.Context, params: dict[str, Any], *, uses_project: bool) -> None:
    """Check after every change, then exit. In a process that runs one of those checks, return at once."""
    from checker.library.dependencies import observers

    if observers:
        return
    for option in ("disk", "resume", "ray"):
        if params[option]:
            raise click.UsageError(
                f"--watch and --{option} cannot be combined: a change would abandon the search without cleaning up"
            )
    from checker.cli import recheck

    ctx.exit(recheck.run(ctx.meta[ARGUMENTS], uses_project=uses_project))
