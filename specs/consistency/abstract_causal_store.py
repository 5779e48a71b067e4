"""A causally consistent, convergent store without messages: version vectors, and the last writer wins.

Sources: those of `specs.consistency.causal_replica`. `specs.consistency.causal_refinements` maps the two stores that
run to this spec. They cannot refine `causal-store` and `timestamp-store`, where each replica has one client that waits for every reply.

Modelling decisions.

- A write stands for its value, and its timestamp is one number.
- A replica applies any number of writes in one step.
- The state is durable, and no write has to arrive. That covers crashes and lost messages.
"""

from typing import Annotated

from quorate import (
    Between,
    Map,
    Model,
    Size,
    action,
    always,
    evolve,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
)

from specs.consistency.requests import Key, Replica

Count = Annotated[int, Between(0, "writes")]
Timestamp = Annotated[int, Between(1, "max_timestamp")]
Vector = Map[Replica, Count]


@frozen
class Write:
    """A write to a key, with its sequence number at the replica that made it."""

    timestamp: Timestamp
    by: Replica
    number: Count
    key: Key


@frozen
class Store:
    """All writes, and what each replica has made of them."""

    written: frozenset[Write]
    causes: Map[Timestamp, Vector]  # the vector of a write's replica just after it
    vectors: Map[Replica, Vector]
    visible: Map[Replica, frozenset[Write]]  # the writes that reads return


def includes(vector: Vector, write: Write) -> bool:
    """True if a version vector counts the write."""
    return write.number <= vector[write.by]


@frozen
class AbstractCausalStore(Model[Store]):
    """Replicas without messages apply causes before their effects, and converge."""

    replicas: Size[Replica] = 3
    keys: Size[Key] = 1
    writes: Annotated[int, Between(1, 99)] = 1  # at each replica
    max_timestamp: Annotated[int, Between(1, 999)] = 2

    @initial
    def start(self) -> Store:
        zeros = Map.fill(self.every(Replica), 0)
        return Store(
            written=frozenset(),
            causes=Map.fill(self.every(Timestamp), zeros),
            vectors=Map.fill(self.every(Replica), zeros),
            visible=Map.fill(self.every(Replica), frozenset()),
        )

    @action
    def replica_writes(
        self, s: Store, r: Replica, key: Key, number: Count, timestamp: Timestamp
    ) -> Store | None:
        """A write takes a new number, and an unused timestamp above those of all that its replica has applied."""
        if number <= s.vectors[r][r] or any(w.timestamp == timestamp for w in s.written):
            return None
        if not self.is_late_enough(s, r, timestamp):
            return None
        write, vector = Write(timestamp, r, number, key), s.vectors[r].set(r, number)
        return Store(
            written=s.written | {write},
            causes=s.causes.set(timestamp, vector),
            vectors=s.vectors.set(r, vector),
            visible=s.visible.set(r, frozenset(w for w in s.visible[r] if w.key != key) | {write}),
        )

    def is_late_enough(self, s: Store, r: Replica, timestamp: int) -> bool:
        return all(w.timestamp < timestamp for w in s.written if includes(s.vectors[r], w))

    @action
    def replica_applies(self, s: Store, r: Replica, vector: Vector) -> Store | None:
        """A replica advances its vector, and keeps the latest write to each key."""
        if not all(s.vectors[r][q] <= vector[q] <= s.vectors[q][q] for q in s.vectors):
            return None
        new = frozenset(w for w in s.written if includes(vector, w) and not includes(s.vectors[r], w))
        if not all(self.has_causes(s, vector, w) for w in new):
            return None
        both = s.visible[r] | new
        visible = frozenset(
            w for w in both if not any(v.key == w.key and v.timestamp > w.timestamp for v in both)
        )
        if not self.supersedes(visible, both):
            return None  # never: a finite set has a maximum, but first-order logic cannot derive that
        return evolve(s, vectors=s.vectors.set(r, vector), visible=s.visible.set(r, visible))

    def supersedes(self, visible: frozenset[Write], writes: frozenset[Write]) -> bool:
        return all(any(v.key == w.key and v.timestamp >= w.timestamp for v in visible) for w in writes)

    def has_causes(self, s: Store, vector: Vector, write: Write) -> bool:
        return all(s.causes[write.timestamp][q] <= vector[q] for q in vector)

    # -- properties --

    @always
    def causal_ordering(self, s: Store) -> bool:
        """A replica that has applied a write has applied everything that its writer had applied."""
        return all(
            s.causes[w.timestamp][q] <= vector[q]
            for vector in s.vectors.values()
            for w in s.written
            if includes(vector, w)
            for q in s.vectors
        )

    @always
    def timestamps_respect_causality(self, s: Store) -> bool:
        """Timestamps are unique, and a cause has an earlier one than its effect."""
        return all(
            cause.timestamp < effect.timestamp
            or (cause.timestamp > effect.timestamp and not includes(s.causes[effect.timestamp], cause))
            for cause in s.written
            for effect in s.written
            if cause != effect
        )

    @always
    def reads_return_the_last_write(self, s: Store) -> bool:
        """A read returns the latest write to its key that the replica has applied."""
        return all(
            (w in s.visible[r]) == self.is_last(s, s.vectors[r], w)
            for r in s.visible
            for w in self.every(Write)
        )

    def is_last(self, s: Store, vector: Vector, write: Write) -> bool:
        return (
            write in s.written
            and includes(vector, write)
            and all(
                w.timestamp <= write.timestamp
                for w in s.written
                if w.key == write.key and includes(vector, w)
            )
        )

    @always
    def converges(self, s: Store) -> bool:
        """Replicas that have applied the same writes return the same values."""
        return all(
            s.visible[a] == s.visible[b] for a in s.vectors for b in s.vectors if s.vectors[a] == s.vectors[b]
        )

    @sometimes
    def a_concurrent_write_wins(self, s: Store) -> bool:
        return any(
            own.by == r and own.key == w.key and not includes(s.causes[w.timestamp], own)
            for r in s.visible
            for w in s.visible[r]
            for own in s.written
        )

    @final
    def may_stop(self, s: Store) -> bool:
        """No replica has to take a step."""
        return True

    # -- lemmas --

    @lemma
    def own_entries_are_highest(self, s: Store) -> bool:
        """A replica has applied its own writes, and no replica counts more of them."""
        # So no vector counts a write before it is made.
        return all(includes(s.vectors[w.by], w) for w in s.written) and all(
            s.vectors[r][q] <= s.vectors[q][q] for r in s.vectors for q in s.vectors
        )

    @lemma
    def applied_writes_are_superseded(self, s: Store) -> bool:
        """Each applied write is visible, or a later one to its key is. Only the proof for any size needs this."""
        return all(
            self.supersedes(s.visible[r], frozenset(w for w in s.written if includes(s.vectors[r], w)))
            for r in s.visible
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class AbstractCausalStoreIgnoresCauses(AbstractCausalStore):
    """Broken: a replica applies the writes of each other replica in order, without waiting for their causes."""

    def has_causes(self, s: Store, vector: Vector, write: Write) -> bool:
        return True


@frozen
class AbstractCausalStoreWallClocks(AbstractCausalStore):
    """Broken: a timestamp comes from a clock that may be behind, so a write can lose to its own cause."""

    def is_late_enough(self, s: Store, r: Replica, timestamp: int) -> bool:
        return True
