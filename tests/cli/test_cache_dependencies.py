"""The verdict cache answers for an unchanged spec, and never after anything that the spec reads has changed."""

import hashlib
import importlib
import os
import pickle
import py_compile
import sys
import textwrap
from pathlib import Path

import pytest

from tests.library.scenarios import HEADER, READS_FILES, SCENARIOS, link, model, spec, write

HIT, PASS, VIOLATED, REFUSED = (True, 0), (False, 0), (False, 1), (False, 2)


@pytest.fixture
def check(tmp_path, monkeypatch, quorate):
    """Run `quorate check` in an empty project. Return whether the last result was cached, and the exit code."""
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path / "cache"))
    monkeypatch.delenv("QUORATE_NO_CACHE", raising=False)
    monkeypatch.setattr("checker.cli.verdict_cache._own_code", list)  # hashing it would dominate these tests
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")

    def run(*arguments: str) -> tuple[bool, int]:
        importlib.invalidate_caches()  # as in a new process
        result = quorate("check", *(arguments or ["s.py"]))
        return "from the cache" in result.stdout, result.exit_code

    return run


@pytest.mark.parametrize("lazy", [False, True], ids=["load", "action"])
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_changed_input_is_checked_again(check, monkeypatch, name, lazy):
    scenario = SCENARIOS[name]
    monkeypatch.setattr(sys, "path", [*map(os.path.abspath, scenario.path), *sys.path])
    write("s.py", scenario.source(lazy))
    scenario.set(3)
    if lazy and name in READS_FILES:
        assert [check(), check()] == [REFUSED, REFUSED]
        return
    assert check() == PASS
    assert check() == (scenario.cached, 0)
    scenario.set(5)
    assert check() == VIOLATED


def test_a_file_that_a_property_reads(check):
    write("s.py", spec(limit=3, invariant="from limits import L", bound="L"))
    write("limits.py", "L = 3")
    assert [check(), check()] == [PASS, HIT]
    write("limits.py", "L = 2")
    assert check() == VIOLATED


@pytest.mark.parametrize("location", ["top", "action"])
@pytest.mark.parametrize(
    "read", ["os.getenv('LIMIT', 3)", "dict(os.environ).get('LIMIT', 3)", "os.environb.get(b'LIMIT', 3)"]
)
def test_an_environment_variable(check, monkeypatch, read, location):
    write("s.py", spec(**{location: f"import os; L = int({read})"}))
    assert [check(), check()] == [PASS, HIT]
    monkeypatch.setenv("LIMIT", "5")
    assert check() == VIOLATED


def test_the_working_directory(check, monkeypatch):
    write("s.py", spec(action="import os; L = int(os.getcwd()[-1])"))
    file = Path("s.py").absolute()
    for folder, expected in (("3", PASS), ("3", HIT), ("5", VIOLATED)):
        (file.parent / folder).mkdir(exist_ok=True)
        monkeypatch.chdir(file.parent / folder)
        assert check(str(file)) == expected


def test_unrelated_changes_are_still_a_hit(check, monkeypatch):
    write(
        "s.py",
        spec(
            "from limits import L\nimport dataclasses, enum, json\nclass Message:\n    id: int\n    def key(self): return self.id, self.times"
        ),
    )
    write("limits.py", "L = 3")
    assert check() == PASS
    write("other.py", "L = 5")
    write("limits.py", "L = 3")
    monkeypatch.setenv("UNRELATED", "1")
    assert check() == HIT


@pytest.mark.parametrize("read", ["os.stat('limit')[8]", "int(open('__pycache__/../limit').read())"])
def test_an_unusual_read_of_a_file(check, read):
    Path("__pycache__").mkdir()
    write("s.py", spec(f"import os\nL = {read}"))
    for limit, expected in ((3, PASS), (5, VIOLATED)):
        write("limit", str(limit))
        os.utime("limit", (limit, limit))
        assert check() == expected


def test_a_hit_is_no_sarif_result(check):
    write("s.py", spec(limit=5))
    for file, expected in (("first.sarif", VIOLATED), ("second.sarif", (True, 1))):
        assert check("s.py", "--report", f"sarif={file}") == expected
    assert Path("second.sarif").read_text() == Path("first.sarif").read_text()


def test_a_spec_of_the_library_is_a_hit(check):
    assert [check("two-phase-commit", "-c", "rms=1", "--no-larger-bounds") for _ in range(2)] == [PASS, HIT]


def test_the_cache_depends_on_the_requested_file_and_name(check):
    write("base.py", spec("L = 0"))
    for limit, expected in ((3, PASS), (3, HIT), (5, VIOLATED)):
        write("s.py", f"import base\nfrom base import Counter\nbase.L = {limit}\n")
        assert check("s.py:Counter") == expected
    factory = (
        f"def make(L):{textwrap.indent(model(), '    ')}    return Counter\nGood, Bad = make(3), make(5)\n"
    )
    write("f.py", HEADER.format(top="") + factory)
    assert [check("f.py:Good"), check("f.py:Bad")] == [PASS, VIOLATED]


def test_a_spec_behind_a_retargeted_link(check):
    for limit in (3, 5):
        write(f"v{limit}/s.py", spec("from limits import L"))
        write(f"v{limit}/limits.py", f"L = {limit}")
        link("s.py", f"v{limit}/s.py")
        assert check() == (PASS if limit == 3 else VIOLATED)


@pytest.mark.parametrize("folder", ["lib", "venv/site-packages"])
def test_a_module_that_an_earlier_spec_imported(check, monkeypatch, folder):
    monkeypatch.syspath_prepend(os.path.abspath(folder))
    write(f"{folder}/shared_limits.py", "import pathlib\nL = int(pathlib.Path('limit.txt').read_text())")
    write("limit.txt", "3")
    write("first.py", spec("import shared_limits", limit=3))
    write("s.py", spec("from shared_limits import L"))
    assert [check("first.py", "s.py"), check()] == [PASS, HIT]
    write("limit.txt", "5")
    assert check("first.py", "s.py")[1] == 1
    write(f"{folder}/shared_limits.py", "L = 2")
    assert check() == PASS


def test_a_module_that_was_loaded_before_is_not_trusted(check, monkeypatch):
    write("lib/preloaded.py", "L = 3")
    monkeypatch.syspath_prepend(os.path.abspath("lib"))
    monkeypatch.setitem(sys.modules, "preloaded", None)
    del sys.modules["preloaded"]
    importlib.import_module("preloaded")
    write("s.py", spec("from preloaded import L"))
    assert [check(), check()] == [PASS, PASS]


@pytest.mark.parametrize(
    "code",
    [
        "import random",
        "from time import time",
        "import importlib; importlib.import_module('datetime')",
        "import subprocess",
        "import socket",
        "import ctypes",
        "import multiprocessing",
        "import os; os.system('true')",
        "import os; os.getpid()",
        "import os; os.stat('s.py').st_mtime",
        "import sys; sys.argv",
        "eval('hash(str)')",
        "eval('id(1)')",
        "import pathlib; pathlib.Path('log.txt').write_text('')",
        "import os; os.close(os.open('.', os.O_RDONLY))",
        "from checker.files import strict_json",
    ],
)
@pytest.mark.parametrize("place", ["top", "action"])
def test_an_uncertain_spec_is_never_cached(check, code, place):
    write("s.py", spec(limit=1, **{place: code}))
    does_io = any(call in code for call in ("os.system", "os.stat", "os.open", "write_text"))
    in_action = REFUSED if does_io else (False, 3) if "hash" in code else PASS
    assert [check(), check()] == [in_action if place == "action" else PASS] * 2


@pytest.mark.parametrize("file", ["s.py", "limits.py"])
@pytest.mark.parametrize("restored", [False, True])
def test_a_file_that_changes_during_the_check(check, monkeypatch, tmp_path, file, restored):
    from checker import api

    write("s.py", spec("from limits import L"))
    write("limits.py", "L = 3")
    original, text = api.check_model, Path(file).read_text()

    def editing(*args, **kwargs):
        write(file, text if restored else text + "\nL = 5")
        os.utime(file, (1, 1))
        return original(*args, **kwargs)

    monkeypatch.setattr(api, "check_model", editing)
    assert check() == PASS
    assert list(tmp_path.glob("cache/verdicts/*")) == []


def test_an_entry_in_the_earlier_format_is_ignored(check, tmp_path):
    write("s.py", spec(limit=3))
    assert check() == PASS
    (entry,) = tmp_path.glob("cache/verdicts/*")
    key, _, when, _, result = pickle.loads(entry.read_bytes()[32:])
    content = pickle.dumps((key, when, result))
    entry.write_bytes(hashlib.sha256(content).digest() + content)
    assert check() == PASS


def edit_within_a_second(file: str, before: str, after: str) -> None:
    """Leave bytecode of `before` that Python takes to be valid for `after`."""
    second = 1_700_000_000 * 10**9
    write(file, before)
    os.utime(file, ns=(second, second))
    bytecode = py_compile.compile(file, invalidation_mode=py_compile.PycInvalidationMode.TIMESTAMP)
    os.utime(bytecode, ns=(second + 1000, second + 1000))
    write(file, after)
    os.utime(file, ns=(second + 2000, second + 2000))


@pytest.mark.parametrize("options", [(), ("--no-cache",)])
@pytest.mark.parametrize("lazy", [False, True], ids=["load", "action"])
@pytest.mark.parametrize("name", ["neighbour", "by location", "run_module"])
def test_stale_bytecode_is_not_run(check, name, lazy, options):
    write("s.py", SCENARIOS[name].source(lazy))
    edit_within_a_second("limits.py", "L = 3", "L = 5")
    assert check("s.py", *options) == VIOLATED


def test_stale_bytecode_of_the_spec_or_of_an_installed_package_is_not_run(check, monkeypatch):
    edit_within_a_second("s.py", spec(limit=3), spec(limit=5))
    assert check() == VIOLATED
    monkeypatch.syspath_prepend(os.path.abspath("site-packages"))
    write("s.py", spec("from edited import L"))
    edit_within_a_second("site-packages/edited.py", "L = 3", "L = 5")
    assert check() == VIOLATED


def test_a_compiled_model_follows_an_edit_of_a_helper(check):
    write("s.py", spec("from limits import limit", limit="limit()"))
    before, after = (f"def limit() -> int:\n    return {value}\n" for value in (3, 5))
    edit_within_a_second("limits.py", before, before)
    assert check("s.py", "--engine", "native", "--no-cache") == PASS
    edit_within_a_second("limits.py", before, after)
    assert check("s.py", "--engine", "native", "--no-cache") == VIOLATED
