"""The keys of the store: transactions, leases and the changes that a watch reports.

The models call `specs.store.machine` and `specs.store.changes`, the code that a running store executes. Their
properties compare it with `known`, a plain record of the keys that is built from the answers and the true time.

Modelling decisions. There are two keys and a fixed menu of operations. A unit of time is half a tick of the leases.
A watcher receives the changes of each request as they are derived; retaining and sending them is not modelled.
"""

from enum import Enum, auto

from quorate import Model, action, always, evolve, final, frozen, initial, one_of, sometimes

from specs.store import machine
from specs.store import operations as op
from specs.store.changes import Change, diff_states
from specs.store.leases import TICK_MS
from specs.store.machine import Machine, Outcome
from specs.store.world import (
    Answer,
    Entry,
    Image,
    Number,
    Time,
    Timing,
    Transacted,
    Word,
    answer_to_image,
    load,
    measure,
    to_image,
)


class Name(Enum):
    """An operation that clients send."""

    GET_A = auto()
    PUT_A = auto()
    PUT_B = auto()
    CREATE_A = auto()
    PUT_A_IF_AT_1 = auto()
    SWAP_A = auto()
    SWAP_ABSENT_B = auto()
    DELETE_A = auto()
    DELETE_A_IF_AT_1 = auto()
    GET_BOTH = auto()
    PUT_BOTH = auto()
    MOVE_A_TO_B = auto()
    PUT_A_IF_ALONE = auto()
    PUT_B_IF_A_IS_X_AT_1 = auto()
    LEASE_A_HALF_A_TICK = auto()
    LEASE_A_TWO_TICKS = auto()
    LEASE_BOTH_ONE_TICK = auto()


KeyOperation = op.Get | op.Put | op.Swap | op.Delete | op.Transact
PLAIN: dict[Name, KeyOperation] = {
    Name.GET_A: op.Get("a"),
    Name.PUT_A: op.Put("a", b"x"),
    Name.PUT_B: op.Put("b", b"yy"),
    Name.CREATE_A: op.Put("a", b"yy", 0),
    Name.PUT_A_IF_AT_1: op.Put("a", b"yy", 1),
    Name.SWAP_A: op.Swap("a", b"x", b"yy"),
    Name.SWAP_ABSENT_B: op.Swap("b", None, b"x"),
    Name.DELETE_A: op.Delete("a"),
    Name.DELETE_A_IF_AT_1: op.Delete("a", 1),
    Name.GET_BOTH: op.Transact((), (), ("a", "b")),
    Name.PUT_BOTH: op.Transact((), (op.Write("a", b"yy"), op.Write("b", b"x")), ("a",)),
    Name.MOVE_A_TO_B: op.Transact(
        (op.Condition("a", value=b"x"),), (op.Write("a", None), op.Write("b", b"x"))
    ),
    Name.PUT_A_IF_ALONE: op.Transact(
        (op.Condition("a"), op.Condition("b", 0)), (op.Write("a", b"x"), op.Write("b", None))
    ),
    Name.PUT_B_IF_A_IS_X_AT_1: op.Transact((op.Condition("a", 1, b"x"),), (op.Write("b", b"x"),)),
}
LEASED: dict[Name, KeyOperation] = {
    Name.GET_A: op.Get("a"),
    Name.PUT_A: op.Put("a", b"x"),
    Name.DELETE_A: op.Delete("a"),
    Name.LEASE_A_HALF_A_TICK: op.Transact((), (op.Write("a", b"x", TICK_MS // 2),)),
    Name.LEASE_A_TWO_TICKS: op.Transact((), (op.Write("a", b"x", 2 * TICK_MS),)),
    Name.LEASE_BOTH_ONE_TICK: op.Transact((), (op.Write("a", b"x", TICK_MS), op.Write("b", b"x", TICK_MS))),
}
OPERATIONS = PLAIN | LEASED
UNIT_MS = TICK_MS // 2
MAX_SIZE = 2 * (machine.OVERHEAD + 1) + 3
"""Room for two keys without leases, unless both have long values."""


@frozen
class Known:
    """A key as its last acknowledged write left it."""

    key: Word
    entry: Entry
    until_ms: Number | None


@frozen
class Event:
    """A `Change` with its value as text."""

    revision: int
    key: Word
    value: Word | None
    expired: bool


@frozen
class Reply:
    """A request, its answer, and the events that a watcher of all keys gets for it."""

    operation: Name
    answer: Answer
    events: tuple[Event, ...]


@frozen
class State:
    """The store, and what clients know from its answers."""

    store: Image = Image()
    time: Time = Time()
    reply: Reply | None = None  # not yet recorded in the fields below
    known: frozenset[Known] = frozenset()
    revision: int = 0  # the highest in any answer or event
    writes: int = 0


def as_transaction(operation: KeyOperation) -> op.Transact:
    """Return the transaction that an operation is a shorthand for."""
    match operation:
        case op.Get(key):
            return op.Transact((), (), (key,))
        case op.Put(key, value, revision):
            conditions = () if revision is None else (op.Condition(key, revision),)
            return op.Transact(conditions, (op.Write(key, value),))
        case op.Swap(key, old, new):
            condition = op.Condition(key, 0) if old is None else op.Condition(key, value=old)
            return op.Transact((condition,), (op.Write(key, new),))
        case op.Delete(key, revision):
            return op.Transact((op.Condition(key, revision),), (op.Write(key, None),))
    return operation


def to_word(value: bytes | None) -> Word | None:
    """Convert a value of the store, if there is one, to a value of the model."""
    return None if value is None else Word(value.decode())


def is_met(condition: op.Condition, entry: Entry | None) -> bool:
    """True if a condition holds for a key with this entry."""
    if entry is None:
        return condition.revision == 0
    return condition.revision in (None, entry.revision) and condition.value in (None, entry.value.encode())


def committed_at(reply: Reply) -> int | None:
    """Return the revision at which a request was acknowledged to have written, or None."""
    has_writes = bool(as_transaction(OPERATIONS[reply.operation]).writes)
    return reply.answer.revision if has_writes and isinstance(reply.answer, op.Written | Transacted) else None


def committed_writes(reply: Reply | None) -> tuple[op.Write, ...]:
    """Return the writes that a reply acknowledges."""
    if reply is None or committed_at(reply) is None:
        return ()
    return as_transaction(OPERATIONS[reply.operation]).writes


def unexpired(s: State) -> dict[str, Known]:
    """Return the keys that exist when the last request is executed."""
    return {k.key.value: k for k in s.known if k.until_ms is None or s.time.now_ms < k.until_ms}


def known_after(s: State) -> dict[str, Known]:
    """Return the keys that exist after the last request."""
    known = unexpired(s)
    revision = None if s.reply is None else committed_at(s.reply)
    for write in committed_writes(s.reply):
        known.pop(write.key, None)
        if write.value is not None and revision is not None:
            tick = (s.time.now_ms + write.lease_ms + TICK_MS - 1) // TICK_MS
            until_ms = tick * TICK_MS if write.lease_ms else None
            known[write.key] = Known(Word(write.key), Entry(Word(write.value.decode()), revision), until_ms)
    return known


@frozen
class Keys(Model[State]):
    """The actions and properties that the two models of keys share."""

    writes: int = 2

    def rules(self) -> Machine:
        return Machine()

    def changes(self, before: machine.State, after: machine.State) -> list[Change]:
        return diff_states(before, after)

    def send(self, s: State, operation: Name, timing: Timing, time: Time | None) -> State | None:
        if s.reply is not None or time is None:
            return None
        before = load(s.store)
        after, answer = self.rules().apply(before, time.stamp(OPERATIONS[operation], timing, UNIT_MS))
        events = tuple(
            Event(c.revision, Word(c.key), to_word(c.value), c.expired) for c in self.changes(before, after)
        )
        reply = Reply(operation, answer_to_image(answer), events)
        return evolve(s, store=to_image(after), time=time, reply=reply)

    @action
    def client_records(self, s: State) -> State | None:
        if s.reply is None or self.is_done(s):
            return None
        committed = committed_at(s.reply)
        return evolve(
            s,
            reply=None,
            known=frozenset(known_after(s).values()),
            revision=max([s.revision, committed or 0, *(event.revision for event in s.reply.events)]),
            writes=s.writes + (0 if committed is None else 1),
        )

    @final
    def is_done(self, s: State) -> bool:
        return s.writes == self.writes and bool(committed_writes(s.reply))

    @always
    def watches_are_gapless(self, s: State) -> bool:
        """A watcher gets every expiry and every write once and in order, and can resume after any revision.

        Each expiry has its own revision. The writes of a request share the one in its answer.
        """
        if s.reply is None:
            return True
        present = unexpired(s)
        expired = sorted((k.until_ms, k.key) for k in s.known if k.key not in present)
        expected = [Event(s.revision + n, key, None, expired=True) for n, (_, key) in enumerate(expired, 1)]
        revision = s.revision + len(expired) + 1
        expected += [
            Event(revision, Word(w.key), to_word(w.value), expired=False)
            for w in committed_writes(s.reply)
            if w.value is not None or w.key in present
        ]
        return s.reply.events == tuple(expected) and committed_at(s.reply) in (None, revision)

    @always
    def replies_match_sequential_semantics(self, s: State) -> bool:
        """A request succeeds exactly if its conditions hold and there is room. It reads the keys as they were before."""
        if s.reply is None:
            return True
        request = as_transaction(OPERATIONS[s.reply.operation])
        entries = {key: known.entry for key, known in unexpired(s).items()}
        found = tuple(entries.get(key) for key in request.reads)
        failed = tuple(
            (index, entries[c.key].revision if c.key in entries else 0)
            for index, c in enumerate(request.conditions)
            if not is_met(c, entries.get(c.key))
        )
        match s.reply.answer:
            case Transacted(revision) as answer:
                return (answer.failed, answer.found, revision is None) == (failed, found, bool(failed))
            case op.Conflict(revision):
                return failed == ((0, revision),)
            case op.Missing():
                return found == (None,) or failed == ((0, 0),)
            case Entry() as entry:
                return found == (entry,)
            case op.Full(limit):
                values = {key: entry.value.encode() for key, entry in entries.items()}
                after = values | {write.key: write.value for write in request.writes}
                size = sum(machine.OVERHEAD + len(k) + len(v) for k, v in after.items() if v is not None)
                return not failed and size > limit
        return not failed

    @always
    def size_is_accurate(self, s: State) -> bool:
        """The store's running total equals the size of its contents, and is within the limit."""
        return s.store.size == measure(s.store) <= self.rules().max_size


@frozen
class StoreTransactions(Keys):
    """The store's transactions are atomic, and a watch reports all of their writes."""

    writes: int = 3

    def rules(self) -> Machine:
        return Machine(max_size=MAX_SIZE)

    @initial
    def start(self) -> State:
        return State()

    def menu(self, s: State) -> tuple[Name, ...]:
        return tuple(PLAIN)

    @action
    def client_sends(self, s: State, operation: Name = one_of(menu)) -> State | None:
        return self.send(s, operation, Timing.SAME_TIME, s.time)

    @always
    def transactions_are_atomic(self, s: State) -> bool:
        """The store has all writes of an acknowledged request, at one revision, and none of a rejected one."""
        return s.store.entries == {(known.key, known.entry) for known in known_after(s).values()}

    @sometimes
    def two_keys_change_at_once(self, s: State) -> bool:
        return s.reply is not None and len(s.reply.events) == 2

    @sometimes
    def a_condition_fails(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, Transacted) and bool(s.reply.answer.failed)

    @sometimes
    def a_write_conflicts(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Conflict)

    @sometimes
    def the_store_is_full(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Full)


@frozen
class StoreLeases(Keys):
    """The store's leased keys expire exactly when they are due, and a watch reports each expiry."""

    ticks: int = 2

    @initial
    def start(self) -> State:
        return State()

    def menu(self, s: State) -> tuple[Name, ...]:
        return tuple(LEASED)

    @action
    def client_sends(self, s: State, timing: Timing, operation: Name = one_of(menu)) -> State | None:
        return self.send(s, operation, timing, s.time.after(timing, UNIT_MS, self.ticks * TICK_MS))

    @always
    def keys_expire_when_due(self, s: State) -> bool:
        """A key exists until the first tick at or after the end of its last write's lease, and no longer."""
        return {key.value for key, _ in s.store.entries} == set(known_after(s))

    @sometimes
    def two_keys_expire_at_once(self, s: State) -> bool:
        return s.reply is not None and len([event for event in s.reply.events if event.expired]) == 2

    @sometimes
    def a_key_expires_and_is_rewritten(self, s: State) -> bool:
        events = () if s.reply is None else s.reply.events
        return any(a.expired and b.value is not None and a.key == b.key for a in events for b in events)

    @sometimes
    def a_lease_survives_its_leader(self, s: State) -> bool:
        return s.time.leader == 1 and any(known.until_ms is not None for known in s.known)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class WritingOneByOne(Machine):
    """Gives each write of a transaction its own revision and its own check for room."""

    def transact(
        self, state: machine.State, operation: op.Transact, fences: tuple[op.Fence, ...] = ()
    ) -> Outcome:
        state, answer = super().transact(state, evolve(operation, writes=operation.writes[:1]), fences)
        if isinstance(answer, op.Committed):
            for write in operation.writes[1:]:
                state, _ = self.write_key(state, write.key, write.value)
        return state, answer


@frozen
class StoreTransactionsOneByOne(StoreTransactions):
    """Broken: the writes of a transaction are applied as separate writes."""

    def rules(self) -> Machine:
        return WritingOneByOne(max_size=MAX_SIZE)


@frozen
class ReadingLast(Machine):
    """Reads from the state after the writes."""

    def transact(
        self, state: machine.State, operation: op.Transact, fences: tuple[op.Fence, ...] = ()
    ) -> Outcome:
        after, answer = super().transact(state, operation, fences)
        if isinstance(answer, op.Committed):
            answer = evolve(answer, found=tuple(after.entries[key] for key in operation.reads))
        return after, answer


@frozen
class StoreTransactionsReadsLast(StoreTransactions):
    """Broken: a transaction reads its keys after its writes."""

    def rules(self) -> Machine:
        return ReadingLast(max_size=MAX_SIZE)


@frozen
class KeepingLeases(Machine):
    """Keeps the lease of a key that is overwritten."""

    def write_key(self, state: machine.State, key: str, value: bytes | None) -> Outcome:
        after, answer = super().write_key(state, key, value)
        if value is None or key not in state.ends:
            return after, answer
        return evolve(after, ends=state.ends, due=state.due, size=after.size + machine.LEASE_BYTES), answer


@frozen
class StoreLeasesOutliveWrites(StoreLeases):
    """Broken: a write without a lease leaves the key's earlier lease in place."""

    def rules(self) -> Machine:
        return KeepingLeases()


@frozen
class KeepingSize(Machine):
    """Does not subtract the size of expired keys."""

    def expire_keys(self, state: machine.State, before_ms: int) -> machine.State:
        return evolve(super().expire_keys(state, before_ms), size=state.size)


@frozen
class StoreLeasesLeakSpace(StoreLeases):
    """Broken: an expired key is removed, but still counts towards the size of the store."""

    def rules(self) -> Machine:
        return KeepingSize()


@frozen
class StoreLeasesNetChanges(StoreLeases):
    """Broken: a watch reports only the last change that a request makes to each key."""

    def changes(self, before: machine.State, after: machine.State) -> list[Change]:
        return list({change.key: change for change in diff_states(before, after)}.values())
