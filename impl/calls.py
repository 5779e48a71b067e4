"""Requests of clients inside a node: the client waits until the node answers or refuses."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from functools import partial
from typing import Any, Protocol

from checker.lang import Request
from impl.host import Busy, Host
from impl.monitoring.metrics import Figures
from impl.node import Input, Instance

PATIENCE_S = 5.0
"""Seconds for which a request may wait for its answer."""


class Caller(Protocol):
    """A client that waits for the answer to a request."""

    def answer(self, answer: Any) -> None:
        """The request is done, with this answer."""

    def refuse(self, *, done: bool | None) -> None:
        """There is no answer.  `done` is False if the request had no effect, and None if that is not known yet."""


class Refused(Exception):
    """There is no answer.  `done` is as in `Caller.refuse`; `instead` is the URL of the node to ask."""

    def __init__(self, *, done: bool | None, instead: str | None = None) -> None:
        super().__init__()
        self.done = done
        self.instead = instead


class Pending:
    """A request whose answer a coroutine awaits."""

    def __init__(self, instead: Callable[[], str | None]) -> None:
        self.future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self._instead = instead

    def answer(self, answer: Any) -> None:
        """Pass the answer on, if the coroutine still waits."""
        if not self.future.done():
            self.future.set_result(answer)

    def refuse(self, *, done: bool | None) -> None:
        """Raise `Refused` in the coroutine."""
        if not self.future.done():
            self.future.set_exception(Refused(done=done, instead=self._instead()))


class Patient:
    """A client that waits for an answer, and is told after `PATIENCE_S` that the outcome is unknown."""

    __slots__ = ("_began", "_caller", "_ended", "_figures", "_gives_up")

    def __init__(self, caller: Caller, figures: Figures, ended: Callable[[], None]) -> None:
        """`ended` is called once, when the client waits no more."""
        self._caller: Caller | None = caller
        self._figures = figures
        self._ended = ended
        self._began = time.perf_counter()  # the clock of the event loop is too coarse
        self._gives_up = asyncio.get_running_loop().call_later(PATIENCE_S, partial(self.refuse, done=None))

    def answer(self, answer: Any) -> None:
        """Pass the answer on, and count how long it took."""
        if caller := self.leave():
            caller.answer(answer)
            self._figures.answers.took(time.perf_counter() - self._began)

    def refuse(self, *, done: bool | None) -> None:
        """Tell the client that there is no answer."""
        if caller := self.leave():
            caller.refuse(done=done)

    def leave(self) -> Caller | None:
        """Wait no more.  Returns the client, unless it has left already."""
        caller, self._caller = self._caller, None
        if caller is not None:
            self._gives_up.cancel()
            self._ended()
        return caller


def give(
    host: Host, instance: Instance, command: Any, caller: Caller, ended: Callable[[], None] = lambda: None
) -> Patient:
    """Give a node a client's command.  The caller hears the answer, or that there is none."""
    patient = Patient(caller, host.figures, ended)
    try:
        host.ask(Input(instance, Request(command), patient))
    except Busy:
        patient.refuse(done=False)
    return patient


async def ask(
    host: Host, instance: Instance, command: Any, instead: Callable[[], str | None] = lambda: None
) -> Any:
    """Give a node a client's command, and wait for the answer.

    Raises:
        Refused: if there is none.
    """
    pending = Pending(instead)
    patient = give(host, instance, command, pending)
    try:
        return await pending.future
    finally:
        patient.leave()
