"""`quorate history`: checks a history of client operations against a consistency model."""

import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command

if TYPE_CHECKING:
    from checker.tools.history import Judgement

MODELS = [
    "linearizable",
    "sequential",
    "causal",
    "serialisable",
    "strict-serialisable",
    "snapshot-isolation",
    "read-committed",
    "eventual",
]
OBJECTS = [
    "register", "cas-register", "kv", "counter", "set", "queue", "text", "lock", "bank", "unique-ids", "transactions", "store",
]  # fmt: skip


class ConsistencyChoice(click.Choice[str]):
    """Accepts `serializable` and `serialisable`. Help shows the former; the API and JSON use the latter."""

    def normalize_choice(self, choice: object, ctx: click.Context | None) -> str:
        """Return the spelling in which choices are compared and displayed."""
        return super().normalize_choice(choice, ctx).replace("serialisable", "serializable")


@click.group("history", short_help="Check the consistency of a history of client operations.")
def command() -> None:
    """Check histories: records of client calls and their responses.

    A history is a file of events: JSON, a Jepsen EDN history or log, or a table. For example:

    \b
      {"process": 0, "type": "invoke", "f": "write", "value": 1}
      {"process": 0, "type": "ok",     "f": "write", "value": 1}
      {"process": 1, "type": "invoke", "f": "read"}
      {"process": 1, "type": "ok",     "f": "read",  "value": 1}

    \b
    ok     the operation took effect between call and response
    fail   the operation did not take effect
    info   unknown: it may take effect at any time, or never

    If events have a "key", each key is a separate object. `quorate history check --help` lists the consistency
    models and object types. "Checking histories" in the manual has the details.
    """


@command.command(
    "check", cls=Command, short_help="Check whether a correct system could produce this history."
)
@click.argument("file", type=click.Path(dir_okay=False, allow_dash=True))
@click.option(
    "--consistency",
    "model",
    type=ConsistencyChoice(MODELS),
    metavar="MODEL",
    default="linearizable",
    show_default=True,
    help="The consistency model: one of those listed above.",
)
@click.option(
    "--object",
    "kind",
    type=click.Choice(OBJECTS),
    help="The type of object. [default: inferred from the operations]",
)
@click.option(
    "--initial",
    metavar="JSON",
    help="The initial value of each key. [default: null, 0 or empty; for a bank, whatever fits the reads]",
)
@click.option("--overdraft", is_flag=True, help="Let the accounts of a bank fall below zero.")
@click.option(
    "--timeout",
    type=options.POSITIVE_REAL,
    default=60.0,
    show_default=True,
    metavar="S",
    help="Stop after S seconds.",
)
@options.memory
@click.option(
    "--picture",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Draw the operations on a timeline: as SVG, or as a web page if FILE ends in .html.",
)
@options.plain_form
@click.pass_context
def check(
    ctx: click.Context,
    /,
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
) -> None:
    """Check whether a correct system could have produced the history in FILE (- for standard input).

    \b
    linearizable         one total order that respects real time
    sequential           one total order that respects each process's order
    causal               every operation sees its causal past
    serializable         transactions in any total order
    strict-serializable  transactions in a total order that respects real time
    snapshot-isolation   transactions read a snapshot; concurrent ones write different keys
    read-committed       transactions read only committed values
    eventual             the final reads agree and reflect every acknowledged update

    \b
    register      read, write
    cas-register  read, write, cas [old, new]
    kv            get, put, cas [old, new], delete; each with a key, and optionally a version
    counter       read, add n, add-and-get n
    set           read (all members), add, remove
    queue         enqueue, dequeue (null: it was empty), drain (a list of all that was left)
    text          get, put, append; each with a text
    lock          acquire (the answer may be a fencing token), release
    bank          read (all balances), transfer {"from": "a", "to": "b", "amount": 5}
    unique-ids    generate
    store         as kv, and txn {"if": [{"key": "a", "value": 1}], "put": {"a": 2}, "delete": [], "get": ["b"]}
    transactions  txn [["r", key, null], ["w", key, v], ["append", key, v]]

    Exit codes: 0 consistent, 1 not consistent, 2 error in the file or the arguments, 3 inconclusive.
    """
    from checker.cli.output import echo, terminal_style
    from checker.cli.report_files import check_writable
    from checker.cli.watch import listening, read_in_time
    from checker.report.history import render, render_json
    from checker.tools.history import Budget, check_history, read_history

    if picture is not None and not picture.endswith((".svg", ".html", ".htm")):
        raise click.UsageError(f"--picture {picture}: the name has to end in .svg or .html")
    start = time.monotonic()
    if picture is not None:
        check_writable("--picture", picture)
    with listening() as watch:
        history = read_in_time(lambda: read_history(file), timeout, watch)
        result = check_history(
            history,
            model=model,
            object=kind,
            budget=Budget(timeout, memory, start, watch.stopped),
            initial=_parse_initial_value(initial),
            overdraft=overdraft,
            notes=history.notes,
            notation=history.notation,
        )
    name = Path(file).name
    if picture is not None:
        _draw(result, name, picture)
    echo(render_json(result, name) if form == "json" else render(result, name, **terminal_style()))
    ctx.exit(result.exit_code)


def _parse_initial_value(text: str | None) -> Any:
    from checker.files.limits import OverLimit
    from checker.files.strict_json import LimitedDecoder
    from checker.lang.errors import CallError
    from checker.library.discovery import on_command_line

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
            instead="A string needs its own quotes: --initial '\"a\"'",
            at=on_command_line(f"--initial {text}", len("--initial ")),
        ) from error


def _draw(result: Judgement, name: str, picture: str) -> None:
    from checker.cli.report_files import write_file
    from checker.report.picture import render, render_page

    is_html = picture.endswith((".html", ".htm"))
    write_file(picture, render_page(result, name) if is_html else render(result, name))
    click.echo(f"the picture is in {picture}", err=True)
