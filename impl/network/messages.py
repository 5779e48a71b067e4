"""Converts between messages and frames: `Inbox` decodes what a node receives, and `Outbox` encodes what it sends."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Coroutine, Sequence
from contextlib import nullcontext
from typing import Any, Protocol, cast

from impl.codec import Codec, Malformed, NotYet
from impl.gc_tuning import lasting_values
from impl.monitoring.logs import Log
from impl.monitoring.metrics import Traffic
from impl.network.frames import MAX_FRAME, MAX_UNSENT, FrameReader, FrameWriter, Holds

BUSY_S = 5
"""Seconds without room for more messages after which a connection is dropped, with all messages in it."""
INSTANCE = re.compile(r"[A-Za-z0-9@:._-]{0,200}")
LASTING = 16 << 20
"""Bytes of a message that is certainly a snapshot, and so holds most of what this node will have."""
SIGN_S = 0.05
"""Seconds between signs of life of a peer while its long message is unpacked."""


class Hearer(Protocol):
    """Receives the messages of other nodes."""

    def has_room(self) -> bool:
        """Whether there is room for another message."""

    async def room(self) -> None:
        """Wait until there is room for another message.  No message is read before."""

    def hear(self, sender: str, instance: str, message: Any, length: int) -> None:
        """A message has arrived, in so many bytes."""

    def wait(self) -> None:
        """A long message is arriving, so its sender is alive."""


class Inbox:
    """Reads what other nodes send."""

    def __init__(
        self,
        codec: Codec,
        kind: Any,
        hearer: Hearer,
        traffic: Traffic,
        check: Callable[[str], None],
        meet: Callable[[str, bytes], Coroutine[Any, Any, None]],
    ) -> None:
        """Messages are of type `kind`.  `check` is called before each is heard, and `meet` gets introductions."""
        self._traffic = traffic
        self._codec = codec
        self._kind = kind
        self._hearer = hearer
        self._check = check
        self._meet = meet

    async def listen(self, name: str, frames: FrameReader, *, released: bool) -> None:
        """Hear a node, until its connection ends.

        Raises:
            Malformed: if it sends anything else than messages and introductions.
        """
        while True:
            await self._room()
            holds, frame = (Holds.MESSAGE, await frames.whole()) if released else await frames.next()
            if holds is Holds.INTRODUCTION:
                await self._meet(name, frame)
                continue
            instance, message = await self._unpacked(frame)
            if not INSTANCE.fullmatch(instance):
                raise Malformed(f"{instance!r:.40} is no name of an instance")
            self._check(name)
            self._traffic.received += 1
            self._hearer.hear(name, instance, message, len(frame))

    async def _unpacked(self, frame: bytes) -> tuple[str, Any]:
        """The instance and the message in a frame.  A long one is unpacked in a thread, so that this node goes on."""
        if len(frame) <= MAX_UNSENT:
            return cast(tuple[str, Any], self._codec.unpack(frame, self._kind))
        loop = asyncio.get_running_loop()
        work = loop.run_in_executor(None, self._unpack_long, frame)
        while not (await asyncio.wait([work], timeout=SIGN_S))[0]:
            self._hearer.wait()
        return cast(tuple[str, Any], work.result())

    def _unpack_long(self, frame: bytes) -> Any:
        with lasting_values() if len(frame) > LASTING else nullcontext():
            return self._codec.unpack(frame, self._kind)

    async def _room(self) -> None:
        """Wait for room, but not for ever: the peer gives up as well, and opens a new connection."""
        if self._hearer.has_room():
            return
        try:
            async with asyncio.timeout(BUSY_S):
                await self._hearer.room()
        except TimeoutError as error:
            raise TimeoutError("there is no room for what it sends") from error


class Outbox:
    """Packs and writes messages, which are of type `kind`."""

    def __init__(self, codec: Codec, kind: Any, log: Log) -> None:
        self._codec = codec
        self._kind = kind
        self._log = log
        self._latest: Any = None  # the last message that was packed
        self._parts: Sequence[bytes] = ()  # of that message

    def send(self, line: FrameWriter, to: str, message: Any) -> bool:
        """Send a message to a node.  Returns False if it is lost: too many bytes wait, or it is too long, or not packed yet."""
        parts = None if line.is_full() else self._packed(line, message)
        if parts is None:
            return False
        if (length := sum(map(len, parts))) > MAX_FRAME:
            self._log("message too long", level="error", to=to, bytes=length, limit=MAX_FRAME)
            return False
        return line.write(message, *parts)

    def _packed(self, line: FrameWriter, message: Any) -> Sequence[bytes] | None:
        """A message in parts.  If packing takes long, or the peer has just got the message, announce it and return None."""
        try:
            if not line.repeats(message):
                if message != self._latest:  # often all other nodes get the same one
                    self._latest, self._parts = message, self._codec.parts(message, self._kind)
                return self._parts
        except NotYet:
            pass
        line.announce()
        return None
