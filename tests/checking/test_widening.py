"""Guessed bounds widen beyond their first caps, and a cap that still cuts the search is a warning."""

from typing import Annotated

import pytest
from quorate import Between, Model, Shared, action, always, final, frozen, process, prove, sometimes, step

from checker.checking import widening
from checker.report.checks import Checked, CheckReport
from checker.result.diagnostics import WarningCode
from checker.result.result import Evidence
from checker.result.strictness import exit_code
from tests.one_search import check


class Ledger(Shared):
    total: int = 0
    entries: list[int]
    seen: set[int]


@frozen
class Payments(Model[Ledger]):
    count: int = 20
    allowed: int = 20

    @action
    def pay(self, s: Ledger) -> None:
        if len(s.entries) < self.count:
            s.total = s.total * 2 - 1
            s.entries.append(1)
            s.seen.add(len(s.entries))

    @final
    def paid(self, s: Ledger) -> bool:
        return len(s.entries) == self.count

    @always
    def within_allowance(self, s: Ledger) -> bool:
        return len(s.entries) <= self.allowed

    @sometimes
    def finishes(self, s: Ledger) -> bool:
        return self.paid(s)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_finite_model_is_searched_completely(engine):
    result = check(Payments(), engine=engine)
    assert (result.verdict.evidence, result.states.distinct, result.warnings) == (Evidence.EXHAUSTIVE, 21, ())


@pytest.mark.parametrize("run", [check, prove])
def test_a_violation_beyond_the_first_caps_is_found(run):
    assert len(run(Payments(allowed=19))["within_allowance"].trace.steps) == 21


class Count(Shared):
    retries: int = 0


@frozen
class Endless(Model[Count]):
    @action
    def retry(self, s: Count) -> None:
        s.retries += 1

    @always
    def is_natural(self, s: Count) -> bool:
        return s.retries >= 0

    @sometimes
    def retried(self, s: Count) -> bool:
        return s.retries > 0


@frozen
class EndlessLocal(Model[Count]):
    @process
    async def client(self, s: Count) -> None:
        attempt = 0
        while attempt >= 0:
            attempt += 1
            await step()


@pytest.fixture
def small_budget(monkeypatch):
    monkeypatch.setattr(widening, "PYTHON_STATES", 0)
    monkeypatch.setattr(widening, "NATIVE_STATES", 0)


@pytest.mark.usefixtures("small_budget")
@pytest.mark.parametrize(
    ("run", "model", "name"),
    [(check, Endless(), "`retries`"), (prove, Endless(), "`retries`"), (check, EndlessLocal(), "`attempt`")],
)
def test_a_cut_names_the_field_on_the_verdict_line_and_fails_strict(run, model, name):
    result = run(model)
    assert WarningCode.GUESSED_BOUND in [warning.code for warning in result.warnings]
    is_local = isinstance(model, EndlessLocal)  # its process never ends, which is a gap
    assert (exit_code(result), exit_code(result, strict=True)) == (3 if is_local else 0, 3)
    report = CheckReport((Checked(result, 0),))
    assert any(line.startswith("warning: ") and name in line for line in report.text().splitlines())
    assert is_local or name in report.verdict_line


def test_the_last_complete_search_stands_when_the_budget_runs_out():
    for _ in range(2):  # the wider attempt must not affect a later check
        result = check(Endless(), max_states=400)
        assert (result.states.distinct, result.stopped, result.holds) == (256, None, True)


class Bounded(Shared):
    retries: Annotated[int, Between(0, 3)] = 0


@frozen
class Explicit(Model[Bounded]):
    @action
    def retry(self, s: Bounded) -> None:
        s.retries += 1

    @sometimes
    def retried(self, s: Bounded) -> bool:
        return s.retries > 0


def test_an_explicit_bound_is_neither_widened_nor_a_warning():
    result = check(Explicit())
    assert (result.states.distinct, len(result.bounds_reached), result.warnings) == (4, 1, ())
