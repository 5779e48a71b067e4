"""The locks of the store: leases, fencing tokens, and transactions that depend on a token.

The model calls `specs.store.machine`, the code that a running store executes. Its properties use only the answers
that clients get and the true time, never the store's own record of a lock.

Modelling decisions. Clients compete for one lock; a second one is always free. The log orders all requests, so the
model applies one at a time, and a client records each answer before the next. Anyone may send any token that was ever
granted, or one that never was.
"""

from enum import Enum
from typing import Annotated

from quorate import Between, Model, action, always, evolve, final, frozen, initial, one_of, sometimes

from specs.store import machine
from specs.store import operations as op
from specs.store.machine import Machine, Outcome
from specs.store.world import (
    Answer,
    Held,
    Image,
    Lock,
    Time,
    Timing,
    Transacted,
    Word,
    answer_to_image,
    load,
    measure,
    to_image,
)

LOCK = "a"
FREE_LOCK = "x"
KEY = "b"
SWEEP_MS = 2
"""Short enough that an expired lock is sometimes swept, and sometimes still recorded."""


@frozen
class Acquire:
    """A request for the lock."""

    owner: Word
    lease_ms: int


@frozen
class Release:
    """A request to release the lock."""

    token: int


class Also(Enum):
    """What else a fenced write depends on."""

    NOTHING = "nothing"
    KEY_IS_ABSENT = "the key does not exist"
    FREE_LOCK_FIRST = "the same token for the free lock, as its first fence"
    FREE_LOCK_LAST = "the same token for the free lock, as its last fence"


@frozen
class Write:
    """A write of the key that depends on a token of the lock."""

    token: int
    also: Also = Also.NOTHING


Request = Acquire | Release | Write


def to_operation(request: Request) -> op.Operation:
    """Return the store's operation for a request."""
    match request:
        case Acquire(owner, lease_ms):
            return op.Acquire(LOCK, owner.value, lease_ms)
        case Release(token):
            return op.Release(LOCK, token)
        case Write(token, also):
            locks = {Also.FREE_LOCK_FIRST: (FREE_LOCK, LOCK), Also.FREE_LOCK_LAST: (LOCK, FREE_LOCK)}
            fences = tuple(op.Fence(lock, token) for lock in locks.get(also, (LOCK,)))
            conditions = (op.Condition(KEY, 0),) if also is Also.KEY_IS_ABSENT else ()
            return op.Fenced(fences, op.Transact(conditions, (op.Write(KEY, b"x"),)))


@frozen
class Reply:
    """A request and its answer."""

    request: Request
    answer: Answer


@frozen
class State:
    """The store, and what clients know from its answers."""

    store: Image = Image()
    time: Time = Time()
    reply: Reply | None = None  # not yet recorded in the fields below
    leases: frozenset[Lock] = frozenset()  # granted, and neither released nor expired
    tokens: frozenset[int] = frozenset()  # all that were granted
    written: int | None = None  # the revision of the last fenced write that committed


@frozen
class StoreLocks(Model[State]):
    """The store's locks have one holder at a time, and growing tokens that fence its transactions."""

    writes: int = 3
    max_ms: int = 2

    def rules(self) -> Machine:
        return Machine(lock_sweep_ms=SWEEP_MS)

    @initial
    def start(self) -> State:
        return State()

    def known_tokens(self, s: State) -> frozenset[int]:
        return s.tokens | {0}

    def owners(self, s: State) -> tuple[Word, ...]:
        return (
            (Word.ANN, Word.BOB) if s.tokens else (Word.ANN,)
        )  # they are interchangeable, so one goes first

    @action
    def client_acquires(
        self, s: State, timing: Timing, lease_ms: Annotated[int, Between(1, 2)], owner: Word = one_of(owners)
    ) -> State | None:
        return self.send(s, Acquire(owner, lease_ms), timing)

    @action
    def client_releases(self, s: State, timing: Timing, token: int = one_of(known_tokens)) -> State | None:
        return self.send(s, Release(token), timing)

    @action
    def client_writes(
        self, s: State, timing: Timing, also: Also, token: int = one_of(known_tokens)
    ) -> State | None:
        if also is not Also.NOTHING and (timing is not Timing.SAME_TIME or s.time != Time()):
            return None  # plain writes cover the passing of time
        return self.send(s, Write(token, also), timing)

    def send(self, s: State, request: Request, timing: Timing) -> State | None:
        time = s.time.after(timing, 1, self.max_ms)
        if s.reply is not None or time is None:
            return None
        store, answer = self.rules().apply(load(s.store), time.stamp(to_operation(request), timing, 1))
        leases = frozenset(lease for lease in s.leases if time.now_ms < lease.until_ms)
        reply = Reply(request, answer_to_image(answer))
        return evolve(s, store=to_image(store), time=time, reply=reply, leases=leases)

    @action
    def client_records(self, s: State) -> State | None:
        if s.reply is None or self.is_done(s):
            return None
        recorded = evolve(s, reply=None, leases=self.leases_after(s), written=self.written_after(s))
        if isinstance(s.reply.answer, op.Granted):
            return evolve(recorded, tokens=s.tokens | {s.reply.answer.token})
        return recorded

    def leases_after(self, s: State) -> frozenset[Lock]:
        """Return the leases that clients hold, including the effect of the last reply."""
        match s.reply:
            case Reply(Acquire(owner), op.Granted(token, lease_ms)):
                others = frozenset(lease for lease in s.leases if lease.owner != owner)
                return others | {Lock(owner, token, s.time.now_ms + lease_ms)}
            case Reply(Release(token)):
                return frozenset(lease for lease in s.leases if lease.token != token)
        return s.leases

    def written_after(self, s: State) -> int | None:
        match s.reply:
            case Reply(answer=Transacted(revision=int(revision))):
                return revision
        return s.written

    @final
    def is_done(self, s: State) -> bool:
        return s.store.revision > self.writes

    def is_held_with(self, s: State, token: int) -> bool:
        return any(lease.token == token for lease in s.leases)

    # -- properties --

    @always
    def one_unexpired_holder(self, s: State) -> bool:
        """At most one owner has a lease that it has not released and that has not expired."""
        return len(self.leases_after(s)) <= 1

    @always
    def fencing_tokens_increase(self, s: State) -> bool:
        """A new lease has a higher token than all before it. Renewing an unexpired lease keeps its token."""
        match s.reply:
            case Reply(Acquire(owner), op.Granted(token)):
                own = {lease.token for lease in s.leases if lease.owner == owner}
                return own == {token} if own else token > max(self.known_tokens(s))
        return True

    @always
    def leases_last_as_requested(self, s: State) -> bool:
        """A lease is as long as requested, and a renewal never shortens it. Only another's lease prevents a grant."""
        match s.reply:
            case Reply(Acquire(owner, requested), op.Granted(lease_ms=granted)):
                left = [lease.until_ms - s.time.now_ms for lease in s.leases if lease.owner == owner]
                return granted == max([requested, *left])
            case Reply(Acquire(owner), answer):
                return any(
                    lease.owner != owner and answer == Held(lease.owner, lease.until_ms - s.time.now_ms)
                    for lease in s.leases
                )
        return True

    @always
    def only_the_holder_releases(self, s: State) -> bool:
        """A release succeeds exactly if it has the token of an unexpired lease."""
        match s.reply:
            case Reply(Release(token), answer):
                return answer == op.Released(self.is_held_with(s, token))
        return True

    @always
    def only_the_holder_writes(self, s: State) -> bool:
        """A fenced write commits exactly if all its fences and conditions hold, and otherwise has no effect."""
        match s.reply:
            case Reply(Write(token, also), answer):
                rest_holds = also is Also.NOTHING or (also is Also.KEY_IS_ABSENT and s.written is None)
                may_commit = self.is_held_with(s, token) and rest_holds
                committed = isinstance(answer, Transacted) and answer.revision is not None
                stored = max((entry.revision for _, entry in s.store.entries), default=None)
                return committed == may_commit and stored == self.written_after(s)
        return True

    @always
    def size_is_accurate(self, s: State) -> bool:
        """The store's running total equals the size of its contents."""
        return s.store.size == measure(s.store)

    @sometimes
    def a_lock_is_refused(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, Held)

    @sometimes
    def a_lease_is_renewed(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Granted) and bool(s.leases)

    @sometimes
    def a_lock_is_released(self, s: State) -> bool:
        return s.reply is not None and s.reply.answer == op.Released(released=True)

    @sometimes
    def a_lock_changes_hands(self, s: State) -> bool:
        return any(lease.owner is Word.BOB for lease in s.leases)

    @sometimes
    def a_fenced_write_commits(self, s: State) -> bool:
        return s.written is not None

    @sometimes
    def a_former_holder_is_fenced_off(self, s: State) -> bool:
        match s.reply:
            case Reply(Write(token, Also.NOTHING), Transacted(revision=None)):
                return token in s.tokens and bool(s.leases)
        return False


# -- broken variants ------------------------------------------------------------------------------


@frozen
class ComparingClocks(Machine):
    """Takes every reading for one of the same clock."""

    def advance_clock(self, state: machine.State, request: op.Request) -> machine.State:
        return super().advance_clock(evolve(state, clock=request.clock), request)


@frozen
class StoreLocksComparesClocks(StoreLocks):
    """Broken: the difference between the clocks of two leaders counts as elapsed time."""

    def rules(self) -> Machine:
        return ComparingClocks(lock_sweep_ms=SWEEP_MS)


@frozen
class CountingPerLock(Machine):
    """Derives a token from the lock's previous one."""

    def new_token(self, state: machine.State, name: str) -> int:
        previous = state.locks[name]
        return 1 if previous is None else previous.token + 1


@frozen
class StoreLocksCountsPerLock(StoreLocks):
    """Broken: each lock counts its own tokens, and the count is removed with the lock."""

    def rules(self) -> Machine:
        return CountingPerLock(lock_sweep_ms=SWEEP_MS)


@frozen
class Shortening(Machine):
    """Lets a renewal set any expiry time."""

    def acquire(self, state: machine.State, operation: op.Acquire) -> Outcome:
        holder = self.holder_of(state, operation.lock)
        if holder is not None and holder.owner == operation.owner:
            renewed = evolve(holder, until_ms=state.now_ms + operation.lease_ms)
            state = evolve(state, locks=state.locks.set(operation.lock, renewed))
        return super().acquire(state, operation)


@frozen
class StoreLocksRenewalShortens(StoreLocks):
    """Broken: a renewal replaces the expiry time, even with an earlier one."""

    def rules(self) -> Machine:
        return Shortening(lock_sweep_ms=SWEEP_MS)


@frozen
class ReleasingByName(Machine):
    """Releases a lock for any token."""

    def release(self, state: machine.State, operation: op.Release) -> Outcome:
        holder = self.holder_of(state, operation.lock)
        return super().release(state, operation if holder is None else evolve(operation, token=holder.token))


@frozen
class StoreLocksAnyoneReleases(StoreLocks):
    """Broken: a release does not compare the token."""

    def rules(self) -> Machine:
        return ReleasingByName(lock_sweep_ms=SWEEP_MS)


@frozen
class IgnoringExpiry(Machine):
    """Compares the token, but not the time."""

    def is_current(self, state: machine.State, name: str, token: int) -> bool:
        lock = state.locks[name]
        return lock is not None and lock.token == token


@frozen
class StoreLocksTokenOutlivesLease(StoreLocks):
    """Broken: a token is accepted for as long as its lock is recorded, even after the lease has expired."""

    def rules(self) -> Machine:
        return IgnoringExpiry(lock_sweep_ms=SWEEP_MS)
