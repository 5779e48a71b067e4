"""Tracks the current leader as seen by one node, for health checks, metrics and logging.

Invariant: each leader change is logged exactly once, however often the node observes it.
"""

from collections.abc import Callable, Iterable

from impl.host import Host
from impl.monitoring.logs import Log
from impl.monitoring.metrics import STARTS, Vitals
from impl.node import Batch, Changes, Input, Node, Records
from impl.services.store.commit_guard import CommitGuard
from impl.services.store.replicated import Replicated
from impl.services.store.roster import Roster
from impl.services.store.server_state import server_of
from impl.services.store.snapshot import Applied
from specs.consensus.raft.server import Node as NodeId
from specs.consensus.raft.server import Role
from specs.consensus.raft.store import StoreState
from specs.store.machine import MAX_SIZE

CATCHING_UP = "this node is new and still catching up"


class Leadership:
    """A node's view of who the leader is. Losing and regaining contact with the same leader is not a change."""

    def __init__(self, me: str, name: Callable[[NodeId | None], str | None], log: Log) -> None:
        """`me` is this node's name, and `name` looks up the names of other nodes."""
        self.leader: str | None = None
        self.changes = 0
        self._me = me
        self._name = name
        self._log = log
        self._last: tuple[str, int] | None = None  # the last leader, and its term
        self._is_leader = False
        self.learns = False

    def observe_learner(self, *, learns: bool) -> None:
        """Record whether this node is a learner, and log any change."""
        if learns != self.learns:
            self.learns = learns
            self._log("has no vote yet" if learns else "votes")

    def observe(self, server: StoreState, sender: NodeId | None) -> None:
        """Update the leader from the server's state. `sender` is the node whose entries it last received."""
        was_leader, self._is_leader = self._is_leader, server.role is Role.LEADER
        if self._is_leader:
            self.leader = self._me
        elif sender is not None and server.hears_leader:
            self.leader = self._name(sender) or str(sender)
        else:
            self.leader = None
            if was_leader:
                self._log("leads no more", term=server.current_term)
            return
        current = self.leader, server.current_term
        if current == self._last:
            return
        self._last = current
        self.changes += 1
        if self._is_leader:
            self._log("leads", term=server.current_term)
        else:
            self._log("follows", leader=self.leader, term=server.current_term)


class MonitoredService(Replicated):
    """The replicated service, extended to track leader changes."""

    def __init__(self, initial: Applied, leadership: Leadership, roster: Roster) -> None:
        super().__init__(initial, roster=roster)
        self.leadership = leadership
        self._is_learner = roster.learns
        self.commit_guard: CommitGuard | None = None

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Start the server, and recall what it knows to be committed."""
        if self.commit_guard is not None:
            self.commit_guard.load(records)
        return super().start(node, records)

    def records(self, batch: Batch) -> Changes:
        """Raise `CallError` if the batch would discard a committed entry."""
        return {} if self.commit_guard is None else self.commit_guard.follow(server_of(self._node))

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Apply the batch, then record the leadership state, which is now durable."""
        inputs = super().after_write(batch)
        self.leadership.observe_learner(learns=self._is_learner(self._node.me))
        self.leadership.observe(server_of(self._node), self.leader)
        return inputs

    def vitals(self, host: Host) -> Vitals:
        """Return the node's health. A leader steps down when it loses its majority, so a leader can serve requests."""
        if not host.metrics.turns:
            return Vitals(STARTS, leads=False, limit=MAX_SIZE)
        has_leader = self.leadership.leader is not None
        trouble = "" if has_leader else "there is no leader"
        return Vitals(
            trouble=CATCHING_UP if self.is_new() else trouble,
            leads=server_of(host.node).role is Role.LEADER,
            has_leader=has_leader,
            leader_changes=self.leadership.changes,
            size=self.applied.state.size,
            limit=MAX_SIZE,
        )
