"""Messages that are not urgent: a receiver gets at most one of them in an interval, and always the latest.

For a protocol the others are lost, and the latest is late.  Messages to one receiver keep their order.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from typing import Any

from impl.node import Instance

PACE_S = 0.05
"""Seconds between two messages to one receiver, if the second is not urgent.  A write may wait as long when a node fails."""


class Pacing:
    """Sends messages.  `after` runs an action after some seconds, and `now` returns the time."""

    def __init__(
        self,
        send: Callable[[str, Instance, Any], None],
        now: Callable[[], float],
        after: Callable[[float, Callable[[], None]], Any],
    ) -> None:
        self._send = send
        self._now = now
        self._after = after
        self._sent_at: dict[str, float] = {}
        self._held: dict[str, tuple[Instance, Any]] = {}

    def send(self, to: str, instance: Instance, message: Any) -> None:
        """Send a message now, after the message that waits for the same receiver."""
        self._release(to)
        self._sent_at[to] = self._now()
        self._send(to, instance, message)

    def send_paced(self, to: str, instance: Instance, message: Any) -> None:
        """Send a message when the receiver has had none for an interval, unless a later one has taken its place by then."""
        if to not in self._held:
            left = self._sent_at.get(to, -math.inf) + PACE_S - self._now()
            if left <= 0:
                self.send(to, instance, message)
                return
            self._after(left, partial(self._release, to))
        self._held[to] = instance, message

    def stop(self) -> None:
        """Drop all messages that wait."""
        self._held.clear()

    def _release(self, to: str) -> None:
        if held := self._held.pop(to, None):
            self._sent_at[to] = self._now()
            self._send(to, *held)
