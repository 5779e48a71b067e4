"""Workers as Ray actors.

The tests run in a loopback-only network, because Ray finds its own address by connecting to a public one.
"""

import json
import os
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.own_network import ALONE, namespaces

pytestmark = [
    pytest.mark.external,
    pytest.mark.python("3.14"),  # Ray has no build for a later one
    pytest.mark.skipif(find_spec("ray") is None, reason="Ray is an extra: pip install -e '.[ray]'"),
    pytest.mark.skipif(not namespaces(), reason="no network of its own is to be had here"),
]

KILLING = """
import os, signal, sys
import psutil
from checker.api import check
from checker.engine.search.storage import DiskOptions, RayOptions
from checker.engine.native.partitions import ray_pool, scheduler
from specs.transactions.two_phase_commit import TwoPhaseCommit

scheduler.SAVE_EVERY_S, scheduler.SAVE_SHARE = 0.0, 1e9
batches, left, calls = ray_pool.RayPool.batches, {4, 9}, iter(range(1, 1000))

def killing(pool):
    if (call := next(calls)) in left:
        left.remove(call)
        workers = [one for one in psutil.Process().children(recursive=True) if "PartitionWorker" in " ".join(one.cmdline())]
        workers[-1].send_signal(signal.SIGKILL)
    return batches(pool)

ray_pool.RayPool.batches = killing
disk = DiskOptions(__import__("pathlib").Path(sys.argv[1])) if len(sys.argv) > 1 else None
found = check(TwoPhaseCommit(rms=5), symmetry=False, temporal=False, ray=RayOptions("local", 2), disk=disk)
print(found.states.distinct, found.states.generated, found.states.depth, found.stopped, left or 'killed')
"""


def run(*command: str) -> subprocess.CompletedProcess[str]:
    env = {**os.environ, "RAY_BACKEND_LOG_LEVEL": "fatal"}
    return subprocess.run([*ALONE, sys.executable, *command], capture_output=True, text=True, env=env)


def test_two_workers_find_what_one_process_finds() -> None:
    """Runs the command on a spec with a violation, and compares the traces too."""
    command = (
        "-m",
        "checker",
        "check",
        "two-phase-commit-decides-early",
        "--format",
        "json",
        "--no-temporal",
    )
    completed = run(*command, "--ray", "local", "--ray-workers", "2")
    assert completed.returncode == 1, completed.stderr
    on_ray, single = json.loads(completed.stdout), json.loads(run(*command, "--engine", "native").stdout)
    for result in (on_ray, single):
        result.pop("seconds")
        result.pop("workers", None)
    assert on_ray["states"] == single["states"]
    assert on_ray["properties"] == single["properties"]


def test_an_address_where_nothing_listens_is_refused_at_once() -> None:
    """Ray itself would retry for minutes."""
    result = run("-m", "checker", "check", "consensus", "--ray", "127.0.0.1:9")
    assert (result.returncode, "no Ray cluster was found at 127.0.0.1:9" in result.stderr) == (2, True), (
        result.stderr
    )


def test_mutants_are_distributed() -> None:
    """The results equal those of a local run."""
    command = ("-m", "checker", "mutate", "consensus", "--format", "json")
    on_ray, single = run(*command, "--ray", "local"), run(*command)
    assert on_ray.returncode == single.returncode, on_ray.stderr
    assert json.loads(on_ray.stdout)["mutants"] == json.loads(single.stdout)["mutants"]


def test_simulation_and_assumptions_are_distributed() -> None:
    """The results equal those of a local run."""
    for command in (
        ("simulate", "two-phase-commit-decides-early", "--behaviours", "1000", "--engine", "native"),
        ("assumptions", "two-phase-commit"),
    ):
        on_ray, single = (
            run("-m", "checker", *command, "--format", "json", *on) for on in (("--ray", "local"), ())
        )
        assert on_ray.returncode == single.returncode, on_ray.stderr
        distributed, expected = json.loads(on_ray.stdout), json.loads(single.stdout)
        for part in ("properties", "rows"):
            assert distributed.get(part) == expected.get(part)


def test_a_worker_that_dies_is_replaced(tmp_path: Path) -> None:
    """With states on disk, the search continues from its last checkpoint."""
    result = run("-c", KILLING, str(tmp_path / "states"))
    assert result.stdout.split() == ["8832", "58146", "17", "None", "killed"], result.stderr


def test_without_a_disk_the_lost_machine_is_named() -> None:
    """The remaining partitions must not produce a verdict."""
    result = run("-c", KILLING)
    assert f"the machine {os.uname().nodename} was lost" in result.stdout, result.stderr
