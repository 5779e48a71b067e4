"""Tells the log that time has passed, so that keys expire although nobody writes.

Only requests move the clock of the log on.  So the node that leads makes one when the next lease is over.  It is a read, which released
versions know as well.  Without leases there are no such requests.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

from checker.lang import Request
from impl.host import Busy, Host
from impl.node import Input
from impl.services.store import operations as op
from impl.services.store.leases import TICK_MS
from impl.services.store.machine import State
from impl.services.store.protocol import command_of
from impl.services.store.server_state import is_leader

AHEAD = 600
"""Moments at which leases can end that are looked at: a minute."""
AGAIN_S = 1.0
"""Seconds after which a node that leads tries again, if its request was refused."""


def wait_ms(state: State, clock: int, read_ms: int) -> int | None:
    """Milliseconds until the log should hear of a clock; None if no lease waits for that.

    A clock that the log does not know has to be read once, since only time between two readings counts.
    """
    if not state.due:
        return None
    if state.clock != clock:
        return 0
    now_ms = state.now_ms + max(0, read_ms - state.read_ms)
    first = state.now_ms // TICK_MS + 1
    ahead = range(first, first + AHEAD)
    end = next((moment for moment in ahead if moment in state.due), first + AHEAD)
    return max(0, end * TICK_MS - now_ms)


def no_request(read_ms: int, clock: int) -> bytes:
    """A command that only tells the log what a clock says."""
    return command_of(op.Get(""), read_ms, clock)


class PassingTime:
    """The part of a node that does so while the node leads.  `look` is called whenever requests were applied."""

    def __init__(self, host: Host, state: Callable[[], State], clock: int) -> None:
        """`state` returns the state of the store, and `clock` is the number of this node's clock."""
        self._host = host
        self._state = state
        self._clock = clock
        self._timer: asyncio.TimerHandle | None = None
        self._asks = False

    def look(self) -> None:
        """Set the timer for the end of the next lease."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._asks or not self._state().due or not is_leader(self._host.node):
            return
        wait = wait_ms(self._state(), self._clock, read_clock())
        if wait is not None:
            self._timer = asyncio.get_running_loop().call_later(wait / 1000, self._tell)

    def _tell(self) -> None:
        """Make the request, unless another one has come first."""
        self._timer = None
        if wait_ms(self._state(), self._clock, read_clock()) != 0 or not is_leader(self._host.node):
            self.look()
            return
        self._asks = True
        try:
            self._host.ask(Input("", Request(no_request(read_clock(), self._clock)), self))
        except Busy:
            self.refuse(done=False)

    def answer(self, answer: Any) -> None:
        """The log knows."""
        self._asks = False
        self.look()

    def refuse(self, *, done: bool | None) -> None:
        """Perhaps another node leads."""
        self._asks = False
        self._timer = asyncio.get_running_loop().call_later(AGAIN_S, self.look)


def read_clock() -> int:
    """Milliseconds on a clock that nobody can set."""
    return time.monotonic_ns() // 1_000_000
