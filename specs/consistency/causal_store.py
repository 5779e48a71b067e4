"""A store that is causally consistent: a client that sees an effect has seen its cause.

Sources: Mustaque Ahamad, Gil Neiger, James Burns, Prince Kohli and Phillip Hutto, "Causal Memory: Definitions,
Implementation, and Programming", Distributed Computing 9, 1995 (the store); Ahmed Bouajjani, Constantin Enea, Rachid
Guerraoui and Jad Hamza, "On Verifying Causal Consistency", POPL 2017 (the model: their causal consistency, CC); Colin
Fidge, 1988, and Friedemann Mattern, 1989 (vector clocks); Wyatt Lloyd, Michael Freedman, Michael Kaminsky and David Andersen,
"Don't Settle for Eventual: Scalable Causal Consistency for Wide-Area Storage with COPS", SOSP 2011.

A client reads and writes the replica near it, and waits for nothing.  The replica sends every write to the others,
together with a vector: how many writes of each client it had applied by then.  A replica applies an update only
once it has applied as many, and so everything that the write may depend on.

Guaranteed, each with what it rests on:

- No client reads what was overwritten before, as far as it can know: by itself, by what it has read, or by what
  the writers of that had read.  This rests on the vectors.
- Every operation is over at once, partition or not.
- Two replicas may take over the same two writes in different orders, when neither is the cause of the other, and
  then hold different values for ever: the store need not converge.  `timestamp-store` does.
- Causal memory, as Ahamad et al. define it, is a little more: what a client has seen replaced by a concurrent write does
  not come back.  That is not a property here.

Modelling decisions.

- The network reorders messages and delivers them repeatedly; an update that was sent stays there, and the vector
  tells whether it is new.
- A replica passes on what it has applied, also for others.  One that is cut off is so for ever, and hears and
  tells nothing any more.
- Replicas do not crash.  One that came back without its disk would use its numbers a second time, which
  `versioned-counter` shows.
- What was asked and answered is recorded in a history, of which the guarantees are properties
  (`specs.consistency.histories`).  Protocols do not look at it.
"""

from __future__ import annotations

from checker.lang import Map, Size, frozen, lemma, sometimes
from specs.consistency.models import Causal, Linearizable
from specs.consistency.replicated_store import (
    Clock,
    Copy,
    Count,
    Key,
    Rank,
    Replica,
    ReplicatedStore,
    State,
    Update,
)


@frozen
class CausalStore(Causal[State], ReplicatedStore):
    """Updates in causal order; of two that are concurrent, the one that arrives later stays."""

    def may_rank(self, ranks: Map[Replica, Rank]) -> bool:
        """Nobody needs a rank."""
        return all(rank == 0 for rank in ranks.values())

    def next_clock(self, clock: Clock) -> Clock:
        """Nobody needs a clock."""
        return 0

    def clock_after(self, clock: Clock, update: Update) -> Clock:
        return 0

    def applied(self, copies: Map[Key, Copy | None], update: Update) -> Map[Key, Copy | None]:
        return self.overwritten(copies, update)

    # -- why it is guaranteed --

    @lemma
    def no_copy_is_superseded(self, s: State) -> bool:
        """No copy is a cause of another write of its key that the replica has applied."""
        # A read returns the copy, and must not return what its client knows to be overwritten.
        return not any(
            u.key == key
            and self.covers(s, s.vectors[r], u.value)
            and copy.value in self.written(s.history, u.value).past
            for r in s.copies
            for key, copy in s.copies[r].items()
            for u in s.updates
            if copy is not None
        )

    # -- what can happen --

    @sometimes
    def replicas_stay_different(self, s: State) -> bool:
        """Two replicas have applied the same writes, and hold different values."""
        return not self.same_if_same_writes(s)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class CausalStoreAgainstAll(Linearizable[State], CausalStore):
    """Broken: held against every model; two who read two concurrent writes may each think the other's is older.

    Bouajjani et al. 2017 tell causal memory and causal convergence apart.
    """


@frozen
class CausalStoreAppliesAtOnce(CausalStore):
    """Broken: an update is applied when it arrives, and a client sees an effect before its cause.

    Lloyd et al. 2011: what eventual consistency does to a photo and the comment on it.
    """

    def may_apply(self, vector: Map[Replica, Count], update: Update) -> bool:
        return update.vector[update.value.by] > vector[update.value.by]


@frozen
class CausalStoreOwnWritesOnly(CausalStore):
    """Broken: an update waits for earlier ones of its own client, and not for what that client had read.

    That is pipelined memory (Lipton and Sandberg 1988), which is FIFO and not causal.
    """

    replicas: Size[Replica] = 3
    partitions: bool = False

    def dependencies(self, r: Replica, vector: Map[Replica, Count]) -> Map[Replica, Count]:
        return Map({q: vector[q] if q == r else 0 for q in vector})


@frozen
class CausalStoreDoesNotPassOn(CausalStore):
    """Broken: only the writer's replica sends an update, and if it is cut off, what depends on it waits for ever.

    Bayou's replicas therefore pass on all that they have (Petersen et al., "Flexible Update Propagation for Weakly
    Consistent Replication", SOSP 1997).
    """

    replicas: Size[Replica] = 3
    keys: Size[Key] = 1
    operations: int = 1

    def is_at_hand(self, s: State, update: Update) -> bool:
        return update.value.by not in s.cut
