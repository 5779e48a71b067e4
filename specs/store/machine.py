"""The store's state machine: a pure function from a state and a request to a new state and a result.

Every node applies the same requests in the same order, so the result must depend on nothing else. Each
request carries a reading of the leader's clock, and elapsed time is the difference between two readings of
the same clock. Clocks of different nodes are never compared, so clock skew does not matter. The time between
one leader's last request and the next leader's first does not count.

A lease may therefore last longer than requested, but expires at the latest once a single leader has been in
office that long. It is cut short only if a clock runs fast, which fencing tokens guard against
(`specs.reference.pessimistic_lock`).

A leased key is deleted just before the request that advances time past its expiry is executed. It thus
disappears at the same log index for every reader (`specs.store.leases`).
"""

from collections.abc import Iterable

from quorate import evolve, frozen

from specs.store import operations as op
from specs.store.leases import Leases, list_expired
from specs.store.tables import Table

MAX_SESSIONS = 10_000
"""Maximum number of sessions. At the limit, the least recently used half is evicted."""
MAX_SIZE = 128 << 20
"""Maximum size of the state in bytes. A node that needs a snapshot receives the whole state in one message."""
OVERHEAD = 40
"""Bytes charged for each key or counter, in addition to its name and value."""
RECORD_BYTES = 1000
"""Bytes charged for a session, or for a lock in addition to its name. This exceeds their memory use because
they are scanned periodically.
"""
LEASE_BYTES = 200
"""Bytes charged for a key's lease."""
LOCK_SWEEP_MS = 10_000
"""Milliseconds between sweeps of expired locks."""
MAX_READ = 4 << 20
"""Maximum total size in bytes of the values that one transaction reads."""
MAX_COUNT = (1 << 63) - 1
"""Maximum value of a counter: the largest signed 64-bit integer."""


@frozen
class Lock:
    """A held lock: its owner, fencing token and expiry time."""

    owner: str
    token: int
    until_ms: int


@frozen
class Session:
    """A client session: the serial number and result of its last request, and the revision at that time."""

    serial: int
    answer: op.Answer
    used: int
    digest: bytes = b""  # of the operation


@frozen
class State:
    """The state of the store."""

    revision: int = 0  # the number of writes
    now_ms: int = 0  # elapsed time on the log's clock
    clock: int = 0  # ID of the clock that was read last
    read_ms: int = 0  # that clock's last reading
    size: int = 0  # bytes of the whole state
    forgot_ms: int = 0  # when expired locks were last removed
    entries: Table[str, op.Entry] = Table()
    counters: Table[str, int] = Table()
    locks: Table[str, Lock] = Table()
    sessions: Table[int, Session] = Table()
    ends: Table[str, int] = Table()  # lease expiries: see `specs.store.leases`
    due: Table[int, frozenset[str]] = Table()


NEWER_FIELDS = frozenset({"ends", "due"})
"""Fields that earlier versions do not have. They are omitted when empty, so those versions can still decode
the state.
"""

Outcome = tuple[State, op.Answer]


@frozen
class Machine:
    """The rules of the store. Models set smaller limits, and broken variants override a method."""

    max_size: int = MAX_SIZE
    max_sessions: int = MAX_SESSIONS
    max_read: int = MAX_READ
    max_count: int = MAX_COUNT
    lock_sweep_ms: int = LOCK_SWEEP_MS

    # -- requests and time --

    def apply(self, state: State, request: op.Request) -> Outcome:
        """Apply a request and return the new state and the result. A retry in a session gets the cached result;
        reads bypass sessions.
        """
        state = self.sweep_locks(self.advance_clock(state, request))
        if not request.session or is_read(request.operation, request.session):
            return self.perform(state, request.operation)
        session = state.sessions.get(request.session)
        if session is None:
            return state, op.Expired()
        if request.serial < session.serial:
            return state, op.Passed(session.serial)
        if request.serial == session.serial:
            return state, session.answer if request.digest == session.digest else op.Mistaken()
        after, answer = self.perform(state, request.operation)
        growth = cached_bytes(answer) - cached_bytes(session.answer)
        if growth > 0 and not self.has_room(state, after.size + growth):
            after, answer = state, op.Full(self.max_size)
            growth = -cached_bytes(session.answer)
        if growth:
            after = evolve(after, size=after.size + growth)
        updated = Session(request.serial, answer, after.revision, request.digest)
        return evolve(after, sessions=after.sessions.set(request.session, updated)), answer

    def advance_clock(self, state: State, request: op.Request) -> State:
        """Advance the store's time to the request's clock reading, and expire any keys that are due.

        The first reading from a different clock only sets a new baseline.
        """
        if request.clock != state.clock:
            return evolve(state, clock=request.clock, read_ms=request.read_ms)
        elapsed = request.read_ms - state.read_ms
        if elapsed <= 0:
            return state
        before_ms = state.now_ms
        state = evolve(state, now_ms=before_ms + elapsed, read_ms=state.read_ms + elapsed)
        return self.expire_keys(state, before_ms) if state.due else state

    def expire_keys(self, state: State, before_ms: int) -> State:
        """Delete the keys that have expired since `before_ms`. Each deletion gets its own revision."""
        for key in list_expired(state.due, before_ms, state.now_ms):
            state = self.with_entry(state, key, None, state.revision + 1)
        return state

    def perform(self, state: State, operation: op.Operation) -> Outcome:
        """Execute an operation and return the new state and the result."""
        match operation:
            case op.Put():
                return self.put(state, operation)
            case op.Get():
                return self.get(state, operation)
            case op.Transact():
                return self.transact(state, operation)
            case op.Add():
                return self.add(state, operation)
            case op.Swap():
                return self.swap(state, operation)
            case op.Delete():
                return self.delete(state, operation)
            case op.Acquire():
                return self.acquire(state, operation)
            case op.Release():
                return self.release(state, operation)
            case op.Open():
                return self.open_session(state, operation)
            case op.List():
                return self.list_entries(state, operation)
            case op.Fenced():
                return self.transact(state, operation.transaction, operation.fences)

    def has_room(self, state: State, size: int) -> bool:
        """True if the store can grow to `size` bytes. A write that does not grow the state is always allowed."""
        return size <= max(self.max_size, state.size)

    # -- keys --

    def get(self, state: State, operation: op.Get) -> Outcome:
        """Read a key."""
        return state, state.entries.get(operation.key, op.Missing())

    def list_entries(self, state: State, operation: op.List) -> Outcome:
        """Return all keys and values."""
        return state, op.Everything(state.entries, state.revision)

    def put(self, state: State, operation: op.Put) -> Outcome:
        """Write a key, provided that it has the expected revision."""
        revision = revision_of(state, operation.key)
        if operation.revision not in {None, revision}:
            return state, op.Conflict(revision)
        return self.write_key(state, operation.key, operation.value)

    def swap(self, state: State, operation: op.Swap) -> Outcome:
        """Write a key, provided that it has the expected value."""
        entry = state.entries.get(operation.key)
        if (None if entry is None else entry.value) != operation.old:
            return state, op.Conflict(revision_of(state, operation.key))
        return self.write_key(state, operation.key, operation.new)

    def delete(self, state: State, operation: op.Delete) -> Outcome:
        """Delete a key, provided that it has the expected revision."""
        revision = revision_of(state, operation.key)
        if not revision:
            return state, op.Missing()
        if operation.revision not in {None, revision}:
            return state, op.Conflict(revision)
        return self.write_key(state, operation.key, None)

    def write_key(self, state: State, key: str, value: bytes | None) -> Outcome:
        """Set a key, or delete it if `value` is None. Fails with `Full` if the store has no room."""
        after = self.with_entry(state, key, value, state.revision + 1)
        return (
            (after, op.Written(after.revision))
            if self.has_room(state, after.size)
            else (state, op.Full(self.max_size))
        )

    def with_entry(
        self, state: State, key: str, value: bytes | None, revision: int, lease_ms: int = 0
    ) -> State:
        """Return the state with a key set or deleted, without checking the size limit."""
        entry = None if value is None else op.Entry(value, revision)
        size = state.size + bytes_of(key, entry) - bytes_of(key, state.entries[key])
        entries = state.entries.set(key, entry)
        if lease_ms == op.KEEP_LEASE or (not lease_ms and key not in state.ends):
            return evolve(state, revision=revision, size=size, entries=entries)
        size += LEASE_BYTES * (bool(lease_ms) - (key in state.ends))
        leases = Leases(state.ends, state.due).after_write(key, state.now_ms, lease_ms)
        return evolve(state, revision=revision, size=size, entries=entries, ends=leases.ends, due=leases.due)

    def transact(self, state: State, operation: op.Transact, fences: tuple[op.Fence, ...] = ()) -> Outcome:
        """Apply all writes atomically if all conditions and fences hold. Reads see the state before the writes."""
        entries = tuple(state.entries[key] for key in operation.reads)
        if sum(len(entry.value) for entry in entries if entry is not None) > self.max_read:
            return state, op.TooMuch(self.max_read)
        failed = tuple(
            (index, revision_of(state, condition.key))
            for index, condition in enumerate(operation.conditions)
            if not holds(state, condition)
        )
        for index, fence in enumerate(fences, len(operation.conditions)):
            if not self.is_current(state, fence.lock, fence.token):
                holder = self.holder_of(state, fence.lock)
                failed += ((index, 0 if holder is None else holder.token),)
        if failed:
            return state, op.Unmet(failed, entries)
        if not operation.writes:
            return state, op.Committed(state.revision, entries)
        after, revision = state, state.revision + 1
        for write in operation.writes:
            after = self.with_entry(after, write.key, write.value, revision, write.lease_ms)
        return (
            (after, op.Committed(revision, entries))
            if self.has_room(state, after.size)
            else (state, op.Full(self.max_size))
        )

    # -- counters --

    def add(self, state: State, operation: op.Add) -> Outcome:
        """Add to a counter, or read it."""
        value = state.counters.get(operation.counter, 0) + operation.amount
        if abs(value) > self.max_count:
            return state, op.TooLarge()
        if not operation.amount:
            return state, op.Count(value)
        size = state.size + (
            0 if operation.counter in state.counters else OVERHEAD + len(operation.counter.encode())
        )
        if not self.has_room(state, size):
            return state, op.Full(self.max_size)
        counters = state.counters.set(operation.counter, value)
        return evolve(state, revision=state.revision + 1, size=size, counters=counters), op.Count(value)

    # -- locks --

    def holder_of(self, state: State, name: str) -> Lock | None:
        """Return the unexpired lease of a lock, or None if the lock is free."""
        lock = state.locks[name]
        return lock if lock is not None and state.now_ms < lock.until_ms else None

    def is_current(self, state: State, name: str, token: int) -> bool:
        """True if a lock is held with this token."""
        holder = self.holder_of(state, name)
        return holder is not None and holder.token == token

    def new_token(self, state: State, name: str) -> int:
        """Return the token for a new lease: the revision of the grant, which no earlier lease of any lock has had."""
        return state.revision + 1

    def acquire(self, state: State, operation: op.Acquire) -> Outcome:
        """Grant a lock, if it is free or belongs to the same owner."""
        name = operation.lock
        holder = self.holder_of(state, name)
        if holder is not None and holder.owner != operation.owner:
            return state, op.Held(holder.owner, holder.until_ms - state.now_ms)
        size = state.size + (0 if name in state.locks else RECORD_BYTES + len(name.encode()))
        if not self.has_room(state, size):
            return state, op.Full(self.max_size)
        until_ms = state.now_ms + operation.lease_ms
        if holder is None:
            lock = Lock(operation.owner, self.new_token(state, name), until_ms)
        else:  # a late request does not shorten a lease
            lock = Lock(operation.owner, holder.token, max(until_ms, holder.until_ms))
        after = evolve(state, revision=state.revision + 1, size=size, locks=state.locks.set(name, lock))
        return after, op.Granted(lock.token, lock.until_ms - state.now_ms)

    def release(self, state: State, operation: op.Release) -> Outcome:
        """Release a lock if the token matches its current lease."""
        if not self.is_current(state, operation.lock, operation.token):
            return state, op.Released(released=False)
        state = remove_locks(state, [operation.lock])
        return evolve(state, revision=state.revision + 1), op.Released(released=True)

    def sweep_locks(self, state: State) -> State:
        """Remove expired locks if a sweep is due."""
        if state.now_ms < state.forgot_ms + self.lock_sweep_ms:
            return state
        expired = [name for name, lock in state.locks.items() if lock.until_ms <= state.now_ms]
        return evolve(remove_locks(state, expired), forgot_ms=state.now_ms)

    # -- sessions --

    def open_session(self, state: State, operation: op.Open) -> Outcome:
        """Open a session."""
        revision = state.revision + 1
        opened = Session(0, op.Opened(revision), revision)
        evicted = self.sessions_to_evict(state.sessions)
        size = (
            state.size
            + RECORD_BYTES
            - sum(RECORD_BYTES + cached_bytes(session.answer) for _, session in evicted)
        )
        sessions = state.sessions
        for number, _ in evicted:
            sessions = sessions.set(number, None)
        sessions = sessions.set(revision, opened)
        if not self.has_room(state, size):
            return state, op.Full(self.max_size)
        return evolve(state, revision=revision, size=size, sessions=sessions), op.Opened(revision)

    def sessions_to_evict(self, sessions: Table[int, Session]) -> list[tuple[int, Session]]:
        """Return the least recently used sessions that must be evicted to make room for a new one."""
        if len(sessions) < self.max_sessions:
            return []
        by_use = sorted(sessions.items(), key=lambda item: (item[1].used, item[0]))
        return by_use[: -self.max_sessions // 2]


MACHINE = Machine()
"""The state machine with the limits of a running store."""
apply = MACHINE.apply
perform = MACHINE.perform


def cached_bytes(answer: op.Answer) -> int:
    """Return the size of the values in a session's cached result. They are charged on top of `RECORD_BYTES`."""
    entries = answer.found if isinstance(answer, op.Committed | op.Unmet) else ()
    return sum(len(entry.value) for entry in entries if entry is not None)


def is_read(operation: op.Operation, session: int = 0) -> bool:
    """True if an operation never changes the state.

    Adding 0 to a counter is a read only outside a session, because a session records the request's serial
    number.
    """
    match operation:
        case op.Get() | op.List() | op.Transact(writes=()):
            return True
        case op.Add(amount=0):
            return not session
    return False


def revision_of(state: State, key: str) -> int:
    """Return the revision of a key, or 0 if it does not exist."""
    entry = state.entries[key]
    return 0 if entry is None else entry.revision


def holds(state: State, condition: op.Condition) -> bool:
    """True if a transaction condition holds in the state."""
    entry = state.entries[condition.key]
    if condition.revision is None and condition.value is None:
        return entry is not None
    has_value = condition.value is None or (entry is not None and entry.value == condition.value)
    return has_value and condition.revision in {None, revision_of(state, condition.key)}


def bytes_of(key: str, entry: op.Entry | None) -> int:
    """Return the bytes charged for a key and its value."""
    return 0 if entry is None else OVERHEAD + len(key.encode()) + len(entry.value)


def remove_locks(state: State, names: Iterable[str]) -> State:
    """Return the state with the named locks removed."""
    size, locks = state.size, state.locks
    for name in names:
        size, locks = size - RECORD_BYTES - len(name.encode()), locks.set(name, None)
    return evolve(state, size=size, locks=locks)
