"""A causally consistent store, one replica: client requests, update propagation and anti-entropy.

Sources: Mustaque Ahamad, Gil Neiger, James Burns, Prince Kohli and Phillip Hutto, "Causal Memory:
Definitions, Implementation, and Programming", Distributed Computing 9, 1995 (writes wait for their causes);
Gene Wuu and Arthur Bernstein, "Efficient Solutions to the Replicated Log and Dictionary Problems", PODC 1984
(tracking which replica has which writes, and when they can be discarded); Robert Thomas, "A Majority
Consensus Approach to Concurrency Control for Multiple Copy Databases", TODS 4(2), 1979 (the last writer
wins).

See `specs.consistency.causal_replicas` for the idea, the guarantees and the modelling decisions. A replica
learns about other replicas only through messages.
"""

from enum import Enum
from typing import Annotated, ClassVar

from quorate import (
    Between,
    Durable,
    Map,
    NodeProtocol,
    Reply,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    evolve,
    frozen,
)

from specs.consistency.requests import Key, Replica


class Value(Sort, label="v"):
    """A value that clients store under a key."""


class Timer(Enum):
    """The timers of a replica."""

    GOSSIP = "gossip"


Number = Annotated[int, Between(1, "writes")]
Count = Annotated[int, Between(0, "writes")]
Vector = Map[Replica, Count]
Rank = Annotated[int, Between(0, "replicas - 1")]


# -- client requests ------------------------------------------------------------------------------


@frozen
class Read:
    """A request to read a key."""

    shown_as: ClassVar[str] = "reads {key}"
    key: Key


@frozen
class Write:
    """A request to write a key; None deletes it."""

    shown_as: ClassVar[str] = "writes {key} = {value}"
    key: Key
    value: Value | None


@frozen
class Answer:
    """The reply to a read or a write: the key's current value."""

    shown_as: ClassVar[str] = "answers {value}"
    value: Value | None


Command = Read | Write


# -- messages -------------------------------------------------------------------------------------


@frozen
class Update:
    """A write, as sent to the other replicas."""

    shown_as: ClassVar[str] = "{key} = {value}"
    key: Key
    value: Value | None
    by: Replica
    rank: Rank  # the rank of that replica
    vector: Vector  # how many writes of each replica it had applied, this one included


@frozen
class Progress:
    """The sender's version vector, which asks for the writes that it lacks."""

    shown_as: ClassVar[str] = "has {vector}"
    vector: Vector


Message = Update | Progress


# -- the protocol ---------------------------------------------------------------------------------


@frozen
class Local:
    """The state of a replica, all of it durable."""

    rank: Durable[Rank]  # unique among the replicas
    copies: Durable[Map[Key, Update | None]]  # the last write to each key
    log: Durable[Map[tuple[Replica, Number], Update | None]]  # writes that peers lack, or not yet applied
    known: Durable[Map[Replica, Vector]]  # a lower bound on each replica's version vector


Next = Step[Local, Replica, Message, Timer, Answer]


@frozen
class CausalReplica(NodeProtocol[Replica, Local, Message, Timer, Command, Answer]):
    """The protocol of one replica."""

    replicas: Size[Replica] = 2
    keys: Size[Key] = 1
    values: Size[Value] = 1
    writes: Annotated[int, Between(1, 99)] = 2
    batch: Annotated[int, Between(1, 99)] = 1

    def boot(self, me: Replica) -> Local:
        nothing = Map.fill(self.every(Replica), 0)
        return Local(
            rank=self.rank_of(me),
            copies=self.empty_copies(),
            log=self.empty_log(),
            known=Map.fill(self.every(Replica), nothing),
        )

    def start(self, me: Replica, local: Local) -> Next:
        return local, (SetTimer(Timer.GOSSIP),)

    # clients

    def request(self, me: Replica, local: Local, command: Command) -> Next | None:
        """Answer from the replica's own copy, at once."""
        match command:
            case Read(key):
                return local, (Reply(Answer(self.value(local, key))),)
            case Write(key, value):
                return self.write(me, local, key, value)

    def value(self, local: Local, key: Key) -> Value | None:
        """The replica's value for a key."""
        copy = local.copies[key]
        return None if copy is None else copy.value

    def write(self, me: Replica, local: Local, key: Key, value: Value | None) -> Next | None:
        """Apply a write here, and send it to all others."""
        mine = local.known[me]
        if mine[me] == self.writes:
            return None  # only a model runs out of numbers
        update = Update(key, value, me, local.rank, mine.set(me, mine[me] + 1))
        tell = tuple(Send(peer, update) for peer in self.others(me))
        return self.apply(me, self.logged(local, update), update), (Reply(Answer(value)), *tell)

    # replicas

    def receive(self, me: Replica, local: Local, sender: Replica, message: Message) -> Next:
        match message:
            case Update():
                return self.on_update(me, local, message), ()
            case Progress():
                return self.on_progress(me, local, sender, message)

    def on_update(self, me: Replica, local: Local, update: Update) -> Local:
        """Log a new write, and apply all writes whose dependencies are satisfied."""
        if update.vector[update.by] <= local.known[me][update.by]:
            return local
        return self.apply_ready(me, self.logged(local, update))

    def apply_ready(self, me: Replica, local: Local) -> Local:
        for _ in range(self.writes * self.replicas):
            ready = self.ready(me, local)
            if len(ready) == 0:
                break
            for following in ready:
                local = self.apply(me, local, following)
        return local

    def ready(self, me: Replica, local: Local) -> frozenset[Update]:
        """The next write from each replica, if it has arrived and its dependencies are applied."""
        mine = local.known[me]
        following = [local.log[r, mine[r] + 1] for r in mine if mine[r] < self.writes]
        return frozenset(u for u in following if u is not None and self.may_apply(mine, u))

    def may_apply(self, mine: Vector, update: Update) -> bool:
        """True if the replica has applied every write that the writer had applied."""
        return all(update.vector[r] <= mine[r] for r in mine if r != update.by)

    def apply(self, me: Replica, local: Local, update: Update) -> Local:
        """Store a write, and count it in the replica's vector."""
        vector = local.known[me].set(update.by, update.vector[update.by])
        return self.knowing(self.store(me, local, update), me, vector)

    def store(self, me: Replica, local: Local, update: Update) -> Local:
        """Make a write the copy of its key, unless that is later."""
        there = local.copies[update.key]
        if there is None or self.is_later(update, there):
            return evolve(local, copies=local.copies.set(update.key, update))
        return local

    def is_later(self, update: Update, than: Update) -> bool:
        """True if `update` is later in the total order: by Lamport clock (the vector's sum), then by rank."""
        clock, other = sum(update.vector.values()), sum(than.vector.values())
        return clock > other or (clock == other and update.rank > than.rank)

    # anti-entropy

    def timeout(self, me: Replica, local: Local, timer: Timer) -> Next:
        """Send this replica's version vector to all others, and set the timer again."""
        tell = tuple(Send(peer, Progress(local.known[me])) for peer in self.others(me))
        return local, (*tell, SetTimer(Timer.GOSSIP))

    def on_progress(self, me: Replica, local: Local, sender: Replica, m: Progress) -> Next:
        """Send the writes that the sender lacks, at most `batch` per writer, and discard those that all have."""
        mine = local.known[me]
        missing = [
            local.log[r, number]
            for r in mine
            for number in range(m.vector[r] + 1, min(m.vector[r] + self.batch, mine[r]) + 1)
        ]
        tell = tuple(Send(sender, update) for update in missing if update is not None)
        return (self.knowing(local, sender, m.vector) if self.may_learn(mine, sender, m) else local), tell

    def may_learn(self, mine: Vector, sender: Replica, m: Progress) -> bool:
        """True if this replica has all writes that the sender had made when it sent the message.

        So once a deletion is discarded, no older write can arrive and resurrect the key.
        """
        return m.vector[sender] <= mine[sender]

    def knowing(self, local: Local, r: Replica, vector: Vector) -> Local:
        """Record a replica's version vector, and discard the writes that all replicas have."""
        before = local.known
        known = before.set(r, Map({q: max(vector[q], before[r][q]) for q in vector}))
        local = evolve(local, known=known)
        for q in known:
            for number in range(self.common(before, q) + 1, self.common(known, q) + 1):
                local = self.forget(local, q, number)
        return local

    def common(self, known: Map[Replica, Vector], r: Replica) -> int:
        """The number of writes from replica r that all replicas have."""
        return min(known[q][r] for q in known)

    def forget(self, local: Local, r: Replica, number: int) -> Local:
        """Drop a write from the log, and also its tombstone if it is a deletion that is still current."""
        update = local.log[r, number]
        if update is None:
            return local
        if update.value is None and local.copies[update.key] == update:
            local = evolve(local, copies=local.copies.set(update.key, None))
        return evolve(local, log=local.log.set((r, number), None))

    # helpers

    def logged(self, local: Local, update: Update) -> Local:
        return evolve(local, log=local.log.set((update.by, update.vector[update.by]), update))

    def others(self, me: Replica) -> frozenset[Replica]:
        return self.every(Replica) - {me}

    # representation: a running replica overrides these methods, and no others

    def rank_of(self, me: Replica) -> int:
        """A replica's rank. The model replaces it with every ranking; a cluster uses the order of its nodes."""
        return 0

    def empty_copies(self) -> Map[Key, Update | None]:
        return Map.fill(self.every(Key), None)

    def empty_log(self) -> Map[tuple[Replica, Number], Update | None]:
        return Map.fill(self.every(tuple[Replica, Number]), None)
