"""Echo broadcast with Byzantine and omission faults: one threshold to relay, and a higher one to accept.

Written anew; the benchmark is `hybrid_reliable_broadcast` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from typing import Annotated

from quorate import (
    Between,
    Model,
    Provided,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    initial,
    sometimes,
)


class Node(Sort):
    """The identity of a node."""


class State(Shared):
    byzantine: set[Node] = set()
    omitting: set[Node] = set()
    informed: set[Node] = set()  # received the broadcaster's message
    echoed: set[Node] = set()
    echoes: dict[Node, set[Node]] = each(set())  # the senders, by receiver
    accepted: set[Node] = set()


@frozen
class HybridBroadcast(Model[State]):
    nodes: Size[Node] = 4
    max_byzantine: Annotated[int, Between(0, 9), Provided("3 * max_byzantine < nodes")] = 1
    max_omitting: Annotated[int, Between(0, 9), Provided("3 * max_byzantine + 2 * max_omitting < nodes")] = 0

    @initial
    def setup(self, byzantine: frozenset[Node], omitting: frozenset[Node]) -> State | None:
        if len(byzantine) > self.max_byzantine or len(omitting) > self.max_omitting or byzantine & omitting:
            return None
        return State(byzantine=set(byzantine), omitting=set(omitting))

    @action
    def broadcaster_informs(self, s: State, node: Node) -> None:
        if node not in s.byzantine:
            s.informed.add(node)

    @action
    def node_echoes(self, s: State, node: Node, omitted: frozenset[Node]) -> None:
        if node in s.byzantine or node in s.echoed or (omitted and node not in s.omitting):
            return
        if node in s.informed or len(s.echoes[node]) > self.max_byzantine:
            s.echoed.add(node)
            for receiver in self.every(Node):
                if receiver not in omitted:
                    s.echoes[receiver].add(node)

    @action
    def byzantine_echoes(self, s: State, node: Node, receiver: Node) -> None:
        if node in s.byzantine and receiver not in s.byzantine:
            s.echoes[receiver].add(node)

    @action
    def node_accepts(self, s: State, node: Node) -> None:
        threshold = self.nodes - self.max_byzantine - self.max_omitting
        if node not in s.byzantine and len(s.echoes[node]) >= threshold:
            s.accepted.add(node)

    @always
    def unforgeability(self, s: State) -> bool:
        return len(s.accepted) == 0 or len(s.informed) > 0

    @sometimes
    def uninformed_node_accepts_despite_a_fault(self, s: State) -> bool:
        return len(s.accepted - s.informed) > 0 and len(s.byzantine | s.omitting) > 0
