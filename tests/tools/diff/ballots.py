"""Versions of a small election: one durable number says in which terms a node has voted, and two versions read it differently."""

from enum import Enum
from typing import Annotated, Never

from checker.lang import (
    Between,
    Cluster,
    Durable,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    evolve,
    frozen,
)

Mark = Annotated[int, Between(0, 2)]


class Node(Sort):
    """A voter that may also be a candidate."""


class Timer(Enum):
    """When a voter stands for election."""

    STAND = "stand"


@frozen
class Ask:
    """Requests a vote in a term."""

    term: Mark


@frozen
class Vote:
    """Grants a vote."""

    term: Mark


@frozen
class Voter:
    """A voter."""

    mark: Durable[Mark]
    votes: Volatile[frozenset[Node]]


Next = Step[Voter, Node, Ask | Vote, Timer]


@frozen
class Ballots(Cluster[Node, Voter, Ask | Vote, Timer, Never]):
    """There is one term, and `mark` is the last term in which a node has voted."""

    nodes: Size[Node] = 3
    max_in_flight: Annotated[int, Between(1, 64)] = 2
    lossy: bool = True

    def boot(self, me: Node) -> Voter:
        return Voter(mark=0, votes=frozenset())

    def start(self, me: Node, voter: Voter) -> Next:
        return voter, (SetTimer(Timer.STAND),)

    def may_vote(self, voter: Voter, term: Mark) -> bool:
        return term > voter.mark

    def voted(self, voter: Voter, term: Mark) -> Voter:
        return evolve(voter, mark=term)

    def timeout(self, me: Node, voter: Voter, timer: Timer) -> Next:
        if not self.may_vote(voter, 1):
            return voter, ()
        asked = tuple(Send(peer, Ask(1)) for peer in self.every(Node) if peer != me)
        return evolve(self.voted(voter, 1), votes=frozenset({me})), asked

    def receive(self, me: Node, voter: Voter, sender: Node, message: Ask | Vote) -> Next:
        if isinstance(message, Vote):
            return evolve(voter, votes=voter.votes | {sender}), ()
        if not self.may_vote(voter, message.term):
            return voter, ()
        return self.voted(voter, message.term), (Send(sender, Vote(message.term)),)

    @always
    def one_is_elected(self, w: World[Node, Voter, Ask | Vote, Timer]) -> bool:
        return not any(
            a != b and 2 * len(w.nodes[a].votes) > self.nodes and 2 * len(w.nodes[b].votes) > self.nodes
            for a in w.nodes
            for b in w.nodes
        )


@frozen
class NextTerm(Ballots):
    """`mark` is the next term in which a node may vote, so an old node's stored value has a new meaning."""

    def boot(self, me: Node) -> Voter:
        return Voter(mark=1, votes=frozenset())

    def may_vote(self, voter: Voter, term: Mark) -> bool:
        return term >= voter.mark

    def voted(self, voter: Voter, term: Mark) -> Voter:
        return evolve(voter, mark=term + 1)


@frozen
class Reluctant(Ballots):
    """A safe change: a node that already has a vote does not stand for election."""

    def timeout(self, me: Node, voter: Voter, timer: Timer) -> Next:
        if len(voter.votes) > 0 or voter.mark > 0:
            return voter, ()
        return super().timeout(me, voter, timer)
