"""A key-value store with read and write quorums, one replica: it stores copies and coordinates requests.

Sources: those of `specs.reference.quorum_register`; Nancy Lynch and Alex Shvartsman, "Robust Emulation of
Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts", FTCS 1997 (several writers).

Reads and writes both have two phases. The coordinator first asks a read quorum for its latest copy of the key.
Then it stores a copy on a write quorum: the one that it found for a read, and one with the next version for a
write. See `specs.fault_tolerance.quorum_replicas` for the guarantees and the modelling decisions.
"""

from enum import Enum
from typing import Annotated, ClassVar

from quorate import (
    Between,
    CancelTimer,
    Durable,
    NodeProtocol,
    Provided,
    Reply,
    SearchBound,
    Send,
    SetTimer,
    Size,
    Step,
    Volatile,
    evolve,
    frozen,
)

from specs.consistency.requests import Answer, Data, Get, Key, Number, Put, Replica


class Timer(Enum):
    """The timers of a replica."""

    RETRY = "retry"


@frozen
class Copy:
    """A value of a key. Concurrent writes may pick the same version, so the request id breaks ties."""

    shown_as: ClassVar[str] = "{key} = {value} @{version}.{writer}"
    key: Key
    value: Data
    version: Annotated[int, Between(1, "max_id")]
    writer: Number


@frozen
class Query:
    """Phase 1, from the coordinator: asks for the receiver's copy of a key."""

    id: Number
    key: Key


@frozen
class Report:
    """The reply to Query."""

    id: Number
    copy: Copy | None


@frozen
class Update:
    """Phase 2, from the coordinator: asks the receiver to store this copy, unless it has a later one."""

    id: Number
    copy: Copy


@frozen
class Updated:
    """The reply to Update."""

    id: Number


Message = Query | Report | Update | Updated
Command = Put[Number] | Get[Number]


@frozen
class Local:
    """The state of a replica."""

    copies: Durable[frozenset[Copy]]  # at most one for each key
    # as a coordinator
    pending: Volatile[Command | None] = None
    best: Volatile[Copy | None] = None  # in phase 1: the latest copy reported
    storing: Volatile[Copy | None] = None  # in phase 2: the copy to store
    heard: Volatile[frozenset[Replica]] = frozenset()  # the replicas that have replied in this phase


Next = Step[Local, Replica, Message, Timer, Answer[Number]]


@frozen
class QuorumReplica(NodeProtocol[Replica, Local, Message, Timer, Command, Answer[Number]]):
    """The protocol of one replica. It counts towards its own quorums, without messages."""

    replicas: Size[Replica] = 2
    keys: Size[Key] = 1
    values: Size[Data] = 1
    read_quorum: Annotated[int, Between(1, 9), Provided("read_quorum + write_quorum > replicas")] = 1
    write_quorum: Annotated[int, Between(1, 9), Provided("write_quorum <= replicas")] = 2
    max_id: Annotated[SearchBound[int], Between(1, 9)] = 2

    def boot(self, me: Replica) -> Local:
        return Local(copies=frozenset())

    def receive(self, me: Replica, local: Local, sender: Replica, message: Message) -> Next:
        command = local.pending
        match message:
            case Query():
                return local, (Send(sender, Report(message.id, self.find_copy(local, message.key))),)
            case Update():
                return self.store(local, message.copy), (Send(sender, Updated(message.id)),)
            case Report() if command is not None and command.id == message.id and local.storing is None:
                best = self.later(local.best, message.copy)
                return self.end_query(me, evolve(local, best=best, heard=local.heard | {sender}), command)
            case Updated() if command is not None and command.id == message.id and local.storing is not None:
                return self.end_update(evolve(local, heard=local.heard | {sender}), command, local.storing)
            case _:
                return local, ()  # a late reply

    # as a coordinator

    def request(self, me: Replica, local: Local, command: Command) -> Next | None:
        """Start phase 1, unless another request is in progress."""
        if local.pending is not None:
            return None
        best = self.find_copy(local, command.key)
        asking = evolve(local, pending=command, best=best, heard=frozenset({me}))
        if self.read_quorum == 1:
            return self.end_query(me, asking, command)
        return self.send_phase(asking)

    def timeout(self, me: Replica, local: Local, timer: Timer) -> Next:
        return self.send_phase(local)

    def send_phase(self, local: Local) -> Next:
        """Send the message of the current phase to the replicas that have not replied."""
        command = local.pending
        if command is None:
            return local, ()
        message = (
            Query(command.id, command.key) if local.storing is None else Update(command.id, local.storing)
        )
        sends = tuple(Send(peer, message) for peer in self.every(Replica) - local.heard)
        return local, (*sends, SetTimer(Timer.RETRY))

    def end_query(self, me: Replica, local: Local, command: Command) -> Next:
        """Once a read quorum has replied, write a new copy, or write back the one that was read."""
        if len(local.heard) < self.read_quorum:
            return local, ()
        copy = local.best
        if isinstance(command, Put):
            copy = Copy(command.key, command.value, 1 if copy is None else copy.version + 1, command.id)
        if copy is None:
            return self.finish(local, Answer(command.id, None))
        return self.start_update(me, local, command, copy)

    def start_update(self, me: Replica, local: Local, command: Command, copy: Copy) -> Next:
        """Store the copy here, and start phase 2."""
        storing = evolve(self.store(local, copy), best=None, storing=copy, heard=frozenset({me}))
        if self.write_quorum == 1:
            return self.end_update(storing, command, copy)
        return self.send_phase(storing)

    def end_update(self, local: Local, command: Command, copy: Copy) -> Next:
        """Reply once a write quorum has stored the copy."""
        if len(local.heard) < self.write_quorum:
            return local, ()
        return self.finish(local, Answer(command.id, copy.value))

    def finish(self, local: Local, answer: Answer[Number]) -> Next:
        """Reply, and forget the request."""
        return Local(copies=local.copies), (Reply(answer), CancelTimer(Timer.RETRY))

    # as a replica

    def find_copy(self, local: Local, key: Key) -> Copy | None:
        """The replica's copy of a key."""
        return next((copy for copy in local.copies if copy.key == key), None)

    def store(self, local: Local, copy: Copy) -> Local:
        """Replace the replica's copy of the key, if this one is later."""
        if self.later(self.find_copy(local, copy.key), copy) != copy:
            return local
        return evolve(local, copies=frozenset(old for old in local.copies if old.key != copy.key) | {copy})

    def later(self, one: Copy | None, other: Copy | None) -> Copy | None:
        """The later of two copies, by version and then by writer; None if both are None."""
        if one is None or other is None:
            return one or other
        return other if (other.version, other.writer) > (one.version, one.writer) else one
