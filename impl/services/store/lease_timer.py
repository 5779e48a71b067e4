"""Advances the log's clock so that keys expire even when there are no writes.

Only requests advance that clock, so the leader proposes one when the next lease is due. The request is a
read. No such requests are made while there are no leases.
"""

import asyncio
import time
from collections.abc import Callable
from typing import Any

from checker.lang import Request
from impl.host import Busy, Host
from impl.node import Input
from impl.services.store.protocol import encode_command
from impl.services.store.server_state import is_leader
from specs.store import operations as op
from specs.store.leases import TICK_MS
from specs.store.machine import State

LOOKAHEAD_TICKS = 600
"""Number of ticks (one minute) to scan for the next lease expiry."""
RETRY_S = 1.0
"""Seconds before the leader retries a rejected clock update."""


def wait_ms(state: State, clock: int, read_ms: int) -> int | None:
    """Return the milliseconds until the next clock update is due, or None if there are no leases.

    An update is due at once if the log's latest reading came from another clock, such as the previous
    leader's. Time only advances between two readings of the same clock.
    """
    if not state.due:
        return None
    if state.clock != clock:
        return 0
    now_ms = state.now_ms + max(0, read_ms - state.read_ms)
    first = state.now_ms // TICK_MS + 1
    ahead = range(first, first + LOOKAHEAD_TICKS)
    end = next((tick for tick in ahead if tick in state.due), first + LOOKAHEAD_TICKS)
    return max(0, end * TICK_MS - now_ms)


def clock_update(read_ms: int, clock: int) -> bytes:
    """Return a no-op command that only records a clock reading in the log."""
    return encode_command(op.Get(""), read_ms, clock)


class LeaseTimer:
    """Proposes clock updates while this node is the leader. Call `reschedule` whenever requests have been applied."""

    def __init__(self, host: Host, state: Callable[[], State], clock: int) -> None:
        """`state` returns the store's current state, and `clock` is the ID of this node's clock."""
        self._host = host
        self._state = state
        self._clock = clock
        self._timer: asyncio.TimerHandle | None = None
        self._in_flight = False

    def reschedule(self) -> None:
        """Set the timer for the next lease expiry."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._in_flight or not self._state().due or not is_leader(self._host.node):
            return
        wait = wait_ms(self._state(), self._clock, read_clock())
        if wait is not None:
            self._timer = asyncio.get_running_loop().call_later(wait / 1000, self._propose)

    def _propose(self) -> None:
        """Propose a clock update, unless another request has already advanced the clock."""
        self._timer = None
        if wait_ms(self._state(), self._clock, read_clock()) != 0 or not is_leader(self._host.node):
            self.reschedule()
            return
        self._in_flight = True
        try:
            self._host.submit(Input("", Request(clock_update(read_clock(), self._clock)), self))
        except Busy:
            self.refuse(done=False)

    def answer(self, answer: Any) -> None:
        """Schedule the next clock update now that this one is applied."""
        self._in_flight = False
        self.reschedule()

    def refuse(self, *, done: bool | None) -> None:
        """Retry later, since this node may have lost leadership."""
        self._in_flight = False
        self._timer = asyncio.get_running_loop().call_later(RETRY_S, self.reschedule)


def read_clock() -> int:
    """Return the monotonic clock in milliseconds."""
    return time.monotonic_ns() // 1_000_000
