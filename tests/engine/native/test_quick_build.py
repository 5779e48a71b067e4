"""Quick builds share one runtime, which is compiled ahead, and give the results of a single unit."""

import shlex
from pathlib import Path

import psutil
import pytest
from attrs import evolve
from quorate import simulate

from checker.engine.native import cache, quick_build
from checker.engine.native.compiler import require_compiler
from checker.lang.errors import CallError
from checker.library.discovery import find
from tests.one_search import check

UNIT = cache.Unit("int answer(void) { return 42; }\n", "model")


@pytest.fixture(autouse=True)
def _empty_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cache.stop_builds()
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path))
    monkeypatch.delenv("CFLAGS", raising=False)


def summarise(spec: str):
    model = find(spec)()
    results = (run(model, engine="native", workers=1) for run in (check, simulate))
    return [(result.states, result.properties, result.actions, result.bounds_reached) for result in results]


def test_models_share_a_runtime_and_agree_with_a_single_unit(tmp_path: Path, monkeypatch) -> None:
    specs = "two-phase-commit-decides-early", "paxos"
    quick = [summarise(spec) for spec in specs]
    assert len([*tmp_path.glob("runtime-*.o")]) == 1
    monkeypatch.setenv("CFLAGS", "-O0")
    assert [summarise(spec) for spec in specs] == quick
    assert len([*tmp_path.glob("runtime-*.o")]) == 1


def test_a_model_beyond_the_capacities_gets_a_larger_runtime(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setitem(quick_build.CAPACITIES, "ACTIONS", 1)
    result = check(find("paxos")(), engine="native", symmetry=False, temporal=False)
    assert (result.holds, result.states.distinct) == (True, 3921)
    compiler = evolve(require_compiler(), quick=True)
    assert cache.find(quick_build.runtime_unit(quick_build.GROWTH), compiler) is not None


def test_a_unit_that_was_built_ahead_is_not_built_again(tmp_path: Path, monkeypatch) -> None:
    cache.build_ahead(UNIT, require_compiler())
    monkeypatch.delattr(cache, "_build")
    assert cache.build(UNIT, require_compiler()) == cache.find(UNIT, require_compiler())
    assert not [*tmp_path.glob("building-*")]


def test_a_build_that_failed_ahead_is_reported_when_it_is_needed() -> None:
    broken = evolve(UNIT, text="not C")
    cache.build_ahead(broken, require_compiler())
    with pytest.raises(CallError, match="failed to compile"):
        cache.build(broken, require_compiler())


def test_an_unfinished_build_is_killed_and_not_cached(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv(
        "CC", shlex.join(["sh", "-c", 'for last; do :; done; echo half >"$last"; exec sleep 600'])
    )
    before = {*psutil.Process().children()}
    cache.build_ahead(UNIT, require_compiler())
    assert {*psutil.Process().children()} - before
    cache.stop_builds()
    assert {*psutil.Process().children()} <= before
    assert not [*tmp_path.iterdir()]
