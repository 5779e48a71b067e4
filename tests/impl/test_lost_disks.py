"""Losing a disk at the worst moment loses no acknowledged write, in simulation or with real processes."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from checker.cli.simulate_cluster import load_target
from impl.cluster import local, settings
from impl.cluster.creation import make
from impl.cluster.identity import Introduction
from impl.cluster.settings import Timing
from impl.services.assembly import NodeConfig
from impl.services.registry import SERVICES, assemble
from impl.services.store.client import StoreClient
from impl.simulation.faults import Faults
from impl.simulation.lost_disks import SimulatedGuard
from impl.simulation.schedules import play, schedule
from tests.impl.cluster_runs import find_violation, run

NODES = ("n1", "n2", "n3")
LOST = Faults(lost_disks=1)


def test_a_lost_disk_loses_no_acknowledged_write() -> None:
    """The other nodes refuse the wiped node, and clients continue or wait."""
    target = load_target("store", ())
    subject, wrong = target.subject, target.check
    for seed in range(1000, 1008):
        assert wrong(play(subject, schedule(subject, seed, LOST, 4))) is None, f"seed {seed}"


def test_a_write_is_lost_without_the_incarnation_check(monkeypatch: pytest.MonkeyPatch) -> None:
    """With the check, the same faults lose nothing."""
    target = load_target("store", ())
    subject, wrong = target.subject, target.check
    admits = SimulatedGuard.admits

    def hears_all(self: SimulatedGuard, introduction: Introduction) -> bool:
        admits(self, introduction)
        return True

    with monkeypatch.context() as patch:
        patch.setattr(SimulatedGuard, "admits", hears_all)
        runs = ((seed, play(subject, schedule(subject, seed, LOST, 4))) for seed in range(500))
        loses = next(seed for seed, run in runs if find_violation(run.history))
    assert wrong(play(subject, schedule(subject, loses, LOST, 4))) is None


def test_only_the_failure_detector_tolerates_disk_loss() -> None:
    configs = {service: NodeConfig("n1", NODES, {}, Timing(), "") for service in SERVICES}
    forget = [service for service, config in configs.items() if assemble(service, config).tolerates_disk_loss]
    assert forget == ["failure-detector"]


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """A new cluster, which is stopped when the test ends."""
    folder = tmp_path / "cluster"
    make(folder, NODES, "store")
    yield folder
    local.stop(folder, NODES)


def statuses(folder: Path) -> dict[str, dict[str, Any]]:
    """Return the status of each node, by name."""
    return {
        row["node"]: row
        for row in json.loads(run("cluster", "status", "--format", "json", cluster=folder)[1])
    }


def test_a_node_whose_disk_was_replaced_is_refused(folder: Path) -> None:
    """Even a node that missed the write refuses it. With its old disk, the node can rejoin."""
    cluster, reason = settings.read(folder), "n2 has lost its data: quorate cluster replace n2"
    shutil.copytree(folder / "n2", folder / "as-made")
    local.start(folder, cluster, ["n1", "n2"])
    assert "unguarded: n3 has not been seen yet" in run("cluster", "status", cluster=folder)[1]
    local.start(folder, cluster, ["n3"])
    while any("unguarded" in row for row in statuses(folder).values()):
        pass
    local.stop(folder, ["n3"])
    with StoreClient(folder, 60) as store:
        assert store.put("paid", b"order 17").is_success
        local.stop(folder, ["n1", "n2"])
        (folder / "n2").rename(folder / "old-disk")
        shutil.copytree(folder / "as-made", folder / "n2")
        local.start(folder, cluster, ["n2", "n3"])
        while statuses(folder)["n2"]["role"] != "refused":
            pass
        assert reason in run("cluster", "status", cluster=folder)[1]
        local.stop(folder, ["n2"])
        expected = "n2: was refused, since it has lost its data: quorate cluster replace n2\n"
        assert run("cluster", "start", "n2", cluster=folder) == (1, expected)
        assert all(reason in (folder / name / local.LOG).read_text() for name in ("n2", "n3"))
        local.start(folder, cluster, ["n1"])
        assert store.get("paid").content == b"order 17"
        local.stop(folder, ["n2"])
        shutil.rmtree(folder / "n2")
        (folder / "old-disk").rename(folder / "n2")
        local.start(folder, cluster, ["n2"])
        while statuses(folder)["n2"]["role"] != "follower":
            pass
        assert reason not in run("cluster", "status", cluster=folder)[1]
