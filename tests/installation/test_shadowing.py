"""Quorate and the processes that it starts work in a project whose files have the names of other modules."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from checker.engine.native.remedies import ZIG_COMMAND
from checker.installation.processes import module_command, parse_module_command
from checker.proofs.solvers.recheck import recheck
from impl.cluster import local, settings
from impl.cluster.creation import make
from impl.cluster.files import PID

ROOT = Path(__file__).parents[2]
OURS = ("impl.py", "specs/__init__.py", "checker/__init__.py")
OTHERS = ("secrets.py", "random.py", "signal.py", "socket.py", "click.py", "attrs.py", "z3.py", "ziglang.py")


def plant(folder: Path, names: tuple[str, ...]) -> None:
    for name in names:
        (folder / name).parent.mkdir(exist_ok=True, parents=True)
        (folder / name).write_text(f"raise SystemExit('imported the project file {name}')\n")


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The current folder, full of modules that end the process that imports them."""
    plant(tmp_path / "project", OURS + OTHERS)
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setattr(sys, "path", [entry for entry in sys.path if entry not in ("", ".")])
    return tmp_path / "project"


def test_a_node_starts_and_stops(project: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    plant(tmp_path / "on-path", OURS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "on-path"))
    folder = project / "cluster"
    make(folder, ["n1"], "store")
    try:
        local.start(folder, settings.read(folder), ["n1"], tied=True)
        assert local.listens(folder, "n1")
    finally:
        local.stop(folder, ["n1"])
    assert local.running(folder, "n1") is None


def test_a_node_started_with_dash_m_is_recognised(tmp_path: Path) -> None:
    """Released versions and their systemd units start nodes like this."""
    (tmp_path / "impl.py").write_text("print(flush=True); input()")
    folder = tmp_path / "cluster"
    make(folder, ["n1"], "store")
    command = [sys.executable, "-m", "impl", str(folder), "n1"]
    with subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as node:
        assert node.stdout is not None
        node.stdout.readline()
        (folder / "n1" / PID).write_text(str(node.pid))
        assert local.running(folder, "n1") == node.pid
        local.stop(folder, ["n1"])
        assert local.running(folder, "n1") is None


def test_other_programs_are_not_mistaken_for_quorate() -> None:
    assert parse_module_command(module_command("impl", "a", "n1")) == ["impl", "a", "n1"]
    assert not parse_module_command(["python", "-P", "other.py", "impl", "a", "n1"])
    assert not parse_module_command([])


def test_the_second_solver_runs(project: Path) -> None:
    (project / "query.smt2").write_text("(set-logic ALL) (assert false) (check-sat)")
    assert recheck(Path("query.smt2"), "z3").status == "unsat"


def test_the_compiler_from_pypi_runs(project: Path) -> None:
    result = subprocess.run([*ZIG_COMMAND, "--version"], capture_output=True, text=True)
    assert "clang" in result.stdout, result.stderr


@pytest.mark.parametrize("entry", ["script", "module"])
def test_the_command_and_its_worker_processes_run(project: Path, entry: str) -> None:
    script = [str(Path(sys.executable).with_name("quorate"))]
    command = script if entry == "script" else [sys.executable, "-m", "quorate"]
    arguments = ["cluster", "simulate", "heartbeat-nodes", "--runs", "2", "--jobs", "1", "--seconds", "1"]
    result = subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=300)
    assert (result.returncode, result.stderr) == (0, "")


def test_dash_m_checker_prefers_installed_modules(tmp_path: Path) -> None:
    plant(tmp_path, ("click.py", "attrs.py", "secrets.py"))
    command = [sys.executable, "-m", "checker", "show", "consensus"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (0, "")


def test_the_launcher_runs_its_own_copy(project: Path, tmp_path: Path) -> None:
    """A checkout that is not installed wins over the installed Quorate."""
    copy = tmp_path / "checkout"
    imported = (
        "frontend/__init__.py",
        "frontend/display/__init__.py",
        "frontend/display/notebook.py",
        "library/__init__.py",
        "library/imports.py",
    )
    for name in ("__init__.py", "installation/launcher.py", *imported):
        (copy / "checker" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / "checker" / name, copy / "checker" / name)
    (copy / "impl").mkdir()
    (copy / "impl" / "__init__.py").touch()
    (copy / "impl" / "__main__.py").write_text("import sys; print('the copy', *sys.argv[1:])")
    command = [
        word.replace(f"{ROOT}{os.sep}checker", str(copy / "checker")) for word in module_command("impl", "n1")
    ]
    assert subprocess.run(command, capture_output=True, text=True).stdout == "the copy n1\n"
