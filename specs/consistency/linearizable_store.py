"""Four stores, each checked against four consistency models while a replica may be cut off: the CAP theorem.

Sources: Hagit Attiya and Jennifer Welch, "Sequential Consistency versus Linearizability", TOCS 12(2), 1994; Ahmed
Bouajjani, Constantin Enea, Rachid Guerraoui and Jad Hamza, "On Verifying Causal Consistency", POPL 2017; Seth Gilbert
and Nancy Lynch, "Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services",
SIGACT News 33(2), 2002.

Each replica has one client, which makes one request at a time. In the linearizable store, all replicas apply the
writes in one order, and a request waits until its replica has applied all earlier writes. Each of the other stores
gives up one more of its rules. `specs.reference` has all four as programs that run.

Modelling decisions.

- A request is identified by its position in the history. That is also its rank in the total order, its timestamp, and
  the value that it writes. So a read shows which write it has seen.
- A partition is permanent, so a store cannot wait for it to heal. Replicas do not crash.
"""

from typing import Annotated

from quorate import (
    Between,
    Formula,
    Map,
    MaxLen,
    Model,
    Relaxed,
    Size,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    sometimes,
    temporal,
    weakly_fair,
)

from checker.lang.operations import has_causal_order, has_total_order, record_reply, record_request
from checker.lang.world import Operation
from specs.consistency.requests import Key, Replica

Position = Annotated[int, Between(0, "requests - 1")]


@frozen
class Request:
    """A write of a value, or a read if that is None."""

    key: Key
    value: Position | None


History = Annotated[tuple[Operation[Replica, Request, Position | None], ...], MaxLen("requests")]


@frozen
class Memory:
    """A single copy of the store, against which the history is checked."""

    values: Map[Key, Position | None]

    def _take(self, request: Request) -> tuple[Memory, Position | None]:
        if request.value is None:
            return self, self.values[request.key]
        return Memory(self.values.set(request.key, request.value)), request.value

    def _observe(self, reply: Position | None) -> Position | None:
        return reply

    def _equals(self, other: Memory) -> bool:
        return self == other


@frozen
class State:
    """The clients' history, and the requests that each replica has applied, in order."""

    history: History
    applied: Map[Replica, Annotated[tuple[Position, ...], MaxLen("requests")]]
    sent: frozenset[Position]  # the writes that can reach the connected replicas
    cut: frozenset[Replica]


@frozen
class LinearizableStore(Model[State]):
    """A store whose replicas put all writes and reads into one order."""

    replicas: Size[Replica] = 2
    keys: Size[Key] = 2
    requests: Annotated[int, Between(1, 8)] = 4
    partitions: Annotated[bool, Relaxed(True, "a replica is cut off forever")] = False

    @initial
    def begins(self) -> State:
        """The history and the store are empty."""
        return State((), Map.fill(self.every(Replica), ()), frozenset(), frozenset())

    @action
    def client_writes(self, s: State, r: Replica, key: Key) -> State | None:
        """A client invokes a write."""
        return self.invoke(s, r, Request(key, len(s.history))) if self.may_invoke(s, r) else None

    @action
    def client_reads(self, s: State, r: Replica, key: Key) -> State | None:
        """A client invokes a read."""
        return self.invoke(s, r, Request(key, None)) if self.may_invoke(s, r) else None

    @action
    def replica_applies(self, s: State, r: Replica, position: Position) -> State | None:
        """A connected replica applies a write that was sent, or a read of its own client."""
        if r in s.cut or position >= len(s.history) or position in s.applied[r]:
            return None
        if position not in s.sent and s.history[position].node != r:
            return None
        is_next = all(each in s.applied[r] for each in self.dependencies(s, position))
        return self.apply(s, r, position) if is_next else None

    @action(when="partitions", fault=True)
    def network_cuts(self, s: State, r: Replica) -> State | None:
        """A replica is permanently partitioned from the others."""
        return None if s.cut or self.all_is_done(s) else evolve(s, cut=frozenset({r}))

    def may_invoke(self, s: State, r: Replica) -> bool:
        """True if the client has no pending request, and has not used up its share of `requests`."""
        own = [op for op in s.history if op.node == r]
        has_more = len(s.history) < self.requests and len(own) * self.replicas < self.requests
        return has_more and all(op.replies for op in own)

    def invoke(self, s: State, r: Replica, request: Request) -> State:
        """Record a request, and send it if it is a write. The replica applies it now unless it waits."""
        position = len(s.history)
        sent = s.sent if r in s.cut or request.value is None else s.sent | {position}
        s = evolve(s, history=record_request(s.history, r, request), sent=sent)
        return s if self.waits(request) else self.apply(s, r, position)

    def apply(self, s: State, r: Replica, position: Position) -> State:
        """Apply a request at a replica, which replies if the request is from its own client."""
        s = evolve(s, applied=s.applied.set(r, (*s.applied[r], position)))
        op = s.history[position]
        if op.node != r:
            return s
        writes = tuple(each for each in s.applied[r] if self.writes(s.history, each, op.request.key))
        return evolve(s, history=record_reply(s.history, position, self.winner(writes) if writes else None))

    def writes(self, history: History, position: Position, key: Key) -> bool:
        """True if the request at a position is a write to the key."""
        return history[position].request == Request(key, position)

    # -- the rules in which the stores differ --

    def waits(self, request: Request) -> bool:
        """True if a request waits for its turn in the total order."""
        return True

    def dependencies(self, s: State, position: Position) -> frozenset[Position]:
        """The writes that a replica must apply before this request."""
        return frozenset(each for each in s.sent if each < position)

    def winner(self, writes: tuple[Position, ...]) -> Position:
        """The write that a read returns, among those to its key that the replica has applied."""
        return max(writes)

    # -- the consistency models, each stronger than the one before --

    def empty(self) -> Memory:
        return Memory(Map.fill(self.every(Key), None))

    @always
    def causal(self, s: State) -> bool:
        """No read returns a value that was overwritten in its causal past."""
        return has_causal_order(s.history, self.empty())

    @always
    def timestamp_ordered(self, s: State) -> bool:
        """One total order of writes explains every read: it returns the last write in its causal past."""
        pasts = self.causal_pasts(s.history)
        left = frozenset(range(len(s.history)))
        for _ in range(self.requests):  # only a cycle is left
            left = frozenset(b for b in left if any(self.must_precede(s.history, pasts, a, b) for a in left))
        return not left and not any(
            None in op.replies and self.writes(s.history, earlier, op.request.key)
            for position, op in enumerate(s.history)
            for earlier in pasts[position]
        )

    @always
    def sequential(self, s: State) -> bool:
        """One total order of all operations explains every read and respects each client's order."""
        return has_total_order(s.history, self.empty(), False)

    @always
    def linearizable(self, s: State) -> bool:
        """Each operation takes effect at one moment between its invocation and its response."""
        return has_total_order(s.history, self.empty(), True)

    def causal_pasts(self, history: History) -> list[frozenset[Position]]:
        """For each operation, those that precede it in causal order. A read that waits may return a later write."""
        pasts = [
            frozenset(
                a
                for a, other in enumerate(history)
                if (a < b and other.node == op.node) or (a != b and a in op.replies)
            )
            for b, op in enumerate(history)
        ]
        for _ in range(self.requests):
            pasts = [past | frozenset(a for b in past for a in pasts[b]) for past in pasts]
        return pasts

    def must_precede(
        self, history: History, pasts: list[frozenset[Position]], a: Position, b: Position
    ) -> bool:
        """True if `a` causes `b`, or if a read has returned `b` although `a` wrote its key in its causal past."""
        return a in pasts[b] or any(
            a != b and b in op.replies and a in pasts[i] and self.writes(history, a, op.request.key)
            for i, op in enumerate(history)
        )

    @sometimes
    def clients_read_what_others_write(self, s: State) -> bool:
        """A client has read a value that another one has written."""
        return any(
            position in read.replies and read.node != write.node
            for read in s.history
            for position, write in enumerate(s.history)
        )

    # -- availability --

    @fairness
    def fair_participants(self) -> Formula[State]:
        """Clients keep invoking operations, and replicas keep applying them."""
        return all_of(weakly_fair(self.client_reads), weakly_fair(self.replica_applies))

    @temporal
    def every_operation_completes(self) -> Formula[State]:
        """The clients eventually complete all their operations."""
        return eventually(self.all_is_done)

    @final
    def all_is_done(self, s: State) -> bool:
        """All requests have been made and answered."""
        return len(s.history) == self.requests and all(op.replies for op in s.history)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class LinearizableStoreAgainstAll(LinearizableStore):
    """Broken: under a partition, operations may never complete."""

    partitions: bool = True


@frozen
class SequentialStoreAgainstAll(LinearizableStore):
    """Broken: reads are local and may be stale. Under a partition, writes may never complete."""

    partitions: bool = True

    def waits(self, request: Request) -> bool:
        return request.value is not None


@frozen
class TimestampStoreAgainstAll(LinearizableStore):
    """Broken: no client waits, so two clients may each write and then miss the other's write."""

    partitions: bool = True

    def waits(self, request: Request) -> bool:
        return False

    def dependencies(self, s: State, position: Position) -> frozenset[Position]:
        origin = s.applied[s.history[position].node]
        return frozenset(origin[: origin.index(position)]) & s.sent


@frozen
class CausalStoreAgainstAll(TimestampStoreAgainstAll):
    """Broken: the last write to arrive wins, so two readers may order two concurrent writes differently."""

    def winner(self, writes: tuple[Position, ...]) -> Position:
        return writes[-1]
