"""The proof of failover: why its promises hold.

A lemma is an auxiliary invariant: no promise of the protocol, but what must be known of a state to see that no step
leads out of the promises.  Every later primary is a backup of each earlier epoch, or its primary.  So it has stored a
log of that epoch before it went on, or that log is never committed.
"""

from __future__ import annotations

from abc import ABC, abstractmethod

from checker.lang import (
    frozen,
    lemma,
)
from checker.lang.model import Universe
from specs.availability.failover_world import (
    Append,
    Epoch,
    Local,
    Log,
    Replica,
    State,
    Stored,
)


@frozen
class FailoverLemmas(Universe, ABC):
    """Auxiliary invariants, and the words that they are said in; no model."""

    # -- words of the model --

    @abstractmethod
    def appends(self, s: State) -> frozenset[Append]:
        """What primaries have sent."""

    @abstractmethod
    def primary(self, s: State, epoch: Epoch) -> Replica:
        """The replica that was appointed for an epoch."""

    @abstractmethod
    def backups(self, s: State, epoch: Epoch) -> frozenset[Replica]:
        """The replicas that have to store what the primary of an epoch sends."""

    @abstractmethod
    def stored(self, s: State, m: Append) -> frozenset[Replica]:
        """The backups that have said that they have it."""

    @abstractmethod
    def is_committed(self, s: State, m: Append) -> bool:
        """Whether all backups have the log that their primary has sent."""

    @abstractmethod
    def begins_with(self, log: Log, first: Log) -> bool:
        """Whether one log is the beginning of another."""

    # -- why it is guaranteed --

    @lemma
    def configurations_only_lose_the_silent(self, s: State) -> bool:
        """A configuration has its primary, and fewer members than the earlier ones; a primary stays while it is a member."""
        # So every later primary is a backup of each earlier epoch, or its primary.
        return len(s.configurations) > 0 and all(
            later.primary in later.members
            and all(
                later.members < earlier.members
                and (earlier.primary == later.primary or earlier.primary not in later.members)
                for earlier in s.configurations[:place]
            )
            for place, later in enumerate(s.configurations)
        )

    @lemma
    def every_log_was_sent(self, s: State) -> bool:
        """A replica has the empty log of the beginning, or a log that was sent in its epoch."""
        # So replicas inherit what is known of messages.
        return all(
            local.log == () if local.epoch == 0 else Append(local.epoch, local.log) in s.sent
            for local in s.local.values()
        )

    @lemma
    def primaries_send_from_their_logs(self, s: State) -> bool:
        """What is sent has no write twice, and is in the log of its primary, unless that has reached a later epoch."""
        # So the next log of the epoch extends it.
        return all(
            m.epoch <= len(s.configurations)
            and len(frozenset(m.log)) == len(m.log)
            and self.has_reached(s.local[self.primary(s, m.epoch)], m)
            for m in self.appends(s)
        )

    def has_reached(self, local: Local, m: Append) -> bool:
        """Whether a replica has a log that was sent, or is in a later epoch."""
        return local.epoch > m.epoch or (local.epoch == m.epoch and self.begins_with(local.log, m.log))

    @lemma
    def the_logs_of_an_epoch_extend_each_other(self, s: State) -> bool:
        """Of two logs that were sent in an epoch, the longer begins with the shorter."""
        # An answer names only a length, also when the primary has gone on.
        return all(
            self.begins_with(a.log, b.log)
            for a in self.appends(s)
            for b in self.appends(s)
            if a.epoch == b.epoch and len(a.log) >= len(b.log)
        )

    @lemma
    def backups_keep_what_they_have_stored(self, s: State) -> bool:
        """An answer is to a log that was sent, and its backup has that log, or is in a later epoch."""
        # If the backup is appointed, it begins with that log.
        return all(
            any(
                m.epoch == answer.epoch
                and len(m.log) == answer.length
                and self.has_reached(s.local[answer.backup], m)
                for m in self.appends(s)
            )
            for answer in s.sent
            if isinstance(answer, Stored)
        )

    @lemma
    def later_logs_have_what_may_be_committed(self, s: State) -> bool:
        """A log of a later epoch has the beginning of an earlier log, unless a backup has fenced that off."""
        # What is fenced off is never committed, however long its primary goes on.
        return all(
            self.begins_with(later.log, m.log[:n]) or self.is_fenced_off(s, Append(m.epoch, m.log[:n]))
            for m in self.appends(s)
            for later in self.appends(s)
            for n in range(len(m.log) + 1)
            if later.epoch > m.epoch
        )

    def is_fenced_off(self, s: State, m: Append) -> bool:
        """Whether a backup has gone on to a later epoch without storing a log."""
        return any(s.local[r].epoch > m.epoch for r in self.backups(s, m.epoch) - self.stored(s, m))

    @lemma
    def what_is_acknowledged_was_committed(self, s: State) -> bool:
        """The acknowledged writes are the beginning of a log that was sent, and all its backups have stored them."""
        # So they are not fenced off, and all later logs have them.
        return s.acknowledged == () or any(
            self.begins_with(m.log, s.acknowledged) and self.is_committed(s, Append(m.epoch, s.acknowledged))
            for m in self.appends(s)
        )
