"""A bare protocol with many kinds of types. A node replies to a `Put` once all nodes, itself included, echo it."""

from typing import Any

from shelf_types import Explode, Node, Paint, Put, Shelf, Stamp, Stored  # type: ignore[import-not-found]

from checker.lang import Bag, NodeProtocol, Reply, Send, Size, evolve, frozen


@frozen
class Shelves(NodeProtocol[Node, Shelf, Stamp, None, Put | Paint | Explode, Stored]):
    nodes: Size[Node] = 2
    largest: int = 3

    def boot(self, me: Any) -> Any:
        return Shelf((0,), (me, 0), Bag(), None, {}, set(), None)

    def request(self, me: Any, node: Any, command: Any) -> Any:
        match command:
            case Put(number):
                stamp = Stamp(me, number)
                sends = tuple(Send(peer, stamp) for peer in self.every(Node))
                return evolve(node, numbers=(*node.numbers, number), pending=stamp), sends
            case Explode("raise"):
                node.numbers_heard.clear()
                raise ValueError("boom")
            case Explode():
                return evolve(node, numbers=("one",)), ()
        return None if node.paint else (evolve(node, paint=command), (Reply(Stored(Stamp(me, 0))),))

    def receive(self, me: Any, node: Any, sender: Any, message: Any) -> Any:
        node.senders.setdefault(sender, []).append(message.number)
        node.numbers_heard.add(message.number)
        if message.node != me:
            return evolve(node, last=(sender, message.number)), (Send(sender, message),)
        node = evolve(node, seen=node.seen.add(message))
        if message == node.pending and node.seen[message] == self.nodes:
            return evolve(node, pending=None), (Reply(Stored(message)),)
        return node, ()
