"""A pessimistic lock with leases and fencing: clients take turns, and one that crashes blocks no other.

A lock whose holder crashes would stay locked forever, so the lock server grants it only for a time: a lease. The
client starts its timer before it asks, and the server starts a longer one when it grants. So the client gives up
first, however long the grant was on its way, and two clients never hold the lock at the same time.

That is not yet enough. A holder's write can be delayed until its lease is over and the next holder is at work. So
each grant has a fencing token, which is higher than all earlier ones. The storage remembers the highest token with
which it was read, and refuses a write with a lower one. Once the next holder has read the value, no earlier holder
can change it.

Exclusion assumes that clocks drift apart by less than the margin. Fencing assumes nothing about time. Messages may
be lost, duplicated and reordered, and nodes keep their disks. Left out: renewing a lease, a queue of waiting
clients, and replicating the lock server.

Source: Cary Gray and David Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache
Consistency", 1989. The tokens are the sequencers of Mike Burrows, "The Chubby Lock Service for Loosely-Coupled
Distributed Systems", 2006.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Constant, Durable, Goal, NodeId, RequestId, Role, System, SystemState
from quorate import always, final, frozen, on_message, on_request, on_timer, sometimes

# Bounds limit a search. Running nodes go beyond them.
Attempt = Annotated[int, Between(0, "max_attempt")]
Token = Annotated[int, Between(0, "max_token")]
Id = RequestId[Annotated[int, Between(0, 0)]]


@dataclass(frozen=True)
class Increment:
    id: Id


@dataclass(frozen=True)
class Incremented:
    id: Id
    token: Token
    value: int


@dataclass(frozen=True)
class Unknown:
    id: Id


@dataclass(frozen=True)
class Acquire:
    attempt: Attempt


@dataclass(frozen=True)
class Grant:
    attempt: Attempt
    token: Token


@dataclass(frozen=True)
class Release:
    token: Token


@dataclass(frozen=True)
class Read:
    token: Token


@dataclass(frozen=True)
class Value:
    token: Token
    value: int


@dataclass(frozen=True)
class Write:
    token: Token
    value: int


@dataclass(frozen=True)
class Written:
    token: Token
    value: int


class LockServer(Role, count=1):
    lease: Constant[int] = 2
    margin: Constant[int] = 2
    token: Durable[Token] = 0
    is_locked: Durable[bool] = False

    def start(self) -> None:
        """A crash stops the timer, so a server that restarts waits for a whole lease."""
        if self.is_locked:
            self.set_timer("unlock", self.lease + self.margin)

    @on_message
    def grant(self, m: Acquire, client: NodeId) -> None:
        """A free lock is granted with a new token."""
        if not self.is_locked:
            self.token, self.is_locked = self.token + 1, True
            self.set_timer("unlock", self.lease + self.margin)
            self.send(client, Grant(m.attempt, self.token))

    @on_message
    def release(self, m: Release) -> None:
        """A late release must not free the next holder's lock."""
        if m.token == self.token:
            self.unlock()

    @on_timer
    def unlock(self) -> None:
        """The lease is over for the server, and so for the client too."""
        self.is_locked = False
        self.cancel_timer("unlock")


class Storage(Role, count=1):
    value: Durable[int] = 0
    fence: Durable[Token] = 0  # the highest token of any read

    @on_message
    def read(self, m: Read, client: NodeId) -> None:
        """A read raises the fence, so that no earlier holder can change what was read."""
        self.fence = max(self.fence, m.token)
        self.send(client, Value(m.token, self.value))

    @on_message
    def write(self, m: Write, client: NodeId) -> None:
        """A write is refused if a later holder has been here."""
        if m.token >= self.fence:
            self.value = m.value
            self.send(client, Written(m.token, m.value))


class Client(Role, replies=Incremented | Unknown):
    lease: Constant[int] = 2
    attempt: Durable[Attempt] = 0
    pending: Increment | None = None
    token: Token | None = None  # set while the client holds the lock
    has_written: bool = False

    @on_request
    def increment(self, request: Increment) -> None:
        """An increment is a read and a write under the lock."""
        if self.pending is None:
            self.pending = request
            self.acquire()

    def acquire(self) -> None:
        """The client's lease runs from the moment at which it asks."""
        self.attempt, self.token = self.attempt + 1, None
        self.set_timer("expire", self.lease)
        self.multicast(self.all(LockServer), Acquire(self.attempt))

    @on_message
    def enter(self, m: Grant) -> None:
        """A grant for an earlier attempt may have expired already."""
        if self.pending is not None and self.token is None and m.attempt == self.attempt:
            self.token = m.token
            self.multicast(self.all(Storage), Read(m.token))

    @on_message
    def update(self, m: Value) -> None:
        """The critical section: the holder writes a value that depends on what it has read."""
        if m.token == self.token and not self.has_written:
            self.has_written = True
            self.multicast(self.all(Storage), Write(m.token, m.value + 1))

    @on_message
    def leave(self, m: Written) -> None:
        """The holder releases the lock once its write is stored."""
        if self.pending is not None and m.token == self.token:
            self.multicast(self.all(LockServer), Release(m.token))
            self.finish(Incremented(self.pending.id, m.token, m.value))

    @on_timer
    def expire(self) -> None:
        """A client whose lease is over tries again, unless it has sent a write, which may still take effect."""
        if self.pending is not None and self.has_written:
            self.finish(Unknown(self.pending.id))
        else:
            self.acquire()

    def finish(self, reply: Incremented | Unknown) -> None:
        self.reply(reply)
        self.pending, self.token, self.has_written = None, None, False
        self.cancel_timer("expire")


Node = LockServer | Storage | Client
State = SystemState[Node]


@frozen
class ReferencePessimisticLock(System[Node]):
    """A mutex with leases and fencing tokens, under which two clients increment a stored value."""

    nodes: int = 4
    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    drift: int = 1
    max_attempt: int = 2
    max_token: int = 2

    # With all nodes connected, a new increment succeeds.
    serves = Goal.answers(where=lambda reply: isinstance(reply, Incremented), connected="all")

    @always
    def mutual_exclusion(self, w: State) -> bool:
        """At no moment do two clients hold the lock."""
        holders = {
            n for n, client in w.nodes.items() if isinstance(client, Client) and client.token is not None
        }
        return len(holders) <= 1

    @always
    def no_lost_update(self, w: State) -> bool:
        """A later holder's increment builds on that of every earlier holder."""
        return all(
            a.value < b.value
            for a in w.replies
            for b in w.replies
            if isinstance(a, Incremented) and isinstance(b, Incremented) and a.token < b.token
        )

    @always
    def increments_are_kept(self, w: State) -> bool:
        """No late write takes the stored value below an acknowledged one."""
        return all(
            reply.value <= storage.value
            for reply in w.replies
            for storage in w.nodes.values()
            if isinstance(reply, Incremented) and isinstance(storage, Storage)
        )

    def highest_token(self, node: Node) -> int:
        return node.token if isinstance(node, LockServer) else node.fence if isinstance(node, Storage) else 0

    @always
    def tokens_only_grow(self, before: State, after: State) -> bool:
        """Neither the lock server nor the storage forgets a token."""
        return all(
            self.highest_token(after.nodes[n]) >= self.highest_token(node) for n, node in before.nodes.items()
        )

    @final
    def nobody_waits(self, w: State) -> bool:
        return all(client.pending is None for client in w.nodes.values() if isinstance(client, Client))

    @sometimes
    def two_increments_succeed(self, w: State) -> bool:
        return any(isinstance(reply, Incremented) and reply.value == 2 for reply in w.replies)
