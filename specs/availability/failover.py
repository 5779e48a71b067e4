"""Failover: a primary with backups, and a service that appoints another primary when one falls silent.

Sources: Peter Alsberg and John Day, "A Principle for Resilient Sharing of Distributed Resources", ICSE 1976 (primary
and backups); Navin Budhiraja, Keith Marzullo, Fred Schneider and Sam Toueg, "The Primary-Backup Approach", in
"Distributed Systems", 1993 (what it promises); Wei Lin, Mao Yang, Lintao Zhang and Lidong Zhou, "PacificA:
Replication in Log-Based Distributed Storage Systems", Microsoft Research, 2008 (configurations, and leases for reads).

A service says who is the primary and who its backups are.  This is a configuration, and its number is its epoch.
Clients write to the primary.  It puts a write at the end of its log, sends the log to all backups, and acknowledges
the write once all of them have it.  When the service has not heard a replica for too long, it makes a new
configuration without it.  If that was the primary, any backup can take its place, since each has every acknowledged
write.  The new primary sends its log to the others under the new epoch, and from then on they obey no older one.

Guaranteed, each with what it rests on:

- No failure loses an acknowledged write.  This rests on epochs, and not on clocks.  A primary that was replaced
  may go on for as long as it likes: what its successor does not have, it cannot get acknowledged.
- At any time at most one replica answers reads, and it knows all that was acknowledged.  This rests on clocks: a
  primary answers for as long as its lease lasts, and the service gives up on nobody before that.
- The service resumes, and every write is acknowledged in the end.  This rests on one replica that does not fail, and
  on messages that arrive.

Modelling decisions.

- A replica that falls silent has crashed, or is paused, or is cut off: nobody can tell.  So there is no action for a
  crash.  A silent replica may go on, and what it sends may arrive; if it does nothing more, it has crashed.
- A silent replica stays so.  A replica that was left out would have to be admitted again, with a copy of the log, and
  that is not modelled.  So there are no more epochs than replicas.
- The service never fails: it is replicated itself, by consensus.  In each tick it hears everybody who is not silent,
  so that both count the same ticks of a lease.  What delays and drift do to leases is in `pessimistic-lock`.
- A primary has its lease from the service.  In PacificA it has one from each backup, which comes to the same: a backup that
  could replace it has to wait until the lease has ended.
- Messages are never removed, so that they may arrive late or never.  Each carries the whole log.
- A client tries again until its write is acknowledged.  A primary that has the write does not take it twice.

Its state is in `specs.availability.failover_world`, and why its promises hold in
`specs.availability.failover_lemmas`.
"""

from __future__ import annotations

from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Relaxed,
    Size,
    action,
    all_of,
    always,
    eventually,
    eventually_always,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    one_of,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)
from specs.availability.failover_lemmas import FailoverLemmas
from specs.availability.failover_world import (
    Append,
    Configuration,
    Epoch,
    Local,
    Log,
    Message,
    Replica,
    State,
    Stored,
    Ticks,
    Write,
)

__all__ = [
    "Append",
    "Configuration",
    "Epoch",
    "Failover",
    "FailoverAsynchronous",
    "FailoverHurries",
    "FailoverSketch",
    "FailoverWaitsForOne",
    "FailoverWithoutFencing",
    "Local",
    "Log",
    "Message",
    "Replica",
    "State",
    "Stored",
    "Ticks",
    "Write",
]


@frozen
class Failover(FailoverLemmas, Model[State]):
    """A log that is kept by a primary and its backups, some of which fall silent."""

    replicas: Size[Replica] = 3
    writes: Size[Write] = 2
    failures: Annotated[int, Between(0, 9), Relaxed(3, "every replica fails")] = 2
    lease: Annotated[int, Between(1, 3)] = 2
    patience: Annotated[int, Between(1, 3), Relaxed(1, "the service gives up before a lease has ended")] = 2

    @initial
    def begins(self, first: Replica) -> State:
        """The service has appointed the first primary."""
        return State(
            configurations=(Configuration(first, self.every(Replica)),),
            silent=frozenset(),
            missed=Map.fill(self.every(Replica), 0),
            local=Map.fill(self.every(Replica), Local(epoch=0, log=())),
            sent=frozenset(),
            acknowledged=(),
        )

    # -- the primary --

    @action
    def primary_takes_over(self, s: State, r: Replica, epoch: Epoch) -> State | None:
        """A replica learns, perhaps late, that it is the primary of a new epoch, and sends its log to its backups."""
        local = s.local[r]
        if not local.epoch < epoch <= len(s.configurations) or self.primary(s, epoch) != r:
            return None
        return self.sending(s, r, Local(epoch, local.log))

    @action
    def client_writes(self, s: State, r: Replica, w: Write) -> State | None:
        """A replica that takes itself for the primary appends a write to its log, and sends the log to its backups."""
        local = s.local[r]
        if not self.is_primary(s, r) or w in local.log:
            return None
        return self.sending(s, r, Local(local.epoch, (*local.log, w)))

    def sending(self, s: State, r: Replica, local: Local) -> State:
        """A primary has another log, or epoch, and says so."""
        return evolve(s, local=s.local.set(r, local), sent=s.sent | {Append(local.epoch, local.log)})

    def is_primary(self, s: State, r: Replica) -> bool:
        """Whether a replica takes itself for the primary."""
        return s.local[r].epoch > 0 and self.primary(s, s.local[r].epoch) == r

    def appends(self, s: State) -> frozenset[Append]:
        """What primaries have sent."""
        return frozenset(m for m in s.sent if isinstance(m, Append))

    @action
    def primary_acknowledges(self, s: State, m: Append = one_of(appends)) -> State | None:
        """The log that a primary has sent is committed, so it tells the clients, unless it obeys another by now.

        It only can where replicas obey older epochs, as in a broken variant.
        """
        if not self.is_primary(s, self.primary(s, m.epoch)) or not self.is_committed(s, m):
            return None
        if self.begins_with(s.acknowledged, m.log):
            return None
        return evolve(s, acknowledged=m.log)

    def is_committed(self, s: State, m: Append) -> bool:
        """Whether all backups have the log that their primary has sent."""
        return self.stored(s, m) == self.backups(s, m.epoch)

    def stored(self, s: State, m: Append) -> frozenset[Replica]:
        """The backups that have said that they have it."""
        answers = frozenset(a for a in s.sent if isinstance(a, Stored))
        return frozenset(a.backup for a in answers if a.epoch == m.epoch and a.length >= len(m.log))

    @action
    def client_reads(self, s: State, r: Replica) -> State | None:
        """A client learns from a replica of writes that nobody has acknowledged yet."""
        log = self.answer(s, r)
        if log is None or self.begins_with(s.acknowledged, log):
            return None
        return evolve(s, acknowledged=log)

    def answer(self, s: State, r: Replica) -> Log | None:
        """What a replica answers: as much of its log as it knows to be committed, if it is the primary with a lease.

        Before all backups have answered it, a new primary knows of nothing.
        """
        epoch, log = s.local[r].epoch, s.local[r].log
        if not self.is_primary(s, r) or not self.has_lease(s, r):
            return None
        known = [log[:n] for n in range(len(log) + 1) if self.is_committed(s, Append(epoch, log[:n]))]
        return known[-1] if known else None

    def has_lease(self, s: State, r: Replica) -> bool:
        """Whether the service has heard a replica not long ago."""
        return s.missed[r] < self.lease

    # -- the backups --

    @action
    def backup_stores(self, s: State, r: Replica, m: Append = one_of(appends)) -> State | None:
        """A backup takes over the log of a primary, unless it has as much of it, and answers."""
        local = s.local[r]
        if r not in self.backups(s, m.epoch) or not self.obeys(local, m):
            return None
        if m.epoch == local.epoch and len(m.log) <= len(local.log):
            return None
        return evolve(
            s,
            local=s.local.set(r, Local(m.epoch, m.log)),
            sent=s.sent | {Stored(m.epoch, r, len(m.log))},
        )

    def obeys(self, local: Local, m: Append) -> bool:
        """Whether a message is from no older epoch than a replica has reached: this is the fence."""
        return m.epoch >= local.epoch

    # -- the service --

    @action
    def service_leaves_out(self, s: State, gone: Replica, primary: Replica) -> State | None:
        """A new configuration without a replica that was silent for too long; the primary stays if it can."""
        last = s.configurations[-1]
        rest = last.members - {gone}
        if gone not in last.members or s.missed[gone] < self.patience:
            return None
        if primary not in rest or last.primary not in {gone, primary}:
            return None
        return evolve(s, configurations=(*s.configurations, Configuration(primary, rest)))

    def primary(self, s: State, epoch: Epoch) -> Replica:
        """The replica that was appointed for an epoch."""
        return s.configurations[epoch - 1].primary

    def backups(self, s: State, epoch: Epoch) -> frozenset[Replica]:
        """The replicas that have to store what the primary of an epoch sends."""
        return s.configurations[epoch - 1].members - {self.primary(s, epoch)}

    # -- time and failures --

    @action
    def time_passes(self, s: State) -> State | None:
        """A tick, in which the service hears from all but the silent."""
        return evolve(s, missed=s.missed.update({r: min(s.missed[r] + 1, self.patience) for r in s.silent}))

    @action(fault=True)
    def replica_falls_silent(self, s: State, r: Replica) -> State | None:
        """It crashes, pauses, or is cut off from the service."""
        if len(s.silent) == self.failures:
            return None
        return evolve(s, silent=s.silent | {r})

    # -- what is guaranteed --

    def begins_with(self, log: Log, first: Log) -> bool:
        """Whether one log is the beginning of another."""
        return log[: len(first)] == first

    @always
    def no_acknowledged_write_is_lost(self, s: State) -> bool:
        """The primary that the service appointed last has all acknowledged writes, in their order."""
        return self.begins_with(s.local[s.configurations[-1].primary].log, s.acknowledged)

    @always
    def what_is_acknowledged_stays(self, before: State, after: State) -> bool:
        """What clients newly learn extends what they knew, as if there were one replica, which never fails."""
        return self.begins_with(after.acknowledged, before.acknowledged)

    @always
    def one_log_in_each_epoch(self, s: State) -> bool:
        """Replicas in the same epoch have the same log, as far as they have it: they obey one primary."""
        return all(
            self.begins_with(s.local[a].log, s.local[b].log)
            or self.begins_with(s.local[b].log, s.local[a].log)
            for a in s.local
            for b in s.local
            if s.local[a].epoch == s.local[b].epoch
        )

    @always
    def no_write_is_kept_twice(self, s: State) -> bool:
        """However often a client tries, its write is in a log once."""
        return all(len(frozenset(local.log)) == len(local.log) for local in s.local.values())

    @always
    def one_answers_reads(self, s: State) -> bool:
        """At any time at most one replica answers reads."""
        return len([r for r in s.local if self.answer(s, r) is not None]) <= 1

    @always
    def reads_are_up_to_date(self, s: State) -> bool:
        """A replica that answers reads returns all acknowledged writes."""
        answers = [self.answer(s, r) for r in s.local]
        return all(log is None or self.begins_with(log, s.acknowledged) for log in answers)

    @always
    def nobody_is_replaced_for_nothing(self, before: State, after: State) -> bool:
        """A primary that is not silent stays the primary."""
        primary = before.configurations[-1].primary
        return primary in before.silent or after.configurations[-1].primary == primary

    @lemma
    def whoever_is_left_out_was_missed(self, s: State) -> bool:
        """Only the silent are missed, and those that are left out were missed for all the patience of the service."""
        # So a primary that was replaced has no lease.
        return all(
            (s.missed[r] == 0 or r in s.silent)
            and (r in s.configurations[-1].members or s.missed[r] == self.patience)
            for r in s.missed
        )

    # -- what happens in the end --

    @fairness
    def the_world_goes_on(self) -> Formula[State]:
        return all_of(self.the_silent_are_left_out(), self.replicas_work(), self.messages_arrive())

    def the_silent_are_left_out(self) -> Formula[State]:
        """Time goes on, and the service does not wait for the silent for ever."""
        return all_of(weakly_fair(self.time_passes), weakly_fair(self.service_leaves_out))

    def replicas_work(self) -> Formula[State]:
        """Replicas that are not silent do what they can, and clients write to them."""
        return all_of(
            weakly_fair(taken(self.primary_takes_over, where=self.is_heard)),
            weakly_fair(taken(self.client_writes, where=self.is_heard)),
            weakly_fair(
                taken(self.primary_acknowledges, where=lambda s, m: self.primary(s, m.epoch) not in s.silent)
            ),
        )

    def messages_arrive(self) -> Formula[State]:
        """What is sent to replicas that are not silent arrives."""
        return weakly_fair(taken(self.backup_stores, where=self.is_heard))

    def is_heard(self, s: State, r: Replica) -> bool:
        """Whether a replica is not silent."""
        return r not in s.silent

    @final
    def all_writes_are_acknowledged(self, s: State) -> bool:
        return len(s.acknowledged) == self.writes

    @temporal
    def every_write_is_acknowledged(self) -> Formula[State]:
        """Clients can write, whichever replica fails."""
        return eventually(lambda s: len(s.acknowledged) == self.writes)

    @temporal
    def the_service_resumes(self) -> Formula[State]:
        """From some time on somebody answers reads."""
        return eventually_always(lambda s: any(self.answer(s, r) is not None for r in s.local))

    # -- what can happen --

    @sometimes
    def an_old_primary_goes_on(self, s: State) -> bool:
        """A primary that was replaced has a write without which its successor has begun."""
        return any(
            self.is_primary(s, a) and self.is_primary(s, b) and s.local[a].log != () and s.local[b].log == ()
            for a in s.local
            for b in s.local
            if s.local[a].epoch < s.local[b].epoch
        )

    @sometimes
    def the_last_one_has_everything(self, s: State) -> bool:
        """All but one have failed one after the other, each a primary, and clients have written in between."""
        primaries = frozenset(c.primary for c in s.configurations)
        return primaries == self.every(Replica) and len(s.acknowledged) == self.writes

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Replica, ...]:
        return tuple(s.local)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """The log that a backup stores comes from its primary; time and the service are in no lane."""
        r: Any = arguments.get("r")
        m: Any = arguments.get("m")
        match action:
            case "primary_takes_over":
                return r, ("begins as the primary of epoch ", arguments["epoch"])
            case "client_writes":
                return r, ("adds ", arguments["w"])
            case "primary_acknowledges":
                return self.primary(after, m.epoch), ("acknowledges ", *self.named(m.log))
            case "client_reads":
                return r, ("answers a read with ", *self.named(after.acknowledged))
            case "backup_stores":
                return r, ("epoch ", m.epoch, ": ", *self.named(m.log)), self.primary(after, m.epoch)
            case "service_leaves_out":
                appointed = (
                    "the service appoints ",
                    arguments["primary"],
                    " for epoch ",
                    len(after.configurations),
                )
                return None, (*appointed, ", without ", arguments["gone"])
            case "replica_falls_silent":
                return r, "falls silent: the service hears it no more"
            case _:
                return None, "a tick"

    def named(self, log: Log) -> tuple[Any, ...]:
        """The writes in a log."""
        return tuple(part for w in log for part in (", ", w))[1:] or ("an empty log",)

    def lane_state(self, lane: Replica, s: State) -> tuple[object, ...]:
        """The role, the epoch and the log of a replica."""
        role = "primary" if self.is_primary(s, lane) else "backup"
        return role, f"epoch {s.local[lane].epoch}", s.local[lane].log


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class FailoverSketch(Failover):
    """Broken: the sketch of introductory texts: if the primary fails, a backup takes over.

    The sketch says nothing of when a write is acknowledged, of a primary that is only slow, and of who obeys whom.
    """

    def is_committed(self, s: State, m: Append) -> bool:
        return True

    def has_lease(self, s: State, r: Replica) -> bool:
        return True

    def obeys(self, local: Local, m: Append) -> bool:
        return True


@frozen
class FailoverAsynchronous(Failover):
    """Broken: the primary acknowledges a write before its backups have it, and a failover loses the write.

    It is the default of PostgreSQL and MySQL.  At GitHub in October 2018 the new primaries lacked the last seconds of
    writes of the old ones, and it took a day to mend that ("October 21 post-incident analysis").
    """

    def is_committed(self, s: State, m: Append) -> bool:
        return True


@frozen
class FailoverWaitsForOne(Failover):
    """Broken: the primary waits for one backup, and then the other one is promoted, which lacks the write.

    MySQL's semisynchronous replication waits for one by default; a failover must promote the most recent backup.
    """

    def is_committed(self, s: State, m: Append) -> bool:
        return len(self.stored(s, m)) >= min(1, len(self.backups(s, m.epoch)))


@frozen
class FailoverWithoutFencing(Failover):
    """Broken: replicas take the log of any primary, also of one that was replaced: split brain.

    PostgreSQL's documentation ("Failover") asks for a way to tell the old primary that it is one no longer, as
    otherwise data is lost.
    """

    def obeys(self, local: Local, m: Append) -> bool:
        return True


@frozen
class FailoverHurries(Failover):
    """Broken: the service appoints another primary while the old one has a lease, and answers with old data.

    Lin et al. 2008: a node that gives up on a primary waits for at least as long as the primary's lease.
    """

    patience: int = 1
