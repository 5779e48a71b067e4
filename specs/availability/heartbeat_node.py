"""A failure detector, one node: it says that it is alive, and counts for how long others have not.

Source: Tushar Chandra and Sam Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", JACM 43(2), 1996,
figure 10.

What it guarantees and the modelling decisions are in `specs.availability.heartbeat_nodes`, where nodes meet a network.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated

from checker.lang import Between, Map, NodeProtocol, Send, SetTimer, Size, Step, Volatile, evolve, frozen
from specs.availability.failure_detector import Process


class Timer(Enum):
    """What a node can wait for."""

    TICK = "tick"  # the time between two heartbeats


Ticks = Annotated[int, Between(0, "longest")]


@frozen
class Heartbeat:
    """I am alive."""


@frozen
class Local:
    """What a node knows of each other one."""

    silent: Volatile[Map[Process, Ticks]]  # for how many ticks it was not heard
    patience: Volatile[Map[Process, Ticks]]  # how many are too many


Next = Step[Local, Process, Heartbeat, Timer]


@frozen
class HeartbeatNode(NodeProtocol[Process, Local, Heartbeat, Timer]):
    """What one node does."""

    processes: Size[Process] = 2
    shortest: Annotated[int, Between(1, 99)] = 1
    longest: Annotated[int, Between(1, 99)] = 2

    def boot(self, me: Process) -> Local:
        everybody = self.every(Process)
        return Local(silent=Map.fill(everybody, 0), patience=Map.fill(everybody, self.shortest))

    def start(self, me: Process, local: Local) -> Next:
        return local, (SetTimer(Timer.TICK),)

    def timeout(self, me: Process, local: Local, timer: Timer) -> Next:
        """Everybody else was silent for one tick more; tell them that this node is not."""
        silent = Map({p: 0 if p == me else min(n + 1, local.patience[p]) for p, n in local.silent.items()})
        tell = tuple(Send(peer, Heartbeat()) for peer in self.told(me, local))
        return evolve(local, silent=silent), (*tell, SetTimer(Timer.TICK))

    def told(self, me: Process, local: Local) -> frozenset[Process]:
        """The processes that get heartbeats: all others, also those that seem to be dead."""
        return self.every(Process) - {me}

    def receive(self, me: Process, local: Local, sender: Process, message: Heartbeat) -> Next:
        """A process that is heard is alive; if it was suspected, wait longer for it from now on."""
        patience = local.patience[sender]
        if self.suspects(local, sender):
            patience = self.longer(patience)
        return Local(local.silent.set(sender, 0), local.patience.set(sender, patience)), ()

    def suspects(self, local: Local, peer: Process) -> bool:
        """Whether another node was silent for too long."""
        return local.silent[peer] >= local.patience[peer]

    def longer(self, patience: int) -> int:
        """The patience after a mistake."""
        return min(patience + 1, self.longest)
