"""A firewall admits packets from an outside host only after an inside host has written to it.

Written anew; the benchmark is `firewall` in the endive suite (Schultz et al., FMCAD 2022).
"""

from dataclasses import dataclass

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    frozen,
    initial,
    sometimes,
)


class Host(Sort):
    """The identity of a host."""


@dataclass(frozen=True)
class Packet:
    source: Host
    destination: Host


class State(Shared):
    inside: set[Host] = set()
    allowed: set[Host] = set()
    forwarded: set[Packet] = set()


@frozen
class Firewall(Model[State]):
    hosts: Size[Host] = 3

    @initial
    def setup(self, s: State, inside: frozenset[Host]) -> None:
        s.inside = set(inside)

    @action
    def packet_leaves(self, s: State, source: Host, destination: Host) -> None:
        if source in s.inside and destination not in s.inside:
            s.allowed.add(destination)
            s.forwarded.add(Packet(source, destination))

    @action
    def packet_enters(self, s: State, source: Host, destination: Host) -> None:
        if source in s.allowed and destination in s.inside:
            s.forwarded.add(Packet(source, destination))

    @always
    def inbound_packets_are_solicited(self, s: State) -> bool:
        return all(
            any(q.source in s.inside and q.destination == p.source for q in s.forwarded)
            for p in s.forwarded
            if p.destination in s.inside
        )

    @sometimes
    def packet_is_admitted(self, s: State) -> bool:
        return any(p.destination in s.inside for p in s.forwarded)
