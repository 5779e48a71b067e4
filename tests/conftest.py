"""Shared test configuration: golden files, and the settings that make every run the same."""

import gc
import os
import sys
from collections.abc import Callable, Generator, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from checker.cli import watch
from checker.cli.streams import GC_THRESHOLD
from checker.lang.owners import location_of
from checker.library.imports import finder
from checker.library.separation import remove_modules

pytest_plugins = ["tests.suite.batches", "tests.suite.tiers", "tests.suite.results"]

os.environ["QUORATE_NO_CACHE"] = "1"  # a test of a check needs a check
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


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite", action="store_true", help="write the current output into the golden files")
    parser.addoption("--no-skips", action="store_true", help="fail a test that would be skipped")


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector away from the long-lived test items, and then tune it as the command does."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(GC_THRESHOLD)
        gc.enable()


def pytest_sessionfinish() -> None:
    """Pytest ends with five full collections, which take a second in each of CI's many processes."""
    gc.freeze()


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


@pytest.fixture(autouse=True, scope="module")
def _forget_earlier_specs(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Their folders would become inputs of later specs, and their modules would slow down every load."""
    finder().folders.clear()
    folder = str(tmp_path_factory.getbasetemp())
    modules = sys.modules.copy()
    remove_modules(name for name in modules if str(location_of(modules[name])).startswith(folder))
