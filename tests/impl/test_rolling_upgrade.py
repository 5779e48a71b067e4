"""Nodes of the last release are upgraded one by one while clients write, and the clients notice nothing."""

import io
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

from impl.cluster import local, settings
from impl.cluster.creation import make
from impl.services.store.client import StoreClient
from impl.torture.clients import Clients
from impl.torture.workloads import StoreWorkload
from tests.impl.cluster_runs import find_violation

pytestmark = pytest.mark.external

ROOT = Path(__file__).parents[2]
RELEASE = "fadb4808"
NODES = ("n1", "n2", "n3")
ANSWERS = 60
"""Answers that clients get between two steps of an upgrade."""


@pytest.fixture
def released(tmp_path: Path) -> Path:
    """The source of the last release."""
    git = shutil.which("git")
    packed = git and subprocess.run(
        [git, "archive", RELEASE, "impl", "specs", "checker"], cwd=ROOT, capture_output=True, check=False
    )
    if not packed or packed.returncode:
        pytest.skip(f"commit {RELEASE} is not in this clone, which is shallow perhaps")
    folder = tmp_path / "released"
    with tarfile.open(fileobj=io.BytesIO(packed.stdout)) as source:
        source.extractall(folder, filter="data")
    return folder


class MixedCluster:
    """A cluster in which each node runs the current or the released version."""

    def __init__(self, folder: Path, released: Path) -> None:
        self.folder = folder
        self._released = released
        make(folder, NODES, "store")
        self.cluster = settings.read(folder)

    def start(self, *names: str, released: bool = False) -> None:
        """Start nodes; released ones as that version did, with its source first on the path."""
        with pytest.MonkeyPatch.context() as patch:
            if released:
                patch.chdir(self._released)
                patch.setenv("PYTHONPATH", str(self._released))
                patch.setattr(local, "module_command", lambda *words: [sys.executable, "-m", *words])
            local.start(self.folder, self.cluster, names)

    def stop(self, *names: str) -> None:
        """Stop nodes cleanly."""
        local.stop(self.folder, names)


@contextmanager
def mixed_cluster(folder: Path, released: Path) -> Iterator[MixedCluster]:
    """A cluster of mixed versions, which is stopped on exit."""
    cluster = MixedCluster(folder, released)
    try:
        yield cluster
    finally:
        cluster.stop(*NODES)


def test_nodes_are_upgraded_while_clients_write(tmp_path: Path, released: Path) -> None:
    """One node is also downgraded again. The client history must be linearizable."""
    with mixed_cluster(tmp_path / "cluster", released) as cluster:
        cluster.start(*NODES, released=True)
        assert psutil.Process(local.running(cluster.folder, "n1")).environ()["PYTHONPATH"] == str(released)
        clients = Clients(StoreWorkload(cluster.folder), 3, 1)
        clients.start()
        try:
            for name, back in (("n1", False), ("n2", False), ("n2", True), ("n2", False), ("n3", False)):
                wait_for_answers(clients)
                cluster.stop(name)
                cluster.start(name, released=back)
                if name == "n1":  # a majority needs a node of each version, so they must talk to each other
                    cluster.stop("n3")
                    wait_for_answers(clients)
                    cluster.start("n3", released=True)
            wait_for_answers(clients)
        finally:
            clients.stop()
    assert find_violation(clients.history) is None


def wait_for_answers(clients: Clients) -> None:
    """Wait until `ANSWERS` more operations have succeeded."""
    seen = len(clients.history)
    with StoreClient(clients._workload._folder, 60) as store:
        while sum(event["type"] == "ok" for event in clients.history[seen:]) < ANSWERS:
            assert store.get("k0").status_code in {200, 404}  # or the cluster is stuck
