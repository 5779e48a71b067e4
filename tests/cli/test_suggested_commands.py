"""The commands that reports suggest work when they are pasted, also if a path is long or has spaces."""

import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from checker.tools import parallel_map

FOLDER = "the specs of a project, in a folder whose name does not fit on a line of the report"
SPEC = f"{FOLDER}/counter.py"

NODES = """
from quorate import frozen
from specs.availability.heartbeat_node import HeartbeatNode

@frozen
class Crashing(HeartbeatNode):
    def timeout(self, me, node, timer):
        raise ValueError("boom")
"""


@pytest.fixture(autouse=True)
def project(specs, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path(FOLDER).mkdir()
    shutil.copy(specs / "counter.py", SPEC)


def find_command(label, result):
    """Return the arguments that a shell would pass for the rest of the line with this label."""
    match = re.search(rf"^{label}: quorate (.*)", result.stdout, re.MULTILINE)
    assert match, result.output
    return shlex.split(match[1])


@pytest.mark.parametrize("command", ["matrix", "assumptions"])
def test_the_command_below_a_table_finds_the_counterexample(quorate, command):
    table = quorate(command, SPEC, "-c", "jump = 5", "--engine", "python")
    check = quorate(*find_command("a counterexample", table), "--engine", "python")
    assert (check.exit_code, "FAIL: stays_below" in check.stdout) == (1, True), check.output


def test_a_suspended_search_is_resumed(quorate):
    suspended = quorate("check", "two-phase-commit", "--disk", f"{FOLDER}/states", "--max-depth", 3)
    resumed = quorate(*find_command("to resume", suspended))
    assert resumed.exit_code == 0, resumed.output


def test_a_failed_simulation_is_repeated(quorate, monkeypatch):
    # Starting worker processes would take most of the time.
    monkeypatch.setattr(
        parallel_map, "side_by_side", lambda run, tasks, _: (run(task, bool) for task in tasks)
    )
    Path(FOLDER, "crashing.py").write_text(NODES)
    options = ("--runs", 1, "--seconds", "1.2345678", "--drift", "0.12345678", "--fifo", "--crashes", 0)
    first = quorate("cluster", "simulate", f"{FOLDER}/crashing.py", *options)
    command = find_command("to repeat the run", first)
    assert {"1.2345678", "0.12345678"} <= set(command)
    assert quorate(*command).stdout == first.stdout


@pytest.mark.parametrize(
    ("new", "expected"), [(SPEC, "explore"), (f"HEAD:{SPEC}", "diff")], ids=["file", "revision"]
)
def test_the_command_after_a_comparison_loads_the_new_version(quorate, new, expected):
    shutil.copy(SPEC, "old.py")
    Path(SPEC).write_text(Path(SPEC).read_text().replace("count=self.jump)", "count=self.jump - 1)"))
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for arguments in (["init"], ["add", "."], ["commit", "--message", "Jump less far"]):
        subprocess.run([*git, *arguments], check=True, capture_output=True)
    command = find_command("Next", quorate("diff", "old.py", new))
    assert command[0] == expected
    if expected == "explore":  # it would serve until it is interrupted
        run = quorate(*command, "--property", "reaches_limit", "--save", "page.html")
    else:
        run = quorate(*command)
    assert run.exit_code == (0 if expected == "explore" else 3), run.output
