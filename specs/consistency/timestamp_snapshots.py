"""The store ordered by timestamps with compaction: a replica keeps one write for each key.

Sources: those of `specs.consistency.timestamp_snapshot_replica`, which has the protocol of one replica.

The guarantees are those of `specs.consistency.timestamp_replicas`. Replicas really discard writes, so a history
variable keeps them for the properties. A snapshot is sent in one message, and installed atomically.
"""

from typing import Annotated

from quorate import (
    Capacity,
    Goal,
    Map,
    RecordingCluster,
    Send,
    World,
    always,
    evolve,
    frozen,
    refines,
    sometimes,
    tolerates,
)

from specs.consistency.abstract_causal_store import AbstractCausalStore, Store, Write
from specs.consistency.clients import Calls, StoreClients
from specs.consistency.requests import Answer, Get, Number, Put, Replica
from specs.consistency.timestamp_replica import Command, Progress, Timer, Update, Vector
from specs.consistency.timestamp_snapshot_replica import (
    Compacted,
    Message,
    Snapshot,
    TimestampSnapshotReplica,
)


@frozen
class CallsAndUpdates(Calls[Replica, Command, Answer[Number]]):
    """The requests to a store, and every write that a replica has made."""

    updates: Annotated[frozenset[Update], Capacity("max_id")]


State = World[Replica, Compacted, Message, Timer, Answer[Number], CallsAndUpdates]


@tolerates(max_id=3, requests=3, crashes=0)
@tolerates(keys=2)
@tolerates(replicas=3, crashes=1)
@frozen
class TimestampSnapshots(
    TimestampSnapshotReplica,
    StoreClients[Replica, Compacted, Message, Timer, Number],
    RecordingCluster[Replica, Compacted, Message, Timer, Command, Answer[Number], CallsAndUpdates],
):
    """Replicas with Lamport clocks that discard superseded writes."""

    replicas_converge = Goal.converges(lambda local: local.copies, connected=2)
    serves = Goal.answers(matching="id", everywhere=True, connected=1)

    def begin_history(self) -> CallsAndUpdates:
        return CallsAndUpdates(frozenset(), frozenset())

    def remember(
        self, history: CallsAndUpdates, me: Replica, before: Compacted, after: Compacted
    ) -> CallsAndUpdates:
        return evolve(
            history, updates=history.updates | frozenset(u for u in after.copies.values() if u is not None)
        )

    def applied(self, w: State, vector: Vector) -> frozenset[Update]:
        """The writes that a version vector counts."""
        return frozenset(u for u in w.history.updates if u.causes[u.by] < vector[u.by])

    @always
    def copies_are_latest(self, w: State) -> bool:
        """A replica's copy of a key is the latest of the writes that it has applied. So replicas converge."""
        return all(
            (local.copies[u.write.key] == u)
            == (
                u in self.applied(w, local.vector)
                and not any(
                    v.write.key == u.write.key and self.is_later(v, u) for v in self.applied(w, local.vector)
                )
            )
            for local in w.nodes.values()
            for u in w.history.updates
        )

    @always
    def accepted_writes_are_durable(self, w: State) -> bool:
        """A replica has applied every write that it has accepted, even after a crash."""
        return all(
            any(u.write == call.command for u in self.applied(w, w.nodes[call.node].vector))
            for call in w.history.calls
            if isinstance(call.command, Put)
        )

    @always
    def reads_return_the_copy(self, before: State, after: State) -> bool:
        """A read returns the value of its replica's copy, or None if there is none."""
        return all(
            frozenset(
                u.write.value
                for u in after.nodes[call.node].copies.values()
                if u is not None and u.write.key == call.command.key
            )
            == (frozenset() if answer.value is None else frozenset({answer.value}))
            for call in after.history.calls
            for answer in after.replies - before.replies
            if isinstance(call.command, Get) and answer.id == call.command.id
        )

    @always
    def one_snapshot_catches_up(self, w: State) -> bool:
        """A replica that asks another for missing writes then has all writes of that replica."""
        return all(
            self.after_asking(w, a, b).vector[r] >= w.nodes[b].vector[r]
            for a in w.nodes
            for b in w.nodes
            for r in w.nodes
        )

    def after_asking(self, w: State, a: Replica, b: Replica) -> Compacted:
        local = w.nodes[a]
        for effect in self.receive(b, w.nodes[b], a, Progress(local.vector))[1]:
            if isinstance(effect, Send):
                local = self.receive(a, local, b, effect.message)[0]
        return local

    def to_write(self, u: Update) -> Write:
        """Number the pairs of a Lamport clock and a request id in their order."""
        return Write((u.clock - 1) * self.max_id + u.write.id, u.by, u.causes[u.by] + 1, u.write.key)

    def find_causes(self, w: State, timestamp: int) -> Vector:
        updates = frozenset(u for u in w.history.updates if self.to_write(u).timestamp == timestamp)
        return Map(
            {r: max([u.causes[r] + (1 if r == u.by else 0) for u in updates], default=0) for r in w.nodes}
        )

    @refines(AbstractCausalStore, writes="max_id", max_timestamp="max_id * max_id")
    def as_abstract_causal_store(self, w: State) -> Store:
        """Keep each replica's vector and copies; drop its clock."""
        return Store(
            written=frozenset(self.to_write(u) for u in w.history.updates),
            causes=Map({t: self.find_causes(w, t) for t in range(1, self.max_id * self.max_id + 1)}),
            vectors=w.nodes.map(lambda local: local.vector),
            visible=w.nodes.map(
                lambda local: frozenset(self.to_write(u) for u in local.copies.values() if u is not None)
            ),
        )

    @sometimes
    def snapshot_skips_a_write(self, w: State) -> bool:
        """A snapshot is in flight that counts more new writes than it has."""
        return any(
            isinstance(p.message, Snapshot)
            and len(self.applied(w, p.message.vector) - self.applied(w, w.nodes[p.to].vector))
            > len(p.message.updates)
            for p in w.in_flight
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class TimestampSnapshotsKeepLastArrival(TimestampSnapshots):
    """Broken: compaction keeps the write that arrived last, although an earlier arrival may have a later time."""

    def store(self, local: Compacted, update: Update) -> Compacted:
        return evolve(local, copies=local.copies.set(update.write.key, update))


@frozen
class TimestampSnapshotsStaleClock(TimestampSnapshots):
    """Broken: a snapshot does not advance the clock, so the next write can lose to one that it has seen."""

    def install(self, local: Compacted, m: Snapshot) -> Compacted:
        return evolve(super().install(local, m), clock=local.clock)
