# ruff: noqa: RUF012 (`Shared` copies its defaults)
"""Kafka's log truncation: by high watermark, by leader epoch (KIP-101), and by common epoch (KIP-279).

One partition. All replicas stay in the in-sync replica set (ISR), and learn of an election at once.
The sources are https://github.com/apache/kafka/pull/2808 and https://github.com/apache/kafka/pull/4882.
"""

from typing import NamedTuple

from quorate import Model, Shared, Size, Sort, action, always, each, final, frozen, sometimes


class Broker(Sort):
    """The identity of a broker."""


class Record(NamedTuple):
    """A message, with the leader epoch in which it was appended."""

    epoch: int
    value: int


class Replica(Shared):
    """A broker's copy of the partition. It knows that the first `high_watermark` records are committed."""

    log: list[Record] = []
    high_watermark: int = 0
    truncating: bool = False


class State(Shared):
    """The replicas, the controller's latest decision, and the leader's view of its followers."""

    replicas: dict[Broker, Replica] = each(Replica())
    leader: Broker | None = None
    epoch: int = 0
    fetch_offsets: dict[Broker, int] = each(0)
    produced: int = 0


def end_offset(log: list[Record], epoch: int) -> int:
    """Return the offset of the first record of a later epoch, or the end of the log."""
    return sum(1 for record in log if record.epoch <= epoch)


def last_epoch(log: list[Record]) -> int:
    """Return the epoch of the last record, or 0 for an empty log."""
    return log[-1].epoch if log else 0


@frozen
class HighWatermark(Model[State]):
    """A follower truncates its log to its own high watermark, which lags behind the leader's."""

    brokers: Size[Broker] = 2
    elections: int = 2
    records: int = 2

    def truncation(self, follower: Replica, leader: Replica) -> tuple[int, bool]:
        """Return the offset to truncate to, and whether the follower needs another round."""
        return follower.high_watermark, False

    @action
    def controller_elects(self, s: State, b: Broker) -> None:
        """Any member of the ISR can become the leader. It keeps its whole log."""
        if s.epoch < self.elections and b != s.leader:
            s.leader = b
            s.epoch += 1
            for other in self.every(Broker):
                s.replicas[other].truncating = other != b
                s.fetch_offsets[other] = 0

    @action
    def leader_appends(self, s: State, b: Broker) -> None:
        """A producer's record arrives."""
        if b == s.leader and s.produced < self.records:
            s.produced += 1
            s.replicas[b].log.append(Record(s.epoch, s.produced))

    @action
    def follower_truncates(self, s: State, b: Broker) -> None:
        """After an election or a restart, a follower truncates before it fetches."""
        follower = s.replicas[b]
        if s.leader is not None and follower.truncating:
            offset, follower.truncating = self.truncation(follower, s.replicas[s.leader])
            follower.log = follower.log[:offset]

    @action
    def follower_fetches(self, s: State, b: Broker) -> None:
        """A fetch request acknowledges the follower's log, which can advance the leader's high watermark."""
        if s.leader is not None and b != s.leader and not s.replicas[b].truncating:
            leader = s.replicas[s.leader]
            s.fetch_offsets[b] = len(s.replicas[b].log)
            replicated = min(s.fetch_offsets[f] for f in self.every(Broker) if f != s.leader)
            leader.high_watermark = max(leader.high_watermark, replicated)

    @action
    def follower_receives(self, s: State, b: Broker) -> None:
        """A fetch response carries the next record, if there is one, and the high watermark."""
        follower = s.replicas[b]
        if s.leader is not None and b != s.leader and not follower.truncating:
            leader = s.replicas[s.leader]
            if len(follower.log) < len(leader.log):
                follower.log.append(leader.log[len(follower.log)])
            follower.high_watermark = min(leader.high_watermark, len(follower.log))

    @action(fault=True)
    def follower_restarts(self, s: State, b: Broker) -> None:
        """The log and the high watermark are durable."""
        if s.leader is not None and b != s.leader:
            s.replicas[b].truncating = True

    @always
    def leader_completeness(self, s: State) -> bool:
        """The leader has every committed record."""
        return s.leader is None or all(
            s.replicas[s.leader].log[: r.high_watermark] == r.log[: r.high_watermark]
            for r in s.replicas.values()
        )

    @sometimes
    def all_records_committed(self, s: State) -> bool:
        """Every replica can learn that every record is committed."""
        return all(r.high_watermark == self.records for r in s.replicas.values())

    @final
    def budgets_exhausted(self, s: State) -> bool:
        """The system may stop after the last election and the last record."""
        return s.epoch == self.elections and s.produced == self.records


@frozen
class Kip101(HighWatermark):
    """A follower truncates to the offset at which its last epoch ends in the leader's log."""

    def truncation(self, follower: Replica, leader: Replica) -> tuple[int, bool]:
        """The leader's reply to OffsetForLeaderEpoch is only an offset."""
        return end_offset(leader.log, last_epoch(follower.log)), False


@frozen
class Kip279(Kip101):
    """A follower truncates to the end of the largest epoch that both logs have."""

    def truncation(self, follower: Replica, leader: Replica) -> tuple[int, bool]:
        """The reply also names the leader's largest epoch up to the requested one."""
        leader_offset = end_offset(leader.log, last_epoch(follower.log))
        epoch = last_epoch(leader.log[:leader_offset])
        offset = end_offset(follower.log, epoch)
        if last_epoch(follower.log[:offset]) != epoch:
            return offset, True  # the follower lacks that epoch, and requests an earlier one
        return min(offset, leader_offset), False
