"""Accepts the connections of other nodes, with TLS, and says in the log why one is dropped."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Callable, Coroutine
from typing import Any

from impl.codec import Malformed
from impl.monitoring.logs import Log, News
from impl.monitoring.metrics import Traffic
from impl.network.addresses import Address
from impl.network.tls import Security, not_let_in

GREETING_S = 10
"""Seconds within which a peer has to send its greeting."""
RESTS_S = 1.0
"""Seconds before another attempt, if the system has no room for a connection."""
Hears = Coroutine[Any, Any, None]
Greet = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Coroutine[Any, Any, Hears]]
"""Reads the greeting of a peer.  Returns what hears the peer from then on."""


class Listener:
    """Accepts connections at one address.  (`asyncio.start_server` does not report failed TLS handshakes.)"""

    def __init__(self, security: Security, greet: Greet, traffic: Traffic, log: Log) -> None:
        self._security = security
        self._greet = greet
        self._traffic = traffic
        self._log = log
        self._strangers = News()  # by their hosts
        self._tasks: set[asyncio.Task[None]] = set()

    def open(self, address: Address) -> None:
        """Listen until `close`.

        Raises:
            OSError: if the address cannot be used.
        """
        self._socket = socket.create_server((address.host, address.port), family=address.family)
        self._socket.setblocking(False)
        self._tasks.add(asyncio.create_task(self._serve()))

    async def close(self) -> None:
        """Drop all connections that were accepted."""
        for task in [*self._tasks]:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()
        self._socket.close()

    async def _serve(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            try:
                connection, place = await loop.sock_accept(self._socket)
            except OSError as error:
                self._log("no connection can be taken", level="warning", why=str(error))
                await asyncio.sleep(RESTS_S)
                continue
            task = asyncio.create_task(self._accept(connection, *place[:2]))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _accept(self, connection: socket.socket, host: str, port: int) -> None:
        """Hear a peer, or drop the connection."""
        reader = asyncio.StreamReader()
        protocol = asyncio.StreamReaderProtocol(reader)
        ends = connection.close
        try:
            async with asyncio.timeout(GREETING_S) as patience:
                transport = await self._shake_hands(connection, protocol)
                ends = transport.abort  # nothing has to be sent
                writer = asyncio.StreamWriter(transport, protocol, reader, asyncio.get_running_loop())
                hears = await self._greet(reader, writer)
            await hears
        except Malformed as error:
            self._drop(host, port, str(error))
        except (OSError, asyncio.IncompleteReadError) as error:
            if patience.expired():
                self._drop(host, port, "it does not greet")
            else:
                self._log("connection ended", level="debug", peer=f"{host}:{port}", why=str(error))
        finally:
            ends()

    async def _shake_hands(
        self, connection: socket.socket, protocol: asyncio.StreamReaderProtocol
    ) -> asyncio.Transport:
        """Make the TLS handshake, if the cluster uses TLS."""
        try:
            transport, _ = await asyncio.get_running_loop().connect_accepted_socket(
                lambda: protocol, connection, ssl=self._security.server
            )
            return transport
        except ssl.SSLError as error:
            raise Malformed(not_let_in(error)) from error

    def _drop(self, host: str, port: int, why: str) -> None:
        """Log that a connection was dropped, once for each machine and reason, so that repeated attempts do not fill the log."""
        self._traffic.dropped += 1
        if self._strangers.is_news(host, why):
            self._log("connection dropped", level="warning", peer=f"{host}:{port}", why=why)
