"""A temporal property that reaches a bound gets a warning, unless the bound is shown to hide no violation."""

from contextlib import suppress
from typing import Annotated, Any

import pytest
from attrs import evolve as changed
from attrs import frozen as plain
from hypothesis import HealthCheck, assume, given, settings

from checker.engine.reference.system import ReferenceSystem
from checker.engine.temporal.automaton import automaton_of
from checker.engine.temporal.check import liveness_of
from checker.engine.temporal.explicit_graph import build_explicit_graph
from checker.engine.temporal.graph import Source
from checker.lang import (
    Between,
    Formula,
    Model,
    action,
    boundary,
    enabled,
    eventually,
    eventually_always,
    evolve,
    frozen,
    infinitely_often,
    initial,
    leads_to,
    taken,
    temporal,
)
from checker.lang.temporal import Taken
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.result import Result
from specs.availability.heartbeat_nodes import HeartbeatNodes
from tests.engine.temporal.engines import ENGINES, run, verdicts
from tests.engine.temporal.oracle import Graph, Position, Step, fairness_of, graph_of, matches
from tests.engine.temporal.strategies import bounded_cases
from tests.engine.temporal.tableau import guesses, refuted
from tests.engine.temporal.walks import Case, Tree


@frozen
class Message:
    tries: Annotated[int, Between(0, "most")]
    sent: bool = False
    arrived: bool = False


@frozen
class Retry(Model[Message]):
    """A message is sent again whenever it is lost."""

    most: int = 3

    @initial
    def start(self) -> Message:
        return Message(0)

    @action(fair="weak")
    def send(self, s: Message) -> Message | None:
        return None if s.sent or s.arrived else evolve(s, sent=True, tries=s.tries + 1)

    @action
    def lose(self, s: Message) -> Message | None:
        return evolve(s, sent=False) if s.sent else None

    @action(fair="weak")
    def arrive(self, s: Message) -> Message | None:
        return evolve(s, sent=False, arrived=True) if s.sent else None

    @temporal
    def arrives(self) -> Formula[Message]:
        """It may be lost for ever, which no bound allows."""
        return eventually(lambda s: s.arrived)

    @temporal
    def sent_once(self) -> Formula[Message]:
        return eventually(lambda s: s.sent)

    @temporal
    def never_stays(self) -> Formula[Message]:
        return leads_to(lambda s: s.sent, lambda s: not s.sent)

    @temporal
    def goes_on_sending(self) -> Formula[Message]:
        """The step that leaves the bounds is such a step itself."""
        return leads_to(lambda s: not s.sent and not s.arrived, taken(self.send))

    @temporal
    def tries_more(self) -> Formula[Message]:
        """What the step that leaves the bounds does to the number of tries is not known to be false."""
        return leads_to(
            lambda s: not s.sent and not s.arrived, taken(where=lambda s, after: after.tries > s.tries)
        )


@frozen
class RetryWithin(Retry):
    """The same retry loop, limited by a boundary instead of a bound on the type."""

    most: int = 5

    @boundary
    def few(self, s: Message) -> bool:
        return s.tries <= 2


@frozen
class ForgetfulRetry(Retry):
    """The same retry loop without a counter, so losing every message is a behaviour."""

    @action(fair="weak")
    def send(self, s: Message) -> Message | None:
        return None if s.sent or s.arrived else evolve(s, sent=True)


def bound_warnings(result: Result) -> list[Diagnostic]:
    """The warnings about bounds."""
    return [
        warning
        for warning in result.warnings
        if warning.code in (WarningCode.LOOP_BEYOND_BOUND, WarningCode.POSSIBLE_LOOP_BEYOND_BOUND)
    ]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    ("model", "bound"), [(Retry(), "`tries: 0..3 (0 .. most)`"), (RetryWithin(), "the declared boundary")]
)
def test_a_bound_that_hides_a_violation_is_named(engine: str, model: Model[Any], bound: str) -> None:
    """The warning names the property, the step and the bound. Properties that hold regardless get none."""
    result = run(model, engine)
    assert result.exit_code == 3
    (warning,) = bound_warnings(result)
    assert warning.startswith("`arrives` ")
    assert f"send() leads beyond {bound}" in warning


def test_the_hidden_violation_is_found_without_the_bound() -> None:
    """This confirms that the warning is justified."""
    assert verdicts(ForgetfulRetry())["arrives"] is False
    assert bound_warnings(run(ForgetfulRetry())) == []


@frozen
class Clock:
    hour: Annotated[int, Between(0, 5)]
    asked: bool = False


@frozen
class Ticking(Model[Clock]):
    """A clock that ticks forever, and a request that is answered regardless of the time."""

    @initial
    def start(self) -> Clock:
        return Clock(0)

    @action
    def tick(self, s: Clock) -> Clock:
        return evolve(s, hour=s.hour + 1)

    @action
    def ask(self, s: Clock) -> Clock | None:
        return None if s.asked else evolve(s, asked=True)

    @action(fair="weak")
    def answer(self, s: Clock) -> Clock | None:
        return evolve(s, asked=False) if s.asked else None

    @temporal
    def answered(self) -> Formula[Clock]:
        return leads_to(lambda s: s.asked, lambda s: not s.asked)

    @temporal
    def may_be_answered(self) -> Formula[Clock]:
        return infinitely_often(~enabled(self.answer))


@pytest.mark.parametrize("engine", ENGINES)
def test_a_bound_that_hides_nothing_gives_no_warning(engine: str) -> None:
    """Beyond the bound, fairness would still force an answer."""
    result = run(Ticking(), engine)
    assert result.bounds_reached
    assert bound_warnings(result) == []


@frozen
class Round:
    tries: Annotated[int, Between(0, "most")]
    step: Annotated[int, Between(0, 2)] = 0
    done: bool = False


@frozen
class Spinning(Model[Round]):
    """A loop of three fair steps, of which the first counts.  Giving up is possible only before that one."""

    most: int = 3

    @initial
    def start(self) -> Round:
        return Round(0)

    @action(fair="weak")
    def send(self, s: Round) -> Round | None:
        return evolve(s, tries=s.tries + 1, step=1) if s.step == 0 and not s.done else None

    @action(fair="strong")
    def deliver(self, s: Round) -> Round | None:
        return evolve(s, step=(s.step + 1) % 3) if s.step > 0 else None

    @action(fair="weak")
    def give_up(self, s: Round) -> Round | None:
        return evolve(s, done=True) if s.step == 0 and not s.done else None

    @temporal
    def finishes(self) -> Formula[Round]:
        return eventually(lambda s: s.done)

    @temporal
    def settles(self) -> Formula[Round]:
        return eventually_always(lambda s: s.step == 0)

    @temporal
    def moves(self) -> Formula[Round]:
        return eventually(lambda s: s.done or s.step == 1)


@frozen
class SpinningWithin(Spinning):
    most: int = 9

    @boundary
    def few(self, s: Round) -> bool:
        return s.tries <= 2


@frozen
class GivingUp(Spinning):
    """Strong fairness ends the loop, with or without a bound."""

    @action(fair="strong")
    def give_up(self, s: Round) -> Round | None:
        return super().give_up(s)


@frozen
class UndefinedBeyond(GivingUp):
    @action(fair="strong")
    def deliver(self, s: Round) -> Round | None:
        assert s.tries <= self.most
        return super().deliver(s)


def properties_with_warnings(result: Result) -> list[str]:
    """The properties that have a warning about a bound."""
    assert result.exit_code == (3 if bound_warnings(result) else 0)
    return [warning.name for warning in bound_warnings(result)]


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("model", [Spinning(), SpinningWithin()], ids=["type", "boundary"])
def test_a_loop_of_several_fair_steps_that_a_bound_cuts_is_named(engine: str, model: Model[Any]) -> None:
    result = run(model, engine)
    assert properties_with_warnings(result) == ["finishes", "settles"]
    assert bound_warnings(result)[0].code is WarningCode.LOOP_BEYOND_BOUND


def test_a_loop_that_never_closes_within_the_bounds_is_named() -> None:
    assert properties_with_warnings(run(Spinning(most=0), properties=["finishes"])) == ["finishes"]


def test_a_loop_that_fairness_ends_gives_no_warning() -> None:
    assert properties_with_warnings(run(GivingUp())) == []


@frozen
class GivingUpEarly(GivingUp):
    """The way out closes only after more tries than the bound allows."""

    def give_up(self, s: Round) -> Round | None:
        return super().give_up(s) if s.tries < 10 else None


def test_a_loop_whose_exit_closes_well_beyond_the_bound_is_named() -> None:
    assert properties_with_warnings(run(GivingUpEarly())) == ["finishes", "settles"]


def test_a_violation_that_cannot_be_ruled_out_gives_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    """`moves` is settled before any bound is reached."""
    undefined = run(UndefinedBeyond())
    monkeypatch.setattr("checker.engine.temporal.cut_loops.MAX_STATES", 3)
    for result in (undefined, run(GivingUp())):
        assert properties_with_warnings(result) == ["finishes", "settles"]
        assert "could not be ruled out" in bound_warnings(result)[0]


@frozen
class GivingUpMuchLater(GivingUp):
    def give_up(self, s: Round) -> Round | None:
        return super().give_up(s) if s.tries < 1000 else None


@frozen
class CatchingErrors(GivingUp):
    def give_up(self, s: Round) -> Round | None:
        with suppress(TypeError):
            if s.tries == 1000:
                return None
        return super().give_up(s)


@frozen
class FormattingTheCounter(GivingUp):
    def give_up(self, s: Round) -> Round | None:
        return None if str(s.tries) == "1000" else super().give_up(s)


@pytest.mark.parametrize("model", [GivingUpMuchLater(), CatchingErrors(), FormattingTheCounter()])
def test_a_counter_that_is_read_may_matter_at_any_distance(model: Model[Any]) -> None:
    result = run(model)
    assert properties_with_warnings(result) == ["finishes", "settles"]
    assert not any(warning.code is WarningCode.LOOP_BEYOND_BOUND for warning in bound_warnings(result))
    assert "beyond `tries: 0..3 (0 .. most)` could not be ruled out" in bound_warnings(result)[0]


@frozen
class StoppingByItself(GivingUp):
    def send(self, s: Round) -> Round | None:
        return super().send(s) if s.tries < 10 else None


def test_a_model_that_terminates_beyond_the_bound_has_no_warning() -> None:
    assert properties_with_warnings(run(StoppingByItself())) == []


def test_a_cluster_too_large_to_unroll_has_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    """The number of crashes is an assumption; the capacity of the network is not."""
    monkeypatch.setattr("checker.engine.temporal.cut_loops.MAX_STATES", 3)
    crashes_only = run(HeartbeatNodes())
    assert [bound.path for bound in crashes_only.bounds_reached] == ["crashes"]
    assert properties_with_warnings(crashes_only) == []
    warnings = bound_warnings(run(HeartbeatNodes(max_in_flight=1)))
    assert warnings
    assert all(
        warning.code is WarningCode.POSSIBLE_LOOP_BEYOND_BOUND and "crashes" not in warning
        for warning in warnings
    )


@frozen
class Climbing(Spinning):
    """Every step leads one level deeper, so the graph has no cycle within the bounds."""

    @action(fair="strong")
    def deliver(self, s: Round) -> Round | None:
        return evolve(s, step=0) if s.step > 0 else None

    @action(fair="weak")
    def give_up(self, s: Round) -> Round | None:
        return evolve(s, done=True) if s.step == 0 and not s.done and s.tries % 2 == 0 else None


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_cut_loop_is_found_in_a_graph_without_cycles(engine: str) -> None:
    assert properties_with_warnings(run(Climbing(), engine, properties=["finishes"])) == ["finishes"]


# -- against the oracle -----------------------------------------------------------------------------


@plain
class Open(Graph):
    """A graph that adds the behaviours that leave the bounds: the leaving step repeats, and the state stays fixed."""

    def follows(self, position: Position) -> list[Position]:
        step = position[1]
        return super().follows(
            position if step is None or step.inside else (position[0], changed(step, after=step.before))
        )

    def positions(self, state: Any) -> list[Position]:
        return [(state, None), *((state, step) for step in self.steps[state])]

    def takes(self, steps: Taken[Any], taken: Step) -> bool:
        return super().takes(steps, taken) if taken.inside else matches(steps, taken)


def looks_ahead(tree: Tree) -> bool:
    """True if a formula refers to the state after a step, which is unknown beyond the bounds."""
    return any(
        part in ("any", "after", "each")
        or (part == "where")
        or (isinstance(part, tuple) and looks_ahead(part))
        for part in tree
    )


@settings(
    max_examples=250,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.filter_too_much, HealthCheck.data_too_large],
)
@given(bounded_cases)
def test_violations_beyond_the_bounds_match_the_oracle(case: Case) -> None:
    """Compares the search with the tableau on random models and formulas."""
    compare(case)


def compare(case: Case) -> None:
    """Assert that the search and the oracle agree on violations beyond the bounds."""
    assume(not looks_ahead(case.claim))
    declaration, formula = case.declaration(), case.meant(case.walk)
    graph, fairness = graph_of(declaration), fairness_of(declaration)
    assume(any(not step.inside for steps in graph.steps.values() for step in steps))
    assume(guesses(formula) <= 4)
    liveness = liveness_of(declaration, declaration.temporal)
    assert liveness is not None
    source = Source(ReferenceSystem(declaration), liveness.letters, list(graph.steps), None, lambda: None)
    result = build_explicit_graph(source)
    has_lasso = any(
        result.find(automaton_of(claim.counter), claim.constraints, beyond=True) is not None
        for claim in liveness.claims
    )
    assert has_lasso == refuted(Open(graph.initial, graph.steps), formula, fairness)
