"""Two-phase commit with recovery: a transaction commits at every participant, or at none.

Any participant may be unable to commit, so none can commit before it knows that all can. In phase 1, a coordinator
asks each participant to prepare. One that votes yes stores that on disk, and gives up its right to abort. In phase
2, the coordinator decides: it commits if all have voted yes, and otherwise aborts.

Only the coordinator decides to commit, and its decision is on disk before anyone hears of it. So all participants
get the same answer, however often they ask. The coordinator logs only its decisions, and aborts a transaction that
it does not remember. The price is blocking: a participant that has voted yes must keep its lock until it hears the
decision, even if the coordinator is down.

Timeouts affect only progress. Messages may be lost and reordered, and nodes keep their disks. A participant has one
lock, so it votes no while it is prepared for another transaction. Left out: the work of the transaction, asking
other participants for the decision, and forgetting old decisions.

Source: Philip Bernstein, Vassos Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database
Systems", 1987, section 7.4.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Durable, Goal, NodeId, RequestId, Role, System, SystemState
from quorate import always, final, frozen, on_message, on_request, on_timer, sometimes

# The bound limits a search. A running coordinator gives each request a new number.
Transaction = Annotated[int, Between(1, "transactions")]


@dataclass(frozen=True)
class Begin:
    transaction: RequestId[Transaction]


@dataclass(frozen=True)
class Prepare:
    transaction: Transaction


@dataclass(frozen=True)
class Vote:
    transaction: Transaction
    yes: bool


@dataclass(frozen=True)
class Decision:
    transaction: RequestId[Transaction]
    commit: bool


class Coordinator(Role, count=1, replies=Decision):
    decisions: Durable[dict[Transaction, bool]] = {}
    current: Transaction | None = None
    votes: set[NodeId] = set()

    @on_request
    def begin(self, request: Begin) -> None:
        """Phase 1. The coordinator asks every participant to prepare, for one transaction at a time."""
        if self.current is None and request.transaction not in self.decisions:
            self.current = request.transaction
            self.multicast(self.all(Participant), Prepare(request.transaction))
            self.set_timer("give_up")

    @on_message
    def count_vote(self, m: Vote, participant: NodeId) -> None:
        """One no aborts the transaction, and a yes from every participant commits it."""
        if m.transaction in self.decisions:  # the participant has missed the decision
            self.send(participant, Decision(m.transaction, self.decisions[m.transaction]))
        elif m.transaction != self.current or not m.yes:  # a crash has erased its votes, or this one is a no
            self.decide(m.transaction, commit=False)
        else:
            self.votes.add(participant)
            if self.votes == self.all(Participant):
                self.decide(m.transaction, commit=True)

    @on_timer
    def give_up(self) -> None:
        """Until it has decided, the coordinator may abort."""
        if self.current is not None:
            self.decide(self.current, commit=False)

    def decide(self, transaction: int, *, commit: bool) -> None:
        """Phase 2. The decision is on disk before any message announces it."""
        self.decisions[transaction] = commit
        self.multicast(self.all(Participant), Decision(transaction, commit))
        self.reply(Decision(transaction, commit))
        if transaction == self.current:
            self.current, self.votes = None, set()
            self.cancel_timer("give_up")


class Participant(Role):
    decisions: Durable[dict[Transaction, bool]] = {}
    prepared: Durable[Transaction | None] = None

    def start(self) -> None:
        """Recovery: a participant that had voted yes is still uncertain, and may not decide on its own."""
        if self.prepared is not None:
            self.set_timer("resend_vote")

    @on_message
    def vote(self, m: Prepare, coordinator: NodeId) -> None:
        """A participant that votes yes gives up its right to abort. One that votes no aborts at once."""
        if m.transaction in self.decisions or m.transaction == self.prepared:
            return
        if self.prepared is None:
            self.prepared = m.transaction
            self.set_timer("resend_vote")
        else:
            self.decisions[m.transaction] = False
        self.send(coordinator, Vote(m.transaction, m.transaction == self.prepared))

    @on_timer
    def resend_vote(self) -> None:
        """An uncertain participant repeats its vote until it hears the decision. It is blocked meanwhile."""
        if self.prepared is not None:
            self.multicast(self.all(Coordinator), Vote(self.prepared, True))
            self.set_timer("resend_vote")

    @on_message
    def finish(self, m: Decision) -> None:
        """A participant obeys the decision, and releases its lock."""
        self.decisions[m.transaction] = m.commit
        if m.transaction == self.prepared:
            self.prepared = None
            self.cancel_timer("resend_vote")


State = SystemState[Coordinator | Participant]


@frozen
class ReferenceTwoPhaseCommit(System[Coordinator | Participant]):
    """Two-phase commit in one file, on a network that loses and reorders messages."""

    nodes: int = 3
    lossy: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    transactions: int = 2

    # With all nodes connected, every prepared participant learns the decision.
    unblocks = Goal.reaches(lambda self, w, nodes: self.nobody_is_blocked(w), connected="all")
    # With all nodes connected, a new transaction commits.
    commits = Goal.answers(where=lambda decision: decision.commit, connected="all")

    @always
    def agreement(self, w: State) -> bool:
        """AC1: all nodes that decide a transaction reach the same decision."""
        nodes = w.nodes.values()
        return all(
            b.decisions.get(t, commit) == commit
            for a in nodes
            for b in nodes
            for t, commit in a.decisions.items()
        )

    @always
    def stability(self, before: State, after: State) -> bool:
        """AC2: no node reverses or forgets a decision."""
        return all(
            after.nodes[n].decisions.get(t) == commit
            for n in before.nodes
            for t, commit in before.nodes[n].decisions.items()
        )

    @always
    def validity(self, w: State) -> bool:
        """AC3: a client is told of a commit only if every participant has prepared, and can still commit."""
        return all(
            p.prepared == reply.transaction or p.decisions.get(reply.transaction, False)
            for reply in w.replies
            for p in w.nodes.values()
            if isinstance(reply, Decision) and reply.commit and isinstance(p, Participant)
        )

    @final
    def nobody_is_blocked(self, w: State) -> bool:
        """The system may stop only if no participant is uncertain."""
        return all(p.prepared is None for p in w.nodes.values() if isinstance(p, Participant))

    @sometimes
    def all_commit(self, w: State) -> bool:
        return len(w.replies) > 0 and all(node.decisions.get(1, False) for node in w.nodes.values())
