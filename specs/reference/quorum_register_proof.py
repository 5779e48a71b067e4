"""The lemmas that prove `reference-quorum-register` for any number of replicas, operations, messages and crashes.

A proof cannot state linearizability itself. It shows that tags respect real time, so ordering the operations by their
tags, with each write before its reads, is a linearization.
"""

from dataclasses import dataclass

from quorate import NodeId, System, SystemState, always, frozen, lemma

from specs.reference.quorum_register import (
    Ack,
    Answer,
    Propagate,
    Query,
    ReferenceQuorumRegister,
    Replica,
    Tag,
    Write,
)


@dataclass(frozen=True)
class Predecessor:
    """An operation with this tag had completed when a replica began one of its own."""

    tag: Tag
    replica: NodeId
    operation: int


@dataclass(frozen=True)
class History:
    completed: frozenset[Tag] = frozenset()
    predecessors: frozenset[Predecessor] = frozenset()


State = SystemState[Replica, History]


@frozen
class ReferenceQuorumRegisterProof(ReferenceQuorumRegister, System[Replica, History]):
    """The quorum register with the history and the lemmas of its proof."""

    # The proof covers all values of these bounds. Small ones shorten the searches that accompany it.
    max_in_flight: int = 1
    largest_int: int = 1

    def remember(self, history: History, me: NodeId, before: Replica, after: Replica) -> History:
        if after.operation > before.operation:
            earlier = {Predecessor(tag, me, after.operation) for tag in history.completed}
            return History(history.completed, history.predecessors | earlier)
        if before.chosen is not None and after.chosen is None:
            return History(history.completed | {before.chosen}, history.predecessors)
        return history

    @always
    def tags_respect_real_time(self, w: State) -> bool:
        """A read has at least the tag of each operation that completed before it began, and a write a higher one."""
        return all(
            r.chosen > p.tag if isinstance(r.request, Write) else r.chosen >= p.tag
            for p in w.history.predecessors
            for n, r in w.nodes.items()
            if (n, r.operation) == (p.replica, p.operation) and r.chosen is not None
        )

    @lemma
    def messages_belong_to_begun_phases(self, w: State) -> bool:
        return (
            all(r.request is not None or r.chosen is None for r in w.nodes.values())
            and all(p.operation <= w.nodes[p.replica].operation for p in w.history.predecessors)
            and all(
                p.message.operation <= w.nodes[p.sender].operation
                for p in w.sent
                if isinstance(p.message, Query | Propagate)
            )
            and all(
                p.message.operation <= w.nodes[p.to].operation
                for p in w.sent
                if isinstance(p.message, Answer | Ack)
            )
        )

    def propagates_at_most(self, r: Replica, operation: int, tag: Tag) -> bool:
        return r.operation != operation or r.request is None or (r.chosen is not None and r.chosen <= tag)

    @lemma
    def acknowledged_tags_are_stored(self, w: State) -> bool:
        return (
            all(
                self.propagates_at_most(w.nodes[p.sender], p.message.operation, p.message.tag)
                for p in w.sent
                if isinstance(p.message, Propagate)
            )
            and all(
                self.propagates_at_most(w.nodes[p.to], p.message.operation, w.nodes[p.sender].tag)
                for p in w.sent
                if isinstance(p.message, Ack)
            )
            and all(
                w.nodes[n].tag >= r.chosen for r in w.nodes.values() if r.chosen is not None for n in r.heard
            )
        )

    @lemma
    def completed_tags_are_on_a_majority(self, w: State) -> bool:
        return all(
            2 * len({n for n in w.nodes if w.nodes[n].tag >= tag}) > self.nodes for tag in w.history.completed
        )

    def reports(self, w: State, n: NodeId, earlier: Predecessor) -> bool:
        """True if a replica has the earlier tag, and so has every answer that it gives to the later operation."""
        r = w.nodes[earlier.replica]
        return (
            w.nodes[n].tag >= earlier.tag
            and (
                r.operation != earlier.operation
                or r.chosen is not None
                or n not in r.heard
                or r.newest >= earlier.tag
            )
            and all(
                p.message.tag >= earlier.tag
                for p in w.sent
                if isinstance(p.message, Answer)
                and (p.sender, p.to, p.message.operation) == (n, earlier.replica, earlier.operation)
            )
        )

    @lemma
    def a_majority_reports_each_predecessor(self, w: State) -> bool:
        return all(
            2 * len({n for n in w.nodes if self.reports(w, n, p)}) > self.nodes
            for p in w.history.predecessors
        )
