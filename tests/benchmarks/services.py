"""Cost per write of each key-value and counter service, early and late in a run, while one of three nodes is down.

    python tests/benchmarks/services.py [--writes N] [SERVICE ...]

Four clients write 100-byte values to 100 keys. Then all nodes are killed and restarted, and each must have the last
values. CPU and bytes written are summed over the nodes; memory and disk are those of the largest node.
"""

import argparse
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil

from impl.cluster import local, settings
from impl.cluster.client import Unanswered
from impl.cluster.creation import make
from impl.services.store.client import StoreClient

SERVICES = (
    "zab",
    "sequential-store",
    "timestamp-store",
    "causal-store",
    "quorum-register",
    "failover",
    "crdt-counter",
    "store",
)
NODES = ("n1", "n2", "n3")
KEYS, CLIENTS, PHASES = 100, 4, 5


def usage(folder):
    """Return CPU seconds, bytes written, and the memory and disk use in MB."""
    nodes = [psutil.Process(pid) for name in NODES if (pid := local.running(folder, name))]
    disk = max(sum(file.stat().st_size for file in (folder / name).glob("node.db*")) for name in NODES)
    cpu, written = (
        sum(sum(node.cpu_times()[:2]) for node in nodes),
        sum(node.io_counters().write_chars for node in nodes),
    )
    return cpu, written, max(node.memory_info().rss for node in nodes) / 1e6, disk / 1e6


def write(folder, service, numbers, expected):
    with StoreClient(folder, 30) as client:
        for number in numbers:
            key, value = f"k{number % KEYS}", b"%100d" % number
            if service == "crdt-counter":
                client.add(key, 1).raise_for_status()
                expected[key] = expected.get(key, 0) + 1
            else:
                client.put(key, value).raise_for_status()
                expected[key] = value


def count_stale(folder, service, node, expected):
    with StoreClient(folder, 30, None if service in {"store", "failover"} else node) as client:
        if service == "crdt-counter":
            return sum(client.add(key, 0).json()["value"] != total for key, total in expected.items())
        return sum(client.get(key).content != value for key, value in expected.items())


def measure(folder, service, writes):
    make(folder, NODES, service)
    local.start(folder, settings.read(folder), NODES)
    local.kill(folder, "n3")
    expected, size = {}, writes // PHASES // KEYS * KEYS
    for phase in range(PHASES):
        before, first = usage(folder), phase * size
        with ThreadPoolExecutor(CLIENTS) as pool:
            shares = [range(first + client, first + size, CLIENTS) for client in range(CLIENTS)]
            [*pool.map(lambda numbers: write(folder, service, numbers, expected), shares)]
        cpu, written, memory, disk = usage(folder)
        print(
            f"{service}, up to {first + size:,} writes: {(cpu - before[0]) / size * 1e3:.2f} ms CPU and "
            f"{(written - before[1]) / size / 1e3:.0f} kB per write, {memory:.0f} MB memory, {disk:.1f} MB disk"
        )
    for name in NODES[:2]:
        local.kill(folder, name)
    local.start(folder, settings.read(folder), NODES)
    deadline = time.monotonic() + 30
    while any(count_stale(folder, service, node, expected) for node in NODES):
        if time.monotonic() > deadline:
            raise Unanswered("a node lacks acknowledged writes")
    time.sleep(3)
    before = usage(folder)[0]
    time.sleep(3)
    print(
        f"{service}: all nodes have every last value; idle at {(usage(folder)[0] - before) / 3:.0%} of a core"
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("services", nargs="*", default=SERVICES)
    parser.add_argument("--writes", type=int, default=100_000)
    options = parser.parse_args()
    for service in options.services:
        with tempfile.TemporaryDirectory() as parent:
            folder = Path(parent, "cluster")
            try:
                measure(folder, service, options.writes)
            finally:
                local.stop(folder, NODES)


if __name__ == "__main__":
    main()
