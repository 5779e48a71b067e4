"""Messages that are not urgent: a receiver gets such a message only after an interval without any, and always the latest.

For a protocol the others are lost, and the latest is late.  Messages to one receiver keep their order.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from typing import Any

from impl.node import Instance

PACE_S = 0.1
"""Seconds, at most, for which a message waits.  A write may wait as long when a node fails."""


class Pacing:
    """Sends messages.  `after` runs an action after some seconds, and `now` returns the time."""

    def __init__(
        self,
        send: Callable[[str, Instance, Any], None],
        interval_s: float,
        now: Callable[[], float],
        after: Callable[[float, Callable[[], None]], Any],
    ) -> None:
        self._send = send
        self._interval_s = interval_s
        self._now = now
        self._after = after
        self._sent_at: dict[str, float] = {}
        self._held: dict[str, tuple[Instance, Any]] = {}
        self._timed: set[str] = set()  # the receivers with a timer: each has at most one

    def send(self, to: str, instance: Instance, message: Any) -> None:
        """Send a message now, after the message that waits for the same receiver."""
        if held := self._held.pop(to, None):
            self._send(to, *held)
        self._sent_at[to] = self._now()
        self._send(to, instance, message)

    def send_paced(self, to: str, instance: Instance, message: Any) -> None:
        """Send a message when the receiver has had none for an interval, unless a later one has taken its place by then."""
        self._held[to] = instance, message
        if to not in self._timed:
            self._look(to)

    def stop(self) -> None:
        """Drop all messages that wait."""
        self._held.clear()

    def _look(self, to: str) -> None:
        """Send the message that waits, or look again when it is due."""
        self._timed.discard(to)
        if to not in self._held:
            return
        left = self._sent_at.get(to, -math.inf) + self._interval_s - self._now()
        if left > 0:
            self._timed.add(to)
            self._after(left, partial(self._look, to))
        else:
            self.send(to, *self._held.pop(to))
