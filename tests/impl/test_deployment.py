"""Nodes under systemd and in containers: the files are valid, and their commands run."""

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import sysconfig
import time
from pathlib import Path

import psutil
import pytest
from click.testing import CliRunner

from checker.cli.app import group
from impl.cluster import local
from impl.cluster.creation import make
from tests.impl.cluster_runs import run

ROOT = Path(__file__).parents[2]


@pytest.mark.external
@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="there is no systemd here")
def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    """The folder's name contains characters that are special to systemd."""
    make(tmp_path / "a $5 100% cluster", ["n1"], "store")
    code, unit = run("cluster", "unit", "n1", cluster=tmp_path / "a $5 100% cluster")
    assert code == 0
    (tmp_path / "quorate-n1.service").write_text(unit)
    verify = ["systemd-analyze", "verify", "--man=no", str(tmp_path / "quorate-n1.service")]
    result = subprocess.run(verify, capture_output=True, text=True)
    assert (result.returncode, [line for line in result.stderr.splitlines() if "quorate" in line]) == (0, [])


def next_notification(systemd: socket.socket, node: subprocess.Popen[str]) -> str:
    """Return the node's next notification to systemd. Fail if the node has exited."""
    systemd.settimeout(1)
    while True:
        try:
            return systemd.recv(100).decode()
        except TimeoutError:
            assert node.poll() is None, node.communicate()


def test_the_command_of_the_unit_runs_the_node(tmp_path: Path) -> None:
    """The node sends READY, WATCHDOG and STOPPING to systemd, and exits with 0."""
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
            notifications = {""}
            while not {"READY=1", "WATCHDOG=1"} <= notifications:
                notifications.add(next_notification(systemd, node))
            assert run("cluster", "health", cluster=folder) == (0, "n1: ok\n")
            node.send_signal(signal.SIGTERM)
            while "STOPPING=1" not in notifications:
                notifications.add(next_notification(systemd, node))
            _, log = node.communicate()
    assert node.returncode == 0
    assert [json.loads(line)["event"] for line in log.splitlines()][-1] == "stops"
    assert run("cluster", "health", cluster=folder)[0] == 1
    assert run("cluster", "health", "--live", "n1", cluster=folder) == (1, "n1: does not answer\n")


def read_instructions(keyword: str) -> list[str]:
    """Return the arguments of one kind of instruction, in the Containerfile that the command prints."""
    text = CliRunner().invoke(group, ["cluster", "containerfile"]).stdout
    return re.findall(rf"^(?:HEALTHCHECK .* )?{keyword} (.*)$", text, re.MULTILINE)


@pytest.mark.external
def test_the_image_builds_and_runs_a_node(tmp_path: Path) -> None:
    """Follow the Containerfile with a folder as the image. Only the dependencies come from this environment."""
    image = tmp_path / "image"
    *copies, installed = map(str.split, read_instructions("COPY"))
    for *sources, target in copies:
        for source in sources:
            if (ROOT / source).is_dir():
                shutil.copytree(
                    ROOT / source, f"{image}{target}", ignore=shutil.ignore_patterns("__pycache__")
                )
            else:
                os.makedirs(f"{image}{target}", exist_ok=True)
                shutil.copy(ROOT / source, f"{image}{target}")
    (install,) = read_instructions("RUN")
    pip, *arguments = shlex.split(re.sub(r"/(quorate|installed)", rf"{image}\g<0>", install))
    packages = image / "installed" / Path(sysconfig.get_path("purelib")).relative_to(sys.prefix)
    assert installed == ["--from=build", "/installed", "/usr/local"]
    subprocess.run(
        [sys.executable, "-m", pip, *arguments, "--no-deps", "--no-compile", "--ignore-installed"], check=True
    )
    shutil.rmtree(image / "quorate")
    # -S skips the `.pth` file through which this checkout is installed.
    quorate = [sys.executable, "-S", str(image / "installed/bin/quorate")]
    variables = dict(line.replace("=", f"={image}").split("=") for line in read_instructions("ENV"))
    environment = os.environ | variables | {"PYTHONPATH": f"{packages}:{sysconfig.get_path('purelib')}"}
    make(Path(variables["QUORATE_CLUSTER"]), ["n1"], "store")

    def call(*arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*quorate, *arguments], env=environment, cwd=image, capture_output=True, text=True
        )

    (entry_point,), (health,) = (map(json.loads, read_instructions(name)) for name in ("ENTRYPOINT", "CMD"))
    with subprocess.Popen([*quorate, *entry_point[1:], "n1"], env=environment, cwd=image) as node:
        try:
            while not local.listens(
                Path(variables["QUORATE_CLUSTER"]), "n1"
            ):  # a health check costs a process
                assert node.poll() is None
                time.sleep(0.05)
            while call(*health[1:]).returncode != 0:
                assert node.poll() is None
            assert str(packages) in " ".join(psutil.Process(node.pid).cmdline())
            assert call("kv", "put", "greeting", "hello").returncode == 0
            assert call("kv", "get", "greeting").stdout == "hello\n"
        finally:
            node.send_signal(signal.Signals[read_instructions("STOPSIGNAL")[0]])
    assert node.returncode == 0
