"""Unmodified releases of asyncio packages: a public bug is found, and the release that fixes it passes.

These tests install the releases with pip, so they need access to PyPI. Each spec cites its bug.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from functools import cache
from importlib.util import find_spec
from pathlib import Path

import pytest
from attrs import frozen

from tests.conftest import ROOT

pytestmark = pytest.mark.external

SPECS = Path(__file__).parent / "public_bugs"
LOCK_RELEASE = SPECS / "redis_release.py"
PASS, FAIL = 0, 1

# Nothing is resolved at install time, so that every run tests the same code.
DEPENDENCIES = {
    "anyio": ["idna==3.22", "typing_extensions==4.16.0"],
    "django": ["pytz==2024.2", "standard-distutils==3.11.9", "standard-cgi==3.13.0"],  # gone from Python
}
needs_redis = pytest.mark.skipif(shutil.which("redis-server") is None, reason="needs redis-server")


@frozen
class Release:
    """An installed release, which hides any other version of the package."""

    folder: Path

    def run_python(self, *arguments: str | Path, expected: int = PASS) -> str:
        env = {**os.environ, "PYTHONPATH": str(self.folder)}
        command = [sys.executable, *arguments]
        result = subprocess.run(command, cwd=ROOT, env=env, capture_output=True, text=True, timeout=600)
        assert result.returncode == expected, result.stdout + result.stderr
        return result.stdout

    def find_violation(self, spec: str | Path, trace: Path) -> str:
        """Save a counterexample, and return the property that it violates."""
        self.run_python("-m", "checker", "check", spec, "--no-cache", "--save-trace", trace, expected=FAIL)
        return json.loads(trace.read_text())["property"]

    def assert_holds(self, spec: str | Path) -> None:
        result = json.loads(self.run_python("-m", "checker", "check", spec, "--no-cache", "--format", "json"))
        assert result["engine"] == "tables"
        assert not result["bounds_reached"]

    def replay(self, spec: str | Path, trace: Path) -> str:
        return self.run_python("-m", "checker", "replay", spec, trace)


Install = Callable[[str, str], Release]


@pytest.fixture(scope="module")
def install(tmp_path_factory: pytest.TempPathFactory) -> Install:
    pip = [sys.executable, "-m", "pip", "install"]
    if find_spec("pip") is None:  # uv creates environments without it
        pip = ["uv", "pip", "install", "--python", sys.executable]

    @cache
    def install_release(name: str, version: str) -> Release:
        # The checker recognises third-party code by the name of this folder.
        folder = tmp_path_factory.mktemp(name) / "site-packages"
        requirements = [f"{name}=={version}", *DEPENDENCIES.get(name, [])]
        subprocess.run([*pip, "--quiet", "--no-deps", "--target", folder, *requirements], check=True)
        return Release(folder)

    return install_release


@pytest.mark.parametrize(
    ("name", "faulty", "fixed", "spec", "violated"),
    [
        # https://github.com/redis/redis-py/issues/3847
        pytest.param(
            "redis", "6.4.0", "8.2.1", LOCK_RELEASE, "lock_is_free", id="redis-3847", marks=needs_redis
        ),
        pytest.param(
            "rq",
            "1.10.1",
            "1.11.0",
            SPECS / "rq_dependency.py",
            "dependent_is_queued",
            id="rq-1605",
            marks=needs_redis,
        ),
        pytest.param(
            "aiorwlock",
            "1.5.0",
            "1.5.1",
            SPECS / "aiorwlock_cancelled_waiter.py",
            "deadlock_freedom",
            id="aiorwlock-400",
        ),
        pytest.param(
            "anyio",
            "4.13.0",
            "4.14.0",
            SPECS / "anyio_cancelled_waiter.py",
            "deadlock_freedom",
            id="anyio-1145",
        ),
    ],
)
def test_a_faulty_release_fails_and_its_fix_passes(
    name: str, faulty: str, fixed: str, spec: Path, violated: str, install: Install, tmp_path: Path
) -> None:
    assert install(name, faulty).find_violation(spec, tmp_path / "trace.json") == violated
    install(name, fixed).assert_holds(spec)


@needs_redis
def test_a_saved_trace_reproduces_the_bug_only_in_the_faulty_release(
    install: Install, tmp_path: Path
) -> None:
    faulty, fixed, trace = install("redis", "6.4.0"), install("redis", "8.2.1"), tmp_path / "trace.json"
    faulty.find_violation(LOCK_RELEASE, trace)
    assert "`lock_is_free` is reproduced" in faulty.replay(LOCK_RELEASE, trace)
    assert "`lock_is_free` is not reproduced" in fixed.replay(LOCK_RELEASE, trace)


@pytest.mark.parametrize(
    ("name", "version", "spec"),
    [
        ("aiojobs", "1.4.0", "aiojobs_scheduler.py:Scheduling"),
        ("asyncstdlib", "3.14.0", "asyncstdlib_sharing.py:Tee"),
        ("asyncstdlib", "3.14.0", "asyncstdlib_sharing.py:CachedProperty"),
        ("asyncstdlib", "3.14.0", "asyncstdlib_sharing.py:LruCache"),
        ("cashews", "7.6.0", "cashews_locks.py:Locked"),
        ("cashews", "7.6.0", "cashews_locks.py:RateLimit"),
    ],
)
def test_a_documented_guarantee_holds(name: str, version: str, spec: str, install: Install) -> None:
    install(name, version).assert_holds(SPECS / spec)


def test_a_job_outlives_its_scheduler_as_on_real_asyncio(install: Install, tmp_path: Path) -> None:
    release, spec = install("aiojobs", "1.4.0"), SPECS / "aiojobs_scheduler.py:Closing"
    assert release.find_violation(spec, tmp_path / "trace.json") == "no_job_runs_after_close"
    assert (
        release.run_python(SPECS / "aiojobs_on_asyncio.py") == "closed: True, jobs: 0, running: ['blocked']\n"
    )


def test_the_page_shows_the_spec_that_is_tested() -> None:
    code = LOCK_RELEASE.read_text().partition("\n\n")[2]
    assert code in (ROOT / "docs" / "asyncio.md").read_text()
