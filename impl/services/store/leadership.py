"""The leader of a store, as one of its nodes knows it: for health checks, metrics and the log.

The rule it keeps: each change has one line in the log, however often a node hears of it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from impl.host import Host
from impl.monitoring.logs import Log
from impl.monitoring.metrics import STARTS, Vitals
from impl.node import Batch, Input
from impl.services.store.machine import MAX_SIZE
from impl.services.store.replicated import Replicated
from impl.services.store.roster import Roster
from impl.services.store.server_state import server_of
from impl.services.store.snapshot import Applied
from specs.consensus.raft_server import Node as NodeId
from specs.consensus.raft_server import Role
from specs.consensus.raft_store import StoreState

TAKES_OVER = "it is a new node, and takes over the data"


class Leadership:
    """The leader of a server.  A silence that ends before another leader is elected is no change."""

    def __init__(self, me: str, name: Callable[[NodeId | None], str | None], log: Log) -> None:
        """`me` is the name of this node, and `name` finds the names of others."""
        self.leader: str | None = None
        self.changes = 0
        self._me = me
        self._name = name
        self._log = log
        self._last: tuple[str, int] | None = None  # the last leader, and its term
        self._leads = False
        self.learns = False

    def see_vote(self, *, learns: bool) -> None:
        """Notice whether the server still has no vote."""
        if learns != self.learns:
            self.learns = learns
            self._log("has no vote yet" if learns else "votes")

    def see(self, server: StoreState, heard: NodeId | None) -> None:
        """Notice the present state of the server.  `heard` is the leader whose entries it has last received."""
        led, self._leads = self._leads, server.role is Role.LEADER
        hears = heard is not None and server.hears_leader
        self.leader = self._me if self._leads else (self._name(heard) or str(heard)) if hears else None
        if self.leader is None:
            if led:
                self._log("leads no more", term=server.current_term)
            return
        known = self.leader, server.current_term
        if known == self._last:
            return
        self._last = known
        self.changes += 1
        if self._leads:
            self._log("leads", term=server.current_term)
        else:
            self._log("follows", leader=self.leader, term=server.current_term)


class Observed(Replicated):
    """The service of a node that notices who leads."""

    def __init__(self, nothing: Applied, leadership: Leadership, roster: Roster) -> None:
        super().__init__(nothing, roster=roster)
        self.leadership = leadership
        self._learns = roster.learns

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """The same as ever; then the state of the server is on the disk, and may be told."""
        due = super().after_write(batch)
        self.leadership.see_vote(learns=self._learns(self._node.me))
        self.leadership.see(server_of(self._node), self.leader)
        return due

    def vitals(self, host: Host) -> Vitals:
        """The health of the node.  A leader that hears no majority steps down, so a node that leads can answer."""
        if not host.figures.turns:
            return Vitals(STARTS, leads=False, limit=MAX_SIZE)
        has_leader = self.leadership.leader is not None
        return Vitals(
            trouble=TAKES_OVER if self.is_new() else "" if has_leader else "there is no leader",
            leads=server_of(host.node).role is Role.LEADER,
            has_leader=has_leader,
            leader_changes=self.leadership.changes,
            size=self.applied.state.size,
            limit=MAX_SIZE,
        )
