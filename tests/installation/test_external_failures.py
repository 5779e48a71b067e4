"""A failure outside Quorate is reported with its cause, and never read as an empty answer."""

import json
import shutil
import subprocess
from types import SimpleNamespace

import pytest
import redis
import uvicorn

from checker.engine.servers.redis.client import require_known_client
from checker.lang.errors import CallError, SpecError
from checker.library.discovery import load_file
from checker.tools.diff.git_files import changed_files, working_files
from checker.tools.mutate.changed_lines import changed_lines
from impl.cluster.client import Client
from impl.cluster.creation import make
from impl.cluster.files import PID
from impl.cluster.log_file import DISK_FAILS
from impl.http.server import _create_uvicorn_state


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("name", ["spec.py", "wide_helper.py"])
def test_a_file_in_a_wide_encoding_is_named(name, encoding, tmp_path):
    (tmp_path / "spec.py").write_text("import wide_helper")
    (tmp_path / name).write_text("LIMIT = 2", encoding)
    with pytest.raises(SpecError, match=f"{name}` is saved as {encoding[:6].upper()}"):
        load_file(tmp_path / "spec.py")


@pytest.mark.parametrize(
    ("log", "free", "cause"),
    [
        (
            json.dumps({"event": DISK_FAILS, "why": "the disk is full"}),
            1 << 30,
            "n1 has stopped: the disk is full",
        ),
        ('{"event": "the di', 4096, "n1 has stopped: the disk is full"),
        (json.dumps({"event": "cannot connect", "level": "error", "why": "refused"}), 1 << 30, None),
    ],
    ids=["logged", "no room for the log", "killed"],
)
def test_a_client_says_why_a_node_has_stopped(log, free, cause, tmp_path, monkeypatch):
    make(tmp_path / "cluster", ["n1"], "store")
    (tmp_path / "cluster/n1/log.jsonl").write_text(log)
    (tmp_path / "cluster/n1" / PID).write_text("0")
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free))
    with Client(tmp_path / "cluster") as client:
        message = client.describe_reachability()
    assert cause in message if cause else "has stopped" not in message


@pytest.fixture
def repository(tmp_path):
    (tmp_path / "spec.py").write_text("x = 1\n")
    for command in ("init -q", "add .", "-c user.name=a -c user.email=a@b commit -qm first"):
        subprocess.run(["git", *command.split()], cwd=tmp_path, check=True)
    (tmp_path / "spec.py").write_text("x = 2\n")
    return tmp_path


def test_a_failure_of_git_does_not_mean_that_nothing_has_changed(repository):
    (repository / ".git/index").write_text("damaged" * 20)
    with pytest.raises(CallError, match="git ls-files"):
        working_files(repository)
    with pytest.raises(CallError, match="git diff"):
        changed_files(repository, "HEAD")


def test_a_file_that_git_treats_as_binary_has_changed_lines(repository):
    (repository / ".gitattributes").write_text("*.py -diff")
    assert list(changed_lines([str(repository / "spec.py")], "HEAD").values()) == [{1}]


def test_an_unknown_uvicorn_is_refused():
    config = uvicorn.Config(print, log_config=None)
    config.http_protocol_class = lambda config, shared_state: None
    with pytest.raises(CallError, match=r"uvicorn .* does not know"):
        _create_uvicorn_state(config)


def test_an_unknown_redis_py_is_refused(monkeypatch):
    require_known_client()
    connection = redis.Connection()
    del connection._connect_callbacks
    monkeypatch.setattr(redis, "Connection", lambda: connection)
    with pytest.raises(CallError, match="lack `_connect_callbacks`"):
        require_known_client()
