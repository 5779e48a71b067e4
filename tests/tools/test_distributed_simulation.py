"""A distributed simulation generates the same behaviours and results as a local one."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pytest

from checker.api import simulate
from checker.engine.search.options import CheckOptions, Walks
from checker.library.discovery import find
from checker.tools import distributed_simulation
from checker.tools.distributed_simulation import SimulationRequest, simulate_on_cluster, split_request
from tests.engine.search.test_simulate import summarise


@pytest.fixture(autouse=True)
def _one_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fake a cluster with three processors, whose tasks run sequentially in this process."""

    def side_by_side(
        function: Any, inputs: Sequence[Any], _: int, stopped: Callable[[], bool]
    ) -> Iterator[Any]:
        return (function(input_, lambda: False) for input_ in inputs if not stopped())

    monkeypatch.setattr(distributed_simulation, "side_by_side", side_by_side)
    monkeypatch.setattr(distributed_simulation, "machines", lambda: [("a", 1), ("b", 2)])


def make_request(spec: str, behaviours: int = 100, **options: Any) -> SimulationRequest:
    return SimulationRequest(spec, (), CheckOptions(seed=3, walks=Walks(behaviours, 30)), **options)


@pytest.mark.parametrize(
    ("spec", "violated"),
    [("two-phase-commit", []), ("two-phase-commit-decides-early", ["commit_validity"])],
)
def test_a_cluster_gives_the_same_result_as_one_thread(spec: str, violated: list[str]) -> None:
    """That includes the violation, and the first behaviour that reaches a `sometimes`."""
    result = simulate_on_cluster(make_request(spec))
    assert summarise(result) == summarise(
        simulate(find(spec)(), behaviours=100, depth=30, seed=3, engine="native", workers=1)
    )
    assert [prop.name for prop in result.violated] == violated


def test_each_behaviour_is_assigned_to_exactly_one_worker() -> None:
    numbers = [
        number
        for share in split_request(make_request("paxos", 103), 12)
        for number in range(share.walks.before, share.walks.before + share.walks.behaviours)
    ]
    assert numbers == [*range(103)]
    assert len(split_request(make_request("paxos", 5), 12)) == 5


def test_a_timeout_or_an_interrupt_is_reported() -> None:
    late = simulate_on_cluster(make_request("two-phase-commit", 10**8, deadline=1.0))
    interrupted = simulate_on_cluster(make_request("two-phase-commit"), stopped=lambda: True)
    assert "time budget" in (late.stopped or "")
    assert interrupted.stopped == "interrupted"
    assert {late.exit_code, interrupted.exit_code} == {3}
