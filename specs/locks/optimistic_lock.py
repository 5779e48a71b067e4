"""Optimistic locking: a transaction never waits for an item, but restarts if one that it read has changed.

Source: H. T. Kung and John Robinson, "On Optimistic Methods for Concurrency Control", ACM TODS 6(2), 1981: a read
phase, a validation phase, and a write phase. This is their serial validation (section 4), with the version numbers
that applications and object-relational mappers use.

A transaction reads items and remembers their versions, and buffers its writes. To commit, it checks that each
item it read still has the same version. If so, it installs its writes and increments their versions; if not,
it discards everything and restarts.

Guarantees and their assumptions:

- Committed transactions are complete and serializable, so no update is lost. This depends on validating the
  whole read set, on no two writes sharing a version, and on no other transaction committing meanwhile.
- A transaction restarts only because another has committed. So some transaction always makes progress, and
  eventually all commit, under any schedule. This assumes only that not all stop, and that none stops in the
  middle of its commit: so it is not lock-free in the strict sense.
- A single transaction may restart as often as others commit. There is no bound on how long that takes.

Modelling decisions.

- A transaction commits once, after any reads and writes in any order. It reads an item at most once, and not
  after writing it, since it would then see its own write.
- Values do not matter, only which transaction uses an item and when. A history variable records that.
- Reading is not protected. A transaction that will have to begin again can see one item before another
  transaction's commit and a second one after it; what it computes from that must do no harm.
- Validation and installation of all items are one critical section. It is modelled by a latch that one
  transaction holds, step by step, since this is what home-grown variants omit.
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
    always,
    eventually,
    evolve,
    fairness,
    frozen,
    initial,
    lemma,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)

from specs.locks.concurrency_control import ConcurrencyControl
from specs.locks.serialisation import History, Item, Operation, Transaction, Use, nothing_done


class Phase(Enum):
    """The phase of a transaction."""

    READING = "reading"
    INSTALLING = "installing"
    COMMITTED = "committed"


Version = Annotated[int, Between(0, "transactions")]


@frozen
class Local:
    """A transaction: the versions of what it has read, and what it has written."""

    phase: Phase
    seen: Map[Item, Version | None]
    writes: frozenset[Item]
    left: frozenset[Item]  # the writes still to be installed


@frozen
class State:
    """The items' versions, the transactions, and the history of operations."""

    version: Map[Item, Version]
    local: Map[Transaction, Local]
    latch: Transaction | None  # the transaction that is committing
    history: History


@frozen
class OptimisticLock(ConcurrencyControl[State]):
    """Transactions that validate what they have read when they commit."""

    transactions: Size[Transaction] = 2
    items: Size[Item] = 2

    def begun(self) -> Local:
        """A transaction that has done nothing yet."""
        nothing: frozenset[Item] = frozenset()
        return Local(Phase.READING, seen=Map.fill(self.every(Item), None), writes=nothing, left=nothing)

    @initial
    def begins(self) -> State:
        return State(
            version=Map.fill(self.every(Item), 0),
            local=Map({t: self.begun() for t in self.every(Transaction)}),
            latch=None,
            history=nothing_done(self.every(Transaction), self.every(Item)),
        )

    # -- the read phase --

    @action
    def transaction_reads(self, s: State, t: Transaction, x: Item) -> State | None:
        """Read an item, and remember its version."""
        local = s.local[t]
        if local.phase is not Phase.READING or local.seen[x] is not None or x in local.writes:
            return None
        read = evolve(local, seen=local.seen.set(x, s.version[x]))
        return evolve(s, local=s.local.set(t, read), history=s.history.after(t, Operation(x, Use.READ)))

    @action
    def transaction_writes(self, s: State, t: Transaction, x: Item) -> State | None:
        """Write an item in the transaction's private buffer."""
        local = s.local[t]
        if local.phase is not Phase.READING:
            return None
        return evolve(s, local=s.local.set(t, evolve(local, writes=local.writes | {x})))

    # -- the validation phase --

    @action
    def transaction_validates(self, s: State, t: Transaction) -> State | None:
        """If nothing that it read has changed, a transaction takes the latch and starts to commit."""
        if not self.may_validate(s, t) or not self.is_valid(s, t):
            return None
        installing = evolve(s.local[t], phase=Phase.INSTALLING, left=s.local[t].writes)
        return evolve(s, latch=t, local=s.local.set(t, installing))

    @action
    def transaction_begins_again(self, s: State, t: Transaction) -> State | None:
        """If something that it read has changed, a transaction discards its work and restarts."""
        if not self.may_validate(s, t) or self.is_valid(s, t):
            return None
        return evolve(s, local=s.local.set(t, self.begun()), history=s.history.without(t))

    def may_validate(self, s: State, t: Transaction) -> bool:
        """True if the transaction is in its read phase, and no other is committing."""
        return s.local[t].phase is Phase.READING and self.latch_is_free(s)

    def latch_is_free(self, s: State) -> bool:
        """True if no transaction is committing."""
        return s.latch is None

    def is_valid(self, s: State, t: Transaction) -> bool:
        """True if every item to be validated still has the version that the transaction read."""
        return all(self.is_same(s.local[t].seen[x], s.version[x]) for x in self.validated(s.local[t]))

    def validated(self, local: Local) -> frozenset[Item]:
        """The items that a transaction depends on: all that it has read."""
        return frozenset(x for x in local.seen if local.seen[x] is not None)

    def is_same(self, seen: Version | None, now: Version) -> bool:
        """True if two versions are the same."""
        return seen == now

    # -- the write phase --

    @action
    def transaction_installs(self, s: State, t: Transaction, x: Item) -> State | None:
        """Install one buffered write, making it visible to others."""
        local = s.local[t]
        if x not in local.left:
            return None
        return evolve(
            s,
            version=s.version.set(x, self.raised(s, t, x)),
            local=s.local.set(t, evolve(local, left=local.left - {x})),
            history=s.history.after(t, Operation(x, Use.WRITE)),
        )

    def raised(self, s: State, t: Transaction, x: Item) -> Version:
        """The version of an item that a transaction has written."""
        return s.version[x] + 1

    @action
    def transaction_commits(self, s: State, t: Transaction) -> State | None:
        """Once all writes are installed, a transaction commits and releases the latch."""
        local = s.local[t]
        if local.phase is not Phase.INSTALLING or len(local.left) > 0:
            return None
        return evolve(s, latch=None, local=s.local.set(t, evolve(local, phase=Phase.COMMITTED)))

    def committed(self, s: State) -> frozenset[Transaction]:
        return frozenset(t for t in s.local if s.local[t].phase is Phase.COMMITTED)

    # -- safety, in addition to that of `ConcurrencyControl` --

    @always
    def commits_install_the_write_set(self, s: State) -> bool:
        """A committed transaction has installed what it has written, and nothing else."""
        return all(s.history.written(t) == s.local[t].writes for t in self.committed(s))

    @always
    def restarts_need_a_conflict(self, before: State, after: State) -> bool:
        """A transaction restarts only if another has written an item since it read it."""
        return all(
            after.local[t] != self.begun()
            or before.local[t] == self.begun()
            or any(before.history.comes_before(t, other) for other in before.local)
            for t in before.local
        )

    @always
    def read_your_writes(self, before: State, after: State) -> bool:
        """A transaction that has written an item does not read the shared version afterwards."""
        return all(
            after.local[t].seen[x] == before.local[t].seen[x]
            for t in before.local
            for x in before.local[t].writes & after.local[t].writes
        )

    # Proof outline. A transaction that has installed nothing and precedes another has read an item that has
    # changed since (`predecessors_are_installed_or_stale`). So it fails validation, and a valid
    # transaction follows all committed ones. The other lemmas say that the versions, the latch and the
    # history are consistent.

    @lemma
    def read_set_matches_history(self, s: State) -> bool:
        """A transaction remembers the versions of the items that it has read, and of no others."""
        # Properties read the history, while transactions read the versions.
        return all(
            (Operation(x, Use.READ) in s.history.done[t]) == (s.local[t].seen[x] is not None)
            for t in s.local
            for x in s.version
        )

    @lemma
    def installed_writes_match_history(self, s: State) -> bool:
        """The history has a transaction's write if and only if the transaction has installed it."""
        # A transaction in its read phase has installed nothing yet.
        return all(
            self.has_installed(s, t, x)
            == (s.local[t].phase is not Phase.READING and x in s.local[t].writes - s.local[t].left)
            for t in s.local
            for x in s.version
        )

    def has_installed(self, s: State, t: Transaction, x: Item) -> bool:
        """True if others can see what a transaction has written to an item."""
        return Operation(x, Use.WRITE) in s.history.done[t]

    @lemma
    def pending_writes_imply_write_phase(self, s: State) -> bool:
        """Only a transaction in its write phase has writes left to install, all from its write set."""
        # So nothing is installed once a transaction has committed, or before its validation.
        return all(
            len(local.left) == 0 or (local.phase is Phase.INSTALLING and local.left <= local.writes)
            for local in s.local.values()
        )

    @lemma
    def write_phase_holds_the_latch(self, s: State) -> bool:
        """The transaction that has the latch is the one in its write phase."""
        # So no other transaction validates or installs meanwhile.
        return all((s.latch == t) == (s.local[t].phase is Phase.INSTALLING) for t in s.local)

    @lemma
    def read_versions_are_bounded(self, s: State) -> bool:
        """No transaction has read a version higher than the current one."""
        # Otherwise an item might later reach the version that a transaction has read.
        return all(
            self.is_out_of_date(s, t, x) or s.local[t].seen[x] in {None, s.version[x]}
            for t in s.local
            for x in s.version
        )

    def is_out_of_date(self, s: State, t: Transaction, x: Item) -> bool:
        """True if an item has a higher version than the one that a transaction has read."""
        seen = s.local[t].seen[x]
        return seen is not None and seen < s.version[x]

    @lemma
    def predecessors_are_installed_or_stale(self, s: State) -> bool:
        """A transaction that used an item before another has installed it, or has read a stale version."""
        # A transaction that is out of date does not pass its validation.
        return all(
            self.has_installed(s, first, x) or self.is_out_of_date(s, first, x)
            for x in s.version
            for first, _ in s.history.order[x]
        )

    @lemma
    def no_single_item_cycle(self, s: State) -> bool:
        """The conflicts on a single item never order two transactions both ways."""
        # This is `no_update_is_lost` of all transactions, also of those that have not committed.
        return not any((b, a) in pairs for pairs in s.history.order.values() for a, b in pairs)

    @lemma
    def write_phase_follows_committed(self, s: State) -> bool:
        """A transaction in its write phase comes before none that has committed."""
        # So its commit closes no cycle.
        return not any(
            s.local[first].phase is Phase.INSTALLING and s.local[then].phase is Phase.COMMITTED
            for x in s.version
            for first, then in s.history.order[x]
        )

    @lemma
    def stale_reads_have_a_writer(self, s: State) -> bool:
        """A transaction with a stale read precedes another transaction that has written the item."""
        # So a restart is always caused by another transaction's commit.
        return all(
            self.has_installed(s, t, x)
            or not self.is_out_of_date(s, t, x)
            or any((t, other) in s.history.order[x] and self.has_installed(s, other, x) for other in s.local)
            for t in s.local
            for x in s.version
        )

    # -- liveness --

    @fairness
    def fair_transactions(self) -> Formula[State]:
        """As long as some transaction can do something, some transaction does something."""
        return weakly_fair(taken(where=lambda s: True))

    @temporal
    def every_transaction_commits(self) -> Formula[State]:
        """Every transaction eventually commits."""
        return eventually(self.all_have_committed)

    # -- reachability --

    @sometimes
    def a_read_set_is_stale(self, s: State) -> bool:
        """A transaction has read an item that has since changed, and has not yet validated."""
        return any(s.local[t].phase is Phase.READING and not self.is_valid(s, t) for t in s.local)

    @sometimes
    def a_fractured_read_occurs(self, s: State) -> bool:
        """A transaction has read one item from another one's commit, and a second one from before it."""
        return any(
            (b, a) in s.history.order[x] and (a, b) in s.history.order[y]
            for a in s.local
            for b in s.local
            for x in s.version
            for y in s.version
        )

    @sometimes
    def disjoint_writers_commit(self, s: State) -> bool:
        """Two transactions that wrote have committed, and neither precedes the other."""
        return any(
            a != b
            and len(s.history.written(a)) > 0
            and len(s.history.written(b)) > 0
            and not s.history.comes_before(a, b)
            and not s.history.comes_before(b, a)
            for a in self.committed(s)
            for b in self.committed(s)
        )

    # -- trace display --

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Describe a transaction's step, with the item's version."""
        t = arguments["t"]
        match action:
            case "transaction_reads":
                return t, ("reads ", arguments["x"], f", version {after.version[arguments['x']]}")
            case "transaction_writes":
                return t, ("writes ", arguments["x"], ", for itself")
            case "transaction_installs":
                return t, ("installs ", arguments["x"], f", version {after.version[arguments['x']]}")
            case "transaction_validates":
                return t, "finds that nothing has changed"
        return t, "commits" if action == "transaction_commits" else "finds a conflict, and starts over"

    def lane_state(self, lane: Transaction, s: State) -> tuple[object, ...]:
        """What a transaction has read, with versions, and what it will write."""
        local = s.local[lane]
        reads = tuple(f"{x} v{seen}" for x, seen in local.seen.items() if seen is not None)
        return local.phase.value, reads, tuple(f"{x}=" for x in local.seen if x in local.writes)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class OptimisticLockChecksThenSets(OptimisticLock):
    """Broken: check and set are not atomic, so another transaction may commit between them.

    This happens in applications that load a row, compare its version, and then save it, instead of one
    `UPDATE ... WHERE version = ?` whose count of rows says whether it was still the same. Peter Bailis and
    others, "Feral Concurrency Control", SIGMOD 2015, found such checks all over web applications.
    """

    def latch_is_free(self, s: State) -> bool:
        return True


@frozen
class OptimisticLockValidatesWrites(OptimisticLock):
    """Broken: only what is written is validated, and not what was merely read: write skew.

    Snapshot isolation allows this, too: Hal Berenson and others, "A Critique of ANSI SQL Isolation Levels",
    SIGMOD 1995, anomaly A5B.
    """

    def validated(self, local: Local) -> frozenset[Item]:
        return super().validated(local) & local.writes


@frozen
class OptimisticLockTies(OptimisticLock):
    """Broken: versions are timestamps of a clock so coarse that two commits in a row get the same one.

    A time of last change with a precision of seconds, as in HTTP's `Last-Modified`, which RFC 9110, section
    8.8.2.2, therefore calls a weak validator.
    """

    transactions: Size[Transaction] = 3
    items: Size[Item] = 1

    def is_same(self, seen: Version | None, now: Version) -> bool:
        return seen is not None and (seen + 1) // 2 == (now + 1) // 2


@frozen
class OptimisticLockBlindWrites(OptimisticLock):
    """Broken: a transaction that has not read an item before it writes it leaves the version as it was.

    This happens with statements that change rows directly: by default Hibernate's bulk updates do not raise
    versions (Hibernate ORM User Guide, on `UPDATE` and `VERSIONED`).
    """

    def raised(self, s: State, t: Transaction, x: Item) -> Version:
        return s.version[x] if s.local[t].seen[x] is None else super().raised(s, t, x)
