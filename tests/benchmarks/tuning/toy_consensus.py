"""Each node votes once, in public. A value with a majority of the votes can be decided.

Written anew; the benchmark is `toy_consensus_epr` in the suites of DuoAI (Yao et al., OSDI 2022)
and endive (Schultz et al., FMCAD 2022).
"""

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, sometimes


class Node(Sort):
    """The identity of a node."""


class Value(Sort):
    """A value to agree on."""


class State(Shared):
    voted: set[Node] = set()
    supporters: dict[Value, set[Node]] = each(set())
    decided: set[Value] = set()


@frozen
class ToyConsensus(Model[State]):
    nodes: Size[Node] = 3
    values: Size[Value] = 2

    @action
    def node_votes(self, s: State, node: Node, value: Value) -> None:
        if node not in s.voted:
            s.voted.add(node)
            s.supporters[value].add(node)

    @action
    def learner_decides(self, s: State, value: Value) -> None:
        if 2 * len(s.supporters[value]) > self.nodes:
            s.decided.add(value)

    @always
    def agreement(self, s: State) -> bool:
        return len(s.decided) <= 1

    @sometimes
    def minority_is_outvoted(self, s: State) -> bool:
        return any(s.supporters[value] != s.voted for value in s.decided)
