"""`quorate diff REVISION` finds every changed spec, and runs the old version with the old revision's files."""

import importlib
import json
import os
import sys
import textwrap
import time
from importlib.util import spec_from_file_location
from pathlib import Path
from types import SimpleNamespace

import pytest
import quorate
from click.testing import CliRunner

from checker.cli.app import group
from checker.report.verdict_line import format_verdict_line
from checker.tools.diff import diff as comparing
from checker.tools.diff import searching
from checker.tools.diff.discovery import BASES, discover
from tests.library.scenarios import HEADER, HERE, READS_FILES, SCENARIOS, link, model, spec, write
from tests.tools.diff.test_false_fixes import RETRY
from tests.tools.diff.test_pull_requests import BACKUP, QUORUM, VOTES
from tests.tools.diff.test_versions import git
from tests.tools.diff.text_versions import IMPORTS

UNCHANGED = (0, "PASS: no spec has changed\n")
CONFIGURABLE = spec(fields="limit: int = 2", limit="self.limit")


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    git("init", "--quiet")
    # The command imports every library spec to see that none is called HEAD, and each module slows later loads.
    monkeypatch.setattr("checker.library.discovery.library", lambda: ([], []))


def commit() -> None:
    git("add", "--all")
    git("commit", "--quiet", "--allow-empty", "--message", "Change")


def diff(*arguments: str) -> tuple[int, str]:
    importlib.invalidate_caches()  # as in a new process
    result = CliRunner().invoke(group, ["diff", *(arguments or ["HEAD"])])
    if result.stdout and "--format" not in arguments:
        assert result.stdout.splitlines()[-1].startswith(format_verdict_line(result.exit_code, ""))
    return result.exit_code, result.stdout


def assert_lost(*arguments: str) -> None:
    """A property is lost only if the old version kept it, so this also shows that it read the old files."""
    code, text = diff(*arguments, "--format", "json") if arguments else diff("HEAD", "--format", "json")
    assert code == 1, text
    report = json.loads(text)
    properties = [prop for entry in report.get("differences", [report]) for prop in entry["properties"]]
    assert ("small", "lost") in [(prop["name"], prop["outcome"]) for prop in properties]


def assert_gap(line: str, *arguments: str) -> None:
    code, text = diff(*arguments)
    assert line in text
    assert code == (2 if "does not load" in line else 3)


AT_LOAD = ("relative", "own specs folder", "src layout", "zip", "import that failed", "import that fails now")
AT_LOAD += (
    "shadowed",
    "data by absolute path",
    "no longer exists",
    "rglob",
    "absolute link",
    "retargeted link",
)
IN_ACTION = ("importlib", "by location", "run_module", "relative in a function", "namespace package")
IN_ACTION += ("package data", "missing data", "listdir", "sqlite", "target of a link")


@pytest.mark.parametrize("name", [*AT_LOAD, *IN_ACTION])
def test_a_changed_input_changes_the_spec(monkeypatch, name):
    scenario = SCENARIOS[name]
    monkeypatch.setattr(sys, "path", [*map(os.path.abspath, scenario.path), *sys.path])
    write("s.py", scenario.source(lazy=name in IN_ACTION and name not in READS_FILES))
    scenario.set(3)
    commit()
    write("unrelated.py", "")
    if scenario.cached and name != "absolute link":
        assert diff() == UNCHANGED
    scenario.set(5)
    assert_lost()


@pytest.mark.parametrize("name", ["neighbour", "data in the current folder"])
def test_two_revisions_each_read_their_own_files(name):
    write("s.py", SCENARIOS[name].source(lazy=name not in READS_FILES))
    for value in (3, 5):
        SCENARIOS[name].set(value)
        commit()
    assert_lost("HEAD~1:s.py", "s.py")
    SCENARIOS[name].set(3)
    assert_lost("HEAD~1:s.py", "HEAD:s.py")


def test_a_module_from_an_editable_install(monkeypatch):
    file = os.path.abspath("src/limits.py")

    class Editable:
        @staticmethod
        def find_spec(name, path=None, target=None):
            return spec_from_file_location(name, file) if name == "limits" else None

    monkeypatch.setattr(sys, "meta_path", [*sys.meta_path, Editable])
    write("s.py", spec("from limits import L"))
    write(file, "L = 3")
    commit()
    write(file, "L = 5")
    assert_lost()


def test_a_lazy_import_gets_the_module_that_was_loaded_at_the_top():
    write(
        "s.py", spec("import limits as first", action="import limits; assert limits is first; L = limits.L")
    )
    write("limits.py", "L = 3")
    commit()
    write("limits.py", "L = 5")
    assert_lost()


def test_a_property_weakened_through_a_lazy_read_is_not_a_pass():
    parts = {"invariant": "from limits import L", "bound": "L"}
    write("s.py", spec(limit=3, **parts))
    write("limits.py", "L = 3")
    commit()
    write("s.py", spec(limit=5, **parts))
    write("limits.py", "L = 5")
    assert diff()[0] in (1, 3)


def test_specs_in_a_hidden_folder_and_from_a_subfolder(monkeypatch):
    write(".specs/s.py", spec(limit=3))
    commit()
    write(".specs/s.py", spec(limit=5))
    Path("new").mkdir()
    monkeypatch.chdir("new")
    assert_lost()


def test_a_spec_behind_a_retargeted_link():
    for limit in (3, 5):
        write(f"v{limit}/s.py", spec("from limits import L"))
        write(f"v{limit}/limits.py", f"L = {limit}")
    link("s.py", "v3/s.py")
    commit()
    link("s.py", "v5/s.py")
    assert_lost()


def test_a_helper_that_two_specs_share():
    write("a.py", spec("import limits", limit=3))
    write("b.py", spec("from limits import L"))
    write("limits.py", "L = 3")
    commit()
    write("limits.py", "L = 5")
    assert_lost()


FACTORY = HEADER.format(top="") + f"def make(L):{textwrap.indent(model(), '    ')}    return Counter\n"


@pytest.mark.parametrize(
    ("base", "source"),
    [
        (spec("L = 0"), "import base\nfrom base import Counter\nbase.L = {}\n"),
        (spec("L = 0"), "import base\nfrom base import Counter\nsetattr(base, 'L', {})\n"),
        (FACTORY, "from base import make\nMine = make({})\n"),
        (
            spec(fields="def most(self) -> int: return 3", limit="self.most()"),
            "import base\nclass Mine(base.Counter):\n    def most(self) -> int: return {}\n",
        ),
    ],
    ids=["configured", "setattr", "factory", "derived"],
)
def test_a_model_from_another_file(base, source):
    write("base.py", base)
    write("s.py", source.format(3))
    commit()
    write("s.py", source.format(5))
    assert_lost()


def test_scripts_are_not_run():
    write("s.py", spec(limit=3))
    write("run.py", "from quorate import check\nfrom s import Counter\nresult = check(Counter())\n")
    write("tables.py", "from django.db import models\nclass User(models.Model): pass\n")
    write("test_s.py", "import unittest, quorate\nclass Test(unittest.TestCase): pass\n")
    specs = discover(Path.cwd(), os.listdir())
    assert (specs.specs, specs.uncertain) == ({"s.py"}, {})


TWO = spec(limit=3) + model("Other", limit=3)


@pytest.mark.parametrize(
    ("after", "line"),
    [
        (spec(limit=3), "s.py:Other was deleted or renamed"),
        (None, "s.py:Other was deleted or renamed"),
        ("", "s.py:Counter was deleted or renamed"),
        (TWO.replace("Other", "Renamed"), "s.py:Other was deleted or renamed"),
        (TWO.replace("Other", "_Other"), "s.py:Other was deleted or renamed"),
        (TWO + model("Third", limit=3), "s.py:Third is new"),
        (
            spec(limit=3) + model("Other", limit=5, doc="Broken: for now."),
            's.py:Other is now marked "Broken:"',
        ),
        (TWO + "def (", "s.py does not load"),
        (TWO + "import nowhere", "s.py does not load"),
        (TWO + "raise SystemExit(0)", "s.py does not load"),
    ],
    ids=[
        "deleted",
        "file deleted",
        "emptied",
        "renamed",
        "private",
        "new",
        "broken",
        "syntax",
        "import",
        "exit",
    ],
)
def test_a_model_that_cannot_be_compared_is_reported(after, line):
    write("s.py", TWO)
    commit()
    Path("s.py").unlink() if after is None else write("s.py", after)
    assert_gap(line)


@pytest.mark.parametrize("form", ["json", "markdown", "sarif", "junit", "github"])
def test_every_format_reports_a_deleted_model(form):
    write("s.py", spec(limit=3))
    commit()
    Path("s.py").unlink()
    assert_gap("s.py:Counter was deleted or renamed", "HEAD", "--format", form)


def test_a_deleted_helper_is_not_a_pass():
    write("s.py", spec("from limits import L"))
    write("limits.py", "L = 3")
    commit()
    Path("limits.py").unlink()
    assert_gap("s.py does not load")


def test_a_variant_that_was_already_broken_is_left_out():
    write("s.py", spec(limit=5, doc="Broken: on purpose."))
    commit()
    write("s.py", spec(limit=6, doc="Broken: on purpose."))
    assert diff() == UNCHANGED


OPTIONAL = f"{HERE}\nfile = here / '{{}}'\nL = int(file.read_text()) if file.exists() else 3"


@pytest.mark.parametrize("arguments", [("HEAD",), ("HEAD:s.py", "s.py")])
@pytest.mark.parametrize("file", ["local.txt", "../outside.txt", "linked.txt", "vendor/limit.txt"])
def test_an_input_that_git_does_not_track(file, arguments):
    write(".gitignore", "local.txt\n")
    write("s.py", spec(OPTIONAL.format(file)))
    link("linked.txt", "../outside.txt")
    commit()
    git("update-index", "--add", "--cacheinfo", f"160000,{'1' * 40},vendor")
    git("commit", "--quiet", "--message", "Add a submodule")
    write(file, "3")
    assert_gap("which this repository does not track", *arguments)


def test_a_subprocess_is_not_a_pass():
    write(
        "s.py",
        spec(
            f"import subprocess\nL = int(subprocess.check_output(['cat', {os.path.abspath('limit.txt')!r}]))"
        ),
    )
    write("limit.txt", "3")
    commit()
    write("limit.txt", "2")
    assert_gap("subprocess.Popen")


def test_a_read_that_cannot_be_redirected_is_not_a_pass():
    write(
        "s.py",
        spec(f"import io\nwith io.FileIO({os.path.abspath('limit.txt')!r}) as file: L = int(file.read())"),
    )
    write("limit.txt", "3")
    commit()
    write("limit.txt", "2")
    assert_gap("reads limit.txt from the working tree")


def test_an_installed_package_that_reads_the_project(monkeypatch, request):
    monkeypatch.syspath_prepend(os.path.abspath("../site-packages"))
    request.addfinalizer(lambda: sys.modules.pop("settings", None))
    write("../site-packages/settings.py", "import pathlib\nL = int(pathlib.Path('limit.txt').read_text())")
    write("a.py", spec("from settings import L"))
    write("b.py", spec("from settings import L"))
    write("limit.txt", "3")
    commit()
    assert diff() == UNCHANGED
    write("limit.txt", "2")
    assert_gap("reads limit.txt from the working tree")


@pytest.mark.parametrize("imports", ["", "import asyncio"], ids=["reloaded", "stays loaded"])
def test_changed_pin_of_an_installed_package(monkeypatch, request, imports):
    monkeypatch.syspath_prepend(os.path.abspath("../site-packages"))
    request.addfinalizer(lambda: sys.modules.pop("pinned", None))
    write("../site-packages/pinned.py", f"{imports}\nL = 3")
    write("s.py", spec("from pinned import L"))
    write("requirements.txt", "pinned==1")
    commit()
    write("requirements.txt", "pinned==2")
    code, text = diff()
    assert code == 3
    assert "uses an installed package, and requirements.txt has changed" in text
    assert "changed: requirements.txt" in text
    assert "the same" not in text
    commit()
    write("constraints.txt", "pinned==3")
    assert_gap("constraints.txt has changed")


@pytest.mark.parametrize("imports", ["", "import asyncio, logging", "from limits import L"])
def test_a_spec_that_cannot_read_later_is_not_run(monkeypatch, imports):
    write("s.py", spec(imports, limit=3))
    write("limits.py", "L = 3")
    commit()
    write("README.md", "Changed.")
    monkeypatch.setattr("checker.tools.diff.since.check_model", None)
    assert diff() == UNCHANGED


@pytest.mark.usefixtures("no_larger_systems")
def test_one_more_retry_is_not_a_fix():
    write("s.py", IMPORTS + RETRY)
    commit()
    write("s.py", IMPORTS + RETRY.replace("ATTEMPTS = 1", "ATTEMPTS = 2"))
    assert_gap("saved still fails with timeouts=2", "HEAD", "--format", "markdown")


def test_a_model_that_was_not_run_to_the_end_is_compared(monkeypatch):
    write("s.py", spec(action="from limits import L"))
    write("limits.py", "L = 3")
    commit()
    monkeypatch.setattr("checker.tools.diff.since.MAX_STATES", 2)
    assert "HEAD:s.py:Counter -> s.py:Counter" in diff()[1]


def table(entries: str, common: str = "") -> None:
    write("pyproject.toml", f"[tool.quorate]\nspecs = [{entries}]\n{common}\n")


@pytest.mark.parametrize(
    ("entries", "common", "line"),
    [
        ('"s.py"', "", "raft was removed from [tool.quorate]"),
        ('"raft"', "", "s.py was removed from [tool.quorate]"),
        ('"s.py", "raft", "paxos"', "", "paxos was added to [tool.quorate]"),
        (
            '"s.py", { spec = "raft", constants = { crashes = 0 } }',
            "",
            "raft has different settings in [tool.quorate]: from the defaults to crashes=0",
        ),
        ('"s.py", "raft"', "deadlock = false", "s.py has different settings"),
        ('"s.py", "raft"', "unknown = 1", "pyproject.toml does not load"),
        ('"s.py", "raft", "missing.py"', "", "missing.py does not load"),
    ],
)
def test_a_change_of_the_project_table(entries, common, line):
    write("s.py", CONFIGURABLE)
    table('"s.py", "raft"')
    commit()
    table('"./s.py", "raft"', "timeout = 60")
    assert diff() == UNCHANGED
    table(entries, common)
    assert_gap(line)


@pytest.mark.parametrize("high", ["9", "'limit'"])
def test_each_version_runs_with_its_own_constants(high):
    write("s.py", CONFIGURABLE.replace("Between(0, 9)", f"Between(0, {high})"))
    table('"s.py"', "constants = { limit = 3 }")
    commit()
    table('"s.py"', "constants = { limit = 5 }")
    assert_lost()
    table('"s.py"', "constants = { limit = 2 }")
    assert_gap("from limit=3 to limit=2")


def test_a_constant_that_is_no_longer_set():
    write("s.py", spec(fields="limit: int = 5", limit="self.limit"))
    table('"s.py"', "constants = { limit = 3 }")
    commit()
    table('"s.py"')
    assert_lost()


def test_a_listed_lemma_is_compared():
    lemma = "\n    @lemma\n    def tiny(self, s: State) -> bool:\n        return s.x <= 2\n"
    table('"s.py"', 'properties = ["small", "tiny"]')
    write("s.py", spec("from checker.lang import lemma", limit=2) + lemma)
    commit()
    write("s.py", spec("from checker.lang import lemma", limit=3) + lemma)
    code, text = diff()
    assert (code, "breaks tiny" in text) == (1, True)


def test_an_environment_variable_that_one_version_sets_does_not_reach_the_other():
    source = spec("import os\nL = int(os.environ.setdefault('COUNTER_LIMIT', 'VALUE'))")
    write("s.py", source.replace("VALUE", "3"))
    commit()
    write("s.py", source.replace("VALUE", "5"))
    assert_lost()


@pytest.mark.parametrize("patch", ["", "base.L = 3", "setattr(base, 'L', 3)"])
def test_versions_that_configure_one_module_are_not_compared(patch):
    write("base.py", spec("L = 3"))
    for file, line in (("old.py", patch), ("new.py", "base.L = 5")):
        write(file, f"import base\nfrom base import Counter\n{line}\n")
    assert_gap("which both versions share", "old.py:Counter", "new.py:Counter")


def test_versions_may_configure_one_module_alike():
    write("base.py", spec("L = 5"))
    for file in ("old.py", "new.py"):
        write(file, "import base\nfrom base import Counter\nbase.L = 3\n")
    assert diff("old.py:Counter", "new.py:Counter")[0] == 0


def test_a_mistake_in_a_spec_has_its_own_exit_code():
    write("s.py", spec(limit=3))
    commit()
    write("s.py", spec(limit="s.typo"))
    assert diff()[0] == 2
    write("s.py", spec(limit=2))
    assert_gap("cannot be compared with these options", "HEAD", "--rolling")


def test_a_loss_is_not_also_inconclusive():
    write("s.py", spec(limit=3))
    commit()
    write("s.py", spec(limit=5))
    (run,) = json.loads(diff("HEAD", "--format", "sarif")[1])["runs"]
    assert [result["ruleId"] for result in run["results"]] == ["small"]


def test_a_spec_is_compared_with_the_constants_of_the_project():
    write("s.py", CONFIGURABLE)
    table('"s.py"', "constants = { limit = 3 }")
    commit()
    write("s.py", CONFIGURABLE.replace("s.x < self.limit", "s.x <= self.limit"))
    assert_lost()


SETTABLE = spec("L = 3") + "\ndef configure(limit):\n    global L\n    L = limit\n    return Counter\n"


@pytest.mark.parametrize(
    "source",
    [
        "from v{} import Counter\n",
        "from v{} import *\n",
        "from v{} import Counter as Current\n__all__ = ['Current']\n",
        spec("from v{} import Counter as Current", limit=3),
    ],
    ids=["plain", "star", "renamed", "beside a model"],
)
def test_a_reexported_model_is_compared(source):
    for limit in (3, 5):
        write(f"v{limit}.py", spec(limit=limit))
    write("s.py", source.replace("{}", "3"))
    commit()
    assert diff() == UNCHANGED
    write("s.py", source.replace("{}", "5"))
    assert_lost()


@pytest.mark.parametrize("line", ["base.L = {}", "base.configure({})"])
def test_a_configured_import_beside_a_model_is_compared(line):
    write("base.py", SETTABLE)
    source = spec("import base\nfrom base import Counter as Base\nassert Base", limit=3)
    write("s.py", source + line.format(3))
    commit()
    write("s.py", source + line.format(5))
    assert_lost()


@pytest.mark.parametrize(
    "source",
    [
        "from base import configure\nmodel = configure(L)\n",
        "from base import Counter, configure\nconfigure(L)\n",
        "import base\nmodel = {3: base.Counter}[L]\n",
    ],
)
def test_a_file_that_may_be_a_spec_is_reported_and_not_run(source):
    write("base.py", SETTABLE)
    write("limits.py", "L = 3")
    write("s.py", f"from limits import L\nopen('ran', 'w').close()\n{source}")
    commit()
    write("unrelated.py", "print(1)")
    assert diff() == UNCHANGED
    write("limits.py", "L = 5")
    assert_gap("s.py")
    assert not Path("ran").exists()


def test_changed_scripts_and_tests_are_not_specs():
    write("s.py", spec(limit=3))
    commit()
    write("run.py", "import quorate, s\ndef main(): return quorate.check(s.Counter())\nresult = main()\n")
    write("test_s.py", "from s import Counter\ndef test(): pass\n")
    write("train.py", "from learning import make_model\nmodel = make_model(3)\n")
    assert diff() == UNCHANGED


HELPERS = """
class Settings:
    limit = 3
TABLE, settings, L = {"limit": 3}, Settings(), 3
def configure(limit):
    global L
    L = limit
def most(): return max(L, TABLE["limit"], settings.limit)
"""
MUTATIONS = [
    "helpers.configure({})",
    "helpers.TABLE.update(limit={})",
    "def setup(): helpers.settings.limit = {}\nsetup()",
    "alias = helpers.Settings\nalias.limit = {}",
]


@pytest.fixture(params=["installed", "neighbour"])
def compare(request, monkeypatch):
    """Compares two specs that share the module `helpers`."""
    installed = request.param == "installed"
    write("../site-packages/helpers.py" if installed else "helpers.py", HELPERS)
    monkeypatch.syspath_prepend(os.path.abspath("../site-packages"))

    def run(old: str, new: str) -> tuple[int, str]:
        write("old.py", old)
        commit()
        write("old.py" if installed else "new.py", new)
        return diff() if installed else diff("old.py", "new.py")

    yield run
    sys.modules.pop("helpers", None)


def with_helpers(line: str, limit: str = "helpers.most()") -> str:
    return spec(f"import helpers\n{line}", limit=limit)


@pytest.mark.parametrize(
    ("old", "new"),
    [*(("", line.format(5)) for line in MUTATIONS), (MUTATIONS[0].format(3), MUTATIONS[0].format(5))],
)
def test_a_call_that_changes_a_shared_module_is_not_a_pass(compare, old, new):
    code, text = compare(with_helpers(old), with_helpers(new))
    assert (code, "assigns to helpers." in text) == (3, True)


@pytest.mark.parametrize("lines", [("helpers.configure(2)",) * 2, ("helpers.most()", "x = helpers.most()")])
def test_equal_or_pure_calls_do_not_prevent_a_comparison(compare, lines):
    assert compare(with_helpers(lines[0]), with_helpers(lines[1], "helpers.most() + 2"))[0] == 1


def test_a_change_through_another_shared_module_is_not_a_pass():
    write("helpers.py", HELPERS)
    write("facade.py", "from helpers import configure, most")
    write("old.py", spec("import facade", limit="facade.most()"))
    write("new.py", spec("import facade\nfacade.configure(5)", limit="facade.most()"))
    assert_gap("assigns to helpers.L", "old.py", "new.py")


def test_a_module_that_a_spec_imports_is_not_reported_on_its_own():
    write("base.py", SETTABLE)
    write("parts.py", "from base import configure\nBase = configure(3)\n")
    write("s.py", spec("import parts", limit=3))
    assert discover(Path.cwd(), os.listdir()).uncertain == {}


@pytest.mark.parametrize(
    ("spec", "edit"),
    [
        (VOTES, (QUORUM, "1")),
        (BACKUP, ("self.is_majority(self.acks | {self.me})", "True\n        self.stored = False")),
    ],
    ids=["frozen defaults", "node classes"],
)
@pytest.mark.usefixtures("small_budgets")
def test_every_way_to_write_a_model_is_discovered(spec, edit):
    Path("spec.py").write_text(spec)
    commit()
    Path("spec.py").write_text(spec.replace(*edit))
    assert diff("HEAD")[0] == 1


def test_every_exported_base_class_marks_a_spec():
    classes = {name: value for name in quorate.__all__ if isinstance(value := getattr(quorate, name), type)}
    assert {name for name, cls in classes.items() if issubclass(cls, quorate.Model)} <= BASES


@pytest.mark.usefixtures("no_recheck")
def test_the_specs_share_the_time_limit_and_each_verdict_is_printed_at_once(monkeypatch):
    for limit in (2, 3):
        commit()
        write("a.py", spec(limit=limit))
        write("b.py", spec(limit=limit))
    compare = comparing.compare_versions

    def take_an_hour(*arguments):
        difference = compare(*arguments)
        monkeypatch.setattr(searching, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + 3600))
        return difference

    monkeypatch.setattr(comparing, "compare_versions", take_an_hour)
    result = CliRunner().invoke(group, ["diff", "HEAD", "--timeout", "600"])
    assert "a.py:Counter: PASS" in result.stderr
    assert "b.py:Counter may have changed, but the run stopped first" in result.stdout
    assert result.exit_code == 3
