"""Passes that show less than they seem to: each gets a warning, so that --strict fails."""

from typing import Any

import pytest

from checker.api import prove
from checker.lang import (
    Formula,
    Model,
    action,
    all_of,
    always,
    any_of,
    eventually,
    evolve,
    final,
    frozen,
    implies,
    initial,
    leads_to,
    next_state,
    now,
    sometimes,
    temporal,
)
from checker.result.result import Result
from checker.result.strictness import exit_code
from tests.one_search import check


@frozen
class Call:
    reachable: bool
    sent: bool = False
    answered: bool = False


@frozen
class Resending(Model[Call]):
    """A request to an unreachable server is resent forever, without changing the state."""

    @initial
    def start(self, reachable: bool) -> Call:
        return Call(reachable)

    @action(fair="weak")
    def send(self, s: Call) -> Call | None:
        return None if s.answered else evolve(s, sent=True)

    @action(fair="weak")
    def answer(self, s: Call) -> Call | None:
        return evolve(s, answered=True) if s.sent and s.reachable and not s.answered else None

    @final
    def over(self, s: Call) -> bool:
        return s.answered

    @always
    def answers_requests(self, s: Call) -> bool:
        return s.sent or not s.answered

    @sometimes
    def is_answered(self, s: Call) -> bool:
        return s.answered


@frozen
class Patient(Resending):
    @final
    def over(self, s: Call) -> bool:
        return s.answered or not s.reachable


@frozen
class Mislabelled(Patient):
    """Broken: supposedly."""


@frozen
class Corrected(Mislabelled):
    pass


@frozen
class Formulas(Patient):
    @temporal
    def bare(self) -> Formula[Call]:
        return now(lambda s: not s.answered)

    @temporal
    def missing_always(self) -> Formula[Call]:
        return any_of(~now(lambda s: s.sent), eventually(lambda s: s.answered))

    @temporal
    def first_step(self) -> Formula[Call]:
        return next_state(lambda s: s.sent)

    @temporal
    def one_conjunct(self) -> Formula[Call]:
        return all_of(lambda s: not s.sent, eventually(lambda s: s.sent))

    @temporal
    def plain(self) -> Formula[Call]:
        return eventually(lambda s: s.sent)

    @temporal
    def selects_initial_states(self) -> Formula[Call]:
        return implies(lambda s: s.reachable, eventually(lambda s: s.answered))

    @temporal
    def responds(self) -> Formula[Call]:
        return leads_to(lambda s: s.sent and s.reachable, lambda s: s.answered)


def only_warning(result: Result) -> str:
    assert (result.exit_code, exit_code(result, strict=True)) == (0, 3)
    (warning,) = result.warnings
    return warning


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_repeated_message_does_not_hide_a_deadlock(engine: Any) -> None:
    assert only_warning(check(Resending(), engine=engine)).startswith("in 1 state only `send` can be taken")


@frozen
class ResendingWithLiveness(Model[Call]):
    """Has no final states, and a temporal property that holds although the call is stuck."""

    @initial
    def start(self) -> Call:
        return Call(False)

    @action(fair="weak")
    def send(self, s: Call) -> Call:
        return evolve(s, sent=True)

    @temporal
    def is_sent(self) -> Formula[Call]:
        return eventually(lambda s: s.sent)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_temporal_property_does_not_hide_a_deadlock(engine: Any) -> None:
    result = check(ResendingWithLiveness(), engine=engine)
    assert only_warning(result).startswith("in 1 state only `send` can be taken")


def test_a_final_state_may_have_self_loops() -> None:
    assert check(Patient()).warnings == ()


def test_a_broken_variant_that_passes_gets_a_warning() -> None:
    assert only_warning(check(Mislabelled())).startswith('`Mislabelled` is marked "Broken:"')
    assert only_warning(check(Mislabelled(), properties=["answers_requests", "is_answered"]))
    assert check(Corrected()).warnings == ()


@frozen
class MislabelledSafe(Model[Call]):
    """Broken: supposedly."""

    @initial
    def start(self) -> Call:
        return Call(True)

    @action
    def toggle(self, s: Call) -> Call:
        return evolve(s, sent=not s.sent)

    @always
    def stays_reachable(self, s: Call) -> bool:
        return s.reachable


@pytest.mark.parametrize("any_size", [False, True])
def test_a_broken_variant_that_is_proved_gets_a_warning(any_size: bool) -> None:
    result = prove(MislabelledSafe(), any_size=any_size)
    assert only_warning(result).startswith('`MislabelledSafe` is marked "Broken:"')


def test_a_partial_check_of_a_broken_variant_is_no_surprise() -> None:
    selected = check(Mislabelled(), properties=["is_answered"])
    assert selected.warnings == ()
    assert any("may violate what was not checked: `answers_requests`" in note for note in selected.notes)
    assert not any("Broken:" in note for note in check(Mislabelled(), max_states=2).notes)


@pytest.mark.parametrize("name", ["bare", "missing_always", "first_step", "one_conjunct"])
def test_a_formula_on_the_initial_state_gets_a_warning(name: str) -> None:
    assert "only constrains the initial state" in only_warning(check(Formulas(), properties=[name]))


@pytest.mark.parametrize("name", ["plain", "selects_initial_states", "responds"])
def test_other_formulas_get_none(name: str) -> None:
    result = check(Formulas(), properties=[name])
    assert (result.exit_code, result.warnings) == (0, ())
