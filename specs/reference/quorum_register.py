"""A quorum register: a value that stays readable and writable while any minority of its replicas is down.

Copies of a value survive failures, but a client must not be able to tell that there are several. Here each value
has a tag that orders it, and every operation takes two phases. In the query phase, a replica asks a majority for
their tags. In the propagation phase, it stores a value at a majority: a write stores its own under a higher tag,
and a read stores the newest that it has found.

Any two majorities share a replica, so a query sees every operation that has completed. A read must write back
because it may have found a write that has reached only a minority. If it returned that value at once, a later read
could miss it.

The register needs at least two replicas, but no leader and no clock. Messages may be lost, duplicated and
reordered, and replicas keep their disks. Two writes with the same sequence number are ordered by their values,
where the paper uses the names of the writers. Left out: changing the replicas, and compare-and-swap, which needs
consensus.

Source: Hagit Attiya, Amotz Bar-Noy and Danny Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995,
with the several writers of Nancy Lynch and Alex Shvartsman, "Robust Emulation of Shared Memory Using Dynamic
Quorum-Acknowledged Broadcasts", 1997.
"""

from dataclasses import dataclass

from quorate import BaseNode, Durable, Goal, Linearizable, NodeId, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer

Tag = tuple[int, int]  # a sequence number, and the value


@dataclass(frozen=True)
class Read: ...


@dataclass(frozen=True)
class Write:
    value: int


@dataclass(frozen=True)
class Done:
    value: int


@dataclass(frozen=True)
class Query:
    operation: int


@dataclass(frozen=True)
class Answer:
    operation: int
    tag: Tag


@dataclass(frozen=True)
class Propagate:
    operation: int
    tag: Tag


@dataclass(frozen=True)
class Ack:
    operation: int


class Replica(BaseNode, replies=Done):
    tag: Durable[Tag] = (0, 0)
    operation: Durable[int] = 0  # numbers this replica's operations, so that it can ignore late answers
    request: Read | Write | None = None
    newest: Tag = (0, 0)  # the highest tag that the query has found
    chosen: Tag | None = None  # what the request propagates; None in its query phase
    heard: set[NodeId] = set()

    @on_request
    def begin(self, request: Read | Write) -> None:
        """A replica runs one operation at a time, and is itself a member of both quorums."""
        if self.request is None:
            self.operation += 1
            self.request, self.newest, self.heard = request, self.tag, {self.me}
            self.resend()

    @on_timer
    def resend(self) -> None:
        """A phase is repeated for the replicas that have not answered it."""
        self.set_timer("resend")
        if self.chosen is None:
            self.multicast(self.nodes - self.heard, Query(self.operation))
        else:
            self.multicast(self.nodes - self.heard, Propagate(self.operation, self.chosen))

    @on_message
    def query(self, m: Query, sender: NodeId) -> None:
        """A query changes nothing at the replica that answers it."""
        self.send(sender, Answer(m.operation, self.tag))

    @on_message
    def count_answer(self, m: Answer, sender: NodeId) -> None:
        """The query phase ends with the highest tag of a majority."""
        if self.request is not None and self.chosen is None and m.operation == self.operation:
            self.newest = max(self.newest, m.tag)
            self.heard.add(sender)
            if self.is_majority(self.heard):
                self.end_query(self.request)

    def end_query(self, request: Read | Write) -> None:
        """A write takes the next sequence number. A read writes back what it has found."""
        self.chosen = (self.newest[0] + 1, request.value) if isinstance(request, Write) else self.newest
        self.tag, self.newest, self.heard = max(self.tag, self.chosen), (0, 0), {self.me}
        self.resend()

    @on_message
    def store(self, m: Propagate, sender: NodeId) -> None:
        """A replica keeps the higher tag, and acknowledges in either case."""
        self.tag = max(self.tag, m.tag)
        self.send(sender, Ack(m.operation))

    @on_message
    def count_ack(self, m: Ack, sender: NodeId) -> None:
        """The operation is complete once a majority has its tag or a higher one."""
        if self.chosen is not None and m.operation == self.operation:
            self.heard.add(sender)
            if self.is_majority(self.heard):
                self.finish(Done(self.chosen[1]))

    def finish(self, reply: Done) -> None:
        self.reply(reply)
        self.request, self.chosen, self.heard = None, None, set()
        self.cancel_timer("resend")


class Register:
    """What clients must see: one copy of the value."""

    value: int = 0

    def apply(self, request: Read | Write) -> Done:
        if isinstance(request, Write):
            self.value = request.value
        return Done(self.value)


State = SystemState[Replica]


@frozen
class ReferenceQuorumRegister(System[Replica]):
    """A linearizable register on a majority of replicas, without a leader."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    smallest_int: int = 1  # the values that clients write
    largest_int: int = 2

    linearizable = Linearizable(Register)
    serves = Goal.answers(everywhere=True, all_accepted=True)

    @always
    def tags_only_grow(self, before: State, after: State) -> bool:
        """No replica goes back to an older value."""
        return all(after.nodes[n].tag >= replica.tag for n, replica in before.nodes.items())
