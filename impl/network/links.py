"""Links between nodes: frames over TCP with mutual TLS.

A node sends on one outgoing connection per peer, and receives on the connections that its peers open. All
frames (`impl.network.frames`) hold MessagePack. The first is a greeting with the wire version. Both sides
then exchange introductions, at which point a peer is refused if it is too old or a `Guard` objects. Messages
follow.

Invariants:

- Bad input on one connection does not affect the others. A connection is dropped, with one log line, if it
  lacks a certificate from the cluster's CA or sends an oversized, truncated, unknown or malformed frame.
  Well-formed messages are trusted: the protocols tolerate crashes, not Byzantine faults.
- A node that was removed from the cluster is told so, and its messages are ignored.
- A sender never blocks on a slow peer: when the buffer is full, messages are dropped. A receiver whose inbox
  is full stops reading.

This module is independent of the protocol, and identifies nodes only by their labels.
"""

import asyncio
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from impl.codec import Codec, Malformed
from impl.labels import has_same_name, name_in
from impl.monitoring.logs import Log
from impl.monitoring.metrics import Traffic
from impl.network.addresses import Address
from impl.network.frames import FrameReader, FrameWriter
from impl.network.greetings import (
    FAREWELL,
    LEVEL,
    MAX_GREETING,
    REMOVED,
    Greeting,
    greeting,
    read_level,
    with_level,
)
from impl.network.listener import Listener, ReceiveLoop
from impl.network.messages import Inbox, MessageSink, Outbox
from impl.network.peers import TRUSTING, Guard, Namesake, Roster
from impl.network.reconnection import Reconnection
from impl.network.tls import CLOSED_AT_ONCE, UNEXPECTED_REPLY, Refused, Security, owner
from impl.system import limit_unsent, set_ack_timeout

CONNECT_S = 3
ACK_TIMEOUT_MS = 5000
"""Milliseconds without a TCP acknowledgement after which a connection is dropped and reopened."""
MAX_QUEUED = 1 << 17
"""Maximum unsent bytes in the kernel's buffer. Without a limit, heartbeats would queue behind megabytes of snapshot."""
STABLE_AFTER_S = 1.0
"""A connection that closes within this many seconds counts as refused.

A successful handshake is not enough: in TLS 1.3, the client finishes it before the server checks the client's
certificate.
"""
REMOVED_REASON = "the peer reports that this node was removed from the cluster"


class Links:
    """All connections of one node."""

    def __init__(
        self,
        me: str,
        peers: Mapping[str, Address],
        security: Security,
        codec: Codec,
        message_type: Any,
        sink: MessageSink,
        log: Log,
        guard: Guard = TRUSTING,
    ) -> None:
        self.me = me
        self.traffic = Traffic()
        self._peers: Mapping[str, Address] = peers
        self._security = security
        self._sink = sink
        framed: Any = tuple[(str, message_type)]  # the instance and the message
        self._inbox = Inbox(codec, framed, sink, self.traffic, guard.check, self._meet)
        self._outbox = Outbox(codec, framed, log)
        self._log = log
        self._guard = guard
        self.outdated: set[str] = set()  # the peers that this node can send to, and that have a lower level
        self.downgrade: Callable[[Any], Any] = lambda message: message  # adapts a message to them
        self._frame_writers: dict[str, FrameWriter] = {}
        self._listener = Listener(security, self._greet, self.traffic, log)
        self._tasks: set[asyncio.Task[None]] = set()
        self._outgoing: dict[str, tuple[Reconnection, asyncio.Task[None]]] = {}
        self._incoming: dict[str, asyncio.StreamWriter] = {}  # the latest incoming connection from each peer
        self._greeted: dict[str, asyncio.StreamWriter] = {}  # the last connection that each peer has opened
        self.is_ordered = False  # True to drop messages that would otherwise arrive out of order
        self.is_redundant: Callable[[Any, Any], bool] = lambda message, large: False  # as in `Assembly`
        self.translate: Callable[[str, bytes], bytes | None] = lambda name, frame: frame  # None drops it
        self.on_disconnect: Callable[[], None] = lambda: None
        self.roster: Roster | None = None
        self.removed = asyncio.Event()  # this node was removed

    async def open(self, address: Address) -> None:
        """Start listening, and keep connections to all peers until `close`."""
        self._address = address
        self._listener.open(address)
        self.set_peers(self._peers)

    def set_peers(self, peers: Mapping[str, Address]) -> None:
        """Set the peers: connect to new ones and disconnect from all others."""
        self._peers = peers
        for name in peers.keys() - self._outgoing.keys() - {self.me}:
            reconnection = Reconnection(
                name, partial(self._address_of, name), self._connect, self._security, self._log
            )
            task = asyncio.create_task(reconnection.run())
            self._outgoing[name] = reconnection, task
            self._tasks.add(task)
        for name in self._outgoing.keys() - peers.keys():
            self._outgoing.pop(name)[1].cancel()
        for name in [name for name in self._incoming if self._is_former(name)]:
            self._tasks.add(asyncio.create_task(self._dismiss(self._incoming.pop(name))))

    def _address_of(self, name: str) -> Address:
        return self._peers[name]

    def _is_former(self, name: str) -> bool:
        return self.roster is not None and self.roster.is_former(name)

    async def _dismiss(self, writer: asyncio.StreamWriter) -> None:
        """Tell a node that it was removed from the cluster, and close its connection."""
        writer.write(FAREWELL)
        await close_gracefully(writer)

    async def close(self) -> None:
        """Drop all connections."""
        for task in [*self._tasks]:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()
        self._outgoing.clear()  # `open` connects to all of them again
        await self._listener.close()

    def connected(self) -> frozenset[str]:
        """Return the peers that this node can send to."""
        return frozenset(self._frame_writers)

    def missing(self) -> frozenset[str]:
        """Return the peers that this node has no connection to."""
        return frozenset(self._peers) - self.connected() - {self.me}

    def progress(self, name: str) -> tuple[int, int]:
        """Return the bytes sent and the total size of the last large message to a peer."""
        return self._frame_writers[name].progress if name in self._frame_writers else (0, 0)

    def identity_status(self) -> dict[str, Any]:
        """Report which nodes lost their data or are not yet covered by data loss detection."""
        return self._guard.status(self._peers)

    # -- sending --

    def send(self, to: str, instance: str, message: Any) -> None:
        """Send a message on a best-effort basis.

        The message is dropped if there is no connection, the buffer is full, it is still being encoded, or
        with `is_ordered` it would overtake a large message.
        """
        if to in self.outdated:
            message = self.downgrade(message)
        frame_writer = self._frame_writers.get(to)
        if (
            frame_writer is not None
            and not self._is_covered(to, message)
            and not (self.is_ordered and frame_writer.is_streaming())
            and self._outbox.send(frame_writer, to, (instance, message))
        ):
            self.traffic.sent += 1
        else:
            self.traffic.lost += 1

    def _is_covered(self, name: str, message: Any) -> bool:
        """True if a message to or from a peer is redundant, given the large message that the peer is receiving."""
        large = self._frame_writers[name].recent_large_message() if name in self._frame_writers else None
        return large is not None and self.is_redundant(message, large[1])

    async def _connect(self, name: str) -> None:
        """Open a connection, and keep it until the other side closes it."""
        address = self._peers[name]
        if address == self._address and has_same_name(name, self.me):
            raise Namesake(name, self.me)
        async with asyncio.timeout(CONNECT_S):
            reader, writer = await asyncio.open_connection(
                address.host,
                address.port,
                ssl=self._security.client,
                server_hostname=name_in(name) if self._security.client else None,
            )
        try:
            self._check_certificate(name, writer)
            frame_writer = FrameWriter(writer)
            frame_writer.write(None, greeting(self.me, self._address))
            set_ack_timeout(writer.get_extra_info("socket"), ACK_TIMEOUT_MS)
            limit_unsent(writer.get_extra_info("socket"), MAX_QUEUED)
            introduction = await self._await_introduction(reader)
            if introduction == REMOVED:
                self.removed.set()
                raise Refused(REMOVED_REASON)
            await self._answer_introduction(frame_writer, name, introduction)
            if read_level(name, introduction) < LEVEL:
                self.outdated.add(name)
            self._frame_writers[name] = frame_writer
            await self._wait_closed(name, reader)
        except Malformed:
            await close_gracefully(writer)
            raise
        finally:
            if self._frame_writers.pop(name, None):
                self.on_disconnect()
            self.outdated.discard(name)
            writer.transport.abort()

    async def _answer_introduction(self, frame_writer: FrameWriter, name: str, introduction: bytes) -> None:
        """Check a peer's introduction, and reply with this node's own.

        A refused peer gets the reply too, so that it learns why. The exception is a different node that has
        the expected name (`Namesake`), which would conclude that this node is connected to it.
        """
        try:
            await self._meet(name, introduction)
        except Malformed as error:
            if not isinstance(error, Namesake):
                self._introduce(frame_writer)
            raise
        self._introduce(frame_writer)

    def _introduce(self, frame_writer: FrameWriter) -> None:
        frame_writer.introduce(with_level(self._guard.introduction(self._peers)))

    async def _await_introduction(self, reader: asyncio.StreamReader) -> bytes:
        """Wait for the introduction that answers this node's greeting.

        Raises:
            Refused: if the connection closes at once, or the reply is not an introduction.
        """
        try:
            return await FrameReader(reader, self._sink.note_peer_alive).introduction()
        except Malformed as error:
            raise Refused(UNEXPECTED_REPLY) from error
        except (OSError, asyncio.IncompleteReadError) as error:
            raise Refused(CLOSED_AT_ONCE) from error

    async def _meet(self, name: str, introduction: bytes) -> None:
        """Check a peer's introduction, and if it contains anything new, send an updated introduction to all peers."""
        read_level(name, introduction)
        if await self._guard.meet(name, introduction):
            for frame_writer in self._frame_writers.values():
                self._introduce(frame_writer)

    async def _wait_closed(self, name: str, reader: asyncio.StreamReader) -> None:
        """Wait until an outgoing connection closes. The peer should send nothing more on it.

        Raises:
            Refused: if the connection closes at once, or the peer sends data.
        """
        try:
            async with asyncio.timeout(STABLE_AFTER_S):
                data = await reader.read(1)
        except TimeoutError:
            if name in self._outgoing:
                self._outgoing[name][0].succeed()
            data = await reader.read(1)
            if not data:
                return
        except OSError as error:
            raise Refused(CLOSED_AT_ONCE) from error
        if data == FAREWELL[:1] and data + await reader.read(len(FAREWELL)) == FAREWELL:
            self.removed.set()
            raise Refused(REMOVED_REASON)
        raise Refused(UNEXPECTED_REPLY if data else CLOSED_AT_ONCE)

    # -- receiving --

    async def _greet(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> ReceiveLoop:
        """Exchange introductions on an incoming connection. Returns the coroutine that receives the peer's messages."""
        frames = FrameReader(reader, self._sink.note_peer_alive)
        name = self._accept_greeting(await frames.greeting(MAX_GREETING), writer)
        if self._is_former(name):
            return self._dismiss(writer)
        self._greeted[name] = writer
        if name in self._outgoing:
            self._outgoing[name][0].try_now()
        self._introduce(FrameWriter(writer))
        return self._listen(name, writer, frames, await frames.introduction())

    async def _listen(
        self, name: str, writer: asyncio.StreamWriter, frames: FrameReader, introduction: bytes
    ) -> None:
        """Receive a peer's messages until its connection closes."""
        await self._meet(name, introduction)
        self._incoming[name] = writer
        # Count only a stable connection: a new node may mistake this one for a removed node and hang up.
        stable_timer = asyncio.get_running_loop().call_later(
            STABLE_AFTER_S, self._end_cooldown, name, time.monotonic()
        )
        try:
            await self._inbox.listen(
                name,
                frames,
                is_stale=lambda: self.is_ordered and self._greeted[name] is not writer,
                is_redundant=partial(self._is_covered, name),
                translate=partial(self.translate, name),
            )
        finally:
            stable_timer.cancel()
            if self._incoming.get(name) is writer:
                del self._incoming[name]

    def _end_cooldown(self, name: str, heard_since: float) -> None:
        if name in self._frame_writers:
            self._frame_writers[name].end_cooldown(heard_since)

    def _accept_greeting(self, frame: bytes, writer: asyncio.StreamWriter) -> str:
        """Process a greeting and return the peer's name, after checking it against the certificate."""
        greeted = Greeting.read(frame)
        name = greeted.label
        known = name != self.me and (name in self._peers or self._is_former(name))
        if not known and (name == self.me or greeted.address is None or self.roster is None):
            raise Malformed(f"there is no peer named {name!r:.40} in this cluster")
        self._check_certificate(name, writer)
        if not known and self.roster is not None and greeted.address is not None:
            self.roster.meet(name, greeted.address)
        return name

    def _check_certificate(self, name: str, writer: asyncio.StreamWriter) -> None:
        """Check the name in the certificate of the other end, if the cluster uses TLS."""
        if self._security.server and owner(writer.get_extra_info("peercert")) != name_in(name):
            raise Malformed(f"the peer's certificate does not belong to {name}")


async def close_gracefully(writer: asyncio.StreamWriter) -> None:
    """Close a connection gracefully, waiting briefly for buffered data to be sent."""
    writer.close()
    with suppress(OSError, TimeoutError):
        async with asyncio.timeout(CONNECT_S):
            await writer.wait_closed()
