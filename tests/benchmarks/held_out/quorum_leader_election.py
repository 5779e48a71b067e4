"""Each node votes once, and a node that has received a majority of the votes leads.

Written anew; the benchmark is `quorum_leader_election` in the endive suite (Schultz et al., FMCAD 2022).
"""

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, sometimes


class Node(Sort):
    """The identity of a node."""


class State(Shared):
    voted_for: dict[Node, Node | None] = each(None)
    received: dict[Node, set[Node]] = each(set())
    leaders: set[Node] = set()


@frozen
class QuorumLeaderElection(Model[State]):
    nodes: Size[Node] = 3

    @action
    def node_votes(self, s: State, node: Node, candidate: Node) -> None:
        if s.voted_for[node] is None:
            s.voted_for[node] = candidate

    @action
    def candidate_receives(self, s: State, candidate: Node, voter: Node) -> None:
        if s.voted_for[voter] == candidate:
            s.received[candidate].add(voter)

    @action
    def candidate_wins(self, s: State, candidate: Node) -> None:
        if 2 * len(s.received[candidate]) > self.nodes:
            s.leaders.add(candidate)

    @always
    def at_most_one_leader(self, s: State) -> bool:
        return len(s.leaders) <= 1

    @sometimes
    def leader_is_elected(self, s: State) -> bool:
        return len(s.leaders) == 1
