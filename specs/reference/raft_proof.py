"""The lemmas that prove `reference-raft` for any number of servers, terms, entries, messages and crashes.

The history records what servers forget: every vote, the log of each term's leader, and which server stored which entry.
No server reads it. A *position* in a log counts from 0, and an *index* from 1, as in the paper.

Quorate derives the routine lemmas, such as that a server votes once in a term, and that a leader's indices are in range.
"""

from dataclasses import dataclass

from quorate import NodeId, System, SystemState, frozen, lemma

from specs.reference.raft import (
    Committed,
    AppendEntries,
    AppendReply,
    Entry,
    Index,
    ReferenceRaft,
    RequestVote,
    Server,
    Term,
)


@dataclass(frozen=True)
class Ballot:
    """A server has voted for a candidate."""

    voter: NodeId
    candidate: NodeId
    term: Term


@dataclass(frozen=True)
class Election:
    """A server has led a term."""

    term: Term
    leader: NodeId


@dataclass(frozen=True)
class Led:
    """The leader of a term had an entry in its log."""

    term: Term
    position: Index
    entry: Entry


@dataclass(frozen=True)
class Stored:
    """A server stored an entry during the entry's own term."""

    node: NodeId
    position: Index
    entry: Entry


@dataclass(frozen=True)
class History:
    """`committed` has the entries that leaders have committed directly, which are of their own terms."""

    ballots: frozenset[Ballot] = frozenset()
    elections: frozenset[Election] = frozenset()
    led: frozenset[Led] = frozenset()
    stored: frozenset[Stored] = frozenset()
    committed: frozenset[Led] = frozenset()


State = SystemState[Server, History]


@frozen
class ReferenceRaftProof(ReferenceRaft, System[Server, History]):
    """Raft in one file, with the history and the lemmas of its proof."""

    # The proof is for any size. It searches this one to show that a follower can commit.
    requests: int = 1
    max_term: int = 1

    def remember(self, history: History, me: NodeId, before: Server, after: Server) -> History:
        term, log = after.current_term, after.log
        ballots = history.ballots | {Ballot(me, n, term) for n in self.every(NodeId) if after.voted_for == n}
        stored = history.stored | {Stored(me, i, e) for i, e in enumerate(log) if e.term == term}
        if after.role != "leader":
            return History(ballots, history.elections, history.led, stored, history.committed)
        return History(
            ballots,
            history.elections | {Election(term, me)},
            history.led | {Led(term, i, e) for i, e in enumerate(log)},
            stored,
            history.committed
            | {
                Led(term, i, e)
                for i, e in enumerate(log)
                if before.commit_index <= i < after.commit_index and e.term == term
            },
        )

    def is_most(self, nodes: set[NodeId]) -> bool:
        return 2 * len(nodes) > self.nodes

    def stores(self, server: Server, position: int, entry: Entry) -> bool:
        return position < len(server.log) and server.log[position] == entry

    def is_candidate(self, server: Server, term: int) -> bool:
        return server.role == "candidate" and server.current_term == term

    # -- election safety (§5.2) --

    @lemma
    def elections_have_majorities(self, w: State) -> bool:
        return all(
            self.is_most({n for n in w.nodes if Ballot(n, e.leader, e.term) in w.history.ballots})
            for e in w.history.elections
        )

    @lemma
    def leaders_are_elected_once(self, w: State) -> bool:
        """A leader was elected in its term, and is never a candidate in that term again."""
        return all(
            Election(s.current_term, n) in w.history.elections
            for n, s in w.nodes.items()
            if s.role == "leader"
        ) and all(
            e.term <= w.nodes[e.leader].current_term and not self.is_candidate(w.nodes[e.leader], e.term)
            for e in w.history.elections
        )

    # -- log matching (§5.3) --

    @lemma
    def leader_logs_are_recorded(self, w: State) -> bool:
        """A leader's log is exactly the one that the history has for its term."""
        return all(
            all(Led(s.current_term, i, e) in w.history.led for i, e in enumerate(s.log))
            and all(self.stores(s, x.position, x.entry) for x in w.history.led if x.term == s.current_term)
            for s in w.nodes.values()
            if s.role == "leader"
        )

    @lemma
    def leader_logs_have_elections(self, w: State) -> bool:
        return all(any(e.term == x.term for e in w.history.elections) for x in w.history.led)

    @lemma
    def one_entry_per_position(self, w: State) -> bool:
        """Each term has a single log."""
        led = w.history.led
        return all(
            x.entry == y.entry for x in led for y in led if (x.term, x.position) == (y.term, y.position)
        )

    @lemma
    def entry_terms_are_bounded(self, w: State) -> bool:
        """No log has an entry of a term that its server has not reached."""
        return all(0 < x.entry.term <= x.term for x in w.history.led) and all(
            e.term <= s.current_term for s in w.nodes.values() for e in s.log
        )

    @lemma
    def logs_follow_leaders(self, w: State) -> bool:
        """Up to each entry, a server's log is that of the leader that created the entry."""
        return all(
            Led(later.term, i, e) in w.history.led
            for s in w.nodes.values()
            for j, later in enumerate(s.log)
            for i, e in enumerate(s.log)
            if i <= j
        )

    @lemma
    def leader_logs_follow_leaders(self, w: State) -> bool:
        """So is the log of every past leader."""
        led = w.history.led
        return all(
            Led(y.entry.term, x.position, x.entry) in led
            for x in led
            for y in led
            if x.term == y.term and x.position <= y.position
        )

    @lemma
    def leader_logs_have_no_gaps(self, w: State) -> bool:
        """A leader that had an entry also had all that preceded it in its creator's log."""
        led = w.history.led
        return all(
            Led(y.term, x.position, x.entry) in led
            for x in led
            for y in led
            if x.term == y.entry.term and x.position <= y.position
        )

    @lemma
    def appends_come_from_leader_logs(self, w: State) -> bool:
        """AppendEntries carries a segment of the log of its term's leader."""
        return all(
            Election(p.message.term, p.sender) in w.history.elections and self.is_segment(w, p.message)
            for p in w.sent
            if isinstance(p.message, AppendEntries)
        )

    def is_segment(self, w: State, m: AppendEntries) -> bool:
        led, previous = w.history.led, (m.term, m.prev_log_index - 1, m.prev_log_term)
        return (m.entry is None or Led(m.term, m.prev_log_index, m.entry) in led) and (
            m.prev_log_index == 0 or any((x.term, x.position, x.entry.term) == previous for x in led)
        )

    # -- leader completeness (§5.4.3) --
    # As in Paxos, the argument covers every entry that a majority may yet store, and not only the committed ones.

    def is_choosable(self, w: State, position: int, entry: Entry) -> bool:
        """True if each server of a majority has stored the entry, or has not left its term."""
        return self.is_most(
            {
                n
                for n, s in w.nodes.items()
                if s.current_term <= entry.term or Stored(n, position, entry) in w.history.stored
            }
        )

    @lemma
    def stored_entries_are_recorded(self, w: State) -> bool:
        """A server has stored the entries of its current term, and only such as a leader created."""
        return all(
            Stored(n, i, e) in w.history.stored
            for n, s in w.nodes.items()
            for i, e in enumerate(s.log)
            if e.term == s.current_term
        ) and all(
            Led(a.entry.term, a.position, a.entry) in w.history.led
            and a.entry.term <= w.nodes[a.node].current_term
            for a in w.history.stored
        )

    @lemma
    def servers_keep_choosable_entries(self, w: State) -> bool:
        return all(
            self.stores(w.nodes[a.node], a.position, a.entry)
            for a in w.history.stored
            if self.is_choosable(w, a.position, a.entry)
        )

    @lemma
    def vote_requests_are_accurate(self, w: State) -> bool:
        """RequestVote describes its sender's log for as long as that is a candidate."""
        return all(
            self.describes(p.message, w.nodes[p.sender]) for p in w.sent if isinstance(p.message, RequestVote)
        )

    def describes(self, m: RequestVote, server: Server) -> bool:
        if not self.is_candidate(server, m.term):
            return m.term <= server.current_term
        return m.last_log_index == len(server.log) and m.last_log_term == server.term_at(len(server.log))

    @lemma
    def candidates_have_choosable_entries(self, w: State) -> bool:
        """A candidate has every choosable entry that one of its voters stored in an earlier term."""
        return all(
            self.stores(w.nodes[b.candidate], a.position, a.entry)
            for b in w.history.ballots
            if self.is_candidate(w.nodes[b.candidate], b.term)
            for a in w.history.stored
            if a.node == b.voter and a.entry.term < b.term and self.is_choosable(w, a.position, a.entry)
        )

    @lemma
    def leaders_have_choosable_entries(self, w: State) -> bool:
        return all(
            Led(e.term, x.position, x.entry) in w.history.led
            for x in w.history.led
            if x.term == x.entry.term and self.is_choosable(w, x.position, x.entry)
            for e in w.history.elections
            if x.term < e.term
        )

    # -- commitment and state machine safety (§5.4.2) --

    def has_stored(self, w: State, n: NodeId, term: int, index: int) -> bool:
        """True if the server has stored the term's own entries up to an index."""
        return all(
            Stored(n, x.position, x.entry) in w.history.stored
            for x in w.history.led
            if x.term == x.entry.term == term and x.position < index
        )

    @lemma
    def acknowledgements_are_accurate(self, w: State) -> bool:
        return all(
            self.is_accurate(w, p.sender, p.message)
            for p in w.sent
            if isinstance(p.message, AppendReply) and p.message.match_index > 0
        )

    def is_accurate(self, w: State, sender: NodeId, m: AppendReply) -> bool:
        return self.has_stored(w, sender, m.term, m.match_index) and any(
            x.term == m.term and x.position >= m.match_index - 1 for x in w.history.led
        )

    @lemma
    def match_indices_are_accurate(self, w: State) -> bool:
        return all(
            self.has_stored(w, peer, s.current_term, index) and index <= len(s.log)
            for s in w.nodes.values()
            if s.role == "leader"
            for peer, index in s.match_index.items()
        )

    @lemma
    def commits_have_majorities(self, w: State) -> bool:
        return all(
            c in w.history.led
            and c.term == c.entry.term
            and self.is_most({n for n in w.nodes if Stored(n, c.position, c.entry) in w.history.stored})
            for c in w.history.committed
        )

    @lemma
    def replies_are_committed(self, w: State) -> bool:
        return all(
            c.index > 0 and Led(c.entry.term, c.index - 1, c.entry) in w.history.committed
            for c in w.replies
            if isinstance(c, Committed)
        )

    @lemma
    def leader_commits_are_justified(self, w: State) -> bool:
        """The commit index in AppendEntries was reached in its term, or in an earlier one."""
        return all(
            any(
                c.term <= p.message.term and c.position + 1 >= p.message.leader_commit
                for c in w.history.committed
            )
            for p in w.sent
            if isinstance(p.message, AppendEntries) and p.message.leader_commit > 0
        )

    @lemma
    def commit_indices_are_justified(self, w: State) -> bool:
        """Up to its commit index, a server has the log of a leader that committed at least as much."""
        return all(
            s.commit_index <= len(s.log)
            and any(
                all(Led(c.term, i, e) in w.history.led for i, e in enumerate(s.log) if i < s.commit_index)
                for c in w.history.committed
                if c.term <= s.current_term and c.position + 1 >= s.commit_index
            )
            for s in w.nodes.values()
            if s.commit_index > 0
        )

    @lemma
    def later_leaders_have_committed_entries(self, w: State) -> bool:
        """This follows from the other lemmas, but a solver would not find it on its way to state machine safety."""
        return all(
            Led(e.term, c.position, c.entry) in w.history.led
            for c in w.history.committed
            for e in w.history.elections
            if c.term < e.term
        )
