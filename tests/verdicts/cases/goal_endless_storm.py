"""Right answer: `syncs` is violated.

After two different requests the nodes disagree forever, and never stop sending.
"""

from dataclasses import dataclass
from typing import Literal

from quorate import BaseNode, Goal, System, SystemState, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Add:
    item: Literal["a", "b"]


@dataclass(frozen=True)
class Gossip:
    item: Literal["a", "b"]


class Store(BaseNode):
    item: Literal["", "a", "b"] = ""

    @on_request
    def put(self, request: Add) -> None:
        if not self.item:
            self.item = request.item
            self.broadcast(Gossip(request.item))

    @on_message
    def take(self, m: Gossip) -> None:
        if not self.item:
            self.item = m.item
        elif m.item != self.item:  # each side insists, to everybody
            self.broadcast(Gossip(self.item))


@frozen
class M(System[Store]):
    nodes: int = 3
    requests: int = 2
    max_in_flight: int = 4
    syncs = Goal.converges(lambda node: node.item)

    @sometimes
    def spreads(self, w: SystemState[Store]) -> bool:
        return all(node.item for node in w.nodes.values())
