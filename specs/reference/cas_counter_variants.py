"""Mistakes in `reference-cas-counter`. Each variant changes one thing."""

from quorate import NodeId, System, each, frozen

from specs.reference.cas_counter import Client, CompareAndSwap, Count, Outcome, ReferenceCasCounter, Register


class BlindRegister(Register):
    def compare_and_swap(self, m: CompareAndSwap, client: NodeId) -> None:
        super().compare_and_swap(CompareAndSwap(m.sequence, self.value, m.new), client)


@frozen
class ReferenceCasCounterWritesBlindly(ReferenceCasCounter, System[BlindRegister | Client]):
    """Broken: the write is unconditional, so two clients that have seen the same value lose an increment."""


class ForgetfulRegister(Register):
    outcomes: dict[NodeId, Outcome] = each(Outcome(0, False, 0))


@frozen
class ReferenceCasCounterCountsTwice(ReferenceCasCounter, System[ForgetfulRegister | Client]):
    """Broken: a crash erases the outcomes, so a repeated swap fails and its client increments again."""


class IdleClient(Client):
    def swap(self) -> None:
        self.reply(Count(self.seen + 1))


@frozen
class ReferenceCasCounterStoresNothing(ReferenceCasCounter, System[Register | IdleClient]):
    """Broken: an increment returns the value plus one, and never stores it."""
