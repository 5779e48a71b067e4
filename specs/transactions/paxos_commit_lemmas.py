"""The proof of Paxos Commit: why its promises hold, for any number of resource managers, acceptors and ballots.

A lemma is an auxiliary invariant: no promise of the protocol, but what must be known of a state to see that no step
leads out of the promises.  The first part is the proof of Paxos (`specs.consensus.paxos`), once more for each resource
manager; the second part is about the transaction.
"""

from __future__ import annotations

from checker.lang import frozen, lemma, majorities
from checker.lang.model import Universe
from specs.transactions.paxos_commit_messages import (
    Acceptor,
    Ballot,
    BallotOrNone,
    Decided,
    Phase1b,
    Phase2a,
    Phase2b,
    Quorum,
    State,
    Value,
)
from specs.transactions.transaction_commit import RM, Outcome, Phase


@frozen
class PaxosCommitLemmas(Universe):
    """Auxiliary invariants, and the words that they are said in; no model."""

    def majorities(self) -> frozenset[Quorum]:
        """The smallest majorities: what a larger one has, one of these has."""
        return majorities(self.every(Acceptor))

    def is_chosen(self, s: State, rm: RM, value: Value) -> bool:
        """Whether a majority has voted for a value in one ballot."""
        return any(
            all(Phase2b(a, rm, b, value) in s.msgs for a in quorum)
            for b in self.every(Ballot)
            for quorum in self.majorities()
        )

    # -- what is chosen of a resource manager --
    #
    # What a leader proposes keeps to what may have been chosen in earlier ballots (the last lemma of this part).  It
    # learns that from the promises of a majority, and the others say that these can be relied on: what is reported
    # was voted, and no later vote is left out.

    @lemma
    def one_proposal_per_ballot(self, s: State) -> bool:
        """Not both values are proposed in a ballot."""
        # So all votes of a ballot are for the same value.
        return not any(
            Phase2a(m.ins, m.bal, Value.PREPARED) in s.msgs and Phase2a(m.ins, m.bal, Value.ABORTED) in s.msgs
            for m in s.msgs
            if isinstance(m, Phase2a)
        )

    @lemma
    def whoever_works_has_proposed_nothing(self, s: State) -> bool:
        """In ballot 0 there is no proposal of a resource manager that is still working."""
        # It proposes there once it is prepared, or has aborted, and that is once.
        return all(m.bal > 0 or s.phase[m.ins] is not Phase.WORKING for m in s.msgs if isinstance(m, Phase2a))

    @lemma
    def only_proposals_get_votes(self, s: State) -> bool:
        """Every vote is for what was proposed in its ballot."""
        # So votes inherit what is known of proposals.
        return all(Phase2a(m.ins, m.bal, m.val) in s.msgs for m in s.msgs if isinstance(m, Phase2b))

    @lemma
    def last_vote_is_remembered(self, s: State) -> bool:
        """What an acceptor remembers as its last vote is the highest that it has cast."""
        # What it remembers is what it will report.
        return all(m.bal <= s.cast[m.acc][m.ins].bal for m in s.msgs if isinstance(m, Phase2b))

    @lemma
    def last_votes_lie_behind(self, s: State) -> bool:
        """Nobody has voted above the ballot it is in."""
        # Otherwise a new vote might be lower than the one remembered, which it replaces.
        return all(s.cast[a][rm].bal <= s.cast[a][rm].mbal for a in s.cast for rm in s.phase)

    @lemma
    def last_votes_were_cast(self, s: State) -> bool:
        """Where an acceptor remembers a last vote, it has cast that vote."""
        # So what it will report is true.
        return all(
            self.was_cast(s, a, rm, s.cast[a][rm].bal, s.cast[a][rm].val) for a in s.cast for rm in s.phase
        )

    def was_cast(self, s: State, a: Acceptor, rm: RM, b: BallotOrNone, value: Value | None) -> bool:
        """Whether an acceptor has cast what it says is its last vote; without one it names no value."""
        return value is None if b == -1 else value is not None and Phase2b(a, rm, b, value) in s.msgs

    @lemma
    def promises_are_kept(self, s: State) -> bool:
        """Nobody is in a ballot below one that it has promised to take part in."""
        # So no vote is cast below it any more, and a report to its leader stays complete.
        return all(m.mbal <= s.cast[m.acc][m.ins].mbal for m in s.msgs if isinstance(m, Phase1b))

    @lemma
    def reported_votes_were_cast(self, s: State) -> bool:
        """Every vote that is reported has been cast."""
        # So it was for what was proposed in its ballot, and that was safe there.
        return all(self.was_cast(s, m.acc, m.ins, m.bal, m.val) for m in s.msgs if isinstance(m, Phase1b))

    @lemma
    def reports_leave_no_vote_out(self, s: State) -> bool:
        """Between the vote that it reports and the ballot that it joins, an acceptor has cast none."""
        # So nothing was chosen there: the leader need not look further back than the last vote.
        return not any(
            vote.acc == m.acc and vote.ins == m.ins and m.bal < vote.bal < m.mbal
            for m in s.msgs
            if isinstance(m, Phase1b)
            for vote in s.msgs
            if isinstance(vote, Phase2b)
        )

    @lemma
    def no_majority_chooses_another(self, s: State) -> bool:
        """Where a value is proposed, each majority has a member that keeps it from choosing the other one earlier."""
        # This is what a leader learns from a majority, and why one value is chosen.
        return all(
            any(s.cast[a][m.ins].mbal > b and Phase2b(a, m.ins, b, other) not in s.msgs for a in majority)
            for m in s.msgs
            if isinstance(m, Phase2a)
            for b in range(m.bal)
            for other in Value
            if other is not m.val
            for majority in self.majorities()
        )

    # -- what is decided of the transaction --
    #
    # What is decided was chosen.  So there is one decision, and before a commit every resource manager has said that it
    # is prepared.  Then none of them can have aborted by itself.

    @lemma
    def a_commit_was_chosen(self, s: State) -> bool:
        """If the decision is to commit, it is chosen of every resource manager that it is prepared."""
        # A second leader may look at what is chosen, and must not decide otherwise.
        return Decided(Outcome.COMMIT) not in s.msgs or all(
            self.is_chosen(s, rm, Value.PREPARED) for rm in s.phase
        )

    @lemma
    def an_abort_was_chosen(self, s: State) -> bool:
        """If the decision is to abort, it is chosen of some resource manager that it has aborted."""
        # For the same reason.
        return Decided(Outcome.ABORT) not in s.msgs or any(
            self.is_chosen(s, rm, Value.ABORTED) for rm in s.phase
        )

    @lemma
    def only_the_prepared_are_proposed_as_such(self, s: State) -> bool:
        """A leader proposes that a resource manager is prepared only if the resource manager itself has proposed that."""
        # A leader only repeats it, and so a commit needs a word of each.
        return all(
            Phase2a(m.ins, 0, Value.PREPARED) in s.msgs
            for m in s.msgs
            if isinstance(m, Phase2a) and m.val is Value.PREPARED
        )

    @lemma
    def only_the_decision_commits(self, s: State) -> bool:
        """No resource manager has committed unless that is the decision."""
        # Otherwise others might still abort.
        return Decided(Outcome.COMMIT) in s.msgs or all(s.phase[rm] is not Phase.COMMITTED for rm in s.phase)

    @lemma
    def whoever_aborts_says_so_or_was_told(self, s: State) -> bool:
        """A resource manager has aborted because of the decision, or has proposed that in its ballot 0."""
        # A resource manager that aborts of its own accord can then not be taken for prepared.
        return all(
            Decided(Outcome.ABORT) in s.msgs or Phase2a(rm, 0, Value.ABORTED) in s.msgs
            for rm in s.phase
            if s.phase[rm] is Phase.ABORTED
        )
