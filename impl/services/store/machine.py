"""The state machine of the store: a pure function from a state and a request to a state and an answer.

Every node applies the same requests in the same order, so the result may depend on nothing else.  Time is a part of
the requests: each has a reading of the leader's clock.  The time that has passed is the difference between two
readings of the same clock.  Clocks of different nodes are never compared, so no clock can be ahead.  The time between
the last request of one leader and the first request of the next does not count.

So a lease may last longer than requested, but it ends, at the latest when one node has led for that long.  A lease is
too short only if a clock runs too fast, and a fencing token protects against that (`specs.locks.pessimistic_lock`).

A key with a lease disappears with the request that moves time on to its end, before that request is done.  So it is gone for every
reader at the same place of the log (`impl.services.store.leases`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from checker.lang import evolve, frozen
from impl.services.store import operations as op
from impl.services.store.leases import Leases, over
from impl.tables import Table

MAX_SESSIONS = 10_000
"""The most sessions.  If there are more, the half that was used longest ago is forgotten."""
MAX_SIZE = 128 << 20
"""Bytes of the whole state: a server that has to catch up gets it in one message."""
OVERHEAD = 40
"""Bytes that each entry and each counter takes, besides its name and value."""
HELD = 1000
"""Bytes of a session, and of a lock besides its name.  They are more than it takes in memory, since all are searched at times."""
LEASED = 200
"""Bytes of the lease of a key."""
FORGETS_MS = 10_000
"""Milliseconds between two removals of expired locks."""
MAX_READ = 4 << 20
"""Bytes of values that a transaction may read."""
MAX_COUNT = (1 << 63) - 1
"""The largest value of a counter, which fits into a record."""


@frozen
class Lock:
    """The owner of a lock, the token, and the end of the lease."""

    owner: str
    token: int
    until_ms: int


@frozen
class Session:
    """The last request of a session, its answer, and the revision at that time."""

    serial: int
    answer: op.Answer
    used: int
    digest: bytes = b""  # of the operation


@frozen
class State:
    """The state of the store."""

    revision: int = 0  # the number of writes
    now_ms: int = 0  # the time that has passed
    clock: int = 0  # the clock that was read last, and ...
    read_ms: int = 0  # ... its reading
    size: int = 0  # bytes of the whole state
    forgot_ms: int = 0  # when expired locks were last removed
    entries: Table[str, op.Entry] = Table()
    counters: Table[str, int] = Table()
    locks: Table[str, Lock] = Table()
    sessions: Table[int, Session] = Table()
    ends: Table[str, int] = Table()  # of leased keys: `impl.services.store.leases`
    due: Table[int, frozenset[str]] = Table()


ADDED = frozenset({"ends", "due"})
"""Fields that the released version lacks.  They are written only if there is something in them, so it can read all other states."""

Outcome = tuple[State, op.Answer]


def apply(state: State, request: op.Request) -> Outcome:
    """The state after a request, and the answer.  A repeated request in a session gets the same answer again; reads need no session."""
    state = without_old(at_time_of(state, request))
    if not request.session or is_read(request.operation, request.session):
        return perform(state, request.operation)
    session = state.sessions.get(request.session)
    if session is None:
        return state, op.Expired()
    if request.serial < session.serial:
        return state, op.Passed(session.serial)
    if request.serial == session.serial:
        return state, session.answer if request.digest == session.digest else op.Mistaken()
    after, answer = perform(state, request.operation)
    more = remembered_bytes(answer) - remembered_bytes(session.answer)
    if more > 0 and not fits(state, after.size + more):
        after, answer = state, op.Full(MAX_SIZE)
        more = -remembered_bytes(session.answer)
    if more:
        after = evolve(after, size=after.size + more)
    remembered = Session(request.serial, answer, after.revision, request.digest)
    return evolve(after, sessions=after.sessions.set(request.session, remembered)), answer


def remembered_bytes(answer: op.Answer) -> int:
    """Bytes that an answer takes in its session, beyond `HELD`."""
    found = answer.found if isinstance(answer, op.Committed | op.Unmet) else ()
    return sum(len(entry.value) for entry in found if entry is not None)


def at_time_of(state: State, request: op.Request) -> State:
    """The state, after the time that the clock of a request has counted since its last reading."""
    if request.clock != state.clock:
        return evolve(state, clock=request.clock, read_ms=request.read_ms)
    passed = request.read_ms - state.read_ms
    if passed <= 0:
        return state
    before_ms = state.now_ms
    state = evolve(state, now_ms=before_ms + passed, read_ms=state.read_ms + passed)
    return without_expired(state, before_ms) if state.due else state


def without_expired(state: State, before_ms: int) -> State:
    """The state without the keys that have expired since a moment.  Each gets a revision, like a deletion."""
    for key in over(state.due, before_ms, state.now_ms):
        state = with_entry(state, key, None, state.revision + 1)
    return state


def perform(state: State, operation: op.Operation) -> Outcome:
    """The state after an operation, and the answer."""
    return PERFORMS[type(operation)](state, operation)


def is_read(operation: op.Operation, session: int = 0) -> bool:
    """Whether an operation leaves every state as it is.  In a session, each change of a counter has a number to remember."""
    match operation:
        case op.Get() | op.List() | op.Transact(writes=()):
            return True
        case op.Add(amount=0):
            return not session
    return False


def get(state: State, asked: op.Get) -> Outcome:
    """Read an entry."""
    return state, state.entries.get(asked.key, op.Missing())


def list_entries(state: State, asked: op.List) -> Outcome:
    """Show all entries."""
    return state, op.Everything(state.entries, state.revision)


def put(state: State, asked: op.Put) -> Outcome:
    """Write an entry, if it has the expected revision."""
    found = revision_of(state, asked.key)
    if asked.revision not in {None, found}:
        return state, op.Conflict(found)
    return written(state, asked.key, asked.value)


def swap(state: State, asked: op.Swap) -> Outcome:
    """Write an entry, if it has the expected value."""
    entry = state.entries.get(asked.key)
    if (None if entry is None else entry.value) != asked.old:
        return state, op.Conflict(revision_of(state, asked.key))
    return written(state, asked.key, asked.new)


def delete(state: State, asked: op.Delete) -> Outcome:
    """Delete an entry."""
    found = revision_of(state, asked.key)
    if not found:
        return state, op.Missing()
    if asked.revision not in {None, found}:
        return state, op.Conflict(found)
    return written(state, asked.key, None)


def revision_of(state: State, key: str) -> int:
    """The revision of an entry; 0 if there is none."""
    entry = state.entries[key]
    return 0 if entry is None else entry.revision


def written(state: State, key: str, value: bytes | None) -> Outcome:
    """Store a value under a key, or remove the key."""
    after = with_entry(state, key, value, state.revision + 1)
    return (after, op.Written(after.revision)) if fits(state, after.size) else (state, op.Full(MAX_SIZE))


def with_entry(state: State, key: str, value: bytes | None, revision: int, lease_ms: int = 0) -> State:
    """The state with another value under a key, or without the key, however large that makes the state."""
    entry = None if value is None else op.Entry(value, revision)
    size = state.size + bytes_of(key, entry) - bytes_of(key, state.entries[key])
    entries = state.entries.set(key, entry)
    if not lease_ms and key not in state.ends:
        return evolve(state, revision=revision, size=size, entries=entries)
    size += LEASED * (bool(lease_ms) - (key in state.ends))
    leases = Leases(state.ends, state.due).changed(key, state.now_ms, lease_ms)
    return evolve(state, revision=revision, size=size, entries=entries, ends=leases.ends, due=leases.due)


def transact(state: State, asked: op.Transact) -> Outcome:
    """Do several writes at once, if all conditions hold, and read what was there before."""
    found = tuple(state.entries[key] for key in asked.reads)
    if sum(len(entry.value) for entry in found if entry is not None) > MAX_READ:
        return state, op.TooMuch(MAX_READ)
    failed = tuple(
        (place, revision_of(state, condition.key))
        for place, condition in enumerate(asked.conditions)
        if not holds(state, condition)
    )
    if failed:
        return state, op.Unmet(failed, found)
    if not asked.writes:
        return state, op.Committed(state.revision, found)
    after, revision = state, state.revision + 1
    for write in asked.writes:
        after = with_entry(after, write.key, write.value, revision, write.lease_ms)
    return (after, op.Committed(revision, found)) if fits(state, after.size) else (state, op.Full(MAX_SIZE))


def holds(state: State, condition: op.Condition) -> bool:
    """Whether a condition of a transaction holds."""
    entry = state.entries[condition.key]
    if condition.revision is None and condition.value is None:
        return entry is not None
    has_value = condition.value is None or (entry is not None and entry.value == condition.value)
    return has_value and condition.revision in {None, revision_of(state, condition.key)}


def fits(state: State, size: int) -> bool:
    """Whether the store has room for the new state.  A write that does not make it larger is always allowed."""
    return size <= max(MAX_SIZE, state.size)


def bytes_of(key: str, entry: op.Entry | None) -> int:
    """Bytes that an entry takes."""
    return 0 if entry is None else OVERHEAD + len(key.encode()) + len(entry.value)


def add(state: State, asked: op.Add) -> Outcome:
    """Add to a counter, or read it."""
    value = state.counters.get(asked.counter, 0) + asked.amount
    if abs(value) > MAX_COUNT:
        return state, op.TooLarge()
    if not asked.amount:
        return state, op.Count(value)
    size = state.size + (0 if asked.counter in state.counters else OVERHEAD + len(asked.counter.encode()))
    if not fits(state, size):
        return state, op.Full(MAX_SIZE)
    counters = state.counters.set(asked.counter, value)
    return evolve(state, revision=state.revision + 1, size=size, counters=counters), op.Count(value)


def acquire(state: State, asked: op.Acquire) -> Outcome:
    """Grant a lock, if it is free or belongs to the same owner."""
    lock = state.locks.get(asked.lock)
    free = lock is None or lock.until_ms <= state.now_ms
    if lock is not None and not free and lock.owner != asked.owner:
        return state, op.Held(lock.owner, lock.until_ms - state.now_ms)
    size = state.size + (HELD + len(asked.lock.encode()) if lock is None else 0)
    if not fits(state, size):
        return state, op.Full(MAX_SIZE)
    revision = state.revision + 1
    token = revision if lock is None or free else lock.token
    until_ms = state.now_ms + asked.lease_ms
    if lock is not None and not free:
        until_ms = max(until_ms, lock.until_ms)  # a late request does not shorten a lease
    locks = state.locks.set(asked.lock, Lock(asked.owner, token, until_ms))
    return evolve(state, revision=revision, size=size, locks=locks), op.Granted(
        token, until_ms - state.now_ms
    )


def without_old(state: State) -> State:
    """The state, from time to time without expired locks."""
    if state.now_ms < state.forgot_ms + FORGETS_MS:
        return state
    over = [name for name, lock in state.locks.items() if lock.until_ms <= state.now_ms]
    return evolve(without_locks(state, over), forgot_ms=state.now_ms)


def without_locks(state: State, names: Iterable[str]) -> State:
    """The state without some of its locks."""
    size, locks = state.size, state.locks
    for name in names:
        size, locks = size - HELD - len(name.encode()), locks.set(name, None)
    return evolve(state, size=size, locks=locks)


def release(state: State, asked: op.Release) -> Outcome:
    """Release a lock, if the token is that of the present lease."""
    lock = state.locks.get(asked.lock)
    if lock is None or lock.token != asked.token or lock.until_ms <= state.now_ms:
        return state, op.Released(released=False)
    state = without_locks(state, [asked.lock])
    return evolve(state, revision=state.revision + 1), op.Released(released=True)


def open_session(state: State, asked: op.Open) -> Outcome:
    """Open a session."""
    revision = state.revision + 1
    opened = Session(0, op.Opened(revision), revision)
    forgotten = too_many(state.sessions)
    size = state.size + HELD - sum(HELD + remembered_bytes(each.answer) for _, each in forgotten)
    sessions = state.sessions
    for number, _ in forgotten:
        sessions = sessions.set(number, None)
    sessions = sessions.set(revision, opened)
    if not fits(state, size):
        return state, op.Full(MAX_SIZE)
    return evolve(state, revision=revision, size=size, sessions=sessions), op.Opened(revision)


def too_many(sessions: Table[int, Session]) -> list[tuple[int, Session]]:
    """The sessions to forget, so that there is room for another one: those used longest ago."""
    if len(sessions) < MAX_SESSIONS:
        return []
    by_use = sorted(sessions.items(), key=lambda item: (item[1].used, item[0]))
    return by_use[: -MAX_SESSIONS // 2]


PERFORMS: dict[type[Any], Callable[[State, Any], Outcome]] = {
    op.Get: get,
    op.List: list_entries,
    op.Put: put,
    op.Swap: swap,
    op.Delete: delete,
    op.Add: add,
    op.Acquire: acquire,
    op.Release: release,
    op.Open: open_session,
    op.Transact: transact,
}
"""The function of each operation."""
