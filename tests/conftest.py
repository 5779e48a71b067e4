"""Golden files, and choices of tests that take less time than all of them.

Golden files are exact texts under tests/golden, rewritten by `pytest --rewrite` and reviewed as diffs.

- `--quick` runs the tests in `tests/quick.txt`, which `tests/choose_quick.py` writes.  `--rest` runs all others.
- `--minutes N` shuffles the tests, and skips those that are due after N minutes.  The end of the run shows the seed, and
  `--draw SEED` repeats the order.
"""

from __future__ import annotations

import gc
import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from random import Random

import pytest
from hypothesis import HealthCheck, settings

os.environ["QUORATE_NO_CACHE"] = "1"  # a test of a check needs a check
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # hundreds of commands import the same modules
sys.dont_write_bytecode = False  # pytest takes as long to rewrite assertions as to collect all tests

settings.register_profile("any machine", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("any machine")  # no test looks at a clock

GOLDEN = Path(__file__).parent / "golden"

Golden = Callable[[str, str], None]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite", action="store_true", help="write what is now printed into the golden files")
    parser.addoption("--minutes", type=float, help="begin no test after so many minutes")
    parser.addoption("--quick", action="store_true", help="the tests that notice most in little time")
    parser.addoption("--rest", action="store_true", help="the tests that --quick leaves out")
    parser.addoption("--draw", type=int, metavar="SEED", help="the order of the tests with --minutes")


UNTIL = "QUORATE_TESTS_UNTIL"
"""The moment after which no test begins, for all processes of a run."""


def pytest_configure(config: pytest.Config) -> None:
    """Look at the clock once, before there are other processes."""
    if config.getoption("--quick") and config.getoption("--rest"):
        raise pytest.UsageError("--quick and --rest exclude each other: without both, all these tests run")
    searches_for_long = re.search(r"(?<!not )\b(slow|library)\b", config.option.markexpr)
    os.environ.setdefault("CFLAGS", "-O1" if searches_for_long else "-O0")  # hundreds of models are compiled
    if config.getoption("--draw") is None:
        # The workers of `-n` must have the same order: they inherit the environment.
        config.option.draw = int(os.environ.setdefault("QUORATE_DRAW", str(int.from_bytes(os.urandom(3)))))
    minutes = config.getoption("--minutes")
    if minutes is not None and minutes <= 0:
        raise pytest.UsageError(f"--minutes {minutes:g} would skip every test: give more than 0")
    if minutes is not None:
        os.environ.setdefault(UNTIL, str(time.time() + 60 * minutes))


COSTS = Path(__file__).with_name("costs.txt")


@cache
def slow() -> frozenset[str]:
    """The tests that `python tests/costs.py` has found to be slow."""
    return frozenset(line.partition(" ")[2] for line in COSTS.read_text(encoding="utf-8").splitlines())


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """From which seed the order was drawn, also with `-q`."""
    if config.getoption("--minutes") is not None:
        terminalreporter.write_line(f"To run the tests in the same order again: --draw {config.option.draw}")


@pytest.hookimpl(hookwrapper=True)
def pytest_collection() -> Iterator[None]:
    """Look for no garbage while ten thousand tests are made, and never again among them."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()


QUICK = Path(__file__).with_name("quick.txt")


@cache
def quick() -> frozenset[str]:
    """The quick tests, and their files."""
    tests = QUICK.read_text(encoding="utf-8").splitlines()
    return frozenset([*tests, *(test.partition("::")[0] for test in tests)])


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not even import a file that has no quick test."""
    if not config.getoption("--quick") or collection_path.suffix != ".py":
        return None
    return collection_path.relative_to(QUICK.parents[1]).as_posix() not in quick() or None


LIBRARY = (
    "interpreter/test_twins.py",
    "native/emit/test_graphs.py",
    "native/symmetry/test_searches.py",
    "native/test_engine.py",
    "native/test_graph.py",
    "refinement/test_check.py",
    "specs/test_models.py",
    "specs/test_proofs.py",
    "symbolic/test_specs.py",
)
"""Files whose tests go through the whole library."""
EXAMPLE = re.compile("two-?phase-?commit(?!-site)", re.IGNORECASE)
"""The spec that is enough for the default run."""


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Mark what goes through the library.  If there may not be time for all, let others come first in each run."""
    for item in items:
        if item.path.as_posix().endswith(LIBRARY) and "[" in item.name and not EXAMPLE.search(item.name):
            item.add_marker(pytest.mark.library)
        elif item.nodeid in slow():
            item.add_marker(pytest.mark.slow)
    if config.getoption("--quick") or config.getoption("--rest"):
        wanted = config.getoption("--quick")
        config.hook.pytest_deselected(
            items=[item for item in items if (item.nodeid in quick()) is not wanted]
        )
        items[:] = [item for item in items if (item.nodeid in quick()) is wanted]
    if UNTIL in os.environ:
        Random(config.option.draw).shuffle(items)


def pytest_make_parametrize_id(val: object, argname: str) -> str | None:
    """A case has the same name everywhere.  So the project's files are named from its folder on, and bytes give no name.

    Archives hold the time of day, and each worker would have names of its own.
    """
    if isinstance(val, bytes):
        return argname
    root = f"{COSTS.parents[1]}/"
    return val.replace(root, "") if isinstance(val, str) and root in val else None


def pytest_runtest_setup() -> None:
    """Begin nothing when the time is over."""
    if time.time() > float(os.environ.get(UNTIL, "inf")):
        pytest.skip("the time for tests is over")


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Golden:
    """`golden(name, text)`: the text is what tests/golden/<name> holds, to the letter."""

    def compare(name: str, actual: str) -> None:
        file = GOLDEN / name
        if request.config.getoption("--rewrite"):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(actual, encoding="utf-8")
            return
        assert file.is_file(), f"no golden file {name}: run pytest --rewrite and review it"
        assert actual == file.read_text(encoding="utf-8"), f"{name} differs; if it should, pytest --rewrite"

    return compare
