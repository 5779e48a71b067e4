"""What CI relies on: tiers and shards cover every test once, and only a test that ran and passed counts as passed."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import yaml

from checker.library.discovery import library
from tests.conftest import ROOT
from tests.suite.results import Result, amortise
from tests.suite.tiers import FUNCTION_SECONDS, REQUIRED, split_shards

SAMPLE = "tests/test_sample.py"

TIERS = """
import pytest

def test_new(): ...

@pytest.mark.external
def test_tool(): ...

@pytest.mark.parametrize("case", ["short", "second", "cheapest", "long", "long too", "new"])
def test_sized(case): ...
"""
SIZES = {
    "short": 0.01,
    "second": FUNCTION_SECONDS,
    "cheapest": FUNCTION_SECONDS * 0.9,
    "long": 60,
    "long too": 60,
}

OUTCOMES = """
import os
import pytest

IS_FIXED = os.path.exists("fixed")

@pytest.fixture
def setup(): assert IS_FIXED

@pytest.fixture
def teardown():
    yield
    assert IS_FIXED

def test_call(): assert IS_FIXED
def test_setup(setup): ...
def test_teardown(teardown): ...
def test_once(): os.mkdir("ran")
def test_skip(): IS_FIXED or pytest.skip()
def test_killed(): IS_FIXED or os._exit(0)
def test_last(): ...
"""


def run_pytest(
    folder: Path, source: str, *options: str, required: str = "", reason: str = "claims"
) -> subprocess.CompletedProcess[str]:
    """Run one test file under the project's own configuration."""
    suite = folder / "tests" / "suite"
    if not suite.exists():
        shutil.copytree(
            ROOT / "tests" / "suite", suite, ignore=shutil.ignore_patterns("test_*", "__pycache__")
        )
        (suite / "durations.json").write_text(json.dumps({f"{SAMPLE}::test_sized": SIZES}))
    for name in ("pyproject.toml", "tests/conftest.py"):
        shutil.copy(ROOT / name, folder / name)
    (suite / "required.toml").write_text(required and f"{reason} = ['test_sample.py::{required}']")
    (folder / SAMPLE).write_text(source)
    command = [sys.executable, "-m", "pytest", "-q", *options]
    environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def list_selected(
    folder: Path, *options: str, required: str = "*[long]", reason: str = "claims"
) -> list[str]:
    output = run_pytest(folder, TIERS, "--collect-only", *options, required=required, reason=reason).stdout
    return [line.partition("::test_")[2] for line in output.splitlines() if "::" in line]


def test_every_test_is_in_one_tier_and_one_shard(tmp_path: Path) -> None:
    assert list_selected(tmp_path) == ["new", "sized[short]"]
    assert list_selected(tmp_path, "-m", "slow") == ["tool", "sized[cheapest]", "sized[long]"]
    assert list_selected(tmp_path, "-m", "full", "--shard", "1/2") == ["sized[long too]"]
    assert list_selected(tmp_path, "-m", "full", "--shard", "2/2") == ["sized[second]", "sized[new]"]


@pytest.mark.parametrize(
    ("reason", "long"),
    [("claims", ["sized[long]", "sized[long too]"]), ("false_passes", ["sized[long]"]), ("never_long", [])],
)
def test_an_expensive_required_case_is_long(reason: str, long: list[str], tmp_path: Path) -> None:
    assert list_selected(tmp_path, "-m", "slow and long", required="*[long*]", reason=reason) == long


@pytest.mark.parametrize("count", [1, 2, 8, 300])
def test_shards_are_a_balanced_partition(count: int) -> None:
    seconds = {f"test_{n:03}": n // 40 for n in range(200)}
    shards = split_shards(seconds, count)
    assert sorted(test for shard in shards for test in shard) == list(seconds)
    assert max(sum(map(seconds.get, shard)) for shard in shards) <= sum(seconds.values()) / count + 5


@pytest.mark.parametrize(
    ("source", "option", "message"),
    [
        (TIERS, "--shard=3/2", "write K/N"),
        (TIERS, "--verdict", "add --results=FILE"),
        (TIERS, "--no-skips", "names no collected test with ['test_sample.py::test_size']"),
        (TIERS.replace("external", "full"), "-q", "test_tool sets its own tier"),
    ],
    ids=["shard", "verdict", "renamed test", "marker"],
)
def test_a_mistake_is_refused(source: str, option: str, message: str, tmp_path: Path) -> None:
    result = run_pytest(tmp_path, source, option, required="test_size")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert message in result.stderr


def test_a_run_resumes_until_every_test_has_passed(tmp_path: Path) -> None:
    def run(*options: str) -> tuple[int, str]:
        result = run_pytest(tmp_path, OUTCOMES, "--results=results.jsonl", *options)
        return result.returncode, result.stdout

    run()
    with (tmp_path / "results.jsonl").open("a") as file:
        file.write(f'\n{{"test": "{SAMPLE}::test_killed", "passed": true')
    code, text = run("--verdict")
    assert code == 1
    assert f"not run (1):\n  {SAMPLE}::test_last\nfailed, skipped or interrupted (5)" in text
    assert "FAIL: 6 of 7 collected tests have not passed" in text

    (tmp_path / "fixed").touch()
    assert "6 passed, 1 deselected" in run()[1]
    assert run()[0] == 0
    code, text = run("--verdict")
    assert code == 0
    assert "passed only on a later attempt (5)" in text
    assert "PASS: all 7 collected tests have passed" in text

    (tmp_path / "tests" / "test_broken.py").write_text("import pytest\npytest.importorskip('absent')")
    code, text = run("--verdict")
    assert code != 0
    assert "PASS" not in text


@pytest.mark.parametrize(("body", "code"), [("...", 0), ("assert False", 1), ("os._exit(0)", 1)])
def test_batches_pass_only_if_every_test_has_passed(body: str, code: int, tmp_path: Path) -> None:
    other = tmp_path / "tests" / "other" / "test_other.py"
    other.parent.mkdir(parents=True)
    other.write_text("import sys\ndef test_is_alone(): assert 'tests.test_sample' not in sys.modules")
    source = f"import os\ndef test_it(): {body}\ndef test_unselected(): assert False"
    result = run_pytest(tmp_path, source, "--batches", "--results=results.jsonl", "-k", "not unselected")
    assert result.returncode == code
    assert ("FAIL: 1 of 2" if code else "PASS: all 2") in result.stdout


def test_resuming_does_not_hide_a_failing_shared_fixture(tmp_path: Path) -> None:
    source = OUTCOMES.partition("def test_")[0].replace("fixture\n", "fixture(scope='module')\n")
    source += "def test_user(teardown): ...\ndef test_last(): ..."
    assert [run_pytest(tmp_path, source, "--results=results.jsonl").returncode for _ in range(2)] == [1, 1]


def test_a_shard_may_be_empty_but_a_selection_may_not(tmp_path: Path) -> None:
    assert run_pytest(tmp_path, TIERS, "--shard=1/100").returncode == 0
    assert run_pytest(tmp_path, TIERS, "-k", "absent").returncode == pytest.ExitCode.NO_TESTS_COLLECTED


def test_only_passed_tests_that_exist_have_a_stored_duration(tmp_path: Path) -> None:
    source = "from time import sleep\ndef test_passes(): sleep(0.1)\ndef test_fails(): assert sleep(0.1)"
    run_pytest(tmp_path, source, "--store-durations")
    assert list(json.loads((tmp_path / "tests/suite/durations.json").read_text())) == [
        f"{SAMPLE}::test_passes"
    ]
    assert "1 failed, 1 deselected" in run_pytest(tmp_path, source).stdout


def test_the_tests_of_a_file_share_the_cost_of_its_fixtures() -> None:
    results = [Result("a::x", True, 1, 10), Result("a::y", True, 2, 0), Result("b::x", True, 3, 0)]
    assert amortise(results) == {"a::x": 6, "a::y": 7, "b::x": 3}


def test_ci_checks_a_protocol_and_a_broken_variant_of_each_family() -> None:
    kinds = {entry.id: (entry.family, entry.broken) for entry in library()[0]}
    patterns = tomllib.loads(REQUIRED.read_text())["families"]
    assert {kinds[re.search(r" ([\w-]+)", pattern)[1]] for pattern in patterns} == set(kinds.values())


def test_the_workflow_has_every_job() -> None:
    matrix = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]["ci"]["strategy"][
        "matrix"
    ]
    refusal = subprocess.run([ROOT / ".ci/run", "absent"], capture_output=True, text=True)
    assert refusal.returncode == 2
    assert sorted(re.findall(r'"(.+?)"', matrix["job"])) == sorted(refusal.stderr.rpartition(":")[2].split())


@pytest.mark.parametrize(
    "source",
    [
        "def test_it(): pytest.skip('no tool')",
        "@pytest.mark.skipif(True, reason='no tool')\ndef test_it(): ...",
        "pytest.importorskip('not_installed', reason='no tool')",
    ],
    ids=["call", "marker", "module"],
)
def test_a_skip_fails_in_ci(source: str, tmp_path: Path) -> None:
    source = f"import pytest\n{source}\n"
    assert "1 skipped" in run_pytest(tmp_path, source).stdout
    strict = run_pytest(tmp_path, source, "--no-skips")
    assert strict.returncode != 0
    assert "--no-skips forbids this: Skipped: no tool" in strict.stdout
