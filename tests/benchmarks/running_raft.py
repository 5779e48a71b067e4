"""The section on running a node class: the one-file Raft beside the store and etcd, and its cost as its log grows."""

import asyncio
import json
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from statistics import median

from impl.cluster import local, settings
from impl.cluster.client import Client
from impl.cluster.creation import make
from impl.cluster.files import TOKEN
from impl.services.generic.from_spec import prepare
from impl.services.registry import SPEC
from tests.benchmarks.stores import NODES, Served, Store, context, etcd, format_row, load, ours, post
from tests.benchmarks.table import head, row


@contextmanager
def run_cluster(folder: Path, spec: str, names: tuple[str, ...]) -> Iterator[None]:
    """Run the nodes of a spec with the default settings."""
    make(folder, names, SPEC, begin=partial(prepare(spec, (), names).install, folder, {}, records={}))
    try:
        local.start(folder, settings.read(folder), names)
        yield
    finally:
        local.stop(folder, names)


@contextmanager
def raft(folder: Path) -> Iterator[Store]:
    """Run three nodes of `reference-raft`."""
    with run_cluster(folder, "reference-raft", NODES):
        yield find_leader(folder)


def write_once(folder: Path) -> tuple[str, int]:
    """Offer a write to the nodes until one commits it. Returns that node and the length of the log."""
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        for name in NODES:
            with Client(folder, node=name) as client:
                answer = client.persist("POST", "/v1/requests", json={"text": "Write('probe')"}).json()
            if "reply" in answer:
                return name, answer["reply"]["index"]
    raise TimeoutError("no node has committed a write")


def find_leader(folder: Path) -> Store:
    """Return how to write to the current leader."""
    token = f"Authorization: Bearer {(folder / TOKEN).read_text().strip()}\r\n"

    def put(key: str, value: bytes) -> bytes:
        return post("POST /v1/requests", json.dumps({"text": f"Write({value.decode()!r})"}).encode(), token)

    port = settings.read(folder).nodes[write_once(folder)[0]].clients.port
    return Store("`reference-raft`", port, context(folder), put, b'"replied"')


def time_restart(folder: Path) -> float:
    """Kill all nodes, and return the seconds from starting them until a write is committed."""
    for name in NODES:
        local.kill(folder, name)
    start = time.perf_counter()
    local.start(folder, settings.read(folder), NODES)
    write_once(folder)
    return time.perf_counter() - start


def measure_growth(folder: Path, sizes: tuple[int, ...], runs: int) -> list[str]:
    """Return the table of the latency of one client and the time for a restart, by the length of the log."""
    lines = head(["entries", "median of one client, ms", "restart of all nodes, s"])
    with raft(folder):
        for size in sizes:
            while (missing := size - write_once(folder)[1]) > 0:
                asyncio.run(load(find_leader(folder), 64, min(10, missing / 2000 + 0.02)))
            latency = median(asyncio.run(load(find_leader(folder), 1, 0.5)).median_ms for _ in range(runs))
            restart = median(time_restart(folder) for _ in range(runs))
            lines.append(row([f"{size:,}", f"{latency:.1f}", f"{restart:.1f}"]))
    return lines


def section(cache: Path, *, runs: int, quick: bool) -> list[str]:
    """Return both tables."""
    folder = cache / "running-raft"
    shutil.rmtree(folder, ignore_errors=True)
    columns = ["writes/s", "relative to etcd", "in single rounds", "median, ms", "99th percentile, ms"]
    lines = head(["clients", "service", *columns])
    with (
        etcd(folder / "etcd", tls=True) as theirs,
        ours(folder / "store", tls=True) as store,
        raft(folder / "raft") as node_class,
    ):
        for clients in (8,) if quick else (1, 64):
            results: dict[str, list[Served]] = {}
            for name, service in [("etcd", theirs), ("`store`", store), (node_class.name, node_class)] * runs:
                results.setdefault(name, []).append(
                    asyncio.run(load(service, clients, 0.5 if quick else 4.0))
                )
            lines += [
                format_row([str(clients), name], result, results["etcd"]) for name, result in results.items()
            ]
    return [*lines, "", *measure_growth(folder / "growth", (100,) if quick else (1_000, 100_000), runs)]
