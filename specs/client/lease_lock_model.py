"""A model of `LeaseLock`: clients acquire a lock, read a counter, renew, write the counter plus one, and release.

Modelling decisions. Any amount of time can pass at any await, so clients can pause. Calls can time out, and with `late`
take effect later. The clocks do not drift; `reference-pessimistic-lock` models that. The real client renews from a
thread, and this one between its other calls.

No lease survives arbitrary pauses and timeouts, so each liveness property states which of them it rules out.
"""

from contextlib import suppress
from typing import Any

from quorate import (
    Formula,
    Model,
    Service,
    Shared,
    Size,
    Sort,
    action,
    always,
    eventually,
    eventually_always,
    frozen,
    implies,
    next_state,
    now,
    process,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)

from specs.client.lease_lock import LeaseLock

KEY = "counter"


class Client(Sort):
    """A client that tries once to acquire the lock."""


class Clock(Shared):
    """The time in ticks."""

    now: int = 0

    def time(self) -> int:
        return self.now


class Store(Service):
    """Implements `Locks`, with one key. `writes` is a history variable."""

    owner: Client | None = None
    token: int = 0
    left: int = 0  # ticks until the lease ends
    value: int = 0
    writes: int = 0

    async def acquire(self, owner: Client, ttl: int) -> int:
        if self.left == 0:
            self.owner = owner
            self.token += 1
        if self.owner != owner:
            return 0
        self.left = ttl
        return self.token

    async def release(self, token: int) -> bool:
        if self.left == 0 or self.token != token:
            return False
        self.left = 0
        return True

    async def read(self) -> int:
        return self.value

    async def put(self, value: int) -> None:
        self.value = value
        self.writes += 1

    async def write(self, token: int, key: str, value: Any) -> bool:
        if self.left == 0 or self.token != token:
            return False
        await self.put(value)
        return True


class State(Shared):
    """The store, the time, and until when each client believes that it holds the lock."""

    store: Store
    clock: Clock
    believes: dict[Client, int] = {}


@frozen
class LeaseClient(Model[State]):
    """`LeaseLock` gives mutual exclusion while its lease lasts, and its fenced writes lose no update."""

    clients: Size[Client] = 2
    ttl: int = 2
    horizon: int = 2
    timeouts: int = 1
    late: bool = False

    @process
    async def client(self, s: State, me: Client) -> None:
        lock = LeaseLock(s.store, s.clock, me, self.ttl)
        with suppress(TimeoutError):
            if await self.acquire(s, lock):
                s.believes[me] = lock.expires
                value = await s.store.read()
                await self.renew(s, lock)
                assert lock.is_lost() or s.clock.now < lock.expires, "an expired lease is not lost"
                s.believes[me] = 0 if lock.is_lost() else lock.expires
                await self.write(s, lock, value + 1)
                del s.believes[me]
                await lock.release()
                assert lock.is_lost(), "a released lease is not lost"

    async def acquire(self, s: State, lock: LeaseLock) -> bool:
        return await lock.try_acquire()

    async def renew(self, s: State, lock: LeaseLock) -> None:
        await lock.renew()

    async def write(self, s: State, lock: LeaseLock, value: int) -> None:
        written = await lock.write(KEY, value)
        assert not written or s.store.writes > 0, "a refused write is reported as done"

    @action
    def tick(self, s: State) -> None:
        if s.clock.now < self.horizon:
            s.clock.now += 1
            s.store.left = max(0, s.store.left - 1)

    @always
    def valid_lease_implies_ownership(self, s: State) -> bool:
        """A client whose lease is not lost is the holder. So at most one client believes that it is."""
        return all(
            s.store.owner == client and s.store.left > 0
            for client, expires in s.believes.items()
            if s.clock.now < expires
        )

    @always
    def no_update_is_lost(self, s: State) -> bool:
        """No write is based on a value that another holder has overwritten."""
        return s.store.value == s.store.writes

    @sometimes
    def a_client_has_a_valid_lease(self, s: State) -> bool:
        """Otherwise `valid_lease_implies_ownership` would be vacuous."""
        return any(s.clock.now < expires for expires in s.believes.values())

    @sometimes
    def every_client_writes(self, s: State) -> bool:
        """The lock can pass from one client to the next."""
        return s.store.value == self.clients

    # -- liveness --

    def clients_run(self) -> Formula[State]:
        """Some client takes a step if one can. Time need not pass, so nothing can rely on the expiry of a lease."""
        return weakly_fair(taken(where=lambda s, after: s.clock.now == after.clock.now))

    def no_timeouts(self) -> Formula[State]:
        formula: Formula[State] = always(lambda s: self.timeouts == 0 or s.timeouts_so_far == 0)
        return formula

    def no_delays(self) -> Formula[State]:
        return self.no_timeouts() & always(~taken(self.tick))

    def has_fresh_lease(self, s: State) -> bool:
        """True if a client believes that it has the lock for a whole `ttl` from now."""
        return any(expires == s.clock.now + self.ttl for expires in s.believes.values())

    @temporal
    def a_prompt_client_writes(self) -> Formula[State]:
        """Without delays, some client gets the lock, keeps it, and writes."""
        return implies(self.clients_run() & self.no_delays(), eventually(lambda s: s.store.value > 0))

    @temporal
    def a_prompt_renewal_extends_the_lease(self) -> Formula[State]:
        """If a tick passes between the grant and the renewal, and nothing else is delayed, the lease is whole again."""
        granted = taken(where=lambda s, after: len(after.believes) > len(s.believes))
        renewed = implies(
            now(self.a_client_has_a_valid_lease) & self.no_delays(), eventually(self.has_fresh_lease)
        )
        aged = granted & next_state(taken(self.tick))
        return implies(self.clients_run(), always(implies(aged, next_state(next_state(renewed)))))

    @temporal
    def an_accepted_lease_can_be_renewed(self) -> Formula[State]:
        """A client starts to use a lease only if more than half of it is left, enough for a renewal as slow as the grant."""
        return always(~taken(where=self.accepts_short_lease))

    def accepts_short_lease(self, s: State, after: State) -> bool:
        return any(
            client not in s.believes and 2 * (expires - after.clock.now) <= self.ttl
            for client, expires in after.believes.items()
        )

    @temporal
    def the_lock_is_released(self) -> Formula[State]:
        """Without timeouts, every lease is given back, even one that came too late. No client waits for its expiry."""
        return implies(
            self.clients_run() & self.no_timeouts(), eventually_always(lambda s: s.store.left == 0)
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class LeaseClientWithoutFencing(LeaseClient):
    """Broken: the client checks its lease and then writes without the token, but it can pause in between."""

    async def write(self, s: State, lock: LeaseLock, value: int) -> None:
        if not lock.is_lost():
            await s.store.put(value)


@frozen
class LeaseClientCountsFromReply(LeaseClient):
    """Broken: the client counts its lease from the arrival of the grant, so it outlasts the store's."""

    async def acquire(self, s: State, lock: LeaseLock) -> bool:
        token = await s.store.acquire(lock.owner, self.ttl)
        lock.token = token
        lock.expires = s.clock.now + self.ttl
        return token != 0


@frozen
class LeaseClientNeverRenews(LeaseClient):
    """Broken: the lease is never extended. That is safe, but no client can hold the lock for longer than `ttl`."""

    async def renew(self, s: State, lock: LeaseLock) -> None:
        pass
