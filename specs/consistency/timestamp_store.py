"""A store that puts all writes into one order by timestamps: the last writer wins, and replicas converge.

Sources: Leslie Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978 (the
clocks and the order); Robert Thomas, "A Majority Consensus Approach to Concurrency Control for Multiple Copy
Databases", TODS 4(2), 1979 (the last writer wins); Ahmed Bouajjani, Constantin Enea, Rachid Guerraoui and Jad
Hamza, "On Verifying Causal Consistency", POPL 2017 (causal convergence).

As in `causal-store`, a client reads and writes the replica near it, and updates are applied causes first.  Besides,
each replica has a Lamport clock: a counter that goes up with each write, and is set to the time of an update that
is ahead of it.  A write has the time of the clock, and the rank of its replica breaks ties.  A replica keeps, for each key, the
value with the highest time.

Guaranteed, each with what it rests on:

- There is one order of all writes, that of the timestamps, in which causes come before effects; and every read
  returns the last write, in this order, of those that its replica has heard of.  This rests on clocks that are set
  forward by what arrives, and on timestamps that never tie.
- Replicas that have applied the same writes hold the same, in whatever order these came.
- Every operation is over at once, partition or not.
- Of two concurrent writes to a key, one is lost: nobody reads it once the other has arrived.
- Two clients may each write, and then each read that the other has not.  So the store is not sequential.

Modelling decisions are those of `causal-store`.
"""

from __future__ import annotations

from checker.lang import Map, Size, always, frozen, lemma, sometimes
from specs.consistency.models import Linearizable, TimestampOrdered
from specs.consistency.replicated_store import (
    Clock,
    Copy,
    Count,
    Key,
    Rank,
    Replica,
    ReplicatedStore,
    State,
    Timestamp,
    Update,
)


@frozen
class TimestampStore(TimestampOrdered[State], ReplicatedStore):
    """Updates in causal order; of two that are concurrent, the one with the higher timestamp stays."""

    def may_rank(self, ranks: Map[Replica, Rank]) -> bool:
        """No two have the same."""
        return all(ranks[a] != ranks[b] for a in ranks for b in ranks if a != b)

    def next_clock(self, clock: Clock) -> Clock:
        """Each write has a later time than the one before (Lamport 1978, IR1)."""
        return clock + 1

    def clock_after(self, clock: Clock, update: Update) -> Clock:
        """Never behind what was heard of (Lamport 1978, IR2)."""
        return max(clock, update.time.clock)

    def applied(self, copies: Map[Key, Copy | None], update: Update) -> Map[Key, Copy | None]:
        there = copies[update.key]
        if there is not None and not self.is_later(update.time, there.time):
            return copies
        return self.overwritten(copies, update)

    def is_later(self, time: Timestamp, than: Timestamp) -> bool:
        """Whether a timestamp comes after another in the order of all."""
        return time.clock > than.clock or (time.clock == than.clock and time.rank > than.rank)

    # -- what is guaranteed --

    @always
    def converges(self, s: State) -> bool:
        """Replicas that have applied the same writes hold the same."""
        return self.same_if_same_writes(s)

    @always
    def causes_come_first(self, s: State) -> bool:
        """A write has a later timestamp than all writes that its client knew of (Lamport 1978, the clock condition)."""
        return all(
            self.is_later(effect.time, cause.time)
            for effect in s.updates
            for cause in s.updates
            if cause.value in self.written(s.history, effect.value).past
        )

    # -- why it is guaranteed --

    @lemma
    def timestamps_differ(self, s: State) -> bool:
        """An update has the rank of its replica, which no other has, and no two updates have one timestamp."""
        # So all replicas take the same one for the latest.
        return (
            self.may_rank(s.ranks)
            and all(u.time.rank == s.ranks[u.value.by] for u in s.updates)
            and all(u == v for u in s.updates for v in s.updates if u.time == v.time)
        )

    @lemma
    def clocks_and_copies_are_the_latest(self, s: State) -> bool:
        """No update that a replica has applied is ahead of its clock, or later than its copy of the key."""
        # So its next write is later than all its causes, and the order of arrival does not matter.
        return all(
            u.time.clock <= s.clocks[r] and not self.is_newer(u, s.copies[r][u.key])
            for r in s.copies
            for u in s.updates
            if self.covers(s, s.vectors[r], u.value)
        )

    def is_newer(self, update: Update, copy: Copy | None) -> bool:
        """Whether an update is later than a copy that exists."""
        return copy is not None and self.is_later(update.time, copy.time)

    @lemma
    def reads_return_the_latest_that_they_know(self, s: State) -> bool:
        """A read returns a write, and no write of that key in its past is later."""
        # So the timestamps are the one order that explains all reads.
        return all(
            any(
                returned.value == o.value
                and not any(
                    u.key == o.key and u.value in o.past and self.is_later(u.time, returned.time)
                    for u in s.updates
                )
                for returned in s.updates
            )
            for r in s.history
            for o in s.history[r]
            if not o.writes and o.value is not None
        )

    # -- what can happen --

    @sometimes
    def a_write_loses(self, s: State) -> bool:
        """A write comes before another, in the order of timestamps, whose writer has never heard of it."""
        return any(
            u.key == v.key
            and self.is_later(v.time, u.time)
            and u.value not in self.written(s.history, v.value).past
            for u in s.updates
            for v in s.updates
        )


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class TimestampStoreAgainstAll(Linearizable[State], TimestampStore):
    """Broken: held against every model; two clients may each miss what the other has written before it reads.

    This is how Lamport 1979 tells that a multiprocessor is not sequentially consistent.
    """


@frozen
class TimestampStoreOwnWritesOnly(TimestampStore):
    """Broken: an update waits for earlier ones of its own client, and not for what that client had read.

    Timestamps order the writes that have arrived; they do not tell that one is missing.
    """

    replicas: Size[Replica] = 3
    partitions: bool = False

    def dependencies(self, r: Replica, vector: Map[Replica, Count]) -> Map[Replica, Count]:
        return Map({q: vector[q] if q == r else 0 for q in vector})


@frozen
class TimestampStoreTies(TimestampStore):
    """Broken: two writes may have the same timestamp, and each replica keeps the one that came first.

    Lamport 1978 breaks ties by an order of the processes.
    """

    def is_later(self, time: Timestamp, than: Timestamp) -> bool:
        return time.clock > than.clock


@frozen
class TimestampStoreUnadjustedClocks(TimestampStore):
    """Broken: clocks are not set forward by what arrives, and a write loses against what its writer had read.

    Kyle Kingsbury, "The trouble with timestamps", 2013, on wall clocks that decide.
    """

    keys: Size[Key] = 1
    operations: int = 3

    def clock_after(self, clock: Clock, update: Update) -> Clock:
        return clock
