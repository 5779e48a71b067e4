"""The proof of failover between nodes: why its promises hold.

A lemma is an auxiliary invariant: no promise of the protocol, but what must be known of a state to see that no step
leads out of the promises.  The first lemmas say why an epoch has one primary; the others why every later primary
knows what was acknowledged.
"""

from __future__ import annotations

from abc import ABC, abstractmethod

from checker.lang import Packet, frozen, lemma
from specs.availability.failover_server import (
    Call,
    Copy,
    FailoverServer,
    Join,
    Local,
    Message,
    Node,
    Store,
    Stored,
    Timer,
)
from specs.availability.failover_servers_world import State


@frozen
class FailoverServersLemmas(FailoverServer, ABC):
    """Auxiliary invariants, and the words that they are said in; no model."""

    # -- words of the model --

    @abstractmethod
    def is_kept(self, local: Local, copy: Copy) -> bool:
        """Whether a node has a copy, or a later one."""

    # -- why it is guaranteed --

    @lemma
    def only_primaries_serve(self, w: State) -> bool:
        """Only a primary has a request, or a timer for heartbeats."""
        # A heartbeat sends the copy, and asks nobody whether it may.
        return all(
            self.is_primary(local)
            for n, local in w.nodes.items()
            if local.asked or Timer.HEARTBEAT in w.timers[n]
        )

    @lemma
    def nothing_is_ahead_of_its_epoch(self, w: State) -> bool:
        """A node has reached the epoch of its copy, of its calls and answers to calls, and of every node that counts it."""
        # So it joins no second caller of that epoch.
        return all(
            local.copy.epoch <= local.epoch and all(w.nodes[m].epoch >= local.epoch for m in local.members)
            for local in w.nodes.values()
        ) and all(self.is_in_time(w, packet) for packet in w.in_flight)

    def is_in_time(self, w: State, p: Packet[Node, Message]) -> bool:
        """Whether the nodes have reached the epoch of a message, as far as it says so."""
        match p.message:
            case Call(epoch) | Stored(epoch):
                return epoch <= w.nodes[p.sender].epoch
            case Join(epoch, copy):
                return copy.epoch <= epoch <= min(w.nodes[p.sender].epoch, w.nodes[p.to].epoch)
            case Store(copy):
                return not (self.is_primary(w.nodes[p.to]) and w.nodes[p.to].epoch == copy.epoch)

    @lemma
    def nobody_joins_two_callers(self, w: State) -> bool:
        """Two callers of one epoch have no supporter in common."""
        # So only one of them gets a majority.  It rests on epochs that are on disk.
        return all(
            a == b
            or w.nodes[a].epoch != w.nodes[b].epoch
            or len(self.supporters(w, a) & self.supporters(w, b)) == 0
            for a in self.callers(w)
            for b in self.callers(w)
        )

    def callers(self, w: State) -> frozenset[Node]:
        """The nodes that have called, and have no majority yet."""
        return frozenset(
            n for n in w.nodes if len(w.nodes[n].members) > 0 and not self.is_primary(w.nodes[n])
        )

    def supporters(self, w: State, n: Node) -> frozenset[Node]:
        """The nodes that have joined a caller, also if their answer is under way."""
        return w.nodes[n].members | frozenset(
            p.sender
            for p in w.in_flight
            if p.to == n and isinstance(p.message, Join) and p.message.epoch == w.nodes[n].epoch
        )

    @lemma
    def an_epoch_with_a_copy_is_taken(self, w: State) -> bool:
        """Once a copy of an epoch exists, a majority has reached that epoch, and no caller can win it."""
        # Its primary may have crashed, and forgotten who has joined.
        return all(
            self.is_majority(w, frozenset(n for n in w.nodes if w.nodes[n].epoch >= epoch))
            and not any(
                self.is_majority(
                    w, self.supporters(w, c) | frozenset(n for n in w.nodes if w.nodes[n].epoch < epoch)
                )
                for c in self.callers(w)
                if w.nodes[c].epoch == epoch
            )
            for epoch in frozenset(copy.epoch for copy in self.copies(w))
            | frozenset(m.epoch for m in self.confirmations(w))
        )

    def is_majority(self, w: State, nodes: frozenset[Node]) -> bool:
        """Whether these are more than half of the nodes."""
        return 2 * len(nodes) > len(w.nodes)

    def copies(self, w: State) -> frozenset[Copy]:
        """The copies of all nodes and messages, and the last one that was acknowledged."""
        sent = frozenset(p.message.copy for p in w.in_flight if isinstance(p.message, Join | Store))
        return frozenset(local.copy for local in w.nodes.values()) | sent | {w.history.last}

    def confirmations(self, w: State) -> frozenset[Stored]:
        """The answers to copies that are under way."""
        return frozenset(p.message for p in w.in_flight if isinstance(p.message, Stored))

    @lemma
    def a_primary_has_the_latest_copy_of_its_epoch(self, w: State) -> bool:
        """Every other copy of its epoch has a lower number, and no higher number is confirmed."""
        # So a number names one copy, and nobody has confirmed the next one yet.
        return all(
            all(
                copy == local.copy or copy.number < local.copy.number
                for copy in self.copies(w)
                if copy.epoch == local.epoch
            )
            and all(m.number <= local.copy.number for m in self.confirmations(w) if m.epoch == local.epoch)
            for local in w.nodes.values()
            if self.is_primary(local)
        )

    @lemma
    def whoever_confirms_passes_the_copy_on(self, w: State) -> bool:
        """A node that has confirmed a copy tells every later caller of it; a majority does so for the acknowledged one."""
        # Every later primary has heard one of that majority.
        return (
            all(self.passes_on(w, n, local.copy) for local in w.nodes.values() for n in local.stored)
            and all(
                self.passes_on(w, p.sender, Copy(p.message.epoch, p.message.number, None))
                for p in w.in_flight
                if isinstance(p.message, Stored)
            )
            and self.is_majority(w, frozenset(n for n in w.nodes if self.passes_on(w, n, w.history.last)))
        )

    def passes_on(self, w: State, n: Node, copy: Copy) -> bool:
        """Whether a node has a copy or a later one, as have its answers to later callers, and those that count it."""
        return (
            self.is_kept(w.nodes[n], copy)
            and all(
                self.is_kept(w.nodes[c], copy)
                for c in self.callers(w)
                if n in w.nodes[c].members and w.nodes[c].epoch > copy.epoch
            )
            and all(
                self.later(p.message.copy, copy) == p.message.copy
                for p in w.in_flight
                if p.sender == n and isinstance(p.message, Join) and p.message.epoch > copy.epoch
            )
        )

    @lemma
    def later_copies_extend_what_may_be_acknowledged(self, w: State) -> bool:
        """If a copy was acknowledged last, or still can be, each later copy has its value or a higher number."""
        # This is the invariant of Paxos, with epochs in place of ballots.
        return self.is_extended(w, w.history.last) and all(
            self.is_extended(w, local.copy) for local in w.nodes.values() if self.can_answer(w, local)
        )

    def is_extended(self, w: State, copy: Copy) -> bool:
        """Whether all copies that are not earlier than this one build on it."""
        return all(
            other.number > copy.number or (other.number == copy.number and other.value == copy.value)
            for other in self.copies(w)
            if self.later(other, copy) == other
        )

    def can_answer(self, w: State, local: Local) -> bool:
        """Whether this is a primary whose copy a majority has confirmed, or has no later epoch to refuse."""
        confirmed = frozenset(
            p.sender for p in w.in_flight if p.message == Stored(local.epoch, local.copy.number)
        )
        willing = frozenset(n for n in w.nodes if w.nodes[n].epoch <= local.epoch)
        return self.is_primary(local) and self.is_majority(w, local.stored | confirmed | willing)

    @lemma
    def a_late_request_finds_no_majority(self, w: State) -> bool:
        """A primary that took its request after a later epoch had answered cannot answer it."""
        # A majority had reached that later epoch, and refuses the copy.
        return not any(w.nodes[n].asked and self.can_answer(w, w.nodes[n]) for n in w.history.late)
