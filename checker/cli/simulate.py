"""`quorate simulate`: checks random behaviours of a model."""

import time
from typing import TYPE_CHECKING, Any, Literal

import click

from checker.cli import options
from checker.cli.streams import announcing_obstacles

if TYPE_CHECKING:
    from checker.cli.output import Destination
    from checker.engine.search.options import CheckOptions
    from checker.lang.model import Model
    from checker.result.result import Result
    from checker.result.trace import Trace

DIAGRAM_FORMATS = ("mermaid", "svg")


@click.command("simulate", cls=options.GroupedCommand, short_help="Run random behaviours to find violations.")
@options.spec
@options.constants
@options.properties
@options.lemmas
@click.option(
    "--behaviours", type=options.POSITIVE, default=100, show_default=True, help="The number of behaviours."
)
@click.option(
    "--depth",
    type=options.POSITIVE,
    default=100,
    show_default=True,
    help="The maximum number of states in a behaviour.",
)
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    metavar="N",
    help="The random seed. The same seed gives the same behaviours.",
)
@options.timeout
@options.memory
@options.deadlock
@options.engine
@options.workers
@options.ray
@click.option(
    "--show",
    is_flag=True,
    help="Show the first behaviour in the text report, or draw it with --format mermaid or svg.",
)
@options.report_of_runs
@options.trace
@options.witnesses
@options.verbose
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    spec: str,
    constants: tuple[str, ...],
    properties: tuple[str, ...],
    lemmas: bool,
    behaviours: int,
    depth: int,
    seed: int,
    timeout: float | None,
    memory: float | None,
    deadlock: bool,
    engine: Literal["auto", "python", "native", "asyncio"],
    workers: int | None,
    ray: str | None,
    show: bool,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
    trace_file: str | None,
    witnesses: bool,
    verbose: bool,
) -> None:
    """Run random behaviours of SPEC and check its properties on them.

    This finds violations but proves nothing.  A property without a violation gets the verdict `sampled`, and the
    exit code is 3.
    """
    from checker.api import simulate
    from checker.cli.output import Destination
    from checker.cli.watch import watching
    from checker.lang.guesses import restart_if_outgrown
    from checker.library.constants import instantiate
    from checker.library.discovery import find

    _reject_conflicts(show=show, form=form, output=output, engine=engine, workers=workers, ray=ray)
    model = instantiate(find(spec), constants)
    destination = Destination(form, output, trace_file, witnesses, reports=reports, verbose=verbose)
    destination.prepare()
    if ray is not None:
        from checker.engine.search.budget import Budget
        from checker.engine.search.options import CheckOptions, Walks

        remote = CheckOptions(
            properties=properties or None,
            lemmas=lemmas,
            budget=Budget(timeout_s=timeout, memory_gib=memory),
            seed=seed,
            deadlock=deadlock,
            walks=Walks(behaviours, depth),
        )
        ctx.exit(destination.write(_simulate_with_ray(ray, spec, constants, remote)))
    with watching() as watch, announcing_obstacles():
        result = simulate(
            model,
            behaviours=behaviours,
            depth=depth,
            seed=seed,
            properties=list(properties) or None,
            lemmas=lemmas,
            timeout_s=timeout,
            memory_gib=memory,
            engine="python" if show and engine != "asyncio" else engine,
            workers=workers,
            deadlock=deadlock,
            progress=watch.sink,
            stopped=watch.stopped,
        )
    if show:
        draw = restart_if_outgrown(first_behaviour)
        behaviour = draw(model, depth, seed, is_tabulated=result.engine == "tables")
        ctx.exit(_write_with_behaviour(destination, result, behaviour, seed))
    ctx.exit(destination.write(result))


def _reject_conflicts(
    *, show: bool, form: str, output: str | None, engine: str, workers: int | None, ray: str | None
) -> None:
    """Raise UsageError if --show or --ray is combined with an option that it does not support."""
    if show and form not in DIAGRAM_FORMATS and (form != "text" or output is not None):
        raise click.UsageError("--show requires a text report on standard output, or --format mermaid or svg")
    if show and engine == "native":
        raise click.UsageError("--show needs the reference engine: omit --engine native")
    if ray is not None and (show or workers is not None or engine in ("python", "asyncio")):
        raise click.UsageError(
            "--ray uses native code on all processors of the cluster: omit --show, --workers and --engine python"
        )


def _write_with_behaviour(destination: Destination, result: Result, behaviour: Trace, seed: int) -> int:
    """Write the output of --show, either a diagram or a report with the behaviour. Return the exit code."""
    from checker.cli.output import echo, terminal_style
    from checker.report.sequence import Run, mermaid, picture
    from checker.report.text import render_trace

    title = f"the first behaviour of seed {seed}"
    if destination.form in DIAGRAM_FORMATS:
        draw = mermaid if destination.form == "mermaid" else picture
        echo(draw(Run(f"{result.spec}: {title}", behaviour)), destination.output)
        return result.exit_code
    outcome = destination.add(destination.with_exit_code(result))
    echo(render_trace(behaviour, title=title, **terminal_style()) + "\n")
    return destination.finish([outcome])


def _simulate_with_ray(address: str, spec: str, constants: tuple[str, ...], remote: CheckOptions) -> Result:
    """Run the simulation on a Ray cluster. The imports are local so that other commands do not load them."""
    from checker.cli.watch import watching
    from checker.tools.distributed_simulation import SimulationRequest, simulate_on_cluster
    from checker.tools.parallel_map import on_cluster

    with on_cluster(address), watching() as watch:
        timeout = remote.budget.timeout_s
        deadline = None if timeout is None else time.time() + timeout
        request = SimulationRequest(spec, constants, remote, deadline)
        return simulate_on_cluster(request, watch.sink, watch.stopped)


def first_behaviour(model: Model[Any], depth: int, seed: int, *, is_tabulated: bool = False) -> Trace:
    """Return the first random behaviour of a seed, without checking any property."""
    from checker.checking.verdicts import trace_of
    from checker.engine.declare import declare, declare_tabulated
    from checker.engine.reference.system import ReferenceSystem
    from checker.engine.search.budget import Budget, Meter
    from checker.engine.search.search import Checks
    from checker.engine.search.simulate import Simulation

    declaration = declare_tabulated(model) if is_tabulated else declare(model)
    system = ReferenceSystem(declaration)
    walk = Simulation(system, Checks(deadlock=False), Meter(Budget()), 1, depth, seed).run()
    return trace_of(declaration, walk.last, "behaviour")
