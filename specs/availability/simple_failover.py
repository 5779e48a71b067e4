"""Primary-backup replication: a backup takes over from the primary, and epochs keep the old primary out.

Source: Wei Lin and others, "PacificA: Replication in Log-Based Distributed Storage Systems", 2008.

A reliable service appoints the primaries. It may remove any replica at any time, because it cannot tell a slow one from
a crashed one. A message stays in the state once it is sent, so it can arrive late, twice or never.
Left out: timeouts, reads and their leases, which `failover` has.
"""

from dataclasses import dataclass

from quorate import Model, Shared, Size, Sort, action, always, each, final, frozen, initial, one_of, sometimes


class Replica(Sort, label="r"): ...


class Write(Sort, label="w"): ...


@dataclass(frozen=True)
class Configuration:
    epoch: int
    primary: Replica
    backups: frozenset[Replica]


@dataclass(frozen=True)
class Append:
    """From the primary of an epoch to its backups: store this log."""

    epoch: int
    log: tuple[Write, ...]


class State(Shared):
    configurations: list[Configuration] = []  # at the service, one for each epoch
    epoch: dict[Replica, int] = each(-1)
    log: dict[Replica, tuple[Write, ...]] = each(())
    appends: set[Append] = set()
    replies: set[tuple[Replica, Append]] = set()
    acknowledged: set[Write] = set()  # to clients


@frozen
class SimpleFailover(Model[State]):
    """Failover on one page: no acknowledged write is lost."""

    replicas: Size[Replica] = 3
    writes: Size[Write] = 1

    @initial
    def start(self, s: State, primary: Replica) -> None:
        s.configurations.append(Configuration(0, primary, self.every(Replica) - {primary}))

    @action
    def service_removes(self, s: State, r: Replica, primary: Replica) -> None:
        """The service starts an epoch without a replica. If that was the primary, it promotes a backup."""
        last = s.configurations[-1]
        if (r == last.primary and primary in last.backups) or (r in last.backups and primary == last.primary):
            s.configurations.append(Configuration(last.epoch + 1, primary, last.backups - {r, primary}))

    @action
    def primary_takes_over(self, s: State, c: Configuration = one_of(State.configurations)) -> None:
        if c.epoch > s.epoch[c.primary]:
            s.epoch[c.primary] = c.epoch
            s.appends.add(Append(c.epoch, s.log[c.primary]))

    @action
    def primary_appends(self, s: State, r: Replica, write: Write) -> None:
        if self.acts_as_primary(s, r) and write not in s.log[r]:
            s.log[r] += (write,)
            s.appends.add(Append(s.epoch[r], s.log[r]))

    @action
    def backup_stores(self, s: State, r: Replica, m: Append = one_of(State.appends)) -> None:
        if r in s.configurations[m.epoch].backups and self.is_newer(s, r, m):
            s.epoch[r], s.log[r] = m.epoch, m.log
            s.replies.add((r, m))

    @action
    def primary_acknowledges(self, s: State, m: Append = one_of(State.appends)) -> None:
        if self.is_replicated(s, m):
            s.acknowledged |= set(m.log)

    def acts_as_primary(self, s: State, r: Replica) -> bool:
        return s.epoch[r] >= 0 and s.configurations[s.epoch[r]].primary == r

    def is_newer(self, s: State, r: Replica, m: Append) -> bool:
        """Fencing: a message from an earlier epoch is refused, however long its log."""
        return (m.epoch, len(m.log)) > (s.epoch[r], len(s.log[r]))

    def is_replicated(self, s: State, m: Append) -> bool:
        return all((r, m) in s.replies for r in s.configurations[m.epoch].backups)

    @always
    def durability(self, s: State) -> bool:
        """The latest primary has every acknowledged write."""
        return all(write in s.log[s.configurations[-1].primary] for write in s.acknowledged)

    @sometimes
    def acknowledged_without_failover(self, s: State) -> bool:
        return len(s.acknowledged) > 0 and len(s.configurations) == 1

    @sometimes
    def two_primaries(self, s: State) -> bool:
        return len([r for r in s.epoch if self.acts_as_primary(s, r)]) == 2

    @final
    def all_acknowledged(self, s: State) -> bool:
        return s.acknowledged == self.every(Write)


@frozen
class SimpleFailoverAsynchronous(SimpleFailover):
    """Broken: the primary acknowledges a write before the backups have stored it."""

    def is_replicated(self, s: State, m: Append) -> bool:
        return True


@frozen
class SimpleFailoverWithoutFencing(SimpleFailover):
    """Broken: a replica accepts the log of any other epoch, even from a primary that has been replaced."""

    def is_newer(self, s: State, r: Replica, m: Append) -> bool:
        return m.epoch != s.epoch[r] or len(m.log) > len(s.log[r])
