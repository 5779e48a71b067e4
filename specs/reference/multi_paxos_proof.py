"""The lemmas that prove `multi-paxos` for any number of servers, ballots, slots, messages and crashes.

The history records what servers forget: who promised whom, and every proposal and acceptance. No server reads it.
The main lemma is Lamport's P2b, stated for every proposal that a majority may still accept.

Quorate derives the routine lemmas, such as that each acceptance is recorded, and that a ballot has one proposal for a slot.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from quorate import NodeId, System, SystemState, frozen, lemma

from specs.reference.multi_paxos import (
    Accept,
    Ballot,
    MultiPaxos,
    Promise,
    Proposal,
    Server,
    Slot,
)


@dataclass(frozen=True)
class Backing:
    """A proposer has counted an acceptor's promise."""

    acceptor: NodeId
    ballot: Ballot
    proposer: NodeId


@dataclass(frozen=True)
class Election:
    """A proposer has led a ballot."""

    ballot: Ballot
    leader: NodeId


@dataclass(frozen=True)
class Issued:
    """A leader has made a proposal for a slot."""

    slot: Slot
    proposal: Proposal


@dataclass(frozen=True)
class Acceptance:
    """An acceptor has accepted a proposal for a slot."""

    acceptor: NodeId
    slot: Slot
    proposal: Proposal


@dataclass(frozen=True)
class History:
    """`decided` has the proposals that a leader has seen a majority accept."""

    backings: frozenset[Backing] = frozenset()
    elections: frozenset[Election] = frozenset()
    issued: frozenset[Issued] = frozenset()
    acceptances: frozenset[Acceptance] = frozenset()
    decided: frozenset[Issued] = frozenset()


State = SystemState[Server, History]


@frozen
class MultiPaxosProof(MultiPaxos, System[Server, History]):
    """Multi-Paxos with the history and the lemmas of its proof."""

    max_log: int = 1  # the prover tries this size first

    def remember(self, history: History, me: NodeId, before: Server, after: Server) -> History:
        backings = history.backings | {Backing(n, after.promised, me) for n in after.promises}
        acceptances = history.acceptances | {Acceptance(me, i, p) for i, p in enumerate(after.accepted)}
        if after.role != "leader":
            return History(backings, history.elections, history.issued, acceptances, history.decided)
        return History(
            backings,
            history.elections | {Election(after.promised, me)},
            history.issued | {Issued(i, p) for i, p in enumerate(after.accepted)},
            acceptances,
            history.decided | {Issued(i, after.accepted[i]) for i in range(before.chosen, after.chosen)},
        )

    def is_most(self, nodes: set[NodeId]) -> bool:
        return 2 * len(nodes) > self.nodes

    def reaches(self, log: Sequence[Proposal], slot: int, ballot: int) -> bool:
        return slot < len(log) and log[slot].ballot >= ballot

    # -- one leader for each ballot --

    @lemma
    def promises_are_given_once(self, w: State) -> bool:
        """An acceptor has reached each ballot that it has promised, and has promised it to one proposer."""
        return all(
            p.message.ballot <= w.nodes[p.sender].promised
            and all(
                q.to == p.to
                for q in w.sent
                if isinstance(q.message, Promise)
                and (q.sender, q.message.ballot) == (p.sender, p.message.ballot)
            )
            and all(
                b.proposer == p.to
                for b in w.history.backings
                if (b.acceptor, b.ballot) == (p.sender, p.message.ballot)
            )
            for p in w.sent
            if isinstance(p.message, Promise)
        )

    @lemma
    def backings_are_given_once(self, w: State) -> bool:
        """The same holds for the promises that were counted, among them a proposer's own."""
        backings = w.history.backings
        return (
            all(Backing(n, s.promised, me) in backings for me, s in w.nodes.items() for n in s.promises)
            and all(b.ballot <= w.nodes[b.acceptor].promised for b in backings)
            and all(
                a.proposer == b.proposer
                for a in backings
                for b in backings
                if (a.acceptor, a.ballot) == (b.acceptor, b.ballot)
            )
        )

    @lemma
    def elections_have_majorities(self, w: State) -> bool:
        return all(
            self.is_most({n for n in w.nodes if Backing(n, e.ballot, e.leader) in w.history.backings})
            for e in w.history.elections
        )

    @lemma
    def leaders_are_elected_once(self, w: State) -> bool:
        """A leader was elected in its ballot, and never campaigns for it again."""
        return all(
            Election(s.promised, n) in w.history.elections for n, s in w.nodes.items() if s.role == "leader"
        ) and all(
            e.ballot < s.promised or (e.ballot == s.promised and s.role != "candidate")
            for e in w.history.elections
            for n, s in w.nodes.items()
            if n == e.leader
        )

    # -- one proposal for each ballot and slot --

    @lemma
    def proposals_have_leaders(self, w: State) -> bool:
        """So nothing has been proposed in a ballot when its leader is elected."""
        return all(any(e.ballot == x.proposal.ballot for e in w.history.elections) for x in w.history.issued)

    @lemma
    def a_leader_has_exactly_its_proposals(self, w: State) -> bool:
        return all(
            all(p.ballot == s.promised for p in s.accepted)
            and all(
                x.slot < len(s.accepted) and s.accepted[x.slot] == x.proposal
                for x in w.history.issued
                if x.proposal.ballot == s.promised
            )
            for s in w.nodes.values()
            if s.role == "leader"
        )

    @lemma
    def acceptances_are_kept(self, w: State) -> bool:
        """An acceptor accepts only what was proposed, and replaces it only by a proposal with a higher ballot."""
        return all(
            Issued(a.slot, a.proposal) in w.history.issued
            and a.proposal.ballot <= w.nodes[a.acceptor].promised
            and self.reaches(w.nodes[a.acceptor].accepted, a.slot, a.proposal.ballot)
            for a in w.history.acceptances
        )

    @lemma
    def accepts_come_in_order(self, w: State) -> bool:
        """Accept carries a leader's proposal, to an acceptor that has accepted all earlier slots."""
        return all(
            (
                p.message.command is None
                or Issued(p.message.slot, Proposal(p.message.ballot, p.message.command)) in w.history.issued
            )
            and p.message.slot <= len(w.nodes[p.to].accepted)
            and all(
                old.ballot >= p.message.ballot
                for i, old in enumerate(w.nodes[p.to].accepted)
                if i < p.message.slot
            )
            for p in w.sent
            if isinstance(p.message, Accept)
        )

    @lemma
    def next_slots_are_accurate(self, w: State) -> bool:
        return all(
            count <= len(w.nodes[n].accepted)
            and all(old.ballot >= s.promised for i, old in enumerate(w.nodes[n].accepted) if i < count)
            and all(
                Acceptance(n, i, p) in w.history.acceptances for i, p in enumerate(s.accepted) if i < count
            )
            for s in w.nodes.values()
            if s.role == "leader"
            for n, count in s.next_slot.items()
        )

    # -- later ballots propose what may have been chosen (P2b) --

    def reports(self, w: State, log: Sequence[Proposal], acceptor: NodeId, ballot: int) -> bool:
        """True if a log covers whatever the acceptor has accepted below a ballot."""
        return all(
            self.reaches(log, a.slot, a.proposal.ballot)
            for a in w.history.acceptances
            if a.acceptor == acceptor and a.proposal.ballot < ballot
        )

    def is_choosable(self, w: State, x: Issued) -> bool:
        """True if each acceptor of a majority has accepted the proposal, or still may."""
        return self.is_most(
            {
                n
                for n, s in w.nodes.items()
                if s.promised <= x.proposal.ballot
                or Acceptance(n, x.slot, x.proposal) in w.history.acceptances
            }
        )

    @lemma
    def promises_are_accurate(self, w: State) -> bool:
        return all(
            self.reports(w, p.message.accepted, p.sender, p.message.ballot)
            and all(Issued(i, old) in w.history.issued for i, old in enumerate(p.message.accepted))
            for p in w.sent
            if isinstance(p.message, Promise)
        )

    @lemma
    def candidates_know_the_highest_proposals(self, w: State) -> bool:
        return all(
            all(self.reports(w, s.reported, n, s.promised) for n in s.promises)
            and all(Issued(i, old) in w.history.issued for i, old in enumerate(s.reported))
            and len(s.accepted) <= len(s.reported)
            for s in w.nodes.values()
            if s.role == "candidate"
        )

    @lemma
    def leaders_have_choosable_slots(self, w: State) -> bool:
        """So a new command goes into a slot in which nothing can have been chosen."""
        return all(
            x.slot < len(s.accepted)
            for s in w.nodes.values()
            if s.role == "leader"
            for x in w.history.issued
            if x.proposal.ballot < s.promised and self.is_choosable(w, x)
        )

    @lemma
    def later_proposals_repeat_choosable_ones(self, w: State) -> bool:
        return all(
            x.proposal.command == y.proposal.command
            for x in w.history.issued
            if self.is_choosable(w, x)
            for y in w.history.issued
            if x.slot == y.slot and x.proposal.ballot < y.proposal.ballot
        )

    # -- learning --

    def is_decided(self, w: State, slot: int, ballot: int) -> bool:
        return any(d.slot == slot and d.proposal.ballot <= ballot for d in w.history.decided)

    @lemma
    def decisions_have_majorities(self, w: State) -> bool:
        return all(
            d in w.history.issued
            and self.is_most(
                {n for n in w.nodes if Acceptance(n, d.slot, d.proposal) in w.history.acceptances}
            )
            for d in w.history.decided
        )

    @lemma
    def learned_slots_are_decided(self, w: State) -> bool:
        """A server learns a slot only with a proposal from the deciding ballot or a later one."""
        return all(
            self.is_decided(w, i, p.ballot)
            for s in w.nodes.values()
            for i, p in enumerate(s.accepted)
            if i < s.chosen
        ) and all(
            self.is_decided(w, i, p.message.ballot)
            for p in w.sent
            if isinstance(p.message, Accept)
            for i, _ in enumerate(w.nodes[p.to].accepted)
            if i < min(p.message.chosen, p.message.slot)
        )
