"""The HTTP server of a node.  Clients without a token cannot fill its memory, and cannot keep other clients out.

uvicorn speaks HTTP on each connection, and does nothing else here.  uvicorn's own server cannot limit connections
during the TLS handshake, and allows a handshake to take a minute.  uvicorn documents no way to hand over an accepted
connection.  So `Server.talk` creates uvicorn's protocol as its own server does, and a test fails if a new version of
uvicorn does this in another way.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections import Counter
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import uvicorn
from uvicorn.server import ServerState

from impl.http.application import WELCOME
from impl.http.connection import Connection
from impl.http.draining import ANSWERED, Draining
from impl.network.addresses import Address

HANDSHAKE_S = 5
"""Seconds for the TLS handshake, and for the end of the TLS connection."""
MAX_STRANGERS = 500
"""Connections without a token.  Each takes a file descriptor, and their number is limited."""
ANSWERS_S = 6
"""Seconds for which a node that stops waits for answers: a little longer than a request may take."""
IDLE_S = 0.5
"""Seconds for which it keeps idle connections open, since a request may be on its way."""
OTHERS_S = 0.3
"""Seconds, at least, for which it goes on with its protocol: if all nodes stop at once, another one may still have to answer."""
KEPT_S = 365 * 24 * 3600
"""Seconds for which uvicorn keeps an idle connection.  Effectively forever: `Connection` enforces the idle timeout."""
CLOSES_S = 1
"""Seconds for which connections may stay open after the server was closed."""
FULL_S = 0.1
"""Seconds before the next attempt to accept a connection, if the system has no free file descriptor."""


class Server:
    """Accepts clients.  When there are too many, connections without a token are closed first.

    The number of connections without a token is limited.  Above the limit, the oldest connection from the most frequent address is closed.
    An honest client shows its token within moments.  So an attacker cannot keep it out with idle or repeated connections.
    """

    def __init__(self, config: uvicorn.Config, door: socket.socket, draining: Draining) -> None:
        config.load()
        self.door = door
        self._config = config
        self._draining = draining
        self._http = ServerState()
        self._strangers: dict[
            socket.socket, str
        ] = {}  # connections without a token and their addresses, the oldest first
        self._connections: set[Connection] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def refusals(self) -> Mapping[int, int]:
        """How many answers were errors, by status."""
        return self._draining.refusals

    def show(self, secure: ssl.SSLContext) -> None:
        """Show another certificate to the clients that come from now on."""
        self._config.ssl = secure

    def open(self) -> None:
        """Begin to accept clients."""
        self.door.setblocking(False)
        self._accepts = self._begin(self._let_in())

    async def leave(self) -> None:
        """Refuse new requests, and wait until all clients have their answers."""
        clock = asyncio.get_running_loop().time
        began = clock()
        self._draining.leaving = True
        await self._close_door()
        while clock() < began + (ANSWERS_S if self._is_asked() else IDLE_S if self._is_open() else OTHERS_S):
            await asyncio.sleep(0.01)

    async def close(self) -> None:
        """Close all connections: idle ones at once, and the others after `CLOSES_S` at the latest."""
        self._draining.leaving = True
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self.door.close()
        for connection in self._connections:
            if not connection.answers():
                connection.transport.close()
        with suppress(TimeoutError):
            async with asyncio.timeout(CLOSES_S):
                while self._connections:
                    await asyncio.sleep(0.01)
        for connection in self._connections:
            connection.transport.abort()

    async def _close_door(self) -> None:
        """Accept the clients that have connected already, and stop listening, so that later clients fail at once."""
        self._accepts.cancel()
        await asyncio.gather(self._accepts, return_exceptions=True)
        with suppress(OSError):  # no client is left
            while True:
                client, (host, *_) = self.door.accept()
                client.setblocking(False)
                self._meet(client, host)
        self.door.close()

    def _is_asked(self) -> bool:
        """Whether a client waits for an answer."""
        return any(connection.answers() for connection in self._connections)

    def _is_open(self) -> bool:
        """Whether a client is connected, or about to be."""
        return bool(self._connections or self._tasks)

    def _begin(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _let_in(self) -> None:
        """Accept clients for ever."""
        while True:
            try:
                client, (host, *_) = await asyncio.get_running_loop().sock_accept(self.door)
            except OSError:
                await asyncio.sleep(FULL_S)
                continue
            self._meet(client, host)

    def _meet(self, client: socket.socket, host: str) -> None:
        """Begin a connection, which has shown no token yet."""
        with suppress(OSError):  # the client has gone already
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # an answer goes out in two parts
        self._strangers[client] = host
        if len(self._strangers) > MAX_STRANGERS:
            self._send_one_away()
        self._begin(self._greet(client))

    def _send_one_away(self) -> None:
        ((crowded, _),) = Counter(self._strangers.values()).most_common(1)
        stranger = next(client for client, host in self._strangers.items() if host == crowded)
        del self._strangers[stranger]
        with suppress(OSError):  # the client has gone already
            stranger.shutdown(socket.SHUT_RDWR)

    async def _greet(self, client: socket.socket) -> None:
        """Make the TLS handshake with a client, if the cluster uses TLS, and serve the connection."""
        secure = self._config.ssl
        patience = (
            {"ssl_handshake_timeout": HANDSHAKE_S, "ssl_shutdown_timeout": HANDSHAKE_S} if secure else {}
        )
        with suppress(OSError):  # the handshake has failed
            await asyncio.get_running_loop().connect_accepted_socket(
                partial(self.talk, client), client, ssl=secure, **patience
            )

    def talk(self, client: socket.socket) -> Connection:
        """The protocol for a new connection, created as `startup` of uvicorn's server does it."""
        state: dict[str, Any] = {WELCOME: partial(self._strangers.pop, client, None)}
        http: Any = self._config.http_protocol_class
        connection = Connection(
            http(config=self._config, server_state=self._http, app_state=state),
            self._connections,
            self._draining,
        )
        state[ANSWERED] = connection.answered
        return connection


def server_at(address: Address, application: Any, stem: Path | None) -> Server:
    """The server of an application.  With `stem`, it uses the certificate and the key in the files of this name.

    Raises:
        OSError: if another program listens at the address.
    """
    draining = Draining(application)
    config = uvicorn.Config(
        draining,
        log_config=None,
        log_level="error",  # otherwise strangers could fill the log
        access_log=False,
        lifespan="off",
        http="httptools",
        ws="none",
        proxy_headers=False,
        timeout_keep_alive=KEPT_S,
        ssl_certfile=stem and stem.with_suffix(".pem"),
        ssl_keyfile=stem and stem.with_suffix(".key"),
    )
    door = socket.create_server((address.host, address.port), family=address.family, backlog=config.backlog)
    return Server(config, door, draining)
