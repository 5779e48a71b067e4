"""Many mutants are joined in one model, so that they share one compiled library."""

import ast
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.compiler.ir.program import RUNNING_MUTANT
from checker.engine.declare import declare
from checker.engine.native.compiled_model import compiled
from checker.frontend.methods import steps_of
from checker.library.discovery import load_file
from checker.tools.mutate.mutant_schema import build_schema, select_joinable
from checker.tools.mutate.mutants import mutants_of, mutated
from specs.consensus.paxos_nodes import PaxosNodes
from specs.counters.grow_only_counter import GrowOnlyCounter
from specs.locks.timestamp_ordering import TimestampOrdering

TURNS = load_file(Path(__file__).parent / "turns.py").CarefulTurns
MUTANTS = dict(enumerate(mutants_of(TURNS), 1))


def summarise_search(model: Any, engine: str) -> tuple[Any, ...]:
    """Search without symmetry, and return the state counts, the violations and the action counts."""
    result = check(model, engine=engine, symmetry=False, keep_going=True)  # type: ignore[arg-type]
    return result.states, [prop.name for prop in result.violated], [action.taken for action in result.actions]


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_joined_model_behaves_like_each_of_its_mutants(engine: str) -> None:
    """With no mutant selected, it behaves like the original."""
    together = select_joinable(TURNS, MUTANTS, {})
    assert len(together) > 5
    family = build_schema(TURNS, together)
    assert summarise_search(family(), engine) == summarise_search(TURNS(), "python")
    different = 0
    for number, mutant in together.items():
        expected = summarise_search(mutated(TURNS, [mutant])(), "python")
        assert summarise_search(family(**{RUNNING_MUTANT: number}), engine) == expected
        different += expected != summarise_search(TURNS(), "python")
    assert different > 3


def test_all_mutants_share_one_library() -> None:
    family = build_schema(TURNS, select_joinable(TURNS, MUTANTS, {}))
    libraries = {
        compiled(declare(family(**{RUNNING_MUTANT: number})), quick=True).library._loaded._name
        for number in (0, 1, 2)
    }
    assert len(libraries) == 1


@pytest.mark.parametrize("cls", [GrowOnlyCounter, TimestampOrdering])
def test_methods_of_a_generic_base_can_be_joined(cls: type) -> None:
    """Type parameters in their bodies keep their meaning."""
    mutants = dict(enumerate(mutants_of(cls), 1))
    assert len(select_joinable(cls, mutants, {})) > len(mutants) // 2


def test_a_mutant_that_does_not_compile_does_not_exclude_others() -> None:
    """Only that mutant is left out. Those of conditions that narrow a type are not."""
    (later,) = [step for step in steps_of(PaxosNodes) if step.name == "later"]
    mutants = dict(enumerate(mutants_of(PaxosNodes, [later]), 1))
    unsupported = ast.parse("id(one) > 0", mode="eval").body
    mutants[len(mutants) + 1] = evolve(
        mutants[len(mutants)], text="unsupported", rewrite=lambda _: unsupported
    )
    joined = select_joinable(PaxosNodes, mutants, {})
    left_out = {mutant.text for number, mutant in mutants.items() if number not in joined}
    assert left_out == {"unsupported"}
