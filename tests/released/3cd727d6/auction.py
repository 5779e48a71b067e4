"""A node protocol as a user wrote it for this release. `auction.tar.gz` has the folders of its nodes."""

from enum import Enum
from typing import Annotated

from quorate import (
    Between,
    Cluster,
    Durable,
    NodeProtocol,
    Reply,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    World,
    always,
    frozen,
)


class Node(Sort, label="n"):
    pass


class Timer(Enum):
    GOSSIP = "gossip"


Amount = Annotated[int, Between(0, "limit")]


@frozen
class Bid:
    amount: Amount


@frozen
class Local:
    best: Durable[Amount]


Next = Step[Local, Node, Bid, Timer, Bid]
State = World[Node, Local, Bid, Timer, Bid]


@frozen
class Bidder(NodeProtocol[Node, Local, Bid, Timer, Bid, Bid]):
    nodes: Size[Node] = 2
    limit: int = 2

    def boot(self, me: Node) -> Local:
        return Local(0)

    def start(self, me: Node, node: Local) -> Next:
        return node, (SetTimer(Timer.GOSSIP),)

    def request(self, me: Node, node: Local, command: Bid) -> Next | None:
        return (Local(command.amount), (Reply(command),)) if command.amount > node.best else None

    def timeout(self, me: Node, node: Local, timer: Timer) -> Next:
        sends = tuple(Send(peer, Bid(node.best)) for peer in self.every(Node) if peer != me)
        return node, (*sends, SetTimer(timer))

    def receive(self, me: Node, node: Local, sender: Node, message: Bid) -> Next:
        return Local(max(node.best, message.amount)), ()


@frozen
class Auction(Bidder, Cluster[Node, Local, Bid, Timer, Bid, Bid]):
    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1

    @always
    def no_bid_is_forgotten(self, w: State) -> bool:
        return all(any(w.nodes[n].best >= bid.amount for n in w.nodes) for bid in w.replies)
