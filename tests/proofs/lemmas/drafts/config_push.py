"""Correct for any size: a version counts as rolled out only once every peer has acknowledged it, and copies never go back."""

from dataclasses import dataclass, replace

from quorate import (
    Cluster,
    Durable,
    NodeProtocol,
    Send,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    frozen,
    sometimes,
)


class Node(Sort): ...


@dataclass(frozen=True)
class Push:
    version: int


@dataclass(frozen=True)
class Ack:
    version: int


@dataclass(frozen=True)
class Publish: ...


@dataclass(frozen=True)
class Local:
    version: Durable[int]
    rolling: Volatile[int]
    acked: Volatile[frozenset[Node]]
    stable: Durable[int]


Message = Push | Ack
Next = Step[Local, Node, Message, None]
State = World[Node, Local, Message, None]


@frozen
class Agent(NodeProtocol[Node, Local, Message, None, Publish]):
    nodes: Size[Node] = 2

    def boot(self, me: Node) -> Local:
        return Local(0, 0, frozenset(), 0)

    def request(self, me: Node, node: Local, command: Publish) -> Next:
        v = node.version + 1
        pushes = tuple(Send(n, Push(v)) for n in self.every(Node) if n != me)
        return replace(node, version=v, rolling=v, acked=frozenset({me})), pushes

    def receive(self, me: Node, node: Local, sender: Node, message: Message) -> Next:
        if isinstance(message, Push):
            return replace(node, version=max(node.version, message.version)), (
                Send(sender, Ack(message.version)),
            )
        if message.version != node.rolling:
            return node, ()
        acked = node.acked | {sender}
        return replace(
            node, acked=acked, stable=node.rolling if len(acked) == self.nodes else node.stable
        ), ()


@frozen
class Rollout(Agent, Cluster[Node, Local, Message, None, Publish]):
    lossy: bool = True
    crashes: int = 1
    requests: int = 2

    @always
    def stable_is_everywhere(self, w: State) -> bool:
        return all(w.nodes[a].stable <= w.nodes[b].version for a in w.nodes for b in w.nodes)

    @sometimes
    def rolled_out(self, w: State) -> bool:
        return any(w.nodes[n].stable > 1 for n in w.nodes)
