"""A lock without a server: its holder sends it to another node.

Written anew; the benchmark is `decentralized_lock` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    frozen,
    initial,
    one_of,
    sometimes,
)


class Node(Sort):
    """The identity of a node."""


@dataclass(frozen=True)
class Grant:
    sender: Node
    receiver: Node


class State(Shared):
    holders: set[Node] = set()
    grants: set[Grant] = set()


@frozen
class DecentralizedLock(Model[State]):
    nodes: Size[Node] = 3

    @initial
    def setup(self, s: State, first: Node) -> None:
        s.holders.add(first)

    @action
    def holder_sends(self, s: State, node: Node, receiver: Node) -> None:
        if node in s.holders:
            s.holders.remove(node)
            s.grants.add(Grant(node, receiver))

    @action
    def node_receives(self, s: State, grant: Grant = one_of(State.grants)) -> None:
        s.grants.remove(grant)
        s.holders.add(grant.receiver)

    @always
    def mutual_exclusion(self, s: State) -> bool:
        return len(s.holders) <= 1

    @sometimes
    def lock_is_in_flight(self, s: State) -> bool:
        return any(g.sender != g.receiver for g in s.grants)
