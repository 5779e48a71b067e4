"""The proofs for any size match the manifest, do not depend on the solver's seed, and need their lemmas."""

import tomllib
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from checker.api import prove_model as prove
from checker.engine.declare import declare
from checker.engine.search.options import CheckOptions
from checker.engine.temporal.refinement.step_property import prepare_refinements
from checker.library.discovery import find
from checker.proofs.any_size import ONE_SIZE, claims_of
from checker.proofs.api import ProofRequest, attempt_proof
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.efforts import QUICK
from checker.proofs.first_order.induction import InductionProver
from checker.proofs.first_order.logic import Quantified
from checker.proofs.first_order.simplification import simplify
from checker.proofs.session import Session
from checker.proofs.theory import INITIAL
from checker.result.proof import WELL_DEFINED

MANIFEST = tomllib.loads((Path(__file__).resolve().parents[2] / "specs" / "models.toml").read_text())
PROOFS: list[dict[str, Any]] = MANIFEST["any_size"]
SEEDS = (1, 2)


def specs(*, derived: bool = False) -> list[Any]:
    """Entries as parameters.

    The prover works on a model that it derives from a cluster or from processes. Those are included only with `derived`.
    """
    return [pytest.param(entry, id=entry["spec"]) for entry in PROOFS if derived or not entry.get("derived")]


@pytest.mark.parametrize("entry", specs(derived=True))
def test_a_proof_for_any_size_matches_the_manifest(entry: dict[str, Any]) -> None:
    """This compares every verdict, the constants that may have any value, and the conditions on them."""
    result = prove(
        find(entry["spec"])(),
        any_size=True,
        properties=entry.get("properties"),
        deadlock=entry.get("deadlock", True),
    )
    assert result.proof is not None
    verdicts = {prop.name: str(prop.verdict) for prop in result.properties if prop.kind != "sometimes"}
    expected = {
        name: "unknown" if name in entry.get("not_proved", {}) else "proved for any size" for name in verdicts
    }
    assert verdicts == expected
    assert set(entry.get("not_proved", {})) <= set(verdicts)
    assert [*result.proof.any_size, *result.proof.any_bound] == entry["any"]
    assert list(result.proof.provided) == entry.get("provided", [])
    assert bool(result.proof.bounds) == entry.get("bounds_left", False)


# -- solver seeds -----------------------------------------------------------------------------------


@cache
def prepare_proof(spec: str) -> tuple[Claims, dict[tuple[str, str], frozenset[str]], tuple[str, ...]]:
    """Return a spec's proof obligations, what each depends on at one size, and the conjuncts that are inductive there."""
    declaration = declare(find(spec)())
    refined = prepare_refinements(declaration, declaration.refinements)
    selected = tuple(prop for prop in (*declaration.properties, *refined.added) if prop.kind != "sometimes")
    request = ProofRequest(
        refined.declaration, selected, True, True, spec, ONE_SIZE, CheckOptions(), refined=refined
    )
    claims, _ = claims_of(request)
    _, attempt = attempt_proof(request, Session())
    names = tuple(conjunct for conjunct in attempt.invariant if conjunct not in claims.unsupported)
    return claims, attempt.cores, names


def goals_of(claims: Claims, names: tuple[str, ...]) -> list[str]:
    """Return the names that are not lemmas."""
    return [
        name for name in names if name not in claims.predicates or claims.predicates[name].kind != "lemma"
    ]


@pytest.mark.parametrize("entry", specs())
def test_other_seeds_have_the_same_verdicts(entry: dict[str, Any]) -> None:
    """The prover uses the effort limits of `quorate prove`, which bound the steps of each solver query."""
    claims, guesses, names = prepare_proof(entry["spec"])
    goals = goals_of(claims, names)
    for seed in SEEDS:
        proof = InductionProver(claims, Session(seed=seed), guesses=guesses).find_inductive_subset(
            names, goals
        )
        assert set(goals) - set(proof.invariant) == set(), seed


# -- lemmas are needed ------------------------------------------------------------------------------

MINUTES = {"paxos-commit", "abstract-zab"}
"""Left out: the solver needs minutes to give up on the weakened invariants."""

RESTATED = {"voting": {"earlier_ballots_are_blocked"}}
"""Lemmas that restate another one for the solver.  Without them, the proof succeeds only with some seeds."""


@pytest.mark.parametrize("entry", [spec for spec in specs() if spec.id not in MINUTES])
def test_without_any_one_lemma_a_property_is_not_proved(entry: dict[str, Any]) -> None:
    claims, guesses, names = prepare_proof(entry["spec"])
    goals = goals_of(claims, names)
    proof = InductionProver(claims, Session(), guesses=guesses).find_inductive_subset(names, goals)
    superfluous = set()
    for lemma in set(proof.invariant) - set(goals) - RESTATED.get(entry["spec"], set()):
        rest = [name for name in names if name != lemma]
        left = InductionProver(claims, Session(), (QUICK,), guesses).find_inductive_subset(rest, goals)
        if set(goals) <= set(left.invariant):
            superfluous.add(lemma)
    assert not superfluous


# -- the size of queries ----------------------------------------------------------------------------

CONSTANTS = {
    "consensus": 0,
    "voting": 12,  # the vote, its evidence with a quorum and a ballot, and a quorum that chooses another value
    "paxos": 9,  # a vote, and a report with two ballots that leaves it out
    "transaction-commit": 3,  # the node that takes the step, and two that disagree
    "two-phase-commit": 3,
    "paxos-commit": 8,  # a vote, and two majorities in their ballots
    "majority-vote": 3,
    "abstract-zab": 13,
    "abstract-register": 11,
    "abstract-causal-store": 11,
    "abstract-lease": 10,
    "abstract-log": 6,
}
"""How many things a question names at most: the choices of a step, and what a counterexample consists of.

A few names without use make a solver try them in every formula, and turn a fraction of a second into a time-out.
"""


def constants(claims: Claims, name: str, action: str) -> int:
    """Return the largest number of constants in a query about a conjunct and an action."""
    obligation = claims.initially(name) if action == INITIAL else claims.preserved(name, action)
    peak = 0
    for claim in (case for whole in obligation for case in whole.split()):
        simplified = simplify((claim.violation,))
        assert not any(isinstance(item, Quantified) and not item.every for item in simplified)
        peak = max(peak, len(frozenset().union(*(item.free for item in simplified))))
    return peak


@pytest.mark.parametrize("entry", specs())
def test_queries_contain_no_unused_constants(entry: dict[str, Any]) -> None:
    declaration = declare(find(entry["spec"])())
    refined = prepare_refinements(declaration, ())
    request = ProofRequest(
        refined.declaration, declaration.properties, True, True, "", ONE_SIZE, CheckOptions(), refined=refined
    )
    claims, _ = claims_of(request)
    largest = max(
        constants(claims, name, action)
        for name in (*claims.pre_state, WELL_DEFINED)
        for action in (INITIAL, *claims.actions)
    )
    assert largest == CONSTANTS[entry["spec"]]
