"""The section on stores: writes a second and how long they take, ours beside etcd's, on this machine in the same rounds.

Both have three nodes here, and put every write on the disks of a majority before they answer.  The same clients ask
both over HTTP, each one write at a time: etcd by its JSON gateway.
"""

from __future__ import annotations

import asyncio
import json
import math
import shutil
import ssl
import subprocess
import sys
import time
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import cycle, islice
from pathlib import Path
from statistics import median
from typing import Any

import httpx
from attrs import evolve, frozen

from checker.lang.errors import counted
from impl.cluster import local, membership, settings
from impl.cluster.creation import LOCAL, free_ports, make
from impl.cluster.files import AUTHORITY, TOKEN
from impl.cluster.status import leader, survey
from impl.store.client import StoreClient
from tests.benchmarks.measure import Unavailable
from tests.benchmarks.table import head, row

VALUE = b"x" * 100
NODES = ("n1", "n2", "n3")
SECURITY = {True: "TLS", False: "none"}


@frozen
class Served:
    """Writes a second, and the median and the 99th percentile of how long they took."""

    per_s: float
    median_ms: float
    p99_ms: float


@frozen
class Store:
    """A running store: how a client puts its own key."""

    name: str
    port: int
    tls: ssl.SSLContext | None
    request: Any  # from a client's number to the bytes of its request


async def writes(
    store: Store, number: int, all_there: asyncio.Barrier, goes_on: Callable[[], bool], took: list[float]
) -> None:
    """A client writes its own key again and again, once all are connected, and notes how long each write took."""
    reader, writer = await asyncio.open_connection(
        LOCAL, store.port, ssl=store.tls, server_hostname=LOCAL if store.tls else None
    )
    request = store.request(number)
    await all_there.wait()
    while goes_on():
        began = time.perf_counter()
        writer.write(request)
        headers = (await reader.readuntil(b"\r\n\r\n")).lower()
        assert b" 200 " in headers[:15], headers
        await reader.readexactly(int(headers.partition(b"content-length: ")[2].partition(b"\r")[0]))
        took.append(time.perf_counter() - began)
    writer.close()


async def load(store: Store, clients: int, seconds: float) -> Served:
    """Let clients write, each one write at a time."""
    took: list[float] = []
    end, all_there = math.inf, asyncio.Barrier(clients + 1)
    tasks = [
        asyncio.create_task(writes(store, number, all_there, lambda: time.perf_counter() < end, took))
        for number in range(clients)
    ]
    await all_there.wait()
    end = time.perf_counter() + seconds
    await asyncio.gather(*tasks)
    took.sort()
    return Served(len(took) / seconds, 1000 * median(took), 1000 * took[len(took) * 99 // 100])


async def joining(store: Store, folder: Path, clients: int, seconds: float) -> tuple[float, float]:
    """The share of their rate that writes keep while a new node takes over the store, and how many seconds that takes."""
    took: list[float] = []
    goes_on, all_there = True, asyncio.Barrier(clients + 1)
    tasks = [
        asyncio.create_task(writes(store, number, all_there, lambda: goes_on, took))
        for number in range(clients)
    ]
    await all_there.wait()
    await asyncio.sleep(seconds)
    usual = len(took) / seconds
    began, before = time.perf_counter(), len(took)
    await asyncio.to_thread(membership.add, folder, "n4", None, lambda text: None)
    lasted = time.perf_counter() - began
    share = (len(took) - before) / lasted / usual
    goes_on = False
    await asyncio.gather(*tasks)
    return share, lasted


def beside_a_busy_process(store: Store, clients: int, seconds: float) -> float:
    """The share of their rate that writes keep while another process only computes.  A new node shares the cores in the same way."""
    usual = asyncio.run(load(store, clients, seconds))
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as busy:
        try:
            return asyncio.run(load(store, clients, seconds)).per_s / usual.per_s
        finally:
            busy.kill()


def post(path: str, body: bytes, headers: str = "") -> bytes:
    """A request over HTTP/1.1."""
    return f"{path} HTTP/1.1\r\nHost: {LOCAL}\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body


def context(folder: Path) -> ssl.SSLContext:
    """What a client needs to trust a cluster."""
    return ssl.create_default_context(cafile=str(folder / AUTHORITY))


@contextmanager
def ours(folder: Path, *, tls: bool) -> Iterator[Store]:
    """Three nodes of ours."""
    make(folder, NODES, "store")
    cluster = evolve(settings.read(folder), tls=tls)
    settings.write(folder, cluster)
    try:
        local.start(folder, cluster, NODES)
        while (leads := leader(folder)) is None:
            time.sleep(0.1)
        secure = context(folder) if tls else None
        token = f"Authorization: Bearer {(folder / TOKEN).read_text().strip()}\r\n"
        port = cluster.nodes[leads].clients.port
        yield Store("Quorate", port, secure, lambda number: post(f"PUT /v1/kv/k{number}", VALUE, token))
    finally:
        local.stop(folder, [*settings.read(folder).nodes])


@contextmanager
def etcd(folder: Path, *, tls: bool) -> Iterator[Store]:
    """Three nodes of etcd, as Debian has it, with certificates of the same kind as ours."""
    program = shutil.which("etcd")
    if program is None:
        raise Unavailable("there is no `etcd`; on Debian: apt-get install etcd-server")
    ports = free_ports(6)
    scheme = "https" if tls else "http"
    make(folder, NODES, "store")  # for its certificates
    peers = {name: f"{scheme}://{LOCAL}:{ports[place]}" for place, name in enumerate(NODES)}
    cluster = ",".join(f"{name}={url}" for name, url in peers.items())
    running = []
    for place, (name, url) in enumerate(peers.items()):
        clients = f"{scheme}://{LOCAL}:{ports[3 + place]}"
        shown = {"cert-file": folder / name / "node.pem", "key-file": folder / name / "node.key"}
        secure = {
            **shown,
            **{f"peer-{option}": file for option, file in shown.items()},
            "peer-trusted-ca-file": folder / AUTHORITY,
            "peer-client-cert-auth": "true",
        }
        options = {
            "name": name, "data-dir": folder / f"{name}.etcd", "log-level": "error", "initial-cluster": cluster,
            "listen-peer-urls": url, "initial-advertise-peer-urls": url,
            "listen-client-urls": clients, "advertise-client-urls": clients,
        }  # fmt: skip
        options |= secure if tls else {}
        words = [f"--{option}={value}" for option, value in options.items()]
        running.append(
            subprocess.Popen([program, *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        )
    try:
        secure_client = context(folder) if tls else None
        port = etcd_leader(scheme, ports[3:], secure_client)
        value = b64encode(VALUE).decode()

        def put(number: int) -> bytes:
            return post(
                "POST /v3/kv/put",
                json.dumps({"key": b64encode(b"k%d" % number).decode(), "value": value}).encode(),
            )

        yield Store("etcd", port, secure_client, put)
    finally:
        for process in running:
            process.terminate()
            process.wait()


def etcd_leader(scheme: str, ports: Sequence[int], tls: ssl.SSLContext | None) -> int:
    """The port of the leader, once there is one.  A follower would pass each write on, which costs etcd time."""
    with httpx.Client(verify=tls or True, trust_env=False) as client:
        for port in islice(cycle(ports), 600):
            with suppress(httpx.TransportError):
                status = client.post(f"{scheme}://{LOCAL}:{port}/v3/maintenance/status", json={}).json()
                if "leader" in status and status["leader"] == status["header"]["member_id"]:
                    return port
            time.sleep(0.1)
    raise Unavailable("etcd has elected no leader within a minute")


def outages(folder: Path, times: int) -> list[float]:
    """For how many seconds nobody could write after the leader was killed, that many times."""
    found = []
    cluster = settings.read(folder)
    with StoreClient(folder) as store:
        for number in range(times):
            while (leads := leader(folder)) is None:
                time.sleep(0.1)
            store.put("k", b"before")
            local.kill(folder, leads)
            began = time.perf_counter()
            store.put("k", b"%d" % number)
            found.append(time.perf_counter() - began)
            local.start(folder, cluster, [*cluster.nodes])
    return found


def joins(store: Store, folder: Path, *, quick: bool) -> str:
    """What writes notice of a new node, as a sentence."""
    megabytes, clients = (10, 8) if quick else (100, 16)
    with StoreClient(folder) as client:
        for number in range(10 * megabytes):
            client.put(f"filling {number}", bytes(100_000))
    seconds = 0.5 if quick else 4.0
    asyncio.run(load(store, clients, seconds))  # the filling goes into the snapshots
    control = beside_a_busy_process(store, clients, seconds)
    before = term(folder)
    share, lasted = asyncio.run(joining(store, folder, clients, seconds))
    return (
        f"A new node took over {megabytes} MB in {lasted:.1f} s, with {counted(term(folder) - before, 'election')}. "
        f"Writes of {clients} clients kept {share:.2f} of their rate meanwhile, and {control:.2f} beside a process that only computes."
    )


def term(folder: Path) -> int:
    """The latest term of the nodes that answer."""
    return max(int(row.get("term", 0)) for row in survey(folder))


def without_a_follower(store: Store, folder: Path, seconds: float) -> str:
    """What writes notice of a follower that has stopped, as a sentence."""
    usual = asyncio.run(load(store, 1, seconds))
    follower = next(name for name in NODES if name != leader(folder))
    local.kill(folder, follower)
    share = asyncio.run(load(store, 1, 2 * seconds)).per_s / usual.per_s
    local.start(folder, settings.read(folder), [follower])
    return f"With a follower killed, one client had {share:.2f} of its rate in the next {2 * seconds:.0f} s."


def section(cache: Path, *, runs: int, quick: bool) -> list[str]:
    """The table, and how long a new leader takes."""
    counts = (8,) if quick else (1, 16, 64, 128)
    seconds = 0.5 if quick else 4.0
    folder = cache / "stores"
    shutil.rmtree(folder, ignore_errors=True)
    lines = head(
        ["security", "clients", "store", "writes/s", "relative to etcd", "median, ms", "99th percentile, ms"]
    )
    for tls, security in SECURITY.items():
        with etcd(folder / f"etcd {security}", tls=tls) as theirs, ours(folder / security, tls=tls) as own:
            for clients in counts:
                found: dict[str, list[Served]] = {theirs.name: [], own.name: []}
                for _ in range(runs):
                    for store in (theirs, own):
                        found[store.name].append(asyncio.run(load(store, clients, seconds)))
                lines += [
                    _row([security, str(clients), name], served, found[theirs.name])
                    for name, served in found.items()
                ]
            if tls:
                alone = without_a_follower(own, folder / security, seconds)
                joined = joins(own, folder / security, quick=quick)
                silent = outages(folder / security, 2 if quick else 20)
    return [
        *lines,
        "",
        f"Leader killed {len(silent)} times: the next write was answered after {median(silent):.1f} s (median), "
        f"{max(silent):.1f} s at most.",
        "",
        alone,
        "",
        joined,
    ]


def _row(which: list[str], served: Sequence[Served], theirs: Sequence[Served]) -> str:
    ratio = median(one.per_s / other.per_s for one, other in zip(served, theirs, strict=True))
    cells = [
        *which,
        f"{median(one.per_s for one in served):.0f}",
        f"{ratio:.2f}",
        f"{median(one.median_ms for one in served):.1f}",
        f"{median(one.p99_ms for one in served):.1f}",
    ]
    return row(cells)
