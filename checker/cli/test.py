"""`quorate test`: model-checks a real implementation through an adapter."""

import json
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command, skip_collection_at_exit

if TYPE_CHECKING:
    from checker.tools.test.api import ImplementationResult
    from checker.tools.test.runner import StageResult

_FILE = click.Path(dir_okay=False)


def _parse_options(ctx: click.Context, parameter: click.Parameter, texts: tuple[str, ...]) -> dict[str, Any]:
    values = {}
    for text in texts:
        name, equals, value = text.partition("=")
        if not name or not equals:
            raise click.BadParameter(f"`{text}` is not of the form NAME=VALUE")
        try:
            values[name] = json.loads(value)
        except ValueError:
            values[name] = value
    return values


@click.command("test", cls=Command, short_help="Model-check a real implementation through an adapter.")
@click.argument("adapter", required=False)
@click.option(
    "--command", "program", metavar="COMMAND", help="Test a program that speaks the adapter protocol."
)
@click.option(
    "--nodes",
    type=options.POSITIVE,
    metavar="N",
    help="The cluster size. [default: the adapter's, and up to its max_nodes]",
)
@click.option(
    "-o",
    "--option",
    "adapter_options",
    multiple=True,
    callback=_parse_options,
    metavar="NAME=VALUE",
    help="Pass an option to the adapter. VALUE is JSON, or else a string. May be repeated.",
)
@click.option(
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Check only this property, and `no_exception`. May be repeated.",
)
@click.option(
    "--skip-property",
    "skip_properties",
    multiple=True,
    metavar="NAME",
    help="Do not check this property. Without `no_exception`, steps that raise are left out. May be repeated.",
)
@click.option(
    "--properties",
    "properties_from",
    type=_FILE,
    metavar="FILE",
    help="Also check the @always and @eventually methods of the classes in this Python file.",
)
@click.option("--restarts/--no-restarts", default=True, help="Let nodes crash and restart. [default: yes]")
@click.option(
    "--effort",
    type=options.POSITIVE_REAL,
    default=1,
    show_default=True,
    metavar="X",
    help="Multiply each stage's budget by X. Each doubling also adds larger bounds.",
)
@click.option(
    "--bound",
    "bounds",
    multiple=True,
    callback=_parse_options,
    metavar="NAME=N",
    help="Set timeouts, requests, changes, retries, restarts, in_flight, or the steps of a simulated run. May be repeated.",
)
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    metavar="N",
    help="The seed of the simulator and the audit.",
)
@click.option(
    "--conforms",
    metavar="SPEC",
    help="Instead of searching, compare a port with every reachable node transition of this cluster model.",
)
@click.option(
    "--lab", metavar="EXERCISE", help="Instead, run the checks of a lab on the program of --command."
)
@options.constants
@click.option(
    "--max-states",
    type=options.POSITIVE,
    metavar="N",
    help="With --conforms: explore at most N states of the spec. [default: 100,000]",
)
@options.timeout
@options.memory
@click.option("--save", type=_FILE, metavar="FILE", help="Write the counterexample to FILE, for --replay.")
@click.option(
    "--replay", type=_FILE, metavar="FILE", help="Run the trace that --save wrote, instead of searching."
)
@click.option("--explore", is_flag=True, help="Open the counterexample in the explorer, with the real nodes.")
@click.option(
    "--page", type=_FILE, metavar="FILE", help="Write the counterexample as a standalone HTML page."
)
@options.report_of_runs
@click.option("--verbose", is_flag=True, help="In text reports, show each step of a counterexample in full.")
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    program: str | None,
    adapter_options: dict[str, Any],
    timeout: float | None,
    memory: float | None,
    save: str | None,
    explore: bool,
    page: str | None,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
    verbose: bool,
    conforms: str | None,
    lab: str | None,
    constants: tuple[str, ...],
    max_states: int | None,
    **params: Any,
) -> None:
    """Search the behaviours of real nodes under faults, and check that they recover once the faults stop.

    ADAPTER is path/to/file.py[:ClassName], a subclass of `quorate.Adapter`. For other languages, use --command.

    The exit code is 1 for a violation, which is always replayed on fresh nodes first, and 0 if there is none within
    the bounds and the samples that the report lists. It is 2 for a faulty adapter, and 3 if the run was stopped, if nothing happened
    that could violate a property, or if a replayed trace no longer applies.

    With --conforms, it is 0 if the port matches the spec, 1 if it differs, and 3 if the comparison was incomplete.
    """
    if lab is not None:
        from checker.cli.exercise import grade_command

        if program is None or options.find_other_option(ctx, {"lab", "program", "explore", "page"}):
            raise click.UsageError(
                "--lab takes --command, --explore and --page, and nothing else; for a file, use `quorate exercise LAB FILE`"
            )
        ctx.exit(grade_command(lab, program, explore=explore, page=page))
    if conforms is not None:
        from checker.cli import conformance

        conformance.validate_options(ctx)
        ctx.exit(
            conformance.run(
                adapter=params["adapter"],
                command=program,
                options=adapter_options,
                spec=conforms,
                constants=constants,
                max_states=max_states,
                timeout=timeout,
                memory=memory,
                form=form,
                output=output,
            )
        )
    if constants or max_states:
        raise click.UsageError("-c and --max-states require --conforms; to configure an adapter, use -o")

    from checker.cli.report_files import ReportFiles, check_writable
    from checker.cli.watch import watching
    from checker.engine.search.budget import Budget, Meter
    from checker.report.checks import Checked
    from checker.report.implementation import ImplementationReport
    from checker.tools.test.api import Settings, run_test

    files = ReportFiles(form, output, reports)
    files.prepare()
    for option, file in (("--save", save), ("--page", page)):
        if file is not None:
            check_writable(option, file)
    settings = Settings(command=program, options=adapter_options, **params)
    skip_collection_at_exit()
    with ExitStack() as stack:
        with watching() as watch:
            meter = Meter(Budget(timeout_s=timeout, memory_gib=memory), watch.sink, watch.stopped)
            outcome = stack.enter_context(run_test(settings, meter, _print_stage))
        result = outcome.result
        if save is not None:
            _save(outcome, save)
        report = ImplementationReport((Checked(result, result.exit_code),), verbose=verbose)
        files.write(report, report.verdict_line)
        if explore or page is not None:
            from checker.cli.explore import show_real_nodes

            show_real_nodes(outcome.player, page, is_served=explore)
    ctx.exit(result.exit_code)


def _print_stage(result: StageResult) -> None:
    from checker.tools.test.results import describe_stage

    click.echo(describe_stage(result), err=True)


def _save(outcome: ImplementationResult, file: str) -> None:
    from checker.cli.report_files import write_file
    from checker.tools.test.traces import format_saved_trace

    if outcome.saved is None:
        click.echo(f"no counterexample, so {file} was not written", err=True)
        return
    write_file(file, format_saved_trace(outcome.saved))
    click.echo(f"the counterexample to {outcome.saved.property} is in {file}", err=True)
