"""A program of any size as formulas: a state of which only the type is known, and what an action makes of it.

An action gives a `Step` for each way through it that leads to a state.  Its choices are free variables.  Solvers and
proof methods are unknown here.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import cast

from attrs import frozen

from checker.compiler.ir.program import Choice, Predicate, Program, Transition
from checker.lang.errors import InternalError
from checker.lang.types import MapType, SetType
from checker.proofs.first_order.collections import gathered, ways_of
from checker.proofs.first_order.comparing import equal, included
from checker.proofs.first_order.free_constants import FreeConstants, contains
from checker.proofs.first_order.logic import FALSE, TRUE, Formula, conj, disj, exists, in_order, neg
from checker.proofs.first_order.machine import Environment, expect
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.rows import machine
from checker.proofs.first_order.shapes import every, may_exceed, require_keys, within
from checker.proofs.first_order.signature import Signature
from checker.proofs.first_order.unknown import unknown
from checker.proofs.first_order.values import Many, Nothing, Record, Value, Way, options


@frozen
class Step:
    """One way through an action: where `taken` holds, it leads to `successor`."""

    taken: Formula
    successor: Record


@frozen
class Steps:
    """An action in a state: the steps that it may take, and where evaluating it raises."""

    name: str
    steps: tuple[Step, ...]
    stuck: Formula


@frozen
class Question:
    """A predicate of some states: where it holds, and where evaluating it may raise.

    Where it holds and does not raise, `holds` is true; where it does not hold, `holds` is false.
    """

    holds: Formula
    stuck: Formula

    @property
    def wrong(self) -> Formula:
        """Where it does not hold, or may raise."""
        return disj((neg(self.holds), self.stuck))


class FormulaModel:
    """The formulas of one program for any size.

    An abstract model only has the steps that are certain.  Any other has all that cannot be excluded, so there a collection
    that is a parameter need not keep the bounds of its type.
    """

    def __init__(
        self,
        program: Program,
        free: FreeConstants,
        signature: Signature | None = None,
        *,
        is_abstract: bool = False,
    ) -> None:
        self._is_abstract = is_abstract
        self.program = program
        self.signature = signature or Signature(
            quorum_sizes=free.quorum_sizes, counted={sort: name for name, sort in free.sizes.items()}
        )
        self.machine = machine(program, free, self.signature)

    @cached_property
    def state(self) -> Record:
        """A state of which nothing is known but its type."""
        return cast(Record, unknown(self.machine, self.program.state, "s"))

    def steps(self, transition: Transition, state: Value | None) -> Steps:
        """What an action, or a source of initial states, leads to.  Raises `Outside`."""
        if transition.guards:
            raise InternalError(f"`{transition.name}` has guards, which only the passes make")
        m = self.machine
        m.stuck = FALSE
        env: Environment = {} if transition.state is None else {transition.state: cast(Value, state)}
        ways: list[tuple[Formula, Environment]] = [(TRUE, env)]
        for choice in transition.choices:
            ways = [
                longer for given, here in ways for longer in self._chosen(transition, choice, given, here)
            ]
        found = []
        for given, here in ways:
            outcome = m.under(given, transition.body, here)
            for condition, successor in () if outcome is None else options(outcome):
                taken = conj((given, condition))
                if taken != FALSE and not isinstance(successor, Nothing):
                    require_keys(m, self.program.state, successor)
                    found.append(Step(taken, expect(Record, successor)))
        return Steps(transition.name, tuple(found), m.stuck)

    def _chosen(
        self, transition: Transition, choice: Choice, given: Formula, env: Environment
    ) -> list[tuple[Formula, Environment]]:
        found = []
        for way in self._options(transition, choice, given, env):
            condition = conj((given, way.condition))
            if condition != FALSE:
                found.append((condition, {**env, choice.name: way.value}))
        return found

    def _options(
        self, transition: Transition, choice: Choice, given: Formula, env: Environment
    ) -> Sequence[Way]:
        m, name = self.machine, f"{transition.name}({choice.name})"  # unlike any field of the state
        if choice.domain is None:
            if contains(choice.type, SetType, MapType):
                some = unknown(m, choice.type, name)
                return [Way((), within(m, choice.type, some) if self._is_abstract else TRUE, some)]
            return every(m, choice.type)
        domain = m.under(given, choice.domain, env)
        if domain is None:
            return []
        ways = ways_of(m, domain)
        item = cast(SetType, choice.type).item if choice.subsets else choice.type
        for way in ways:
            m.fail(conj((given, way.condition, may_exceed(m, item, way.value))))
        if not choice.subsets:
            return ways
        some = unknown(m, choice.type, name)
        members = domain if isinstance(domain, Many) else gathered(m, lambda: ways_of(m, domain))
        return [Way((), included(some, members), some)]

    def enabled(self, transition: Transition, state: Value) -> Formula:
        """Whether an action can be taken in a state, for some choice; a choice for which anything raises does not count.

        Raises `Outside` where a choice is a set or a map, and for faults, which are no way out where they leave bounds.
        """
        if transition.fault:
            return FALSE
        if any(
            choice.subsets or (choice.domain is None and contains(choice.type, SetType, MapType))
            for choice in transition.choices
        ):
            raise Outside(
                "whether there is any set or map with which an action can be taken", at=transition.at
            )
        found = self.steps(transition, state)
        possible = [conj((step.taken, neg(found.stuck))) for step in found.steps]
        return disj(exists(in_order(taken.free), taken) for taken in possible)

    def ask(self, predicate: Predicate, *states: Value) -> Question:
        """Where a predicate holds of some states.  Raises `Outside`."""
        m = self.machine
        m.stuck = FALSE
        holds = m.truth_under(TRUE, predicate.body, dict(zip(predicate.states, states, strict=True)))
        return Question(holds, m.stuck)

    def same(self, left: Value, right: Value) -> Formula:
        """Whether two states are equal."""
        return equal(self.machine, left, right)

    def overflows(self, successor: Record) -> dict[str, Formula]:
        """For each field that a step changes, where it may exceed a bound that cuts behaviours off."""
        m, kinds, before = self.machine, dict(self.program.state.fields), dict(self.state.fields)
        return {
            name: may_exceed(m, kinds[name], value, m.free.unread)
            for name, value in successor.fields
            if value is not before[name]
        }

    def within(self, state: Value) -> Formula:
        """Whether a state is within the bounds of its types.  Raises `Outside`."""
        return within(self.machine, self.program.state, state)
