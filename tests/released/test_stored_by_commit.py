"""Today's commands and nodes read the files that each release wrote."""

import shlex
import shutil
import subprocess
import sys
import tarfile
from functools import partial
from pathlib import Path

import pytest
from quorate import WriteAheadLog

from impl.cluster import certificates
from impl.cluster.client import Client
from impl.services.store.export_file import read
from tests.released.test_stored import has_all_routes, quorate

HERE = Path(__file__).parent
RELEASES = ("3cd727d6", "1e4bb2c7", "73e5682e", "0.4.0", "0.5.0")

GET = ("kv get greeting", "hello")
BALANCES = ("transfer", "30")
SERVICES = {
    "store": ("raft-store", *GET),
    "paxos": ("paxos-register", *GET),
    "zab": ("zab-store", *GET),
    "quorum-register": ("quorum-replicas", *GET),
    "sequential-store": ("sequential-servers", *GET),
    "timestamp-store": ("timestamp-replicas", *GET),
    "causal-store": ("causal-replicas", *GET),
    "failover": ("failover-servers", *GET),
    "crdt-counter": ("counter-replicas", "counter get visits", "2"),
    "failure-detector": ("heartbeat-nodes", "cluster status", "n2"),
    "two-phase-bank": ("two-phase-commit-sites", *BALANCES),
    "three-phase-bank": ("three-phase-commit-sites", *BALANCES),
    "auction": ("auction.py", "cluster state n1", "40"),
    "bidding": ("bidding.py:Auction", "cluster state n1", "40"),
    "reference-raft": ("reference-raft", "cluster state n1", "hello"),
}
"""For each service: the spec of its journals, a command that reads the stored data, and part of its output."""

USER_SERVICES = {"auction": ("auction.py", "-c", "limit=1000"), "bidding": ("bidding.py:Auction",)}
FIRST_RELEASE = {"bidding": "73e5682e", "reference-raft": "0.4.0"}

each_cluster = pytest.mark.parametrize(
    ("release", "service"),
    [
        (commit, name)
        for name in SERVICES
        for commit in RELEASES[RELEASES.index(FIRST_RELEASE.get(name, RELEASES[0])) :]
    ],
    indirect=["release"],
)


def copy_specs(release: str, folder: Path) -> None:
    """Copy the specs and the adapter that were current at a release."""
    for earlier in RELEASES[: RELEASES.index(release) + 1]:
        for file in (HERE / earlier).glob("*.py"):
            shutil.copy(file, folder)


@pytest.fixture(autouse=True, params=RELEASES)
def release(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a copy of a release's files."""
    copy_specs(request.param, tmp_path)
    for file in (HERE / request.param).glob("*.*"):
        shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)


def unpack(name: str, folder: str = ".") -> None:
    with tarfile.open(f"{name}.tar.gz") as archive:
        archive.extractall(folder, filter="data")


def succeed(*arguments: object) -> str:
    code, output = quorate(*arguments)
    assert code == 0, output
    return output


@each_cluster
def test_nodes_keep_their_data_and_routes(service: str, monkeypatch: pytest.MonkeyPatch) -> None:
    _, command, expected = SERVICES[service]
    source = USER_SERVICES.get(service, (service,))
    unpack(service, "old")
    # A database belongs to one cluster, so the new keys must certify the old identity.
    identity = certificates.identity(Path("old/authority.pem"))
    monkeypatch.setattr(certificates, "new_authority", partial(certificates.new_authority, identity=identity))
    succeed("cluster", "init", "--nodes", 2, "--service", *source)
    shutil.copytree("old", "cluster", ignore=shutil.ignore_patterns("*.pem"), dirs_exist_ok=True)
    try:
        succeed("cluster", "start")
        assert expected in succeed(*command.split())
        if command.startswith("kv"):
            succeed("kv", "put", "later", "1")
            assert "later" in succeed("cluster", "export", "-")
        with Client(Path("cluster"), 60) as client:
            has_all_routes(client, service)
    finally:
        quorate("cluster", "stop")


@each_cluster
def test_journals_validate(service: str) -> None:
    unpack(service)
    output = succeed("validate", SERVICES[service][0], "n1/journal.jsonl", "n2/journal.jsonl")
    assert "the journals match the protocol" in output


def test_export_is_read() -> None:
    state = read("store-export.jsonl").state
    assert [state.entries[key].value for key in ("greeting", "a", "worker")] == [b"hello", b"1", b"busy"]
    assert state.locks["printer"].token == 6


def test_write_ahead_log_recovers() -> None:
    unpack("write-ahead-log", "log")
    with WriteAheadLog("log") as log:
        assert (log.state, log.commands) == (b"one;two", [b"three", b"\0\xff"])
        assert log.append(b"five") == 5


@pytest.mark.parametrize("suffix", ["result", "trace", "itf", "run"])
@pytest.mark.parametrize("model", ["ExpiringLock", "Oversell", "EarlyAlarm", "DoubleCharge"])
def test_process_trace_replays_to_its_violation(model: str, suffix: str) -> None:
    unpack("traces")
    output = succeed("replay", f"processes.py:{model}", f"{model}.{suffix}.json")
    assert "`safe` is false in the last state" in output


@pytest.mark.parametrize(
    "options",
    [("--replay", "implementation-trace.json"), ("--effort", 0.01)],
    ids=["replay", "search"],
)
def test_adapter_and_its_trace_show_the_violation(options: tuple[object, ...]) -> None:
    code, output = quorate("test", "--command", shlex.join([sys.executable, "adapter.py"]), *options)
    assert "FAIL: applied_commands_agree is violated" in output
    assert code == 1


@pytest.mark.parametrize(
    ("name", "code", "expected"),
    [("search", 0, "1,568"), ("search-guessed", 0, "2,583"), ("search-service", 1, "safe is violated")],
)
def test_suspended_search_finishes(name: str, code: int, expected: str) -> None:
    """It is resumed or restarted, in a new process, as the saved guesses name the first spec that a process loads."""
    unpack(name, "states")
    command = [sys.executable, "-m", "quorate", "check", "--resume", "states", "--no-larger-bounds"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert expected in done.stdout, done.stdout + done.stderr
    assert done.returncode == code


@pytest.mark.parametrize("release", RELEASES[1:], indirect=True)
@pytest.mark.parametrize("suffix", ["trace", "result", "itf", "run"])
@pytest.mark.parametrize("model", ["LostUpdate", "WithTasks", "Overwrite"])
def test_trace_of_a_later_service_replays_to_its_violation(model: str, suffix: str) -> None:
    unpack("traces")
    output = succeed("replay", f"services.py:{model}", f"{model}.{suffix}.json")
    assert "`safe` is false in the last state" in output


@pytest.mark.parametrize("release", RELEASES[2:], indirect=True)
@pytest.mark.parametrize("suffix", ["trace", "result", "itf", "run"])
def test_trace_of_a_node_class_replays_to_its_violation(suffix: str) -> None:
    unpack("traces")
    output = succeed("replay", "bidding.py:Forgetful", f"Forgetful.{suffix}.json")
    assert "`safe` is false in the last state" in output
