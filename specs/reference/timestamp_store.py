"""A store ordered by timestamps: every replica answers on its own, and the later write wins everywhere.

Replicas that accept writes during a partition apply them in different orders. They converge only if the result does
not depend on that order. So each write gets a timestamp from a Lamport clock, which is higher than every timestamp
that its replica has seen. A replica keeps the highest version of each key, and regularly sends its data to the
others.

If a replica has seen one write before it makes another, the second has the higher timestamp, so no write is
overwritten by its own cause. Concurrent writes are ordered arbitrarily, but in the same way at all replicas. One of
them is lost without notice. A replica sends all of its data in one message, so no write arrives without its causes,
and the store is causally consistent. It is not sequentially consistent: two clients can each write a key, and then
miss the other's write.

A client must stay with one replica. Messages may be lost, duplicated and reordered, and replicas keep their disks.
Equal timestamps are ordered by their values, where the paper uses the names of the processes. Left out: deleting
keys, and sending only what has changed.

Source: Leslie Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978, and Paul Johnson
and Robert Thomas, "The Maintenance of Duplicate Databases", RFC 677, 1975.
"""

from dataclasses import dataclass

from quorate import BaseNode, Causal, Durable, Goal, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer

Version = tuple[int, int]  # a timestamp, and the value
UNWRITTEN = (0, 0)


@dataclass(frozen=True)
class Get:
    key: str


@dataclass(frozen=True)
class Put:
    key: str
    value: int


@dataclass(frozen=True)
class Value:
    value: int


@dataclass(frozen=True)
class Gossip:
    clock: int
    data: dict[str, Version]


class Replica(BaseNode, replies=Value):
    clock: Durable[int] = 0
    data: Durable[dict[str, Version]] = {}

    def start(self) -> None:
        self.set_timer("gossip")

    @on_request
    def get(self, request: Get) -> None:
        """A read is answered from the replica's own copy."""
        self.reply(Value(self.data.get(request.key, UNWRITTEN)[1]))

    @on_request
    def put(self, request: Put) -> None:
        """IR1: a replica advances its clock for each write."""
        self.clock += 1
        self.data[request.key] = (self.clock, request.value)
        self.reply(Value(request.value))

    @on_timer
    def gossip(self) -> None:
        """IR2a: a message carries the sender's clock."""
        self.broadcast(Gossip(self.clock, dict(self.data)))
        self.set_timer("gossip")

    @on_message
    def advance_clock(self, m: Gossip) -> None:
        """IR2b: the receiver's clock catches up, so its next write is later than all that it has seen."""
        self.clock = max(self.clock, m.clock)

    @on_message
    def merge(self, m: Gossip) -> None:
        """The last writer wins: the one with the higher timestamp, whichever arrives last."""
        for key, version in m.data.items():
            self.data[key] = max(self.data.get(key, UNWRITTEN), version)


class Store:
    """What a reply must be: the result of the operations that precede it, in some order that respects their causes."""

    data: dict[str, int] = {}

    def apply(self, request: Get | Put) -> Value:
        if isinstance(request, Put):
            self.data[request.key] = request.value
        return Value(self.data.get(request.key, 0))


State = SystemState[Replica]


@frozen
class ReferenceTimestampStore(System[Replica]):
    """A causally consistent store whose replicas converge, because the later timestamp wins."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    strings: int = 1  # how many different keys clients use
    smallest_int: int = 1  # the values that they write
    largest_int: int = 2

    causal = Causal(Store)
    converges = Goal.converges(lambda replica: replica.data, connected=2)
    # Every replica answers a new request, even on its own.
    serves = Goal.answers(everywhere=True, connected=1)

    @always
    def the_latest_write_wins(self, before: State, after: State) -> bool:
        """All replicas go through the versions of a key in the same order, that of their timestamps."""
        return all(
            after.nodes[n].data.get(key, UNWRITTEN) >= version
            for n, replica in before.nodes.items()
            for key, version in replica.data.items()
        )
