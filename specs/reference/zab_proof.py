"""The lemmas that prove `reference-zab` for any number of servers, epochs, transactions, messages and crashes.

The history records what servers forget: who promised whom, and the history of each epoch's leader. No server reads it.
The main lemma is that a later epoch contains every transaction that a majority may still store.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from quorate import NodeId, System, SystemState, frozen, lemma

from specs.reference.zab import (
    Delivered,
    Ack,
    AckEpoch,
    Commit,
    Epoch,
    Index,
    NewLeader,
    Propose,
    ReferenceZab,
    Server,
    Transaction,
)


@dataclass(frozen=True)
class Backing:
    """A leader has counted a follower's promise."""

    follower: NodeId
    epoch: Epoch
    leader: NodeId


@dataclass(frozen=True)
class Election:
    epoch: Epoch
    leader: NodeId
    length: Index  # of the initial history


@dataclass(frozen=True)
class Issued:
    """The leader of an epoch has had a transaction at an index of its history."""

    epoch: Epoch
    index: Index
    transaction: Transaction


@dataclass(frozen=True)
class Stored:
    """A server has had that too, in the same epoch."""

    server: NodeId
    issued: Issued


@dataclass(frozen=True)
class History:
    """`epochs` has those with an election, and `decided` what a leader has seen a majority store."""

    backings: frozenset[Backing] = frozenset()
    elections: frozenset[Election] = frozenset()
    epochs: frozenset[Epoch] = frozenset()
    issued: frozenset[Issued] = frozenset()
    stored: frozenset[Stored] = frozenset()
    decided: frozenset[Issued] = frozenset()


State = SystemState[Server, History]


@frozen
class ReferenceZabProof(ReferenceZab, System[Server, History]):
    """Zab with the history and the lemmas of its proof."""

    max_log: int = 1  # the prover tries this size first

    def remember(self, history: History, me: NodeId, before: Server, after: Server) -> History:
        epoch, leads = after.accepted_epoch, self.leads(after)
        is_elected = leads and not self.leads(before)
        own = {Issued(epoch, i, t) for i, t in enumerate(after.history) if after.current_epoch == epoch}
        return History(
            history.backings | {Backing(n, epoch, me) for n in after.promises},
            history.elections | {Election(epoch, me, len(after.history))}
            if is_elected
            else history.elections,
            history.epochs | {epoch} if is_elected else history.epochs,
            history.issued | own if leads else history.issued,
            history.stored | {Stored(me, x) for x in own},
            history.decided | {x for x in own if leads and before.delivered <= x.index < after.delivered},
        )

    def leads(self, s: Server) -> bool:
        return s.phase in ("synchronization", "broadcast")

    def is_most(self, servers: set[NodeId]) -> bool:
        return 2 * len(servers) > self.nodes

    # -- one leader for each epoch --

    @lemma
    def promises_are_given_once(self, w: State) -> bool:
        return all(
            p.message.current_epoch < p.message.epoch <= w.nodes[p.sender].accepted_epoch
            and all(
                q.to == p.to
                for q in w.sent
                if isinstance(q.message, AckEpoch)
                and (q.sender, q.message.epoch) == (p.sender, p.message.epoch)
            )
            and all(
                b.leader == p.to
                for b in w.history.backings
                if (b.follower, b.epoch) == (p.sender, p.message.epoch)
            )
            for p in w.sent
            if isinstance(p.message, AckEpoch)
        )

    @lemma
    def backings_are_given_once(self, w: State) -> bool:
        backings = w.history.backings
        return (
            all(Backing(n, s.accepted_epoch, me) in backings for me, s in w.nodes.items() for n in s.promises)
            and all(b.epoch <= w.nodes[b.follower].accepted_epoch for b in backings)
            and all(
                a.leader == b.leader
                for a in backings
                for b in backings
                if (a.follower, a.epoch) == (b.follower, b.epoch)
            )
        )

    @lemma
    def elections_have_majorities(self, w: State) -> bool:
        return all(
            self.is_most({n for n in w.nodes if Backing(n, e.epoch, e.leader) in w.history.backings})
            and e.epoch <= w.nodes[e.leader].current_epoch
            for e in w.history.elections
        )

    @lemma
    def an_epoch_has_one_election(self, w: State) -> bool:
        elections = w.history.elections
        return all(any(e.epoch == epoch for e in elections) for epoch in w.history.epochs) and all(
            a.epoch in w.history.epochs and (a.epoch != b.epoch or a == b)
            for a in elections
            for b in elections
        )

    def is_lost_to(self, w: State, follower: NodeId, leader: NodeId) -> bool:
        """True if a follower has not promised a server's epoch to it, and never will."""
        s = w.nodes[leader]
        return (
            w.nodes[follower].accepted_epoch >= s.accepted_epoch
            and follower not in s.promises
            and not any(
                isinstance(p.message, AckEpoch)
                and (p.sender, p.to, p.message.epoch) == (follower, leader, s.accepted_epoch)
                for p in w.sent
            )
        )

    @lemma
    def rivals_lack_a_majority(self, w: State) -> bool:
        """This follows from the lemmas above, and spares the solver the same argument in each of those below."""
        return all(
            self.is_most({n for n in w.nodes if self.is_lost_to(w, n, me)})
            for me, s in w.nodes.items()
            if s.phase == "discovery" and s.accepted_epoch in w.history.epochs
        )

    @lemma
    def phases_match_epochs(self, w: State) -> bool:
        return all(
            s.current_epoch == s.accepted_epoch
            and s.current_epoch in w.history.epochs
            and all(e.leader == n for e in w.history.elections if e.epoch == s.current_epoch)
            if self.leads(s)
            else s.current_epoch <= s.accepted_epoch
            and (s.phase != "discovery" or s.current_epoch < s.accepted_epoch)
            and len(s.acked) == 0
            and "heartbeat" not in w.timers[n]
            for n, s in w.nodes.items()
        )

    # -- one history for each epoch --

    @lemma
    def a_leader_has_all_that_it_issued(self, w: State) -> bool:
        return all(
            x.epoch in w.history.epochs
            and all(x == y for y in w.history.issued if (x.epoch, x.index) == (y.epoch, y.index))
            and all(
                x.index < len(s.history)
                for s in w.nodes.values()
                if self.leads(s) and s.current_epoch == x.epoch
            )
            for x in w.history.issued
        )

    @lemma
    def issued_transactions_are_in_order(self, w: State) -> bool:
        return all(
            x.transaction.epoch <= x.epoch
            and all(
                x.transaction.epoch <= y.transaction.epoch
                for y in w.history.issued
                if x.epoch == y.epoch and x.index < y.index
            )
            for x in w.history.issued
        )

    @lemma
    def proposals_are_issued(self, w: State) -> bool:
        return all(
            p.message.epoch in w.history.epochs
            and (
                p.message.transaction is None
                or Issued(p.message.epoch, p.message.index, p.message.transaction) in w.history.issued
            )
            for p in w.sent
            if isinstance(p.message, Propose)
        )

    # -- later epochs contain what may have been decided --

    def is_choosable(self, w: State, x: Issued) -> bool:
        """True if each server of a majority has stored the transaction in its epoch, or still may."""
        return self.is_most(
            {n for n, s in w.nodes.items() if s.accepted_epoch <= x.epoch or Stored(n, x) in w.history.stored}
        )

    def is_long_enough(self, w: State, epoch: int, length: int) -> bool:
        """True if the history of an epoch has had this length, and its initial history was no longer."""
        return (
            (epoch == 0 or epoch in w.history.epochs)
            and all(
                length <= len(s.history)
                for s in w.nodes.values()
                if self.leads(s) and s.current_epoch == epoch
            )
            and all(e.length <= length for e in w.history.elections if e.epoch == epoch)
        )

    def is_history_of(self, w: State, epoch: int, history: Sequence[Transaction]) -> bool:
        return self.is_long_enough(w, epoch, len(history)) and all(
            Issued(epoch, i, t) in w.history.issued for i, t in enumerate(history)
        )

    @lemma
    def servers_have_histories_of_their_epochs(self, w: State) -> bool:
        return all(self.is_history_of(w, s.current_epoch, s.history) for s in w.nodes.values())

    @lemma
    def messages_have_histories_of_their_epochs(self, w: State) -> bool:
        return all(
            self.is_history_of(w, p.message.current_epoch, p.message.history)
            for p in w.sent
            if isinstance(p.message, AckEpoch)
        ) and all(
            self.is_history_of(w, p.message.epoch, p.message.history)
            for p in w.sent
            if isinstance(p.message, NewLeader)
        )

    @lemma
    def a_majority_has_promised_each_epoch(self, w: State) -> bool:
        return all(
            self.is_most({n for n, s in w.nodes.items() if s.accepted_epoch >= epoch})
            for epoch in w.history.epochs
        )

    @lemma
    def initial_histories_reach_choosable_transactions(self, w: State) -> bool:
        return all(
            x.index < e.length
            for x in w.history.issued
            if self.is_choosable(w, x)
            for e in w.history.elections
            if x.epoch < e.epoch
        )

    @lemma
    def later_epochs_repeat_choosable_transactions(self, w: State) -> bool:
        return all(
            x.transaction == y.transaction
            for x in w.history.issued
            if self.is_choosable(w, x)
            for y in w.history.issued
            if x.index == y.index and x.epoch < y.epoch
        )

    def covers(self, w: State, n: NodeId, below: int, epoch: int, length: int) -> bool:
        """True if a history is at least as recent as whatever a server has stored below an epoch."""
        return all(
            (x.issued.epoch, x.issued.index) < (epoch, length)
            for x in w.history.stored
            if x.server == n and x.issued.epoch < below
        )

    @lemma
    def stored_transactions_are_kept(self, w: State) -> bool:
        return all(
            x.issued in w.history.issued
            and (x.issued.epoch, x.issued.index)
            < (w.nodes[x.server].current_epoch, len(w.nodes[x.server].history))
            for x in w.history.stored
        ) and all(
            Stored(n, Issued(s.current_epoch, i, t)) in w.history.stored
            for n, s in w.nodes.items()
            if s.current_epoch == s.accepted_epoch
            for i, t in enumerate(s.history)
        )

    @lemma
    def discovery_finds_the_most_recent_history(self, w: State) -> bool:
        return all(
            self.covers(w, p.sender, p.message.epoch, p.message.current_epoch, len(p.message.history))
            for p in w.sent
            if isinstance(p.message, AckEpoch)
        ) and all(
            self.covers(w, n, s.accepted_epoch, s.current_epoch, len(s.history))
            for s in w.nodes.values()
            if s.phase == "discovery"
            for n in s.promises
        )

    def contains(self, w: State, n: NodeId, below: int, history: Sequence[Transaction]) -> bool:
        """True if a history has each choosable transaction that a server has stored below an epoch."""
        return all(
            x.issued.index < len(history) and history[x.issued.index] == x.issued.transaction
            for x in w.history.stored
            if x.server == n and x.issued.epoch < below and self.is_choosable(w, x.issued)
        )

    @lemma
    def discovery_finds_choosable_transactions(self, w: State) -> bool:
        return all(
            self.contains(w, p.sender, p.message.epoch, p.message.history)
            for p in w.sent
            if isinstance(p.message, AckEpoch)
        ) and all(
            self.contains(w, n, s.accepted_epoch, s.history)
            for s in w.nodes.values()
            if s.phase == "discovery"
            for n in s.promises
        )

    # -- delivery --

    def has_stored(self, w: State, n: NodeId, epoch: int, length: int) -> bool:
        return self.is_long_enough(w, epoch, length) and all(
            Stored(n, x) in w.history.stored
            for x in w.history.issued
            if x.epoch == epoch and x.index < length
        )

    @lemma
    def acks_are_accurate(self, w: State) -> bool:
        return all(
            self.has_stored(w, p.sender, p.message.epoch, p.message.length)
            for p in w.sent
            if isinstance(p.message, Ack) and p.message.length is not None
        ) and all(
            self.has_stored(w, n, s.current_epoch, length)
            for s in w.nodes.values()
            for n, length in s.acked.items()
        )

    @lemma
    def decisions_have_majorities(self, w: State) -> bool:
        return all(
            d in w.history.issued and self.is_most({n for n in w.nodes if Stored(n, d) in w.history.stored})
            for d in w.history.decided
        ) and all(
            Issued(r.transaction.epoch, r.index, r.transaction) in w.history.decided
            for r in w.replies
            if isinstance(r, Delivered)
        )

    @lemma
    def decisions_are_final(self, w: State) -> bool:
        return all(
            d.transaction == x.transaction
            for d in w.history.decided
            for x in w.history.issued
            if d.index == x.index and d.epoch <= x.epoch
        )

    def is_decided(self, w: State, index: int, epoch: int) -> bool:
        return any(d.index == index and d.epoch <= epoch for d in w.history.decided)

    @lemma
    def only_decided_transactions_are_delivered(self, w: State) -> bool:
        return all(
            s.delivered <= len(s.history)
            and all(
                self.is_decided(w, i, s.current_epoch) for i, _ in enumerate(s.history) if i < s.delivered
            )
            for s in w.nodes.values()
        ) and all(
            p.message.epoch in w.history.epochs
            and all(
                p.message.length <= s.delivered
                for s in w.nodes.values()
                if self.leads(s) and s.current_epoch == p.message.epoch
            )
            and all(
                self.is_decided(w, x.index, x.epoch)
                for x in w.history.issued
                if x.epoch == p.message.epoch and x.index < p.message.length
            )
            for p in w.sent
            if isinstance(p.message, Commit)
        )

    @lemma
    def a_primary_has_delivered_every_decision(self, w: State) -> bool:
        return all(
            (s.phase != "broadcast" or self.is_long_enough(w, s.current_epoch, s.delivered))
            and all(d.index < s.delivered for d in w.history.decided if d.epoch == s.current_epoch)
            for s in w.nodes.values()
            if self.leads(s)
        )
