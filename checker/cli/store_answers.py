"""How the clients of a running store ask, and what they print and return: the exit codes of `quorate kv` and its like.

Exit codes: 0 it is done, 1 it is not, and the answer says why, 2 the call is wrong, 3 no node has answered: then it says whether something
may have been done.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli.quoting import shown
from checker.cli.streams import reports

if TYPE_CHECKING:
    import httpx

    from impl.cluster.client import Unanswered
    from impl.services.store.client import StoreClient

KEEP = ("store", "causal-store", "failover")
"""The services that keep keys."""

WRONG = (400, 411, 414, 415, 422, 431)
"""Statuses of requests that are wrong whatever the store holds."""
ADVICE = {
    409: "Ask again once the lease is over, or its owner has released the lock.",
    412: "Read what is there now, and decide anew.",
}
"""What to do about an answer, by its status."""
NOT_NOW = "not done"
"""How reasons begin that lie in what is there, and not in the request."""


at_node = click.option("--node", help="Ask this node alone, as a client near it would.")


def ask_store(
    folder: Path,
    question: Callable[[StoreClient], httpx.Response],
    node: str | None = None,
    services: tuple[str, ...] = ("store",),
) -> httpx.Response:
    """Ask the store, or end with 3."""
    from impl.cluster import local, settings
    from impl.services.store.client import StoreClient

    cluster = settings.read(folder)
    serves(cluster.service, *services)
    if node is not None:
        local.chosen(cluster, [node])
    with unanswered(), StoreClient(folder, node=node) as store:
        return question(store)


def serves(service: str, *services: str) -> None:
    """See that a cluster runs what a command is for."""
    from checker.lang.errors import CallError

    if service not in services:
        raise CallError(
            "cluster/other-service",
            f"this cluster runs `{service}`",
            why=f"The command is for a cluster that runs {' or '.join(f'`{name}`' for name in services)}.",
            instead="Name another one with --cluster, or make it: `quorate cluster init --service`.",
        )


def _effect(error: Unanswered) -> str:
    if error.done is None:
        return "The request may or may not have taken effect."
    return "The request had no effect."


@contextmanager
def unanswered(advice: Callable[[Unanswered], str] = _effect) -> Iterator[None]:
    """End with 3 where no node answers.  `advice` is the line below the error, if it is not empty."""
    from impl.cluster.client import Unanswered

    try:
        yield
    except Unanswered as error:
        click.echo("\n".join(filter(None, (str(error), advice(error)))), err=True)
        click.get_current_context().exit(3)


def lacks_entry(done: httpx.Response, key: str) -> str | None:
    """What is said where nothing was done because there is no entry; None otherwise."""
    gone = done.status_code == 404 or (done.status_code == 412 and done.json()["revision"] == 0)
    return f"there is no `{shown(key)}`" if gone else None


def finish(done: httpx.Response, text: str | None = None) -> None:
    """Print the answer; the exit code says whether it is done."""
    words = told(done) if text is None else text
    click.echo(words, file=reports() if done.is_success else None, err=not done.is_success)
    if text is None and done.status_code in ADVICE:
        click.echo(ADVICE[done.status_code], err=True)
    refused = done.is_success and done.json() == {"released": False}
    if refused:
        click.echo(
            "The lock does not have this token: its lease is over, or it was released before.", err=True
        )
    click.get_current_context().exit(2 if is_wrong(done) else 1 if refused or not done.is_success else 0)


def is_wrong(done: httpx.Response) -> bool:
    """Whether the request is wrong whatever the store holds."""
    from impl.cluster.client import reason

    too_long = done.status_code == 413 and not reason(done).startswith(NOT_NOW)
    return too_long or done.status_code in WRONG


def told(done: httpx.Response) -> str:
    """What an answer holds, in a line."""
    from impl.cluster.client import reason

    if done.headers.get("Content-Type") != "application/json":
        return reason(done)  # the answer of a proxy, or of a server that did not read the request
    content = done.json()
    content.pop("text", None)  # the value once more
    why = [content.pop("error")] if "error" in content else []
    return "  ".join([*why, *(f"{name} {_word(value)}" for name, value in content.items())])


def _word(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
