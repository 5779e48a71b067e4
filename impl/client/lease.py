"""A lock's lease: runs `specs.client.lease_lock.LeaseLock` on the store, and renews it from a background thread."""

import math
import os
import random
import secrets
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import suppress

from attrs import frozen

from impl.client.errors import LeaseLost, LockTimeout, StoreError, TranslatedErrors, require_success
from impl.coroutines import run_blocking
from impl.services.store.client import StoreClient
from impl.system import read_clock
from specs.client.lease_lock import LeaseLock
from specs.store.operations import Fence

MIN_TTL_S = 0.1
"""The shortest lease in seconds. A shorter one could end before the store's reply arrives."""
RENEW_AFTER = 1 / 3
"""The fraction of a lease after which it is renewed. The rest leaves time for a failover."""
FIRST_PAUSE_S = 0.01
MAX_PAUSE_S = 0.25
"""Bounds of the exponential backoff between attempts to acquire a lock."""


@frozen
class _StoreLock:
    """Implements `Locks` and `Clock`. The methods block, and never suspend."""

    client: StoreClient
    name: str

    def time(self) -> float:
        return read_clock()

    async def acquire(self, owner: str, ttl: float) -> int:
        with TranslatedErrors():
            response = self.client.acquire(self.name, owner, math.ceil(ttl * 1000))
        return 0 if response.status_code == 409 else int(require_success(response).json()["token"])

    async def release(self, token: int) -> bool:
        with TranslatedErrors():
            return bool(require_success(self.client.release(self.name, token)).json()["released"])

    async def write(self, token: int, key: str, value: bytes) -> bool:
        with TranslatedErrors():
            response = self.client.transact([Fence(self.name, token)], {key: value})
        return response.status_code != 412 and require_success(response).is_success


class Lease:
    """The hold on a lock. `token` is its fencing token, which is higher than that of any earlier holder.

    A process that is paused or cut off for two thirds of `ttl` can lose the lock.
    A grant that takes more than half of `ttl` to arrive is given back. A
    lease stays with the process that acquired it.
    """

    def __init__(self, client: StoreClient, name: str, ttl: float) -> None:
        if not ttl >= MIN_TTL_S:
            raise ValueError(f"the ttl of a lock must be at least {MIN_TTL_S} seconds, not {ttl}")
        self.name = name
        self._pid = os.getpid()
        # The store lets an owner acquire its lock again, so no two leases may have the same owner.
        self.owner = f"{socket.gethostname()}:{self._pid}:{secrets.token_hex(8)}"
        self._client = client
        store = _StoreLock(client, name)
        self._lock = LeaseLock(store, store, self.owner, ttl)
        self._stopping = threading.Event()
        self._renewer = threading.Thread(target=self._renew, name=f"lease of {name}", daemon=True)

    @property
    def token(self) -> int:
        """The fencing token."""
        return self._lock.token

    @property
    def lost(self) -> bool:
        """True once another client may hold the lock. It never becomes False again."""
        return self._lock.is_lost()

    def check(self) -> None:
        """Raise `LeaseLost` if the lease is lost."""
        if self.lost:
            raise self._lost_error()

    # -- the steps of `Store`'s methods; only `try_acquire`, `write` and `release` block --

    def pauses(self, timeout: float | None) -> Iterator[float]:
        """Yield the seconds to sleep before each attempt to acquire the lock.

        Raises:
            LockTimeout: once `timeout` seconds have passed.
        """
        deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        yield 0
        pause = FIRST_PAUSE_S
        while (left := deadline - time.monotonic()) > 0:
            yield min(left, random.uniform(pause / 2, pause))
            pause = min(2 * pause, MAX_PAUSE_S)
        raise LockTimeout(f"could not acquire the lock {self.name!r} within {timeout} s")

    def try_acquire(self) -> bool:
        """Request the lock once."""
        return run_blocking(self._lock.try_acquire())

    def write(self, client: StoreClient, key: str, value: bytes) -> None:
        """Set a key, or raise `LeaseLost` if the store no longer has this lease."""
        if client is not self._client:
            raise ValueError(f"the lease of {self.name!r} belongs to another client: write through that one")
        if not run_blocking(self._lock.write(key, value)):
            raise self._lost_error()

    def fence(self, client: StoreClient) -> Fence:
        """Return the condition that this lease holds. Another cluster may have given the same token to anyone."""
        if not client.has_same_cluster(self._client):
            raise ValueError(
                f"the lease of {self.name!r} belongs to another cluster: acquire the lock in this one"
            )
        return Fence(self.name, self.token)

    def mark_lost(self) -> None:
        """Record that the store has rejected the token."""
        self._lock.ended = True

    def start_renewing(self) -> None:
        """Renew the lease in the background until `stop_renewing` is called."""
        self._renewer.start()

    def stop_renewing(self) -> None:
        """Let the lease run out."""
        if os.getpid() == self._pid:
            self._stopping.set()

    def release(self, *, report_loss: bool) -> None:
        """Release the lock after `stop_renewing`. In a forked child, leave it to the parent.

        Raises:
            LeaseLost: with `report_loss`, if the lock may not have been held throughout.
        """
        if os.getpid() != self._pid:
            return
        held = not self.lost  # the lease may run out while a renewal hangs, but the block has already ended
        self._renewer.join()  # a renewal that arrived after the release would acquire the lock again
        with suppress(StoreError):  # the lease expires anyway
            held &= run_blocking(self._lock.release())
        if not held and report_loss:
            raise self._lost_error()

    def _renew(self) -> None:
        """Keep extending the lease until it is stopped or lost."""
        reserve = (1 - RENEW_AFTER) * self._lock.ttl
        while not self._stopping.wait(max(FIRST_PAUSE_S, self._lock.expires - reserve - read_clock())):
            if self.lost:
                return
            with suppress(StoreError):  # retry until the lease runs out
                run_blocking(self._lock.renew())

    def _lost_error(self) -> LeaseLost:
        return LeaseLost(
            f"the lease of {self.name!r} with token {self.token} was lost: another client may hold the lock"
        )
