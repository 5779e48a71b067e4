"""Every wait for a process ends, and a zombie counts as exited."""

import os
import subprocess
import sys
import time
from contextlib import suppress

import psutil
import pytest

from checker.engine.asyncio.blocking.forks import Template
from checker.engine.native.compiler import Job
from checker.lang.errors import CallError, SpecError
from impl.cluster import local
from impl.cluster.exits import has_exited, wait_for_exit

# It starts a child, and never waits for it.
NEGLECTFUL_PARENT = "import subprocess as s; p = s.Popen(['sleep', '600']); print(p.pid, flush=True); input()"


@pytest.fixture
def grandchild():
    command = [sys.executable, "-c", NEGLECTFUL_PARENT]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        process = psutil.Process(int(parent.stdout.readline()))
        yield process
        with suppress(psutil.NoSuchProcess):
            process.kill()
        parent.kill()


def test_a_zombie_has_exited(grandchild):
    assert not has_exited(grandchild.pid)
    assert wait_for_exit([grandchild], 0.03) == [grandchild]
    grandchild.kill()
    assert wait_for_exit([grandchild], 60) == []
    assert grandchild.status() == psutil.STATUS_ZOMBIE


@pytest.mark.parametrize("command", ["stop", "kill"])
def test_a_node_that_is_never_reaped_stops(command, grandchild, tmp_path, monkeypatch):
    (tmp_path / "cluster.toml").touch()
    monkeypatch.setattr(local, "running", lambda *_: None if has_exited(grandchild) else grandchild.pid)
    local.stop(tmp_path, ["n1"]) if command == "stop" else local.kill(tmp_path, "n1")
    assert grandchild.status() == psutil.STATUS_ZOMBIE


def test_a_node_that_survives_sigkill_is_an_error(grandchild, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(local, "running", lambda *_: grandchild.pid)
        patch.setattr(local, "KILL_TIMEOUT_S", 0.01)
        patch.setattr(psutil.Process, "kill", lambda _: None)
        with pytest.raises(CallError, match=r"`n1` .* still runs"):
            local.kill(tmp_path, "n1")


def test_a_compiler_whose_server_keeps_its_pipe_has_finished(tmp_path):
    script = "sleep 600 & echo $! > $0; echo slow >&2"
    job = Job(["sh", "-c", script, str(tmp_path / "out")], tmp_path / "out")
    try:
        assert job.wait(lambda: None)
        assert job.errors == "slow\n"
    finally:
        os.kill(int((tmp_path / "out").read_text()), 9)


def test_a_template_that_hangs_while_it_prepares_is_ended():
    template = Template(object, lambda: time.sleep(3600), print)
    channel = template.spawn()
    with pytest.raises(SpecError, match="has not called a service"):
        template.receive(channel, lambda: None, seconds=0)
