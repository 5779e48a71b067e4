"""`quorate matrix`: the properties of several specs side by side."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Literal

import click

from checker.cli import options
from checker.cli.streams import Command

if TYPE_CHECKING:
    from checker.lang.model import Model


@click.command("matrix", cls=Command, short_help="Show which property holds in which of several specs.")
@click.argument("specs", metavar="SPEC...", nargs=-1, required=True)
@click.option(
    "-c",
    "--constant",
    "constants",
    multiple=True,
    metavar="NAME=VALUE",
    help="Set a constant in every model that has it. May be repeated.",
)
@options.properties
@options.states_each
@options.timeout
@options.engine
@options.workers
@options.strict
@options.strict_bounds
@options.table_form
@click.pass_context
def command(ctx: click.Context, /, **given: Any) -> None:
    """Check each SPEC, and print a table with a verdict for each property and spec.

    A single SPEC is compared with its variants.  The table then shows which mistake violates which property.
    --timeout applies to each spec separately.
    """
    ctx.exit(run(**given))


def run(
    *,
    specs: tuple[str, ...],
    constants: tuple[str, ...],
    properties: tuple[str, ...],
    max_states: int,
    timeout: float | None,
    engine: Literal["auto", "python", "native"],
    workers: int | None,
    strict: bool,
    strict_bounds: bool,
    form: str,
) -> int:
    """Compare as the options say; the exit code, which is 1 if anything is violated."""
    from checker.cli.output import Destination
    from checker.cli.streams import reports, wants_colour, width_of
    from checker.cli.watch import watching
    from checker.library.finding import find, with_variants
    from checker.report.comparison import render, render_json
    from checker.result.strictness import exit_code
    from checker.surveys.budgeted import Limits
    from checker.surveys.comparison import compare

    named = with_variants(specs[0]) if len(specs) == 1 else [(spec, find(spec)) for spec in specs]
    with watching() as watch:
        found = compare(
            models_with(constants, named),
            properties=list(properties) or None,
            limits=Limits(max_states, timeout, engine, workers),
            progress=watch.sink,
            stopped=watch.stopped,
        )
    code = exit_code(found, strict=strict, strict_bounds=strict_bounds)
    stream = reports()
    text = (
        render(found, code, given=constants, width=width_of(stream), colour=wants_colour(stream))
        if form == "text"
        else render_json(found, code)
    )
    Destination().echo(text)
    return code


def models_with(
    assignments: Sequence[str], named: Sequence[tuple[str, type[Model[Any]]]]
) -> list[tuple[str, Model[Any]]]:
    """The models, each with those of the constants that it has; CallError for one that none of them has."""
    from checker.lang.errors import CallError, suggestion
    from checker.library.constants import instantiate, name_in
    from checker.library.finding import on_command_line

    known = [{field.name for field in getattr(cls, "__attrs_attrs__", ())} for _, cls in named]
    everywhere = set().union(*known)
    for text in assignments:
        name = name_in(text)
        if name and "=" in text and name not in everywhere:
            raise CallError(
                "constant/unknown",
                f"none of these specs has a constant `{name}`",
                instead=suggestion(name, everywhere),
                at=on_command_line(f"-c {text}", 3, 3 + len(name)),
            )
    return [
        (spec, instantiate(cls, [text for text in assignments if _concerns(text, names)]))
        for (spec, cls), names in zip(named, known, strict=True)
    ]


def _concerns(assignment: str, known: set[str]) -> bool:
    """Whether a model has to read an assignment: for a constant that it has, or one that is no assignment."""
    name, equals, _ = assignment.partition("=")
    return name.strip() in known or not equals or not name.strip()
