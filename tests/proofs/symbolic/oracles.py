"""Compares a program's formulas with the interpreter on every state, choice, successor and predicate."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Any

from attrs import field, frozen

from checker.compiler.interpreter.stuck import Stuck
from checker.compiler.ir.program import Program
from checker.engine.search.deadlocks import is_excluded_fault
from checker.proofs.symbolic.circuit import Lit
from checker.proofs.symbolic.lifting import decode, lift, lits_of
from checker.proofs.symbolic.transition_formulas import SymbolicModel, SymbolicStep
from checker.proofs.symbolic.values import Value
from tests.compiler.interpreter.system import InterpretedSystem
from tests.proofs.symbolic.pinned import Known, Simulation, Ways, pinned

STUCK = "stuck"


@frozen
class OracleComparison:
    """One program twice."""

    program: Program
    system: InterpretedSystem
    model: SymbolicModel
    random: Random = field(factory=lambda: Random(1))

    @classmethod
    def of(cls, program: Program, limit: int = 5_000_000) -> OracleComparison:
        return cls(program, InterpretedSystem(program), SymbolicModel(program, limit))

    # -- by the interpreter --

    def interpreted(self, place: int, state: Any) -> set[Any] | str:
        """The successors of a state by an action; or that it is stuck."""
        try:
            return {found for _, found in self.system._actions[place].taken(state)}
        except Stuck:
            return STUCK

    def has_successor(self, place: int, state: Any) -> bool | None:
        """Whether some choice leads on, whatever the others do; nothing where a domain has no value.

        A fault leads on only to where the bounds of the model let it.
        """
        try:
            choices = self.system.available(place, state)
        except Stuck:
            found = self.interpreted(place, state)
            return None if found == STUCK else any(self._counts(place, state, each) for each in found)
        return any(self._leads_on(place, state, arguments) for arguments in choices)

    def _leads_on(self, place: int, state: Any, arguments: Any) -> bool:
        try:
            successor = self.system.apply(place, state, arguments)
        except Stuck:
            return False
        return successor is not None and self._counts(place, state, successor)

    def _counts(self, place: int, state: Any, successor: Any) -> bool:
        faults = frozenset({place} if self.program.actions[place].fault else ())
        return not is_excluded_fault(self.system, faults, state, (place, (), successor))

    def answer(self, name: str, *states: Any) -> bool | str:
        """What a predicate says."""
        try:
            return bool(self.system._known[name](*states))
        except Stuck:
            return STUCK

    # -- by formulas --

    def pins(self, states: Sequence[Any], value: Value) -> list[Known]:
        """The variables that make a new state each of these."""
        kind = self.program.state
        return [pinned(self.model.circuit, kind, value, state, self.random) for state in states]

    def outcomes(
        self, step: SymbolicStep, variables: Sequence[int], pins: Sequence[Known]
    ) -> list[set[Any] | str]:
        """What each of some states leads to by a step with every choice; or that some choice is stuck.

        Sees to it as well that `within` says whether the outcome keeps its bounds, and that the successor
        then is the same state.
        """
        ways = Ways(self.model.circuit, variables, self.random).of(pins, [step.taken, step.stuck])
        of = [at for at, _ in ways]
        sim = Simulation(self.model.circuit, [known for _, known in ways])
        found: list[set[Any] | str] = [set() for _ in pins]
        sim.need([step.taken, step.within, *lits_of(step.outcome), *lits_of(step.successor)])
        within, seen = sim.word(step.within), set()
        for place in sim.places(step.taken):
            key = (of[place], self._picture(sim, step, place))
            if key in seen:
                continue
            seen.add(key)
            outcome = decode(sim.at(place), self.program.state, step.outcome)
            inside = bool(within >> place & 1)
            assert inside == (self.system.fault(outcome, None) is None), outcome
            if inside:
                assert decode(sim.at(place), self.program.state, step.successor) == outcome
            found[of[place]].add(outcome)
        for place in sim.places(step.stuck):
            found[of[place]] = STUCK
        return found

    def _picture(self, sim: Simulation, step: SymbolicStep, place: int) -> tuple[bool, ...]:
        """What decides about an outcome under one assignment, so that each is decoded once."""
        at = sim.at(place)
        lits = {abs(lit) for lit in lits_of(step.outcome)} | {abs(lit) for lit in lits_of(step.successor)}
        return tuple(at[lit] for lit in sorted(lits))


def built(comparison: OracleComparison, make: Any) -> tuple[SymbolicStep, list[int]]:
    """Build a step, and return it with the variables of its choices."""
    before = comparison.model.circuit.size
    step = make()
    names = comparison.model.circuit.names
    return step, [
        number for number in range(before + 1, comparison.model.circuit.size + 1) if number in names
    ]


def same_steps(comparison: OracleComparison, states: Sequence[Any]) -> None:
    """Assert that every action gives the same successors, and is stuck in the same states."""
    unknown = comparison.model.fresh_state("s")
    pins = comparison.pins(states, unknown.value)
    sim = Simulation(comparison.model.circuit, pins)
    assert sim.word(unknown.valid) == sim.mask
    sim.need(lits_of(unknown.value))
    assert [decode(sim.at(i), comparison.program.state, unknown.value) for i in range(len(states))] == list(
        states
    )
    for place, action in enumerate(comparison.program.actions):
        step, variables = built(
            comparison, lambda action=action: comparison.model.step(action, unknown.value, "by ")
        )
        assert step.name == action.name
        expected = [comparison.interpreted(place, state) for state in states]
        for state, want, got in zip(
            states, expected, comparison.outcomes(step, variables, pins), strict=True
        ):
            assert (action.name, state, got) == (action.name, state, want)


def same_enabled(comparison: OracleComparison, states: Sequence[Any]) -> None:
    """Assert that an action is enabled exactly where some choice has a successor and does not raise."""
    unknown = comparison.model.fresh_state("e")
    sim = Simulation(comparison.model.circuit, comparison.pins(states, unknown.value))
    for place, action in enumerate(comparison.program.actions):
        word = sim.word(comparison.model.enabled(action, unknown.value))
        for at, state in enumerate(states):
            expected = comparison.has_successor(place, state)
            if expected is not None:
                assert (action.name, state, bool(word >> at & 1)) == (action.name, state, expected)


def same_initial(comparison: OracleComparison) -> None:
    """Assert that the initial states are the same."""
    found: set[Any] | str = set()
    for transition in comparison.program.initial:
        step, variables = built(comparison, lambda t=transition: comparison.model.step(t, None, "at first "))
        (one,) = comparison.outcomes(step, variables, [{}])
        found = STUCK if STUCK in (found, one) else {*found, *one}
    try:
        expected: set[Any] | str = set(comparison.system.initial())
    except Stuck:
        expected = STUCK
    assert found == expected


def same_predicates(comparison: OracleComparison, states: Sequence[Any]) -> None:
    """Assert that every predicate holds, or raises, in the same states. Step predicates get pairs of states."""
    model, program = comparison.model, comparison.program
    one, other = model.fresh_state("p"), model.fresh_state("q")
    after = [*states[1:], *states[:1]]
    pairs = zip(comparison.pins(states, one.value), comparison.pins(after, other.value), strict=True)
    sim = Simulation(model.circuit, [left | right for left, right in pairs])
    for part in (*program.properties, *program.final, *program.boundary):
        asked = model.encode(part, *[one.value, other.value][: len(part.states)])
        given = [pair[: len(part.states)] for pair in zip(states, after, strict=True)]
        found = [_said(sim, place, asked.holds, asked.stuck) for place in range(len(states))]
        assert list(zip(given, found, strict=True)) == [
            (pair, comparison.answer(part.name, *pair)) for pair in given
        ]
    inside = sim.word(model.within_boundary(one.value))
    for place, state in enumerate(states):
        answers = [comparison.answer(part.name, state) for part in program.boundary]
        assert bool(inside >> place & 1) == all(answer is True for answer in answers)


def _said(sim: Simulation, place: int, holds: Lit, stuck: Lit) -> bool | str:
    if sim.word(stuck) >> place & 1:
        return STUCK
    return bool(sim.word(holds) >> place & 1)


def same_equality(comparison: OracleComparison, states: Sequence[Any]) -> None:
    """Assert that equality agrees with Python, between two symbolic states and with a constant one."""
    model = comparison.model
    one, other = model.fresh_state("l"), model.fresh_state("r")
    pairs = [(left, right) for left in states for right in states]
    left = comparison.pins([pair[0] for pair in pairs], one.value)
    right = comparison.pins([pair[1] for pair in pairs], other.value)
    sim = Simulation(model.circuit, [a | b for a, b in zip(left, right, strict=True)])
    word = sim.word(model.same(one.value, other.value))
    known = {state: sim.word(model.same(one.value, lift(model.program.state, state))) for state in states}
    for place, (a, b) in enumerate(pairs):
        assert bool(word >> place & 1) == (a == b)
        assert bool(known[b] >> place & 1) == (a == b)


def same_in_all(comparison: OracleComparison, states: Sequence[Any], *, enabled: bool = True) -> None:
    """Run all the comparisons above."""
    same_initial(comparison)
    same_steps(comparison, states)
    same_predicates(comparison, states)
    same_equality(comparison, states[:8])
    if enabled:
        same_enabled(comparison, states)
