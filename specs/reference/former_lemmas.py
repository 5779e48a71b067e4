"""The routine lemmas that the reference proofs had in version 0.3, and that `quorate prove` now derives.

The library's own proofs do not assume them. They are used if one of them is selected by name, with `--no-find-lemmas`,
and by a subclass. A new proof needs nothing from this file.
"""

from typing import Any

from quorate import NodeId, SystemState, lemma

from specs.reference import multi_paxos, raft
from specs.reference.two_phase_commit import Coordinator, Decision, Participant, Prepare, State, Vote

RaftState = SystemState[raft.Server, Any]
PaxosState = SystemState[multi_paxos.Server, Any]


class FormerRaftLemmas:
    """A base of `ReferenceRaftProof`."""

    __slots__ = ()

    @lemma
    def only_leaders_have_heartbeats(self, w: RaftState) -> bool:
        return all(s.role == "leader" or "heartbeat" not in w.timers[n] for n, s in w.nodes.items())

    @lemma
    def candidates_vote_for_themselves(self, w: RaftState) -> bool:
        return all(
            s.voted_for == n and s.current_term > 0 for n, s in w.nodes.items() if s.role != "follower"
        )

    @lemma
    def progress_is_within_the_log(self, w: RaftState) -> bool:
        """A leader has indices for all followers, and they lie within its log."""
        return all(
            peer in s.next_index
            and peer in s.match_index
            and s.next_index[peer] <= len(s.log) + 1
            and s.match_index[peer] <= len(s.log)
            for n, s in w.nodes.items()
            for peer in w.nodes
            if s.role == "leader" and peer != n
        )

    @lemma
    def no_messages_to_self(self, w: RaftState) -> bool:
        return all(p.sender != p.to for p in w.sent)

    @lemma
    def votes_are_recorded(self, w: RaftState) -> bool:
        """The history has every vote that is stored, counted or sent."""
        ballots = {(b.voter, b.candidate, b.term) for b in w.history.ballots}
        return (
            all(
                (n, s.voted_for, s.current_term) in ballots
                for n, s in w.nodes.items()
                if s.voted_for is not None
            )
            and all((voter, n, s.current_term) in ballots for n, s in w.nodes.items() for voter in s.votes)
            and all(
                (p.sender, p.to, p.message.term) in ballots
                for p in w.sent
                if isinstance(p.message, raft.Vote)
            )
        )

    @lemma
    def votes_are_binding(self, w: RaftState) -> bool:
        """A voter remembers its vote until it leaves the term, and the candidate has reached that term."""
        return all(
            b.term <= min(w.nodes[b.voter].current_term, w.nodes[b.candidate].current_term)
            and (b.term < w.nodes[b.voter].current_term or w.nodes[b.voter].voted_for == b.candidate)
            for b in w.history.ballots
        )

    @lemma
    def one_vote_per_term(self, w: RaftState) -> bool:
        ballots = w.history.ballots
        return all(
            a.candidate == b.candidate
            for a in ballots
            for b in ballots
            if (a.voter, a.term) == (b.voter, b.term)
        )


class FormerPaxosLemmas:
    """A base of `MultiPaxosProof`."""

    __slots__ = ()

    @lemma
    def only_leaders_have_heartbeats(self, w: PaxosState) -> bool:
        return all(s.role == "leader" or "heartbeat" not in w.timers[n] for n, s in w.nodes.items())

    @lemma
    def counts_are_within_the_log(self, w: PaxosState) -> bool:
        """So no handler fails."""
        return all(s.chosen <= len(s.accepted) for s in w.nodes.values()) and all(
            peer in s.next_slot and s.next_slot[peer] <= len(s.accepted)
            for n, s in w.nodes.items()
            for peer in w.nodes
            if s.role == "leader" and peer != n
        )

    @lemma
    def no_messages_to_self(self, w: PaxosState) -> bool:
        return all(p.sender != p.to for p in w.sent)

    @lemma
    def one_proposal_per_ballot(self, w: PaxosState) -> bool:
        issued = w.history.issued
        return all(
            x == y
            for x in issued
            for y in issued
            if (x.slot, x.proposal.ballot) == (y.slot, y.proposal.ballot)
        )

    @lemma
    def acceptances_are_recorded(self, w: PaxosState) -> bool:
        return all(
            any((a.acceptor, a.slot, a.proposal) == (n, i, p) for a in w.history.acceptances)
            for n, s in w.nodes.items()
            for i, p in enumerate(s.accepted)
        )

    @lemma
    def acknowledgements_are_accurate(self, w: PaxosState) -> bool:
        return all(
            any(
                (a.acceptor, a.slot, a.proposal.ballot) == (p.sender, p.message.slot, p.message.ballot)
                for a in w.history.acceptances
            )
            for p in w.sent
            if isinstance(p.message, multi_paxos.Accepted)
        )

    @lemma
    def replies_are_decided(self, w: PaxosState) -> bool:
        return all(
            any((d.slot, d.proposal.command) == (c.slot, c.command) for d in w.history.decided)
            for c in w.replies
        )


class FormerCommitLemmas:
    """A base of `ReferenceTwoPhaseCommitProof`."""

    __slots__ = ()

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
