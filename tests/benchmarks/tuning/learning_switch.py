"""A switch learns its route to a host from the first packet of that host: back the way the packet came.

A packet may be forwarded to any other switch, which covers flooding and routing in every topology.

Written anew; the benchmark is `learning_switch_ternary` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    one_of,
    sometimes,
)


class Switch(Sort):
    """The identity of a switch, and of the host attached to it."""


@dataclass(frozen=True)
class Packet:
    source: Switch
    previous: Switch
    at: Switch


class State(Shared):
    packets: set[Packet] = set()
    known: dict[Switch, set[Switch]] = each(set())  # the hosts in each switch's table
    # The transitive closure of the tables: (a, b) is in routes[host] if a's route to the host passes b.
    routes: dict[Switch, set[tuple[Switch, Switch]]] = each(set())


@frozen
class LearningSwitch(Model[State]):
    switches: Size[Switch] = 3

    @action
    def host_sends(self, s: State, source: Switch, to: Switch) -> None:
        if to != source:
            s.packets.add(Packet(source, source, to))

    @action
    def switch_forwards(self, s: State, to: Switch, p: Packet = one_of(State.packets)) -> None:
        if p.at != p.source and p.source not in s.known[p.at]:
            s.known[p.at].add(p.source)
            upstream = {p.at} | {a for a, b in s.routes[p.source] if b == p.at}
            downstream = {p.previous} | {b for a, b in s.routes[p.source] if a == p.previous}
            s.routes[p.source] |= {(a, b) for a in upstream for b in downstream}
        if to != p.at and to != p.previous:
            s.packets.add(Packet(p.source, p.at, to))

    @always
    def routes_are_acyclic(self, s: State) -> bool:
        return all(a != b for route in s.routes.values() for a, b in route)

    @always
    def routes_do_not_fork(self, s: State) -> bool:
        return all(
            b == d or (b, d) in route or (d, b) in route
            for route in s.routes.values()
            for a, b in route
            for c, d in route
            if a == c
        )

    @sometimes
    def route_has_two_hops(self, s: State) -> bool:
        return any(b != host for host in s.routes for _, b in s.routes[host])
