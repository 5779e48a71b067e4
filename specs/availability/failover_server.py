"""Failover, one node: a primary that tells its backups, and backups that replace it when it falls silent.

Sources: Brian Oki and Barbara Liskov, "Viewstamped Replication: A New Primary Copy Method to Support Highly-Available
Distributed Systems", PODC 1988; Wei Lin, Mao Yang, Lintao Zhang and Lidong Zhou, "PacificA: Replication in Log-Based
Distributed Storage Systems", Microsoft Research, 2008.

The idea, what it guarantees and the modelling decisions are in `specs.availability.failover_servers`, where nodes
meet a network.  Nothing here knows of other nodes but by their messages.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, ClassVar

from checker.lang import (
    Between,
    CancelTimer,
    Durable,
    NodeProtocol,
    Reply,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    Volatile,
    evolve,
    frozen,
)


class Node(Sort, label="n"):
    """Keeps a copy; any of them may be the primary."""


class Value(Sort, label="v"):
    """What clients keep."""


class Timer(Enum):
    """What a node can wait for."""

    HEARTBEAT = "heartbeat"  # the time between two signs of life of a primary
    SUSPICION = "suspicion"  # the longest silence that is taken for nothing


Epoch = Annotated[int, Between(0, "max_epoch")]
Number = Annotated[int, Between(0, "max_number")]


@frozen
class Copy:
    """The value after so many requests, as the primary of an epoch has it."""

    shown_as: ClassVar[str] = "{epoch}.{number} {value}"
    epoch: Epoch
    number: Number
    value: Value | None


# -- what clients ask -----------------------------------------------------------------------------


@frozen
class Keep:
    """Keep this, in place of what there was."""

    shown_as: ClassVar[str] = "keep {value}"
    value: Value


@frozen
class Read:
    """What is kept?"""

    shown_as: ClassVar[str] = "read"


Command = Keep | Read


# -- messages -------------------------------------------------------------------------------------


@frozen
class Call:
    """From a node that misses a peer, to all: join me in this epoch, and obey no older one."""

    shown_as: ClassVar[str] = "join epoch {epoch}"
    epoch: Epoch


@frozen
class Join:
    """The answer: I do, and this is my copy."""

    shown_as: ClassVar[str] = "joins epoch {epoch}, has {copy}"
    epoch: Epoch
    copy: Copy


@frozen
class Store:
    """From the primary, to all: this is the copy to keep.  Also a sign of life."""

    shown_as: ClassVar[str] = "store {copy}"
    copy: Copy


@frozen
class Stored:
    """The answer: I have it."""

    shown_as: ClassVar[str] = "has {epoch}.{number}"
    epoch: Epoch
    number: Number


Message = Call | Join | Store | Stored


# -- the protocol ---------------------------------------------------------------------------------


@frozen
class Local:
    """What a node holds."""

    epoch: Durable[Epoch]  # the epoch that it has joined: it obeys no older one
    copy: Durable[Copy]
    members: Volatile[
        frozenset[Node]
    ]  # who has joined the epoch that it has called; a majority makes it the primary
    stored: Volatile[frozenset[Node]]  # of a primary: who has its copy
    asked: Volatile[bool]  # of a primary: whether a client waits for its answer


Next = Step[Local, Node, Message, Timer, Copy]


@frozen
class FailoverServer(NodeProtocol[Node, Local, Message, Timer, Command, Copy]):
    """What one node does."""

    nodes: Size[Node] = 3
    values: Size[Value] = 1
    max_epoch: Annotated[int, Between(1, 99)] = 2
    max_number: Annotated[int, Between(1, 99)] = 2

    def boot(self, me: Node) -> Local:
        return self.backup(0, Copy(0, 0, None))

    def start(self, me: Node, local: Local) -> Next:
        return local, (SetTimer(Timer.SUSPICION),)

    def timeout(self, me: Node, local: Local, timer: Timer) -> Next:
        match timer:
            case Timer.SUSPICION:
                return self.call(me, local)
            case Timer.HEARTBEAT if self.is_stored(local):
                return self.tell(me, evolve(local, stored=frozenset({me})))
            case Timer.HEARTBEAT:
                return self.tell(me, local)

    def receive(self, me: Node, local: Local, sender: Node, message: Message) -> Next:
        match message:
            case Call():
                return self.on_call(local, sender, message)
            case Join():
                return self.on_join(me, local, sender, message)
            case Store():
                return self.on_store(local, sender, message)
            case Stored():
                return self.on_stored(local, sender, message)

    # the primary

    def request(self, me: Node, local: Local, command: Command) -> Next | None:
        """The primary takes one request at a time.  To read is to write what is there already."""
        if not self.is_primary(local) or local.asked:
            return None
        value = command.value if isinstance(command, Keep) else local.copy.value
        copy = Copy(local.epoch, local.copy.number + 1, value)
        return self.tell(me, evolve(local, copy=copy, stored=frozenset({me}), asked=True))

    def tell(self, me: Node, primary: Local) -> Next:
        """Send the copy to all, also to those who were left out, and again as long as somebody may lack it."""
        return primary, (*self.to_others(me, Store(primary.copy)), SetTimer(Timer.HEARTBEAT))

    def on_stored(self, local: Local, sender: Node, m: Stored) -> Next:
        """A node that answers is a member from then on.  Once all members have the copy, the client has its answer."""
        if not self.is_primary(local) or m.epoch != local.epoch:
            return local, ()
        has_it = frozenset({sender}) if m.number == local.copy.number else frozenset()
        counted = evolve(local, members=local.members | {sender}, stored=local.stored | has_it)
        if not self.is_stored(counted):
            return counted, ()
        reply = (Reply(local.copy),) if local.asked else ()
        return evolve(counted, asked=False), (*reply, SetTimer(Timer.SUSPICION))

    def is_primary(self, local: Local) -> bool:
        """Whether a majority has followed its call."""
        return 2 * len(local.members) > self.nodes

    def is_stored(self, local: Local) -> bool:
        """Whether all members have the copy."""
        return local.members <= local.stored

    # the backups

    def on_store(self, local: Local, sender: Node, m: Store) -> Next:
        """Keep what the primary says, unless one of a newer epoch has called."""
        if not self.obeys(local, m):
            return local, ()
        stored = self.backup(m.copy.epoch, self.later(local.copy, m.copy))
        return stored, (Send(sender, Stored(m.copy.epoch, m.copy.number)), *self.waits())

    def obeys(self, local: Local, m: Store) -> bool:
        """Whether a copy comes from no older epoch than the node has joined: this is the fence."""
        return m.copy.epoch >= local.epoch

    # the next epoch

    def call(self, me: Node, local: Local) -> Next:
        """A node that has missed a peer for too long calls all others into the next epoch."""
        caller = evolve(self.backup(local.epoch + 1, local.copy), members=frozenset({me}))
        return caller, (*self.to_others(me, Call(caller.epoch)), *self.waits())

    def on_call(self, local: Local, sender: Node, m: Call) -> Next:
        """Join an epoch that is newer than one's own: so nobody joins two callers of one epoch."""
        if m.epoch <= local.epoch:
            return local, ()
        return self.backup(m.epoch, local.copy), (Send(sender, Join(m.epoch, local.copy)), *self.waits())

    def on_join(self, me: Node, local: Local, sender: Node, m: Join) -> Next:
        """Once a majority has joined, begin as the primary, with the latest of their copies."""
        if len(local.members) == 0 or self.is_primary(local) or m.epoch != local.epoch:
            return local, ()
        caller = evolve(local, members=local.members | {sender}, copy=self.later(local.copy, m.copy))
        if not self.is_primary(caller):
            return caller, ()
        copy = evolve(caller.copy, epoch=caller.epoch)
        return self.tell(me, evolve(caller, copy=copy, stored=frozenset({me})))

    # helpers

    def backup(self, epoch: int, copy: Copy) -> Local:
        """A node that is no primary, and calls nobody."""
        return Local(epoch=epoch, copy=copy, members=frozenset(), stored=frozenset(), asked=False)

    def later(self, one: Copy, other: Copy) -> Copy:
        """The copy of the later epoch, or the later one of the same."""
        if other.epoch > one.epoch or (other.epoch == one.epoch and other.number > one.number):
            return other
        return one

    def waits(self) -> tuple[CancelTimer[Timer], SetTimer[Timer]]:
        """A node that is no primary gives no signs of life, and waits for them."""
        return CancelTimer(Timer.HEARTBEAT), SetTimer(Timer.SUSPICION)

    def to_others(self, me: Node, message: Message) -> tuple[Send[Node, Message], ...]:
        return tuple(Send(peer, message) for peer in self.every(Node) if peer != me)
