"""Finds the step that sent each message that a later step receives.

The state of a cluster holds the messages under way, and not how long.  So this follows them through a behaviour.  Of
messages that are the same, the first that was sent arrives first.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any

from checker.lang.world import Copy, Packet, Unwritten, World


class Journeys:
    """The messages under way in the states of one behaviour, with the steps that sent them."""

    def __init__(self, first: Any) -> None:
        self._since: dict[Packet[Any, Any], deque[int]] = {}
        self._note(0, first)

    def after(self, number: int, arguments: Iterable[Any], state: Any) -> int | None:
        """The step that sent the message that arrives in this one; None where none does."""
        sent = None
        for value in arguments:
            packet = value.packet if isinstance(value, Copy | Unwritten) else value
            if isinstance(packet, Packet) and (waiting := self._since.get(packet)):
                sent = waiting[0] if isinstance(value, Copy) else waiting.popleft()
        self._note(number, state)
        return sent

    def _note(self, number: int, state: Any) -> None:
        """What is under way after a step: whatever was not there before was sent in it."""
        if not isinstance(state, World):
            return
        there = dict(state.in_flight.items())
        for (sender, to), link in state.links.items():
            for message in link:
                packet = Packet(sender, to, message)
                there[packet] = there.get(packet, 0) + 1
        for packet in self._since.keys() - there.keys():
            del self._since[packet]
        for packet, copies in there.items():
            since = self._since.setdefault(packet, deque())
            while len(since) > copies:
                since.pop()
            since.extend([number] * (copies - len(since)))
