"""Automatic failover: a backup takes over from a silent primary, and no acknowledged write is lost.

A silent primary may only be slow, so after a failover two servers can believe that they are the primary. A view
server settles who is. It publishes numbered views, each with a primary and at most one backup, and the servers ping
it to learn them. Two rules make a wrong suspicion harmless.

First, a primary that has a backup answers nothing, not even a read, until the backup has stored the state. Once
that backup has moved on to a later view it refuses, and so the old primary is fenced off. Second, only the backup
can be promoted, and only after the primary has reported that the backup has the state. So a new primary has
everything that was acknowledged.

Timeouts affect only progress. Messages may be lost, duplicated and reordered, and nodes keep their disks. A primary
without a backup answers alone, so its writes are on one disk only, and the service waits if that primary goes down.
It cannot change views while the view server is down, so real systems replicate that with consensus. Left out:
several backups, and sending changes instead of the whole state.

Source: the primary-backup case of Leslie Lamport, Dahlia Malkhi and Lidong Zhou, "Vertical Paxos and Primary-Backup
Replication", 2009. The view server is their configuration master.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Durable, Goal, Linearizable, NodeId, Role, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer, sometimes

# The bound limits a search. Running nodes go beyond it.
ViewNumber = Annotated[int, Between(0, "max_view")]


@dataclass(frozen=True)
class Read: ...


@dataclass(frozen=True)
class Increment: ...


@dataclass(frozen=True)
class Count:
    value: int


@dataclass(frozen=True)
class View:
    number: ViewNumber
    primary: NodeId | None
    backup: NodeId | None


@dataclass(frozen=True)
class Ping:
    ready: ViewNumber  # the latest view in which the sender, as its primary, has heard from the backup


@dataclass(frozen=True)
class Forward:
    view: ViewNumber
    operation: int
    count: int


@dataclass(frozen=True)
class Stored:
    view: ViewNumber
    operation: int


class ViewServer(Role, count=1):
    view: Durable[View] = View(0, None, None)
    is_backup_ready: Durable[bool] = False
    heard: set[NodeId] = set()  # the servers that have pinged in this period
    silent: set[NodeId] = set()

    def start(self) -> None:
        self.set_timer("check")

    @on_timer
    def check(self) -> None:
        """A server is suspected if it has not pinged for a whole period."""
        self.silent, self.heard = set(self.all(Server) - self.heard), set()
        self.set_timer("check")

    @on_message
    def ping(self, m: Ping, server: NodeId) -> None:
        """The first server becomes the primary. A ready backup replaces a silent primary, and a spare a missing backup."""
        view = self.view
        self.heard.add(server)
        if (
            view.primary is None
            or (server == view.backup and view.primary in self.silent and self.is_backup_ready)
            or (server == view.primary and view.backup in self.silent)
        ):
            self.change_view(server, None)
        elif server != view.primary and view.backup is None:
            self.change_view(view.primary, server)
        elif m.ready == view.number:
            self.is_backup_ready = True
        self.send(server, self.view)

    def change_view(self, primary: NodeId, backup: NodeId | None) -> None:
        self.view, self.is_backup_ready = View(self.view.number + 1, primary, backup), False
        self.silent = set()


class Server(Role, replies=Count):
    view: Durable[View] = View(0, None, None)
    count: Durable[int] = 0
    operation: Durable[int] = 0  # numbers this server's operations, so that it can ignore late answers
    ready: ViewNumber = 0
    pending: Count | None = None  # the reply that waits for the backup

    def start(self) -> None:
        self.set_timer("heartbeat")

    @on_timer
    def heartbeat(self) -> None:
        """Every server pings the view server, and a primary repeats its state to the backup."""
        self.multicast(self.all(ViewServer), Ping(self.ready))
        self.set_timer("heartbeat")
        if self.view.primary == self.me:
            self.forward()

    @on_message
    def learn_view(self, view: View) -> None:
        """A server that is not the primary gives up its pending reply, and waits for the primary's state."""
        if view.number > self.view.number:
            self.view = view
            if view.primary != self.me:
                self.pending, self.count = None, 0

    @on_request
    def serve(self, request: Read | Increment) -> None:
        """The primary applies one request at a time. A read is forwarded too, since the view may be out of date."""
        if self.view.primary == self.me and self.pending is None:
            self.operation += 1
            if isinstance(request, Increment):
                self.count += 1
            self.pending = Count(self.count)
            self.forward()

    def forward(self) -> None:
        if self.view.backup is None:
            self.answer()
        else:
            self.send(self.view.backup, Forward(self.view.number, self.operation, self.count))

    @on_message
    def store(self, m: Forward, primary: NodeId) -> None:
        """A backup obeys only the primary of its own view."""
        if m.view == self.view.number:
            self.count = max(self.count, m.count)
            self.send(primary, Stored(m.view, m.operation))

    @on_message
    def hear_backup(self, m: Stored) -> None:
        """The backup has the current state in this view, so the primary may answer, and report that it is ready."""
        if m.view == self.view.number and m.operation == self.operation:
            self.ready = m.view
            self.answer()

    def answer(self) -> None:
        if self.pending is not None:
            self.reply(self.pending)
            self.pending = None


class Counter:
    """What clients must see: one counter."""

    value: int = 0

    def apply(self, request: Read | Increment) -> Count:
        if isinstance(request, Increment):
            self.value += 1
        return Count(self.value)


State = SystemState[ViewServer | Server]


def can_serve(w: State, nodes: frozenset[NodeId]) -> bool:
    """True if the nodes include the view server, and the primary or a ready backup."""
    return any(
        v.view.primary in nodes or (v.is_backup_ready and v.view.backup in nodes)
        for n, v in w.nodes.items()
        if isinstance(v, ViewServer) and n in nodes
    )


def can_lose_primary(w: State) -> bool:
    """True if the view has a backup that is ready to be promoted."""
    return any(
        v.is_backup_ready and v.view.backup != v.view.primary
        for v in w.nodes.values()
        if isinstance(v, ViewServer)
    )


@frozen
class ReferenceFailover(System[ViewServer | Server]):
    """A primary and a backup that keep every acknowledged write through a failover."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    max_view: int = 3

    linearizable = Linearizable(Counter)
    # A new request is answered if the view server is connected to the primary, or to a ready backup.
    serves = Goal.answers(connected=can_serve)
    # With all nodes connected, the primary gets a backup that can replace it.
    is_protected = Goal.reaches(lambda w, nodes: can_lose_primary(w), connected="all")

    @always
    def acknowledged_writes_survive(self, w: State) -> bool:
        """The primary of the latest view has every increment that a client has seen."""
        return all(
            server.count >= reply.value
            for v in w.nodes.values()
            for n, server in w.nodes.items()
            if isinstance(v, ViewServer) and isinstance(server, Server) and n == v.view.primary
            for reply in w.replies
            if isinstance(reply, Count)
        )

    @sometimes
    def two_servers_think_they_are_the_primary(self, w: State) -> bool:
        return sum(node.view.primary == n for n, node in w.nodes.items()) == 2
