"""The section on running the references: does the cost of a request, of an idle second or of a crash grow with their history?"""

import asyncio
import json
import shutil
import time
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import count
from math import inf, nan
from pathlib import Path
from statistics import median

import psutil
from attrs import define

from checker.lang.errors import QuorateError
from impl.cluster import local, settings
from impl.cluster.client import Client
from impl.cluster.files import TOKEN
from tests.benchmarks.running_raft import run_cluster
from tests.benchmarks.stores import Store, context, post, writes
from tests.benchmarks.table import head, row

PUT, WRITE, INCREMENT = "Put('k{0}', {0})", "Write('v{0}')", "Increment()"

WORKLOADS = {
    "reference-raft": (WRITE, 32),
    "multi-paxos": (WRITE, 32),
    "reference-zab": (WRITE, 32),
    "reference-two-phase-commit": ("Begin()", 1),
    "reference-three-phase-commit": ("Begin()", 1),
    "reference-failover": (INCREMENT, 1),
    "reference-checkpoint-recovery": ("Deposit(1)", 1),
    "reference-retry": ("Order('v{0}')", 1),
    "reference-pessimistic-lock": (INCREMENT, 1),
    "reference-optimistic-lock": ("Change('savings', 1)", 1),
    "reference-cas-counter": (INCREMENT, 1),
    "reference-versioned-counter": ("Add(1)", 32),
    "reference-quorum-register": ("Write({0})", 1),
    "reference-linearizable-store": (PUT, 1),
    "reference-sequential-store": (PUT, 1),
    "reference-causal-store": (PUT, 32),
    "reference-timestamp-store": (PUT, 32),
}
"""The text of each request, by its number, and how many a node accepts at a time. The failure detector takes none."""

SIZES, FILL_S, PATIENCE_S, SAMPLE_S = (1_000, 100_000), 40, 20, 1.0
"""A cluster gets this many requests, unless that takes longer than `FILL_S`."""


@define
class Running:
    """A running reference, and the number of requests that it has answered."""

    folder: Path
    names: tuple[str, ...]
    texts: Iterator[str]
    answered: int = 0

    def find_server(self) -> str:
        """Offer requests to the nodes until one replies, and return it. Raises TimeoutError."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            for name in filter(partial(local.running, self.folder), self.names):
                with suppress(QuorateError), Client(self.folder, node=name) as client:
                    if (
                        "reply"
                        in client.persist("POST", "/v1/requests", json={"text": next(self.texts)}).json()
                    ):
                        self.answered += 1
                        return name
        raise TimeoutError

    def load(self, clients: int, seconds: float, until: float = inf) -> list[float]:
        """Send requests for some time, or `until` enough are answered. Return their latencies in seconds."""
        token = f"Authorization: Bearer {(self.folder / TOKEN).read_text().strip()}\r\n"
        requests = (post("POST /v1/requests", json.dumps({"text": x}).encode(), token) for x in self.texts)
        latencies, deadline = list[float](), time.monotonic() + seconds

        def is_running() -> bool:
            return time.monotonic() < deadline and self.answered + len(latencies) < until

        async def run(store: Store) -> None:
            barrier = asyncio.Barrier(clients)
            tasks = (writes(store, requests, barrier, is_running, latencies) for _ in range(clients))
            await asyncio.gather(*tasks, return_exceptions=True)  # the node may stop being the leader

        while is_running():
            port = settings.read(self.folder).nodes[self.find_server()].clients.port
            asyncio.run(run(Store("", port, context(self.folder), lambda *_: b"", b'"replied"')))
        self.answered += len(latencies)
        return latencies

    def measure_request(self) -> float:
        """Return the milliseconds that one client waits for a reply; NaN if none came during the sample."""
        return 1000 * median(self.load(1, SAMPLE_S) or [nan])

    def measure_idling(self) -> float:
        """Return the percentage of a core that all nodes use without requests."""
        nodes = [psutil.Process(local.running(self.folder, name)) for name in self.names]
        time.sleep(SAMPLE_S / 2)
        before = sum(sum(node.cpu_times()[:2]) for node in nodes)
        time.sleep(2 * SAMPLE_S)
        return float(100 * (sum(sum(node.cpu_times()[:2]) for node in nodes) - before) / (2 * SAMPLE_S))

    def measure_crash(self) -> float:
        """Kill the node that answers, start it again, and return the seconds until some node replies."""
        local.kill(self.folder, name := self.find_server())
        start = time.perf_counter()
        local.start(self.folder, settings.read(self.folder), [name])
        self.find_server()
        return time.perf_counter() - start


def measure(folder: Path, spec: str, sizes: tuple[int, ...], runs: int) -> str:
    """Return the row of a reference. Each cell has a figure for each size."""
    text, clients = WORKLOADS[spec]
    names = ("n1", "n2", "n3", "n4")[: 4 if spec == "reference-pessimistic-lock" else 3]
    cluster, columns = Running(folder, names, map(text.format, count(1))), list[list[str]]()
    with run_cluster(folder, spec, names):
        for size in sizes:
            cells = []
            with suppress(TimeoutError):
                cluster.load(clients, FILL_S, size)
                cells.append(f"{cluster.answered:,}")
                for function in (cluster.measure_request, cluster.measure_idling, cluster.measure_crash):
                    cells.append(f"{median(function() for _ in range(runs)):.1f}")
            columns.append([*cells, *["no reply"] * (4 - len(cells))])
    return row([spec.removeprefix("reference-"), *map(" → ".join, zip(*columns, strict=True))])


def section(cache: Path, *, runs: int, quick: bool) -> Iterator[str]:
    """Yield the lines of the table."""
    shutil.rmtree(folder := cache / "running-references", ignore_errors=True)
    yield from head(["reference", "requests", "a request, ms", "idle, % of a core", "reply after a crash, s"])
    for spec in ["reference-cas-counter"] if quick else WORKLOADS:
        yield measure(folder / spec, spec, (10,) if quick else SIZES, runs)
