"""Nodes under systemd and in containers: the files are valid, and their commands run."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from impl.cluster.creation import make
from impl.cluster.deployment import CONTAINERFILE

ROOT = Path(__file__).parents[2]


def run(*arguments: str, cluster: Path) -> tuple[int, str]:
    """A command: its exit code, and what it prints."""
    done = CliRunner().invoke(group, [*arguments, "--cluster", str(cluster)], prog_name="quorate")
    return done.exit_code, done.stdout + done.stderr


@pytest.mark.external
@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="there is no systemd here")
def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    """Also if the folder has a name with letters that mean something to systemd."""
    make(tmp_path / "a $5 100% cluster", ["n1"], "store")
    code, unit = run("cluster", "unit", "n1", cluster=tmp_path / "a $5 100% cluster")
    assert code == 0
    (tmp_path / "quorate-n1.service").write_text(unit)
    verify = ["systemd-analyze", "verify", "--man=no", str(tmp_path / "quorate-n1.service")]
    done = subprocess.run(verify, capture_output=True, text=True)
    assert (done.returncode, [line for line in done.stderr.splitlines() if "quorate" in line]) == (0, [])


def told(systemd: socket.socket, node: subprocess.Popen[str]) -> str:
    """The next thing that a node tells systemd.  One that has ended says nothing more."""
    systemd.settimeout(1)
    while True:
        try:
            return systemd.recv(100).decode()
        except TimeoutError:
            assert node.poll() is None, node.communicate()


def test_the_command_of_the_unit_runs_the_node(tmp_path: Path) -> None:
    """It tells systemd when it serves, that it is alive, and that it stops; and ends with 0."""
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "causal-store")
    _, unit = run("cluster", "unit", "n1", cluster=folder)
    settings = dict(line.split("=", 1) for line in unit.splitlines() if "=" in line)
    assert settings["Type"] == "notify"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(tmp_path / "notify"))
        environment = {**os.environ, "NOTIFY_SOCKET": str(tmp_path / "notify"), "PYTHONPATH": str(ROOT)}
        command = shlex.split(settings["ExecStart"])
        with subprocess.Popen(command, env=environment, cwd="/", stderr=subprocess.PIPE, text=True) as node:
            heard = {""}
            while not {"READY=1", "WATCHDOG=1"} <= heard:
                heard.add(told(systemd, node))
            assert run("cluster", "health", cluster=folder) == (0, "n1: ok\n")
            node.send_signal(signal.SIGTERM)
            while "STOPPING=1" not in heard:
                heard.add(told(systemd, node))
            _, log = node.communicate()
    assert node.returncode == 0
    assert [json.loads(line)["event"] for line in log.splitlines()][-1] == "stops"
    assert run("cluster", "health", cluster=folder)[0] == 1
    assert run("cluster", "health", "--live", "n1", cluster=folder) == (1, "n1: does not answer\n")


def test_the_image_has_all_files_that_quorate_needs() -> None:
    """Those from which a wheel is made; and its commands exist."""
    copied = [name for line in re.findall(r"^COPY (.*) \S+$", CONTAINERFILE, re.M) for name in line.split()]
    assert all((ROOT / name).exists() for name in copied)
    assert {"checker", "specs", "impl", "pyproject.toml", "README.md", "LICENSE"} == {*copied}
    for line in re.findall(r"(?:CMD|ENTRYPOINT) (\[.*\])", CONTAINERFILE):
        command = json.loads(line)[1:]
        assert CliRunner().invoke(group, [*command, "--help"]).exit_code == 0
