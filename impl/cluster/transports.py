"""What a connection of a client writes to, in place of asyncio's own transport."""

from __future__ import annotations

import asyncio
from typing import Any


class Gone(asyncio.Transport):
    """The transport of a connection that has ended.  The real one has large buffers, which should not wait for the garbage collector."""

    def is_closing(self) -> bool:
        """Always."""
        return True

    def close(self) -> None:
        """Nothing is left to do."""

    abort = pause_reading = resume_reading = close


class JoinedWrites:
    """A transport that sends together what is written in one turn of the event loop.

    uvicorn writes the head and the body of an answer one after the other.  To encrypt and to send each by itself takes most of the time
    of a short answer.
    """

    def __init__(self, transport: asyncio.Transport) -> None:
        self._transport = transport
        self._written: list[bytes] = []

    def write(self, data: bytes) -> None:
        """Send some bytes, a moment later."""
        if not self._written:
            asyncio.get_running_loop().call_soon(self._send)
        self._written.append(data)

    def close(self) -> None:
        """Send what is left, and close the connection."""
        self._send()
        self._transport.close()

    def end(self) -> None:
        """The connection has ended."""
        self._transport = Gone()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)

    def _send(self) -> None:
        written, self._written = self._written, []
        if written and not self._transport.is_closing():
            self._transport.write(b"".join(written))
