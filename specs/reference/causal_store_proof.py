"""The lemmas that prove `reference-causal-store` for any number of replicas, updates, messages and crashes."""

from quorate import always, frozen, lemma

from specs.reference.causal_store import ReferenceCausalStore, State, Update


@frozen
class ReferenceCausalStoreProof(ReferenceCausalStore):
    """The causal store with the lemmas of its proof."""

    # The proof covers all values of these bounds. Small ones shorten the searches that accompany it.
    max_in_flight: int = 1
    largest_int: int = 1

    strings: int = 2

    @lemma
    def clocks_count_real_updates(self, w: State) -> bool:
        return all(
            n in r.clock and n in w.nodes[n].clock and r.clock[n] <= w.nodes[n].clock[n]
            for r in w.nodes.values()
            for n in w.nodes
        ) and all(p.message in w.nodes[p.sender].log for p in w.sent if isinstance(p.message, Update))

    @lemma
    def a_clock_covers_the_applied_updates(self, w: State) -> bool:
        return all(u.clock[n] <= r.clock[n] for r in w.nodes.values() for u in r.log for n in w.nodes)

    @always
    def a_dot_names_one_update(self, w: State) -> bool:
        return all(
            u == v
            for a in w.nodes.values()
            for u in a.log
            for b in w.nodes.values()
            for v in b.log
            if u.dot() == v.dot()
        )

    @lemma
    def a_clock_counts_only_applied_updates(self, w: State) -> bool:
        return all(
            any(v.dot() == u.dot() for v in b.log)
            for a in w.nodes.values()
            for u in a.log
            for b in w.nodes.values()
            if u.is_counted_by(b.clock)
        )
