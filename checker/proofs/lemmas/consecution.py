"""The solver queries of the search: does a step preserve a conjunct, and which hypotheses does that take?"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache

from attrs import evolve, frozen

from checker.explore.search import DEADLOCK
from checker.explore.system import OutOfBudget
from checker.proofs.induction import Failure
from checker.proofs.lemmas.grounding import Grounder
from checker.proofs.lemmas.sampling import State
from checker.proofs.lemmas.terms import Lemma
from checker.proofs.lemmas.transitions import Transitions
from checker.proofs.session import Session
from checker.proofs.solvers.solver import Answer
from checker.proofs.symbolic.circuit import Lit, holds
from checker.proofs.theory import Claim

Conjunct = Lemma | str
"""An inferred lemma, or the name of a goal, invariant or lemma of the spec."""

MAX_DEPENDENTS = 4
"""When minimising, a lemma is dropped together with up to this many that are not inductive without it."""


@frozen
class Counterexample:
    """A step that violates a conjunct, or an initial state that does."""

    conjunct: Conjunct
    assignment: Mapping[int, bool]
    is_initial: bool = False


class Consecution:
    """Checks conjuncts with one incremental solver, and remembers the *support* of each: its unsat core."""

    def __init__(self, transitions: Transitions, grounder: Grounder, session: Session) -> None:
        self.transitions, self.grounder, self.session = transitions, grounder, session
        self.theory, self.circuit = transitions.theory, transitions.circuit
        self.solver = session.solver(self.circuit)
        self.solver.require(transitions.well_typed)
        self.supports: dict[Conjunct, list[Conjunct]] = {}
        self.violation = cache(self._encode_violation)
        self._check_initial = cache(self._find_initial_violation)

    def hypothesis(self, conjunct: Conjunct) -> Lit:
        """Return the condition that a state predicate holds."""
        return (
            self.theory.hypothesis(conjunct) if isinstance(conjunct, str) else self.grounder.holds(conjunct)
        )

    def check(self, conjunct: Conjunct, hypotheses: Collection[Conjunct]) -> Counterexample | None:
        """Return a counterexample to the induction step for a conjunct, or else record its support."""
        if conjunct in self.supports and all(each in hypotheses for each in self.supports[conjunct]):
            return None
        lits = {self.hypothesis(each): each for each in sorted(hypotheses, key=_weight)}
        answer = self._solve([self.violation(conjunct), *lits])
        if answer.status == "sat":
            return Counterexample(conjunct, answer.assignment)
        self.supports[conjunct] = [each for lit, each in lits.items() if lit in answer.core]
        return None

    def close(
        self, goals: Iterable[Conjunct], hypotheses: Collection[Conjunct]
    ) -> list[Conjunct] | Counterexample:
        """Follow the supports from the goals. Return the inductive set that they reach, or the first failure."""
        reached = list(goals)
        seen = set(reached)
        for conjunct in reached:
            if failure := self.check(conjunct, hypotheses):
                return failure
            reached += [each for each in self.supports[conjunct] if each not in seen]
            seen.update(self.supports[conjunct])
        return next(filter(None, map(self._check_initial, reached)), reached)

    def without(self, lemma: Lemma, goals: Sequence[str], proof: Sequence[Conjunct]) -> list[Conjunct] | None:
        """Return a subset of a proof that lacks a lemma and still proves the goals, or None if none is found."""
        rest = dict.fromkeys(each for each in proof if each != lemma and self.is_predicate(each))
        for _ in range(MAX_DEPENDENTS):
            outcome = self.close(goals, rest)
            if not isinstance(outcome, Counterexample):
                return list(dict.fromkeys([*goals, *(each for each in rest if each in outcome)]))
            if outcome.conjunct in goals:
                break
            del rest[outcome.conjunct]
        return None

    def cores_by_action(
        self, proof: Mapping[Conjunct, str]
    ) -> Iterator[tuple[tuple[str, str], frozenset[str]]]:
        """Yield the hypotheses with which each action preserves each conjunct, by the names that `proof` gives them."""
        names = {
            self.hypothesis(each): proof[each]
            for each in sorted(proof, key=_weight)
            if self.is_predicate(each)
        }
        step = self.transitions.step
        for conjunct, name in proof.items():
            for action, chosen in step.chosen.items() if self.is_predicate(conjunct) else ():
                fails = (
                    self.violation(conjunct)
                    if isinstance(conjunct, Lemma)
                    else -step.after(self.hypothesis(name))
                )
                if (answer := self._solve([chosen, step.taken, fails, *names])).status == "unsat":
                    yield (
                        (name, action),
                        frozenset([name, *(names[lit] for lit in answer.core if lit in names)]),
                    )

    def disabled_actions(self, proof: Iterable[Conjunct]) -> tuple[str, ...]:
        """Return the actions that no state of an invariant enables."""
        theory = self.theory
        lits = [*theory.path_constraints, *map(self.hypothesis, filter(self.is_predicate, proof))]
        return tuple(
            each for each in theory.actions if self._solve([theory.step(each).taken, *lits]).status == "unsat"
        )

    def is_predicate(self, conjunct: Conjunct) -> bool:
        """True if a conjunct is about one state, and can therefore be a hypothesis."""
        return isinstance(conjunct, Lemma) or conjunct in self.theory.invariants

    def decode(self, assignment: Mapping[int, bool], lits: Sequence[Lit]) -> State:
        """Return the state whose variables have the values of these literals."""
        values = self.circuit.evaluate(assignment, lits)
        return sum(holds(values, lit) << at for at, lit in enumerate(lits))

    def initial_states(self) -> list[State]:
        """Return one initial state, if there is any."""
        start = self.transitions.start
        answer = self._solve([start.taken])
        return [self.decode(answer.assignment, start.values)] if answer.status == "sat" else []

    def as_failure(self, name: str, assignment: Mapping[int, bool]) -> Failure:
        """Convert a counterexample for the report. Its state is fixed, since a smaller one might be excluded."""
        claim = next(each for each in self._claims(name) if self.decode(assignment, [self._fails(each)]))
        state = [each if assignment.get(each) else -each for each in self.transitions.variables]
        return Failure(evolve(claim, context=(*claim.context, *state)), (), assignment)

    def _claims(self, name: str) -> list[Claim]:
        theory = self.theory
        return (
            [theory.no_deadlock()]
            if name == DEADLOCK
            else [theory.preserved(name, each) for each in theory.actions]
        )

    def _fails(self, claim: Claim) -> Lit:
        return self.circuit.all((*claim.context, claim.violation))

    def _encode_violation(self, conjunct: Conjunct) -> Lit:
        """Return the condition that a step violates a conjunct. By symmetry, one instance of each orbit is enough."""
        c, step = self.circuit, self.transitions.step
        if isinstance(conjunct, str):
            return c.any(map(self._fails, self._claims(conjunct)))
        is_ordered, orbits = self.grounder.translator.is_ordered, dict[object, Lit]()
        for positions, lit in self.grounder.violations(conjunct):
            points = [(each.domain, at) for each, at in zip(conjunct.variables, positions, strict=True)]
            orbits.setdefault(
                tuple(each if is_ordered(each[0]) else points.index(each) for each in points), lit
            )
        return c.both(step.taken, step.after(c.any(orbits.values())))

    def _find_initial_violation(self, conjunct: Conjunct) -> Counterexample | None:
        if not self.is_predicate(conjunct):
            return None
        start = self.transitions.start
        answer = self._solve([start.taken, -start.after(self.hypothesis(conjunct))])
        return (
            Counterexample(conjunct, answer.assignment, is_initial=True) if answer.status == "sat" else None
        )

    def _solve(self, lits: Sequence[Lit]) -> Answer:
        answer = self.session.run_query(self.solver, lits)
        if answer.status == "unknown":
            raise OutOfBudget(self.session.out_of_budget() or answer.reason)
        return answer


def _weight(conjunct: Conjunct) -> int:
    return 0 if isinstance(conjunct, str) else conjunct.weight
