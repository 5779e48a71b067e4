"""A compare-and-swap counter: clients increment a shared register without a lock, and no increment is lost.

If two clients each read a counter and write back one more, one increment is lost. Compare-and-swap makes the write
conditional: the register takes the new value only if it still holds the expected one. A client whose swap fails
learns the current value, and tries again with that.

The comparison and the write are one atomic step, so exactly one swap leads from each value to the next. A swap
fails only because another has succeeded, so some client always makes progress, and a crashed client blocks nobody.
The counter only grows, so it cannot return to an expected value after a change (the ABA problem).

A swap is not safe to repeat. If its answer is lost, the second attempt fails whether or not the first has
succeeded, and a client that went on would count twice. So clients number their swaps, and the register remembers
the outcome of each client's latest one. Messages may then be lost, duplicated and reordered. The register keeps its
disk. Left out: backoff, and replicating the register, which needs consensus.

Source: Maurice Herlihy, "Wait-Free Synchronization", 1991, and Maurice Herlihy and Jeannette Wing,
"Linearizability: A Correctness Condition for Concurrent Objects", 1990.
"""

from dataclasses import dataclass

from quorate import Durable, Goal, Linearizable, NodeId, Role, System, SystemState
from quorate import always, each, frozen, on_message, on_request, on_timer


@dataclass(frozen=True)
class Increment: ...


@dataclass(frozen=True)
class Count:
    value: int


@dataclass(frozen=True)
class CompareAndSwap:
    sequence: int
    expected: int
    new: int


@dataclass(frozen=True)
class Outcome:
    sequence: int
    swapped: bool
    value: int  # what the register holds now


class Register(Role, count=1):
    value: Durable[int] = 0
    outcomes: Durable[dict[NodeId, Outcome]] = each(Outcome(0, False, 0))

    @on_message
    def compare_and_swap(self, m: CompareAndSwap, client: NodeId) -> None:
        """The register compares and writes in one step. A repeated swap gets its first outcome."""
        if m.sequence > self.outcomes[client].sequence:
            swapped = self.value == m.expected
            if swapped:
                self.value = m.new
            self.outcomes[client] = Outcome(m.sequence, swapped, self.value)
        self.send(client, self.outcomes[client])


class Client(Role, replies=Count):
    sequence: Durable[int] = 0
    pending: CompareAndSwap | None = None
    seen: int = 0  # the latest value that this client has seen

    def start(self) -> None:
        self.set_timer("resend")

    @on_request
    def increment(self, request: Increment) -> None:
        """A client needs no read: if its value is out of date, the first swap fails and returns a newer one."""
        if self.pending is None:
            self.swap()

    def swap(self) -> None:
        self.sequence += 1
        self.pending = CompareAndSwap(self.sequence, self.seen, self.seen + 1)
        self.resend()

    @on_timer
    def resend(self) -> None:
        """A swap without an answer is repeated unchanged."""
        if self.pending is not None:
            self.multicast(self.all(Register), self.pending)
        self.set_timer("resend")

    @on_message
    def hear(self, m: Outcome) -> None:
        """A successful swap completes the increment. A failed one has had no effect, so the client tries again."""
        if self.pending is not None and m.sequence == self.sequence:
            self.seen, self.pending = m.value, None
            if m.swapped:
                self.reply(Count(m.value))
            else:
                self.swap()


class Counter:
    """What clients must see: each increment adds one."""

    value: int = 0

    def apply(self, request: Increment) -> Count:
        self.value += 1
        return Count(self.value)


State = SystemState[Register | Client]


@frozen
class ReferenceCasCounter(System[Register | Client]):
    """A linearizable counter that clients increment by compare-and-swap."""

    lossy: bool = True
    crashes: int = 1
    duplicating: bool = True
    max_in_flight: int = 2

    linearizable = Linearizable(Counter)
    serves = Goal.answers(connected="all", all_accepted=True)

    @always
    def no_lost_increment(self, before: State, after: State) -> bool:
        """Each successful swap adds exactly one to the register, and nothing else changes it."""
        return all(
            new.value
            == old.value + int(any(x.swapped and x != old.outcomes[n] for n, x in new.outcomes.items()))
            for old in before.nodes.values()
            for new in after.nodes.values()
            if isinstance(old, Register) and isinstance(new, Register)
        )
