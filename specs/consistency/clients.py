"""Clients for cluster models: requests with unique ids, their history, and its consistency.

A reply may be lost and a node may crash, so any request may stay pending for ever. A pending write may or may not
take effect.

The history is a set, so states that differ only in the order of concurrent requests are one state.
`checker.lang.operations` needs a sequence, and compiled code cannot make one from a set of symmetric values.

Modelling decisions.

- A client picks any id that no request has had.
- A message that is already in flight is not sent again, and a message to a crashed node is lost.
"""

from typing import Annotated, Generic, Protocol, TypeVar

from quorate import Between, Capacity, Map, Packet, RecordingCluster, World, evolve, final, frozen

from specs.consistency.requests import Answer, Data, Get, Id, Key, Put


class Identified(Protocol):
    """A request or a reply."""

    @property
    def id(self) -> object:
        """The id of the request."""


N = TypeVar("N")
S = TypeVar("S")
M = TypeVar("M")
T = TypeVar("T")
C = TypeVar("C", bound=Identified)
R = TypeVar("R", bound=Identified)


@frozen
class Call(Generic[N, C, R]):
    """A request that a node has accepted."""

    node: N
    command: C
    after: frozenset[R]  # the replies that clients had received by then


@frozen
class Calls(Generic[N, C, R]):
    """The history variable: all accepted requests."""

    calls: Annotated[frozenset[Call[N, C, R]], Capacity("requests")]


@frozen(slots=False)
class Clients(RecordingCluster[N, S, M, T, C, R, Calls[N, C, R]], Generic[N, S, M, T, C, R]):
    """A cluster with message loss and a crash, which records the requests of its clients."""

    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def begin_history(self) -> Calls[N, C, R]:
        return Calls(frozenset())

    def is_new(self, w: World[N, S, M, T, R, Calls[N, C, R]], command: C) -> bool:
        """True if no request has had the command's id."""
        return all(call.command.id != command.id for call in w.history.calls)

    def record(
        self, w: World[N, S, M, T, R, Calls[N, C, R]], node: N, command: C
    ) -> World[N, S, M, T, R, Calls[N, C, R]]:
        """Add a request to the history."""
        return evolve(w, history=evolve(w.history, calls=w.history.calls | {Call(node, command, w.replies)}))

    def with_message(
        self, w: World[N, S, M, T, R, Calls[N, C, R]], packet: Packet[N, M]
    ) -> World[N, S, M, T, R, Calls[N, C, R]]:
        """Add a message to the network, unless it is already in flight or its receiver is down."""
        return w if packet in w.in_flight or packet.to in w.down else super().with_message(w, packet)

    @final
    def all_requests_are_made(self, w: World[N, S, M, T, R, Calls[N, C, R]]) -> bool:
        """The clients have no requests left, or no ids for them."""
        return w.requests == self.requests or not any(
            self.is_new(w, command)
            for command in self.every(C)  # type: ignore[misc]  # C resolves to the command type
        )


@frozen
class Prefix(Generic[Id]):
    """The beginning of a total order: its requests, and the contents of the store after them."""

    taken: frozenset[Id]
    memory: Map[Key, Data | None]


StoreCall = Call[N, Put[Id] | Get[Id], Answer[Id]]
StoreCalls = Calls[N, Put[Id] | Get[Id], Answer[Id]]


@frozen(slots=False)
class StoreClients(Clients[N, S, M, T, Put[Id] | Get[Id], Answer[Id]], Generic[N, S, M, T, Id]):
    """The clients of a key-value store."""

    def is_explained(self, w: World[N, S, M, T, Answer[Id], StoreCalls[N, Id]], in_time: bool) -> bool:
        """True if one total order contains all answered requests and explains their replies.

        With `in_time` it respects real-time order (linearizability), and otherwise only the order of the
        requests at each node (sequential consistency).
        """
        empty: Prefix[Id] = Prefix(frozenset(), Map.fill(self.every(Key), None))
        reached = frozenset({empty})
        for _ in range(self.requests + 1):  # properties also see the first request beyond the bound
            reached = reached | frozenset(
                self.take(prefix, call.command)
                for prefix in reached
                for call in w.history.calls
                if self.may_take(w, prefix, call, in_time)
            )
        return any(all(answer.id in prefix.taken for answer in w.replies) for prefix in reached)

    def may_take(
        self,
        w: World[N, S, M, T, Answer[Id], StoreCalls[N, Id]],
        prefix: Prefix[Id],
        call: StoreCall[N, Id],
        in_time: bool,
    ) -> bool:
        """True if a request can come next: its predecessors are taken, and it returns what its client saw."""
        command = call.command
        result = self.take(prefix, command).memory[command.key]
        return (
            command.id not in prefix.taken
            and all(answer.value == result for answer in w.replies if answer.id == command.id)
            and all(
                answer.id in prefix.taken
                for answer in call.after
                for other in w.history.calls
                if other.command.id == answer.id and (in_time or other.node == call.node)
            )
        )

    def take(self, prefix: Prefix[Id], command: Put[Id] | Get[Id]) -> Prefix[Id]:
        """Extend an order by one request."""
        memory = prefix.memory.set(command.key, command.value) if isinstance(command, Put) else prefix.memory
        return Prefix(prefix.taken | {command.id}, memory)

    def has_remote_read(self, w: World[N, S, M, T, Answer[Id], StoreCalls[N, Id]]) -> bool:
        """True if a read has returned a value that was written through another node."""
        return any(
            answer.id == read.command.id and answer.value == write.command.value
            for answer in w.replies
            for read in w.history.calls
            for write in w.history.calls
            if isinstance(read.command, Get) and isinstance(write.command, Put) and read.node != write.node
        )
