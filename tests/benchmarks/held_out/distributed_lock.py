"""Lock transfers carry rising epochs. They stay in their set, so they can be duplicated and reordered.

Written anew; the benchmark is `distributed_lock` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    Between,
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    initial,
    one_of,
    sometimes,
)


class Node(Sort):
    """The identity of a node."""


Epoch = Annotated[int, Between(1, "max_epoch")]


@dataclass(frozen=True)
class Grant:
    node: Node
    epoch: int


class State(Shared):
    epoch: dict[Node, int] = each(0)
    holders: set[Node] = set()
    transfers: set[Grant] = set()
    accepted: set[Grant] = set()


@frozen
class DistributedLock(Model[State]):
    nodes: Size[Node] = 3
    max_epoch: int = 4

    @initial
    def setup(self, s: State, first: Node) -> None:
        s.epoch[first] = 1
        s.holders.add(first)

    @action
    def holder_transfers(self, s: State, node: Node, receiver: Node, epoch: Epoch) -> None:
        if node in s.holders and epoch > s.epoch[node]:
            s.holders.remove(node)
            s.transfers.add(Grant(receiver, epoch))

    @action
    def node_accepts(self, s: State, m: Grant = one_of(State.transfers)) -> None:
        if m.epoch > s.epoch[m.node]:
            s.epoch[m.node] = m.epoch
            s.holders.add(m.node)
            s.accepted.add(m)

    @always
    def one_holder_per_epoch(self, s: State) -> bool:
        return all(a.node == b.node for a in s.accepted for b in s.accepted if a.epoch == b.epoch)

    @sometimes
    def two_nodes_accept(self, s: State) -> bool:
        return any(a.node != b.node for a in s.accepted for b in s.accepted)
