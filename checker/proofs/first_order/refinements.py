"""Refinement for any size: each concrete step maps to an abstract step or to stuttering.

The abstract model is evaluated on the mapped state, using the concrete model's symbols. A free constant of
the abstract model has the value of the concrete constant with the same name.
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
from checker.proofs.first_order.machine import Evaluator, expect
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.signature import INTEGER
from checker.proofs.first_order.transition_formulas import ROWS, FormulaModel, Question, Steps
from checker.proofs.first_order.uniform import require_uniform
from checker.proofs.first_order.values import Record, Value
from checker.temporal.refinement.abstract import abstract_of


class Refined:
    """Encodes one refinement. `model` is the encoding of the concrete model."""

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
        self._machine = Evaluator(program, model.machine.free, model.signature, ROWS)

    def _shared(self, abstract: FreeConstants, concrete: FreeConstants) -> FreeConstants:
        """Return the free constants of the abstract model. Its other constants take their values from the
        concrete model.
        """
        given = dict(self._refinement.given)
        for name, value in given.items():
            sort = abstract.sizes.get(name)
            if sort is not None and concrete.sizes.get(str(value)) is sort:
                continue
            if sort in concrete.sizes.values() or any(free in str(value) for free in concrete.names):
                raise Outside(f"`{name}` of the abstract model, which depends on a free constant,")
        highest = {
            name: concrete.highest[name]
            for name in abstract.highest
            if name in concrete.highest and name not in given
        }
        for constant in self._abstract.constants:
            sort = abstract.sizes.get(constant.name)
            is_same_size = sort is not None and concrete.sizes.get(constant.name) is sort
            if constant.name in concrete and constant.name not in highest and not is_same_size:
                raise Outside(
                    f"`{constant.name}` of the abstract model, which is free in the concrete model,"
                )
            if sort in concrete.sizes.values() and not is_same_size and constant.name not in given:
                raise Outside(
                    f"`{constant.name}` of the abstract model, which stays fixed while its sort grows,"
                )
        return FreeConstants(abstract.sizes, highest, values=abstract.values)

    def _require_uniform(self) -> None:
        """Raise `Unsupported` if the abstract program depends on the values of its free constants."""
        try:
            require_uniform(self._abstract, compile_model(self._abstract), self._free)
        except SpecError as error:
            raise Outside(f"the abstract model: {error.problem.what}", error.problem.instead) from error

    @cached_property
    def _steps(self) -> FormulaModel:
        kept = evolve(self._abstract, properties=(), lemmas=(), final=(), boundary=(), refinements=())
        return FormulaModel(compile_model(kept), self._free, self._model.signature, is_abstract=True)

    def _mapped(self, state: Value) -> tuple[Record, Formula]:
        """Return the abstract state for a concrete state, and the condition that the mapping raises or
        exceeds its types.
        """
        m = self._machine
        m.stuck = disj(())
        mapped = m.under(TRUE, self._mapping.body, {self._mapping.parameters[0].name: state})
        if mapped is None:
            raise Outside("a mapping that always raises")
        record = expect(Record, mapped)
        return record, disj((m.stuck, neg(self._steps.within(record))))

    def begins(self, state: Value) -> Question:
        """Encode the predicate that a state maps to an abstract initial state."""
        mapped, stuck = self._mapped(state)
        return self._led(
            lambda: [self._steps.steps(initialiser, None) for initialiser in self._steps.program.initial],
            mapped,
            stuck,
        )

    def allows(self, before: Value, after: Value) -> Question:
        """Encode the predicate that a concrete step maps to an abstract step or to stuttering."""
        (source, source_stuck), (target, target_stuck) = self._mapped(before), self._mapped(after)
        actions = self._steps.program.actions
        encoded = self._led(
            lambda: [self._steps.steps(action, source) for action in actions],
            target,
            disj((source_stuck, target_stuck)),
        )
        return Question(disj((self._steps.same(source, target), encoded.holds)), encoded.stuck)

    def _led(self, make_steps: Callable[[], list[Steps]], target: Record, stuck: Formula) -> Question:
        """Encode the predicate that one of the abstract steps leads to `target`, for some values of its parameters."""
        marker = fresh(INTEGER)
        matched = []
        for action in make_steps():
            stuck = disj((stuck, _for_some(marker, action.stuck)))
            for step in action.steps:
                matched.append(
                    _for_some(marker, conj((step.taken, self._steps.same(step.successor, target))))
                )
        return Question(disj(matched), stuck)


def _for_some(marker: Variable, formula: Formula) -> Formula:
    """Existentially quantify the free variables of a formula that were created after `marker`."""
    number = int(marker.name[1:])
    return exists(in_order(variable for variable in formula.free if int(variable.name[1:]) > number), formula)
