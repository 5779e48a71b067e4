"""Cached consecution queries: do the given conjuncts imply that a claim holds after one step?

Each action has one incremental solver for the whole search, so its formulas are loaded once. The cache
exploits monotonicity: a claim that follows from a set of conjuncts follows from every superset, and a claim
that does not follow from a set follows from none of its subsets.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from checker.explore.search import DEADLOCK
from checker.proofs.candidate_formulas import CandidateFormulas
from checker.proofs.candidates import Candidate
from checker.proofs.session import Session
from checker.proofs.solvers.solver import Answer
from checker.proofs.solvers.z3_solver import Z3Solver
from checker.proofs.symbolic.circuit import FALSE, Lit
from checker.proofs.theory import Claim, Theory

MAX_SHRINKS = 4
"""Maximum number of times that a query is repeated on its own unsat core, while the core keeps shrinking."""


class Undecided(Exception):
    """Raised when the solver answers "unknown". The message names the exhausted resource."""


class Consecution:
    """Answers consecution queries about one theory. Use it as a context manager to release the solvers."""

    def __init__(self, theory: Theory, session: Session, candidates: Sequence[Candidate] = ()) -> None:
        self.theory = theory
        self.formulas = CandidateFormulas(theory, candidates)
        self.session = session
        self._solvers: dict[tuple[Lit, ...], Z3Solver] = {}
        self._claims: dict[str, tuple[Claim, ...]] = {}
        self._cores: dict[tuple[str, str], list[frozenset[str]]] = {}
        self._insufficient: dict[tuple[str, str], list[frozenset[str]]] = {}

    def __enter__(self) -> Consecution:
        return self

    def __exit__(self, *exc_info: object) -> None:
        for solver in self._solvers.values():
            solver.close()
        self._solvers.clear()

    def check(self, context: tuple[Lit, ...], assumed: Iterable[Lit]) -> Answer:
        """Check whether the assumptions are satisfiable in a context. Raises `Undecided` on "unknown"."""
        if context not in self._solvers:
            self._solvers[context] = self.session.solver(self.theory.circuit)
            for lit in context:
                self._solvers[context].require(lit)
        answer = self.session.run_query(self._solvers[context], list(assumed))
        if answer.status == "unknown":
            raise Undecided(answer.reason)
        return answer

    def claims(self, name: str) -> tuple[Claim, ...]:
        """Return the proof obligations of a conjunct's induction step, omitting those that hold trivially."""
        if name not in self._claims:
            theory = self.theory
            if name == DEADLOCK:
                claims = [theory.no_deadlock()]
            else:
                claims = [self.formulas.preserved(name, action) for action in theory.actions]
            self._claims[name] = tuple(
                claim for claim in claims if claim.violation != FALSE and FALSE not in claim.context
            )
        return self._claims[name]

    def find_core(self, claim: Claim, assumed: frozenset[str]) -> frozenset[str] | None:
        """Return a small subset of `assumed` that implies the claim, or None if `assumed` does not imply it."""
        key = (claim.conjunct, claim.action)
        cached = [core for core in self._cores.get(key, ()) if core <= assumed]
        if cached:
            return min(cached, key=len)
        if any(assumed <= insufficient for insufficient in self._insufficient.get(key, ())):
            return None
        core = self._query_core(claim, assumed)
        if core is None:
            self._insufficient.setdefault(key, []).append(assumed)
            return None
        for _ in range(MAX_SHRINKS):
            smaller = self._query_core(claim, core)
            if smaller is None or len(smaller) >= len(core):
                break
            core = smaller
        self._cores.setdefault(key, []).append(core)
        return core

    def _query_core(self, claim: Claim, assumed: frozenset[str]) -> frozenset[str] | None:
        name_by_lit = {self.formulas.hypothesis(name): name for name in sorted(assumed)}
        unchanged = name_by_lit.get(-claim.violation)
        if unchanged is not None:
            return frozenset({unchanged})
        answer = self.check(claim.context, [*name_by_lit, claim.violation])
        if answer.status == "sat":
            return None
        return frozenset(name_by_lit[lit] for lit in answer.core if lit in name_by_lit)
