"""A grow-only counter whose replicas gossip whole vectors."""

from dataclasses import dataclass

from quorate import (
    BaseNode,
    Durable,
    NodeId,
    System,
    SystemState,
    always,
    each,
    frozen,
    on_message,
    on_request,
    on_timer,
)


@dataclass(frozen=True)
class Increment: ...


@dataclass(frozen=True)
class Gossip:
    counts: dict[NodeId, int]


class Replica(BaseNode):
    counts: Durable[dict[NodeId, int]] = each(0)

    def start(self) -> None:
        self.set_timer("gossip")

    @on_request
    def increment(self, request: Increment) -> None:
        self.counts[self.me] += 1

    @on_timer
    def gossip(self) -> None:
        self.broadcast(Gossip(self.counts))
        self.set_timer("gossip")

    @on_message
    def merge(self, m: Gossip) -> None:
        self.counts = {n: max(self.counts[n], m.counts[n]) for n in self.nodes}


@frozen
class GCounter(System[Replica]):
    lossy: bool = True
    crashes: int = 1

    @always
    def owner_knows_best(self, w: SystemState[Replica]) -> bool:
        return all(a.counts[n] <= b.counts[n] for a in w.nodes.values() for n, b in w.nodes.items())
