"""An epoch-based election as a newcomer would write it, and variants with one-line bugs."""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    BaseNode,
    Between,
    Constant,
    Durable,
    Goal,
    NodeId,
    Provided,
    RequestId,
    System,
    SystemState,
    always,
    final,
    frozen,
    lemma,
    on_message,
    on_request,
    on_timer,
    sometimes,
    tolerates,
)

Epoch = Annotated[int, Between(0, "max_epoch")]


@dataclass(frozen=True)
class Claim:
    id: RequestId[Annotated[int, Between(1, "ids")]]


@dataclass(frozen=True)
class Granted:
    id: RequestId[Annotated[int, Between(1, "ids")]]
    epoch: Epoch
    node: NodeId


@dataclass(frozen=True)
class Ask:
    epoch: Epoch


@dataclass(frozen=True)
class Agree:
    epoch: Epoch


class Voter(BaseNode, replies=Granted):
    """A claim is granted with an epoch that no other node gets."""

    epoch: Durable[Epoch] = 0
    pending: Claim | None = None
    votes: set[NodeId] = set()

    @on_request
    def claim(self, request: Claim) -> None:
        if self.pending is None:
            self.pending = request
            self.campaign()

    @on_timer
    def retry(self) -> None:
        if self.pending is not None:
            self.campaign()

    def campaign(self) -> None:
        self.epoch += 1
        self.votes = {self.me}
        self.broadcast(Ask(self.epoch))
        self.set_timer("retry")

    def may_agree(self, m: Ask) -> bool:
        return m.epoch > self.epoch

    @on_message
    def vote(self, m: Ask, sender: NodeId) -> None:
        if self.may_agree(m):
            self.epoch, self.votes = m.epoch, set()
            self.send(sender, Agree(m.epoch))

    def has_won(self) -> bool:
        return self.is_majority(self.votes)

    @on_message
    def count(self, m: Agree, sender: NodeId) -> None:
        if self.pending is not None and self.me in self.votes and m.epoch == self.epoch:
            self.votes.add(sender)
            if self.has_won():
                self.reply(Granted(self.pending.id, self.epoch, self.me))
                self.pending, self.votes = None, set()


State = SystemState[Voter]


@frozen
class Epochs(System[Voter]):
    nodes: int = 2
    lossy: bool = True
    requests: int = 2
    ids: int = 1
    max_epoch: int = 1
    max_in_flight: int = 2

    serves = Goal.answers(everywhere=True)

    @always
    def epochs_are_unique(self, w: State) -> bool:
        return all(a.node == b.node for a in w.replies for b in w.replies if a.epoch == b.epoch)

    @sometimes
    def is_granted(self, w: State) -> bool:
        return len(w.replies) > 0


class TwoVotes(Voter):
    def has_won(self) -> bool:
        return len(self.votes) >= 2


@frozen
class NeedsFourNodes(Epochs, System[TwoVotes]): ...


class Lax(Voter):
    def may_agree(self, m: Ask) -> bool:
        return m.epoch > self.epoch or m.epoch == self.epoch >= 7


@frozen
class NeedsSevenEpochs(Epochs, System[Lax]): ...


class Silent(Voter):
    @on_timer
    def retry(self) -> None:
        self.set_timer("retry")


@frozen
class NeverRetries(Epochs, System[Silent]): ...


@frozen
class WithoutGoal(NeverRetries):
    serves = None


class Unanimous(Voter):
    def has_won(self) -> bool:
        return self.votes == self.nodes


@frozen
class NeedsEveryone(Epochs, System[Unanimous]): ...


@frozen
class SaysItNeedsEveryone(NeedsEveryone):
    serves = Goal.answers(connected="all")


class Bounded(Voter):
    max_epoch: Constant[int] = 1

    def campaign(self) -> None:
        if self.epoch < self.max_epoch:
            super().campaign()


@frozen
class StopsAtItsBound(Epochs, System[Bounded]):
    @final
    def is_out_of_epochs(self, w: State) -> bool:
        return any(node.epoch == self.max_epoch for node in w.nodes.values())


class Counting(Voter):
    quorum: Constant[int] = 2

    def has_won(self) -> bool:
        return len(self.votes) >= self.quorum


@frozen
class FixedQuorum(Epochs, System[Counting]): ...


class Scaling(Counting):
    quorum: Constant[Annotated[int, Provided("2 * quorum > nodes")]] = 2


@frozen
class ProvidedQuorum(Epochs, System[Scaling]): ...


class Crashing(Voter):
    def may_agree(self, m: Ask) -> bool:
        return m.epoch > self.epoch + [0, 0, 0, 0, 0, 0, 0, 0][m.epoch]


@frozen
class RaisesLate(Epochs, System[Crashing]): ...


@frozen
class WrongLemma(Epochs):
    @lemma
    def epochs_stay_low(self, w: State) -> bool:
        return all(node.epoch < 5 for node in w.nodes.values())


@frozen
class NeverEnds(Epochs):
    serves = Goal.answers(connected=9)


class Wearing(Voter):
    """It loses its epoch in its second crash."""

    starts: Durable[Annotated[int, Between(0, "crashes + 1")]] = 0

    def start(self) -> None:
        self.starts += 1
        if self.starts > 2:
            self.epoch = 0


@frozen
class SurvivesOneCrash(Epochs, System[Wearing]):
    crashes: int = 1


@frozen
class FixedBound(NeedsSevenEpochs):
    max_epoch: Annotated[int, Between(1, 3)] = 1


@frozen
class OnFifoLinks(NeedsSevenEpochs):
    fifo: bool = True


@frozen
class StallsOnFifoLinks(NeverRetries):
    fifo: bool = True


@tolerates(nodes=4)
@frozen
class ClaimsFourNodes(FixedQuorum): ...


class Cautious(Voter):
    def has_won(self) -> bool:
        return len(self.votes) >= 2 and self.is_majority(self.votes)


@frozen
class Redundant(Epochs, System[Cautious]): ...


class Guarded(Lax):
    max_epoch: Constant[int] = 1

    def campaign(self) -> None:
        if self.epoch < self.max_epoch:
            super().campaign()


@frozen
class GuardedSevenEpochs(Epochs, System[Guarded]): ...


class Jumping(Guarded):
    def campaign(self) -> None:
        self.epoch = self.max_epoch


@frozen
class JumpsToTheLastEpoch(Epochs, System[Jumping]): ...
