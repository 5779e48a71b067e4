"""`quorate cluster add`, `remove` and `replace`: nodes of a store come and go while it runs.

Exit codes: 0 it is done, 1 it cannot be done now, and the message says why, 2 the call is wrong, 3 no leader has answered.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click

from checker.cli.streams import Command, reports

name = click.argument("name", metavar="NODE")

BEGUN = "quorate.line-begun"
"""Whether the latest line of the report has no end yet, in `Context.meta`."""
LOST = "If most are lost for ever, `quorate cluster export --from-folder` saves what the others have."


@click.command("add", cls=Command)
@name
@click.option("--host", help="The machine on which it will run, if that is not this one.")
def add(folder: Path, name: str, host: str | None) -> None:
    """Add a new node to a running store.

    It gets a vote once it has all data.  Until then the cluster does not depend on it.
    """
    from impl.cluster import membership
    from impl.cluster.settings import check_host, check_name

    try:
        check_name(name)
        if host is not None:
            check_host(host)
    except ValueError as error:
        raise click.UsageError(str(error)) from error
    with changing(folder):
        membership.add(folder, name, host, say)


@click.command("remove", cls=Command)
@name
def remove(folder: Path, name: str) -> None:
    """Remove a node from a running store, for good.  A leader hands over first."""
    from impl.cluster import membership

    with changing(folder):
        membership.remove(folder, name, say)


@click.command("replace", cls=Command)
@name
def replace(folder: Path, name: str) -> None:
    """Put a new node in the place of an old one, for example of one that has lost its disk."""
    from impl.cluster import membership

    with changing(folder):
        membership.replace(folder, name, say)


def say(text: str) -> None:
    """Print a part of a line."""
    click.get_current_context().meta[BEGUN] = not text.endswith("\n")
    click.echo(text, file=reports(), nl=False)


def _say_why(text: str) -> None:
    """Print an error, on a line of its own."""
    begun = click.get_current_context().meta.get(BEGUN, False)
    click.echo("\n" * begun + text, err=True)


@contextmanager
def changing(folder: Path) -> Iterator[None]:
    """See that the cluster is a store, and say why nothing has changed, or what to do after Ctrl-C."""
    from checker.cli.store_answers import serves
    from impl.cluster import settings
    from impl.cluster.client import Unanswered
    from impl.cluster.membership import Unchanged

    serves(settings.read(folder).service, "store")
    ctx = click.get_current_context()
    try:
        yield
    except Unchanged as error:
        _say_why(f"not done: {error}")
        ctx.exit(1)
    except Unanswered as error:
        when = "." if error.all_run else f" once most nodes run.  {LOST}"
        _say_why(f"{error}\nThe same command goes on from here{when}")
        ctx.exit(3)
    except KeyboardInterrupt:
        _say_why("interrupted: the cluster is whole.  The same command goes on from here.")
        ctx.exit(3)
