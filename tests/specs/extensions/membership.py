"""Membership changes and log compaction, as two layers that are independent of each other."""

from typing import Annotated, Never

from checker.lang import Between, Cluster, frozen, sometimes
from specs.consensus.raft.membership import Change, Changes, Configuration, MembershipServer, RaftMembership
from specs.consensus.raft.server import Node, Timer
from specs.consensus.raft.snapshots import (
    Compacted,
    Compaction,
    InstallSnapshot,
    Message,
    RaftSnapshots,
    SnapshotServer,
    State,
)


@frozen
class BothServer(MembershipServer[Compacted, InstallSnapshot, Compaction], SnapshotServer):
    """The rules of both layers."""


@frozen
class RaftWithSnapshots(
    BothServer,
    RaftMembership,
    RaftSnapshots,
    Cluster[Node, Compacted, Message, Timer | Compaction, Change, Never, Changes],
):
    """All properties of `raft`, of membership and of snapshots."""

    requests: Annotated[int, Between(0, 9)] = 2

    @sometimes
    def a_configuration_is_in_a_snapshot(self, w: State) -> bool:
        return any(
            isinstance(w.nodes[n].log[i].command, Configuration) and i > 0
            for n in w.nodes
            for i in range(w.nodes[n].covered)
        )


@frozen
class RaftWithoutMemory(RaftWithSnapshots):
    """Broken: the configuration is not in the snapshot (moby/swarmkit, pull request 238)."""

    def configuration(self, server: Compacted) -> Configuration:
        now = Configuration(voters=self.every(Node), learners=frozenset())
        for entry in server.log[server.covered :]:
            if isinstance(entry.command, Configuration):
                now = entry.command
        return now
