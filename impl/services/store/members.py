"""Cluster membership: the configurations stored in the Raft log.

A cluster starts with the nodes in `cluster.toml`, numbered in order. Each node that joins later gets the next
number, and numbers are never reused, so a new node with an old name is distinct from the old node. The
addresses of joined nodes are in the log; those of the initial nodes are in `cluster.toml`.
"""

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from checker.lang import frozen
from checker.lang.values import number_of
from impl.codec import Conversion, require_type
from impl.labels import label_of
from specs.consensus.raft.membership import Configuration
from specs.consensus.raft.server import Node


@frozen
class Joined:
    """A node that joined after the cluster was created, with its peer and client addresses."""

    node: Node
    name: str
    peers: str
    clients: str

    @property
    def label(self) -> str:
        """The label that identifies this node to its peers."""
        return label_of(self.name, number_of(self.node))


@frozen
class Members(Configuration):
    """The voters and the learners, with their names and addresses."""

    given: int  # the highest node number assigned so far
    joined: tuple[Joined, ...]  # members other than the initial nodes
    all: frozenset[Node]  # voters and learners


def members(
    voters: Iterable[Node], learners: Iterable[Node], given: int, joined: Iterable[Joined]
) -> Members:
    """Build a configuration. Its sets iterate in the same order in every process, so messages are sent in a
    deterministic order.
    """
    voting, learning = (frozenset(sorted(nodes, key=number_of)) for nodes in (voters, learners))
    by_node = {member.node: member for member in joined if member.node in voting | learning}
    everyone = frozenset(sorted(voting | learning, key=number_of))
    return Members(
        voting, learning, given, tuple(by_node[node] for node in sorted(by_node, key=number_of)), everyone
    )


@cache
def initial_members(nodes: int) -> Members:
    """Return the initial configuration of a cluster with this many nodes."""
    return members(map(Node, range(1, nodes + 1)), (), nodes, ())


# -- command encoding -----------------------------------------------------------------------------

CONFIGURATION_BYTES = 1000
"""Nominal size of a configuration entry in bytes."""


def size_of(command: Any) -> int:
    """Return the approximate size of a command in bytes."""
    return len(command) if type(command) is bytes else CONFIGURATION_BYTES


def _to_data(command: Any) -> Any:
    """Encode a command. A client request stays raw bytes."""
    if type(command) is bytes:
        return command
    return {
        "voters": sorted(map(number_of, command.voters)),
        "learners": sorted(map(number_of, command.learners)),
        "given": command.given,
        "joined": [
            [number_of(member.node), member.name, member.peers, member.clients] for member in command.joined
        ],
    }


def _from_data(data: Any) -> Any:
    if type(data) is bytes:
        return data
    if not isinstance(data, Mapping) or {*data} != {"voters", "learners", "given", "joined"}:
        raise TypeError(f"expected a request or a configuration, got {type(data).__name__}")
    voters, learners = (
        [Node(require_type(int, number)) for number in data[role]] for role in ("voters", "learners")
    )
    joined = [
        Joined(Node(require_type(int, number)), *(require_type(str, text) for text in texts))
        for number, *texts in data["joined"]
    ]
    return members(voters, learners, require_type(int, data["given"]), joined)


COMMANDS: Conversion[Any] = Conversion(_to_data, _from_data)
"""Conversion for the command of a log entry: a client request as bytes, or a configuration."""


def node_conversion(names: Mapping[Any, str]) -> Conversion[Node]:
    """Return a conversion that encodes initial nodes by name and joined nodes by number."""
    members = {name: node for node, name in names.items()}

    def from_data(data: Any) -> Node:
        return members[data] if isinstance(data, str) else Node(require_type(int, data))

    return Conversion(lambda node: names[node] if node in names else number_of(node), from_data)
