"""`quorate replay`: follow a recorded trace through a spec, step by step."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import click

from checker.cli import options
from checker.cli.streams import Command

if TYPE_CHECKING:
    from checker.frontend.declared import Declaration
    from checker.result.trace import Trace
    from checker.tools.replay.recorded import RecordedTrace
    from checker.tools.replay.replay import Replay


@click.command("replay", cls=Command, short_help="Replay a saved trace, and show where the spec differs.")
@options.spec
@click.argument("trace", type=click.Path(dir_okay=False))
@options.constants
@click.option(
    "--property", "name", metavar="NAME", help="If TRACE holds a whole result, replay this property's trace."
)
@click.option("--show", is_flag=True, help="Show the steps of the trace, up to where it diverges from SPEC.")
@click.option(
    "--format",
    "form",
    type=click.Choice(["text", "mermaid", "svg"]),
    default="text",
    show_default=True,
    help="`mermaid` and `svg` draw the trace as a sequence diagram.",
)
@click.option("--output", type=click.Path(dir_okay=False), metavar="FILE", help="Write the diagram to FILE.")
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    spec: str,
    trace: str,
    constants: tuple[str, ...],
    name: str | None,
    show: bool,
    form: str,
    output: str | None,
) -> None:
    """Replay the file TRACE against SPEC, step by step.

    TRACE is written by `check --save-trace` or `--format json`, or is an ITF trace. Constants come from the
    file unless -c overrides them. The exit code is 0 if the trace is a behaviour of the spec, and 1 if it is
    not.
    """
    from checker.cli.output import echo, terminal_style
    from checker.cli.report_files import check_writable
    from checker.engine.declare import declare
    from checker.library.constants import instantiate_recorded
    from checker.library.discovery import find
    from checker.report.replay import render
    from checker.tools.replay.replay import replay
    from checker.tools.replay.trace_files import read_trace_file

    if output is not None:
        if form == "text":
            raise click.UsageError("--output requires --format mermaid or svg")
        check_writable("--output", output)
    recorded = read_trace_file(trace, name)
    with list_steps_if_orphaned(spec, recorded):
        model = instantiate_recorded(find(spec), recorded.constants, constants)
    result = replay(declare(model), recorded)
    declaration = result.declaration
    assert declaration is not None
    shown = _build_trace(declaration, result) if show and form == "text" and result.behaviour else None
    report = render(result, shown, **terminal_style())
    if form == "text":
        echo(report)
    else:
        echo(_draw_diagram(declaration, result, form), output)
        click.echo(report, err=True, nl=False)
    ctx.exit(0 if result else 1)


@contextmanager
def list_steps_if_orphaned(spec: str, recorded: RecordedTrace) -> Iterator[None]:
    """Wrap the code that loads a trace's spec. If the library has deleted it, print the steps before the error."""
    from checker.cli.output import echo, terminal_style
    from checker.report.recorded_steps import render_steps
    from checker.tools.replay.orphaned import OrphanedTrace, detect_orphaned

    try:
        with detect_orphaned(spec, recorded):
            yield
    except OrphanedTrace:
        echo(render_steps(recorded, **terminal_style()))
        raise


def _build_trace(declaration: Declaration, result: Replay) -> Trace:
    """Convert the replayed steps to a trace.

    If the last state violates the trace's invariant, mark the step that is responsible.
    """
    from attrs import evolve

    from checker.checking.decisive import decisive_step
    from checker.checking.drawn_trace import trace_of
    from checker.engine.reference.system import ReferenceSystem

    trace = evolve(trace_of(declaration, result.behaviour, "behaviour"), loop=result.loop)
    invariants = [prop.name for prop in declaration.properties if prop.kind == "always"]
    if result.name not in invariants:
        return trace
    (predicate,) = ReferenceSystem(declaration).predicates([result.name])
    if predicate.holds(result.behaviour[-1].state):
        return trace
    return evolve(trace, decisive=decisive_step(declaration, result.behaviour, result.name))


def _draw_diagram(declaration: Declaration, result: Replay, form: str) -> str:
    from checker.lang.model import identify
    from checker.report.sequence import Run, mermaid, picture

    title = identify(type(declaration.model)) + (f": {result.name}" if result.name else "")
    diagram = Run(title, _build_trace(declaration, result))
    return mermaid(diagram) if form == "mermaid" else picture(diagram)
