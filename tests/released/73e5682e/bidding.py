"""Node classes, which this release added. A cluster and a trace were saved from them; do not edit."""

from dataclasses import dataclass

from quorate import BaseNode, Durable, System, SystemState, always, final, frozen, on_message, on_request


@dataclass(frozen=True)
class Bid:
    amount: int


class Bidder(BaseNode, replies=Bid):
    best: Durable[int] = 0
    accepted: bool = False

    @on_request
    def bid(self, bid: Bid) -> None:
        if bid.amount > self.best:
            self.best = bid.amount
            self.accepted = True
            self.broadcast(bid)
            self.reply(bid)

    @on_message
    def hear(self, bid: Bid) -> None:
        self.best = max(self.best, bid.amount)


@frozen
class Auction(System[Bidder]):
    nodes: int = 2
    lossy: bool = True
    crashes: int = 1
    largest_int: int = 2

    @always
    def no_bid_is_forgotten(self, w: SystemState[Bidder]) -> bool:
        return all(any(node.best >= bid.amount for node in w.nodes.values()) for bid in w.replies)

    @final
    def may_come_to_rest(self, w: SystemState[Bidder]) -> bool:
        return True


@frozen
class Forgetful(Auction):
    """The property relies on a field that a crash resets."""

    @always
    def safe(self, w: SystemState[Bidder]) -> bool:
        return not w.replies or any(node.accepted for node in w.nodes.values())
