"""Framing for peer connections, and streaming of large messages.

A frame is a four-byte length followed by the payload. A length of 0 is a keepalive that announces a slow
message. The top two bits of the length give the frame type.

    00  a message
    01  an introduction
    10  a chunk of a large message
    11  the end of a large message: its length and checksum

A snapshot may take many seconds to send. Other messages are interleaved with its chunks, and each chunk
counts as a keepalive. A protocol retransmits a message with every heartbeat until it is acknowledged, so the
sender must suppress duplicates of a snapshot in flight.
"""

import asyncio
import time
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from enum import IntEnum
from typing import Any, cast

from impl.codec import Malformed

HEADER = 4
"""Size of the frame header in bytes."""
MAX_FRAME = 256 << 20
"""Maximum message size in bytes. Larger messages are neither sent nor read."""
MAX_INTRODUCTION = 4 << 20
"""Maximum size of an introduction in bytes. It lists every node that the cluster has ever had; this allows 20,000."""
MAX_UNSENT = 1 << 20
"""Maximum bytes buffered for one peer; further messages are dropped. Larger messages are streamed in chunks."""
CHUNK_BYTES = 1 << 16
"""Chunk size in bytes. Without chunking, the TLS layer would accept the whole message and report an empty buffer."""
MIN_COOLDOWN_S = 1.0
"""Minimum seconds before the same large message is resent, to give the receiver time to read and store it."""
SLOW_READ_RATE = 4 << 20
"""Assumed rate, in bytes per second, at which a slow receiver reads and stores a message."""


class FrameType(IntEnum):
    """The type of a frame."""

    MESSAGE = 0
    INTRODUCTION = 1
    PIECE = 2
    END = 3


SHIFT = 30
"""The position of the frame type in a header, in bits."""


def header(length: int, frame_type: FrameType = FrameType.MESSAGE) -> bytes:
    """Encode a frame header."""
    return (length | frame_type << SHIFT).to_bytes(HEADER, "big")


def end_payload(length: int, checksum: int) -> bytes:
    """Encode the payload of the frame that ends a chunked message."""
    return length.to_bytes(HEADER, "big") + checksum.to_bytes(HEADER, "big")


def split_chunks(parts: Sequence[bytes]) -> Iterator[memoryview]:
    """Split buffers into chunks of at most `CHUNK_BYTES`."""
    for part in parts:
        for start in range(0, len(part), CHUNK_BYTES):
            yield memoryview(part)[start : start + CHUNK_BYTES]


class FrameWriter:
    """Writes frames to one peer."""

    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self.progress = 0, 0  # bytes sent and total bytes of the last chunked message
        self._writer = writer
        self._large_message: Any = None  # the last large message
        self._cooldown_until = 0.0  # when it may be resent
        self._streamed_at = 0.0  # when its last piece was sent
        self._stream_task: asyncio.Task[None] | None = None

    def is_streaming(self) -> bool:
        """True while a large message is being sent, which smaller ones would overtake."""
        return self._stream_task is not None

    def is_full(self) -> bool:
        """True if the next message would be dropped because too much data is buffered."""
        return self._writer.transport.get_write_buffer_size() > MAX_UNSENT

    def write(self, message: Any, *parts: bytes) -> bool:
        """Send a message that is already encoded in `parts`. Returns False if it is large and another large
        message is in flight.
        """
        length = sum(map(len, parts))
        if length <= MAX_UNSENT:
            self._writer.write(b"".join([header(length), *parts]))  # each write becomes a TLS record
            return True
        if self._stream_task is not None:
            return False
        self._large_message = message
        self._stream_task = asyncio.create_task(self._stream_with_cooldown(parts, length / SLOW_READ_RATE))
        return True

    def introduce(self, introduction: bytes) -> None:
        """Send an introduction."""
        self._writer.writelines([header(len(introduction), FrameType.INTRODUCTION), introduction])

    async def _stream_with_cooldown(self, parts: Sequence[bytes], processing_s: float) -> None:
        """Stream a large message, then start its resend cooldown. The peer may need `processing_s` seconds to process it."""
        began = time.monotonic()
        with suppress(OSError):  # the connection has ended
            await self._stream_chunks(parts)
        now = self._streamed_at = time.monotonic()
        self._cooldown_until = now + max(MIN_COOLDOWN_S, now - began, processing_s)
        self._stream_task = None

    async def _stream_chunks(self, parts: Sequence[bytes]) -> None:
        length = checksum = 0
        total = sum(map(len, parts))
        for piece in split_chunks(parts):
            length, checksum = length + len(piece), zlib.crc32(piece, checksum)
            self._writer.writelines([header(len(piece), FrameType.PIECE), piece])
            self.progress = length, total
            await self._writer.drain()
            await asyncio.sleep(0)  # `drain` does not yield on a fast link, and heartbeats must get through
        self._writer.writelines([header(2 * HEADER, FrameType.END), end_payload(length, checksum)])

    def announce(self) -> None:
        """Send a keepalive to tell the peer that a large message is on its way."""
        self._writer.write(bytes(HEADER))

    def end_cooldown(self, heard_since: float) -> None:
        """Allow the last large message to be resent at once if the peer has reconnected since it was sent.

        The peer's reply may have been lost with the old connection.
        """
        if self._streamed_at <= heard_since:
            self._cooldown_until = 0.0

    def recent_large_message(self) -> Any:
        """Return the large message that is in flight or still in its resend cooldown, or None."""
        is_recent = self._stream_task is not None or time.monotonic() < self._cooldown_until
        return self._large_message if is_recent else None

    def is_duplicate(self, message: Any) -> bool:
        """True if this large message is in flight or still in its resend cooldown."""
        recent = self.recent_large_message()
        return recent is not None and bool(recent == message)


class FrameReader:
    """Reads frames from one peer. Bad input raises `Malformed`, and never takes more memory than the largest
    valid message.
    """

    def __init__(self, reader: asyncio.StreamReader, alive: Callable[[], None]) -> None:
        """`alive` is called for each keepalive and each chunk of a large message."""
        self._reader = reader
        self._alive = alive
        self._pieces = bytearray()
        self._checksum = 0

    async def greeting(self, limit: int) -> bytes:
        """Read the first frame, whose header has no type bits."""
        return await self._read(await self._read_header(), limit)

    async def introduction(self) -> bytes:
        """Read the next frame, which must be an introduction."""
        frame_type, length = divmod(await self._read_header(), 1 << SHIFT)
        if frame_type != FrameType.INTRODUCTION:
            raise Malformed("an introduction expected")
        return await self._read(length, MAX_INTRODUCTION)

    async def next(self) -> tuple[FrameType, bytes]:
        """Read the next message or introduction, reassembling chunks."""
        while True:
            number, length = divmod(await self._read_header(), 1 << SHIFT)
            match FrameType(number):
                case FrameType.MESSAGE if length:
                    return FrameType.MESSAGE, await self._read(length, MAX_FRAME)
                case FrameType.MESSAGE:
                    self._alive()
                case FrameType.INTRODUCTION:
                    return FrameType.INTRODUCTION, await self._read(length, MAX_INTRODUCTION)
                case FrameType.PIECE:
                    await self._read_chunk(length)
                case FrameType.END:
                    return FrameType.MESSAGE, self._reassemble(await self._read(length, 2 * HEADER))

    async def _read_chunk(self, length: int) -> None:
        if not length:
            raise Malformed("received an empty message chunk")
        if len(self._pieces) + length > MAX_FRAME:
            raise Malformed(f"received a message of more than {MAX_FRAME} bytes")
        piece = await self._read(length, CHUNK_BYTES)
        self._pieces += piece
        self._checksum = zlib.crc32(piece, self._checksum)
        self._alive()

    def _reassemble(self, end: bytes) -> bytes:
        """Return the reassembled message after verifying its length and checksum."""
        if not self._pieces or end != end_payload(len(self._pieces), self._checksum):
            raise Malformed("the chunks of a message do not match its length and checksum")
        message, self._pieces, self._checksum = self._pieces, bytearray(), 0
        return cast(bytes, message)  # copying would take as long as decoding

    async def _read_header(self) -> int:
        return int.from_bytes(await self._reader.readexactly(HEADER), "big")

    async def _read(self, length: int, limit: int) -> bytes:
        if length > limit:
            raise Malformed(f"received a frame of {length} bytes; {limit} is the limit")
        parts = []
        while length > CHUNK_BYTES:
            parts.append(await self._reader.readexactly(CHUNK_BYTES))
            length -= CHUNK_BYTES
            self._alive()
        return b"".join([*parts, await self._reader.readexactly(length)])
