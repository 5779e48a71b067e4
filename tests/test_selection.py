"""What CI relies on: the tiers and shards run every test exactly once, and a missing tool fails the run."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import ROOT

pytestmark = pytest.mark.slow

TIERS = """
import pytest

@pytest.mark.parametrize("number", range(20))
def test_quick(number): ...

@pytest.mark.slow
@pytest.mark.parametrize("size", [1, pytest.param(2, marks=pytest.mark.full)])
def test_slow(size): ...
"""


def run_pytest(folder: Path, source: str, *options: str) -> subprocess.CompletedProcess[str]:
    """Run one test file under the project's own configuration."""
    (folder / "tests").mkdir(exist_ok=True)
    for name in ("pyproject.toml", "tests/conftest.py"):
        shutil.copy(ROOT / name, folder / name)
    (folder / "tests" / "test_sample.py").write_text(source)
    command = [sys.executable, "-m", "pytest", "-q", *options]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True)


def selected(folder: Path, *options: str) -> list[str]:
    lines = run_pytest(folder, TIERS, "--collect-only", *options).stdout.splitlines()
    return [line.partition("::")[2] for line in lines if "::" in line]


def test_every_test_is_in_one_tier_and_one_shard(tmp_path: Path) -> None:
    first, second = selected(tmp_path, "--shard", "1/2"), selected(tmp_path, "--shard", "2/2")
    assert first
    assert second
    assert sorted(first + second) == sorted(f"test_quick[{number}]" for number in range(20))
    assert selected(tmp_path, "-m", "slow and not full") == ["test_slow[1]"]
    assert selected(tmp_path, "-m", "full") == ["test_slow[2]"]


def test_a_shard_that_does_not_exist_is_refused(tmp_path: Path) -> None:
    assert "write K/N" in run_pytest(tmp_path, TIERS, "--shard", "3/2").stderr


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
