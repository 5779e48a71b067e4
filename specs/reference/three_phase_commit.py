"""Three-phase commit: all sites commit or none does, and a majority can decide without the coordinator.

In two-phase commit, a site that has voted yes must wait for the coordinator, which may already have committed.
Three-phase commit puts a step in between. After a unanimous yes, the coordinator announces that it will try to
commit (pre-commit), and it commits only once a majority has stored that. So the other sites can find out whether a
commit was possible.

A site that waits too long starts a new round, and collects the states of a majority. If their latest attempt was a
pre-commit, it tries to commit again. Otherwise it tries to abort, with the same step in between (pre-abort). A
decision needs a majority in one round, which every later round overlaps, so all later attempts agree with it. This
is the argument of Paxos.

There must be at least two sites. Timeouts affect only progress. Messages may be lost, duplicated and reordered, and
sites keep their disks. The textbook protocol, in which a site decides alone when it times out, is safe only if the
network never fails; it is one of the variants. A site has one lock, so it votes no while it is prepared for another
transaction. Left out: forgetting old decisions.

Source: Idit Keidar and Danny Dolev, "Increasing the Resilience of Atomic Commit, at No Additional Cost", 1995,
which improves Dale Skeen, "A Quorum-Based Commit Protocol", 1982.
"""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import BaseNode, Between, Durable, Goal, NodeId, RequestId, System, SystemState
from quorate import always, final, frozen, on_message, on_request, on_timer, sometimes

# Bounds limit a search. Running sites go beyond them.
Transaction = Annotated[int, Between(1, "transactions")]
Round = Annotated[int, Between(0, "max_round")]
Attempt = tuple[Round, bool]  # a pre-commit (True) or pre-abort (False), and its round


@dataclass(frozen=True)
class Begin:
    transaction: RequestId[Transaction]


@dataclass(frozen=True)
class Prepare:
    transaction: Transaction


@dataclass(frozen=True)
class Yes:
    transaction: Transaction


@dataclass(frozen=True)
class Recover:
    transaction: Transaction
    round: Round


@dataclass(frozen=True)
class Report:
    transaction: Transaction
    round: Round
    last_attempt: Attempt


@dataclass(frozen=True)
class PreDecision:
    transaction: Transaction
    attempt: Attempt


@dataclass(frozen=True)
class Ack:
    transaction: Transaction
    round: Round


@dataclass(frozen=True)
class Decision:
    transaction: RequestId[Transaction]
    commit: bool


class Site(BaseNode, replies=Decision):
    decisions: Durable[dict[Transaction, bool]] = {}
    prepared: Durable[Transaction | None] = None
    last_elected: Durable[Round] = 0  # the latest round that this site has joined
    last_attempt: Durable[Attempt] = (0, False)  # at first, lower than any real attempt
    collects: Literal["nothing", "votes", "reports", "acks"] = "nothing"  # as a coordinator
    heard: set[NodeId] = set()  # the sites that have voted or reported
    acks: set[NodeId] = set()
    asked: Transaction | None = None  # the transaction whose client waits at this site

    def start(self) -> None:
        self.set_timer("recover")

    @on_request
    def begin(self, request: Begin) -> None:
        """Phase 1. The site that a client asks is the coordinator of round 0."""
        if self.prepared is None and request.transaction not in self.decisions:
            self.prepared = self.asked = request.transaction
            self.collects, self.heard = "votes", {self.me}
            self.broadcast(Prepare(request.transaction))
            self.set_timer("recover")

    @on_message
    def vote(self, m: Prepare, coordinator: NodeId) -> None:
        """A free site votes yes, and gives up its right to abort."""
        if self.prepared is None and m.transaction not in self.decisions:
            self.prepared = m.transaction
            self.set_timer("recover")
            self.send(coordinator, Yes(m.transaction))

    @on_message
    def tell_decision(self, m: Prepare | Recover | PreDecision, coordinator: NodeId) -> None:
        """A site that has decided says so. One that has not voted yes may abort, since nobody can commit without it."""
        if m.transaction != self.prepared:
            self.decisions[m.transaction] = self.decisions.get(m.transaction, False)
            self.send(coordinator, Decision(m.transaction, self.decisions[m.transaction]))

    @on_message
    def count_vote(self, m: Yes, site: NodeId) -> None:
        """Phase 2. After a yes from every site, the coordinator sends a pre-commit."""
        if m.transaction == self.prepared and self.collects == "votes":
            self.heard.add(site)
            if self.heard == self.nodes:
                self.attempt(m.transaction, commit=True)

    def attempt(self, transaction: int, *, commit: bool) -> None:
        self.last_attempt, self.collects, self.acks = (self.last_elected, commit), "acks", {self.me}
        self.broadcast(PreDecision(transaction, self.last_attempt))

    @on_message
    def acknowledge(self, m: PreDecision, coordinator: NodeId) -> None:
        """A site stores an attempt, unless it has joined a later round."""
        if m.transaction == self.prepared and m.attempt[0] >= self.last_elected:
            self.join(m.attempt[0])
            self.last_attempt = m.attempt
            self.send(coordinator, Ack(m.transaction, self.last_elected))

    @on_message
    def count_ack(self, m: Ack, site: NodeId) -> None:
        """Phase 3. An attempt that a majority has stored is the decision."""
        if (m.transaction, m.round) == (self.prepared, self.last_elected) and self.collects == "acks":
            self.acks.add(site)
            if self.is_majority(self.acks):
                self.decide(Decision(m.transaction, self.last_attempt[1]))

    @on_message
    def decide(self, m: Decision) -> None:
        """A prepared site passes the decision on, and releases its lock."""
        if m.transaction == self.prepared:
            self.decisions[m.transaction] = m.commit
            self.broadcast(m)
            if m.transaction == self.asked:
                self.reply(m)
            self.prepared, self.asked, self.last_attempt = None, None, (0, False)
            self.join(0)

    # -- recovery --

    def join(self, round: int) -> None:
        self.last_elected, self.collects, self.heard, self.acks = round, "nothing", set(), set()

    @on_timer
    def recover(self) -> None:
        """A prepared site that hears no decision becomes the coordinator of a new round."""
        if self.prepared is not None:
            self.join(self.last_elected + 1)
            self.collects, self.heard = "reports", {self.me}
            self.broadcast(Recover(self.prepared, self.last_elected))
            self.set_timer("recover")

    @on_message
    def report(self, m: Recover, coordinator: NodeId) -> None:
        """A site joins each round once, so only one coordinator gets a majority for it."""
        if m.transaction == self.prepared and m.round > self.last_elected:
            self.join(m.round)
            self.send(coordinator, Report(m.transaction, m.round, self.last_attempt))

    @on_message
    def count_report(self, m: Report, site: NodeId) -> None:
        """The coordinator repeats the latest attempt of a majority. If there was none, it tries to abort."""
        if (m.transaction, m.round) == (self.prepared, self.last_elected) and self.collects == "reports":
            if m.last_attempt > self.last_attempt:
                self.last_attempt = m.last_attempt
            self.heard.add(site)
            if self.is_majority(self.heard):
                self.attempt(m.transaction, commit=self.last_attempt[1])


State = SystemState[Site]


@frozen
class ReferenceThreePhaseCommit(System[Site]):
    """Three-phase commit with quorums, in which a majority decides without the coordinator."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    max_in_flight: int = 2
    transactions: int = 1
    max_round: int = 2

    # Every prepared site of a connected majority reaches a decision.
    does_not_block = Goal.reaches(lambda w, nodes: all(w.nodes[n].prepared is None for n in nodes))
    # With all sites connected, a new transaction commits.
    commits = Goal.answers(where=lambda decision: decision.commit, connected="all")

    @always
    def agreement(self, w: State) -> bool:
        """AC1: all sites that decide a transaction reach the same decision."""
        sites = w.nodes.values()
        return all(
            b.decisions.get(t, commit) == commit
            for a in sites
            for b in sites
            for t, commit in a.decisions.items()
        )

    @always
    def validity(self, w: State) -> bool:
        """AC3: a client is told of a commit only if every site has voted. By AC1, none has voted no."""
        return all(
            site.prepared == reply.transaction or reply.transaction in site.decisions
            for reply in w.replies
            for site in w.nodes.values()
            if isinstance(reply, Decision) and reply.commit
        )

    @final
    def nobody_is_blocked(self, w: State) -> bool:
        return all(site.prepared is None for site in w.nodes.values())

    @sometimes
    def all_commit(self, w: State) -> bool:
        return len(w.replies) > 0 and all(site.decisions.get(1, False) for site in w.nodes.values())
