"""Shared test configuration: golden files, shards, and the settings that make every run the same.

The tiers are the markers `slow` and `full`; CONTRIBUTING.md says which test belongs where.
"""

from __future__ import annotations

import gc
import os
import re
import sys
import zlib
from collections.abc import Callable, Generator, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from checker.cli import watch

os.environ["QUORATE_NO_CACHE"] = "1"  # a test of a check needs a check
os.environ.setdefault("CFLAGS", "-Og")  # hundreds of models are compiled, and most are small
os.environ.pop(
    "PYTEST_ADDOPTS", None
)  # already parsed; tests that run pytest elsewhere do not know our options
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # hundreds of commands import the same modules
sys.dont_write_bytecode = False  # pytest takes as long to rewrite assertions as to collect all tests

settings.register_profile(
    "deterministic",
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("deterministic")

ROOT = Path(__file__).parents[1]
GOLDEN = ROOT / "tests" / "golden"

Golden = Callable[[str, str], None]


def parse_shard(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"--shard {text}: write K/N with 1 <= K <= N, for example 2/4")
    return int(match[1]), int(match[2])


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite", action="store_true", help="write the current output into the golden files")
    parser.addoption("--shard", default="1/1", metavar="K/N", help="run shard K of N of the selected tests")
    parser.addoption("--no-skips", action="store_true", help="fail a test that would be skipped")


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector away from ten thousand long-lived test items."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Select a shard by a hash of the test id, so that adding a test moves no other."""
    index, count = parse_shard(config.getoption("--shard"))

    def is_in_shard(item: pytest.Item) -> bool:
        return zlib.crc32(item.nodeid.encode()) % count == index - 1

    config.hook.pytest_deselected(items=[item for item in items if not is_in_shard(item)])
    items[:] = filter(is_in_shard, items)


Report = pytest.TestReport | pytest.CollectReport


def fail_if_skipped(config: pytest.Config, report: Report) -> Report:
    if report.skipped and config.getoption("--no-skips") and not hasattr(report, "wasxfail"):
        _, _, reason = report.longrepr
        report.outcome, report.longrepr = "failed", f"--no-skips forbids this: {reason}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Report, Report]:
    return fail_if_skipped(item.config, (yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, Report, Report]:
    return fail_if_skipped(collector.config, (yield))


def pytest_make_parametrize_id(val: object, argname: str) -> str | None:
    """Give a case the same id on every machine: paths are relative, and bytes (archives hold a timestamp) are left out."""
    if isinstance(val, bytes):
        return argname
    root = f"{ROOT}/"
    return val.replace(root, "") if isinstance(val, str) and root in val else None


@pytest.fixture(autouse=True)
def _no_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine a command would print progress lines, and many tests compare standard error."""
    monkeypatch.setattr(watch, "FIRST_LINE_S", float("inf"))
    monkeypatch.setattr("checker.cli.watch.EARLY_RESULT_S", 3600)


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Golden:
    """`golden(name, text)` asserts that the text equals tests/golden/<name>."""

    def compare(name: str, actual: str) -> None:
        file = GOLDEN / name
        if request.config.getoption("--rewrite"):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(actual, encoding="utf-8")
            return
        assert file.is_file(), f"no golden file {name}: run pytest --rewrite and review it"
        assert actual == file.read_text(encoding="utf-8"), f"{name} differs; if it should, pytest --rewrite"

    return compare
