"""Timestamp ordering: conflicts follow timestamp order, and a transaction that is too late restarts.

Sources: Philip Bernstein and Nathan Goodman, "Concurrency Control in Distributed Database Systems", ACM Computing
Surveys 13(2), 1981, section 4; Philip Bernstein, Vassos Hadzilacos and Nathan Goodman, "Concurrency Control and
Recovery in Database Systems", 1987, section 4.2 (the scheduler, here the strict one).

Each transaction has a timestamp, and no two have the same. Each item remembers the highest timestamp with
which it was read, and the highest with which it was written. A transaction is too late to read an item that a
later transaction has written. It is too late to write an item that a later transaction has read or written.
It is then aborted, and restarts with a new timestamp. A transaction that is not too late waits, if the last
writer of the item has not committed yet.

Guarantees and their assumptions:

- Committed transactions are serializable in timestamp order, so no update is lost. This depends on unique
  timestamps, and on both of an item's timestamps.
- No transaction uses uncommitted data. This depends on waiting for the writer's commit.
- There is no deadlock, since a transaction waits only for older ones. This also depends on unique timestamps.
- A transaction commits once the others stop interfering. This depends on restarting with a new timestamp, and
  on fairness for the transactions and the scheduler. Nothing more is guaranteed: two transactions can make
  each other restart forever.

Modelling decisions.

- A transaction commits once, after any reads and writes in any order.
- Values do not matter, only which transaction uses an item and when. A history variable records that.
- Only the order of timestamps matters. So they are renumbered without gaps after each step, which keeps the
  state space finite although transactions may restart forever.
- When a transaction is aborted, the items keep its timestamps. This can only make others too late.
- Thomas's write rule, which skips a late write that no transaction would have read, is not modelled.
"""

from typing import Annotated, Any

from quorate import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Relaxed,
    Size,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    frozen,
    initial,
    leads_to,
    lemma,
    sometimes,
    temporal,
    weakly_fair,
)

from specs.locks.concurrency_control import ConcurrencyControl
from specs.locks.serialisation import History, Item, Operation, Transaction, Use, nothing_done

Timestamp = Annotated[int, Between(0, "transactions + 2 * items")]
Place = Annotated[int, Between(1, "transactions")]


@frozen
class Local:
    """A transaction: its timestamp, what it waits for, and what it has done."""

    timestamp: Timestamp
    request: Operation | None
    done: frozenset[Operation]
    committed: bool


@frozen
class State:
    """The transactions, the items' timestamps, and the history of operations."""

    local: Map[Transaction, Local]
    latest: Map[Operation, Timestamp]  # the highest timestamp with which each item was read, and written
    history: History


@frozen
class TimestampOrdering(ConcurrencyControl[State]):
    """Transactions with timestamps, and a scheduler that rejects a transaction that is too late."""

    transactions: Size[Transaction] = 2
    items: Size[Item] = 2
    ties: Annotated[bool, Relaxed(True, "two transactions have the same timestamp")] = False

    @initial
    def begins(self, timestamps: Map[Transaction, Place]) -> State | None:
        """The transactions have begun in some order, and have done nothing yet."""
        if len(frozenset(timestamps.values())) < self.transactions and not self.ties:
            return None
        return State(
            local=Map({t: self.begun(timestamps[t]) for t in timestamps}),
            latest=Map.fill(self.every(Operation), 0),
            history=nothing_done(self.every(Transaction), self.every(Item)),
        )

    def begun(self, timestamp: Timestamp) -> Local:
        """A transaction that has done nothing yet."""
        return Local(timestamp, request=None, done=frozenset(), committed=False)

    # -- the transactions --

    @action
    def transaction_requests(self, s: State, t: Transaction, operation: Operation) -> State | None:
        """A transaction requests an operation that it has not done yet."""
        local = s.local[t]
        if local.committed or local.request is not None or operation.is_settled(local.done):
            return None
        return evolve(s, local=s.local.set(t, evolve(local, request=operation)))

    @action
    def transaction_commits(self, s: State, t: Transaction) -> State | None:
        """A transaction with no pending request commits."""
        local = s.local[t]
        if local.request is not None:
            return None
        return evolve(s, local=s.local.set(t, evolve(local, committed=True, done=frozenset())))

    # -- the scheduler --

    @action
    def scheduler_executes(self, s: State, t: Transaction) -> State | None:
        """The scheduler executes a transaction's request, unless it is too late or has to wait."""
        local, operation = s.local[t], s.local[t].request
        if operation is None or self.is_too_late(s, t) or any(self.waits_for(s, t, u) for u in s.local):
            return None
        return self.renumbered(
            State(
                local=s.local.set(t, evolve(local, request=None, done=local.done | {operation})),
                latest=s.latest.set(operation, max(s.latest[operation], local.timestamp)),
                history=s.history.after(t, operation),
            )
        )

    @action
    def scheduler_rejects(self, s: State, t: Transaction) -> State | None:
        """The scheduler aborts a transaction that is too late, which restarts."""
        if not self.is_too_late(s, t):
            return None
        begun = self.begun(self.next_timestamp(s, t))
        return self.renumbered(evolve(s, local=s.local.set(t, begun), history=s.history.without(t)))

    def is_too_late(self, s: State, t: Transaction) -> bool:
        """True if a later transaction has done an operation that conflicts with this one's request."""
        local, request = s.local[t], s.local[t].request
        return request is not None and any(
            local.timestamp < s.latest[other] for other in s.latest if self.must_come_after(request, other)
        )

    def must_come_after(self, operation: Operation, other: Operation) -> bool:
        """True if `operation` is too late once a later transaction has done `other`."""
        return operation.conflicts_with(other)

    def waits_for(self, s: State, t: Transaction, other: Transaction) -> bool:
        """True if t requests an item that `other` has written and not committed."""
        wanted, done = s.local[t].request, s.local[other].done
        return wanted is not None and Operation(wanted.item, Use.WRITE) in done

    def next_timestamp(self, s: State, t: Transaction) -> Timestamp:
        """The timestamp with which a transaction restarts: higher than any other."""
        return max(local.timestamp for local in s.local.values()) + 1

    def renumbered(self, s: State) -> State:
        """The state with its timestamps renumbered from 0, without gaps."""
        used = frozenset(local.timestamp for local in s.local.values()) | frozenset(s.latest.values())
        return evolve(
            s,
            local=s.local.map(lambda one: evolve(one, timestamp=self.place(one.timestamp, used))),
            latest=s.latest.map(lambda timestamp: self.place(timestamp, used)),
        )

    def place(self, timestamp: Timestamp, used: frozenset[int]) -> Timestamp:
        """The rank of a timestamp among those in use."""
        return len([other for other in used if other < timestamp])

    def committed(self, s: State) -> frozenset[Transaction]:
        return frozenset(t for t in s.local if s.local[t].committed)

    # -- safety, in addition to that of `ConcurrencyControl` --

    @always
    def conflicts_follow_timestamp_order(self, s: State) -> bool:
        """Of two transactions that conflict, the one with the lower timestamp was first."""
        return all(
            s.local[a].timestamp < s.local[b].timestamp
            for x in s.history.order
            for a, b in s.history.order[x]
        )

    @always
    def commits_are_irrevocable(self, before: State, after: State) -> bool:
        """A committed transaction is never aborted."""
        return self.committed(before) <= self.committed(after)

    @always
    def only_late_transactions_abort(self, before: State, after: State) -> bool:
        """A transaction that is not too late is not aborted: it waits, or its request is executed."""
        return all(
            local.request is None
            or local.request == after.local[t].request
            or local.request in after.history.done[t]
            or self.is_too_late(before, t)
            for t, local in before.local.items()
        )

    @always
    def waits_only_for_older_transactions(self, s: State) -> bool:
        """A transaction waits only for transactions with lower timestamps, so there is no deadlock."""
        return all(
            s.local[other].timestamp < s.local[t].timestamp or self.is_too_late(s, t)
            for t in s.local
            for other in s.local
            if self.waits_for(s, t, other)
        )

    # -- lemmas --

    @lemma
    def timestamps_are_unique(self, s: State) -> bool:
        """No two transactions have the same timestamp."""
        # So a transaction that is not too late is strictly younger than those that it follows.
        return all(a == b or s.local[a].timestamp != s.local[b].timestamp for a in s.local for b in s.local)

    @lemma
    def item_timestamps_bound_operations(self, s: State) -> bool:
        """The latest timestamp of an operation is at least that of each transaction that has done it."""
        # The scheduler checks this timestamp, not the history.
        return all(s.latest[done] >= s.local[t].timestamp for t in s.local for done in s.history.done[t])

    @lemma
    def access_sets_match_history(self, s: State) -> bool:
        """A transaction remembers its operations in the history until it commits, and none after that."""
        # Others wait for the writes that it remembers.
        return all(
            len(local.done) == 0 if local.committed else local.done == s.history.done[t]
            for t, local in s.local.items()
        )

    @lemma
    def requests_are_not_redundant(self, s: State) -> bool:
        """A transaction with a request has not committed, and the request is not redundant."""
        # So it does not wait for itself, and a rejection undoes no commit.
        return all(
            local.request is None or not (local.committed or local.request.is_settled(local.done))
            for local in s.local.values()
        )

    # -- liveness --

    @fairness
    def fair_participants(self) -> Formula[State]:
        return all_of(self.transactions_end(), self.requests_are_answered())

    def transactions_end(self) -> Formula[State]:
        """As long as a transaction waits for nothing, some such transaction commits."""
        return weakly_fair(self.transaction_commits)

    def requests_are_answered(self) -> Formula[State]:
        """As long as a request can be executed, or has to be rejected, some such request is."""
        return all_of(weakly_fair(self.scheduler_executes), weakly_fair(self.scheduler_rejects))

    @temporal
    def last_transaction_commits(self) -> Formula[State]:
        """Once all other transactions have committed, the last one eventually does."""
        return leads_to(self.one_is_left, self.all_have_committed)

    def one_is_left(self, s: State) -> bool:
        """True if all transactions but one have committed."""
        return len(self.committed(s)) == self.transactions - 1

    # -- reachability --

    @sometimes
    def a_transaction_is_too_late(self, s: State) -> bool:
        """Some transaction is too late, and has to restart."""
        return any(self.is_too_late(s, t) for t in s.local)

    @sometimes
    def a_transaction_waits(self, s: State) -> bool:
        """Some transaction is not too late, but has to wait for a commit."""
        return any(self.waits_for(s, t, u) and not self.is_too_late(s, t) for t in s.local for u in s.local)

    @sometimes
    def reads_occur_out_of_timestamp_order(self, s: State) -> bool:
        """A transaction may read what a later one has read before it."""
        return any(
            local.request is not None
            and local.request.use is Use.READ
            and local.timestamp < s.latest[local.request]
            and not self.is_too_late(s, t)
            for t, local in s.local.items()
        )

    # -- trace display --

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Describe a transaction's request, with its timestamp, or the scheduler's response."""
        t = arguments["t"]
        match action:
            case "transaction_requests":
                return t, ("wants to ", arguments["operation"], f", timestamp {after.local[t].timestamp}")
            case "scheduler_executes":
                return t, ("has now executed: ", after.local[t].done)
            case "scheduler_rejects":
                return t, f"is too late, and begins again with timestamp {after.local[t].timestamp}"
        return t, "commits"

    def lane_state(self, lane: Transaction, s: State) -> tuple[object, ...]:
        return (f"timestamp {s.local[lane].timestamp}",)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class TimestampOrderingTies(TimestampOrdering):
    """Broken: two transactions may have the same timestamp, having begun at the same time.

    When two times are equal, Leslie Lamport, "Time, Clocks, and the Ordering of Events in a Distributed
    System", CACM 21(7), 1978, breaks the tie by process name.
    """

    ties: bool = True


@frozen
class TimestampOrderingIgnoresReads(TimestampOrdering):
    """Broken: items remember when they were written, and not when they were read: the last write wins.

    Apache Cassandra resolves conflicts so (its documentation, on the architecture, "Dynamo"). That is enough for
    replicas to agree, and not for a transaction that writes because of what it has read.
    """

    def must_come_after(self, operation: Operation, other: Operation) -> bool:
        return operation.conflicts_with(other) and other.use is Use.WRITE


@frozen
class TimestampOrderingNotStrict(TimestampOrdering):
    """Broken: transactions do not wait for commits, so one may commit after reading data that is then undone.

    Basic timestamp ordering works like this; Bernstein, Hadzilacos and Goodman 1987, section 4.2, make it
    strict.
    """

    def waits_for(self, s: State, t: Transaction, other: Transaction) -> bool:
        return False


@frozen
class TimestampOrderingKeepsTimestamps(TimestampOrdering):
    """Broken: a transaction restarts with its old timestamp, and is too late again, forever.

    Keeping its age helps a victim in two-phase locking, but is wrong here: Bernstein, Hadzilacos and Goodman
    1987, section 4.2, give the transaction a larger timestamp.
    """

    def next_timestamp(self, s: State, t: Transaction) -> Timestamp:
        return s.local[t].timestamp


@frozen
class TimestampOrderingGetsOn(TimestampOrdering):
    """Broken: claims that some transaction commits, but two can make each other restart forever.

    Abraham Silberschatz, Henry Korth and S. Sudarshan, "Database System Concepts", on timestamp-based
    protocols, would therefore block the conflicting transactions temporarily.
    """

    @temporal
    def some_transaction_commits(self) -> Formula[State]:
        """Some transaction eventually commits."""
        return eventually(lambda s: len(self.committed(s)) > 0)
