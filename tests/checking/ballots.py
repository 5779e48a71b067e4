"""A tiny election, and mistakes in it that two nodes, no crash and one message in flight hide."""

from typing import Annotated

from quorate import (
    Between,
    Cluster,
    Durable,
    Send,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    evolve,
    final,
    frozen,
    tolerates,
)


class Node(Sort, label="n"):
    """A voter."""


@frozen
class Voter:
    voted: Durable[bool] = False
    standing: Volatile[bool] = False
    won: Durable[bool] = False


@frozen
class Ask:
    """A request for a vote, or a client's command to stand."""


@frozen
class Grant:
    """A vote."""


Votes = World[Node, Voter, Ask | Grant, None]
Vote = Step[Voter, Node, Ask | Grant, None]


@tolerates(nodes=3, crashes=1)
@frozen
class Election(Cluster[Node, Voter, Ask | Grant, None, Ask]):
    nodes: Size[Node] = 2
    lossy: bool = True
    requests: Annotated[int, Between(0, 2)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def boot(self, me: Node) -> Voter:
        return Voter()

    def request(self, me: Node, node: Voter, command: Ask) -> Vote | None:
        if node.voted:
            return None
        asks = tuple(Send(peer, Ask()) for peer in self.every(Node) if peer != me)
        return evolve(node, voted=True, standing=True), asks

    def may_vote(self, node: Voter) -> bool:
        return not node.voted

    def receive(self, me: Node, node: Voter, sender: Node, message: Ask | Grant) -> Vote:
        if isinstance(message, Grant):
            return evolve(node, won=node.won or node.standing), ()
        if self.may_vote(node):
            return evolve(node, voted=True), (Send(sender, Grant()),)
        return node, ()

    @always
    def one_winner(self, w: Votes) -> bool:
        return sum(1 for n in w.nodes if w.nodes[n].won) <= 1

    @final
    def may_stop(self, w: Votes) -> bool:
        return True


@frozen
class VotesTwice(Election):
    """Needs a third node."""

    def may_vote(self, node: Voter) -> bool:
        return not node.standing


@frozen
class ForgetsVote(Election):
    """Needs a crash."""

    def recover(self, me: Node, node: Voter) -> Voter:
        return Voter(won=node.won)


@frozen
class VotesWhileStanding(Election):
    """Needs two messages in flight."""

    def may_vote(self, node: Voter) -> bool:
        return not node.voted or (node.standing and not node.won)
