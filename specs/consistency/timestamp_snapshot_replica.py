"""A timestamp replica that keeps one write for each key, as a layer on `specs.consistency.timestamp_replica`.

Source: Paulo Sérgio Almeida, Ali Shoker and Carlos Baquero, "Delta State Replicated Data Types", Journal of
Parallel and Distributed Computing 111, 2018 (a replica sends the part of its state that a peer lacks).

Reads need only the latest write to a key, so the log is compacted after each write. A peer that has missed
writes gets a snapshot: the current writes that it lacks, to apply in one step. See
`specs.consistency.timestamp_snapshots` for the guarantees.
"""

from typing import Annotated, ClassVar

from quorate import Capacity, Durable, Map, NodeProtocol, Send, Step, evolve, extend, frozen

from specs.consistency import timestamp_replica
from specs.consistency.requests import Answer, Data, Key, Number, Replica
from specs.consistency.timestamp_replica import (
    Command,
    Local,
    Progress,
    Timer,
    TimestampReplica,
    Update,
    Vector,
)


@frozen
class Snapshot:
    """The sender's version vector, and its current writes that the receiver lacked."""

    shown_as: ClassVar[str] = "snapshot at {vector}"
    vector: Vector
    updates: Annotated[frozenset[Update], Capacity("keys")]


@frozen
class Compacted(Local):
    """The state of a replica whose log is empty between steps."""

    copies: Durable[Map[Key, Update | None]]  # the latest write to each key


Message = timestamp_replica.Message | Snapshot
Next = Step[Compacted, Replica, Message, Timer, Answer[Number]]


@frozen
class TimestampSnapshotReplica(
    TimestampReplica, NodeProtocol[Replica, Compacted, Message, Timer, Command, Answer[Number]]
):
    """The protocol of one replica."""

    def boot(self, me: Replica) -> Compacted:
        return extend(super().boot(me), Compacted, copies=self.empty_copies())

    def start(self, me: Replica, local: Compacted) -> Next:
        """A replica that ran without this layer has a log."""
        return super().start(me, self.compact(local))

    def apply(self, local: Compacted, update: Update) -> Compacted:
        return self.compact(super().apply(local, update))

    def read(self, local: Compacted, key: Key) -> Data | None:
        copy = local.copies[key]
        return None if copy is None else copy.write.value

    # compaction

    def compact(self, local: Compacted) -> Compacted:
        """Move the log into the copies."""
        for update in local.log:
            local = self.store(local, update)
        return evolve(local, log=())

    def store(self, local: Compacted, update: Update) -> Compacted:
        """Make a write the copy of its key, unless that is later."""
        copy = local.copies[update.write.key]
        if copy is not None and not self.is_later(update, copy):
            return local
        return evolve(local, copies=local.copies.set(update.write.key, update))

    # catch-up

    def receive(self, me: Replica, local: Compacted, sender: Replica, message: Message) -> Next:
        match message:
            case Progress(vector):
                if all(local.vector[r] <= vector[r] for r in vector):
                    return local, ()
                return local, (Send(sender, self.snapshot(local, vector)),)
            case Snapshot():
                return self.install(local, message), ()
            case _:
                return super().receive(me, local, sender, message)

    def snapshot(self, local: Compacted, vector: Vector) -> Snapshot:
        copies = [local.copies[key] for key in local.copies]
        return Snapshot(
            local.vector, frozenset(u for u in copies if u is not None and u.causes[u.by] >= vector[u.by])
        )

    def install(self, local: Compacted, m: Snapshot) -> Compacted:
        """Merge a snapshot. A superseded write has an earlier time, so the clock does not need it."""
        for update in m.updates:
            local = evolve(self.store(local, update), clock=self.clock_after(local.clock, update))
        return evolve(local, vector=Map({r: max(local.vector[r], m.vector[r]) for r in m.vector}))

    # representation: a running replica overrides this method, and no other

    def empty_copies(self) -> Map[Key, Update | None]:
        return Map.fill(self.every(Key), None)
