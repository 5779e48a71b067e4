"""Frames on a connection between two nodes, and what to do with a message that takes long to send.

A frame is its length in four bytes, and so many bytes.  A length of 0 announces a message that takes long: the sender
is alive.  The two highest bits of the length say what the frame holds.  Released versions know whole messages only.

    00  a message
    01  an introduction
    10  a piece of a long message
    11  the end of a long message: its length and its checksum

A snapshot may take many seconds.  Other messages pass between its pieces, and each piece is a sign of life.  Released
versions get a snapshot in one frame, and all other messages to them wait, or are lost.  The sender must not send the snapshot
again meanwhile: a protocol repeats a message with every heartbeat until it gets an answer.
"""

from __future__ import annotations

import asyncio
import time
import zlib
from collections.abc import Callable, Coroutine, Iterator, Sequence
from contextlib import suppress
from enum import IntEnum
from typing import Any, cast

from impl.codec import Malformed

HEADER = 4
"""Bytes of the length of a frame."""
MAX_FRAME = 256 << 20
"""The most bytes of a message.  Longer ones are neither sent nor read."""
MAX_INTRODUCTION = 4 << 20
"""The most bytes of an introduction, which names every node that the cluster has ever had: enough for 20,000 nodes."""
MAX_UNSENT = 1 << 20
"""Bytes that may wait for one peer.  If there are more, further messages are lost.  Longer messages are sent in parts."""
PART = 1 << 16
"""Bytes of these parts.  TLS would accept the whole message, and report that nothing waits."""
REST_S = 1.0
"""Seconds, at least, before the same long message is sent again: the receiver has to read and to store it."""
READS = 4 << 20
"""Bytes that a slow receiver reads and stores in a second."""


class Holds(IntEnum):
    """What a frame holds."""

    MESSAGE = 0
    INTRODUCTION = 1
    PIECE = 2
    END = 3


SHIFT = 30


def header(length: int, holds: Holds = Holds.MESSAGE) -> bytes:
    """The first bytes of a frame."""
    return (length | holds << SHIFT).to_bytes(HEADER, "big")


def ending(length: int, checksum: int) -> bytes:
    """What the end of a long message says."""
    return length.to_bytes(HEADER, "big") + checksum.to_bytes(HEADER, "big")


def cut(parts: Sequence[bytes]) -> Iterator[memoryview]:
    """The bytes of some parts, in pieces that are not too long."""
    for part in parts:
        for start in range(0, len(part), PART):
            yield memoryview(part)[start : start + PART]


class FrameWriter:
    """Writes frames to one peer."""

    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self.progress = 0, 0  # of the last message in pieces: the bytes that are sent, and all its bytes
        self.takes_pieces = False  # whether the peer knows pieces of messages
        self._writer = writer
        self._long: Any = None  # the last long message, and ...
        self._rests_until = 0.0  # ... when it may be sent again
        self._poured_at = 0.0  # when its last piece was sent
        self._pouring: asyncio.Task[None] | None = None

    def is_full(self) -> bool:
        """Whether the next message is lost, since too many bytes wait."""
        alone = self._pouring is not None and not self.takes_pieces
        return alone or self._writer.transport.get_write_buffer_size() > MAX_UNSENT

    def write(self, message: Any, *parts: bytes) -> bool:
        """Send a message, which is packed in some parts.  Returns False if it is long, and another long one is being sent."""
        length = sum(map(len, parts))
        if length <= MAX_UNSENT:
            self._writer.write(b"".join([header(length), *parts]))  # TLS makes a record of each write
            return True
        if self._pouring is not None:
            return False
        self._long = message
        pouring = self._pour_pieces(parts) if self.takes_pieces else self._pour(parts)
        self._pouring = asyncio.create_task(self._rest_after(pouring, length / READS))
        return True

    def end(self) -> None:
        """Drop the connection."""
        self._writer.transport.abort()

    def introduce(self, introduction: bytes) -> None:
        """Send an introduction."""
        self._writer.writelines([header(len(introduction), Holds.INTRODUCTION), introduction])

    async def _rest_after(self, pouring: Coroutine[Any, Any, None], reads_s: float) -> None:
        """Send a long message, and wait before it is sent again: the peer may need `reads_s` seconds for it."""
        began = time.monotonic()
        with suppress(OSError):  # the connection has ended
            await pouring
        now = self._poured_at = time.monotonic()
        self._rests_until = now + max(REST_S, now - began, reads_s)
        self._pouring = None

    async def _pour(self, parts: Sequence[bytes]) -> None:
        self._writer.write(header(sum(map(len, parts))))
        for piece in cut(parts):
            self._writer.write(piece)
            await self._writer.drain()

    async def _pour_pieces(self, parts: Sequence[bytes]) -> None:
        length = checksum = 0
        whole = sum(map(len, parts))
        for piece in cut(parts):
            length, checksum = length + len(piece), zlib.crc32(piece, checksum)
            self._writer.writelines([header(len(piece), Holds.PIECE), piece])
            self.progress = length, whole
            await self._writer.drain()
            await asyncio.sleep(0)  # `drain` does not yield on a fast link, and heartbeats must get through
        self._writer.writelines([header(2 * HEADER, Holds.END), ending(length, checksum)])

    def announce(self) -> None:
        """Announce a message that takes long."""
        self._writer.write(bytes(HEADER))

    def end_rest(self, heard_since: float) -> None:
        """Allow the last long message again, if it was sent before the peer's present connection began: the answer may be lost."""
        if self._poured_at <= heard_since:
            self._rests_until = 0.0

    def repeats(self, message: Any) -> bool:
        """Whether this long message is being sent, or the peer has not had as much time to read it as the sending took."""
        if self._long is None or (self._pouring is None and time.monotonic() >= self._rests_until):
            return False
        return bool(self._long == message)


class FrameReader:
    """Reads frames of one peer.  Bad input raises `Malformed`, and takes no more memory than one message may have."""

    def __init__(self, reader: asyncio.StreamReader, alive: Callable[[], None]) -> None:
        """`alive` is called for each part of a long message, and for its announcement."""
        self._reader = reader
        self._alive = alive
        self._pieces = bytearray()
        self._checksum = 0

    async def greeting(self, most: int) -> bytes:
        """The first frame, in which no bit has a special meaning."""
        return await self._read(await self._number(), most)

    async def introduction(self) -> bytes:
        """The next frame, which has to be an introduction."""
        holds, length = divmod(await self._number(), 1 << SHIFT)
        if holds != Holds.INTRODUCTION:
            raise Malformed("an introduction expected")
        return await self._read(length, MAX_INTRODUCTION)

    async def whole(self) -> bytes:
        """The next message of a released version."""
        while True:
            length = await self._number()
            if length:
                return await self._read(length, MAX_FRAME)
            self._alive()

    async def next(self) -> tuple[Holds, bytes]:
        """The next message or introduction.  Pieces are put together."""
        while True:
            number, length = divmod(await self._number(), 1 << SHIFT)
            match Holds(number):
                case Holds.MESSAGE if length:
                    return Holds.MESSAGE, await self._read(length, MAX_FRAME)
                case Holds.MESSAGE:
                    self._alive()
                case Holds.INTRODUCTION:
                    return Holds.INTRODUCTION, await self._read(length, MAX_INTRODUCTION)
                case Holds.PIECE:
                    await self._piece(length)
                case Holds.END:
                    return Holds.MESSAGE, self._joined(await self._read(length, 2 * HEADER))

    async def _piece(self, length: int) -> None:
        if not length:
            raise Malformed("an empty piece of a message")
        if len(self._pieces) + length > MAX_FRAME:
            raise Malformed(f"a message of more than {MAX_FRAME} bytes")
        piece = await self._read(length, PART)
        self._pieces += piece
        self._checksum = zlib.crc32(piece, self._checksum)
        self._alive()

    def _joined(self, end: bytes) -> bytes:
        """The message that has ended, if its length and its checksum are right."""
        if not self._pieces or end != ending(len(self._pieces), self._checksum):
            raise Malformed("the pieces of a message do not fit together")
        message, self._pieces, self._checksum = self._pieces, bytearray(), 0
        return cast(bytes, message)  # a copy would take as long as to unpack it

    async def _number(self) -> int:
        return int.from_bytes(await self._reader.readexactly(HEADER), "big")

    async def _read(self, length: int, most: int) -> bytes:
        if length > most:
            raise Malformed(f"a frame of {length} bytes; {most} is the limit")
        parts = []
        while length > PART:
            parts.append(await self._reader.readexactly(PART))
            length -= PART
            self._alive()
        return b"".join([*parts, await self._reader.readexactly(length)])
