"""Violated with max_in_flight=8, without any duplicate: eight chunks that arrive in reverse order overflow the buffer."""

from typing import Annotated

from quorate import (
    Between,
    Cluster,
    NodeProtocol,
    Send,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    evolve,
    frozen,
    sometimes,
)


class Node(Sort): ...


Count = Annotated[int, Between(0, 8)]


@frozen
class Push: ...


@frozen
class Local:
    sent: Volatile[Count]
    lowest: Volatile[Count]
    buffered: Volatile[Count]


Next = Step[Local, Node, Count, None]
State = World[Node, Local, Count, None]


@frozen
class Peer(NodeProtocol[Node, Local, Count, None, Push]):
    nodes: Size[Node] = 1

    def boot(self, me: Node) -> Local:
        return Local(0, 8, 0)

    def request(self, me: Node, node: Local, command: Push) -> Next:
        return evolve(node, sent=node.sent + 1), (Send(me, node.sent),)

    def receive(self, me: Node, node: Local, sender: Node, message: Count) -> Next:
        if message <= node.lowest:
            return evolve(node, lowest=message, buffered=node.buffered + 1), ()
        return node, ()


@frozen
class Burst(Peer, Cluster[Node, Local, Count, None, Push]):
    requests: int = 8

    @always
    def buffer_fits(self, w: State) -> bool:
        return all(w.nodes[n].buffered < 8 for n in w.nodes)

    @sometimes
    def reordered(self, w: State) -> bool:
        return any(w.nodes[n].buffered > 0 for n in w.nodes)
