"""Measures what tests cost, and writes `tests/costs.txt`, whose tests are marked `slow`.

    python tests/costs.py               all tests of the default run
    python tests/costs.py tests/lang    those of a folder; the rest of the list stays

Processor time is measured, with that of child processes, so that a busy machine changes little.  As a plugin, `-p tests.costs`,
this module writes the costs of all tests and files to the file `QUORATE_COSTS`.
"""

from __future__ import annotations

import json
import os
import sys
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from resource import RUSAGE_CHILDREN, RUSAGE_SELF, getrusage
from typing import Any

import pytest

SLOW_S = 2
"""Processor time from which on a test is marked `slow`."""
MEASURED = "QUORATE_COSTS"
LIST = Path(__file__).with_name("costs.txt")


def spent_s() -> float:
    """Processor time so far."""
    return sum(sum(getrusage(who)[:2]) for who in (RUSAGE_SELF, RUSAGE_CHILDREN))


class Costs:
    """A plugin that writes down what each test takes, without what it shares with others: these would begin with the same."""

    def __init__(self) -> None:
        self.of: dict[str, float] = {}
        self.left_out: set[str] = set()
        self.of_file: dict[str, float] = defaultdict(float)
        """The import of a file, and what its tests share."""
        self.failed: set[str] = set()
        self._shared = 0.0

    @pytest.hookimpl(hookwrapper=True)
    def pytest_make_collect_report(self, collector: pytest.Collector) -> Iterator[None]:
        """The import of a file."""
        before = spent_s()
        yield
        self.of_file[collector.nodeid] += spent_s() - before

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """A test that fails has not done its work."""
        if report.failed:
            self.failed.add(report.nodeid)

    def pytest_sessionfinish(self) -> None:
        """Write all costs, where they are asked for."""
        if MEASURED in os.environ:
            passed = {test: cost for test, cost in self.of.items() if test not in self.failed}
            Path(os.environ[MEASURED]).write_text(json.dumps(passed | self.of_file), encoding="utf-8")

    def pytest_deselected(self, items: Sequence[pytest.Item]) -> None:
        """Slow tests are not run, and their costs stay."""
        self.left_out.update(item.nodeid for item in items)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Iterator[None]:
        """From the first fixture to the last."""
        self._shared, before = 0, spent_s()
        yield
        self.of[item.nodeid] = spent_s() - before - self._shared
        self.of_file[file_of(item.nodeid)] += self._shared

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[Any]) -> Iterator[None]:
        """What a module or a run shares, such as a compiled library."""
        before = spent_s()
        yield
        if fixturedef.scope != "function":
            self._shared += spent_s() - before

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item, nextitem: pytest.Item | None) -> Iterator[None]:
        """The last test of a module also ends the processes that the module has shared."""
        before = spent_s()
        yield
        if nextitem is None or nextitem.path != item.path:
            self._shared += spent_s() - before


def listed(
    measured: Mapping[str, float], before: Mapping[str, float], left_out: Collection[str] = ()
) -> dict[str, float]:
    """The list anew.  What was not measured stays: other files, and tests that were left out."""
    files = {file_of(test) for test in measured}
    found = {test: cost for test, cost in before.items() if file_of(test) not in files or test in left_out}
    return found | {test: cost for test, cost in measured.items() if cost > SLOW_S}


def pytest_configure(config: pytest.Config) -> None:
    """As a plugin."""
    config.pluginmanager.register(Costs())


def file_of(test: str) -> str:
    """The file in which a test stands."""
    return test.partition("::")[0]


def function_of(test: str) -> str:
    """A test without its case."""
    return test.partition("[")[0]


def written(costs: Mapping[str, float]) -> str:
    """The list as text: a test on each line, in the order of their names."""
    return "".join(f"{cost:.1f} {test}\n" for test, cost in sorted(costs.items()))


def main() -> int:
    """Run the tests that the command line names."""
    sys.path.remove(
        str(LIST.parent)
    )  # where Python puts it for a script: `tests/impl` would be taken for `impl`
    costs = Costs()
    code = pytest.main(["-q", "-n", "0", *sys.argv[1:]], plugins=[costs])
    lines = LIST.read_text(encoding="utf-8").splitlines()
    before = {test: float(cost) for cost, test in (line.split(" ", 1) for line in lines)}
    LIST.write_text(written(listed(costs.of, before, costs.left_out)), encoding="utf-8")
    return int(code)


if __name__ == "__main__":
    sys.exit(main())
