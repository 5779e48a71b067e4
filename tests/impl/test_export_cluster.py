"""A store of real processes is exported while it runs, and a new cluster continues from the export."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from click.testing import CliRunner

from checker.cli.app import group
from impl.cluster import local, settings
from impl.cluster.client import Client, Unanswered
from impl.cluster.creation import make
from impl.services.store.client import Session, StoreClient
from impl.services.store.export_client import fetch
from impl.services.store.export_file import read
from impl.services.store.export_lines import build_header, lines
from specs.store.machine import State
from specs.store.operations import Entry

NODES = ("n1", "n2", "n3")


def run(*arguments: str) -> tuple[int, str]:
    """Run a command, and return its exit code and output."""
    result = CliRunner().invoke(group, arguments, prog_name="quorate")
    return result.exit_code, result.stdout + result.stderr


def start(folder: Path, *names: str) -> None:
    """Start nodes."""
    local.start(folder, settings.read(folder), names or NODES)


@pytest.fixture
def folders(tmp_path: Path) -> Iterator[Path]:
    """A folder for clusters. Their nodes are stopped when the test ends."""
    yield tmp_path
    for file in tmp_path.glob("*/cluster.toml"):
        local.stop(file.parent, [*settings.read(file.parent).nodes])


def test_a_running_store_can_be_exported(folders: Path) -> None:
    """A single node is enough. A cluster that was created from an export can be exported again."""
    old, new, file = folders / "old", folders / "new", str(folders / "file")
    make(old, ["n1"], "store")
    start(old, "n1")
    with StoreClient(old) as client:
        revision = client.put("key", b"value").json()["revision"]
    expected = f"wrote {file}: 1 key, 1 session, up to revision {revision}\n"
    assert run("cluster", "export", "--cluster", str(old), file) == (0, expected)
    assert run("cluster", "init", "--cluster", str(new), "--from", file, "--nodes", "1")[0] == 0
    start(new, "n1")
    assert run("kv", "get", "key", "--cluster", str(new)) == (0, "value\n")
    assert run("cluster", "export", "--cluster", str(new), file)[0] == 2
    assert run("cluster", "export", "--cluster", str(new), file, "--force")[0] == 0
    assert read(file).state.entries["key"] == Entry(b"value", revision)


def test_a_new_cluster_continues_where_the_old_one_stopped(folders: Path) -> None:
    """Old clients keep working. A node that has lost its initial data does not start, and the others carry on."""
    old, new, file = folders / "old", folders / "new", str(folders / "file")
    make(old, NODES, "store")
    start(old)
    with StoreClient(old) as client:
        first = client.put("key", b"value").json()["revision"]
        client.add("counter", 5)
        token = client.acquire("lock", "ann", 600_000).json()["token"]
        (session,) = client._idle_sessions.get()
    for node in NODES:  # the followers have to redirect
        with Client(old) as anybody, (folders / node).open("wb") as out:
            anybody._order.sort(key=lambda url, node=node: url != anybody.urls[node])  # type: ignore[misc]
            assert fetch(anybody, out)["counts"] == {"entries": 1, "counters": 1, "locks": 1, "sessions": 1}
    code, output = run("cluster", "export", "--cluster", str(old), file)
    assert (code, output) == (
        0,
        f"wrote {file}: 1 key, 1 counter, 1 lock, 1 session, up to revision {token}\n",
    )
    local.stop(old, NODES)
    code, output = run("cluster", "export", "--cluster", str(old), file, "--from-folder", str(old), "--force")
    assert (code, "no acknowledged write is missing" in output) == (0, True)

    assert run("cluster", "init", "--cluster", str(new), "--from", file)[0] == 0
    for lost in (new / "n3").glob("node.db*"):
        lost.unlink()
    start(new, "n1", "n2")
    code, output = run("cluster", "start", "--cluster", str(new))
    assert (code, "acknowledged writes are lost" in " ".join(output.split())) == (2, True)
    with StoreClient(new) as client:
        client._idle_sessions.get().append(Session(session.id, session.serial - 1))
        assert client.acquire("lock", "ann", 600_000).json()["token"] == token  # the same request again
        later = client.put("key", b"new", revision=first).json()["revision"]
        assert later > token + (1 << 32)
        assert client.acquire("lock", "bob", 1).status_code == 409
        assert client.release("lock", token).json() == {"released": True}
        assert client.acquire("lock", "bob", 1).json()["token"] > later
        assert client.add("counter", 1).json()["value"] == 6


def test_an_export_without_a_majority_fails_with_advice(folders: Path) -> None:
    """No file is left behind."""
    make(folders / "old", NODES, "store")
    start(folders / "old", "n1")
    code, output = run("cluster", "export", "--cluster", str(folders / "old"), str(folders / "file"))
    assert (code, "--from-folder" in output, (folders / "file").exists()) == (3, True, False)
    code, output = run("cluster", "export", "--from-folder", str(folders / "old"), str(folders / "file"))
    assert (code, "is running" in output, (folders / "file").exists()) == (2, True, False)


@pytest.mark.parametrize("service", ["two-phase-bank", "failure-detector"])
def test_other_services_refuse_export_and_import_with_advice(service: str, tmp_path: Path) -> None:
    make(tmp_path / "old", NODES, service)
    code, output = run("cluster", "export", "--cluster", str(tmp_path / "old"), str(tmp_path / "file"))
    assert (code, "copy the whole folder of the cluster" in " ".join(output.split())) == (2, True)
    (tmp_path / "file").write_bytes(b"".join(lines(State(), build_header(State(), {}))))
    begin = ("cluster", "init", "--from", str(tmp_path / "file"), "--service", service)
    code, output = run(*begin, "--cluster", str(tmp_path / "new"))
    assert (code, "cannot be initialised from an export" in output, (tmp_path / "new").exists()) == (
        2,
        True,
        False,
    )


class Broken:
    """A fake client whose first few responses break off in the middle."""

    def __init__(self, times: int) -> None:
        self.times = times
        self.whole = b"".join(lines(State(), build_header(State(), {"cluster": "that"})))

    def persist(self, *_: Any, **__: Any) -> httpx.Response:
        """An answer."""
        self.times -= 1
        return httpx.Response(200, content=self._pieces())

    def _pieces(self) -> Iterator[bytes]:
        yield self.whole[:100]
        if self.times >= 0:
            raise httpx.ReadError("the connection has ended")
        yield self.whole[100:]

    def unanswered(self, why: str, *, done: bool | None) -> Unanswered:
        return Unanswered(why, done=done, runs="2 of 3 nodes run")


def test_an_export_fails_over_if_its_node_stops(tmp_path: Path) -> None:
    """The file then contains only the data from the node that finished."""
    with (tmp_path / "file").open("wb") as out:
        assert fetch(Broken(2), out)["cluster"] == "that"  # type: ignore[arg-type]
    assert read(str(tmp_path / "file")).state == State()
    with (tmp_path / "file").open("wb") as out, pytest.raises(Unanswered, match="stopped before it finished"):
        fetch(Broken(99), out)  # type: ignore[arg-type]
