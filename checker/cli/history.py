"""`quorate history`: judge what clients saw of a system."""

from __future__ import annotations

import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from checker.history import Judgement

MODELS = ["linearizable", "sequential", "causal", "serialisable", "strict-serialisable"]
OBJECTS = [
    "register", "cas-register", "kv", "counter", "set", "queue", "text", "lock", "bank", "unique-ids", "transactions", "store",
]  # fmt: skip


class ConsistencyChoice(click.Choice[str]):
    """Accepts `serializable` and `serialisable`. Help shows the former; the API and JSON use the latter."""

    def normalize_choice(self, choice: str, ctx: click.Context | None) -> str:
        """Return the spelling in which choices are compared and displayed."""
        return super().normalize_choice(choice, ctx).replace("serialisable", "serializable")


@click.group("history", short_help="Check the consistency of a history of client operations.")
def command() -> None:
    """Judge histories: the calls of clients, and the answers.

    A history is a file of events: JSON, the EDN or a log of Jepsen, or a table. To write one:

    \b
      {"process": 0, "type": "invoke", "f": "write", "value": 1}
      {"process": 0, "type": "ok",     "f": "write", "value": 1}
      {"process": 1, "type": "invoke", "f": "read"}
      {"process": 1, "type": "ok",     "f": "read",  "value": 1}

    \b
    ok     it took effect between call and answer
    fail   it never took effect
    info   unknown: it may take effect at any time, or never

    With "key" each key is an object of its own. `quorate history check --help` has the models and objects;
    docs/histories.md explains all of it.
    """


@command.command(
    "check", cls=Command, short_help="Check whether a correct system could produce this history."
)
@click.argument("file", type=click.Path(dir_okay=False, allow_dash=True))
@options.option_with_alias(
    "--consistency",
    "model",
    alias="--model",
    type=ConsistencyChoice(MODELS),
    default="linearizable",
    show_default=True,
    help="The consistency model.",
)
@click.option(
    "--object",
    "kind",
    type=click.Choice(OBJECTS),
    help="What it is a history of. [default: what the operations make clear]",
)
@click.option(
    "--initial",
    metavar="JSON",
    help="What each key begins with. [default: null, 0, or empty; a bank: whatever explains the reads]",
)
@click.option("--overdraft", is_flag=True, help="Let the accounts of a bank fall below zero.")
@click.option(
    "--timeout",
    type=options.POSITIVE_REAL,
    default=60.0,
    show_default=True,
    metavar="S",
    help="Stop after so many seconds.",
)
@options.memory
@click.option(
    "--picture",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Draw the operations as intervals, as SVG, or as a page if FILE ends in .html.",
)
@options.plain_form
@click.pass_context
def check(ctx: click.Context, /, **given: Any) -> None:
    """Judge the history in FILE (- is standard input): whether a right system could have answered like this.

    \b
    linearizable         in one order that keeps to real time
    sequential           in one order that keeps that of each process
    causal               nobody sees less than what they know of
    serialisable         in any one order
    strict-serialisable  in one order that keeps to real time

    \b
    register      read, write
    cas-register  read, write, cas [old, new]
    kv            get, put, cas [old, new], delete; each with a key, and with versions if you like
    counter       read, add n, add-and-get n
    set           read (all members), add, remove
    queue         enqueue, dequeue (null: it was empty), drain (a list of all that was left)
    text          get, put, append; each with a text
    lock          acquire (the answer may be a fencing token), release
    bank          read (all balances), transfer {"from": "a", "to": "b", "amount": 5}
    unique-ids    generate
    store         as kv, and txn {"if": [{"key": "a", "value": 1}], "put": {"a": 2}, "delete": [], "get": ["b"]}
    transactions  txn [["r", key, null], ["w", key, v], ["append", key, v]]

    Exit code 0: it is; 1: it is not; 2: the file or the call is wrong; 3: not known, and what ran out.
    """
    ctx.exit(run(**given))


def run(
    *,
    file: str,
    model: str,
    kind: str | None,
    initial: str | None,
    overdraft: bool,
    timeout: float,
    memory: float | None,
    picture: str | None,
    form: str,
) -> int:
    """Judge as the options say; the exit code."""
    from checker.cli.output import Destination
    from checker.cli.streams import wants_colour, width_of
    from checker.cli.watch import listening, read_in_time
    from checker.history import Budget, judge, read_history
    from checker.report.history import render, render_json

    if picture is not None and not picture.endswith((".svg", ".html", ".htm")):
        raise click.UsageError(f"--picture {picture}: the name has to end in .svg or .html")
    began = time.monotonic()
    Destination(picture=picture).prepare()
    with listening() as watch:
        history = read_in_time(lambda: read_history(file), timeout, watch)
        found = judge(
            history.operations,
            model=model,
            object=kind,
            budget=Budget(timeout, memory, began, watch.stopped),
            initial=_json(initial),
            overdraft=overdraft,
            notes=history.notes,
            notation=history.notation,
        )
    name = Path(file).name
    if picture is not None:
        _draw(found, name, picture)
    stream = reports()
    if form == "json":
        Destination().echo(render_json(found, name))
    else:
        Destination().echo(render(found, name, width=width_of(stream), colour=wants_colour(stream)))
    return found.exit_code


def _json(text: str | None) -> Any:
    from checker.files.limits import OverLimit
    from checker.files.strict_json import LimitedDecoder
    from checker.lang.errors import CallError
    from checker.library.finding import on_command_line

    if text is None:
        return None
    try:
        return LimitedDecoder().decode(text)
    except ValueError as error:
        raise CallError(
            "history/initial",
            f"the initial value exceeds a limit: {error}"
            if isinstance(error, OverLimit)
            else f"`{text}` is not JSON",
            instead="Write a text in quotes of its own: --initial '\"a\"'",
            at=on_command_line(f"--initial {text}", len("--initial ")),
        ) from error


def _draw(found: Judgement, name: str, picture: str) -> None:
    from checker.cli.report_files import write_file
    from checker.report.picture import render, render_page

    page = picture.endswith((".html", ".htm"))
    write_file(picture, render_page(found, name) if page else render(found, name))
    click.echo(f"the picture is in {picture}", err=True)
