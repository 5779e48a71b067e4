"""`quorate check --all`: every model of the library, one line each."""

from __future__ import annotations

import os
import time
from typing import Literal

import click
from click.core import ParameterSource

MOST_AT_ONCE = 8
"""The default number of specs to check at a time: each has threads and memory of its own."""


def run(
    timeout: float | None,
    engine: Literal["auto", "python", "native"],
    workers: int | None,
    jobs: int | None,
    ray: str | None = None,
) -> int:
    """Check the library; 0 if every model gives what the manifest says, 1 if one does not, 3 if interrupted."""
    from checker.cli.output import Destination
    from checker.cli.streams import reports, wants_colour
    from checker.cli.watch import watching
    from checker.report.library_table import line_of, total
    from checker.report.verdict_line import format_verdict_line
    from checker.surveys.processes import on_cluster
    from checker.surveys.whole_library import check_all

    destination = Destination()
    colour = wants_colour(reports())
    begun = time.monotonic()
    found = []
    with on_cluster(ray), watching() as watch:
        for one in check_all(
            timeout_s=timeout,
            engine=engine,
            workers=workers,
            at_once=jobs or min(os.cpu_count() or 1, MOST_AT_ONCE),
            progress=watch.sink,
            stopped=watch.stopped,
        ):
            found.append(one)
            destination.echo(line_of(one, colour=colour))
        pressed = watch.pressed
    exit_code = 3 if pressed else int(any(one.difference for one in found))
    evidence = total(found, time.monotonic() - begun, interrupted=pressed)
    destination.echo(f"{format_verdict_line(exit_code, evidence)}\n")
    return exit_code


ALLOWED = {"whole_library", "timeout", "engine", "workers", "jobs", "no_cache", "ray"}
"""What --all goes with.  It never uses the cache, so --no-cache changes nothing."""


def refuse(ctx: click.Context) -> None:
    """Raises UsageError for a SPEC, or an option about one, beside --all."""
    for param in ctx.command.params:
        given = ctx.get_parameter_source(str(param.name)) is not ParameterSource.DEFAULT
        if given and param.name not in ALLOWED:
            named = "SPEC" if isinstance(param, click.Argument) else param.opts[0]
            raise click.UsageError(f"--all checks the library with what its manifest says; leave {named} out")
