"""Two-phase locking: a transaction waits for conflicting locks, and takes none after releasing one.

Sources: Kapali Eswaran, Jim Gray, Raymond Lorie and Irving Traiger, "The Notions of Consistency and Predicate
Locks in a Database System", CACM 19(11), 1976 (two phases make transactions consistent); Philip Bernstein, Vassos
Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database Systems", 1987, chapter 3 (the
scheduler, the waits-for graph, victims).

A transaction locks each item before using it: shared to read it, exclusive to write it. Shared locks are
compatible with each other; an exclusive lock is compatible with none. A transaction waits if it cannot get a
lock. Once it has released a lock it takes no more, so it has a growing phase and then a shrinking phase.
Transactions in a waits-for cycle are deadlocked, so the scheduler chooses one as a victim, aborts it, and
lets it restart.

Guarantees and their assumptions:

- Committed transactions are serializable, so no update is lost. This depends on the two phases.
- No transaction uses uncommitted data, so a victim can be aborted without cascading. This depends on keeping
  exclusive locks until the commit, which is called strict locking. (Bernstein, Hadzilacos and Goodman use the
  term if shared locks are kept as well.)
- Every transaction eventually commits. This depends on transactions not holding locks forever, on deadlock
  detection, and on age: the youngest in a cycle is the victim, it keeps its age when it restarts, and no
  transaction overtakes an older one that waits for the same item. So the oldest always makes progress.

`specs.locks.two_phase_locking_mistakes` shows what goes wrong when one of these is missing.

Modelling decisions.

- A transaction commits once, after any reads and writes in any order.
- Values do not matter, only which transaction uses an item and when. A history variable records that.
- Acquiring a lock and using the item are one step.
- A transaction aborts only as a victim. One that fails by itself would give its locks back in the same way.
- Most lock managers keep a queue for each item. Serving older transactions first needs no queue and has the
  same purpose: without either, a succession of readers starves a writer.
"""

from enum import Enum
from typing import Annotated, Any

from quorate import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Size,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    frozen,
    initial,
    lemma,
    sometimes,
    temporal,
    weakly_fair,
)

from specs.locks.concurrency_control import ConcurrencyControl
from specs.locks.serialisation import History, Item, Operation, Transaction, Use, nothing_done


class Phase(Enum):
    """The phase of a transaction."""

    GROWING = "growing"  # it takes locks
    SHRINKING = "shrinking"  # it has released one
    COMMITTED = "committed"


Age = Annotated[int, Between(1, "transactions")]


@frozen
class Local:
    """A transaction: what it has done, what it has locks for, what it waits for, and how old it is."""

    phase: Phase
    done: frozenset[Operation]
    locks: frozenset[Operation]
    request: Operation | None
    age: Age  # higher for transactions that began earlier; kept across restarts


@frozen
class State:
    """The transactions, and the history of their operations."""

    local: Map[Transaction, Local]
    history: History


@frozen
class TwoPhaseLocking(ConcurrencyControl[State]):
    """Transactions that lock what they use, and a scheduler that breaks deadlocks."""

    transactions: Size[Transaction] = 2
    items: Size[Item] = 2

    @initial
    def begins(self, ages: Map[Transaction, Age]) -> State | None:
        """The transactions have begun in some order, and have done nothing yet."""
        if len(frozenset(ages.values())) < self.transactions:
            return None
        return State(
            local=Map({t: self.begun(ages[t]) for t in ages}),
            history=nothing_done(self.every(Transaction), self.every(Item)),
        )

    def begun(self, age: Age) -> Local:
        """A transaction that has done nothing yet."""
        return Local(Phase.GROWING, done=frozenset(), locks=frozenset(), request=None, age=age)

    # -- the transactions --

    @action
    def transaction_requests(self, s: State, t: Transaction, operation: Operation) -> State | None:
        """A transaction requests the lock for an operation that it has not done yet."""
        local = s.local[t]
        if not self.may_lock(local) or local.request is not None or operation.is_settled(local.done):
            return None
        return evolve(s, local=s.local.set(t, evolve(local, request=operation)))

    def may_lock(self, local: Local) -> bool:
        """True if a transaction has released no lock."""
        return local.phase is Phase.GROWING

    @action
    def transaction_releases(self, s: State, t: Transaction, lock: Operation) -> State | None:
        """A transaction releases a lock before it commits."""
        local = s.local[t]
        if lock not in local.locks or local.request is not None or not self.may_release(lock):
            return None
        released = evolve(local, phase=Phase.SHRINKING, locks=local.locks - {lock})
        return evolve(s, local=s.local.set(t, released))

    def may_release(self, lock: Operation) -> bool:
        """True if the lock may be released before the commit: it is a shared lock."""
        return lock.use is Use.READ

    @action
    def transaction_commits(self, s: State, t: Transaction) -> State | None:
        """A transaction commits and releases all its locks."""
        local = s.local[t]
        if local.request is not None:
            return None
        return evolve(s, local=s.local.set(t, evolve(self.begun(local.age), phase=Phase.COMMITTED)))

    # -- the scheduler --

    @action
    def scheduler_grants(self, s: State, t: Transaction) -> State | None:
        """Give a transaction the lock for which it waits; it reads or writes the item."""
        local, request = s.local[t], s.local[t].request
        if request is None or any(self.waits_for(s, t, other) for other in s.local):
            return None
        granted = evolve(local, done=local.done | {request}, locks=local.locks | {request}, request=None)
        return State(local=s.local.set(t, granted), history=s.history.after(t, request))

    def waits_for(self, s: State, t: Transaction, other: Transaction) -> bool:
        """True if t is blocked by a lock of `other`, or by an older conflicting request of `other`."""
        request, wanted = s.local[t].request, s.local[other].request
        if t == other or request is None:
            return False
        return self.is_locked_out(s, t, other) or (
            wanted is not None and request.conflicts_with(wanted) and self.goes_first(s, other, t)
        )

    def is_locked_out(self, s: State, t: Transaction, other: Transaction) -> bool:
        """True if `other` holds a lock that conflicts with t's request."""
        request = s.local[t].request
        return request is not None and any(request.conflicts_with(lock) for lock in s.local[other].locks)

    def goes_first(self, s: State, t: Transaction, other: Transaction) -> bool:
        """True if t's request is served before `other`'s: t is older, and not blocked by a lock of `other`."""
        return self.is_older(s, t, other) and not self.is_locked_out(s, t, other)

    def is_older(self, s: State, t: Transaction, other: Transaction) -> bool:
        """True if a transaction has begun before another one."""
        return s.local[t].age > s.local[other].age

    @action
    def scheduler_aborts(self, s: State, t: Transaction) -> State | None:
        """The scheduler aborts a deadlock victim, which releases its locks and restarts."""
        if not self.is_deadlocked(s, t) or not self.is_victim(s, t):
            return None
        begun = self.begun(s.local[t].age)
        return State(local=s.local.set(t, begun), history=s.history.without(t))

    def is_deadlocked(self, s: State, t: Transaction) -> bool:
        """True if the transaction is on a cycle of the waits-for graph."""
        return t in self.awaited(s, t)

    def is_victim(self, s: State, t: Transaction) -> bool:
        """True if the transaction is the youngest of those on a waits-for cycle with it."""
        return not any(
            self.is_older(s, t, other) for other in self.awaited(s, t) if t in self.awaited(s, other)
        )

    def awaited(self, s: State, t: Transaction) -> frozenset[Transaction]:
        """The transactions that t waits for, directly or transitively."""
        found = frozenset(other for other in s.local if self.waits_for(s, t, other))
        for _ in s.local:
            found = found | frozenset(b for b in s.local if any(self.waits_for(s, a, b) for a in found))
        return found

    def committed(self, s: State) -> frozenset[Transaction]:
        return frozenset(t for t in s.local if s.local[t].phase is Phase.COMMITTED)

    # -- safety, in addition to that of `ConcurrencyControl` --

    @always
    def locks_are_compatible(self, s: State) -> bool:
        """No two transactions have locks for operations that conflict."""
        return not any(
            a != b and one.conflicts_with(other)
            for a in s.local
            for b in s.local
            for one in s.local[a].locks
            for other in s.local[b].locks
        )

    @always
    def deadlocked_transactions_are_blocked(self, before: State, after: State) -> bool:
        """A deadlocked transaction takes no step, unless it is aborted as the victim."""
        return all(
            after.local[t] in {before.local[t], self.begun(before.local[t].age)}
            for t in before.local
            if self.is_deadlocked(before, t)
        )

    @always
    def only_deadlocked_transactions_abort(self, before: State, after: State) -> bool:
        """Only a deadlocked transaction is aborted."""
        return all(
            after.local[t] != self.begun(before.local[t].age)
            or before.local[t] == self.begun(before.local[t].age)
            or self.is_deadlocked(before, t)
            for t in before.local
        )

    @always
    def deadlocks_are_detected(self, s: State) -> bool:
        """Whenever there is a deadlock, some deadlocked transaction can be aborted at once."""
        waiting = [t for t in s.local if self.is_deadlocked(s, t)]
        return len(waiting) == 0 or any(self.is_victim(s, t) for t in waiting)

    # -- lemmas --

    @lemma
    def lock_requests_imply_growing_phase(self, s: State) -> bool:
        """A transaction that waits for a lock has released none, and has not committed."""
        # The scheduler does not check the phase when it grants a lock.
        return all(local.request is None or local.phase is Phase.GROWING for local in s.local.values())

    @lemma
    def commits_release_all_locks(self, s: State) -> bool:
        """A commit releases all locks."""
        # A transaction that releases a lock is shrinking, and that would undo a commit.
        return all(len(s.local[t].locks) == 0 for t in self.committed(s))

    @lemma
    def accessed_items_stay_locked(self, s: State) -> bool:
        """A transaction holds all its locks while growing, and its write locks until it commits."""
        # So an operation that conflicts with it has to wait.
        return all(
            operation in local.locks
            for t, local in s.local.items()
            for operation in s.history.done[t]
            if local.phase is Phase.GROWING or (local.phase is Phase.SHRINKING and operation.use is Use.WRITE)
        )

    @lemma
    def predecessors_are_shrinking(self, s: State) -> bool:
        """Of two transactions in a conflict, the first has released a lock."""
        # Only a growing transaction gains predecessors, and it has no successors, so it closes no cycle.
        return all(
            s.local[first].phase is not Phase.GROWING
            for pairs in s.history.order.values()
            for first, _ in pairs
        )

    @lemma
    def all_transactions_are_serialisable(self, s: State) -> bool:
        """The conflicts form no cycle, even counting uncommitted transactions."""
        # A commit checks nothing.
        return s.history.is_serialisable(self.every(Transaction))

    # -- liveness --

    @fairness
    def fair_participants(self) -> Formula[State]:
        return all_of(self.transactions_end(), self.locks_are_granted(), self.deadlocks_are_looked_for())

    def transactions_end(self) -> Formula[State]:
        """As long as a transaction waits for nothing, some such transaction commits."""
        return weakly_fair(self.transaction_commits)

    def locks_are_granted(self) -> Formula[State]:
        """As long as a transaction can have the lock for which it waits, some such transaction gets it."""
        return weakly_fair(self.scheduler_grants)

    def deadlocks_are_looked_for(self) -> Formula[State]:
        """While there is a deadlock victim, some victim is eventually aborted."""
        return weakly_fair(self.scheduler_aborts)

    @temporal
    def every_transaction_commits(self) -> Formula[State]:
        """Every transaction eventually commits, however often it restarts."""
        return eventually(self.all_have_committed)

    # -- reachability --

    @sometimes
    def a_lock_is_shared(self, s: State) -> bool:
        """Two transactions have a lock for the same operation."""
        return any(a != b and len(s.local[a].locks & s.local[b].locks) > 0 for a in s.local for b in s.local)

    @sometimes
    def a_write_deadlock_occurs(self, s: State) -> bool:
        """Each of two transactions has written an item that the other one wants."""
        return any(
            self.waits_for(s, a, b)
            and self.waits_for(s, b, a)
            and all(Use.WRITE in {lock.use for lock in s.local[t].locks} for t in (a, b))
            for a in s.local
            for b in s.local
        )

    @sometimes
    def an_upgrade_deadlock_occurs(self, s: State) -> bool:
        """Two transactions have read an item, and each waits until the other has released it."""
        return any(
            a != b
            and all(Operation(x, Use.READ) in s.local[t].locks for t in (a, b))
            and all(s.local[t].request == Operation(x, Use.WRITE) for t in (a, b))
            for a in s.local
            for b in s.local
            for x in self.every(Item)
        )

    @sometimes
    def an_older_transaction_waits(self, s: State) -> bool:
        """A transaction waits for a younger one whose own request can be granted."""
        return any(
            self.waits_for(s, a, b)
            and self.is_older(s, a, b)
            and s.local[b].request is not None
            and not self.awaited(s, b)
            for a in s.local
            for b in s.local
        )

    # -- trace display --

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Describe a transaction's step, and after a grant all the locks that it holds."""
        t = arguments["t"]
        match action:
            case "transaction_requests":
                return t, ("wants to ", arguments["operation"], f", age {after.local[t].age}")
            case "scheduler_grants":
                return t, ("gets the lock, and now holds ", after.local[t].locks)
            case "transaction_releases":
                return t, ("unlocks ", arguments["lock"])
        return t, "commits" if action == "transaction_commits" else "is the deadlock victim, and restarts"

    def lane_state(self, lane: Transaction, s: State) -> tuple[object, ...]:
        """The phase of a transaction, and the locks that it holds."""
        local = s.local[lane]
        return local.phase.value, tuple(sorted(local.locks, key=repr))
