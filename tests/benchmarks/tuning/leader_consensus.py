"""Nodes elect a leader by majority, in a single term, and the leader decides a value.

Messages stay in their sets, so they can be duplicated and reordered.

Written anew; the benchmark is `consensus_epr` in the suites of DuoAI (Yao et al., OSDI 2022)
and endive (Schultz et al., FMCAD 2022).
"""

from dataclasses import dataclass

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    one_of,
    sometimes,
)


class Node(Sort):
    """The identity of a node."""


class Value(Sort):
    """A value to agree on."""


@dataclass(frozen=True)
class Vote:
    voter: Node
    candidate: Node


class State(Shared):
    candidates: set[Node] = set()  # nodes that have broadcast a request for votes
    voted: dict[Node, bool] = each(False)
    network: set[Vote] = set()
    tally: dict[Node, set[Node]] = each(set())
    leaders: set[Node] = set()
    decision: dict[Node, Value | None] = each(None)


@frozen
class LeaderConsensus(Model[State]):
    nodes: Size[Node] = 3
    values: Size[Value] = 2

    @action
    def node_campaigns(self, s: State, node: Node) -> None:
        s.candidates.add(node)

    @action
    def node_votes(self, s: State, node: Node, candidate: Node = one_of(State.candidates)) -> None:
        if not s.voted[node]:
            s.voted[node] = True
            s.network.add(Vote(node, candidate))

    @action
    def candidate_counts(self, s: State, vote: Vote = one_of(State.network)) -> None:
        s.tally[vote.candidate].add(vote.voter)

    @action
    def candidate_wins(self, s: State, node: Node) -> None:
        if len(s.tally[node]) > self.nodes // 2:
            s.leaders.add(node)

    @action
    def leader_decides(self, s: State, node: Node, value: Value) -> None:
        if node in s.leaders and s.decision[node] is None:
            s.decision[node] = value

    @always
    def agreement(self, s: State) -> bool:
        return all(a is None or b is None or a == b for a in s.decision.values() for b in s.decision.values())

    @sometimes
    def decision_follows_a_contested_election(self, s: State) -> bool:
        return any(
            s.decision[node] is not None and vote.candidate != node
            for node in s.leaders
            for vote in s.network
        )
