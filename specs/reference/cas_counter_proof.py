"""The lemma that proves `reference-cas-counter` for any number of clients, increments, messages and crashes."""

from quorate import frozen, lemma

from specs.reference.cas_counter import Client, CompareAndSwap, ReferenceCasCounter, State


@frozen
class ReferenceCasCounterProof(ReferenceCasCounter):
    """The compare-and-swap counter with the lemma of its proof."""

    # The proof covers all values of this bound. A small one shortens the searches that accompany it.
    max_in_flight: int = 1

    @lemma
    def swaps_add_one(self, w: State) -> bool:
        return all(
            p.message.new == p.message.expected + 1 for p in w.sent if isinstance(p.message, CompareAndSwap)
        ) and all(
            c.pending is None or c.pending.new == c.pending.expected + 1
            for c in w.nodes.values()
            if isinstance(c, Client)
        )
