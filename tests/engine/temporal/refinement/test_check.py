"""Refinement checking gives the same verdicts and traces on every engine."""

from itertools import pairwise
from typing import Any

import attrs
import pytest

from checker.api import check_model as check
from checker.api import simulate
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import optimise
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.options import Engine
from checker.engine.temporal.refinement.abstract import abstract_of
from checker.engine.temporal.refinement.mapping import Mapping
from checker.engine.temporal.refinement.program import initially, with_refinements
from checker.lang import Model
from checker.lang.errors import CallError
from checker.report.text import render
from checker.result.result import Evidence
from specs.consensus.paxos import (
    Paxos,
    PaxosHalfIsEnough,
    PaxosIgnoresPromise,
    PaxosIgnoresReports,
    Voting,
    VotingTwoValuesPerBallot,
    VotingWithoutSafety,
)
from specs.transactions.two_phase_commit import (
    TwoPhaseCommit,
    TwoPhaseCommitDecidesEarly,
    TwoPhaseCommitUnilateralAbort,
)
from tests.compiler.interpreter.system import InterpretedSystem
from tests.compiler.ir.verifier import verify
from tests.engine.temporal.refinement.models import (
    Table,
    TableBeginsLate,
    TableInALargerHall,
    TableServesStrangers,
)

MODELS: list[tuple[Model[Any], int | None]] = [
    (TwoPhaseCommit(), None),
    (TwoPhaseCommitDecidesEarly(), 6),
    (TwoPhaseCommitUnilateralAbort(), 9),
    (Voting(), None),
    (VotingWithoutSafety(), 4),
    (VotingTwoValuesPerBallot(), 9),
    (Paxos(acceptors=2), None),
    (PaxosIgnoresPromise(), 7),
    (PaxosIgnoresReports(), 10),
    (PaxosHalfIsEnough(), 4),
    (Table(), None),
    (TableInALargerHall(), None),
    (TableServesStrangers(), 1),
    (TableBeginsLate(), 0),
]
"""Models with a refinement, and the length of a shortest behaviour that refutes it."""

NAMED = [pytest.param(model, steps, id=type(model).__name__) for model, steps in MODELS]


def name_of(model: Model[Any]) -> str:
    """The name of a model's first refinement mapping."""
    return declare(model).refinements[0].name


@pytest.mark.parametrize("symmetry", [True, False])
@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize(("model", "steps"), NAMED)
def test_a_refinement_holds_or_has_a_shortest_counterexample(
    model: Model[Any], steps: int | None, engine: Engine, symmetry: bool
) -> None:
    """Checked on both engines, with and without symmetry. The trace includes the mapped abstract trace."""
    result = check(model, engine=engine, symmetry=symmetry, properties=[name_of(model)])
    (prop,) = result.properties
    assert prop.kind == "refinement"
    if steps is None:
        assert prop.holds
        return
    assert prop.verdict.evidence is Evidence.VIOLATED
    assert prop.trace is not None
    assert prop.trace.beside is not None
    assert len(prop.trace.steps) - 1 == steps
    assert_beside(model, [step.state for step in prop.trace.steps], prop.trace.beside.steps)
    assert prop.why


def assert_beside(model: Model[Any], states: list[Any], steps: Any) -> None:
    """Assert that each mapped step but the last is a step of the abstract model or stutters."""
    declaration = declare(model)
    refinement = declaration.refinements[0]
    abstract = abstract_of(declaration, refinement)
    system = ReferenceSystem(abstract)
    assert [step.state for step in steps] == [refinement.function(model, state) for state in states]
    for before, step in pairwise(steps[:-1]):
        if step.action is None:
            assert before.state == step.state
        else:
            number = system.action_names.index(step.action)
            arguments = tuple(value for _, value in step.arguments)
            assert (arguments, step.state) in list(system.transitions(number, before.state))
    assert steps[-1].action is None


@pytest.mark.parametrize(("model", "steps"), NAMED)
def test_the_ir_agrees_with_cpython_on_any_pair_of_states(model: Model[Any], steps: int | None) -> None:
    """Covers pairs that are not steps, and each state as an initial state, before and after optimisation."""
    declaration = declare(model)
    refinement = declaration.refinements[0]
    mapping = Mapping(declaration, refinement, abstract_of(declaration, refinement))
    plain = with_refinements(compile_model(declaration), declaration)
    initial_predicate = attrs.evolve(initially(plain, refinement.name), name="begins")
    plain = attrs.evolve(plain, properties=(*plain.properties, initial_predicate))
    verify(plain)
    states = some_states(model, 60)
    for program in (plain, optimise(plain)):
        verify(program)
        step_holds, begins_too = InterpretedSystem(program).predicates([refinement.name, "begins"])
        for before in states[::3]:
            assert begins_too.holds(before) == mapping.begins(before)
            for after in states:
                assert step_holds.holds(before, after) == mapping.allows(before, after)


def some_states(model: Model[Any], limit: int) -> list[Any]:
    """Reachable states, breadth first."""
    system = ReferenceSystem(declare(model))
    reached = dict.fromkeys(system.initial())
    waiting = list(reached)
    while waiting and len(reached) < limit:
        for _, _, after in system.successors(waiting.pop(0)):
            if after not in reached and system.fault(after, None) is None:
                reached[after] = None
                waiting.append(after)
    return list(reached)


def test_refinements_are_chosen_by_name_like_other_properties() -> None:
    """They are checked by default, and skipped if only other properties are selected."""
    assert "as_consensus" in [prop.name for prop in check(VotingWithoutSafety()).violated]
    result = check(VotingWithoutSafety(), properties=["one_value_per_ballot"])
    assert [prop.name for prop in result.properties] == ["one_value_per_ballot"]
    assert result.holds
    with pytest.raises(CallError, match="no property `as_consensu`"):
        check(Voting(), properties=["as_consensu"])


def test_an_initial_state_without_counterpart_does_not_end_the_search() -> None:
    """The other properties are still checked. A zero timeout leaves the refinement unknown."""
    result = check(TableBeginsLate(), engine="python")
    assert result["as_party"].verdict.evidence is Evidence.VIOLATED
    assert result["deadlock_freedom"].holds
    # A search first reads the clock after a tenth of a second, so it must be too large to end before that.
    hurried = check(Voting(acceptors=4, max_ballot=4), engine="python", timeout_s=0.0)
    assert hurried["as_consensus"].verdict.evidence is Evidence.UNKNOWN


@pytest.mark.parametrize("engine", ["python", "native"])
def test_simulation_can_refute_a_refinement_but_not_establish_it(engine: Engine) -> None:
    broken = simulate(TableServesStrangers(), engine=engine, behaviours=50, depth=20)
    assert broken["as_party"].verdict.evidence is Evidence.VIOLATED
    sound = simulate(Voting(), engine=engine, behaviours=20, depth=10)
    assert sound["as_consensus"].verdict.evidence is Evidence.SAMPLED


@pytest.mark.parametrize(
    ("name", "model"),
    [
        ("promise", PaxosIgnoresPromise()),
        ("reports", PaxosIgnoresReports()),
        ("two-phase", TwoPhaseCommitDecidesEarly()),
        ("beginning", TableBeginsLate()),
    ],
)
def test_violation_reports_match_the_golden_files(name: str, model: Model[Any], golden: Any) -> None:
    """A report shows the unmatched step, its effect on the abstract state, and the closest abstract step."""
    result = check(model, engine="python", properties=[name_of(model)])
    golden(f"refinement/{name}.txt", render(attrs.evolve(result, seconds=0.0)))
