"""`quorate kv watch`: prints the changes of keys of a running store until Ctrl-C."""

from __future__ import annotations

import json
from itertools import islice
from pathlib import Path
from typing import Any

import click

from checker.cli.arguments import Taking
from checker.cli.cluster import folder
from checker.cli.quoting import shown
from checker.cli.store_answers import at_node, serves, unanswered
from checker.cli.streams import reports


@click.command("watch", cls=Taking)
@folder
@click.argument("key", required=False)
@click.option("--prefix", help="All keys that begin with this text, in place of KEY; '' for all keys.")
@click.option(
    "--after",
    type=click.IntRange(min=0),
    metavar="REVISION",
    help="Begin with the first change after this revision.",
)
@click.option("--count", type=click.IntRange(min=1), help="End after so many revisions with changes.")
@click.option("--format", "form", type=click.Choice(["text", "json"]), default="text", show_default=True)
@at_node
def watch(
    folder: Path,
    key: str | None,
    prefix: str | None,
    after: int | None,
    count: int | None,
    form: str,
    node: str | None,
) -> None:
    """Print each change of KEY as it happens, until Ctrl-C.

    Without --after, it begins with what changes from now on.  Somebody who ends it, and begins again --after the last revision that
    it has printed, misses nothing.  With --format json, each line has a revision and all of its changes.
    """
    from impl.cluster import local, settings
    from impl.services.store.client import StoreClient
    from impl.services.store.watch_client import Forgotten, Refused, Watching

    if (key is None) is (prefix is None):
        raise click.UsageError("say which keys: KEY for one, or --prefix TEXT for all that begin with it")
    cluster = settings.read(folder)
    serves(cluster.service, "store")
    if node is not None:
        local.chosen(cluster, [node])
    text = key if key is not None else prefix or ""
    try:
        with StoreClient(folder, node=node) as store:
            watching = Watching(store, text, prefix=key is None, after=after)
            with unanswered(lambda _: _way_on(watching.revision)):
                for line in islice(watching, count):
                    _tell(line, form)
    except Refused as error:
        advice = f": `quorate kv list`, then `--after {error.since}`" if isinstance(error, Forgotten) else ""
        click.echo(f"{error}{advice}", err=True)
        click.get_current_context().exit(1)
    except KeyboardInterrupt:
        return


def _way_on(revision: int | None) -> str:
    return "" if revision is None else f"To miss nothing, go on with `--after {revision}`."


def _tell(line: dict[str, Any], form: str) -> None:
    if form == "json":
        click.echo(json.dumps(line, ensure_ascii=False), file=reports())
        return
    for change in line["changes"]:
        what = next(name for name in ("value", "base64", "deleted", "expired") if name in change)
        told = shown(change["value"]) if what == "value" else what
        if what == "base64":
            told += f" {change['base64']}"
        click.echo(f"{shown(change['key'])}  revision {line['revision']}  {told}", file=reports())
