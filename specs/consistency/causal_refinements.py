"""Refinement of `specs.consistency.abstract_causal_store` by the two convergent stores that run."""

from quorate import Map, frozen, refines, tolerates

from specs.consistency import causal_replica, causal_replicas, timestamp_replica, timestamp_replicas
from specs.consistency.abstract_causal_store import AbstractCausalStore, Store, Write
from specs.consistency.causal_replicas import CausalReplicas
from specs.consistency.causal_snapshots import CausalSnapshots
from specs.consistency.requests import Replica
from specs.consistency.timestamp_replicas import TimestampReplicas


@tolerates()
@frozen
class CausalReplicasRefinement(CausalReplicas):
    """The causal replicas refine `abstract-causal-store`."""

    def to_write(self, u: causal_replica.Update) -> Write:
        """Number the pairs of a Lamport clock and a rank in their order."""
        return Write((sum(u.vector.values()) - 1) * self.replicas + u.rank + 1, u.by, u.vector[u.by], u.key)

    def find_causes(self, w: causal_replicas.State, timestamp: int) -> causal_replica.Vector:
        updates = frozenset(u for u in w.history if self.to_write(u).timestamp == timestamp)
        return Map({r: max([u.vector[r] for u in updates], default=0) for r in w.nodes})

    def is_visible(self, w: causal_replicas.State, n: Replica, u: causal_replica.Update) -> bool:
        """True if a write is the replica's copy, or the latest deletion of a key that has no tombstone any more."""
        copy = w.nodes[n].copies[u.key]
        if copy is not None:
            return copy == u
        return u.value is None and self.has(w, n, u) and not self.is_overwritten(w, n, u)

    @refines(AbstractCausalStore, max_timestamp="writes * replicas * replicas")
    def as_abstract_causal_store(self, w: causal_replicas.State) -> Store:
        """Keep each replica's vector and copies; drop its log and what it knows of the others."""
        return Store(
            written=frozenset(self.to_write(u) for u in w.history),
            causes=Map(
                {t: self.find_causes(w, t) for t in range(1, self.writes * self.replicas * self.replicas + 1)}
            ),
            vectors=Map({n: self.applied(w, n) for n in w.nodes}),
            visible=Map(
                {
                    n: frozenset(self.to_write(u) for u in w.history if self.is_visible(w, n, u))
                    for n in w.nodes
                }
            ),
        )


@tolerates()
@frozen
class CausalSnapshotsRefinement(CausalSnapshots, CausalReplicasRefinement):
    """The causal replicas with compaction refine `abstract-causal-store`."""


@tolerates()
@frozen
class TimestampReplicasRefinement(TimestampReplicas):
    """The replicas with Lamport clocks refine `abstract-causal-store`."""

    def to_write(self, u: timestamp_replica.Update) -> Write:
        """Number the pairs of a Lamport clock and a request id in their order."""
        return Write((u.clock - 1) * self.max_id + u.write.id, u.by, u.causes[u.by] + 1, u.write.key)

    def find_causes(self, w: timestamp_replicas.State, timestamp: int) -> timestamp_replica.Vector:
        updates = frozenset(
            u for n in w.nodes for u in w.nodes[n].log if self.to_write(u).timestamp == timestamp
        )
        return Map(
            {r: max([u.causes[r] + (1 if r == u.by else 0) for u in updates], default=0) for r in w.nodes}
        )

    def find_visible(self, local: timestamp_replica.Local) -> frozenset[Write]:
        """For each key, the latest write of the value that a read returns."""
        read = tuple(u for u in local.log if u.write.value == self.read(local, u.write.key))
        return frozenset(
            self.to_write(u)
            for u in read
            if not any(v.write.key == u.write.key and self.is_later(v, u) for v in read)
        )

    @refines(AbstractCausalStore, writes="max_id", max_timestamp="max_id * max_id")
    def as_abstract_causal_store(self, w: timestamp_replicas.State) -> Store:
        """Keep each replica's vector and what its reads return; drop its clock and the order of its log."""
        return Store(
            written=frozenset(self.to_write(u) for n in w.nodes for u in w.nodes[n].log),
            causes=Map({t: self.find_causes(w, t) for t in range(1, self.max_id * self.max_id + 1)}),
            vectors=w.nodes.map(lambda local: local.vector),
            visible=w.nodes.map(lambda local: self.find_visible(local)),
        )
