"""A store ordered by vector clocks: every replica answers on its own, and none shows an effect before its cause.

If replicas apply writes as they arrive, a client can see an answer before the question. So each replica counts how
many writes of every replica it has applied. That vector is its clock, and a write carries the clock of its origin.
Another replica applies the write only if it is the next from that origin, and if the replica has everything else
that the origin had.

The vector names exactly the writes that may have caused this one. So a write waits for those and for no others, and
each replica has applied a set of writes that includes all their causes. Concurrent writes to one key may be applied
in either order, so replicas can disagree about it forever. Timestamps remove that disagreement.

A client must stay with one replica. Messages may be lost, duplicated and reordered, and replicas keep their disks.
The paper queues a write that arrives too early. Here it is dropped like a lost one: replicas exchange their clocks,
and send each other what is missing. Left out: discarding writes that every replica has, and changing the replicas.

Source: Mustaque Ahamad, Gil Neiger, James Burns, Prince Kohli and Phillip Hutto, "Causal Memory: Definitions,
Implementation, and Programming", 1995.
"""

from dataclasses import dataclass

from quorate import BaseNode, Causal, Durable, Goal, Map, NodeId, System, SystemState
from quorate import always, each, frozen, on_message, on_request, on_timer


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
class Update:
    origin: NodeId
    clock: Map[NodeId, int]
    write: Put

    def dot(self) -> tuple[NodeId, int]:
        """Its origin and its number there, which identify an update."""
        return self.origin, self.clock[self.origin]

    def is_counted_by(self, clock: Map[NodeId, int] | dict[NodeId, int]) -> bool:
        return self.clock[self.origin] <= clock[self.origin]


@dataclass(frozen=True)
class Digest:
    clock: Map[NodeId, int]


class Replica(BaseNode, replies=Value):
    clock: Durable[dict[NodeId, int]] = each(0)
    data: Durable[dict[str, int]] = {}
    log: Durable[list[Update]] = []  # the applied updates, causes first

    def start(self) -> None:
        self.set_timer("gossip")

    @on_request
    def get(self, request: Get) -> None:
        """A read is answered from the replica's own copy."""
        self.reply(Value(self.data.get(request.key, 0)))

    @on_request
    def put(self, request: Put) -> None:
        """A write depends on everything that its replica has applied."""
        update = Update(self.me, Map(self.clock).set(self.me, self.clock[self.me] + 1), request)
        self.apply(update)
        self.broadcast(update)
        self.reply(Value(request.value))

    @on_message
    def deliver(self, m: Update) -> None:
        """An update is applied if it is the next from its origin, and all its other causes are here."""
        if m.clock[m.origin] == self.clock[m.origin] + 1 and self.has_causes(m):
            self.apply(m)

    def has_causes(self, m: Update) -> bool:
        return all(m.clock[n] <= self.clock[n] for n in self.nodes if n != m.origin)

    def apply(self, update: Update) -> None:
        self.clock[update.origin] = update.clock[update.origin]
        self.data[update.write.key] = update.write.value
        self.log.append(update)

    @on_timer
    def gossip(self) -> None:
        """A replica tells the others what it has applied."""
        self.broadcast(Digest(Map(self.clock)))
        self.set_timer("gossip")

    @on_message
    def repair(self, m: Digest, peer: NodeId) -> None:
        """A replica sends a peer every update that it lacks, also those of an origin that has crashed."""
        if any(m.clock[n] < self.clock[n] for n in self.nodes):  # so an idle replica never reads its log
            for update in self.log:
                if not update.is_counted_by(m.clock):
                    self.send(peer, update)


class Store:
    """What a reply must be: the result of the operations that precede it, in some order that respects their causes."""

    data: dict[str, int] = {}

    def apply(self, request: Get | Put) -> Value:
        if isinstance(request, Put):
            self.data[request.key] = request.value
        return Value(self.data.get(request.key, 0))


State = SystemState[Replica]


@frozen
class ReferenceCausalStore(System[Replica]):
    """A causally consistent store, whose replicas delay a write until its causes have arrived."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    strings: int = 1  # how many different keys clients use
    smallest_int: int = 1  # the values that they write
    largest_int: int = 2

    causal = Causal(Store)
    # Connected replicas end up with the same updates, although their data may differ.
    delivers = Goal.converges(lambda replica: replica.clock, connected=2)
    # Every replica answers a new request, even on its own.
    serves = Goal.answers(everywhere=True, connected=1)

    @always
    def causal_delivery(self, w: State) -> bool:
        """A replica that has applied an update has also applied each of its causes."""
        return all(
            any(update.dot() == cause.dot() for update in a.log)
            for a in w.nodes.values()
            for effect in a.log
            for b in w.nodes.values()
            for cause in b.log
            if cause.is_counted_by(effect.clock)
        )

    @always
    def at_most_once(self, w: State) -> bool:
        """No replica applies an update twice."""
        return all(
            i == j or u.dot() != v.dot()
            for r in w.nodes.values()
            for i, u in enumerate(r.log)
            for j, v in enumerate(r.log)
        )

    @always
    def clocks_name_all_causes(self, w: State) -> bool:
        """The clock of a write counts every update that its origin had applied."""
        return all(
            cause.is_counted_by(update.clock)
            for n, r in w.nodes.items()
            for i, update in enumerate(r.log)
            for j, cause in enumerate(r.log)
            if update.origin == n and j < i
        )
