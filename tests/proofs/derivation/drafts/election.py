"""A node promises each epoch once, and a majority of promises elects a leader."""

from dataclasses import dataclass

from quorate import BaseNode, Durable, NodeId, System, SystemState, always, frozen, on_message, on_timer


@dataclass(frozen=True)
class Claim:
    epoch: int


@dataclass(frozen=True)
class Promise:
    epoch: int


class Elector(BaseNode):
    promised: Durable[int] = 0
    running_for: int | None = None
    backers: set[NodeId] = set()
    won: Durable[set[int]] = set()

    def start(self) -> None:
        self.set_timer("run")

    @on_timer
    def run(self) -> None:
        self.promised += 1
        self.running_for, self.backers = self.promised, {self.me}
        self.broadcast(Claim(self.promised))
        self.set_timer("run")

    @on_message
    def claim(self, m: Claim, sender: NodeId) -> None:
        if m.epoch > self.promised:
            self.promised, self.running_for = m.epoch, None
            self.send(sender, Promise(m.epoch))

    @on_message
    def promise(self, m: Promise, sender: NodeId) -> None:
        if m.epoch == self.running_for:
            self.backers.add(sender)
            if self.is_majority(self.backers):
                self.won.add(m.epoch)


@frozen
class Election(System[Elector]):
    lossy: bool = True
    crashes: int = 1

    @always
    def one_winner_per_epoch(self, w: SystemState[Elector]) -> bool:
        return all(n == k or not (a.won & b.won) for n, a in w.nodes.items() for k, b in w.nodes.items())
