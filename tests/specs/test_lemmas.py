"""The specs' lemmas are true, and inductive together with the properties.

These tests use no solver. Where a model is small enough, they enumerate every value of its state type, reachable or
not.
"""

from functools import cache
from typing import Any

import pytest

from checker.api import check_model as check
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.frontend.declared import Declaration, Property
from checker.lang import Model
from specs.consensus.paxos import Consensus, Paxos, Voting
from specs.transactions.two_phase_commit import TwoPhaseCommit

INSTANCES = [TwoPhaseCommit(), TwoPhaseCommit(rms=5), Voting(), Voting(max_ballot=2), Paxos()]


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("model", INSTANCES, ids=repr)
def test_lemmas_hold_in_every_reachable_state(model: Model[Any], engine: Any) -> None:
    """The lemmas are checked on their own, so that no property can mask one."""
    names = [lemma.name for lemma in declare(model).lemmas]
    result = check(model, properties=names, engine=engine)
    assert [(prop.name, str(prop.verdict)) for prop in result.properties] == [
        (name, "exhaustive for this size") for name in names
    ]


def test_consensus_needs_no_lemma() -> None:
    """Its one property is inductive by itself."""
    assert declare(Consensus()).lemmas == ()
    assert counterexamples(Consensus(), None) == set()


# -- every state of the type --


def conjuncts(declaration: Declaration) -> list[Property]:
    return [*(prop for prop in declaration.properties if prop.kind == "always"), *declaration.lemmas]


@cache
def states(model: Model[Any]) -> tuple[tuple[Any, frozenset[str]], ...]:
    """Return every value of the state type, with the names of the conjuncts that are false in it."""
    return tuple((state, false(model, state)) for state in declare(model).state.members())


def false(model: Model[Any], state: Any) -> frozenset[str]:
    return frozenset(p.name for p in conjuncts(declare_once(model)) if not p.function(model, state))


declare_once = cache(declare)


def counterexamples(model: Model[Any], dropped: str | None) -> set[tuple[str, str]]:
    """Return the (action, conjunct) pairs that break induction when all conjuncts but `dropped` are assumed."""
    system = ReferenceSystem(declare(model))
    known = dict(states(model))
    allowed = frozenset({dropped})
    return {
        (system.action_names[action], name)
        for state, wrong in known.items()
        if wrong <= allowed
        for action, _, successor in system.successors(state)
        for name in known[successor] - allowed
    }


SMALL = [TwoPhaseCommit(rms=2), Voting(acceptors=2, max_ballot=1)]


@pytest.mark.parametrize("model", SMALL, ids=repr)
def test_properties_and_lemmas_are_inductive(model: Model[Any]) -> None:
    """Every state that satisfies them all has only successors that do too, and is not a deadlock."""
    assert counterexamples(model, None) == set()
    system = ReferenceSystem(declare(model))
    assert all(not false(model, state) for state in system.initial())
    inside = [state for state, wrong in states(model) if not wrong]
    assert [s for s in inside if not any(system.successors(s)) and not system.final(s)] == []


@pytest.mark.parametrize("lemma", [lemma.name for lemma in declare(TwoPhaseCommit()).lemmas])
def test_each_lemma_of_two_phase_commit_is_needed(lemma: str) -> None:
    """Without the lemma, some conjunct is not inductive."""
    assert counterexamples(TwoPhaseCommit(rms=2), lemma) != set()


def test_a_conjunct_that_follows_from_the_others_is_not_needed() -> None:
    """This shows that the previous test can fail."""
    assert counterexamples(TwoPhaseCommit(rms=2), "consistency") == set()
