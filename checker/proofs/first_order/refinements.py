"""A refinement for any size: each step is a step of the abstract model, or changes nothing there.

The abstract model is evaluated in the state that the mapping gives, with the symbols of the concrete one.  A free
constant of the abstract model has the value of the concrete one of the same name.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property

from attrs import evolve

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.program import Program
from checker.compiler.mapping import compile_mapping
from checker.lang.declarations import Declaration, Refinement
from checker.lang.errors import SpecError
from checker.proofs.first_order.free_constants import FreeConstants, free_constants
from checker.proofs.first_order.logic import TRUE, Formula, Variable, conj, disj, exists, fresh, in_order, neg
from checker.proofs.first_order.machine import expect
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.rows import machine
from checker.proofs.first_order.signature import INTEGER
from checker.proofs.first_order.transition_formulas import FormulaModel, Question, Steps
from checker.proofs.first_order.uniform import require_uniform
from checker.proofs.first_order.values import Record, Value
from checker.temporal.refinement.abstract import abstract_of


class Refined:
    """The formulas of one refinement; `model` is that of the concrete model."""

    def __init__(self, declaration: Declaration, refinement: Refinement, model: FormulaModel) -> None:
        self.name = refinement.name
        self._refinement = refinement
        self._declaration = declaration
        self._model = model
        self._abstract = abstract_of(declaration, refinement)
        self._free = self._shared(free_constants(self._abstract), model.machine.free)
        self._require_uniform()
        mapping, called, _ = compile_mapping(declaration, refinement.function, self._abstract)
        program: Program = evolve(model.program, functions=called)
        self._mapping = mapping
        self._machine = machine(program, model.machine.free, model.signature)

    def _shared(self, abstract: FreeConstants, concrete: FreeConstants) -> FreeConstants:
        """The free constants of the abstract model; others have the values that the concrete model gives."""
        given = dict(self._refinement.given)
        for name, value in given.items():
            sort = abstract.sizes.get(name)
            if sort is not None and concrete.sizes.get(str(value)) is sort:
                continue
            if sort in concrete.sizes.values() or any(free in str(value) for free in concrete.names):
                raise Outside(f"`{name}` of the abstract model, which depends on a free constant")
        highest = {
            name: concrete.highest[name]
            for name in abstract.highest
            if name in concrete.highest and name not in given
        }
        for one in self._abstract.constants:
            sort = abstract.sizes.get(one.name)
            is_same_size = sort is not None and concrete.sizes.get(one.name) is sort
            if one.name in concrete and one.name not in highest and not is_same_size:
                raise Outside(f"`{one.name}` of the abstract model, which has any value in the concrete one")
            if sort in concrete.sizes.values() and not is_same_size and one.name not in given:
                raise Outside(
                    f"`{one.name}` of the abstract model, which keeps its value while the sort grows"
                )
        return FreeConstants(abstract.sizes, highest, values=abstract.values)

    def _require_uniform(self) -> None:
        """Raise `Outside` where the abstract model does something else for other values of its free constants."""
        try:
            require_uniform(self._abstract, compile_model(self._abstract), self._free)
        except SpecError as error:
            raise Outside(f"the abstract model: {error.problem.what}", error.problem.instead) from error

    @cached_property
    def _steps(self) -> FormulaModel:
        kept = evolve(self._abstract, properties=(), lemmas=(), final=(), boundary=(), refinements=())
        return FormulaModel(compile_model(kept), self._free, self._model.signature, is_abstract=True)

    def _mapped(self, state: Value) -> tuple[Record, Formula]:
        """What a state is mapped to, and where that raises or leaves the abstract types."""
        m = self._machine
        m.stuck = disj(())
        mapped = m.under(TRUE, self._mapping.body, {self._mapping.parameters[0].name: state})
        if mapped is None:
            raise Outside("a mapping that always raises")
        found = expect(Record, mapped)
        return found, disj((m.stuck, neg(self._steps.within(found))))

    def begins(self, state: Value) -> Question:
        """Whether a state is mapped to an initial state."""
        here, stuck = self._mapped(state)
        return self._led(
            lambda: [self._steps.steps(one, None) for one in self._steps.program.initial], here, stuck
        )

    def allows(self, before: Value, after: Value) -> Question:
        """Whether a step is mapped to a step, or to none."""
        (here, one), (there, other) = self._mapped(before), self._mapped(after)
        actions = self._steps.program.actions
        found = self._led(
            lambda: [self._steps.steps(action, here) for action in actions], there, disj((one, other))
        )
        return Question(disj((self._steps.same(here, there), found.holds)), found.stuck)

    def _led(self, made: Callable[[], list[Steps]], there: Record, stuck: Formula) -> Question:
        """Whether one of some abstract steps leads to a state, for some choice of its parameters."""
        known = fresh(INTEGER)
        matched = []
        for action in made():
            stuck = disj((stuck, _for_some(known, action.stuck)))
            for step in action.steps:
                matched.append(_for_some(known, conj((step.taken, self._steps.same(step.successor, there)))))
        return Question(disj(matched), stuck)


def _for_some(known: Variable, formula: Formula) -> Formula:
    """That a formula holds for some values of the variables that were made later than one that is known."""
    number = int(known.name[1:])
    return exists(in_order(one for one in formula.free if int(one.name[1:]) > number), formula)
