"""The lemmas that prove `reference-two-phase-commit` for any number of participants, messages and crashes."""

from quorate import NodeId, frozen, lemma

from specs.reference.two_phase_commit import (
    Coordinator,
    Decision,
    Participant,
    Prepare,
    ReferenceTwoPhaseCommit,
    State,
    Vote,
)


@frozen
class ReferenceTwoPhaseCommitProof(ReferenceTwoPhaseCommit):
    """Two-phase commit in one file, with the lemmas of its proof."""

    nodes: int = 2  # the prover tries this size first

    def has_decided(self, w: State, transaction: int, commit: bool) -> bool:
        return all(
            c.decisions.get(transaction) == commit for c in w.nodes.values() if isinstance(c, Coordinator)
        )

    def is_bound(self, w: State, n: NodeId, transaction: int) -> bool:
        """True for a participant that is prepared for the transaction, or has the coordinator's decision."""
        p = w.nodes[n]
        if transaction in p.decisions:
            return isinstance(p, Participant) and self.has_decided(w, transaction, p.decisions[transaction])
        return isinstance(p, Participant) and p.prepared == transaction

    @lemma
    def prepares_come_from_the_coordinator(self, w: State) -> bool:
        """A participant answers the sender, which must be able to count its vote."""
        return all(
            isinstance(w.nodes[p.sender], Coordinator) for p in w.sent if isinstance(p.message, Prepare)
        )

    @lemma
    def decisions_are_logged(self, w: State) -> bool:
        """Every decision that was announced is the one in the coordinator's log."""
        return all(self.has_decided(w, reply.transaction, reply.commit) for reply in w.replies) and all(
            self.has_decided(w, p.message.transaction, p.message.commit)
            for p in w.sent
            if isinstance(p.message, Decision)
        )

    @lemma
    def the_current_transaction_is_undecided(self, w: State) -> bool:
        """So a timeout reverses no decision."""
        return all(c.current not in c.decisions for c in w.nodes.values() if isinstance(c, Coordinator))

    @lemma
    def a_yes_binds(self, w: State) -> bool:
        return all(
            isinstance(w.nodes[p.sender], Participant)
            and (not p.message.yes or self.is_bound(w, p.sender, p.message.transaction))
            for p in w.sent
            if isinstance(p.message, Vote)
        )

    @lemma
    def counted_participants_are_bound(self, w: State) -> bool:
        return all(
            c.current is not None and self.is_bound(w, n, c.current)
            for c in w.nodes.values()
            if isinstance(c, Coordinator)
            for n in c.votes
        )

    @lemma
    def commits_bind_every_participant(self, w: State) -> bool:
        """A node that has committed a transaction has the coordinator's decision, which needed every yes."""
        return all(
            self.has_decided(w, t, True)
            and all(self.is_bound(w, n, t) for n in w.nodes if isinstance(w.nodes[n], Participant))
            for node in w.nodes.values()
            for t, commit in node.decisions.items()
            if commit
        )

    @lemma
    def prepared_transactions_are_undecided(self, w: State) -> bool:
        """So a repeated yes is still binding."""
        return all(p.prepared not in p.decisions for p in w.nodes.values() if isinstance(p, Participant))
