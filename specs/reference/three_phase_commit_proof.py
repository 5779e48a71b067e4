"""The lemmas that prove `reference-three-phase-commit` for any number of sites, transactions, rounds, messages and crashes.

The history records what sites forget once they have decided. No site reads it. The main lemma is that of Paxos:
a later attempt repeats any that a majority may still store.
"""

from dataclasses import dataclass

from quorate import NodeId, System, SystemState, frozen, lemma

from specs.reference.three_phase_commit import (
    Ack,
    Attempt,
    Decision,
    PreDecision,
    ReferenceThreePhaseCommit,
    Report,
    Round,
    Site,
    Transaction,
    Yes,
)


NO_ATTEMPT = (0, False)


@dataclass(frozen=True)
class Voted:
    site: NodeId
    transaction: Transaction


@dataclass(frozen=True)
class Backing:
    """A coordinator has counted a site's report."""

    site: NodeId
    transaction: Transaction
    round: Round
    coordinator: NodeId


@dataclass(frozen=True)
class Tried:
    transaction: Transaction
    attempt: Attempt


@dataclass(frozen=True)
class Stored:
    site: NodeId
    tried: Tried


@dataclass(frozen=True)
class History:
    """`led` has each attempt with its coordinator."""

    votes: frozenset[Voted] = frozenset()
    backings: frozenset[Backing] = frozenset()
    tried: frozenset[Tried] = frozenset()
    led: frozenset[Stored] = frozenset()
    stored: frozenset[Stored] = frozenset()


State = SystemState[Site, History]


@frozen
class ReferenceThreePhaseCommitProof(ReferenceThreePhaseCommit, System[Site, History]):
    """Three-phase commit with the history and the lemmas of its proof."""

    # The proof covers all values of this bound. A small one shortens the searches that accompany it.
    max_round: int = 0

    def remember(self, history: History, me: NodeId, before: Site, after: Site) -> History:
        if after.prepared is None:
            return history
        tried = Tried(after.prepared, after.last_attempt)
        is_stored = after.last_attempt != NO_ATTEMPT and after.last_attempt[0] == after.last_elected
        return History(
            history.votes | {Voted(me, after.prepared)},
            history.backings | {Backing(n, after.prepared, after.last_elected, me) for n in after.heard},
            history.tried | {tried} if after.collects == "acks" else history.tried,
            history.led | {Stored(me, tried)} if after.collects == "acks" else history.led,
            history.stored | {Stored(me, tried)} if is_stored else history.stored,
        )

    def is_most(self, sites: set[NodeId]) -> bool:
        return 2 * len(sites) > self.nodes

    def has_joined(self, w: State, n: NodeId, transaction: int, round: int) -> bool:
        site = w.nodes[n]
        return Voted(n, transaction) in w.history.votes and (
            site.prepared != transaction or site.last_elected >= round
        )

    def is_real(self, w: State, transaction: int, attempt: Attempt) -> bool:
        return attempt == NO_ATTEMPT or Tried(transaction, attempt) in w.history.tried

    @lemma
    def sites_vote_once(self, w: State) -> bool:
        return all(
            w.nodes[v.site].prepared == v.transaction or v.transaction in w.nodes[v.site].decisions
            for v in w.history.votes
        ) and all(
            (s.last_elected, s.last_attempt, s.collects) == (0, NO_ATTEMPT, "nothing") and len(s.heard) == 0
            if s.prepared is None
            else Voted(n, s.prepared) in w.history.votes and s.prepared not in s.decisions
            for n, s in w.nodes.items()
        )

    @lemma
    def a_pre_commit_needs_every_vote(self, w: State) -> bool:
        return all(
            Voted(p.sender, p.message.transaction) in w.history.votes
            for p in w.sent
            if isinstance(p.message, Yes)
        ) and all(
            x.attempt != NO_ATTEMPT and (not x.attempt[1] or Voted(n, x.transaction) in w.history.votes)
            for x in w.history.tried
            for n in w.nodes
        )

    # -- one attempt for each round --

    @lemma
    def reports_are_given_once(self, w: State) -> bool:
        return all(
            self.has_joined(w, p.sender, p.message.transaction, p.message.round)
            and all(
                q.to == p.to
                for q in w.sent
                if isinstance(q.message, Report)
                and (q.sender, q.message.transaction, q.message.round)
                == (p.sender, p.message.transaction, p.message.round)
            )
            and all(
                b.coordinator == p.to
                for b in w.history.backings
                if (b.site, b.transaction, b.round) == (p.sender, p.message.transaction, p.message.round)
            )
            for p in w.sent
            if isinstance(p.message, Report)
        )

    @lemma
    def backings_are_given_once(self, w: State) -> bool:
        backings = w.history.backings
        return (
            all(
                Backing(n, s.prepared, s.last_elected, me) in backings
                for me, s in w.nodes.items()
                if s.prepared is not None
                for n in s.heard
            )
            and all(self.has_joined(w, b.site, b.transaction, b.round) for b in backings)
            and all(
                a.coordinator == b.coordinator
                for a in backings
                for b in backings
                if (a.site, a.transaction, a.round) == (b.site, b.transaction, b.round) and a.round > 0
            )
        )

    @lemma
    def attempts_have_majorities(self, w: State) -> bool:
        """And the coordinator of an attempt never collects reports for its round again."""
        return all(any(x.tried == tried for x in w.history.led) for tried in w.history.tried) and all(
            self.is_most(
                {
                    n
                    for n in w.nodes
                    if Backing(n, x.tried.transaction, x.tried.attempt[0], x.site) in w.history.backings
                }
            )
            and self.has_joined(w, x.site, x.tried.transaction, x.tried.attempt[0])
            and (w.nodes[x.site].prepared, w.nodes[x.site].last_elected, w.nodes[x.site].collects)
            != (x.tried.transaction, x.tried.attempt[0], "reports")
            for x in w.history.led
        )

    @lemma
    def a_round_has_one_attempt(self, w: State) -> bool:
        return all(
            x == y
            for x in w.history.tried
            for y in w.history.tried
            if (x.transaction, x.attempt[0]) == (y.transaction, y.attempt[0])
        )

    # -- later rounds repeat what may have been decided --

    @lemma
    def attempts_are_kept(self, w: State) -> bool:
        return (
            all(
                Tried(p.message.transaction, p.message.attempt) in w.history.tried
                for p in w.sent
                if isinstance(p.message, PreDecision)
            )
            and all(
                self.is_real(w, s.prepared, s.last_attempt) and s.last_attempt[0] <= s.last_elected
                for s in w.nodes.values()
                if s.prepared is not None
            )
            and all(
                x.tried in w.history.tried
                and Voted(x.site, x.tried.transaction) in w.history.votes
                and (
                    w.nodes[x.site].prepared != x.tried.transaction
                    or w.nodes[x.site].last_attempt >= x.tried.attempt
                )
                for x in w.history.stored
            )
        )

    def is_report(self, w: State, n: NodeId, transaction: int, round: int, attempt: Attempt) -> bool:
        """True if an attempt is from an earlier round, and at least as late as any that the site stored in those."""
        return attempt[0] < round and all(
            x.tried.attempt <= attempt
            for x in w.history.stored
            if (x.site, x.tried.transaction) == (n, transaction) and x.tried.attempt[0] < round
        )

    @lemma
    def reports_are_accurate(self, w: State) -> bool:
        return (
            all(
                self.is_real(w, p.message.transaction, p.message.last_attempt)
                and self.is_report(
                    w, p.sender, p.message.transaction, p.message.round, p.message.last_attempt
                )
                for p in w.sent
                if isinstance(p.message, Report)
            )
            and all(
                s.last_attempt[0] < s.last_elected
                and all(self.is_report(w, n, s.prepared, s.last_elected, s.last_attempt) for n in s.heard)
                for s in w.nodes.values()
                if s.prepared is not None and s.collects == "reports"
            )
            and all(s.last_elected == 0 for s in w.nodes.values() if s.collects == "votes")
        )

    def is_choosable(self, w: State, x: Tried) -> bool:
        """True if each site of a majority has stored the attempt, or still may."""
        return self.is_most(
            {
                n
                for n in w.nodes
                if Stored(n, x) in w.history.stored
                or not self.has_joined(w, n, x.transaction, x.attempt[0] + 1)
            }
        )

    def repeats(self, w: State, n: NodeId, transaction: int, round: int, commit: bool) -> bool:
        """True if each choosable attempt that a site has stored before a round has this outcome."""
        return all(
            x.tried.attempt[1] == commit
            for x in w.history.stored
            if (x.site, x.tried.transaction) == (n, transaction)
            and x.tried.attempt[0] < round
            and self.is_choosable(w, x.tried)
        )

    @lemma
    def reports_repeat_choosable_attempts(self, w: State) -> bool:
        return all(
            self.repeats(w, p.sender, p.message.transaction, p.message.round, p.message.last_attempt[1])
            for p in w.sent
            if isinstance(p.message, Report)
        ) and all(
            self.repeats(w, n, s.prepared, s.last_elected, s.last_attempt[1])
            for s in w.nodes.values()
            if s.prepared is not None and s.collects == "reports"
            for n in s.heard
        )

    @lemma
    def a_majority_has_joined_each_attempt(self, w: State) -> bool:
        return all(
            self.is_most({n for n in w.nodes if self.has_joined(w, n, x.transaction, x.attempt[0])})
            for x in w.history.tried
        )

    @lemma
    def later_attempts_repeat_choosable_ones(self, w: State) -> bool:
        return all(
            x.attempt[1] == y.attempt[1]
            for x in w.history.tried
            if self.is_choosable(w, x)
            for y in w.history.tried
            if x.transaction == y.transaction and x.attempt[0] < y.attempt[0]
        )

    # -- decisions --

    @lemma
    def acks_are_accurate(self, w: State) -> bool:
        return all(
            Stored(p.sender, Tried(p.message.transaction, (p.message.round, True))) in w.history.stored
            or Stored(p.sender, Tried(p.message.transaction, (p.message.round, False))) in w.history.stored
            for p in w.sent
            if isinstance(p.message, Ack)
        ) and all(
            s.last_attempt[0] == s.last_elected
            and Stored(me, Tried(s.prepared, s.last_attempt)) in w.history.led
            and Tried(s.prepared, s.last_attempt) in w.history.tried
            and all(Stored(n, Tried(s.prepared, s.last_attempt)) in w.history.stored for n in s.acks)
            for me, s in w.nodes.items()
            if s.prepared is not None and s.collects == "acks"
        )

    def is_justified(self, w: State, transaction: int, commit: bool) -> bool:
        """True if a majority has stored such an attempt, or a site has aborted without voting."""
        return any(
            (x.transaction, x.attempt[1]) == (transaction, commit)
            and self.is_most({n for n in w.nodes if Stored(n, x) in w.history.stored})
            for x in w.history.tried
        ) or (
            not commit
            and any(
                transaction in s.decisions and Voted(n, transaction) not in w.history.votes
                for n, s in w.nodes.items()
            )
        )

    @lemma
    def decisions_are_justified(self, w: State) -> bool:
        return (
            all(
                self.is_justified(w, t, commit) for s in w.nodes.values() for t, commit in s.decisions.items()
            )
            and all(
                p.message.transaction in w.nodes[p.sender].decisions
                and w.nodes[p.sender].decisions[p.message.transaction] == p.message.commit
                for p in w.sent
                if isinstance(p.message, Decision)
            )
            and all(
                self.is_justified(w, reply.transaction, reply.commit)
                for reply in w.replies
                if isinstance(reply, Decision)
            )
        )
