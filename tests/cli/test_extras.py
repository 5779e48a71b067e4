"""Optional dependencies: a command that needs a missing package names it, and other commands still work."""

import subprocess
import sys
from pathlib import Path

import pytest

from checker.cli.extras import explain_missing_package

HIDDEN = """
import sys
from importlib.abc import MetaPathFinder
from checker.installation.requirements import REQUIREMENTS

hidden = {module for group, modules in REQUIREMENTS.items() if group != "core" for module in modules}

class Nothing(MetaPathFinder):
    def find_spec(self, name, path=None, target=None):
        if name.partition(".")[0] in hidden:
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)

sys.meta_path.insert(0, Nothing())
from click.testing import CliRunner
from checker.cli.app import group
import uvicorn

uvicorn.Server.run = lambda server, sockets: (server.config.load(), sockets[0].close())

for line in sys.stdin:
    done = CliRunner().invoke(group, line.split(), prog_name="quorate")
    print(done.exit_code, REQUIREMENTS["cluster"]["httpx"] in done.stderr, line.strip())
"""

NEED_CLUSTER = """cluster init
cluster start
cluster stop
cluster status
cluster leader
cluster add n4
cluster remove n4
kv get a
kv list
counter add visits 1
lock release printer 1
transfer ann@n1 bob@n2 30
cluster simulate --runs 1
cluster torture --seconds 1"""

NEED_NOTHING = """--help
cluster --help
kv --help
cluster simulate --help
list
show voting
check transaction-commit --brief
explore --no-open --port 0
compile consensus --show ir
history --help"""


def test_commands_without_their_packages(tmp_path: Path) -> None:
    """Such a command exits with 2 and says how to install the package. Commands that need no extra still run."""
    text = f"{NEED_CLUSTER}\n{NEED_NOTHING}"
    result = subprocess.run(
        [sys.executable, "-c", HIDDEN],
        input=text,
        capture_output=True,
        text=True,
        cwd=tmp_path,
        env={"PYTHONPATH": str(Path(__file__).parents[2]), "HOME": str(tmp_path)},
    )
    expected = [f"2 True {line}" for line in NEED_CLUSTER.splitlines()]
    expected += [f"0 False {line}" for line in NEED_NOTHING.splitlines()]
    assert (result.stdout.splitlines(), result.stderr) == (expected, "")


def test_a_missing_posix_module_on_windows_suggests_wsl(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", "win32")
    message = explain_missing_package(ModuleNotFoundError("No module named 'fcntl'", name="fcntl"))
    assert message is not None
    assert "WSL" in message.problem.instead


def test_a_missing_module_of_quorate_itself_gets_no_install_advice() -> None:
    """Only a package that can be installed is the user's problem."""
    assert (
        explain_missing_package(ModuleNotFoundError("No module named 'checker.gone'", name="checker.gone"))
        is None
    )
    assert explain_missing_package(ValueError("something else")) is None
