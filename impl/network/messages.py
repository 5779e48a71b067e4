"""Converts between messages and frames: `Inbox` decodes what a node receives, and `Outbox` encodes what it sends."""

import asyncio
import re
from collections.abc import Callable, Coroutine, Sequence
from contextlib import nullcontext
from typing import Any, Protocol, cast

from attrs import define

from impl.codec import Codec, Malformed, NotReady
from impl.gc_tuning import long_lived_objects
from impl.monitoring.logs import Log
from impl.monitoring.metrics import Traffic
from impl.network.frames import MAX_FRAME, MAX_UNSENT, FrameReader, FrameType, FrameWriter

BUSY_S = 5
"""Seconds that the inbox may stay full before a connection is dropped, along with its buffered messages."""
INSTANCE = re.compile(r"[A-Za-z0-9@:._-]{0,200}")
SNAPSHOT_BYTES = 16 << 20
"""A message of more than this many bytes is assumed to be a snapshot, whose objects are long-lived."""
KEEPALIVE_S = 0.05
"""Seconds between resets of the election timer while a large message is being decoded."""


class MessageSink(Protocol):
    """Receives the messages of other nodes."""

    def has_room(self) -> bool:
        """True if the inbox can take another message."""

    async def wait_for_room(self) -> None:
        """Wait until the inbox can take another message. Nothing is read until then."""

    def deliver(self, sender: str, instance: str, message: Any, length: int) -> None:
        """Queue a message from a peer. `length` is its size in bytes."""

    def note_peer_alive(self) -> None:
        """Note that a large message is arriving, so its sender is alive."""


@define(eq=False)
class Inbox:
    """Reads and decodes messages from peers. It calls `check` before each delivery, and `meet` for introductions."""

    _codec: Codec
    _payload_type: Any
    _sink: MessageSink
    _traffic: Traffic
    _check: Callable[[str], None]
    _meet: Callable[[str, bytes], Coroutine[Any, Any, None]]

    async def listen(
        self,
        name: str,
        frames: FrameReader,
        *,
        is_stale: Callable[[], bool],
        is_redundant: Callable[[Any], bool],
        translate: Callable[[bytes], bytes | None],
    ) -> None:
        """Deliver a peer's messages until its connection closes or is stale.

        Raises:
            Malformed: if the peer sends anything but messages and introductions.
        """
        while True:
            await self._wait_for_room()
            frame_type, frame = await frames.next()
            if frame_type is FrameType.INTRODUCTION:
                await self._meet(name, frame)
                continue
            if is_stale():  # the peer may have another version by now
                return
            if (translated := translate(frame)) is None:
                continue
            instance, message = await self._decode(translated)
            if not INSTANCE.fullmatch(instance):
                raise Malformed(f"{instance!r:.40} is not a valid instance name")
            if is_stale():
                return
            self._check(name)
            self._traffic.received += 1
            if not is_redundant(message):
                self._sink.deliver(name, instance, message, len(frame))

    async def _decode(self, frame: bytes) -> tuple[str, Any]:
        """Decode a frame into its instance and message. A large frame is decoded on a thread to keep the node
        responsive.
        """
        if len(frame) <= MAX_UNSENT:
            return cast(tuple[str, Any], self._codec.unpack(frame, self._payload_type))
        loop = asyncio.get_running_loop()
        work = loop.run_in_executor(None, self._unpack_large, frame)
        while not (await asyncio.wait([work], timeout=KEEPALIVE_S))[0]:
            self._sink.note_peer_alive()
        return cast(tuple[str, Any], work.result())

    def _unpack_large(self, frame: bytes) -> Any:
        with long_lived_objects() if len(frame) > SNAPSHOT_BYTES else nullcontext():
            return self._codec.unpack(frame, self._payload_type)

    async def _wait_for_room(self) -> None:
        """Wait for room in the inbox, with a timeout: the peer will time out too, and reconnect."""
        if self._sink.has_room():
            return
        try:
            async with asyncio.timeout(BUSY_S):
                await self._sink.wait_for_room()
        except TimeoutError as error:
            raise TimeoutError("timed out waiting for buffer space for the peer's messages") from error


class Outbox:
    """Encodes messages and sends them to peers."""

    def __init__(self, codec: Codec, payload_type: Any, log: Log) -> None:
        self._codec = codec
        self._payload_type = payload_type
        self._log = log
        self._latest: Any = None  # the last message that was packed
        self._parts: Sequence[bytes] = ()  # its encoding

    def send(self, writer: FrameWriter, to: str, message: Any) -> bool:
        """Send a message. Returns False if it is dropped because the buffer is full, or it is too large or
        still being encoded.
        """
        parts = None if writer.is_full() else self._encode(writer, message)
        if parts is None:
            return False
        if (length := sum(map(len, parts))) > MAX_FRAME:
            self._log("message too long", level="error", to=to, bytes=length, limit=MAX_FRAME)
            return False
        return writer.write(message, *parts)

    def _encode(self, writer: FrameWriter, message: Any) -> Sequence[bytes] | None:
        """Return the encoded message, or send a keepalive in its place and return None.

        The keepalive is sent for a large message that is still being encoded or was sent only recently.
        """
        try:
            if not writer.is_duplicate(message):
                if message != self._latest:  # often all peers get the same message
                    self._latest, self._parts = message, self._codec.parts(message, self._payload_type)
                return self._parts
        except NotReady:
            pass
        writer.announce()
        return None
