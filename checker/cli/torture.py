"""`quorate cluster torture`: a cluster of real processes under faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from itertools import count, islice
from pathlib import Path
from typing import Any

import click

from checker.cli import options
from checker.cli.client_histories import judged
from checker.cli.streams import Command, reports

LISTED = 30
"""So many strikes are named one by one."""
JUDGES_S = 60.0
"""The history may be judged for as long as the run has lasted, and so many seconds more."""
NOTHING = "nothing was answered: there is nothing to judge"


@click.command("torture", cls=Command, short_help="Run a cluster of real processes under faults.")
@click.option("--seconds", type=options.POSITIVE_REAL, default=60.0, show_default=True, help="The duration.")
@click.option("--nodes", type=click.IntRange(3, 9), default=3, show_default=True, help="The number of nodes.")
@click.option(
    "--clients", type=click.IntRange(1, 100), default=4, show_default=True, help="The number of clients."
)
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    help="The random seed for the choice of faults and nodes.",
)
@click.option("--members", is_flag=True, help="Also replace, add and remove nodes.")
@click.option(
    "--folder",
    type=click.Path(path_type=Path),
    default="torture",
    show_default=True,
    help="A new folder for all files of the run.",
)
@click.option("--wipe", is_flag=True, help="Nodes also lose their disks, and have to be refused.")
@click.pass_context
def command(ctx: click.Context, /, folder: Path, **given: Any) -> None:
    """Run a cluster of real processes, with clients, under faults.  Then check the history of the clients and the
    journals of the nodes.

    The faults kill, pause, disconnect and slow down nodes, and fill their disks. With --wipe every other fault is a lost
    disk: the node starts again on an empty one, has to be refused, and gets its disk back.  The folder keeps the history, for
    `quorate history check`, and the journal of each node.  Ctrl-C ends the run early; the command then checks the results so
    far.  Exit code 0: no violation was found, and the cluster has recovered.
    """
    import json

    from checker.cli.journals import explain
    from checker.cli.watch import listening
    from checker.lang.errors import counted
    from impl.services.store.histories import by_object
    from impl.torture.run import answers, torture

    folder = unused(folder)
    with listening() as watch:
        run = torture(folder, watch.stopped, tell=partial(click.echo, err=True), **given)
    for name, events in by_object(run.history).items():
        kept = "kv" if name == "store" else name  # the same keys, with transactions
        (folder / f"{kept}.jsonl").write_text(
            "".join(json.dumps(event) + "\n" for event in events), encoding="utf-8"
        )
    (folder / "strikes.txt").write_text("".join(f"{strike}\n" for strike in run.strikes), encoding="utf-8")
    done = answers(run.history)
    click.echo(
        f"{counted(len(run.strikes), 'strike')}: {listed(run.strikes)}\nanswered: {counted(done, 'operation')}",
        file=reports(),
    )
    wrong, seen = judged(run.history, "linearizable", JUDGES_S + given["seconds"]) if done else (NOTHING, 1)
    click.echo(wrong or f"what clients saw is linearizable; the history is in {folder}", file=reports())
    text, code = explain([*run.journals], None)
    click.echo(text, file=reports())
    if given["wipe"]:
        lost = len(run.noticed) + len(run.unnoticed)
        click.echo(f"{len(run.noticed)} of {counted(lost, 'node')} without memory refused", file=reports())
        code = code or (3 if not lost else 0)
    if given["members"] and not any(strike.startswith(("replaces", "adds")) for strike in run.strikes):
        click.echo("no member was changed: the run was too short", file=reports())
    if run.failure is not None:
        last = f" from `{run.strikes[-1]}`" if run.strikes else ""
        click.echo(f"the cluster did not recover{last}: {run.failure}", file=reports())
        code = code or 3
    ctx.exit(1 if seen == 1 or run.unnoticed else code or seen)


def listed(strikes: Sequence[str]) -> str:
    """A few strikes one by one, and many by their kinds."""
    if len(strikes) <= LISTED:
        return ", ".join(strikes)
    kinds = Counter(strike.rpartition(" ")[0] for strike in strikes)
    return ", ".join(f"{kind} a node ({times:,})" for kind, times in kinds.most_common())


def unused(folder: Path) -> Path:
    """The folder, or if it exists, the first free name with a number after it."""
    numbered = (folder.with_name(f"{folder.name}-{number}") for number in count(2))
    return next(each for each in (folder, *islice(numbered, 1000)) if not each.exists())
