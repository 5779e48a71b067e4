"""A search starts on a quick build, and moves to an optimised one only if it proves long."""

import shlex
from collections import defaultdict
from collections.abc import Callable
from math import inf
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import psutil
import pytest

from checker.engine.native import cache, flags, optimised_build
from checker.engine.native.audit import Audit
from checker.engine.native.engine import NativeSearch
from checker.engine.native.optimised_build import BackgroundBuild, Superseded
from checker.engine.search.budget import Budget, Meter, Progress
from checker.result.result import Result
from specs.transactions.two_phase_commit import TwoPhaseCommitUnilateralAbort
from tests.one_search import check

SOURCE = cache.Source("int answer(void) { return 42; }\n", "model", "identity")


@pytest.fixture(autouse=True)
def _empty_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path))
    monkeypatch.delenv("CFLAGS", raising=False)
    monkeypatch.setattr(optimised_build, "_searched_s", defaultdict(float))
    monkeypatch.setattr(optimised_build, "LONG_SEARCH_S", 0.0)


def use_compiler(script: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CC", shlex.join(["sh", "-c", script]))


def finish(build: BackgroundBuild) -> None:
    """Start a build, wait for it, and poll again."""
    build.poll()
    build._thread.join()
    build.poll()


def test_the_result_does_not_depend_on_the_build(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    supervise = NativeSearch._supervise
    builds: list[str] = []
    restart = False

    def supervise_slowly(self: Any, audit: Audit) -> Any:
        builds.append("quick" if self.model.is_quick else "optimised")
        stopped = supervise(self, audit)
        if restart and self.model.is_quick:
            finish(self.on_poll.__self__)
        return stopped

    def run(progress: Callable[[Progress], None] | None = None) -> tuple[Any, ...]:
        builds.clear()
        result: Result = check(
            TwoPhaseCommitUnilateralAbort(), engine="native", temporal=False, progress=progress
        )
        assert result.exit_code == 1
        return result.states, result.properties, result.actions

    monkeypatch.setattr(NativeSearch, "_supervise", supervise_slowly)
    monkeypatch.setattr(optimised_build, "LONG_SEARCH_S", inf)
    monkeypatch.setattr(optimised_build, "MANY_SEARCHES_S", inf)
    reports: list[Progress] = []
    expected = run(reports.append)
    assert builds == ["quick"]
    assert reports[0].compiling
    assert len([*tmp_path.glob("TwoPhase*.so")]) == 1

    quick = {*tmp_path.glob("*.so")}
    monkeypatch.setattr(optimised_build, "LONG_SEARCH_S", 0.0)
    restart = True
    assert run() == expected
    assert builds == ["quick", "optimised"]

    reports.clear()
    assert run(reports.append) == expected
    assert builds == ["optimised"]
    assert not any(report.compiling for report in reports)

    (optimised,) = {*tmp_path.glob("*.so")} - quick
    hidden = optimised.rename(tmp_path / "hidden.so")
    monkeypatch.setattr(optimised_build, "MANY_SEARCHES_S", 0.0)
    monkeypatch.setattr("checker.checking.native_search.build_optimised", lambda *_: hidden)
    assert run() == expected
    assert builds == ["optimised"]


def test_only_the_threads_of_a_search_count_towards_a_build(monkeypatch: pytest.MonkeyPatch) -> None:
    """The calling thread audits each of many short searches, for longer than they take."""
    clock = SimpleNamespace(monotonic=lambda: total, process_time=lambda: total, thread_time=lambda: own)
    monkeypatch.setattr(optimised_build, "time", clock)
    total = own = 0.0
    with BackgroundBuild(SOURCE, Meter(Budget())):
        total, own = 100.0, 99.0
    assert not optimised_build.is_worth_waiting_for(SOURCE)
    with BackgroundBuild(SOURCE, Meter(Budget())):
        total += optimised_build.MANY_SEARCHES_S
    assert optimised_build.is_worth_waiting_for(SOURCE)


def test_the_end_of_a_search_kills_the_compiler(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    use_compiler("exec sleep 600", monkeypatch)
    before = psutil.Process().children()
    with BackgroundBuild(SOURCE, Meter(Budget())) as build:
        build.poll()
    assert {*psutil.Process().children()} <= {*before}
    assert not [*tmp_path.iterdir()]


def test_a_failed_build_does_not_end_the_search(monkeypatch: pytest.MonkeyPatch) -> None:
    use_compiler("exit 1", monkeypatch)
    with BackgroundBuild(SOURCE, Meter(Budget())) as build:
        finish(build)


def test_a_search_with_a_small_budget_starts_no_build() -> None:
    with BackgroundBuild(SOURCE, Meter(Budget(max_states=1_000_000))) as build:
        build.poll()
        assert build._thread.ident is None


def test_a_search_restarts_only_if_it_has_time_to_catch_up() -> None:
    with BackgroundBuild(SOURCE, Meter(Budget(timeout_s=0))) as build:
        finish(build)
    with pytest.raises(Superseded), BackgroundBuild(SOURCE, Meter(Budget(timeout_s=3600))) as build:
        finish(build)


@pytest.mark.parametrize(("cflags", "is_fixed"), [("", False), ("-g", False), ("-g -O2", True)])
def test_cflags_can_fix_the_level(cflags: str, is_fixed: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CFLAGS", cflags)
    assert flags.has_fixed_level() == is_fixed
