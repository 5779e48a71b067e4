"""A node keeps serving while it streams an export, and the export is at least as recent as the request."""

import asyncio
from itertools import pairwise
from typing import Any

import httpx
from starlette.applications import Starlette

from impl.services.store.export_lines import CHUNK_BYTES
from impl.services.store.export_route import ExportRoute, stream_export
from specs.store import machine
from specs.store import operations as op
from specs.store.tables import Table

ENTRIES = Table([(f"key {number}", op.Entry(b"x" * 500, number)) for number in range(1, 1001)])
LARGE = machine.State(revision=1000, size=540_000, entries=ENTRIES)


def test_other_tasks_run_after_each_chunk() -> None:
    """Every chunk is also small."""

    async def run() -> None:
        turns = 0

        async def others() -> None:
            nonlocal turns
            while True:
                turns += 1
                await asyncio.sleep(0)

        busy, seen = asyncio.create_task(others()), list[int]()
        async for piece in stream_export(LARGE, {}):
            assert len(piece) < CHUNK_BYTES + 1000
            seen.append(turns)
        busy.cancel()
        assert len(seen) > 10
        assert all(before < after for before, after in pairwise(seen))

    asyncio.run(run())


class Store:
    """A fake leader."""

    def read(self, caller: Any) -> None:
        """Do a read that other nodes confirm."""
        caller.answer(LARGE)

    def leader(self) -> None:
        """No other node leads."""


def test_an_export_has_all_writes_that_were_acknowledged_before_it() -> None:
    async def run() -> bytes:
        store: Any = Store()
        transport = httpx.ASGITransport(Starlette(routes=ExportRoute(store, {}).routes))
        async with httpx.AsyncClient(transport=transport, base_url="http://node") as client:
            assert (await client.get("/v1/export")).status_code == 200
            assert (await client.get("/v1/export?from=1")).status_code == 422
            return (await client.get("/v1/export")).content

    assert asyncio.run(run()).count(b'{"entry"') == 1000
