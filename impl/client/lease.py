"""A lock's lease, renewed by a background thread.

Invariant: the client counts a lease from the moment it sent the request, so its estimate ends no later than the
lease does on the store.
"""

from __future__ import annotations

import math
import os
import random
import secrets
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import suppress

from impl.client.errors import LeaseLost, LockTimeout, StoreError, require_success, translate_errors
from impl.services.store.client import StoreClient

MIN_TTL_S = 0.1
"""The shortest lease in seconds. A shorter one could end before the store's reply arrives."""
RENEW_AFTER = 1 / 3
"""The fraction of a lease after which it is renewed. The rest leaves time for a failover."""
FIRST_PAUSE_S = 0.01
MAX_PAUSE_S = 0.25
"""Bounds of the exponential backoff between attempts to acquire a lock."""


class Lease:
    """The hold on a lock. `token` is its fencing token, which is higher than that of any earlier holder."""

    def __init__(self, client: StoreClient, name: str, ttl: float) -> None:
        if not ttl >= MIN_TTL_S:
            raise ValueError(f"the ttl of a lock must be at least {MIN_TTL_S} seconds, not {ttl}")
        self.name = name
        self.token = 0
        self._pid = os.getpid()
        # The store lets an owner acquire its lock again, so no two leases may have the same owner.
        self.owner = f"{socket.gethostname()}:{self._pid}:{secrets.token_hex(8)}"
        self._client = client
        self._ttl = ttl
        self._expires = 0.0
        self._is_lost = False
        self._stopping = threading.Event()
        self._renewer = threading.Thread(target=self._renew, name=f"lease of {name}", daemon=True)

    @property
    def lost(self) -> bool:
        """True once another client may hold the lock. It never becomes False again."""
        if time.monotonic() >= self._expires:
            self._is_lost = True
        return self._is_lost

    def check(self) -> None:
        """Raise `LeaseLost` if the lease is lost."""
        if self.lost:
            raise self._lost_error()

    # -- the steps of `Store.lock` and `AsyncStore.lock`; only `try_acquire` and `release` block --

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
        """Request the lock once. A grant that arrives too late to be renewed is given back."""
        sent = time.monotonic()
        self.token, self._expires = self._request_token(), sent + self._ttl
        if self.token and time.monotonic() >= sent + self._ttl / 2:
            with suppress(StoreError):  # the lease expires anyway
                self._release_token(self.token)
            return False
        return bool(self.token)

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
        was_lost = self.lost
        self._renewer.join()  # a renewal that arrived after the release would acquire the lock again
        with suppress(StoreError):  # the lease expires anyway
            was_lost |= not self._release_token(self.token)
        self._is_lost = True
        if was_lost and report_loss:
            raise self._lost_error()

    def _renew(self) -> None:
        """Keep extending the lease until it is stopped or lost."""
        reserve = (1 - RENEW_AFTER) * self._ttl
        while not self._stopping.wait(max(FIRST_PAUSE_S, self._expires - reserve - time.monotonic())):
            if self.lost:
                return
            with suppress(StoreError):  # retry until the lease runs out
                sent = time.monotonic()
                token = self._request_token()
                if token != self.token:
                    self._is_lost = True
                    if token:  # the lease had ended, and the request began a new one
                        self._release_token(token)
                elif not self.lost:
                    self._expires = sent + self._ttl

    def _request_token(self) -> int:
        """Acquire or extend the lock, and return its token, or 0 if another owner holds it."""
        with translate_errors():
            response = self._client.acquire(self.name, self.owner, math.ceil(self._ttl * 1000))
        return 0 if response.status_code == 409 else int(require_success(response).json()["token"])

    def _release_token(self, token: int) -> bool:
        with translate_errors():
            return bool(require_success(self._client.release(self.name, token)).json()["released"])

    def _lost_error(self) -> LeaseLost:
        return LeaseLost(
            f"the lease of {self.name!r} with token {self.token} was lost: another client may hold the lock"
        )
