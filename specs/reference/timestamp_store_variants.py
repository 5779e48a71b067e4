"""Mistakes in `reference-timestamp-store`. Each variant changes one thing."""

from quorate import Sequential, System, frozen

from specs.reference.timestamp_store import Gossip, ReferenceTimestampStore, Replica, Store


class ArrivalReplica(Replica):
    def merge(self, m: Gossip) -> None:
        for key, version in m.data.items():
            self.data[key] = version


@frozen
class ReferenceTimestampStoreLastArrivalWins(ReferenceTimestampStore, System[ArrivalReplica]):
    """Broken: the write that arrives last wins, so replicas do not agree on the order of two writes."""


class LocalClockReplica(Replica):
    def advance_clock(self, m: Gossip) -> None:
        pass


@frozen
class ReferenceTimestampStoreUsesLocalClocks(ReferenceTimestampStore, System[LocalClockReplica]):
    """Broken: a clock ignores messages, like a wall clock, so a write can get a lower timestamp than one that it replaces."""


@frozen
class ReferenceTimestampStoreClaimsSequential(ReferenceTimestampStore):
    """Broken: the store is taken for sequentially consistent, but two clients can each miss the other's write."""

    nodes: int = 2
    crashes: int = 0
    requests: int = 4
    strings: int = 2
    largest_int: int = 1

    sequential = Sequential(Store)
