"""Two-phase locking: who needs what another one is using waits, and nobody locks again after unlocking.

Sources: Kapali Eswaran, Jim Gray, Raymond Lorie and Irving Traiger, "The Notions of Consistency and Predicate
Locks in a Database System", CACM 19(11), 1976 (two phases make transactions consistent); Philip Bernstein, Vassos
Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database Systems", 1987, chapter 3 (the
scheduler, the waits-for graph, victims).

A transaction locks each item before it uses it: shared to read it, exclusively to write it.  Shared locks go
together, an exclusive one goes with no other.  A transaction waits if it cannot have a lock.  Once it has released a
lock, it takes no more: its locks grow in number, and then shrink.  Those that wait for each other in a circle would
do so for ever.  So the scheduler chooses one of them as a victim, undoes what it has done, and lets it begin again.

Guaranteed, each with what it rests on:

- What is committed is serialisable, as if it had happened one after the other; so no update is lost.  This rests
  on the two phases.
- Nobody uses what a transaction has written and not committed, so that a victim can be undone by itself.  This
  rests on exclusive locks that are kept until the commit: then the locking is called strict.  (Bernstein, Hadzilacos and
  Goodman call it so if shared ones are kept as well.)
- Everybody commits in the end.  This rests on transactions that do not hold their locks for ever, on a scheduler
  that looks for deadlocks, and on age: the youngest in the circle is the victim, it keeps its age as it begins
  again, and nobody overtakes an older one that waits for the same item.  So the oldest always gets on.

What goes wrong where one of these is missing is in `specs.locks.two_phase_locking_mistakes`.

Modelling decisions.

- A transaction commits once, and does what it likes before: it reads and writes items, in any order.
- What an item holds does not matter, only who uses it and when.  That is kept in a history, for properties.
- To be granted a lock, and to use the item, is one step.
- A transaction aborts only as a victim.  One that fails by itself would give its locks back in the same way.
- Lock managers mostly keep a queue for each item.  That older ones go first needs none, and does what a queue is
  for: without either, those who read one after the other keep a writer waiting for ever.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Any

from checker.lang import (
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
from specs.locks.concurrency_control import StrictConcurrencyControl
from specs.locks.serialisation import History, Item, Operation, Transaction, Use, nothing_done


class Phase(Enum):
    """How far a transaction has come."""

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
    age: Age  # the higher, the earlier it has begun; it stays when the transaction begins again


@frozen
class State:
    """The transactions, and for properties what they have done."""

    local: Map[Transaction, Local]
    history: History


@frozen
class TwoPhaseLocking(StrictConcurrencyControl[State]):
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
        """Ask for a lock, to read an item or to write it, which the transaction has not done yet."""
        local = s.local[t]
        if not self.may_lock(local) or local.request is not None or operation.is_settled(local.done):
            return None
        return evolve(s, local=s.local.set(t, evolve(local, request=operation)))

    def may_lock(self, local: Local) -> bool:
        """Whether a transaction has released no lock."""
        return local.phase is Phase.GROWING

    @action
    def transaction_releases(self, s: State, t: Transaction, lock: Operation) -> State | None:
        """Give a lock back before the end."""
        local = s.local[t]
        if lock not in local.locks or local.request is not None or not self.may_release(lock):
            return None
        released = evolve(local, phase=Phase.SHRINKING, locks=local.locks - {lock})
        return evolve(s, local=s.local.set(t, released))

    def may_release(self, lock: Operation) -> bool:
        """Whether a lock need not be kept until the commit: it is one to read."""
        return lock.use is Use.READ

    @action
    def transaction_commits(self, s: State, t: Transaction) -> State | None:
        """End, and give all locks back."""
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
        """Whether a transaction cannot have its lock yet because of another one's lock, or of its older request."""
        request, wanted = s.local[t].request, s.local[other].request
        if t == other or request is None:
            return False
        return self.is_locked_out(s, t, other) or (
            wanted is not None and request.conflicts_with(wanted) and self.goes_first(s, other, t)
        )

    def is_locked_out(self, s: State, t: Transaction, other: Transaction) -> bool:
        """Whether another transaction's lock conflicts with what a transaction asks for."""
        request = s.local[t].request
        return request is not None and any(request.conflicts_with(lock) for lock in s.local[other].locks)

    def goes_first(self, s: State, t: Transaction, other: Transaction) -> bool:
        """Whether a request is granted before another one: the older one, unless it waits for the other's lock."""
        return self.is_older(s, t, other) and not self.is_locked_out(s, t, other)

    def is_older(self, s: State, t: Transaction, other: Transaction) -> bool:
        """Whether a transaction has begun before another one."""
        return s.local[t].age > s.local[other].age

    @action
    def scheduler_aborts(self, s: State, t: Transaction) -> State | None:
        """Undo what a victim has done, and give its locks back; it begins again."""
        if not self.is_deadlocked(s, t) or not self.is_victim(s, t):
            return None
        begun = self.begun(s.local[t].age)
        return State(local=s.local.set(t, begun), history=s.history.without(t))

    def is_deadlocked(self, s: State, t: Transaction) -> bool:
        """Whether a transaction waits for others that wait for it."""
        return t in self.awaited(s, t)

    def is_victim(self, s: State, t: Transaction) -> bool:
        """Whether a transaction is the youngest of those in a circle with it: it waits for them, and they for it."""
        return not any(
            self.is_older(s, t, other) for other in self.awaited(s, t) if t in self.awaited(s, other)
        )

    def awaited(self, s: State, t: Transaction) -> frozenset[Transaction]:
        """Those for whom a transaction waits, and for whom they wait, and so on."""
        found = frozenset(other for other in s.local if self.waits_for(s, t, other))
        for _ in s.local:
            found = found | frozenset(b for b in s.local if any(self.waits_for(s, a, b) for a in found))
        return found

    def committed(self, s: State) -> frozenset[Transaction]:
        return frozenset(t for t in s.local if s.local[t].phase is Phase.COMMITTED)

    # -- what is guaranteed, besides what holds for all `StrictConcurrencyControl` --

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
    def a_deadlock_needs_a_victim(self, before: State, after: State) -> bool:
        """A transaction that waits in a circle does nothing, unless it is the victim."""
        return all(
            after.local[t] in {before.local[t], self.begun(before.local[t].age)}
            for t in before.local
            if self.is_deadlocked(before, t)
        )

    @always
    def a_victim_needs_a_deadlock(self, before: State, after: State) -> bool:
        """Nobody is undone who does not wait in a circle."""
        return all(
            after.local[t] != self.begun(before.local[t].age)
            or before.local[t] == self.begun(before.local[t].age)
            or self.is_deadlocked(before, t)
            for t in before.local
        )

    @always
    def a_deadlock_has_a_victim(self, s: State) -> bool:
        """Where some wait in a circle, one of them can be undone at once, whatever others do."""
        waiting = [t for t in s.local if self.is_deadlocked(s, t)]
        return len(waiting) == 0 or any(self.is_victim(s, t) for t in waiting)

    # -- why it is guaranteed --

    @lemma
    def only_who_grows_asks(self, s: State) -> bool:
        """A transaction that waits for a lock has released none, and has not committed."""
        # The scheduler does not look at the phase when it grants a lock.
        return all(local.request is None or local.phase is Phase.GROWING for local in s.local.values())

    @lemma
    def the_committed_hold_no_locks(self, s: State) -> bool:
        """A commit releases all locks."""
        # A transaction that releases a lock is shrinking, and that would undo a commit.
        return all(len(s.local[t].locks) == 0 for t in self.committed(s))

    @lemma
    def what_is_done_stays_locked(self, s: State) -> bool:
        """A transaction has the lock of each operation while it grows, and of each write until it commits."""
        # So an operation that conflicts with it has to wait.
        return all(
            operation in local.locks
            for t, local in s.local.items()
            for operation in s.history.done[t]
            if local.phase is Phase.GROWING or (local.phase is Phase.SHRINKING and operation.use is Use.WRITE)
        )

    @lemma
    def whoever_comes_first_grows_no_more(self, s: State) -> bool:
        """Of two transactions in a conflict, the first has released a lock."""
        # Only a transaction that grows comes after others anew, and none comes after it: it closes no circle.
        return all(
            s.local[first].phase is not Phase.GROWING
            for pairs in s.history.order.values()
            for first, _ in pairs
        )

    @lemma
    def all_transactions_are_serialisable(self, s: State) -> bool:
        """There is no circle of conflicts, also with transactions that have not committed."""
        # A commit checks nothing.
        return s.history.is_serialisable(self.every(Transaction))

    # -- what happens in the end --

    @fairness
    def everybody_goes_on(self) -> Formula[State]:
        return all_of(self.transactions_end(), self.locks_are_granted(), self.deadlocks_are_looked_for())

    def transactions_end(self) -> Formula[State]:
        """As long as a transaction waits for nothing, some such transaction commits."""
        return weakly_fair(self.transaction_commits)

    def locks_are_granted(self) -> Formula[State]:
        """As long as a transaction can have the lock for which it waits, some such transaction gets it."""
        return weakly_fair(self.scheduler_grants)

    def deadlocks_are_looked_for(self) -> Formula[State]:
        """As long as there are victims, one is undone."""
        return weakly_fair(self.scheduler_aborts)

    @temporal
    def everybody_commits(self) -> Formula[State]:
        """Every transaction is over in the end, however often it begins again."""
        return eventually(self.all_have_committed)

    # -- what can happen --

    @sometimes
    def two_read_at_once(self, s: State) -> bool:
        """Two transactions have a lock for the same operation."""
        return any(a != b and len(s.local[a].locks & s.local[b].locks) > 0 for a in s.local for b in s.local)

    @sometimes
    def two_wait_for_each_other(self, s: State) -> bool:
        """Each of two transactions has written an item that the other one wants."""
        return any(
            self.waits_for(s, a, b)
            and self.waits_for(s, b, a)
            and all(Use.WRITE in {lock.use for lock in s.local[t].locks} for t in (a, b))
            for a in s.local
            for b in s.local
        )

    @sometimes
    def two_readers_want_to_write(self, s: State) -> bool:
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
    def an_older_one_waits(self, s: State) -> bool:
        """A transaction waits for a younger one, which gets what it asks for."""
        return any(
            self.waits_for(s, a, b)
            and self.is_older(s, a, b)
            and s.local[b].request is not None
            and not self.awaited(s, b)
            for a in s.local
            for b in s.local
        )

    # -- how traces show it --

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """What a transaction wants, and all the locks that it has once it has got one."""
        t = arguments["t"]
        match action:
            case "transaction_requests":
                return t, ("wants to ", arguments["operation"], f", age {after.local[t].age}")
            case "scheduler_grants":
                return t, ("may, and does: it has locked ", after.local[t].locks)
            case "transaction_releases":
                return t, ("unlocks ", arguments["lock"])
        return t, "commits" if action == "transaction_commits" else "is the victim, and begins again"

    def lane_state(self, lane: Transaction, s: State) -> tuple[object, ...]:
        """How far a transaction is, and the locks that it has."""
        local = s.local[lane]
        return local.phase.value, tuple(sorted(local.locks, key=repr))
