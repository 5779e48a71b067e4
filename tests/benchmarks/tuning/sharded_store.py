"""A key-value store whose nodes hand keys over to each other, along with their values.

Written anew; the benchmark is `sharded_key_value_store` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass

from quorate import (
    Map,
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    initial,
    one_of,
    sometimes,
)


class Node(Sort):
    """The identity of a node."""


class Key(Sort):
    """A key of the store."""


class Value(Sort):
    """A stored value."""


@dataclass(frozen=True)
class Handover:
    to: Node
    key: Key
    value: Value


class State(Shared):
    owned: dict[Node, set[Key]] = each(set())
    data: dict[Node, dict[Key, Value]] = each({})
    network: set[Handover] = set()


@frozen
class ShardedStore(Model[State]):
    nodes: Size[Node] = 3
    keys: Size[Key] = 2
    values: Size[Value] = 2

    @initial
    def setup(self, s: State, home: Map[Key, Node]) -> None:
        s.owned = {node: {key for key in home if home[key] == node} for node in self.every(Node)}

    @action
    def owner_writes(self, s: State, node: Node, key: Key, value: Value) -> None:
        if key in s.owned[node]:
            s.data[node][key] = value

    @action
    def owner_hands_over(self, s: State, node: Node, key: Key, to: Node) -> None:
        if key in s.data[node]:
            value = s.data[node].pop(key)
            s.owned[node].discard(key)
            s.network.add(Handover(to, key, value))

    @action
    def node_receives(self, s: State, m: Handover = one_of(State.network)) -> None:
        s.network.remove(m)
        s.owned[m.to].add(m.key)
        s.data[m.to][m.key] = m.value

    @always
    def one_copy_per_key(self, s: State) -> bool:
        return all(a == b or key not in s.data[b] for a in s.data for b in s.data for key in s.data[a])

    @sometimes
    def key_moves_to_a_node_with_data(self, s: State) -> bool:
        return any(len(s.data[m.to]) > 0 for m in s.network)
