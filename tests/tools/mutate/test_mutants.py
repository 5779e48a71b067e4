"""Generating mutants: models with one small change."""

import ast
from pathlib import Path
from typing import get_args

import pytest

from checker.api import check_model as check
from checker.engine.declare import declare
from checker.lang import evolve
from checker.lang.hints import function_hints
from checker.library.discovery import load_file
from checker.tools.mutate.mutants import Mutant, mutants_of, mutated
from checker.tools.mutate.operators import NOT_PERSISTED, OFF_BY_ONE, changes_in
from specs.consensus.paxos import Paxos
from specs.consensus.raft import Node, Raft
from specs.consistency.causal_snapshot_replica import Snapshot
from specs.consistency.causal_snapshots import CausalSnapshots
from specs.counters.grow_only_counter import GrowOnlyCounter
from specs.transactions.paxos_commit import PaxosCommit

TURNS = load_file(Path(__file__).parents[1] / "diff" / "turns.py")


def the(cls: type, method: str, text: str, instead: str) -> Mutant:
    """Return the only mutant of a method that replaces `text` with `instead`."""
    (mutant,) = [
        candidate
        for candidate in mutants_of(cls)
        if (candidate.method.name, candidate.text, candidate.instead) == (method, text, instead)
    ]
    return mutant


def violated_names(cls: type, *mutants: Mutant, **constants: object) -> set[str]:
    """Return the properties that fail when these mutants are applied together."""
    result = check(mutated(cls, mutants)(**constants), deadlock=False, temporal=False)
    return {prop.name for prop in result.violated}


def test_only_the_code_of_steps_is_mutated() -> None:
    """Properties and their history variables are not mutated."""
    names = {mutant.method.name for mutant in mutants_of(Raft)}
    assert {"on_request_vote", "may_commit", "merge"} <= names
    assert not names & {"remember", "leader_completeness", "could_win", "holds"}


@pytest.mark.parametrize("cls", [TURNS.Turns, TURNS.PoliteTurns])
def test_a_property_calls_the_original_of_a_mutated_helper(cls: type) -> None:
    """`is_free` is mutated only for the steps. Otherwise the property that calls it would always hold.

    In the second class, an override hides the mutated method and calls it with `super()`.
    """
    assert violated_names(cls, the(cls, "is_free", "len(room.inside) == 0", "True")) == {"never_two"}


def test_a_parameter_domain_is_mutated_only_for_the_action() -> None:
    """A worker that is inside may enter again, but the property still sees the original `outside`."""
    domain = the(TURNS.Turns, "outside", "one not in room.inside", "True")
    free = the(TURNS.Turns, "enter", "not self.is_free(room)", "False")
    assert violated_names(TURNS.Turns, domain) == set()
    assert violated_names(TURNS.Turns, domain, free) == {"never_two"}
    result = check(mutated(TURNS.Turns, [domain, free])(workers=1), deadlock=False)
    assert result.holds
    usual = check(TURNS.Turns(workers=1), deadlock=False)
    assert result.states is not None
    assert usual.states is not None
    assert result.states.generated > usual.states.generated


def test_several_changes_in_one_method_are_made_together() -> None:
    """This works even if one change is nested in the other."""
    both = [
        mutant
        for mutant in mutants_of(Paxos)
        if mutant.text == "m.mbal >= other.mbal" and mutant.operator == OFF_BY_ONE
    ]
    whole = the(Paxos, "last_votes", "all(m.mbal >= other.mbal for other in voted)", "True")
    assert len(both) == 1
    assert check(mutated(Paxos, [*both, whole])(max_ballot=0), properties=["agreement"]).holds


def test_a_field_that_is_not_persisted_is_lost_in_a_crash() -> None:
    """The other fields are kept."""
    (vote,) = [
        mutant
        for mutant in mutants_of(Raft, operators=[NOT_PERSISTED])
        if mutant.text.startswith("voted_for")
    ]
    model, node = mutated(Raft, [vote])(), Node(1)
    after = model.recover(node, evolve(model.boot(node), voted_for=node, current_term=1))
    assert (after.voted_for, after.current_term) == (None, 1)


@pytest.mark.parametrize("cls", [GrowOnlyCounter, PaxosCommit])
def test_every_mutant_is_a_model(cls: type) -> None:
    """This includes methods of a generic base, and methods that provide the domain of a parameter."""
    for mutant in mutants_of(cls):
        declare(mutated(cls, [mutant])())


def test_a_copied_method_has_the_types_that_a_layer_has_widened() -> None:
    """With the narrow types of its base, compiled code would hand every added message to CPython."""
    mutant = mutated(
        CausalSnapshots, [the(CausalSnapshots, "has_gap", "local.log[r, number] is None", "True")]
    )
    (copy,) = [function for name, function in vars(mutant).items() if name == "receive_of_CausalReplica"]
    assert Snapshot in get_args(function_hints(copy)["message"])


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("if a or b: act()", ["True"]),
        ("return a or b", ["True"]),
        ("[x for x in xs if a or b]", ["True"]),
        ("act() if a or b else None", ["True"]),
        ("if a and b: raise Refused", ["False"]),
        ("if a and b: return False", ["False"]),
        ("if a and b: return", ["False"]),
        ("if a and b: act()", []),
        ("if a or b: return", []),
    ],
)
def test_a_guard_is_removed_whole_unless_its_operands_are_guards(code: str, expected: list[str]) -> None:
    changes = changes_in(ast.parse(f"def f() -> bool:\n    {code}").body[0])
    assert [change.instead for change in changes if isinstance(change.node, ast.BoolOp)] == expected
