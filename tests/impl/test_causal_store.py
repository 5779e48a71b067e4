"""A replica of the causal store uses bounded memory, whichever replicas are down."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from checker.lang import Map
from impl.cluster.settings import Timing
from impl.host import Host
from impl.services.assembly import NodeConfig
from impl.services.generic import causal
from impl.services.registry import assemble
from impl.storage.archive import Archive
from impl.storage.disk import SQLiteDisk
from impl.storage.journal import NullJournal
from specs.consistency.causal_replica import Progress, Update
from specs.consistency.causal_snapshot_replica import Snapshot
from specs.consistency.requests import Replica

URL = "http://n1"
CONFIG = NodeConfig("n1", ("n1", "n2"), {"n1": URL}, Timing(), "token")
ME, OTHER = Replica(1), Replica(2)


@asynccontextmanager
async def replica(folder: Path) -> AsyncIterator[tuple[Host, httpx.AsyncClient]]:
    """Run one of two replicas, whose messages never reach the other, and yield it with a client."""
    parts = assemble("causal-store", CONFIG)
    archive = Archive(parts.node.protocol, parts.node.me, parts.codec)
    disk = SQLiteDisk(folder)
    host = Host(
        parts.node,
        parts.service,
        archive,
        disk,
        parts.delays,
        parts.names,
        lambda *sent: None,
        NullJournal(folder),
    )
    runs = asyncio.create_task(host.run())
    transport = httpx.ASGITransport(parts.application(host))
    headers = {"Authorization": f"Bearer {CONFIG.token}"}
    try:
        async with httpx.AsyncClient(transport=transport, base_url=URL, headers=headers) as client:
            yield host, client
    finally:
        runs.cancel()
        with suppress(asyncio.CancelledError):
            await runs


async def put(client: httpx.AsyncClient, key: str) -> tuple[int, Any]:
    """Write 10,000 bytes, and return the HTTP status and the error message."""
    answer = await client.put(f"/v1/kv/{key}", content=b"x" * 10_000)
    return answer.status_code, answer.json().get("error")


def test_the_backlog_for_a_replica_that_is_down_is_limited(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The limit survives a restart. Clients can still read, and can write again once that replica is back."""
    monkeypatch.setattr(causal, "MAX_SIZE", 50_000)

    async def talk() -> None:
        async with replica(tmp_path) as (_, client):
            answers = [await put(client, "a") for _ in range(6)]
            assert [status for status, _ in answers] == [200] * 5 + [413]
            assert "another replica is missing too many writes" in answers[-1][1]
            assert (await client.delete("/v1/kv/b")).status_code == 413
        async with replica(tmp_path) as (host, client):
            assert (await client.get("/v1/kv/a")).status_code == 200
            assert (await put(client, "a"))[0] == 413
            host.deliver("n2", "", Progress(Map({ME: 5, OTHER: 0})), 0)
            assert (await client.get("/v1/kv/a")).status_code == 200
            assert (await put(client, "a"))[0] == 200

    asyncio.run(talk())


def test_the_size_of_the_store_is_limited(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Deleting a key frees space."""
    monkeypatch.setattr(causal, "MAX_SIZE", 50_000)

    async def talk() -> None:
        async with replica(tmp_path) as (host, client):

            async def arrives(writes: int) -> None:
                host.deliver("n2", "", Progress(Map({ME: writes, OTHER: 0})), 0)
                await client.get("/v1/kv/a")  # answered only after the message was handled

            for number in range(5):
                assert (await put(client, str(number)))[0] == 200
            await arrives(5)
            status, error = await put(client, "5")
            assert (status, "limits keys and values" in error) == (413, True)
            assert (await client.delete("/v1/kv/0")).status_code == 200
            assert (await put(client, "5"))[0] == 200

    asyncio.run(talk())


def test_deletion_works_at_the_limit_of_the_log(tmp_path, monkeypatch):
    monkeypatch.setattr(causal, "MAX_SIZE", 20_000)

    async def talk():
        async with replica(tmp_path) as (_, client):
            assert [(await put(client, "a"))[0] for _ in range(3)] == [200, 200, 413]
            assert (await client.delete("/v1/kv/a")).status_code == 200

    asyncio.run(talk())


def test_snapshot_in_flight_answers_repeated_requests():
    def vector(count):
        return Map({ME: count, OTHER: 0})

    old, new = (frozenset({Update("a", b"", ME, 0, vector(count))}) for count in (5, 6))
    messages = (
        Progress(vector(0)),
        Snapshot(vector(6), old | new),
        Progress(vector(5)),
        Snapshot(vector(6), new),
    )
    assert [causal.is_redundant(message, Snapshot(vector(5), old)) for message in messages] == [
        True,
        True,
        False,
        False,
    ]
