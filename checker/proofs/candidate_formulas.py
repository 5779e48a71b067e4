"""Encode many candidate lemmas at once, building each atom once per state and variable binding.

Candidates share their atoms, so each clause adds only one gate. The result equals what `Theory.holds` gives
for the candidate's predicate, with left-to-right evaluation.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import product
from typing import Any

from checker.proofs.candidates import Candidate
from checker.proofs.lemmas.atoms import SignedAtom
from checker.proofs.lemmas.evaluator import Frame
from checker.proofs.lemmas.formatting import premises_first
from checker.proofs.symbolic.circuit import FALSE, TRUE, Lit
from checker.proofs.symbolic.lifting import lift
from checker.proofs.symbolic.values import Truth, Value
from checker.proofs.theory import Claim, Theory

Binding = tuple[tuple[str, Any], ...]
"""A binding of quantified variables, as (name, value) pairs."""


class CandidateFormulas:
    """Encodes both the conjuncts of a theory and the candidate lemmas as circuit literals."""

    def __init__(self, theory: Theory, candidates: Iterable[Candidate]) -> None:
        self.theory = theory
        self.circuit = theory.circuit
        self._candidates = {candidate.name: candidate for candidate in candidates}
        self._cache: dict[tuple[str, int], Lit] = {}
        self._literals: dict[tuple[str, int, Binding], tuple[Lit, Lit]] = {}
        self._choices: dict[Frame, list[Binding]] = {}
        self._states: dict[int, Value] = {}  # keeps the states alive, so that their ids are not reused

    def holds(self, name: str, state: Value) -> Lit:
        """Return the condition that a state predicate holds in `state` without raising."""
        if name not in self._candidates:
            return self.theory.holds(name, state)
        self._states[id(state)] = state
        key = (name, id(state))
        if key not in self._cache:
            candidate = self._candidates[name]
            literals = premises_first(candidate.literals)
            bindings = self._bindings(candidate.frame)
            self._cache[key] = self.circuit.all(
                self._encode_clause(candidate, literals, state, binding) for binding in bindings
            )
        return self._cache[key]

    def hypothesis(self, name: str) -> Lit:
        """Return the induction hypothesis for a conjunct: it holds in every pre-state of the theory."""
        return self.circuit.all(self.holds(name, frame.value) for frame in self.theory.path.frames)

    def preserved(self, name: str, action: str) -> Claim:
        """Return the claim that an action preserves an invariant, or satisfies a step property."""
        if name not in self._candidates:
            return self.theory.preserved(name, action)
        step = self.theory.step(action)
        context = (*self.theory.path_constraints, step.taken, step.within)
        return Claim(name, action, context, -self.holds(name, step.successor), step)

    def _bindings(self, frame: Frame) -> list[Binding]:
        """Return every assignment of values to a clause's quantified variables."""
        if frame not in self._choices:
            names = [variable.name for variable in frame.variables]
            values = product(*(list(variable.type.members()) for variable in frame.variables))
            self._choices[frame] = [tuple(zip(names, combination, strict=True)) for combination in values]
        return self._choices[frame]

    def _encode_clause(
        self, candidate: Candidate, literals: Sequence[SignedAtom], state: Value, binding: Binding
    ) -> Lit:
        disjuncts, no_error = [], TRUE
        for literal in literals:
            holds, stuck = self._encode_literal(candidate, literal, state, binding)
            disjuncts.append(self.circuit.both(no_error, holds))
            no_error = self.circuit.both(no_error, -stuck)
        return self.circuit.any(disjuncts)

    def _encode_literal(
        self, candidate: Candidate, literal: SignedAtom, state: Value, binding: Binding
    ) -> tuple[Lit, Lit]:
        """Return the conditions under which a literal holds and under which it raises."""
        used = tuple((name, value) for name, value in binding if name in literal.atom.uses)
        key = (literal.source, id(state), used)
        if key not in self._literals:
            types = {variable.name: variable.type for variable in candidate.frame.variables}
            env = {candidate.scope.state.source: state}
            env |= {name: lift(types[name], value) for name, value in used}
            value, stuck = self.theory.model.machine.evaluate_isolated(literal.expr, env)
            lit = value.lit if isinstance(value, Truth) else FALSE
            self._literals[key] = (self.circuit.both(lit, -stuck), stuck)
        return self._literals[key]
