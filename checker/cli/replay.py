"""`quorate replay`: follow a recorded trace through a spec, step by step."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from checker.lang.declarations import Declaration
    from checker.result.trace import Trace
    from checker.traces.recorded import Recorded
    from checker.traces.replay import Replay


@click.command("replay", cls=Command, short_help="Replay a saved trace, and show where the spec differs.")
@options.spec
@click.argument("trace", type=click.Path(dir_okay=False))
@options.constants
@click.option("--property", "name", metavar="NAME", help="Of a whole result, the trace of this property.")
@click.option("--show", is_flag=True, help="Show the steps of the run, as far as SPEC follows it.")
@click.option(
    "--format",
    "form",
    type=click.Choice(["text", "mermaid", "svg"]),
    default="text",
    show_default=True,
    help="`mermaid` and `svg` draw the run as a sequence diagram.",
)
@click.option("--output", type=click.Path(dir_okay=False), metavar="FILE", help="Write the diagram to FILE.")
@click.pass_context
def command(ctx: click.Context, /, **given: Any) -> None:
    """Follow the trace in TRACE, a file of `check --save-trace` or `--format json` or one in ITF, through SPEC.

    Constants are those of the file, unless -c gives others. Exit code 0: the trace is a behaviour
    of the spec; 1: it is not.
    """
    ctx.exit(run(**given))


def run(
    *,
    spec: str,
    trace: str,
    constants: tuple[str, ...],
    name: str | None,
    show: bool,
    form: str,
    output: str | None,
) -> int:
    """Replay as the options say; the exit code."""
    from checker.cli.output import Destination
    from checker.cli.report_files import check_writable, write_file
    from checker.cli.streams import wants_colour, width_of
    from checker.lang.declarations import declare
    from checker.library.constants import instantiate_recorded
    from checker.library.finding import find
    from checker.report.replay import render
    from checker.traces.replay import replay

    if output is not None:
        if form == "text":
            raise click.UsageError("--output goes with --format mermaid or svg")
        check_writable("--output", output)
    cls = find(spec)
    recorded = read_file(trace, name)
    model = instantiate_recorded(cls, recorded.constants, constants)
    declaration = declare(model)
    found = replay(declaration, recorded)
    shown = (
        run_of(declaration, found, recorded.property) if show and form == "text" and found.behaviour else None
    )
    stream = reports()
    report = render(found, shown, width=width_of(stream), colour=wants_colour(stream))
    if form == "text":
        Destination().echo(report)
    else:
        drawing = _drawn(declaration, found, recorded.property, form)
        if output is None:
            Destination().echo(drawing)
        else:
            write_file(output, drawing)
        click.echo(report, err=True, nl=False)
    return 0 if found else 1


def run_of(declaration: Declaration, found: Replay, name: str | None) -> Trace:
    """What was replayed as a trace, with the step that was decisive if its property is violated at the end."""
    from attrs import evolve

    from checker.checking.decisive import decisive_step
    from checker.checking.drawn_trace import trace_of
    from checker.explore.reference.system import ReferenceSystem

    trace = evolve(trace_of(declaration, found.behaviour, "behaviour"), loop=found.loop)
    always = [prop.name for prop in declaration.properties if prop.kind == "always"]
    if name not in always:
        return trace
    (predicate,) = ReferenceSystem(declaration).predicates([name])
    if predicate.holds(found.behaviour[-1].state):
        return trace
    return evolve(trace, decisive=decisive_step(declaration, found.behaviour, name))


def _drawn(declaration: Declaration, found: Replay, name: str | None, form: str) -> str:
    from checker.lang.model import identify
    from checker.report.sequence import Run, mermaid, picture

    title = identify(type(declaration.model)) + (f": {name}" if name else "")
    drawn = Run(title, run_of(declaration, found, name))
    return mermaid(drawn) if form == "mermaid" else picture(drawn)


def read_file(file: str, name: str | None) -> Recorded:
    """The trace in a file; of a whole result, the one of a property."""
    from checker.files.limits import OverLimit
    from checker.files.text import read_text
    from checker.lang.errors import CallError, Location
    from checker.library.finding import on_command_line
    from checker.traces.pieces import located
    from checker.traces.recorded import parse, read_trace

    instead = "Give a file that `quorate check --save-trace FILE.json` wrote."
    try:
        text = read_text(file, "replay/no-file", instead)
    except CallError as error:
        raise located(error, on_command_line(file)) from error
    try:
        data = parse(text)
    except OverLimit as error:
        raise CallError(
            "replay/not-json", f"the file `{file}` exceeds a limit: {error}", instead=instead
        ) from error
    except ValueError as error:
        raise CallError(
            "replay/not-json",
            f"the file `{file}` is not JSON: {getattr(error, 'msg', error)}",
            why=_why_not(text, error),
            instead=instead,
            at=Location(file, getattr(error, "lineno", 1), getattr(error, "colno", 1)),
        ) from error
    return read_trace(data, name)


def _why_not(text: str, error: Exception) -> str:
    """What a file is that is not one JSON value."""
    from checker.files.kinds import kind_of_data, kind_of_text
    from checker.traces.recorded import parse

    if text.lstrip()[:1] not in ("{", "["):
        return f"It looks like {kind_of_text(text)}."
    place = getattr(error, "pos", 0)
    if place >= len(text.rstrip()):
        return "The text ends there, so the file was cut, or never written to its end."
    if getattr(error, "msg", "") == "Extra data":
        return f"It begins with {kind_of_data(parse(text[:place]))}, and more follows."
    return ""
