"""A project's module wins over the library's module of the same name, and the library keeps its own."""

import ast
import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from checker.library.imports import NESTED, PACKAGES, ROOT

COPY = "specs/transactions/two_phase_commit.py"
CORRECT = Path(ROOT, COPY).read_text()
BROKEN = CORRECT.replace("return all(rm in s.heard for", "return any(rm in s.heard for")
OURS = """
from quorate import Size, check, frozen
from specs.transactions.two_phase_commit import RM, TwoPhaseCommit

@frozen
class Ours(TwoPhaseCommit):
    rms: Size[RM] = 2
"""
COUNTER = """
from quorate import KeyValueStore, Model, Shared, always, frozen, process
{top}

class State(Shared):
    store: KeyValueStore

@frozen
class Counter(Model[State]):
    @process
    async def client(self, s: State) -> None:
        await s.store.incr("n")

    @always
    def small(self, s: State) -> bool:
        {inner}
        return s.store.data.get("n", 0) <= LIMIT
"""
SMALL = ("--no-larger-bounds", "--engine", "python", "--no-temporal")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: dict[str, str]) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def python(*arguments: str, code: int = 0) -> str:
    """Run Python, check its exit code, and return its output on one line."""
    result = subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=600)
    assert result.returncode == code, result.stdout + result.stderr
    return " ".join((result.stdout + result.stderr).split())


def quorate(*arguments: str, code: int = 0) -> str:
    """Run the command. Like the installed script, it does not have the current folder on its path."""
    return python("-P", "-m", "quorate", *arguments, code=code)


def commit() -> None:
    git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    for command in ("init -q", "add -A", "commit -qm state"):
        subprocess.run([*git, *command.split()], check=True)


@pytest.mark.parametrize("spec", ["specs/ours.py", "ours.py"])
def test_edited_copy_is_checked_in_spite_of_the_cache(spec: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QUORATE_CACHE", str(Path("cache").absolute()))
    monkeypatch.delenv("QUORATE_NO_CACHE", raising=False)
    write({spec: OURS})
    quorate("check", spec, *SMALL)
    assert "nothing has changed" in quorate("check", spec, *SMALL)
    write({COPY: BROKEN})
    assert "FAIL" in quorate("check", spec, *SMALL, code=1)


def test_cache_notices_a_new_module_that_a_property_imports(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QUORATE_CACHE", str(Path("cache").absolute()))
    monkeypatch.delenv("QUORATE_NO_CACHE", raising=False)
    inner = "from specs.locks import serialisation; LIMIT = 1 if serialisation.__doc__ else 0"
    write({"model.py": COUNTER.format(top="", inner=inner)})
    quorate("check", "model.py", *SMALL)
    write({"specs/locks/serialisation.py": ""})
    assert "FAIL" in quorate("check", "model.py", *SMALL, code=1)


def test_each_spec_of_a_run_gets_its_own_project() -> None:
    write({f"{name}/specs/ours.py": OURS for name in "abc"} | {f"b/{COPY}": BROKEN})
    specs = ["a/specs/ours.py", "b/specs/ours.py", "c/specs/ours.py", "two-phase-commit"]
    quorate("check", *specs, *SMALL, "--report", "json=report.json", code=1)
    results = json.loads(Path("report.json").read_text())["results"]
    assert [result["exit_code"] for result in results] == [0, 1, 0, 0]


@pytest.mark.parametrize(
    "file", ["specs/__init__.py", "specs/services.py", "specs/services/key_value_store.py", "impl/node.py"]
)
def test_spec_uses_its_own_module_and_a_library_service(file: str) -> None:
    module = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    top = f"from {module} import LIMIT\nfrom specs.services.table import Table"
    source = "from quorate import KeyValueStore, Node\nfrom .limits import LIMIT"
    write(
        {
            "specs/model.py": COUNTER.format(top=top, inner=""),
            file: source,
            str(Path(file).with_name("limits.py")): "LIMIT = 0",
        }
    )
    assert "FAIL: small" in quorate("check", "specs/model.py", *SMALL, code=1)


def test_project_may_use_every_name_of_the_library() -> None:
    files = [str(file.relative_to(ROOT)) for name in NESTED for file in Path(ROOT, name).rglob("*.py")]
    write(dict.fromkeys(files, "MINE = True"))
    modules = [file.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for file in files]
    script = f"""
import importlib, sys, quorate
from checker.library.discovery import library
[getattr(quorate, name) for name in (*quorate.__all__, "connect", "WriteAheadLog")]
assert library()[1] == []
assert sys.modules.keys().isdisjoint({NESTED})
assert all(importlib.import_module(name).MINE for name in {modules})
"""
    python("-c", script)


@pytest.mark.parametrize("package", NESTED)
def test_program_without_quorate_gets_its_namespace_package(package: str) -> None:
    write({f"{package}/{name}.py": f"print('{name}')" for name in ("util", "node", "store")})
    script = f"import {package}.util as _, {package}.node, {package}.store; print({package}.__file__)"
    assert python("-c", script) == "util node store None"
    assert python("-m", f"{package}.node") == "node"


def test_old_names_are_aliases_whatever_is_imported_first() -> None:
    script = """
import impl.node, specs.services.table, quorate.specs.services.table, pickle
assert impl.node.Node is quorate.Node
assert specs.services.table is quorate.specs.services.table
assert pickle.loads(b"cspecs.services.table\\nTable\\n.") is quorate.Table
"""
    python("-c", script)


@pytest.mark.parametrize("start", ["import pytest", "import quorate, pytest"])
def test_pytest_checks_the_copy_and_rewrites_assertions(start: str) -> None:
    test = """
import quorate, specs.services.table

def test_ours():
    assert specs.services.table.Table is quorate.Table
    assert check(Ours(), engine="python").exit_code == 0
"""
    write({COPY: BROKEN, "specs/__init__.py": "", "specs/test_ours.py": OURS + test})
    assert "assert 1 == 0" in python("-c", f"{start}; pytest.main(['-p', 'no:hypothesispytest'])")


@pytest.mark.parametrize(("command", "code"), [((), 1), (("-P", "-m", "quorate", "check"), 2)])
def test_copy_outside_the_import_path_is_an_error(command: tuple[str, ...], code: int) -> None:
    write({COPY: BROKEN, "models/ours.py": OURS})
    output = python(*command, "models/ours.py", code=code).replace(" ", "")
    assert str(Path(COPY).absolute()) in output
    assert str(Path(ROOT, COPY)) in output
    assert "PYTHONPATH" in output


def test_a_file_that_imports_its_namesake_gets_the_library_name_in_the_error() -> None:
    write({COPY: OURS})
    assert "`quorate.specs.transactions.two_phase_commit`" in quorate("check", COPY, code=2)
    write({COPY: OURS.replace("from specs", "from quorate.specs")})
    quorate("check", COPY, *SMALL)


@pytest.mark.parametrize(
    ("file", "statement"),
    [
        ("api.py", "from checker.api import check"),
        ("report.py", "from checker import report"),
    ],
)
def test_clash_in_checker_is_an_error_only_if_imported(file: str, statement: str) -> None:
    write(
        {
            f"checker/{file}": "check = 1",
            "clash.py": statement + OURS,
            "ours.py": OURS.replace("from quorate import Size, check,", "from checker.lang import Size,"),
        }
    )
    assert "is the name of two files" in quorate("check", "clash.py", code=2)
    quorate("show", "ours.py")


def test_quorate_never_runs_a_module_of_the_projects_checker() -> None:
    write({"checker/__init__.py": "", "checker/api.py": "check = 1"})
    assert "is the name of two files" in python("-c", "import checker.api; from quorate import check", code=1)


@pytest.mark.parametrize(
    "before",
    [{}, {COPY: CORRECT, "specs/__init__.py": ""}],
    ids=["added", "edited"],
)
def test_diff_sees_a_change_of_the_copy(before: dict[str, str]) -> None:
    write({"specs/ours.py": OURS, **before})
    commit()
    write({COPY: BROKEN})
    output = quorate("diff", "HEAD", code=1)
    assert "specs/ours.py" in output
    assert "commit_validity" in output


def test_workers_and_nodes_run_the_projects_module() -> None:
    auction = Path(ROOT, "tests/released/3cd727d6/auction.py").read_text()
    write(
        {
            "impl/node.py": auction.replace("Local(0)", "Local(1)"),
            "specs/store.py": "from impl.node import Auction\nfrom quorate import frozen\n@frozen\nclass Ours(Auction): ...",
        }
    )
    quorate("cluster", "simulate", "specs/store.py", "--runs", "2", "--jobs", "1", "--seconds", "1")
    quorate("cluster", "init", "--nodes", "1", "--service", "specs/store.py")
    Path("impl/node.py").unlink()  # the cluster's folder has a copy
    try:
        quorate("cluster", "start")
        assert "best = 1" in quorate("cluster", "state")
    finally:
        quorate("cluster", "stop")


def test_source_keeps_the_rules_of_the_import_hook() -> None:
    """`import specs.x` would find a user's module, and the library's packages are loaded under two names."""
    for package in PACKAGES:
        for file in Path(ROOT, package).rglob("*.py"):
            text = file.read_text()
            assert not re.search(r"^ *import (specs|impl)\b", text, re.MULTILINE), file
            if package in NESTED and file.name == "__init__.py" and file.parent != Path(ROOT, package):
                assert all(isinstance(node, ast.Expr | ast.ImportFrom) for node in ast.parse(text).body), file


def test_wheel_keeps_the_file_that_installs_the_hook() -> None:
    """Hatch leaves a file out of its package if `force-include` puts it elsewhere."""
    settings = tomllib.loads(Path(ROOT, "pyproject.toml").read_text())
    assert "checker/quorate.py" not in settings["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]
