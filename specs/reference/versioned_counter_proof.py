"""The lemmas that prove `reference-versioned-counter` for any number of replicas, additions, messages and crashes."""

from quorate import NodeId, frozen, lemma

from specs.reference.versioned_counter import ReferenceVersionedCounter, Shard, State


@frozen
class ReferenceVersionedCounterProof(ReferenceVersionedCounter):
    """The versioned counter with the lemmas of its proof."""

    # The proof covers all values of this bound. A small one shortens the searches that accompany it.
    max_in_flight: int = 1

    def is_copy(self, w: State, owner: NodeId, shard: Shard) -> bool:
        """True if the owner has reached a shard's version, and every copy of that version is equal to it."""
        return (
            shard.version <= w.nodes[owner].shards[owner].version
            and all(
                r.shards[owner].version != shard.version or r.shards[owner] == shard for r in w.nodes.values()
            )
            and all(
                p.message.shards[owner].version != shard.version or p.message.shards[owner] == shard
                for p in w.sent
            )
        )

    @lemma
    def copies_have_every_shard(self, w: State) -> bool:
        return all(n in r.shards for r in w.nodes.values() for n in w.nodes) and all(
            n in p.message.shards for p in w.sent for n in w.nodes
        )

    @lemma
    def a_version_names_one_total(self, w: State) -> bool:
        return all(self.is_copy(w, n, r.shards[n]) for r in w.nodes.values() for n in w.nodes) and all(
            self.is_copy(w, n, p.message.shards[n]) for p in w.sent for n in w.nodes
        )
