"""A module beside a spec wins over an installed one, or the clash is an error; and a result says which was checked."""

import itertools
import json
import os
import sys
from importlib import import_module
from types import ModuleType

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.library.discovery import load_file
from checker.library.separation import remove_modules, rename_module
from tests.library.test_name_clashes import write

SPEC = """
from quorate import Model, Shared, always, frozen, process
{top}

class State(Shared):
    n: int = 0

@frozen
class Spec(Model[State]):
    @process
    async def main(self, s: State) -> None:
        {inner}
        s.n = N

    @always
    def small(self, s: State) -> bool:
        return s.n < 2
"""
IMPORT = "from vendored import N"
EAGER = SPEC.format(top=IMPORT, inner="")


def install(folder, version):
    write(
        {
            f"{folder}/vendored/__init__.py": "from .core import N",
            f"{folder}/vendored/core.py": f"N = {version}",
        }
    )
    write({f"{folder}/py_vendored-{version}.0.dist-info/RECORD": "vendored/__init__.py,,\n"})


def describe(folder, version):
    return {"name": "vendored", "path": os.path.abspath(f"{folder}/vendored"), "version": f"{version}.0"}


def run(command):
    return CliRunner().invoke(group, command.split())


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    install("site-packages", 1)
    install("new", 2)
    write({"new/spec.py": EAGER, "old/spec.py": EAGER, "new/relay.py": IMPORT})
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    yield
    remove_modules(["vendored", "vendored.core", "relay"])


@pytest.mark.parametrize(
    ("command", "top", "inner"),
    [
        *((command, IMPORT, "") for command in ("check", "simulate", "prove", "check --engine asyncio")),
        ("check", "", IMPORT),
        ("check", "", "from relay import N"),
        ("check", "import importlib", "N = importlib.import_module('vendored').N"),
    ],
)
def test_a_neighbour_wins_and_is_recorded(command, top, inner):
    write({"new/spec.py": SPEC.format(top=top, inner=inner)})
    result = run(f"{command} new/spec.py --format json")
    assert result.exit_code == 1, result.output
    assert describe("new", 2) in json.loads(result.stdout)["packages"]


@pytest.mark.parametrize("folder", ["old", "site-packages"])
def test_each_version_of_a_diff_has_its_own_package(folder):
    install(folder, 1)
    result = run("diff old/spec.py new/spec.py --format json")
    assert result.exit_code == 1, result.output
    assert json.loads(result.stdout)["packages"] == {
        "old": [describe(folder, 1)],
        "new": [describe("new", 2)],
    }


def test_workers_import_the_neighbour():
    write({"new/spec.py": SPEC.format(top=f"{IMPORT}; assert N == 2; N = 1", inner="s.n = 0")})
    assert "2 mutants" in run("mutate new/spec.py --jobs 2").stdout


@pytest.mark.parametrize("code", ["import statistics", "from statistics import N", "def f():\n import relay"])
def test_a_hidden_standard_name_is_an_error(code):
    write({"new/statistics.py": "N = 2", "new/relay.py": "import statistics", "new/spec.py": code})
    path, result = list(sys.path), run("check new/spec.py")
    assert "spec/shadowed-module" in result.stderr
    assert import_module("statistics").__file__ in result.stderr
    assert sys.path == path


def test_a_loaded_package_is_an_error_unless_it_is_the_same(tmp_path):
    import_module("vendored")
    assert "spec/shadowed-module" in run("check new/spec.py").stderr
    install("old", 1)
    assert load_file(tmp_path / "old/spec.py").N == 1


def test_a_clash_that_is_not_imported_is_harmless(tmp_path):
    write({"new/random.py": "raise SystemExit", "new/click.py": "raise SystemExit"})
    assert load_file(tmp_path / "new/spec.py").N == 2


def test_a_spec_may_have_the_name_of_the_package_that_it_checks(tmp_path):
    write({"old/vendored.py": IMPORT})
    assert load_file(tmp_path / "old/vendored.py").N == 1


def test_a_spec_does_not_get_the_neighbour_of_an_earlier_one(tmp_path):
    assert [load_file(tmp_path / folder / "spec.py").N for folder in ("new", "old")] == [2, 1]


def test_a_folder_that_the_spec_puts_first_wins(tmp_path):
    install("first", 3)
    write({"new/spec.py": f"import sys; sys.path.insert(0, {str(tmp_path / 'first')!r}); {IMPORT}"})
    assert load_file(tmp_path / "new/spec.py").N == 3


def test_a_module_with_an_immutable_class_can_be_renamed(monkeypatch):
    extension = ModuleType("itertools")
    extension.chain = itertools.chain
    monkeypatch.setitem(sys.modules, "renamed", None)
    rename_module(extension, "renamed", [])
    assert sys.modules["renamed"] is extension
