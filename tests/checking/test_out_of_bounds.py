"""Invariants and step properties are checked on every successor that leaves the bounds of its types."""

import json
from pathlib import Path
from typing import Annotated, Any

import pytest

from checker.api import simulate
from checker.explorer.simulator import Simulator
from checker.explorer.trace_conversion import steps_of_trace
from checker.explorer.view import build_view
from checker.lang import (
    Bag,
    Between,
    Capacity,
    Formula,
    Map,
    MaxLen,
    Model,
    Size,
    Sort,
    action,
    always,
    eventually,
    evolve,
    frozen,
    initial,
    temporal,
)
from checker.lang.errors import SpecError
from checker.report import as_itf, text
from checker.result.codec import decode
from checker.result.result import Evidence, Result
from tests.one_search import check

Bit = Annotated[int, Between(0, 1)]


class Node(Sort):
    """Owns a counter."""


@frozen
class Store:
    phase: Annotated[int, Between(0, 3)]
    counts: Map[Node, Bit]
    log: Annotated[tuple[bool, ...], MaxLen(1)] = ()
    queue: Annotated[Bag[bool], Capacity(1)] = Bag()
    owners: Annotated[frozenset[Node], Capacity(1)] = frozenset()
    last: Bit | None = None
    seen: frozenset[Bit] = frozenset()  # a bit set, so generated code leaves an overflow to CPython
    level: Bit = 0


@frozen
class Overflowing(Model[Store]):
    """Every bound is exceeded from the first state on, but the properties only object in phase 2."""

    nodes: Size[Node] = 2

    @initial
    def start(self) -> Store:
        return Store(0, Map.fill(self.every(Node), 0))

    @action(fair="weak")
    def advance(self, s: Store) -> Store:
        return evolve(s, phase=(s.phase + 1) % 4)

    @action
    def mark(self, s: Store, n: Node) -> Store:
        return evolve(s, counts=s.counts.set(n, 1))

    @action
    def count(self, s: Store, n: Node) -> Store | None:
        return evolve(s, counts=s.counts.set(n, 2)) if s.counts[n] == 1 else None

    @action
    def append(self, s: Store) -> Store:
        return evolve(s, log=(*s.log, True, True))

    @action
    def enqueue(self, s: Store) -> Store:
        return evolve(s, queue=s.queue.add(True).add(True))

    @action
    def share(self, s: Store) -> Store:
        return evolve(s, owners=self.every(Node))

    @action
    def remember(self, s: Store) -> Store:
        return evolve(s, last=s.level - 1)

    @action
    def see(self, s: Store) -> Store:
        return evolve(s, seen=s.seen | {s.level + 2})

    @action
    def jump(self, s: Store) -> Store:
        return evolve(s, level=s.level + 2)

    @action
    def leap(self, s: Store) -> Store:
        return evolve(s, level=s.level + 1000)  # too large for the field in generated code

    @always
    def small_counts(self, s: Store) -> bool:
        return s.phase != 2 or all(count <= 1 for count in s.counts.values())

    @always
    def short_log(self, s: Store) -> bool:
        return s.phase != 2 or len(s.log) <= 1

    @always
    def short_queue(self, s: Store) -> bool:
        return s.phase != 2 or s.queue.total() <= 1

    @always
    def one_owner(self, s: Store) -> bool:
        return s.phase != 2 or len(s.owners) <= 1

    @always
    def last_is_natural(self, s: Store) -> bool:
        return s.phase != 2 or s.last is None or s.last >= 0

    @always
    def sees_bits(self, s: Store) -> bool:
        return s.phase != 2 or all(value <= 1 for value in s.seen)

    @always
    def never_jumps(self, s: Store, after: Store) -> bool:
        return s.phase != 2 or after.level != s.level + 2

    @always
    def never_leaps(self, s: Store, after: Store) -> bool:
        return s.phase != 2 or after.level < 100

    @always
    def valid_phase(self, s: Store) -> bool:
        return s.phase <= 3

    @temporal
    def gets_on(self) -> Formula[Store]:
        return eventually(lambda s: s.phase == 1)


EXPECTED = {
    "small_counts": ("count", 4),
    "short_log": ("append", 3),
    "short_queue": ("enqueue", 3),
    "one_owner": ("share", 3),
    "last_is_natural": ("remember", 3),
    "sees_bits": ("see", 3),
    "never_jumps": ("jump", 3),
    "never_leaps": ("leap", 3),
}
"""The last action and the length of a shortest counterexample."""


def endings(result: Result) -> dict[str, tuple[str | None, int]]:
    traces = {prop.name: prop.trace for prop in result.violated}
    return {name: (trace.steps[-1].action, len(trace.steps) - 1) for name, trace in traces.items() if trace}


@pytest.mark.parametrize("symmetry", [True, False])
@pytest.mark.parametrize("engine", ["python", "native"])
def test_every_type_of_bound_gives_a_shortest_counterexample(engine: Any, symmetry: bool) -> None:
    result = check(Overflowing(), engine=engine, symmetry=symmetry, keep_going=True)
    assert endings(result) == EXPECTED
    assert result.exit_code == 1
    assert result["valid_phase"].verdict.evidence is Evidence.WITHIN_BOUNDS
    assert result["gets_on"].holds
    assert result.states is not None
    assert result.states.distinct == (12 if symmetry else 16)


@pytest.mark.parametrize("mode", ["workers", "compact", "disk"])
def test_the_native_modes_agree(mode: str, tmp_path: Path) -> None:
    options: Any = {
        "workers": {"workers": 3},
        "compact": {"compact_bits": 64},
        "disk": {"disk": tmp_path / "d"},
    }[mode]
    result = check(Overflowing(), engine="native", keep_going=True, temporal=False, **options)
    assert endings(result) == EXPECTED


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_each_violation_ends_a_search(engine: Any, search: Any) -> None:
    for name, (last, _) in EXPECTED.items():
        result = check(Overflowing(), engine=engine, search=search, properties=[name])
        assert endings(result)[name][0] == last


@pytest.mark.parametrize("name", EXPECTED)
def test_a_simulation_checks_the_successors_that_it_cannot_take(name: str) -> None:
    result = simulate(Overflowing(), engine="python", properties=[name], behaviours=20, depth=20, seed=1)
    assert endings(result)[name][0] == EXPECTED[name][0]


def test_the_trace_can_be_printed_saved_and_explored() -> None:
    result = check(Overflowing(), engine="python", keep_going=True)
    assert "never_leaps" in text.render(result)
    game = Simulator(Overflowing())
    for prop in result.violated:
        assert prop.trace is not None
        saved = json.loads(as_itf.render_trace(result, prop))["states"][-1]
        assert decode(saved, prop.trace.state_type, bounded=False) == prop.trace.steps[-1].state
        moments = game.follow(steps_of_trace(game, prop.trace)).states
        assert len(moments) == len(prop.trace.steps)
        assert not moments[-1].truth[prop.name]
        assert not build_view(game, moments, len(moments) - 1)["steps"]["moves"]


@frozen
class Count:
    n: Annotated[int, Between(0, 2)]


@frozen
class Counter(Model[Count]):
    first: int = 0

    @initial
    def start(self) -> Count:
        return Count(self.first)

    @action
    def add(self, s: Count, amount: Annotated[int, Between(1, 3)]) -> Count:
        return Count(s.n + 4 - amount)

    @always
    def is_small(self, s: Count) -> bool:
        return s.n <= 2

    @always
    def is_below_two(self, s: Count) -> bool:
        return s.n < 2

    @always
    def has_a_name(self, s: Count) -> bool:
        return (1, 2, 3)[s.n] > 0


@pytest.mark.parametrize("engine", ["python", "native"])
def test_an_equally_short_counterexample_within_the_bounds_is_preferred(engine: Any) -> None:
    trace = check(Counter(), engine=engine, properties=["is_below_two"])["is_below_two"].trace
    assert trace is not None
    assert trace.steps[-1].state == Count(2)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_an_invariant_that_raises_out_of_bounds_is_an_error(engine: Any) -> None:
    with pytest.raises(SpecError) as raised:
        check(Counter(), engine=engine, properties=["has_a_name"])
    assert raised.value.problem.code == "property/raises"
    assert any("exceeds the bound `n: 0..2" in note for note in raised.value.problem.notes)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_an_initial_state_out_of_bounds_never_passes(engine: Any) -> None:
    assert endings(check(Counter(first=3), engine=engine, properties=["is_small"])) == {"is_small": (None, 0)}
    with pytest.raises(SpecError) as raised:
        check(Counter(first=3), engine=engine, properties=["deadlock_freedom"])
    assert raised.value.problem.code == "state/outside-bounds"


def test_a_native_simulation_checks_the_successors_that_it_cannot_take() -> None:
    result = simulate(Counter(), engine="native", properties=["is_small"], behaviours=5, depth=5, seed=1)
    assert endings(result) == {"is_small": ("add", 1)}
