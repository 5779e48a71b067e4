"""Compare two versions by their compiled programs rather than their source. Code that does not compile counts
as different.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Any

from attrs import evolve

from checker.changes.changed import has_same_source
from checker.changes.normal_form import Numbering, Terms
from checker.changes.written import as_written
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.program import Transition
from checker.frontend.declarations import Declaration, Property
from checker.frontend.marks import marked_methods
from checker.lang.errors import SpecError
from checker.lang.plain import has_mutable_part, is_guessed


def same_steps(old: Declaration, new: Declaration) -> bool:
    """True if two versions have the same initial states, steps, final states and boundary, by their code alone."""
    if has_same_source(as_written(old).model, as_written(new).model):
        return True
    # Programs that are equal for guessed types may differ for wider ones, and tables are no programs.
    if any(each.tabulation or is_guessed(each.state) or has_mutable_part(each.state) for each in (old, new)):
        return False
    if any(as_written(each) is not each for each in (old, new)):
        return False
    if old.state != new.state or _conditions(old) != _conditions(new):
        return False
    terms = Terms()
    shared = {action.name for action in old.actions} & {action.name for action in new.actions}
    try:
        return _normalise(old, terms, shared) == _normalise(new, terms, shared)
    except (SpecError, OverflowError, RecursionError):
        return False


def implies(new: Declaration, premise: Property, old: Declaration, conclusion: Property) -> bool:
    """True if one predicate implies another by its boolean structure: it is the same, or has more conjuncts."""
    terms = Terms()

    def number(declaration: Declaration, prop: Property) -> int:
        program = compile_model(evolve(_steps_only(declaration), initial=(), actions=(), properties=(prop,)))
        return Numbering(program, terms).of(program.properties[0].body, program.properties[0].states)

    try:
        return terms.choose(number(new, premise), number(old, conclusion), terms.true) == terms.true
    except (SpecError, OverflowError, RecursionError):
        return False


def _steps_only(declaration: Declaration) -> Declaration:
    return evolve(declaration, properties=(), lemmas=(), refinements=(), temporal=(), fairness=())


def _normalise(declaration: Declaration, terms: Terms, named: Collection[str]) -> tuple[Any, ...]:
    """Return a version's program in a normal form that can be compared with the other version's.

    Actions that are not in `named` lose their names, because they may have been renamed.
    """
    program = compile_model(_steps_only(declaration))
    numbering = Numbering(program, terms)
    actions = zip(program.actions, declaration.actions, strict=True)
    return (
        Counter(_step(initialiser, numbering) for initialiser in program.initial),
        Counter(
            (step.name if step.name in named else action.fair, _step(step, numbering))
            for step, action in actions
        ),
        {
            (predicate.kind, numbering.of(predicate.body, predicate.states))
            for predicate in (*program.final, *program.boundary)
        },
        {name: repr(value) for name, _, value in program.constants},
    )


def _step(step: Transition, numbering: Numbering) -> tuple[Any, ...]:
    names = (step.state or "", *(choice.name for choice in step.choices))
    choices = tuple(
        (choice.type, choice.subsets, None if choice.domain is None else numbering.of(choice.domain, names))
        for choice in step.choices
    )
    return choices, numbering.of(step.body, names), step.fault


def _conditions(declaration: Declaration) -> dict[str, str]:
    """Return the actions that exist only under some constants, with their conditions."""
    roles = marked_methods(type(declaration.model)).items()
    return {name: role.when for name, (_, role) in roles if role.when is not None}
