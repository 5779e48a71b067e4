"""`quorate kv txn`: compares, writes and reads several keys of a running store at one moment."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from checker.cli.cluster import folder
from checker.cli.options import Finite
from checker.cli.quoting import shown
from checker.cli.store_answers import ask_store, finish
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    import httpx

F = TypeVar("F", bound=Callable[..., Any])
Pairs = tuple[tuple[str, str], ...]

expires = click.option(
    "--expires",
    "lease_s",
    type=Finite(0.001, 30 * 24 * 3600),
    metavar="SECONDS",
    help="What is written is gone after so many seconds, unless it is written again.",
)


def milliseconds(lease_s: float | None) -> int | None:
    """A lease as the store has it."""
    return None if lease_s is None else max(1, round(lease_s * 1000))


def pairs(name: str, metavar: str, help_: str, second: Any = str) -> Callable[[F], F]:
    """An option for a key and something else, which may be repeated."""
    return click.option(name, type=(str, second), multiple=True, metavar=metavar, help=help_)


def keys(name: str, help_: str) -> Callable[[F], F]:
    """An option for a key, which may be repeated."""
    return click.option(name, multiple=True, metavar="KEY", help=help_)


@click.command("txn", cls=Command)
@folder
@click.option(
    "--if", "if_", type=(str, str), multiple=True, metavar="KEY VALUE", help="Only if the key has this value."
)
@pairs("--if-revision", "KEY REVISION", "Only if the key still has this revision.", click.IntRange(min=0))
@keys("--if-exists", "Only if there is such a key.")
@keys("--if-missing", "Only if there is no such key.")
@pairs("--put", "KEY VALUE", "Store the value under the key.")
@keys("--delete", "Delete the key, if it exists.")
@keys("--get", "Print what the key had before.")
@expires
@click.option("--format", "form", type=click.Choice(["text", "json"]), default="text", show_default=True)
def txn(
    folder: Path,
    if_: Pairs,
    if_revision: tuple[tuple[str, int], ...],
    if_exists: tuple[str, ...],
    if_missing: tuple[str, ...],
    put: Pairs,
    delete: tuple[str, ...],
    get: tuple[str, ...],
    lease_s: float | None,
    form: str,
) -> None:
    """Change several keys at once, if all conditions hold; otherwise change nothing, and say which does not.

    All options may be repeated:

        quorate kv txn --if stock 5 --if-missing order/7 --put stock 4 --put order/7 ann

    All writes happen together, with one revision.  The keys of --get are read at the same moment, whether the conditions hold or not.
    """
    from impl.services.store.operations import Condition

    conditions = [
        *(Condition(key, value=os.fsencode(value)) for key, value in if_),
        *(Condition(key, revision) for key, revision in if_revision),
        *(Condition(key) for key in if_exists),
        *(Condition(key, 0) for key in if_missing),
    ]
    if not (conditions or put or delete or get):
        raise click.UsageError("say what to do: --put KEY VALUE, --delete KEY or --get KEY")
    if twice := [key for place, (key, _) in enumerate(put) if key in [*dict(put[:place]), *delete]]:
        raise click.UsageError(f"`{shown(twice[0])}` is written twice: a transaction writes a key once")
    values = {key: os.fsencode(value) for key, value in put}
    done = ask_store(
        folder, lambda store: store.transact(conditions, values, delete, get, milliseconds(lease_s))
    )
    if form == "json" and done.status_code in {200, 412}:
        click.echo(json.dumps(done.json(), indent=2, ensure_ascii=False), file=reports())
        click.get_current_context().exit(0 if done.is_success else 1)
    _tell(done)


def _tell(done: httpx.Response) -> None:
    """Print what was read, and whether the rest was done."""
    if done.status_code not in {200, 412}:
        finish(done)
        return
    content = done.json()
    for key, entry in content["entries"].items():
        there = "missing" if entry is None else f"revision {entry['revision']}  {_value(entry)}"
        click.echo(f"{shown(key)}  {there}", file=reports())
    finish(done, f"revision {content['revision']}" if done.is_success else content["error"])


def _value(entry: dict[str, Any]) -> str:
    return shown(entry["value"]) if "value" in entry else f"base64 {entry['base64']}"
