"""The members of a store: the configurations in its log.

A cluster begins with the nodes of `cluster.toml`, numbered in their order.  Each node that joins later gets the next number,
and no number is given out twice.  So a new node under an old name is not the old node.  The log says where to find those
that have joined; where the first nodes are, each node reads in `cluster.toml`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from checker.lang import frozen
from checker.lang.values import number_of
from impl.codec import Values, exactly
from impl.labels import label_of
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import Node


@frozen
class Joined:
    """A node that has joined the cluster, and its two addresses."""

    node: Node
    name: str
    peers: str
    clients: str

    @property
    def label(self) -> str:
        """The name of its links."""
        return label_of(self.name, number_of(self.node))


@frozen
class Members(Configuration):
    """The voters and the learners, with their names and addresses."""

    given: int  # the highest number that was ever given out
    joined: tuple[Joined, ...]  # the members that were not there at first
    all: frozenset[Node]  # who votes or learns


def members(
    voters: Iterable[Node], learners: Iterable[Node], given: int, joined: Iterable[Joined]
) -> Members:
    """A configuration.  Its sets have the same order in every process, and so have the messages to their members."""
    voting, learning = (frozenset(sorted(some, key=number_of)) for some in (voters, learners))
    there = {one.node: one for one in joined if one.node in voting | learning}
    together = frozenset(sorted(voting | learning, key=number_of))
    return Members(
        voting, learning, given, tuple(there[node] for node in sorted(there, key=number_of)), together
    )


@cache
def first(nodes: int) -> Members:
    """The configuration of a cluster that was never changed."""
    return members(map(Node, range(1, nodes + 1)), (), nodes, ())


# -- how commands are written ---------------------------------------------------------------------

CHANGE = 1000
"""Bytes as which a configuration counts."""


def size_of(command: Any) -> int:
    """Bytes that a command takes, about."""
    return len(command) if type(command) is bytes else CHANGE


def _to_data(command: Any) -> Any:
    """A request is bytes.  Released versions know nothing else, and until the members change there is nothing else."""
    if type(command) is bytes:
        return command
    return {
        "voters": sorted(map(number_of, command.voters)),
        "learners": sorted(map(number_of, command.learners)),
        "given": command.given,
        "joined": [[number_of(one.node), one.name, one.peers, one.clients] for one in command.joined],
    }


def _from_data(data: Any) -> Any:
    if type(data) is bytes:
        return data
    if not isinstance(data, Mapping) or {*data} != {"voters", "learners", "given", "joined"}:
        raise TypeError(f"a request or a configuration expected, not {type(data).__name__}")
    voters, learners = (
        [Node(exactly(int, number)) for number in data[kind]] for kind in ("voters", "learners")
    )
    joined = [
        Joined(Node(exactly(int, number)), *(exactly(str, text) for text in texts))
        for number, *texts in data["joined"]
    ]
    return members(voters, learners, exactly(int, data["given"]), joined)


COMMANDS: Values[Any] = Values(_to_data, _from_data)
"""The command of an entry: a client's request as bytes, or a configuration."""


def nodes_named(names: Mapping[Any, str]) -> Values[Node]:
    """Nodes as they are written: the first ones by their names, and those that have joined by their numbers."""
    members = {name: node for node, name in names.items()}

    def from_data(data: Any) -> Node:
        return members[data] if isinstance(data, str) else Node(exactly(int, data))

    return Values(lambda node: names[node] if node in names else number_of(node), from_data)
