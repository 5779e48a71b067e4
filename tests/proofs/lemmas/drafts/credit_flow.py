"""Correct for any size: a sender stays within a window of the last cumulative credit, so no receiver's backlog exceeds the window."""

from dataclasses import dataclass, replace

from quorate import (
    Cluster,
    Durable,
    NodeProtocol,
    Send,
    Size,
    Sort,
    Step,
    World,
    always,
    frozen,
    sometimes,
)


class Node(Sort): ...


@dataclass(frozen=True)
class Data:
    seq: int


@dataclass(frozen=True)
class Credit:
    consumed: int


@dataclass(frozen=True)
class Produce:
    to: Node


@dataclass(frozen=True)
class Consume:
    source: Node


@dataclass(frozen=True)
class Local:
    sent: Durable[dict[Node, int]]
    credit: Durable[dict[Node, int]]
    received: Durable[dict[Node, int]]
    consumed: Durable[dict[Node, int]]


Message = Data | Credit
Command = Produce | Consume
Next = Step[Local, Node, Message, None]
State = World[Node, Local, Message, None]


@frozen
class Peer(NodeProtocol[Node, Local, Message, None, Command]):
    nodes: Size[Node] = 2
    window: int = 2

    def zeros(self) -> dict[Node, int]:
        return dict.fromkeys(self.every(Node), 0)

    def boot(self, me: Node) -> Local:
        return Local(self.zeros(), self.zeros(), self.zeros(), self.zeros())

    def request(self, me: Node, node: Local, command: Command) -> Next | None:
        if isinstance(command, Produce):
            seq = node.sent[command.to] + 1
            if command.to == me or seq > node.credit[command.to] + self.window:
                return None
            return replace(node, sent={**node.sent, command.to: seq}), (Send(command.to, Data(seq)),)
        done = node.consumed[command.source] + 1
        if done > node.received[command.source]:
            return None
        return replace(node, consumed={**node.consumed, command.source: done}), (
            Send(command.source, Credit(done)),
        )

    def receive(self, me: Node, node: Local, sender: Node, message: Message) -> Next:
        if isinstance(message, Credit):
            return replace(
                node, credit={**node.credit, sender: max(node.credit[sender], message.consumed)}
            ), ()
        if message.seq != node.received[sender] + 1:
            return node, ()
        return replace(node, received={**node.received, sender: message.seq}), ()


@frozen
class Flow(Peer, Cluster[Node, Local, Message, None, Command]):
    duplicating: bool = True
    requests: int = 4

    @always
    def backlog_fits(self, w: State) -> bool:
        return all(
            w.nodes[n].received[m] - w.nodes[n].consumed[m] <= self.window for n in w.nodes for m in w.nodes
        )

    @sometimes
    def window_slides(self, w: State) -> bool:
        return any(w.nodes[n].sent[m] > self.window for n in w.nodes for m in w.nodes)
