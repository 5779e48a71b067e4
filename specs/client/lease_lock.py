"""The client's side of a lock with leases and fencing tokens. `lease_lock_model.py` checks it.

Invariant: the client counts a lease from the moment it sent the request, so its estimate ends no later than the
lease does on the store. Fenced writes do not depend on that, or on any clock of the client.
"""

from contextlib import suppress
from typing import Any, Protocol


class Locks(Protocol):
    """The store's operations on one lock. Each is atomic, and may raise TimeoutError with an unknown outcome."""

    async def acquire(self, owner: Any, ttl: Any) -> int:
        """Grant the lock with a new token, or extend the owner's lease. Return the token, or 0 if it is taken."""

    async def release(self, token: int) -> bool:
        """Free the lock if it is held with this token."""

    async def write(self, token: int, key: str, value: Any) -> bool:
        """Set a key if the lock is held with this token."""


class Clock(Protocol):
    """A monotonic clock that runs no slower than the store's."""

    def time(self) -> Any: ...


class LeaseLock:
    """One hold on a lock. The store lets an owner acquire its lock again, so `owner` must be unique."""

    def __init__(self, locks: Locks, clock: Clock, owner: Any, ttl: Any) -> None:
        self.locks = locks
        self.clock = clock
        self.owner = owner
        self.ttl = ttl
        self.token = 0
        self.expires = 0
        self.ended = False

    def is_lost(self) -> bool:
        """True once another client may hold the lock. It never becomes False again."""
        if self.clock.time() >= self.expires:
            self.ended = True
        return self.ended

    async def try_acquire(self) -> bool:
        """Request the lock once. A grant that arrives too late to be renewed is given back."""
        sent = self.clock.time()
        token = await self.locks.acquire(self.owner, self.ttl)
        if token == 0:
            return False
        if 2 * (self.clock.time() - sent) >= self.ttl:
            with suppress(TimeoutError):  # the lease expires anyway
                await self.locks.release(token)
            return False
        self.token = token
        self.expires = sent + self.ttl
        return True

    async def renew(self) -> None:
        """Try once to extend the lease. After a timeout, it ends when it would have."""
        with suppress(TimeoutError):
            sent = self.clock.time()
            token = await self.locks.acquire(self.owner, self.ttl)
            if token != self.token:
                self.ended = True
                if token != 0:  # the lease had ended, and the request began a new one
                    await self.locks.release(token)
            elif not self.is_lost():
                self.expires = sent + self.ttl

    async def write(self, key: str, value: Any) -> bool:
        """Set a key, unless the lease has ended. The store decides, since a pause can follow any local check."""
        written = await self.locks.write(self.token, key, value)
        if not written:
            self.ended = True
        return written

    async def release(self) -> bool:
        """Give up the lock. Return False if the lease had already ended on the store."""
        self.ended = True
        return await self.locks.release(self.token)
