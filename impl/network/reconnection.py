"""Keeps a connection to a peer open: reconnects with backoff and logs the reason for failures."""

import asyncio
import ssl
from collections.abc import Callable, Coroutine
from contextlib import suppress
from random import Random
from typing import Any

from attrs import define, field

from impl.codec import Malformed
from impl.monitoring.logs import Log, RepeatFilter
from impl.network.addresses import Address
from impl.network.peers import Namesake
from impl.network.tls import Refused, Security, explain_connect_error, fetch_certificate

RETRY_S = (0.05, 1.0)
"""The range of seconds before another attempt to connect: exponential backoff, with jitter."""
MAX_OPERATOR_BACKOFF_S = 10.0
"""Maximum backoff in seconds after a failure that needs the operator to replace a certificate or node.

An incoming connection from the peer ends the wait.
"""
TRIES = 5
"""Failed attempts before a peer is logged as down. Nodes that start together need several."""


@define(eq=False)
class Reconnection:
    """The reconnection loop for one peer. `connect` opens a connection and returns when it closes."""

    _name: str
    _address: Callable[[], Address]
    _connect: Callable[[str], Coroutine[Any, Any, None]]
    _security: Security
    _log: Log
    _peer_is_up: asyncio.Event = field(factory=asyncio.Event, init=False)
    _log_filter: RepeatFilter = field(factory=RepeatFilter, init=False)

    def try_now(self) -> None:
        """Skip the backoff: the peer has just connected to this node, so it is up."""
        self._peer_is_up.set()

    def succeed(self) -> None:
        """Log that the connection has proved stable."""
        self._log_filter.reset("")
        self._log("connected", to=self._name)

    async def run(self) -> None:
        """Connect, and reconnect after every failure, until cancelled."""
        rng, backoff, tries = Random(), RETRY_S[0], 0
        while True:
            max_backoff = RETRY_S[1]
            try:
                await self._connect(self._name)
                backoff, tries = RETRY_S[0], 0
            except (OSError, asyncio.IncompleteReadError, Malformed, Refused) as error:
                # That includes `ssl.SSLError`, which is an `OSError`.
                tries += 1
                needs_operator = not self._security.may_be_temporary(error) or isinstance(error, Malformed)
                if needs_operator:
                    max_backoff = MAX_OPERATOR_BACKOFF_S
                if needs_operator or tries >= TRIES:
                    await self._log_failure(error)
            except Exception as error:
                why = f"{type(error).__name__}: {error}"
                self._log("cannot connect", level="error", to=self._name, why=why)
            await self._back_off(rng.uniform(backoff / 2, backoff))
            backoff = min(2 * backoff, max_backoff)

    async def _back_off(self, seconds: float) -> None:
        """Sleep for the backoff, or until the peer connects to this node."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._peer_is_up.wait()
        self._peer_is_up.clear()

    async def _log_failure(self, error: Exception) -> None:
        """Log why the peer is unreachable, unless that reason was already logged."""
        if not self._log_filter.is_new("", f"{type(error).__name__} {error}"):
            return
        address, certificate = self._address(), None
        if isinstance(error, ssl.SSLCertVerificationError) and self._security.curious:
            certificate = await fetch_certificate(address.host, address.port, self._security.curious)
        why = explain_connect_error(error, self._name, certificate, self._security.own)
        level = "info" if isinstance(error, Namesake) else "warning"
        self._log("not connected", level=level, to=self._name, at=str(address), why=why)
