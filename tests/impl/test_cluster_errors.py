"""Error messages for a cluster in trouble: missing files, wrong certificates, and nodes that do not answer."""

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from socketserver import BaseRequestHandler, TCPServer
from threading import Thread

import psutil
import pytest

from impl.cluster import local, settings
from impl.cluster.client import Unanswered
from impl.cluster.creation import LOCAL, make
from impl.cluster.files import PID
from impl.cluster.settings import NodeSettings
from impl.network.addresses import Address
from impl.services.store.client import StoreClient
from tests.impl.cluster_runs import run_unwrapped as run


@pytest.fixture(scope="module")
def alone(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A running cluster of one node."""
    folder = tmp_path_factory.mktemp("alone") / "cluster"
    make(folder, ["n1"], "causal-store")
    local.start(folder, settings.read(folder), ["n1"])
    yield folder
    local.stop(folder, ["n1"])


@pytest.mark.parametrize(
    ("file", "command"),
    [
        ("token", "kv get a"),
        ("token", "cluster status"),
        ("authority.pem", "kv get a"),
        ("authority.pem", "cluster start"),
        ("n1/node.pem", "cluster start"),
        ("n1/node.key", "cluster start"),
    ],
)
def test_a_missing_or_unreadable_file_is_reported(file: str, command: str, tmp_path: Path) -> None:
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "store")
    (folder / file).unlink()
    code, text = run(*command.split(), cluster=folder)
    assert (code, f"{file}` is missing" in text, "Restore the file" in text) == (2, True, True), text
    (folder / file).mkdir()
    code, text = run(*command.split(), cluster=folder)
    assert (code, f"{file}` cannot be read" in text) == (2, True), text


def test_a_foreground_node_logs_which_file_is_missing(tmp_path: Path) -> None:
    """The log is all that the operator of such a node can see."""
    make(tmp_path / "cluster", ["n1"], "store")
    (tmp_path / "cluster" / "n1" / "node.key").unlink()
    node = subprocess.run(local.command(tmp_path / "cluster", "n1"), capture_output=True, text=True)
    assert (node.returncode, "node.key` is missing" in node.stderr) == (2, True), node.stderr


def test_invalid_certificates_are_reported(tmp_path: Path) -> None:
    """They are checked before a node starts, and before a client sends a request."""
    make(tmp_path / "cluster", ["n1"], "store")
    (tmp_path / "cluster" / "n1" / "node.pem").write_text("nothing")
    code, text = run("cluster", "start", cluster=tmp_path / "cluster")
    assert (code, "are not a matching certificate and key" in text) == (2, True), text
    (tmp_path / "cluster" / "authority.pem").write_text("nothing")
    code, text = run("kv", "get", "a", cluster=tmp_path / "cluster")
    assert (code, "authority.pem` holds no certificate" in text) == (2, True), text


def test_a_token_or_authority_of_another_cluster_is_reported(alone: Path, tmp_path: Path) -> None:
    make(tmp_path / "other", ["n1"], "causal-store")
    copy = tmp_path / "copy"
    shutil.copytree(alone, copy)
    shutil.copy(tmp_path / "other" / "token", copy)
    code, text = run("kv", "get", "a", cluster=copy)
    assert (code, "do not accept the token" in text) == (2, True), text
    shutil.copy(tmp_path / "other" / "authority.pem", copy)
    with StoreClient(copy, patience_s=0.1) as store, pytest.raises(Unanswered) as unanswered:
        store.put("a", b"1")
    assert "certificate of n1 is not accepted with" in str(unanswered.value)
    assert unanswered.value.done is False
    assert "certificate" in run("cluster", "status", cluster=copy)[1]


def test_a_request_that_was_never_sent_is_reported_as_not_done(tmp_path: Path) -> None:
    """If no node is running, the request definitely failed."""
    make(tmp_path / "cluster", ["n1", "n2", "n3"], "store")
    with StoreClient(tmp_path / "cluster", patience_s=0.1) as store, pytest.raises(Unanswered) as unanswered:
        store.put("a", b"1")
    assert (unanswered.value.done, "0 of 3 nodes run" in str(unanswered.value)) == (False, True)


class Hangs(BaseRequestHandler):
    """Reads a request, and hangs up."""

    def handle(self) -> None:
        self.request.recv(1 << 16)


def test_without_a_session_nothing_is_sent(tmp_path: Path) -> None:
    """Whether the session was opened is unknown, but the write that needed it definitely did not happen."""
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "store")
    with TCPServer((LOCAL, 0), Hangs) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        node = NodeSettings(Address(LOCAL, 1), Address(LOCAL, server.server_address[1]))
        settings.write(folder, settings.Settings("store", {"n1": node}, tls=False))
        with StoreClient(folder, patience_s=0.1) as store:
            with pytest.raises(Unanswered) as opening:
                store.persist("POST", "/v1/sessions")
            with pytest.raises(Unanswered) as unanswered:
                store.put("a", b"1")
        server.shutdown()
    assert (opening.value.done, unanswered.value.done) == (None, False)


def test_stop_does_not_claim_to_have_stopped_a_node_that_was_not_running(tmp_path: Path) -> None:
    """The node may be running on another machine."""
    folder = tmp_path / "cluster"
    make(folder, ["n1", "n2"], "causal-store")
    try:
        local.start(folder, settings.read(folder), ["n1"])
        code, text = run("kv", "get", "a", "--node", "n2", cluster=folder)
        assert (code, "n2 does not answer" in text) == (3, True), text
        _, text = run("cluster", "stop", cluster=folder)
        assert ("n1: stopped" in text, "n2: not running on this machine" in text) == (True, True), text
    finally:
        local.stop(folder, ["n1"])


def test_a_node_exits_when_its_cluster_folder_is_deleted(tmp_path: Path) -> None:
    """Otherwise it would keep writing to deleted files."""
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "store")
    local.start(folder, settings.read(folder), ["n1"])
    node = psutil.Process(int((folder / "n1" / PID).read_text()))
    try:
        shutil.rmtree(folder)
        node.wait(20)
    finally:
        if node.is_running():
            node.kill()
