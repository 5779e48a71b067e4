"""A store ordered by timestamps, one replica: Lamport clocks, causal delivery and anti-entropy.

Sources: Leslie Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978 (the
clocks and the order); Robert Thomas, "A Majority Consensus Approach to Concurrency Control for Multiple Copy
Databases", TODS 4(2), 1979 (the last writer wins); Ahmed Bouajjani, Constantin Enea, Rachid Guerraoui and Jad
Hamza, "On Verifying Causal Consistency", POPL 2017 (causal convergence).

A replica answers every request at once. It gives a write the next time of its Lamport clock, and sends it to
the others with its version vector. They apply it only after its causes. A read returns the write with the
highest timestamp. See `specs.consistency.timestamp_replicas` for the guarantees and the modelling decisions.
"""

from enum import Enum
from typing import Annotated, ClassVar

from quorate import (
    Between,
    Durable,
    Map,
    MaxLen,
    NodeProtocol,
    Reply,
    SearchBound,
    Send,
    SetTimer,
    Size,
    Step,
    evolve,
    frozen,
)

from specs.consistency.requests import Answer, Data, Get, Key, Number, Put, Replica


class Timer(Enum):
    """The timers of a replica."""

    GOSSIP = "gossip"


Count = Annotated[int, Between(0, "max_id")]
Vector = Map[Replica, Count]


@frozen
class Update:
    """A write. Its timestamp is the clock, with the request id to break ties."""

    shown_as: ClassVar[str] = "{write} at time {clock}"
    write: Put[Number]
    clock: Count
    by: Replica
    causes: Vector  # how many writes of each replica its own replica had applied before


@frozen
class Progress:
    """The sender's version vector, which asks for the writes that it lacks."""

    shown_as: ClassVar[str] = "has {vector}"
    vector: Vector


Message = Update | Progress
Command = Put[Number] | Get[Number]


@frozen
class Local:
    """The state of a replica, all of it durable."""

    clock: Durable[Count]
    vector: Durable[Vector]  # how many writes of each replica it has applied
    log: Durable[Annotated[tuple[Update, ...], MaxLen("max_id")]]  # those writes, causes first


Next = Step[Local, Replica, Message, Timer, Answer[Number]]


@frozen
class TimestampReplica(NodeProtocol[Replica, Local, Message, Timer, Command, Answer[Number]]):
    """The protocol of one replica."""

    replicas: Size[Replica] = 2
    keys: Size[Key] = 1
    values: Size[Data] = 2
    max_id: Annotated[SearchBound[int], Between(1, 9)] = 2
    batch: Annotated[int, Between(1, 99)] = 1

    def boot(self, me: Replica) -> Local:
        return Local(clock=0, vector=Map.fill(self.every(Replica), 0), log=())

    def start(self, me: Replica, local: Local) -> Next:
        return local, (SetTimer(Timer.GOSSIP),)

    def request(self, me: Replica, local: Local, command: Command) -> Next | None:
        """Answer at once. A write gets the next time (Lamport 1978, IR1), and is sent to all others."""
        if isinstance(command, Get):
            return local, (Reply(Answer(command.id, self.read(local, command.key))),)
        update = Update(command, local.clock + 1, me, local.vector)
        return self.apply(local, update), (
            Reply(Answer(command.id, command.value)),
            *self.to_others(me, update),
        )

    def timeout(self, me: Replica, local: Local, timer: Timer) -> Next:
        """Ask all others for missing writes, and set the timer again."""
        return local, (*self.to_others(me, Progress(local.vector)), SetTimer(Timer.GOSSIP))

    def receive(self, me: Replica, local: Local, sender: Replica, message: Message) -> Next:
        match message:
            case Update():
                # A write that arrives before its causes is dropped; anti-entropy sends it again.
                return (self.apply(local, message) if self.is_next(local, message) else local), ()
            case Progress(vector):
                missing = tuple(
                    update for update in local.log if update.causes[update.by] >= vector[update.by]
                )
                return local, tuple(Send(sender, update) for update in missing[: self.batch])

    def is_next(self, local: Local, update: Update) -> bool:
        """True if the replica has applied all causes of a write, but not the write."""
        return update.causes[update.by] == local.vector[update.by] and all(
            update.causes[r] <= local.vector[r] for r in local.vector
        )

    def apply(self, local: Local, update: Update) -> Local:
        """Add a write to the log."""
        vector = local.vector.set(update.by, local.vector[update.by] + 1)
        return evolve(
            local, clock=self.clock_after(local.clock, update), vector=vector, log=(*local.log, update)
        )

    def clock_after(self, clock: int, update: Update) -> int:
        """Advance the clock to the time of a write, if that is later (Lamport 1978, IR2)."""
        return max(clock, update.clock)

    def read(self, local: Local, key: Key) -> Data | None:
        """The value of the latest write to a key."""
        latest: Update | None = None
        for update in local.log:
            if update.write.key == key and (latest is None or self.is_later(update, latest)):
                latest = update
        return None if latest is None else latest.write.value

    def is_later(self, update: Update, than: Update) -> bool:
        """True if `update` has the higher timestamp."""
        return (update.clock, update.write.id) > (than.clock, than.write.id)

    def to_others(self, me: Replica, message: Message) -> tuple[Send[Replica, Message], ...]:
        return tuple(Send(peer, message) for peer in self.every(Replica) - {me})
