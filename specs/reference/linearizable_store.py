"""A store with one order of all operations: its replicas behave like a single copy (linearizability).

Replicas that start in the same state, and apply the same commands in the same order, stay equal. So a replica does
not execute a client's request at once. It submits the request to a sequencer, which gives it the next position in a
log. Every replica applies the log in order, and the one that was asked replies when it reaches the request.

A request gets its position after it begins and before it is answered. So if one request is answered before another
begins, it is earlier in the log, and the later one sees its effect. This holds only because reads go through the
log too. A replica that read its own copy might not have applied an acknowledged write yet, and the store would be
only sequentially consistent.

Messages may be lost, duplicated and reordered, and nodes keep their disks. The price is that no request is answered
without the sequencer. Replicate its log with Raft, Paxos or Zab to survive its failure. Left out: truncating the
log.

Source: Fred Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach", 1990. The model is
that of Maurice Herlihy and Jeannette Wing, "Linearizability: A Correctness Condition for Concurrent Objects", 1990.
"""

from dataclasses import dataclass

from quorate import Durable, Goal, Linearizable, NodeId, Role, System, SystemState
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
    request: Get | Put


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
    def submit(self, request: Get | Put) -> None:
        """Every request goes to the sequencer, a read too."""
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
        """A replica applies the entries in order, and answers its own request when it reaches that."""
        if m.position == self.applied:
            self.applied += 1
            request = m.command.request
            if isinstance(request, Put):
                self.data[request.key] = request.value
            if m.command == self.pending:
                self.reply(Value(self.data.get(request.key, 0)))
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
class ReferenceLinearizableStore(System[Sequencer | Replica]):
    """A linearizable store, whose replicas apply all reads and writes in one order."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    strings: int = 1  # how many different keys clients use
    smallest_int: int = 1  # the values that they write
    largest_int: int = 2

    linearizable = Linearizable(Store)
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
