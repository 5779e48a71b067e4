"""Retries that take effect exactly once: a client repeats a call until it is answered, and the server executes it once.

A client that gets no answer cannot tell whether its call or the answer was lost. If it gives up, the call may never
take effect. If it tries again, the call may take effect twice. So the client numbers its calls, and repeats a call
under the same number. The server keeps a completion record for each client, with the number and the result of its
latest call. It executes a call with a higher number, and answers any other from the record.

The record must reach the disk in the same atomic write as the effect of the call. Otherwise a crash between the two
loses the effect or repeats it. A client has one call at a time, so a higher number also says that the older record
is no longer needed. The client keeps its call on disk, and goes on with it after a crash.

Messages may be lost, duplicated and reordered. Left out: backoff, several calls at a time from one client, and
forgetting the records of clients that have left.

Source: Collin Lee, Seo Jin Park, Ankita Kejriwal, Satoshi Matsushita and John Ousterhout, "Implementing
Linearizability at Large Scale and Low Latency", 2015.
"""

from dataclasses import dataclass

from quorate import Durable, Goal, Linearizable, NodeId, Role, System, SystemState
from quorate import always, each, frozen, on_message, on_request, on_timer


@dataclass(frozen=True)
class Order:
    item: str


@dataclass(frozen=True)
class Placed:
    position: int  # in the server's list of orders, from 1
    item: str


@dataclass(frozen=True)
class Call:
    sequence: int
    order: Order


@dataclass(frozen=True)
class Result:
    sequence: int
    position: int


@dataclass(frozen=True)
class Executed:
    client: NodeId
    call: Call


class Client(Role, replies=Placed):
    sequence: Durable[int] = 0
    pending: Durable[Order | None] = None

    def start(self) -> None:
        self.retry()

    @on_request
    def call(self, order: Order) -> None:
        """A new call gets the next sequence number."""
        if self.pending is None:
            self.sequence += 1
            self.pending = order
            self.retry()

    @on_timer(seconds=(0.1, 0.2))
    def retry(self) -> None:
        """A retry has the sequence number of the first attempt."""
        if self.pending is not None:
            self.multicast(self.all(Server), Call(self.sequence, self.pending))
        self.set_timer("retry")

    @on_message
    def finish(self, m: Result) -> None:
        """The result of an earlier call may arrive late, and is ignored."""
        if self.pending is not None and m.sequence == self.sequence:
            self.reply(Placed(m.position, self.pending.item))
            self.pending = None


class Server(Role, count=1):
    orders: Durable[list[Executed]] = []
    completed: Durable[dict[NodeId, Result]] = each(Result(0, 0))

    @on_message
    def serve(self, m: Call, client: NodeId) -> None:
        """The effect of a new call and its completion record are one write. Every call is answered from the record."""
        if m.sequence > self.completed[client].sequence:
            self.orders.append(Executed(client, m))
            self.completed[client] = Result(m.sequence, len(self.orders))
        self.send(client, self.completed[client])


class OrderBook:
    """What clients must see: each order is placed once."""

    length: int = 0

    def apply(self, order: Order) -> Placed:
        self.length += 1
        return Placed(self.length, order.item)


State = SystemState[Server | Client]


@frozen
class ReferenceRetry(System[Server | Client]):
    """Calls that take effect exactly once, although messages are lost and duplicated, and nodes crash."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    max_in_flight: int = 2
    strings: int = 2  # how many different items clients order

    linearizable = Linearizable(OrderBook)
    serves = Goal.answers(connected="all", all_accepted=True)

    @always
    def at_most_once(self, w: State) -> bool:
        """The server executes no call twice."""
        return all(
            i == j or (a.client, a.call.sequence) != (b.client, b.call.sequence)
            for server in w.nodes.values()
            if isinstance(server, Server)
            for i, a in enumerate(server.orders)
            for j, b in enumerate(server.orders)
        )

    @always
    def at_least_once(self, w: State) -> bool:
        """An acknowledged order is at the position that its client was given."""
        return all(
            0 < reply.position <= len(server.orders)
            and server.orders[reply.position - 1].call.order.item == reply.item
            for server in w.nodes.values()
            if isinstance(server, Server)
            for reply in w.replies
            if isinstance(reply, Placed)
        )
