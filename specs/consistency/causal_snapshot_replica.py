"""A causal replica whose log stays small while a peer is away, as a layer on `specs.consistency.causal_replica`.

Source: Karin Petersen, Mike Spreitzer, Douglas Terry, Marvin Theimer and Alan Demers, "Flexible Update
Propagation for Weakly Consistent Replication", SOSP 1997, section 3 (a truncated log needs a state transfer).

A replica with a long backlog discards each write that a later one supersedes. A peer that needs such a write
gets a snapshot: all remaining writes that it lacks, to apply in one step. See
`specs.consistency.causal_snapshots` for the guarantees.
"""

from typing import Annotated, ClassVar

from quorate import Between, Capacity, NodeProtocol, Send, Step, evolve, frozen

from specs.consistency import causal_replica
from specs.consistency.causal_replica import (
    Answer,
    CausalReplica,
    Command,
    Local,
    Progress,
    Timer,
    Update,
    Vector,
)
from specs.consistency.requests import Replica


@frozen
class Snapshot:
    """The sender's version vector, and the writes in its log that the receiver lacked."""

    shown_as: ClassVar[str] = "snapshot at {vector}"
    vector: Vector
    updates: Annotated[frozenset[Update], Capacity("replicas * writes")]


Message = causal_replica.Message | Snapshot
Next = Step[Local, Replica, Message, Timer, Answer]


@frozen
class CausalSnapshotReplica(CausalReplica, NodeProtocol[Replica, Local, Message, Timer, Command, Answer]):
    """The protocol of one replica. It discards nothing early while peers lack fewer than `keep` writes."""

    keep: Annotated[int, Between(0, 9999)] = 0

    def store(self, me: Replica, local: Local, update: Update) -> Local:
        """Of two writes to a key, the log needs only the later one."""
        there, after = local.copies[update.key], super().store(me, local, update)
        backlog = sum(local.known[me][r] - self.common(local.known, r) for r in local.known)
        if there is None or backlog < self.keep:
            return after
        loser = self.superseded(update, there)
        return evolve(after, log=after.log.set((loser.by, loser.vector[loser.by]), None))

    def superseded(self, update: Update, there: Update) -> Update:
        return there if self.is_later(update, there) else update

    def receive(self, me: Replica, local: Local, sender: Replica, message: Message) -> Next:
        if isinstance(message, Snapshot):
            return self.install(me, local, message), ()
        return super().receive(me, local, sender, message)

    def on_progress(self, me: Replica, local: Local, sender: Replica, m: Progress) -> Next:
        """Send a snapshot in place of a batch that has a gap."""
        after, batch = super().on_progress(me, local, sender, m)
        if not self.has_gap(me, local, m.vector):
            return after, batch
        mine, logged = local.known[me], [local.log[position] for position in local.log]
        updates = frozenset(
            u for u in logged if u is not None and m.vector[u.by] < u.vector[u.by] <= mine[u.by]
        )
        return after, (Send(sender, Snapshot(mine, updates)),)

    def has_gap(self, me: Replica, local: Local, vector: Vector) -> bool:
        """True if the next batch for a peer lacks a write that was superseded."""
        return any(
            local.log[r, number] is None and number > self.common(local.known, r)
            for r in vector
            for number in range(vector[r] + 1, min(vector[r] + self.batch, local.known[me][r]) + 1)
        )

    def install(self, me: Replica, local: Local, m: Snapshot) -> Local:
        """Apply the new writes of a snapshot, count the superseded ones too, and apply what has waited for them."""
        for update in m.updates:
            if self.is_new_write(local.known[me], update):
                local = self.store(me, self.logged(local, update), update)
        return self.apply_ready(me, self.knowing(local, me, m.vector))

    def is_new_write(self, mine: Vector, update: Update) -> bool:
        """A snapshot may be late, and have a write whose deletion this replica has already forgotten."""
        return update.vector[update.by] > mine[update.by]
