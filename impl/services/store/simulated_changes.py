"""An operator in simulated time, who changes the members of a store at random: nodes join, get votes and leave.

The operator asks for everything that the protocol may allow, also for what `impl.services.store.membership_route` refuses, and removed nodes run on.
"""

from __future__ import annotations

from functools import partial
from random import Random
from typing import cast

from attrs import frozen

from checker.lang import Request
from checker.lang.values import number_of
from impl.node import Input
from impl.services.store.members import Joined, Members, members
from impl.services.store.running_membership import RunningMembership
from impl.services.store.server_state import is_leader, server_of
from impl.simulation.cluster import Cluster, Host
from impl.simulation.protocols import Nobody
from specs.consensus.raft_server import Node
from specs.consensus.raft_store import StoreState

SHARE = 0.5
"""The share of runs in which members change."""
CHANGES = 8
"""The most changes in a run."""
HIGHEST = 6
"""The highest number of a node."""
AGAIN_S = 0.1
"""Seconds until the operator asks again."""


@frozen
class Change:
    """From some time on the operator asks for a change, until a leader has taken one; `choice` says which of those that are possible."""

    at: float
    choice: float


def drawn(chance: Random, seconds: float) -> tuple[Change, ...]:
    """The changes in a run."""
    if chance.random() > SHARE:
        return ()
    times = sorted(round(chance.uniform(0, seconds), 4) for _ in range(chance.randint(1, CHANGES)))
    return tuple(Change(at, round(chance.random(), 4)) for at in times)


def begin(cluster: Cluster, changes: tuple[Change, ...]) -> None:
    """Plan the changes."""
    for change in changes:
        cluster.clockwork.after(change.at, partial(ask, cluster, change))


def ask(cluster: Cluster, change: Change) -> None:
    """Ask a leader for a change.  If there is none, or it does not take the change, ask again later."""
    for host in [*cluster.hosts.values()]:
        if host.up and is_leader(host.parts.node):
            protocol = cast(RunningMembership, host.parts.node.protocol)
            if options := host.compute(partial(allowed, protocol, server_of(host.parts.node))):
                new = options[int(change.choice * len(options))]
                make_room(cluster, new)
                host.hear(Input("", Request(new), Nobody()))
                return
    cluster.clockwork.after(AGAIN_S, partial(ask, cluster, change))


def allowed(protocol: RunningMembership, leader: StoreState) -> list[Members]:
    """The configurations that a leader would take now."""
    return [new for new in possible(protocol.configuration(leader)) if protocol.may_follow(leader, new)]


def possible(now: Members) -> list[Members]:
    """All configurations that may follow."""

    def changed(voters: frozenset[Node], learners: frozenset[Node], *joined: Joined) -> Members:
        return members(voters, learners, now.given + len(joined), [*now.joined, *joined])

    new = Node(now.given + 1)
    joins = [changed(now.voters, now.learners | {new}, Joined(new, f"n{now.given + 1}", "", ""))]
    votes = [changed(now.voters | {node}, now.learners - {node}) for node in ordered(now.learners)]
    leaves = [changed(now.voters - {node}, now.learners - {node}) for node in ordered(now.all)]
    return [*(joins if now.given < HIGHEST else []), *votes, *leaves]


def ordered(nodes: frozenset[Node]) -> list[Node]:
    """Nodes by their numbers."""
    return sorted(nodes, key=number_of)


def make_room(cluster: Cluster, new: Members) -> None:
    """Start the machine of a node that is new."""
    for node in ordered(new.learners - cluster.hosts.keys()):
        cluster.hosts[node] = host = Host(cluster, node)
        host.start()
