"""Leader election in a ring (Chang and Roberts): a node forwards higher ids, and wins if its own id returns.

Written anew; the benchmark is `ring_leader_election` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from typing import Annotated

from quorate import Between, Map, Model, Shared, action, always, each, frozen, initial, sometimes

Node = Annotated[int, Between(0, "nodes - 1")]  # a position in the ring
Id = Annotated[int, Between(1, "nodes")]


class State(Shared):
    ids: dict[Node, int] = each(0)
    inbox: dict[Node, set[int]] = each(set())  # never emptied, so messages can be duplicated
    leaders: set[Node] = set()


@frozen
class RingElection(Model[State]):
    nodes: int = 3

    @initial
    def setup(self, ids: Map[Node, Id]) -> State | None:
        if any(a != b and ids[a] == ids[b] for a in ids for b in ids):
            return None
        return State(ids={node: ids[node] for node in ids})

    def successor(self, node: int) -> int:
        return (node + 1) % self.nodes

    @action
    def node_campaigns(self, s: State, node: Node) -> None:
        s.inbox[self.successor(node)].add(s.ids[node])

    @action
    def node_receives(self, s: State, node: Node, candidate: Id) -> None:
        if candidate in s.inbox[node]:
            if candidate == s.ids[node]:
                s.leaders.add(node)
            elif candidate > s.ids[node]:
                s.inbox[self.successor(node)].add(candidate)

    @always
    def at_most_one_leader(self, s: State) -> bool:
        return len(s.leaders) <= 1

    @sometimes
    def leader_is_elected(self, s: State) -> bool:
        return len(s.leaders) == 1
