"""Proxies between nodes, one for each direction: they can delay, slow down and cut the traffic.

They run in a thread of their own.  TCP sends lost packets again, so a lost packet is a delay, and a lost message is a
broken connection.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Mapping
from typing import Any

from attrs import define

from impl.network.addresses import Address

CHUNK = 1 << 16
Place = Address | Callable[[], Address | None]
"""Where a node listens.  For a node that comes and goes, a function says that, or None while it is not there."""


@define
class Way:
    """The traffic from one node to another."""

    listens: Address
    leads: Place
    cut: bool = False
    delay_s: float = 0


class Proxies:
    """The proxies of a cluster: `ways[sender, receiver]`."""

    def __init__(self, ways: Mapping[tuple[str, str], Way]) -> None:
        self.ways = ways
        self._loop = asyncio.new_event_loop()
        self._open: dict[tuple[str, str], set[asyncio.StreamWriter]] = {which: set() for which in ways}
        self._thread = threading.Thread(target=self._loop.run_forever, name="proxies", daemon=True)

    def start(self) -> None:
        """Listen."""
        self._thread.start()
        for which in self.ways:
            self._run(self._listen(which))

    def stop(self) -> None:
        """End all connections, and the thread."""
        for which in self.ways:
            self._run(self._break(which))
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()

    def cut(self, which: tuple[str, str]) -> None:
        """Cut the traffic, until `heal`."""
        self.ways[which].cut = True
        self._run(self._break(which))

    def heal(self) -> None:
        """Pass on all traffic without a delay."""
        for way in self.ways.values():
            way.cut, way.delay_s = False, 0

    def _run(self, coroutine: Any) -> None:
        asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(10)

    async def _break(self, which: tuple[str, str]) -> None:
        for writer in [*self._open[which]]:
            writer.transport.abort()

    async def _listen(self, which: tuple[str, str]) -> None:
        way = self.ways[which]

        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self._open[which].add(writer)
            try:
                if not way.cut:
                    await self._connect(which, reader, writer)
            except (OSError, asyncio.CancelledError):
                pass  # the receiver is down, or the proxies are closed
            finally:
                self._open[which].discard(writer)
                writer.transport.abort()

        await asyncio.start_server(accept, way.listens.host, way.listens.port)

    async def _connect(
        self, which: tuple[str, str], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        way = self.ways[which]
        there = way.leads() if callable(way.leads) else way.leads
        if there is None:
            return
        there_reader, there_writer = await asyncio.open_connection(there.host, there.port)
        self._open[which].add(there_writer)
        try:
            forth = asyncio.create_task(_carry(way, reader, there_writer))
            back = asyncio.create_task(_carry(way, there_reader, writer))
            await asyncio.wait([forth, back], return_when=asyncio.FIRST_COMPLETED)
            forth.cancel()
            back.cancel()
        finally:
            self._open[which].discard(there_writer)
            there_writer.transport.abort()


async def _carry(way: Way, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Pass the bytes on, in order."""
    while data := await reader.read(CHUNK):
        if way.delay_s:
            await asyncio.sleep(way.delay_s)
        writer.write(data)
        await writer.drain()
