"""How fast a new node takes over the data of the store.

No client waits for a node without a vote.  So its first snapshot gives way to clients (`impl.throttle`):

- The leader packs and sends the snapshot slowly while the leader has many requests.
- The new node unpacks and stores the snapshot slowly while other programs keep its machine busy.  They may be nodes of the same cluster.

The rule it keeps: only the first snapshot that a leader offers to a node is slow, and only if the node has no vote.  A voter may be needed
for the next commit.  A second snapshot means that the leader could not keep its log for as long as the first snapshot took.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from typing import Any

import psutil

from impl.labels import number_in
from impl.node import Node
from impl.store.replicated import Replicated
from impl.store.roster import Roster
from impl.throttle import Load, Throttle
from specs.consensus.raft_server import Node as Server

SENDING = 0.04
"""The share of its time in which a busy leader packs and sends the snapshot.  The system's work for the socket comes on top."""
STORING = 0.2
"""The share of the time in which a new node on a busy machine unpacks and stores the snapshot."""
BUSY_LEADER = 50
"""Answers in a second beyond which a leader is busy."""
BUSY_MACHINE = 1 / 3
"""The share of all processors beyond which other programs keep a machine busy."""


def time_of_others() -> float:
    """Seconds of processor time that the other programs of this machine have taken."""
    times = psutil.cpu_times()
    return float(times.user + times.system - time.process_time())


class Takeover:
    """The throttles of one node.  `answers` counts its answers to clients."""

    def __init__(self, node: Node, service: Replicated, roster: Roster) -> None:
        self.answers: Callable[[], int] = int
        self.sending = Throttle(SENDING, self._sends_slowly)
        self.storing = Throttle(STORING, self._stores_slowly)
        self._node = node
        self._service = service
        self._roster = roster
        self._clients = Load(lambda: self.answers(), BUSY_LEADER)
        self._machine = Load(time_of_others, BUSY_MACHINE * (os.cpu_count() or 1))
        self._offered: dict[Server, int] = {}  # the length of the first snapshot for each new node
        self._stops = False

    def throttle_of(self, label: str) -> Throttle | None:
        """The throttle for the snapshot of a new node, which may be this node; None for all other nodes."""
        node = Server(number) if (number := number_in(label)) else None  # the first nodes are never new
        if node == self._node.me:
            return self.storing if self._service.is_new() else None
        return self.sending if node is not None and self._offer_to(node) else None

    def end(self) -> None:
        """This node is about to stop, and waits for its threads."""
        self._stops = True

    def _offer_to(self, node: Any) -> bool:
        """Note that the present snapshot is offered to a node.  Returns whether it is the first offer to a node without a vote or entries."""
        leader = self._node.states[""]
        if node in self._roster.members.voters or leader.match_index.get(node, 0):
            return False
        return bool(self._offered.setdefault(node, leader.covered) == leader.covered)

    def _sends_slowly(self) -> bool:
        """All nodes get the same packed snapshot, so packing waits only if all nodes that need it can wait."""
        leader, connected = self._node.states[""], self._service.connected()
        lacking = [
            node
            for node, index in leader.next_index.items()
            if index <= leader.covered and self._roster.names.get(node) in connected
        ]
        return (
            bool(lacking)
            and all([*map(self._offer_to, lacking)])
            and not self._stops
            and self._clients.is_high()
        )

    def _stores_slowly(self) -> bool:
        return self._service.is_new() and not self._stops and self._machine.is_high()
