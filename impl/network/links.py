"""Links between nodes: frames over TCP, with TLS in both directions.

A node opens one connection to each other node, for the messages that it sends.  It receives messages on the
connections that others open.  `impl.network.frames` says what a frame is; all of them hold MessagePack.  The first one is a greeting,
with the version of the schema.  Then both sides introduce themselves, and a `Guard` may refuse the other one.  Messages follow.
Released versions neither send nor expect an introduction.

The rules it keeps:

- Bad input on one connection does not affect the others.  A connection is dropped, with one line in the log, if it
  has no certificate of the cluster, or if a frame is too long, incomplete, unknown or malformed.  Well-formed
  messages of a node are believed: these protocols tolerate crashes, and no lies.
- A node that was removed from the cluster is told so, and heard no more.
- A sender never waits for a slow peer.  If the buffer is full, messages are lost, as in any network.  A node that has
  no room for more messages stops reading.

This module knows no protocol, and knows nodes only by their labels.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from impl.codec import Codec, Malformed
from impl.labels import are_namesakes, name_in
from impl.monitoring.logs import Log
from impl.monitoring.metrics import Traffic
from impl.network.addresses import Address
from impl.network.frames import FrameReader, FrameWriter
from impl.network.greetings import FAREWELL, MAX_GREETING, REMOVED, Greeting, greeting
from impl.network.listener import Hears, Listener
from impl.network.messages import Hearer, Inbox, Outbox
from impl.network.peers import TRUSTING, Guard, Namesake, Roster
from impl.network.reconnection import Reconnection
from impl.network.tls import ENDS, SAYS, Refused, Security, owner
from impl.system import limit_queue, limit_silence

CONNECT_S = 3
SILENCE_MS = 5000
"""Milliseconds without a confirmation by TCP after which a connection is closed and opened again."""
MAX_QUEUED = 1 << 17
"""Bytes that the system may hold back for a slow connection.  Otherwise heartbeats would wait behind megabytes of a snapshot."""
LASTS_S = 1.0
"""A connection that ends within these seconds was refused: with TLS 1.3 a client is connected before its certificate is checked."""
GONE = "it says that this node was removed from the cluster"


class Links:
    """All connections of one node."""

    def __init__(
        self,
        me: str,
        peers: Mapping[str, Address],
        security: Security,
        codec: Codec,
        kind: Any,
        hearer: Hearer,
        log: Log,
        guard: Guard = TRUSTING,
        for_released: Callable[[Any], Any] = lambda message: message,
    ) -> None:
        """Messages are of type `kind`.  `for_released` says what nodes of a released version get in place of a message; None is nothing."""
        self.me = me
        self.traffic = Traffic()
        self._peers: Mapping[str, Address] = peers
        self._security = security
        self._hearer = hearer
        framed: Any = tuple[(str, kind)]  # the instance and the message
        self._inbox = Inbox(codec, framed, hearer, self.traffic, guard.check, self._meet)
        self._outbox = Outbox(codec, framed, log)
        self._log = log
        self._guard = guard
        self._for_released = for_released
        self.released: dict[str, Any] = {}  # the connections of nodes that run an earlier version
        self._is_released = defaultdict[str, asyncio.Event](asyncio.Event)
        self._lines: dict[str, FrameWriter] = {}
        self._listener = Listener(security, self._greet, self.traffic, log)
        self._tasks: set[asyncio.Task[None]] = set()
        self._kept: dict[str, tuple[Reconnection, asyncio.Task[None]]] = {}  # connections to other nodes
        self._heard: dict[str, asyncio.StreamWriter] = {}  # the latest connection of each node to this one
        self.roster: Roster | None = None
        self.removed = asyncio.Event()  # this node was removed

    async def open(self, address: Address) -> None:
        """Listen, and connect to all other nodes, again and again until `close`."""
        self._address = address
        self._listener.open(address)
        self.follow(self._peers)

    def follow(self, peers: Mapping[str, Address]) -> None:
        """Connect to these nodes from now on, and to no others."""
        self._peers = peers
        for name in peers.keys() - self._kept.keys() - {self.me}:
            reconnection = Reconnection(
                name, partial(self._address_of, name), self._connect, self._security, self._log
            )
            task = asyncio.create_task(reconnection.run())
            self._kept[name] = reconnection, task
            self._tasks.add(task)
        for name in self._kept.keys() - peers.keys():
            self._kept.pop(name)[1].cancel()
        for name in [name for name in self._heard if self._is_former(name)]:
            self._tasks.add(asyncio.create_task(self._dismiss(self._heard.pop(name))))

    def _address_of(self, name: str) -> Address:
        return self._peers[name]

    def _is_former(self, name: str) -> bool:
        return self.roster is not None and self.roster.is_former(name)

    async def _dismiss(self, writer: asyncio.StreamWriter) -> None:
        """Tell a node that it was removed from the cluster, and close its connection."""
        writer.write(FAREWELL)
        await ended(writer)

    async def close(self) -> None:
        """Drop all connections."""
        for task in [*self._tasks]:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()
        self._kept.clear()  # `open` connects to all of them again
        await self._listener.close()

    def connected(self) -> frozenset[str]:
        """The nodes with a connection for messages."""
        return frozenset(self._lines)

    def missing(self) -> frozenset[str]:
        """The nodes without one."""
        return frozenset(self._peers) - self.connected() - {self.me}

    def progress(self, name: str) -> tuple[int, int]:
        """How far the last long message to a node is: the bytes that are sent, and all its bytes."""
        return self._lines[name].progress if name in self._lines else (0, 0)

    def memories(self) -> dict[str, Any]:
        """What operators have to know of the memories of all nodes."""
        return self._guard.status(self._peers)

    # -- sending --

    def send(self, to: str, instance: str, message: Any) -> None:
        """Send a message.  It is lost if there is no connection, if too many bytes wait, or if it is not packed yet.

        So is a message that the other node does not know.
        """
        if to in self.released:
            message = self._for_released(message)
        line = None if message is None else self._lines.get(to)
        if line is not None and self._outbox.send(line, to, (instance, message)):
            self.traffic.sent += 1
        else:
            self.traffic.lost += 1

    async def _connect(self, name: str) -> None:
        """Open a connection, and keep it until the other side closes it."""
        address = self._peers[name]
        if address == self._address and are_namesakes(name, self.me):
            raise Namesake(name, self.me)
        async with asyncio.timeout(CONNECT_S):
            reader, writer = await asyncio.open_connection(
                address.host,
                address.port,
                ssl=self._security.client,
                server_hostname=name_in(name) if self._security.client else None,
            )
        try:
            self._check(name, writer)
            line = FrameWriter(writer)
            line.write(None, greeting(self.me, self._address))
            limit_silence(writer.get_extra_info("socket"), SILENCE_MS)
            limit_queue(writer.get_extra_info("socket"), MAX_QUEUED)
            introduction = await self._answer(name, FrameReader(reader, self._hearer.wait))
            if introduction == REMOVED:
                self.removed.set()
                raise Refused(GONE)
            if introduction is not None:
                await self._meet_on(line, name, introduction)
            self._lines[name] = line
            await self._last(name, reader)
        except Malformed:
            await ended(writer)
            raise
        finally:
            self._lines.pop(name, None)
            writer.transport.abort()

    async def _meet_on(self, line: FrameWriter, name: str, introduction: bytes) -> None:
        """Compare an introduction, and answer it.  So a node that must not take part learns why.

        A namesake gets no answer: it would take this connection for the one on which it hears this node.
        """
        try:
            await self._meet(name, introduction)
        except Malformed as error:
            if not isinstance(error, Namesake):
                self._introduce(line)
            raise
        self._introduce(line)
        line.takes_pieces = True

    def _introduce(self, line: FrameWriter) -> None:
        line.introduce(self._guard.introduction(self._peers))

    async def _answer(self, name: str, frames: FrameReader) -> bytes | None:
        """The introduction with which another node answers a greeting; None if it runs a released version.

        That one never answers.  The integer in its own greeting tells.

        Raises:
            Refused: if the connection ends at once, or something else answers.
        """
        answer = asyncio.create_task(frames.introduction())
        released = asyncio.create_task(self._is_released[name].wait())
        try:
            await asyncio.wait([answer, released], return_when=asyncio.FIRST_COMPLETED)
            return await answer if answer.done() else None
        except Malformed as error:
            raise Refused(SAYS) from error
        except (OSError, asyncio.IncompleteReadError) as error:
            raise Refused(ENDS) from error
        finally:
            answer.cancel()
            released.cancel()
            await asyncio.gather(answer, released, return_exceptions=True)  # so that nobody else reads

    async def _meet(self, name: str, introduction: bytes) -> None:
        """Compare an introduction, and introduce this node again to all others if there was any news."""
        if await self._guard.meet(name, introduction):
            for line in self._lines.values():
                if line.takes_pieces:
                    self._introduce(line)

    async def _last(self, name: str, reader: asyncio.StreamReader) -> None:
        """Wait until a connection ends.  The other side sends nothing more on it.

        Raises:
            Refused: if it ends at once, or the other side sends something.
        """
        try:
            async with asyncio.timeout(LASTS_S):
                said = await reader.read(1)
        except TimeoutError:
            if name in self._kept:
                self._kept[name][0].succeed()
            said = await reader.read(1)
            if not said:
                return
        except OSError as error:
            raise Refused(ENDS) from error
        if said == FAREWELL[:1] and said + await reader.read(len(FAREWELL)) == FAREWELL:
            self.removed.set()
            raise Refused(GONE)
        raise Refused(SAYS if said else ENDS)

    # -- hearing --

    async def _greet(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Hears:
        """Exchange introductions with a node that has connected.  Returns what hears its messages."""
        frames = FrameReader(reader, self._hearer.wait)
        name = self._greeted(await frames.greeting(MAX_GREETING), writer)
        if self._is_former(name):
            return self._dismiss(writer)
        if name in self._kept:
            self._kept[name][0].try_now()
        if self.released.get(name) is writer:
            return self._listen(name, writer, frames, None)
        self._introduce(FrameWriter(writer))
        return self._listen(name, writer, frames, await frames.introduction())

    async def _listen(
        self, name: str, writer: asyncio.StreamWriter, frames: FrameReader, introduction: bytes | None
    ) -> None:
        """Hear a node until its connection ends.  Released versions have no introduction."""
        if introduction is not None:
            await self._meet(name, introduction)
        self._heard[name] = writer
        # Only a connection that lasts counts: a new node may take this one for a former node, and hang up.
        lasts = asyncio.get_running_loop().call_later(LASTS_S, self._end_rest, name, time.monotonic())
        try:
            await self._inbox.listen(name, frames, released=introduction is None)
        finally:
            lasts.cancel()
            if self._heard.get(name) is writer:
                del self._heard[name]
            if self.released.get(name) is writer:  # and no newer connection
                del self.released[name]
                self._is_released[name].clear()
                if line := self._lines.pop(name, None):  # it may get nothing that it does not know
                    line.end()

    def _end_rest(self, name: str, heard_since: float) -> None:
        if name in self._lines:
            self._lines[name].end_rest(heard_since)

    def _greeted(self, frame: bytes, writer: asyncio.StreamWriter) -> str:
        """The name of the node at the other end, checked against its certificate."""
        greeted = Greeting.read(frame)
        name = greeted.label
        known = name != self.me and (name in self._peers or self._is_former(name))
        if not known and (name == self.me or greeted.address is None or self.roster is None):
            raise Malformed(f"there is no other node {name!r:.40} in this cluster")
        self._check(name, writer)
        if not known and self.roster is not None and greeted.address is not None:
            self.roster.meet(name, greeted.address)
        if greeted.released and not self._is_former(name):
            if name not in self.released:
                self._log("a node runs an earlier version", node=name)
            self.released[name] = writer
            self._is_released[name].set()
        else:
            self.released.pop(name, None)
            self._is_released[name].clear()
        return name

    def _check(self, name: str, writer: asyncio.StreamWriter) -> None:
        """Check the name in the certificate of the other end, if the cluster uses TLS."""
        if self._security.server and owner(writer.get_extra_info("peercert")) != name_in(name):
            raise Malformed(f"its certificate is not that of {name}")


async def ended(writer: asyncio.StreamWriter) -> None:
    """Close a connection, and wait until the other side has what was sent."""
    writer.close()
    with suppress(OSError, TimeoutError):
        async with asyncio.timeout(CONNECT_S):
            await writer.wait_closed()
