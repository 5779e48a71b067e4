"""Zab: a primary broadcasts state changes, and all servers deliver them in its order, across changes of the primary.

A primary computes each change from the ones before it, so a change must never be delivered without them. Zab
therefore recovers a whole history, where Paxos recovers each slot on its own. A server that wants to lead begins a
new epoch, in three phases. In discovery, a majority promises to follow no earlier epoch, and the leader adopts the
most recent of their histories. In synchronization, the followers replace their histories by the leader's. Only when
a majority has done so does the leader deliver that history, and begin to broadcast.

A transaction is delivered once a majority has it in one epoch. The majority of any later discovery overlaps that
one, so the most recent history contains the transaction. Histories are compared first by the epoch in which they
were last synchronized, and then by length.

There must be at least two servers, and they keep their disks. Timeouts affect only progress. The paper assumes
ordered channels. Here messages may be lost and reordered, and a follower that has missed one is synchronized again.
Any server may try the next epoch, which a follower promises once. Left out: electing a well-informed leader first,
and sending only the difference between two histories.

Source: Flavio Junqueira, Benjamin Reed and Marco Serafini, "Zab: High-Performance Broadcast for Primary-Backup
Systems", 2011. Its f.p and f.a are `accepted_epoch` and `current_epoch`, as in ZooKeeper.
"""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import BaseNode, Between, Durable, Goal, MaxLen, NodeId, RequestId, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer, sometimes, tolerates

# Bounds limit a search. Running servers go beyond them.
Epoch = Annotated[int, Between(0, "max_epoch")]
Index = Annotated[int, Between(0, "max_log")]
Id = RequestId[Annotated[int, Between(0, 0)]]


@dataclass(frozen=True)
class Write:
    id: Id
    value: str


@dataclass(frozen=True)
class Transaction:
    epoch: Epoch
    command: Write


@dataclass(frozen=True)
class Delivered:
    id: Id
    index: Index
    transaction: Transaction


@dataclass(frozen=True)
class NewEpoch:
    epoch: Epoch


@dataclass(frozen=True)
class AckEpoch:
    epoch: Epoch
    current_epoch: Epoch
    history: Annotated[tuple[Transaction, ...], MaxLen("max_log")]


@dataclass(frozen=True)
class NewLeader:
    epoch: Epoch
    history: Annotated[tuple[Transaction, ...], MaxLen("max_log")]


@dataclass(frozen=True)
class Propose:
    epoch: Epoch
    index: Index
    transaction: Transaction | None  # None in a heartbeat


@dataclass(frozen=True)
class Ack:
    epoch: Epoch
    length: Index | None  # of the follower's history; None if it has missed something


@dataclass(frozen=True)
class Commit:
    epoch: Epoch
    length: Index


class Server(BaseNode, replies=Delivered):
    accepted_epoch: Durable[Epoch] = 0  # the latest epoch that this server has promised to follow
    current_epoch: Durable[Epoch] = 0  # the epoch of whose leader's history this one is a prefix
    history: Durable[Annotated[list[Transaction], MaxLen("max_log")]] = []
    delivered: Index = 0
    phase: Literal["following", "discovery", "synchronization", "broadcast"] = "following"
    promises: set[NodeId] = set()
    acked: dict[NodeId, Index] = {}  # how much of the leader's history each synchronized follower has

    def start(self) -> None:
        self.set_timer("election")

    def follow(self, epoch: int) -> None:
        self.accepted_epoch, self.phase, self.promises, self.acked = epoch, "following", set(), {}
        self.cancel_timer("heartbeat")
        self.set_timer("election")

    def adopt(self, epoch: int, history: tuple[Transaction, ...]) -> None:
        """A history is only ever replaced by a more recent one."""
        if (epoch, len(history)) > (self.current_epoch, len(self.history)):
            self.current_epoch, self.history = epoch, list(history)

    # -- phase 1: discovery --

    @on_timer
    def election(self) -> None:
        """A server that hears from no leader proposes a new epoch."""
        self.follow(self.accepted_epoch + 1)
        self.phase, self.promises = "discovery", {self.me}
        self.broadcast(NewEpoch(self.accepted_epoch))

    @on_message
    def promise(self, m: NewEpoch, leader: NodeId) -> None:
        """A follower promises each epoch once, and reports its history."""
        if m.epoch > self.accepted_epoch:
            self.follow(m.epoch)
            self.send(leader, AckEpoch(m.epoch, self.current_epoch, tuple(self.history)))

    @on_message
    def count_promise(self, m: AckEpoch, follower: NodeId) -> None:
        """The most recent history of a majority becomes the initial history of the epoch."""
        if m.epoch == self.accepted_epoch and self.phase == "discovery":
            self.adopt(m.current_epoch, m.history)
            self.promises.add(follower)
            if self.is_majority(self.promises):
                self.phase, self.current_epoch = "synchronization", m.epoch
                self.broadcast(NewLeader(m.epoch, tuple(self.history)))
                self.cancel_timer("election")
                self.set_timer("heartbeat")

    # -- phase 2: synchronization --

    @on_message
    def synchronize(self, m: NewLeader, leader: NodeId) -> None:
        """A follower stores the leader's history and epoch in one write."""
        if m.epoch >= self.accepted_epoch:
            self.follow(m.epoch)
            self.adopt(m.epoch, m.history)
            self.send(leader, Ack(m.epoch, len(self.history)))

    @on_message
    def count_ack(self, m: Ack, follower: NodeId) -> None:
        """The leader commits what a majority has in this epoch. The first such commit ends the synchronization."""
        if m.epoch == self.accepted_epoch and self.phase in ("synchronization", "broadcast"):
            if m.length is None:
                self.send(follower, NewLeader(m.epoch, tuple(self.history)))
            else:
                self.acked[follower] = m.length
                if self.is_majority(
                    {n for n in self.nodes if n == self.me or self.acked.get(n, -1) >= m.length}
                ):
                    self.commit(m.length)

    def commit(self, length: int) -> None:
        for index in range(self.delivered, length):
            if self.history[index].epoch == self.current_epoch:
                self.reply(Delivered(self.history[index].command.id, index, self.history[index]))
        self.phase, self.delivered = "broadcast", max(self.delivered, length)
        self.broadcast(Commit(self.current_epoch, self.delivered))

    # -- phase 3: broadcast --

    @on_request
    def write(self, command: Write) -> None:
        """The primary proposes a transaction without waiting for its earlier ones."""
        if self.phase == "broadcast":
            self.history.append(Transaction(self.current_epoch, command))
            self.broadcast(Propose(self.current_epoch, len(self.history) - 1, self.history[-1]))

    @on_timer
    def heartbeat(self) -> None:
        """A heartbeat names the end of the history, so that a follower notices what it has missed."""
        self.broadcast(Propose(self.current_epoch, len(self.history), None))
        self.set_timer("heartbeat")

    @on_message
    def accept(self, m: Propose, leader: NodeId) -> None:
        """A synchronized follower accepts the proposals in order. After a gap, it asks to be synchronized again."""
        if m.epoch >= self.accepted_epoch:
            self.follow(m.epoch)
            if m.transaction is not None and (m.epoch, m.index) == (self.current_epoch, len(self.history)):
                self.history.append(m.transaction)
            is_behind = (m.epoch, m.index) > (self.current_epoch, len(self.history))
            self.send(leader, Ack(m.epoch, None if is_behind else len(self.history)))

    @on_message
    def deliver(self, m: Commit) -> None:
        """A follower delivers only from a history of the same epoch."""
        if m.epoch == self.current_epoch:
            self.delivered = max(self.delivered, min(m.length, len(self.history)))


State = SystemState[Server]


@tolerates(nodes=3, strings=1)
@frozen
class ReferenceZab(System[Server]):
    """Zab in one file, on a network that loses and reorders messages."""

    nodes: int = 2
    lossy: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    max_epoch: int = 2
    max_log: int = 2
    strings: int = 2  # how many different values clients write

    serves = Goal.answers()
    followers_catch_up = Goal.converges(lambda server: server.delivered, connected="majority")

    @always
    def total_order(self, w: State) -> bool:
        """Any two servers have delivered the same transactions, as far as both have got."""
        return all(
            i < len(b.history) and transaction == b.history[i]
            for a in w.nodes.values()
            for b in w.nodes.values()
            for i, transaction in enumerate(a.history)
            if i < min(a.delivered, b.delivered)
        )

    @always
    def primary_order(self, w: State) -> bool:
        """A history has earlier epochs first, and the transactions of its own epoch in the order of their primary."""
        return all(
            all(t.epoch <= u.epoch for j, u in enumerate(s.history) if i < j)
            and all(
                i < len(primary.history) and primary.history[i] == t
                for primary in w.nodes.values()
                if primary.phase == "broadcast" and primary.current_epoch == s.current_epoch
            )
            for s in w.nodes.values()
            for i, t in enumerate(s.history)
        )

    @always
    def primary_integrity(self, w: State) -> bool:
        """A primary broadcasts only after it has delivered every transaction that was acknowledged in an earlier epoch."""
        return all(
            reply.index < s.delivered and s.history[reply.index] == reply.transaction
            for reply in w.replies
            for s in w.nodes.values()
            if isinstance(reply, Delivered)
            and s.phase == "broadcast"
            and s.current_epoch >= reply.transaction.epoch
        )

    @sometimes
    def a_follower_delivers(self, w: State) -> bool:
        return len(w.replies) > 0 and any(
            s.phase == "following" and s.delivered > 0 for s in w.nodes.values()
        )
