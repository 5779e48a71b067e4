"""The replay reaches rare branches of a large model, and reports what it cannot reach."""

import pytest

from checker.engine.coroutine_replay import coverage
from checker.engine.declare import declare
from checker.lang.errors import SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.result.diagnostics import WarningCode
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
class Rival(Sort): ...

class State(Shared):
    version: int = 0
    last: Rival | None = None

@frozen
class Spec(Model[State]):
    rivals: Size[Rival] = 1

    @process
    async def rival(self, s, me: Rival):
        for _ in range(4):
            await step()
            s.version += 1
            if s.last is not me:
                s.last = me

    @process
    async def client(self, s):
        for _ in range(4):
            seen = s.version
            await step()
            if s.version == seen:
                return
        {fallback}
"""


@restart_if_outgrown
def replay(model, transitions):
    coverage.replay_by_coverage(declare(model), transitions=transitions)


def limits_of(model):
    result = check(model, engine="python", larger_bounds=0)
    assert result.holds
    return [warning for warning in result.warnings if warning.code is WarningCode.NOT_REPLAYED]


@pytest.mark.parametrize("rivals", [1, 5])
def test_a_branch_after_four_conflicts_is_replayed(rivals, tmp_path):
    spec = load(SPEC.format(fallback="print(s.version.upper)"), tmp_path).Spec
    with pytest.raises(SpecError) as raised:
        replay(spec(rivals=rivals), 100**rivals)
    assert raised.value.problem.code == "process/raised"


def test_a_step_beyond_the_budget_is_reported(monkeypatch, tmp_path):
    monkeypatch.setattr(coverage, "MAX_TRANSITIONS", 10)
    (warning,) = limits_of(load(SPEC.format(fallback="await asyncio.sleep(1)"), tmp_path).Spec())
    assert "asyncio.sleep(1)" in warning


@pytest.mark.parametrize(("small", "warnings"), [(10, 1), (600, 0)])
def test_an_unchecked_expression_is_reported_in_a_large_model(small, warnings, monkeypatch, tmp_path):
    monkeypatch.setattr(coverage, "SMALL_MODEL", small)
    assert len(limits_of(load(SPEC.format(fallback="print(1 / (seen + 0.5))"), tmp_path).Spec())) == warnings


def test_a_model_is_replayed_once(monkeypatch, tmp_path):
    spec = load(SPEC.format(fallback="pass"), tmp_path).Spec
    assert not limits_of(spec())
    monkeypatch.delattr(coverage, "compare_path")
    assert not limits_of(spec())


def test_is_between_identities_keeps_symmetry_and_compiles(tmp_path):
    model = load(SPEC.format(fallback="pass"), tmp_path).Spec(rivals=2)
    reduced, full = (check(model, engine="native", symmetry=on, larger_bounds=0) for on in (True, False))
    assert reduced.states.distinct < full.states.distinct
