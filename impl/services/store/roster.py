"""Where the nodes of a store are, as far as one node knows.

The first nodes are in `cluster.toml`, and the latest configuration in the log has those that have joined.  Links, redirects and the
status look here.  The rules it keeps:

- A node that leaves is known until that is committed, since its vote may be needed until then.
- A node that has joined later is heard before the log says so (section 4.2 of the thesis of Raft's author): it may be the leader that
  has to tell.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, cast

from checker.lang.values import number_of
from impl.labels import name_in, number_in
from impl.services.store.members import Members, first
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import Node

Told = Callable[[Mapping[str, str | None]], None]
"""Hears which nodes there are: their labels, each with an address for other nodes, or None for the first nodes."""


class Roster:
    """The nodes that one node knows.  `names` changes while it runs."""

    def __init__(self, names: Mapping[Any, str], urls: Mapping[str, str]) -> None:
        """`names` are the first nodes, and `urls` are their addresses for clients."""
        self.names: dict[Any, str] = dict(names)  # the labels of links
        self.urls = dict(urls)
        self.members: Members = first(len(names))
        self.is_settled = True
        self._first = dict(names)
        self._scheme = next(iter(urls.values()), "").partition("://")[0]
        self._told: Told | None = None
        self._there: dict[str, str | None] = dict.fromkeys(names.values())
        self._met: dict[
            str, str
        ] = {}  # nodes that the log did not have when they connected, with their addresses

    @property
    def first(self) -> list[str]:
        """The names of the first nodes."""
        return [*self._first.values()]

    def tell(self, told: Told) -> None:
        """Tell somebody which nodes there are, and again whenever that changes."""
        self._told = told
        told(self._there)

    def follow(self, latest: Configuration | None, *, is_settled: bool) -> None:
        """Take note of the latest configuration in the log, or that it is committed."""
        members = first(len(self._first)) if latest is None else cast(Members, latest)
        if members is self.members and is_settled == self.is_settled:
            return
        self.members, self.is_settled = members, is_settled
        for one in members.joined:
            self.names[one.node] = one.label
            self.urls[one.label] = f"{self._scheme}://{one.clients}"
        now = {
            **{self._first[node]: None for node in members.all if node in self._first},
            **{one.label: one.peers for one in members.joined},
        }
        self._there = now if is_settled else {**self._there, **now}
        self._met = {label: place for label, place in self._met.items() if number_in(label) > members.given}
        self._there.update(self._met)
        if self._told is not None:
            self._told(self._there)

    def expect(self, members: Configuration | None) -> None:
        """Take note of a configuration that is not written yet.  Nobody is dismissed before it is, and committed."""
        if members is not None and members is not self.members:
            self.follow(members, is_settled=False)

    def meet(self, label: str, address: str) -> None:
        """A node has connected that is not known."""
        self.names[Node(number_in(label))] = label
        self._met[label] = self._there[label] = address
        if self._told is not None:
            self._told(self._there)

    def is_former(self, label: str) -> bool:
        """Whether a node was removed, for good.  Nobody else comes under the number of a member."""
        if not self.is_settled:
            return False
        if number := number_in(label):
            return number <= self.members.given and label not in {one.label for one in self.members.joined}
        node = self.node(label)
        return node is not None and node not in self.members.all

    def learns(self, node: Node) -> bool:
        """Whether a node has no vote yet.  A new node does not find itself among the members until it has the entry that names it."""
        return node in self.members.learners or number_of(node) > self.members.given

    def name(self, node: Node | None) -> str | None:
        """The name of a node, for people; None if it is not known."""
        return name_in(self.names[node]) if node in self.names else None

    def url(self, node: Node) -> str | None:
        """The address of a node for clients."""
        return self.urls.get(self.names[node])

    def node(self, label: str) -> Node | None:
        """The node with a label; None if there was never any, as far as this node knows."""
        return next((node for node, known in self.names.items() if known == label), None)
