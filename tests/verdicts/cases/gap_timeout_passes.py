# quorate check timeout_passes.py --strict --timeout 3
from dataclasses import dataclass

from quorate import (
    BaseNode,
    Durable,
    System,
    SystemState,
    always,
    final,
    frozen,
    on_message,
    on_request,
    sometimes,
    tolerates,
)


@dataclass(frozen=True)
class Bid:
    amount: int


class Bidder(BaseNode, replies=Bid):
    best: Durable[int] = 0  # survives a crash

    @on_request
    def bid(self, bid: Bid) -> None:
        if bid.amount > self.best:
            self.best = bid.amount
            self.broadcast(bid)
            self.reply(bid)

    @on_message
    def hear(self, bid: Bid) -> None:
        self.best = max(self.best, bid.amount)


@tolerates(nodes=3, requests=2)
@frozen
class Auction(System[Bidder]):
    nodes: int = 2
    lossy: bool = True
    crashes: int = 1
    largest_int: int = 2  # in a check, clients bid 0, 1 or 2

    @always
    def no_bid_is_forgotten(self, w: SystemState[Bidder]) -> bool:
        return all(any(node.best >= bid.amount for node in w.nodes.values()) for bid in w.replies)

    @sometimes
    def all_know(self, w: SystemState[Bidder]) -> bool:
        return all(node.best > 0 for node in w.nodes.values())

    @final
    def may_come_to_rest(self, w: SystemState[Bidder]) -> bool:
        return True  # a state without a step is no deadlock
