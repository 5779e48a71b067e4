"""The second half of lemma inference: find the largest inductive subset of the candidates, then minimise it.

This is Houdini (Flanagan and Leino, "Houdini, an annotation assistant for ESC/Java", FME 2001): assume all
candidates, and drop those that are not preserved until a fixpoint is reached. Each query covers all
candidates, and its model eliminates every candidate that it falsifies. So the number of queries depends on
the number of models, not on the number of candidates.

`checker.proofs.minimal_lemmas` then removes the lemmas that the proof does not need.
"""

from __future__ import annotations

from collections.abc import Sequence

from attrs import define, frozen

from checker.proofs.candidates import Candidate
from checker.proofs.consecution import Consecution, Undecided
from checker.proofs.minimal_lemmas import Support, minimise_lemmas
from checker.proofs.session import Session
from checker.proofs.solvers.z3_solver import Z3Solver
from checker.proofs.symbolic.circuit import FALSE, TRUE, Lit, holds
from checker.proofs.theory import Theory


@define
class InductiveSubset:
    """The surviving conjuncts, and the reason if the search stopped early."""

    names: list[str]
    stopped: str = ""


@frozen
class ProvedGoals:
    """The goals that Houdini proved. `kept` holds the surviving conjuncts, and `every` is true if no goal is left."""

    goals: tuple[str, ...] = ()
    kept: tuple[str, ...] = ()
    every: bool = False
    stopped: str = ""


class Houdini:
    """Computes the largest inductive subset of a set of conjuncts, treating declared and inferred ones alike."""

    def __init__(self, consecution: Consecution) -> None:
        self.consecution = consecution
        self.theory = consecution.theory
        self.formulas = consecution.formulas
        self.circuit = consecution.theory.circuit
        self.session = consecution.session
        self._inductive: frozenset[str] = frozenset()
        self._holds_initially: dict[str, bool] = {}
        """Cache of whether each conjunct holds in all initial states."""

    def find_inductive_subset(self, names: Sequence[str]) -> InductiveSubset:
        """Return the largest inductive subset of the named state predicates.

        If `names` includes the subset that the previous call found, that subset is not checked again.
        """
        kept = InductiveSubset(list(names))
        if not self._inductive <= set(names):
            self._inductive = frozenset()
        try:
            self._check_initiation(kept)
            before = -1
            while len(kept.names) != before:
                before = len(kept.names)
                for action in self.theory.actions:
                    self._check_consecution(action, kept)
                self.session.begin(
                    f"looking for lemmas: {len(kept.names)} of {len(names)} candidates are left"
                )
            self._inductive = frozenset(kept.names)
        except Undecided as error:
            kept.stopped = error.args[0]
        return kept

    def _check_initiation(self, kept: InductiveSubset) -> None:
        new = InductiveSubset([name for name in kept.names if name not in self._holds_initially])
        for source in self.theory.initial:
            after = {name: self.formulas.holds(name, source.successor) for name in new.names}
            self._drop(new, after, (source.taken, source.within), {})
        survivors = set(new.names)
        self._holds_initially |= {
            name: name in survivors for name in kept.names if name not in self._holds_initially
        }
        kept.names = [name for name in kept.names if self._holds_initially[name]]

    def _check_consecution(self, action: str, kept: InductiveSubset) -> None:
        step = self.theory.step(action)
        context = (*self.theory.path_constraints, step.taken, step.within)
        if FALSE in context:
            return
        after = {
            name: self.formulas.holds(name, step.successor)
            for name in kept.names
            if name not in self._inductive
        }
        hypotheses = {name: self.formulas.hypothesis(name) for name in kept.names}
        self._drop(kept, after, context, hypotheses)

    def _drop(
        self,
        kept: InductiveSubset,
        after: dict[str, Lit],
        context: tuple[Lit, ...],
        hypotheses: dict[str, Lit],
    ) -> None:
        """Drop the candidates that a step can break, until the step preserves all those that remain."""
        unproved = {name: lit for name, lit in after.items() if lit not in (TRUE, hypotheses.get(name))}
        if not unproved:
            return
        # Use a fresh solver: most of these candidates will soon be dropped.
        with self.session.solver(self.circuit) as solver:
            for lit in context:
                solver.require(lit)
            self._drop_falsified(solver, kept, unproved, hypotheses)

    def _drop_falsified(
        self, solver: Z3Solver, kept: InductiveSubset, unproved: dict[str, Lit], hypotheses: dict[str, Lit]
    ) -> None:
        while unproved:
            some_fails = -self.circuit.all(unproved.values())
            assumptions = [hypotheses[name] for name in kept.names if name in hypotheses]
            answer = self.session.run_query(solver, [*assumptions, some_fails])
            if answer.status == "unknown":
                raise Undecided(answer.reason)
            if answer.status == "unsat":
                return
            values = self.circuit.evaluate(answer.assignment, unproved.values())
            falsified = {name for name, lit in unproved.items() if not holds(values, lit)}
            kept.names = [name for name in kept.names if name not in falsified]
            unproved = {name: lit for name, lit in unproved.items() if name not in falsified}


def useful_lemmas(
    theory: Theory, session: Session, goals: Sequence[str], candidates: Sequence[Candidate]
) -> tuple[list[Candidate], str]:
    """Return a few candidates that make the goals inductive, and the reason if the search stopped early.

    The spec's declared invariants are used too. Short candidates are tried first, because they are fewer and
    easier to read. Goals that no candidates can prove are ignored. The list is empty if nothing was found in
    time.
    """
    best, stopped = ProvedGoals(), ""
    with Consecution(theory, session, candidates) as consecution:
        houdini = Houdini(consecution)
        for max_literals in sorted({len(candidate.literals) for candidate in candidates}):
            short = [candidate for candidate in candidates if len(candidate.literals) <= max_literals]
            proved = _prove_goals(houdini, goals, short)
            stopped = stopped or proved.stopped
            if len(proved.goals) > len(best.goals):
                best = proved
            if proved.every or session.out_of_budget():
                break
        lemmas = minimise_lemmas(consecution, best.goals, best.kept, candidates) if best.goals else []
    return lemmas, stopped or session.out_of_budget()


def _prove_goals(houdini: Houdini, goals: Sequence[str], candidates: Sequence[Candidate]) -> ProvedGoals:
    """Run Houdini on the candidates, and return the goals that the inductive subset proves."""
    theory = houdini.theory
    declared = [
        name for name, predicate in theory.invariants.items() if predicate in theory.program.properties
    ]
    kept = houdini.find_inductive_subset([*declared, *(candidate.name for candidate in candidates)])
    if kept.stopped:
        return ProvedGoals(stopped=kept.stopped)
    support, everything = Support(houdini.consecution), frozenset(kept.names)
    try:
        proved = tuple(goal for goal in goals if support.find([goal], everything) is not None)
    except Undecided as error:
        return ProvedGoals(stopped=error.args[0])
    return ProvedGoals(proved, tuple(kept.names), len(proved) == len(goals))
