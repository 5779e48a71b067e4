"""Options are validated once, before any search, and reach both engines."""

from math import nan
from pathlib import Path
from typing import Any

import pytest

from checker.api import prove, simulate
from checker.checking.one_check import run_check
from checker.engine.native.partitions import ray_pool
from checker.engine.native.partitions.distributed_search import PoolPlan
from checker.engine.search.options import CheckOptions
from checker.engine.search.storage import DiskOptions, RayOptions
from checker.lang.errors import CallError
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.engine.native.partitions.local_pool import LocalPool
from tests.one_search import check

SEEDS = range(1, 6)


@pytest.mark.parametrize(
    ("function", "option", "value"),
    [
        (check, "engine", "nonsense"),
        (check, "search", "best"),
        (check, "max_states", 0),
        (check, "max_states", "many"),
        (check, "max_depth", -1),
        (check, "timeout_s", -1),
        (check, "timeout_s", nan),
        (check, "memory_gib", -0.5),
        (check, "compact_bits", 8),
        (check, "seed", 1.5),
        (check, "workers", "2"),
        (check, "ray", RayOptions("local", 0)),
        (simulate, "engine", "nonsense"),
        (simulate, "behaviours", 0),
        (simulate, "depth", -1),
        (prove, "method", "magic"),
        (prove, "depth", -1),
        (prove, "query_timeout_s", -1),
        (prove, "memory_gib", -1),
    ],
)
def test_an_invalid_value_is_a_call_error(function: Any, option: str, value: object) -> None:
    with pytest.raises(CallError, match=option) as raised:
        function(TwoPhaseCommit(rms=2), **{option: value})
    assert raised.value.problem.code == "call/invalid-option"


def search(**options: Any) -> tuple[object, tuple[object, ...]]:
    """Return the number of states, and the states of every witness."""
    result = check(TwoPhaseCommit(rms=3), temporal=False, symmetry=False, **options)
    assert result.holds
    assert result.states is not None
    traces = [prop.trace for prop in result.properties if prop.trace is not None]
    counts = result.states.distinct, result.states.generated
    return counts, tuple(tuple(step.state for step in trace.steps) for trace in traces)


@pytest.mark.parametrize("order", ["bfs", "dfs"])
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_seed_changes_traces_but_no_count(engine: str, order: str) -> None:
    results = [search(engine=engine, search=order, seed=seed) for seed in SEEDS]
    assert {counts for counts, _ in results} == {search(engine=engine)[0]}
    assert len({traces for _, traces in results}) > 1
    assert search(engine=engine, search=order, seed=SEEDS[0]) == results[0]


def test_a_seed_gives_the_same_trace_wherever_the_states_are(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ray_pool, "plan_pool", lambda _: PoolPlan(2, lambda job, _: LocalPool(job)))
    expected = search(engine="native", seed=3, workers=1)
    assert expected != search(engine="native")
    assert search(engine="native", seed=3, workers=2) == expected
    assert search(seed=3, disk=DiskOptions(tmp_path / "states", parts=4)) == expected
    assert search(seed=3, ray="local") == expected


def test_workers_do_not_choose_the_engine() -> None:
    assert check(TwoPhaseCommit(rms=2), workers=2).engine == "python"


def test_a_search_that_is_known_to_be_large_starts_natively() -> None:
    result = run_check(TwoPhaseCommit(), CheckOptions(workers=2, skips_trial=True))
    assert (result.engine, result.workers) == ("native", 2)
    assert check(TwoPhaseCommit(rms=2)).engine == "python"
