"""A counter on several replicas that only grows, and needs no coordination.

Source: Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski, "A comprehensive study of Convergent
and Commutative Replicated Data Types", INRIA RR-7506, 2011, section 3.1.2 (G-Counter).

Each replica counts its own increments in an entry of its own, and has for each other replica the highest
entry that it has heard of.  The value is the sum of the entries.  To merge two counters, take the higher one
of each entry.

Guaranteed, each with what it rests on:

- A replica's value is the number of increments that it has heard of, each counted once.  This rests on
  entries that only one replica raises, so that of two the higher one is the newer one.
- A value that was read is never followed by a lower one at the same replica.
- All replicas come to have the same value: see `state_based.py`, which has the network and the faults.

The first two rest on disks as well.  A replica that has lost its own entry counts anew what others have
counted.

A replica always answers, even if it can reach nobody.  Nothing here waits for anything.
"""

from __future__ import annotations

from typing import Annotated, ClassVar

from checker.lang import Between, Map, action, always, frozen, lemma
from specs.counters.state_based import Replica, Replicas, StateBased

Count = Annotated[int, Between(0, "updates")]
Entries = Map[Replica, Count]


@frozen
class Increment:
    """An increment: who has made it, and which of its own it is."""

    shown_as: ClassVar[str] = "increment {number} of {by}"
    by: Replica
    number: Annotated[int, Between(1, "updates")]


State = Replicas[Entries, Increment]


def higher(mine: Entries, theirs: Entries) -> Entries:
    """For each replica the higher of two entries."""
    return Map({r: max(mine[r], theirs[r]) for r in mine})


@frozen
class GrowOnlyCounter(StateBased[Entries, Increment]):
    """Replicas that count, each for itself, and tell each other."""

    def zero(self) -> Entries:
        """Nobody has counted."""
        return Map.fill(self.every(Replica), 0)

    @action
    def replica_increments(self, s: State, r: Replica) -> State | None:
        """Count one more."""
        if not self.may_update(s, r):
            return None
        increment = Increment(r, number=len(self.made_by(s, r)) + 1)
        return self.updated(s, r, increment, self.incremented(s.copies[r].payload, r))

    def incremented(self, entries: Entries, r: Replica) -> Entries:
        """A replica's own entry, and no other, goes up by one."""
        return entries.set(r, entries[r] + 1)

    def merged(self, mine: Entries, theirs: Entries) -> Entries:
        """For each replica the higher entry."""
        return higher(mine, theirs)

    def value(self, entries: Entries) -> int:
        """What a replica answers when it is asked for the value."""
        return sum(entries.values())

    # -- what is guaranteed --

    @always
    def counts_what_it_has_heard_of(self, s: State) -> bool:
        """A replica's value is the number of increments that it knows: none is lost, none counted twice."""
        return all(self.value(copy.payload) == len(copy.heard) for copy in s.copies.values())

    @always
    def never_goes_down(self, before: State, after: State) -> bool:
        """A value that was read is never followed by a lower one at the same replica."""
        return all(
            self.value(before.copies[r].payload) <= self.value(after.copies[r].payload) for r in before.copies
        )

    # -- why it is guaranteed --

    @lemma
    def entries_count_without_gaps(self, s: State) -> bool:
        """A copy has heard of the first increments of each replica, as many as its entry says."""
        # So the higher of two entries stands for all that either has heard of.
        return all(
            (one in copy.heard) == (one.number <= copy.payload[one.by])
            for copy in self.ever_held(s)
            for one in self.every(Increment)
        )

    @lemma
    def a_replica_knows_its_own_entry_best(self, s: State) -> bool:
        """What a replica holds is among what it has sent, and no copy has a higher entry for it."""
        # So its next increment gets the next number.  It rests on the disk of the replica.
        return all(s.copies[r] in s.sent[r] for r in s.copies) and all(
            copy.payload[r] <= s.copies[r].payload[r] for copy in self.ever_held(s) for r in s.copies
        )


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class GrowOnlyCounterAdds(GrowOnlyCounter):
    """Broken: what arrives is added, so that what arrives twice is counted twice.

    RR-7506, section 3.1.2: such a merge is not idempotent.
    """

    def merged(self, mine: Entries, theirs: Entries) -> Entries:
        return Map({r: mine[r] + theirs[r] for r in mine})


@frozen
class GrowOnlyCounterOneEntry(GrowOnlyCounter):
    """Broken: a single number takes the place of the entries, and of two increments at once one is lost.

    RR-7506, section 3.1.2: if two replicas both go from 0 to 1, the higher of the two is 1.
    """

    def incremented(self, entries: Entries, r: Replica) -> Entries:
        return entries.map(lambda entry: entry + 1)

    def value(self, entries: Entries) -> int:
        return max(entries.values())


@frozen
class GrowOnlyCounterForgets(GrowOnlyCounter):
    """Broken: a replica that has lost its entries counts from zero, hidden by what it had counted before.

    ScyllaDB's issue 2169, "Future counter updates may be lost after node crashes": what was counted last was
    sent to others, and was not on disk.  Such a replica must take a new name.
    """

    disks_lost: int = 1
