"""Right answer: `syncs` is violated.

Gossip carries only the first `max_batch` items, so a third item never spreads. With the constant renamed to
`batch_size`, the check says so.
"""

from dataclasses import dataclass
from typing import Literal

from quorate import (
    BaseNode,
    Constant,
    Goal,
    System,
    SystemState,
    frozen,
    on_message,
    on_request,
    on_timer,
    sometimes,
)

Item = Literal["a", "b", "c"]


@dataclass(frozen=True)
class Add:
    item: Item


@dataclass(frozen=True)
class Gossip:
    items: frozenset[Item]


class Replica(BaseNode):
    max_batch: Constant[int] = 2
    items: set[Item] = set()

    def start(self) -> None:
        self.set_timer("gossip")

    @on_request
    def add(self, request: Add) -> None:
        self.items.add(request.item)

    @on_timer
    def gossip(self) -> None:
        self.broadcast(Gossip(frozenset(sorted(self.items)[: self.max_batch])))
        self.set_timer("gossip")

    @on_message
    def merge(self, m: Gossip) -> None:
        self.items |= m.items


@frozen
class Replicas(System[Replica]):
    nodes: int = 2
    requests: int = 3
    max_in_flight: int = 1

    syncs = Goal.converges(lambda node: node.items)

    @sometimes
    def spreads(self, w: SystemState[Replica]) -> bool:
        return all(node.items for node in w.nodes.values())
