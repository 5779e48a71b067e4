"""Violated with two crashes, so --any-crashes must fail: both peers apply a charge and crash before they confirm it."""

from typing import Literal

from quorate import (
    Cluster,
    Durable,
    NodeProtocol,
    Reply,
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


@frozen
class Order: ...


@frozen
class Local:
    charged: Durable[bool]


Message = Literal["charge"]
Next = Step[Local, Node, Message, None, bool]
State = World[Node, Local, Message, None, bool]


@frozen
class Till(NodeProtocol[Node, Local, Message, None, Order, bool]):
    nodes: Size[Node] = 2

    def boot(self, me: Node) -> Local:
        return Local(False)

    def request(self, me: Node, node: Local, command: Order) -> Next:
        return node, tuple(Send(n, "charge") for n in self.every(Node))

    def receive(self, me: Node, node: Local, sender: Node, message: Message) -> Next:
        return Local(True), (Reply(True),)


@frozen
class Tills(Till, Cluster[Node, Local, Message, None, Order, bool]):
    crashes: int = 1

    @always
    def client_is_told(self, w: State) -> bool:
        return len(w.replies) > 0 or not all(w.nodes[n].charged for n in w.nodes)

    @sometimes
    def confirmed(self, w: State) -> bool:
        return len(w.replies) > 0
