"""A lease without fencing. A holder that pauses after its check writes after its successor."""

from enum import StrEnum, auto
from typing import Annotated, NamedTuple

from checker.lang import Between, Map, MaxLen, Model, Size, Sort, action, always, evolve, frozen, initial

Small = Annotated[int, Between(0, 3)]


class Node(Sort):
    pass


class Phase(StrEnum):
    IDLE = auto()
    WRITING = auto()


class Lease(NamedTuple):
    token: Small
    expires: Small


@frozen
class Client:
    phase: Phase = Phase.IDLE
    token: Small = 0


@frozen
class State:
    now: Small
    lease: Lease
    clients: Map[Node, Client]
    writes: Annotated[tuple[Small, ...], MaxLen(2)]


@frozen
class Lock(Model[State]):
    nodes: Size[Node] = 2
    ttl: int = 1

    @initial
    def start(self) -> State:
        return State(0, Lease(0, 0), {node: Client() for node in self.every(Node)}, ())

    def change(self, s: State, node: Node, **changes) -> State:
        return evolve(s, clients=s.clients.set(node, evolve(s.clients[node], **changes)))

    @action
    def tick(self, s: State, ticks: Small) -> State:
        return evolve(s, now=s.now + ticks)

    @action
    def acquire(self, s: State, node: Node) -> State | None:
        if s.clients[node].phase != "idle" or s.now < s.lease.expires:
            return None
        lease = s.lease._replace(token=s.lease.token + 1, expires=s.now + self.ttl)
        return self.change(evolve(s, lease=lease), node, phase=Phase.WRITING, token=lease.token)

    @action
    def write(self, s: State, node: Node) -> State | None:
        if s.clients[node].phase != Phase.WRITING:
            return None
        return self.change(evolve(s, writes=(*s.writes, s.clients[node].token)), node, phase=Phase.IDLE)

    @always
    def in_order(self, s: State) -> bool:
        return list(s.writes) == sorted(s.writes)
