"""Framing: long messages are sent in chunks, short ones pass between the chunks, and bad input is rejected."""

import asyncio
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

import pytest

from impl.codec import Malformed
from impl.network import frames
from impl.network.frames import CHUNK_BYTES, HEADER, MAX_UNSENT, FrameReader, FrameType, FrameWriter, header

LONG = Random(0).randbytes(MAX_UNSENT) + b"the end"
PIECES = MAX_UNSENT // CHUNK_BYTES + 1


class Wire:
    """A fake stream that records each write as one item."""

    def __init__(self) -> None:
        self.sent: list[bytes] = []
        self.transport = self

    def get_write_buffer_size(self) -> int:
        """The buffer is always empty."""
        return 0

    def write(self, data: Any) -> None:
        """Record the data."""
        self.sent.append(bytes(data))

    def writelines(self, data: Sequence[Any]) -> None:
        """Record the parts as one write."""
        self.sent.append(b"".join(map(bytes, data)))

    async def drain(self) -> None:
        """Yield to other tasks."""
        await asyncio.sleep(0)


async def write_frames(*between: bytes) -> list[bytes]:
    """The frames of a long message, and of short ones that are written while it is sent."""
    wire = Wire()
    writer = FrameWriter(wire)  # type: ignore[arg-type]  # it is all that is needed
    assert writer.write("long", LONG[:9], LONG[9:])
    for message in between:
        await asyncio.sleep(0)
        assert not writer.is_full()
        assert writer.write(None, message)
    while writer._stream_task:
        assert writer.is_duplicate("long")
        assert not writer.write("another", LONG)
        await asyncio.sleep(0)
    return wire.sent


async def read(sent: Sequence[bytes]) -> tuple[list[tuple[FrameType, bytes]], int]:
    """Read the frames, and return the messages and the number of liveness signals."""
    stream, signs = asyncio.StreamReader(), 0

    def alive() -> None:
        nonlocal signs
        signs += 1

    stream.feed_data(b"".join(sent))
    stream.feed_eof()
    reader, frames = FrameReader(stream, alive), []
    try:
        while True:
            frames.append(await reader.next())
    except asyncio.IncompleteReadError:
        return frames, signs


def test_short_messages_pass_between_the_chunks_of_a_long_one() -> None:
    """The short ones arrive first. Each chunk counts as a sign that the peer is alive."""

    async def talk() -> None:
        sent = await write_frames(b"vote", b"heartbeat")
        assert max(map(len, sent)) == CHUNK_BYTES + HEADER
        frames, signs = await read(sent)
        assert [data for _, data in frames] == [b"vote", b"heartbeat", LONG]
        assert signs == PIECES

    asyncio.run(talk())


def piece(data: bytes) -> bytes:
    """Build the frame of one chunk."""
    return header(len(data), FrameType.PIECE) + data


def end(length: int = 0) -> bytes:
    """Build the end frame of a message, with the checksum of empty data."""
    return header(2 * HEADER, FrameType.END) + length.to_bytes(HEADER, "big") + bytes(HEADER)


DAMAGES: dict[str, Callable[[list[bytes]], list[bytes]]] = {
    "a piece is missing": lambda sent: sent[:3] + sent[4:],
    "a piece comes twice": lambda sent: sent[:3] + sent[2:],
    "two pieces are exchanged": lambda sent: [*sent[:2], sent[3], sent[2], *sent[4:]],
    "a bit is wrong": lambda sent: [*sent[:-2], sent[-2][:-1] + b"x", sent[-1]],
    "the end comes first": lambda sent: [sent[-1]],
    "the end belongs to nothing": lambda sent: [end()],
    "an empty piece": lambda sent: [piece(b"")],
    "a piece that is too long": lambda sent: [piece(bytes(CHUNK_BYTES + 1))],
    "an end that is too long": lambda sent: [header(CHUNK_BYTES, FrameType.END)],
    "an endless introduction": lambda sent: [header(1 << 29, FrameType.INTRODUCTION)],
    "an endless message": lambda sent: [header(1 << 29)],
}


@pytest.mark.parametrize("name", DAMAGES)
def test_inconsistent_chunks_are_malformed(name: str) -> None:

    async def talk() -> None:
        with pytest.raises(Malformed):
            await read(DAMAGES[name](await write_frames()))

    asyncio.run(talk())


def test_a_chunked_message_has_the_same_size_limit_as_a_single_frame(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frames, "MAX_FRAME", 3 * CHUNK_BYTES)
    asyncio.run(read([piece(bytes(CHUNK_BYTES))] * 3))
    with pytest.raises(Malformed, match="received a message of more than"):
        asyncio.run(read([piece(bytes(CHUNK_BYTES))] * 4))


def test_a_damaged_stream_never_yields_a_corrupt_long_message() -> None:
    """Frames are dropped, duplicated, reordered, truncated and altered at random."""

    async def talk(rng: Random) -> None:
        sent = await write_frames(b"vote")
        for _ in range(rng.randint(1, 3)):
            index = rng.randrange(len(sent))
            match rng.randrange(5):
                case 0:
                    del sent[index]
                case 1:
                    sent.insert(rng.randrange(len(sent)), sent[index])
                case 2:
                    sent[index] = sent[index][: rng.randrange(len(sent[index]))]
                case 3:
                    sent[index] = sent[index][:4] + bytes([sent[index][4] ^ 1]) + sent[index][5:]
                case 4:
                    sent[index] = rng.randbytes(rng.randint(1, 100))
            if not sent:
                break
        try:
            frames, _ = await read(sent)
        except Malformed:
            return
        assert all(
            data == LONG for holds, data in frames if holds is FrameType.MESSAGE and len(data) > CHUNK_BYTES
        )

    async def talk_often() -> None:
        for seed in range(100):
            await talk(Random(seed))

    asyncio.run(talk_often())
