"""A versioned counter: every replica accepts additions on its own, also during a partition, and all replicas converge.

Replicas that share one number cannot merge it. If two of them hold 1, the right result may be 1 or 2. So the
counter has a shard for each replica, with the total of that replica's own additions and a version that counts them.
Only the owner changes a shard. The value of the counter is the sum of all shards.

Replicas send each other their shards, and keep the higher version of each. A shard has one writer, so a higher
version includes every lower one, and equal versions have equal totals. The merge is therefore commutative,
associative and idempotent: the order and the number of deliveries do not matter, and replicas that have seen the
same additions have the same value. The version is needed because a total can go down.

Messages may be lost, duplicated and reordered. A replica must keep its disk, or it would use a version twice. A
read may miss recent additions at other replicas, so the counter cannot enforce a limit such as "never below zero".
Left out: removing replicas, and sending only what has changed.

Source: the state-based counters of Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski, "A Comprehensive
Study of Convergent and Commutative Replicated Data Types", 2011. One version and one total take the place of their
two vectors.
"""

from dataclasses import dataclass

from quorate import BaseNode, Causal, Durable, Goal, Map, NodeId, System, SystemState
from quorate import always, each, frozen, on_message, on_request, on_timer


@dataclass(frozen=True)
class Add:
    amount: int  # 0 reads the counter


@dataclass(frozen=True)
class Count:
    value: int


@dataclass(frozen=True)
class Shard:
    version: int
    total: int


@dataclass(frozen=True)
class Gossip:
    shards: Map[NodeId, Shard]


class Replica(BaseNode, replies=Count):
    shards: Durable[dict[NodeId, Shard]] = each(Shard(0, 0))

    def start(self) -> None:
        self.set_timer("gossip")

    def value(self) -> int:
        return sum(self.shards[owner].total for owner in self.nodes)

    @on_request
    def add(self, request: Add) -> None:
        """A replica adds to its own shard, and answers without asking any other."""
        own = self.shards[self.me]
        self.shards[self.me] = Shard(own.version + 1, own.total + request.amount)
        self.reply(Count(self.value()))

    @on_timer
    def gossip(self) -> None:
        """A replica sends all shards, so an addition spreads even if its own replica has crashed since."""
        self.broadcast(Gossip(Map(self.shards)))
        self.set_timer("gossip")

    @on_message
    def merge(self, m: Gossip) -> None:
        """Of two copies of a shard, the one with the higher version wins."""
        for owner in self.nodes:
            if m.shards[owner].version > self.shards[owner].version:
                self.shards[owner] = m.shards[owner]


class Counter:
    """What a reply must be: the sum of the additions that precede it."""

    value: int = 0

    def apply(self, request: Add) -> Count:
        self.value += request.amount
        return Count(self.value)


State = SystemState[Replica]


@frozen
class ReferenceVersionedCounter(System[Replica]):
    """A plus-minus counter that every replica updates on its own, and whose replicas converge."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    smallest_int: int = -1  # the amounts that clients send
    largest_int: int = 1

    causal = Causal(Counter)
    converges = Goal.converges(lambda replica: replica.shards, connected=2)
    # Every replica answers a new request, even on its own.
    serves = Goal.answers(everywhere=True, connected=1)

    @always
    def strong_convergence(self, w: State) -> bool:
        """Replicas that have seen the same additions of an owner have the same total for it."""
        return all(
            a.shards[n].total == b.shards[n].total
            for a in w.nodes.values()
            for b in w.nodes.values()
            for n in w.nodes
            if a.shards[n].version == b.shards[n].version
        )

    @always
    def no_addition_is_forgotten(self, before: State, after: State) -> bool:
        """No replica goes back to an older version of a shard."""
        return all(
            after.nodes[n].shards[owner].version >= shard.version
            for n, replica in before.nodes.items()
            for owner, shard in replica.shards.items()
        )
