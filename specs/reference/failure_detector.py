"""Failure detection by heartbeats: a node suspects another once it has heard nothing from it for too long.

A node cannot observe a crash. It can only observe silence, and a slow network is silent too. So every member sends
the monitor a heartbeat in each period, and the monitor counts the periods since it last heard from each member. It
suspects a member when that count passes `patience`.

A crashed member sends nothing more, so it is suspected in the end (completeness). A running member is never
suspected (accuracy) only if the patience covers the longest gap between two arrivals: one period, the drift of the
clocks, and `max_delay`. A single lost heartbeat breaks that assumption. The monitor therefore withdraws a suspicion
when the member is heard again, and a protocol that uses it should depend on it for progress only.

Left out: nodes that all monitor each other, timeouts that adapt to the network, and gossip.

Source: Tushar Chandra and Sam Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", 1996, for the
properties. With bounded delays this is their perfect detector.
"""

from dataclasses import dataclass

from quorate import Constant, Durable, Goal, NodeId, Role, System, SystemState
from quorate import always, each, frozen, on_message, on_timer, sometimes


@dataclass(frozen=True)
class Heartbeat: ...


class Member(Role):
    period: Constant[int] = 2
    starts: Durable[int] = 0

    def start(self) -> None:
        self.starts += 1
        self.beat()

    @on_timer
    def beat(self) -> None:
        """A member sends a heartbeat when it starts, and then once in each period."""
        self.multicast(self.all(Monitor), Heartbeat())
        self.set_timer("beat", self.period)


class Monitor(Role, count=1):
    period: Constant[int] = 2
    patience: Constant[int] = 3  # how many checks a member may miss in a row
    missed: dict[NodeId, int] = each(0)
    suspected: set[NodeId] = set()

    def start(self) -> None:
        """A monitor that restarts has missed heartbeats through its own fault, so it trusts everyone."""
        self.set_timer("check", self.period)

    @on_timer
    def check(self) -> None:
        """A member that has used up the monitor's patience is suspected. The others are one check closer to that."""
        self.suspected = {n for n in self.all(Member) if self.missed[n] == self.patience}
        for member in self.all(Member) - self.suspected:
            self.missed[member] += 1
        self.set_timer("check", self.period)

    @on_message
    def hear(self, m: Heartbeat, member: NodeId) -> None:
        """A heartbeat restarts the count, and withdraws a suspicion."""
        self.missed[member] = 0
        self.suspected.discard(member)


State = SystemState[Monitor | Member]


@frozen
class ReferenceFailureDetector(System[Monitor | Member]):
    """A monitor that suspects exactly the crashed members, if messages have a bounded delay."""

    lossy: bool = False  # a member whose heartbeats are lost looks like one that has crashed
    crashes: int = 1
    requests: int = 0
    period: int = 2
    patience: int = 3
    drift: int = 1
    max_delay: int | None = 2
    max_in_flight: int = 8

    # The monitor ends up suspecting exactly the members that are down.
    strong_completeness = Goal.reaches(
        lambda self, w, nodes: self.suspects(w) == set(w.nodes) - nodes,
        connected=lambda w, nodes: any(isinstance(w.nodes[n], Monitor) for n in nodes),
    )

    def suspects(self, w: State) -> set[NodeId]:
        return {n for m in w.nodes.values() if isinstance(m, Monitor) for n in m.suspected}

    @always
    def strong_accuracy(self, w: State) -> bool:
        """No member is suspected before it crashes."""
        return all(
            n in w.down or member.starts > 1
            for n, member in w.nodes.items()
            if isinstance(member, Member) and n in self.suspects(w)
        )

    @sometimes
    def a_crash_is_detected(self, w: State) -> bool:
        return len(self.suspects(w) & w.down) > 0
