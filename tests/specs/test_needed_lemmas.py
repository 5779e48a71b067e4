"""Properties and lemmas are inductive together, and are not if any one lemma is dropped.

`test_proofs.py` and `test_any_size.py` check this for the specs that they name. This module covers all other specs
with lemmas.
"""

import tomllib
from pathlib import Path
from typing import Any

import pytest

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.engine.search.search import DEADLOCK
from checker.library.discovery import find
from checker.proofs.induction import InductionProver
from checker.proofs.session import Session
from checker.proofs.theory import Theory
from checker.result.proof import WELL_DEFINED

MANIFEST = tomllib.loads((Path(__file__).resolve().parents[2] / "specs" / "models.toml").read_text())
ELSEWHERE = {"raft", "perfect-failure-detector", "tagged-counter"} | {
    entry["spec"] for entry in MANIFEST["any_size"]
}
"""Specs whose lemmas another test drops."""
FIRST = {
    entry["spec"]: entry
    for entry in reversed(MANIFEST["proof"])
    if entry["lemmas"] and entry["spec"] not in ELSEWHERE
}
"""The first instance of each spec."""
MINUTES = {"failover-servers", "grow-only-counter"}
"""Left out: the solver needs minutes to find their counterexamples."""
QUERY_S = 3000
"""On a busy machine, a query can exceed the default limit, which would look like a lemma that does not hold."""


def fails_without(theory: Theory, lemma: str, name: str, action: str) -> bool:
    """True if an obligation has a counterexample when all invariants but `lemma` are assumed."""
    claim = theory.no_deadlock() if name == DEADLOCK else theory.preserved(name, action)
    rest = [theory.hypothesis(other) for other in theory.invariants if other != lemma]
    with Session(query_timeout_s=QUERY_S).solver(theory.circuit) as solver:
        return solver.check([*rest, *claim.context, claim.violation]).status == "sat"


@pytest.mark.parametrize(
    "entry",
    [
        pytest.param(entry, id=spec)
        for spec, entry in FIRST.items()
        if spec not in MINUTES and "of" not in entry  # the types of processes are not known without a search
    ],
)
def test_each_lemma_is_needed(entry: dict[str, Any]) -> None:
    """Only obligations whose unsat core has the lemma are checked again without it, smallest core first."""
    declaration = declare(find(entry["spec"])(**entry["constants"]))
    theory = Theory(compile_model(declaration))
    names = [
        *theory.invariants,
        *theory.step_properties,
        WELL_DEFINED,
        *[DEADLOCK] * entry.get("deadlock", True),
    ]
    with InductionProver(theory, Session(query_timeout_s=QUERY_S)) as inductor:
        assert inductor.find_inductive_subset(names).invariant == names
        claims = sorted(inductor.unsat_cores().items(), key=lambda claim: len(claim[1]))
    superfluous = [
        lemma
        for lemma in (lemma.name for lemma in declaration.lemmas)
        if not any(
            fails_without(theory, lemma, name, action)
            for (name, action), premises in claims
            if lemma in premises and name != lemma
        )
    ]
    assert superfluous == []
