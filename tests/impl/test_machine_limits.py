"""Operating system errors about disks, ports and permissions are reported clearly, and a node's files are private."""

import errno
import os
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from impl.cluster import local, ports, settings
from impl.cluster.creation import make
from impl.storage.disk import DiskError, SQLiteDisk
from tests.impl.cluster_runs import run_unwrapped as run


def make_failing(number: int) -> Callable[..., Any]:
    """Return a function that raises the given `OSError`."""

    def refused(file: Path, *_: Any, **__: Any) -> None:
        raise OSError(number, os.strerror(number), str(file))

    return refused


@pytest.mark.parametrize(
    ("number", "expected"),
    [
        (errno.ENOSPC, "the disk is full. Free some space"),
        (errno.EROFS, "the file system is read-only"),
        (errno.EACCES, "permission denied"),
        (errno.EDQUOT, "disk quota is exceeded"),
        (errno.EIO, "the disk reports an I/O error"),
    ],
)
def test_an_os_error_in_init_or_start_is_not_an_internal_error(
    number: int, expected: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A failed `init` leaves nothing behind that would block the next attempt."""
    folder = tmp_path / "cluster"
    with monkeypatch.context() as patch:
        patch.setattr("impl.cluster.creation.write", make_failing(number))
        code, text = run("cluster", "init", cluster=folder)
        assert (code, expected in text) == (2, True), text
    assert run("cluster", "init", cluster=folder)[0] == 0
    monkeypatch.setattr(local, "write_atomically", make_failing(number))
    code, text = run("cluster", "start", "n2", cluster=folder)
    assert (code, "`n2` failed to start" in text, expected in text) == (2, True, True), text


def test_a_file_where_a_folder_is_needed_is_reported(tmp_path: Path) -> None:
    """So is a folder where a file is needed."""
    (tmp_path / "file").touch()
    code, text = run("cluster", "init", cluster=tmp_path / "file" / "cluster")
    assert (code, "a file where a folder is needed" in text) == (2, True), text
    folder = tmp_path / "cluster"
    make(folder, ["n1", "n2"], "store")
    (folder / "n1" / "node.db").mkdir()
    ended = subprocess.run(local.command(folder, "n1"), capture_output=True, text=True)
    assert (ended.returncode, "a folder where a file is needed" in ended.stderr) == (1, True), ended.stderr
    (folder / "n2").rename(folder / "away")
    (folder / "n2").touch()
    code, text = run("cluster", "start", "n2", cluster=folder)
    assert (code, "n2` is a file" in text) == (2, True), text


LOOKS = """
import sqlite3, sys
seen = sqlite3.connect(sys.argv[1])
seen.execute("begin")
print(seen.execute("select count(*) from record").fetchone(), flush=True)
sys.stdin.read()
"""


def test_a_database_that_another_program_has_open_is_refused(tmp_path: Path) -> None:
    """For example, `sqlite3` may be running in another terminal."""
    disk = SQLiteDisk(tmp_path)
    disk.write({"a": b"1"})
    disk.close()
    command = [sys.executable, "-c", LOOKS, str(tmp_path / "node.db")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        assert other.stdout
        assert other.stdout.readline()
        with pytest.raises(DiskError, match=r"another process uses .*, perhaps `sqlite3`"):
            SQLiteDisk(tmp_path)
        other.communicate()
    again = SQLiteDisk(tmp_path)
    assert again.load() == {"a": b"1"}
    again.close()


@pytest.fixture
def careless() -> Iterator[None]:
    """Set a umask of 0, so that new files are world-readable by default."""
    before = os.umask(0)
    yield
    os.umask(before)


@pytest.mark.usefixtures("careless")
def test_only_the_owner_can_read_a_nodes_files(tmp_path: Path) -> None:
    """This covers data, keys, journals and logs, even if an earlier version left them readable."""
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "causal-store")
    cluster = settings.read(folder)
    settings.write(folder, evolve(cluster, journal=True))
    for round_ in range(2):
        local.start(folder, cluster, ["n1"])
        private = [folder / "n1", *(folder / "n1").iterdir(), folder / "token", folder / "authority.key"]
        modes = {file.name: file.stat().st_mode & 0o077 for file in private}
        local.stop(folder, ["n1"])
        assert {"node.db", "log.jsonl", "node.key", "born"} <= {*modes}
        assert not any(modes.values()), (round_, modes)
        for file in private:
            if file.exists():
                file.chmod(0o777 if file.is_dir() else 0o644)


def test_a_port_in_use_is_reported_with_its_setting(tmp_path: Path) -> None:
    make(tmp_path / "cluster", ["n1"], "store")
    address = settings.read(tmp_path / "cluster").nodes["n1"].clients
    with socket.create_server((address.host, address.port)):
        ended = subprocess.run(local.command(tmp_path / "cluster", "n1"), capture_output=True, text=True)
    assert ended.returncode == 2
    assert f"port {address.port} is in use by another program" in ended.stderr
    assert "`clients` of [nodes.n1] in cluster.toml" in ended.stderr


def assign_ports(folder: Path) -> list[int]:
    """Create a cluster, and return the ports that it was assigned."""
    make(folder, ["n1", "n2"], "store")
    return [
        address.port
        for node in settings.read(folder).nodes.values()
        for address in (node.peers, node.clients)
    ]


def test_clusters_get_distinct_ports(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """This holds for stopped clusters that are created concurrently. Deleting a cluster frees its ports."""
    monkeypatch.setattr(ports, "SPAN", 200)
    monkeypatch.setattr(ports.tempfile, "gettempdir", lambda: str(tmp_path))
    with ProcessPoolExecutor(3, get_context("fork")) as pool:
        assigned = [*pool.map(assign_ports, [tmp_path / f"{number}" for number in range(12)])]
    taken = [port for group in assigned for port in group]
    assert len({*taken}) == len(taken) == 48
    lent_from = (
        int(ports.EPHEMERAL_RANGE_FILE.read_text().split()[0])
        if ports.EPHEMERAL_RANGE_FILE.exists()
        else ports.EPHEMERAL_START
    )
    assert max(taken) < max(lent_from, ports.PORT_LIMIT)
    monkeypatch.setattr(ports, "port_range", lambda: range(min(taken), max(taken) + 1))
    monkeypatch.setattr(ports, "is_free", lambda port: port in assigned[0])
    with pytest.raises(ports.CallError, match="no 4 free ports"):
        assign_ports(tmp_path / "more")
    (tmp_path / "0" / "cluster.toml").unlink()
    assert sorted(assign_ports(tmp_path / "more")) == sorted(assigned[0])


@pytest.mark.parametrize(
    ("lent", "expected"),
    [
        ("32768 60999", (20_000, 30_000)),
        ("1024 65535", (20_000, 30_000)),
        ("10000 65535", (1024, 10_000)),
        ("49152 65535", (20_000, 30_000)),
    ],
)
def test_ports_are_below_the_ephemeral_range(
    lent: str, expected: tuple[int, int], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This applies if the system leaves enough room there."""
    (tmp_path / "range").write_text(lent.replace(" ", "\t"))
    monkeypatch.setattr(ports, "EPHEMERAL_RANGE_FILE", tmp_path / "range")
    assert (ports.port_range().start, ports.port_range().stop) == expected
