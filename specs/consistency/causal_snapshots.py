"""The causal store with compaction: a replica's log has about one write for each key, however long a peer is away.

Sources: those of `specs.consistency.causal_snapshot_replica`, which has the protocol of one replica.

The guarantees and the modelling decisions are those of `specs.consistency.causal_replicas`. A snapshot is sent in
one message, and installed atomically.
"""

from quorate import Cluster, Formula, World, all_of, always, frozen, sometimes, tolerates

from specs.consistency.causal_replica import Answer, Command, Local, Timer, Update, Vector
from specs.consistency.causal_replicas import CausalReplicas, Writes
from specs.consistency.causal_snapshot_replica import CausalSnapshotReplica, Message, Snapshot
from specs.consistency.requests import Replica

State = World[Replica, Local, Message, Timer, Answer, Writes]


@tolerates(requests=3, crashes=0, max_in_flight=1)
@tolerates(replicas=3, crashes=1, writes=1, max_in_flight=1)
@frozen
class CausalSnapshots(
    CausalSnapshotReplica, CausalReplicas, Cluster[Replica, Local, Message, Timer, Command, Answer, Writes]
):
    """Causal replicas that discard superseded writes, with all properties of `causal-replicas`."""

    def messages_arrive(self) -> Formula[State]:
        links = [(a, b) for a in self.every(Replica) for b in self.every(Replica) if a != b]
        return all_of(super().messages_arrive(), *(self.arrives(a, b, Snapshot) for a, b in links))

    @always
    def log_keeps_current_writes(self, w: State) -> bool:
        """A replica's copy of a key stays in its log until it knows that all replicas have it."""
        return all(
            u is None
            or u.vector[u.by] <= self.common(local.known, u.by)
            or local.log[u.by, u.vector[u.by]] == u
            for local in w.nodes.values()
            for u in local.copies.values()
        )

    @sometimes
    def snapshot_is_sent(self, w: State) -> bool:
        return any(isinstance(p.message, Snapshot) for p in w.in_flight)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class CausalSnapshotsDiscardByArrival(CausalSnapshots):
    """Broken: the log keeps the write that arrived last, although the other one may be later."""

    def superseded(self, update: Update, there: Update) -> Update:
        return there


@frozen
class CausalSnapshotsNeverSent(CausalSnapshots):
    """Broken: writes are discarded, but nothing replaces them, so a peer waits at the gap for ever."""

    def has_gap(self, me: Replica, local: Local, vector: Vector) -> bool:
        return False
