"""A sequentially consistent store: all writes have one order, and each replica answers reads on its own.

Most requests are reads, and it is expensive to order each one. Here only writes go to a sequencer, which gives each
the next position in a log. Every replica applies the log in order, and the one that was asked acknowledges a write
when it has applied it. A read is answered at once from the replica's own copy.

Every copy is the result of a prefix of the log. So each read can be placed just after that prefix, and all
operations then have one order that explains every reply. That order keeps each client's own, because its replica
never goes back, and has applied the client's writes. It does not keep real time: a read may miss a write that
another replica has acknowledged. So the store is not linearizable.

A client must stay with one replica. Messages may be lost, duplicated and reordered, and nodes keep their disks.
Reads go on while the sequencer is down, but writes wait. Left out: replicating the sequencer, and truncating the
log.

Source: the algorithm with fast reads of Hagit Attiya and Jennifer Welch, "Sequential Consistency versus
Linearizability", 1994. The model is that of Leslie Lamport, "How to Make a Multiprocessor Computer That Correctly
Executes Multiprocess Programs", 1979.
"""

from dataclasses import dataclass

from quorate import Durable, Goal, NodeId, Role, Sequential, System, SystemState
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
class Command:
    origin: NodeId
    number: int  # counts the commands of its origin
    request: Put


@dataclass(frozen=True)
class Entry:
    position: int
    command: Command


@dataclass(frozen=True)
class Fetch:
    position: int


class Sequencer(Role, count=1):
    log: Durable[list[Entry]] = []
    ordered: Durable[dict[NodeId, int]] = each(0)  # the number of each replica's latest command in the log

    @on_message
    def order(self, m: Command) -> None:
        """A command gets the next position, once, however often it arrives."""
        if m.number > self.ordered[m.origin]:
            self.ordered[m.origin] = m.number
            self.log.append(Entry(len(self.log), m))
            self.multicast(self.all(Replica), self.log[-1])

    @on_message
    def resend(self, m: Fetch, replica: NodeId) -> None:
        """A replica that is behind gets the entry that it needs next."""
        if m.position < len(self.log):
            self.send(replica, self.log[m.position])


class Replica(Role, replies=Value):
    data: Durable[dict[str, int]] = {}
    applied: Durable[int] = 0
    submitted: Durable[int] = 0
    pending: Command | None = None

    def start(self) -> None:
        self.set_timer("sync")

    @on_request
    def get(self, request: Get) -> None:
        """A read is local. It must not overtake the client's own write."""
        if self.pending is None:
            self.reply(Value(self.data.get(request.key, 0)))

    @on_request
    def put(self, request: Put) -> None:
        """A write goes to the sequencer, and changes nothing here yet."""
        if self.pending is None:
            self.submitted += 1
            self.pending = Command(self.me, self.submitted, request)
            self.multicast(self.all(Sequencer), self.pending)

    @on_timer
    def sync(self) -> None:
        """A replica repeats its command, and asks for the next entry, in case either was lost."""
        if self.pending is not None:
            self.multicast(self.all(Sequencer), self.pending)
        self.multicast(self.all(Sequencer), Fetch(self.applied))
        self.set_timer("sync")

    @on_message
    def apply(self, m: Entry) -> None:
        """A replica applies the entries in order, and acknowledges its own write when it reaches that."""
        if m.position == self.applied:
            self.applied += 1
            self.data[m.command.request.key] = m.command.request.value
            if m.command == self.pending:
                self.reply(Value(m.command.request.value))
                self.pending = None
            self.multicast(self.all(Sequencer), Fetch(self.applied))


class Store:
    """What clients must see: one copy of the data."""

    data: dict[str, int] = {}

    def apply(self, request: Get | Put) -> Value:
        if isinstance(request, Put):
            self.data[request.key] = request.value
        return Value(self.data.get(request.key, 0))


State = SystemState[Sequencer | Replica]


@frozen
class ReferenceSequentialStore(System[Sequencer | Replica]):
    """A sequentially consistent store, with one order of writes and local reads."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    strings: int = 1  # how many different keys clients use
    smallest_int: int = 1  # the values that they write
    largest_int: int = 2

    sequential = Sequential(Store)
    converges = Goal.converges(lambda node: node.applied if isinstance(node, Replica) else len(node.log))
    serves = Goal.answers(connected="all", all_accepted=True)

    @always
    def replicas_agree(self, w: State) -> bool:
        """Replicas that have applied the same number of entries have the same data."""
        return all(
            a.data == b.data
            for a in w.nodes.values()
            for b in w.nodes.values()
            if isinstance(a, Replica) and isinstance(b, Replica) and a.applied == b.applied
        )

    @always
    def commands_are_ordered_once(self, w: State) -> bool:
        """No command has two positions in the log."""
        return all(
            i == j or (a.command.origin, a.command.number) != (b.command.origin, b.command.number)
            for s in w.nodes.values()
            if isinstance(s, Sequencer)
            for i, a in enumerate(s.log)
            for j, b in enumerate(s.log)
        )

    @always
    def applied_entries_are_kept(self, w: State) -> bool:
        """The sequencer never loses an entry that a replica has applied."""
        return all(
            r.applied <= len(s.log)
            for s in w.nodes.values()
            for r in w.nodes.values()
            if isinstance(s, Sequencer) and isinstance(r, Replica)
        )
