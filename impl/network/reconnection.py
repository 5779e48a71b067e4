"""Keeps a connection to another node: connects again and again, and says in the log why that fails."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable, Coroutine
from contextlib import suppress
from random import Random
from typing import Any

from impl.codec import Malformed
from impl.monitoring.logs import Log, News
from impl.network.addresses import Address
from impl.network.peers import Namesake
from impl.network.tls import Refused, Security, shown_at, why_not

RETRY_S = (0.05, 1.0)
"""The range of seconds before another attempt to connect: exponential backoff, with jitter."""
MENDED_S = 10.0
"""The longest wait if the operator has to replace a certificate or a node first.  It ends when the other node connects."""
TRIES = 5
"""Attempts before the log says that a node does not run: nodes that start together need several."""


class Reconnection:
    """The attempts to connect to one node."""

    def __init__(
        self,
        name: str,
        address: Callable[[], Address],
        connect: Callable[[str], Coroutine[Any, Any, None]],
        security: Security,
        log: Log,
    ) -> None:
        """`connect` opens a connection, and keeps it until it ends."""
        self._name = name
        self._address = address
        self._connect = connect
        self._security = security
        self._log = log
        self._comes = asyncio.Event()
        self._troubles = News()

    def try_now(self) -> None:
        """The other node has connected, so it runs."""
        self._comes.set()

    def succeed(self) -> None:
        """The connection lasts."""
        self._troubles.changes("")
        self._log("connected", to=self._name)

    async def run(self) -> None:
        """Connect again and again."""
        chance, longest, tries = Random(), RETRY_S[0], 0
        while True:
            most = RETRY_S[1]
            try:
                await self._connect(self._name)
                longest, tries = RETRY_S[0], 0
            except (
                OSError,
                asyncio.IncompleteReadError,
                Malformed,
                Refused,
            ) as error:  # ssl.SSLError is an OSError
                tries += 1
                certificate = not self._security.accepts(error)
                if certificate or isinstance(error, Malformed):
                    most = MENDED_S
                if certificate or isinstance(error, Malformed) or tries >= TRIES:
                    await self._tell(error)
            except Exception as error:
                why = f"{type(error).__name__}: {error}"
                self._log("cannot connect", level="error", to=self._name, why=why)
            await self._rest(chance.uniform(longest / 2, longest))
            longest = min(2 * longest, most)

    async def _rest(self, seconds: float) -> None:
        """Wait before the next attempt, or until the other node has connected."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._comes.wait()
        self._comes.clear()

    async def _tell(self, error: Exception) -> None:
        """Log why the node cannot be reached, unless the last message said the same."""
        if not self._troubles.is_news("", f"{type(error).__name__} {error}"):
            return
        address, shown = self._address(), None
        if isinstance(error, ssl.SSLCertVerificationError) and self._security.curious:
            shown = await shown_at(address.host, address.port, self._security.curious)
        why = why_not(error, self._name, shown, self._security.mine)
        level = "info" if isinstance(error, Namesake) else "warning"
        self._log("not connected", level=level, to=self._name, at=str(address), why=why)
