"""Checks a refinement on the steps that lead beyond the bounds of both models, which the engines have to skip.

Such a step is harmless if the abstract model takes it too, once its parameters may exceed their bounds and each
`SearchBound` is raised. Otherwise a guard forbids it. Larger bounds cannot show that if the guard moves with them.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from attrs import evolve

from checker.checking.novel_steps import list_novel_steps
from checker.checking.plan.larger_instances import bounds_among, list_search_bounds, raise_bounds
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import OutOfBudget
from checker.engine.temporal.refinement.mapping import Mapping
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import ProcessView
from checker.lang import source
from checker.lang.errors import QuorateError
from checker.lang.model import constants_of
from checker.result.diagnostics import Diagnostic, WarningCode

MAX_STATES = 500


def warn_of_unmatched_steps(mappings: Iterable[Mapping], poll: Callable[[], None]) -> Iterator[Diagnostic]:
    """Yield a gap for each refinement that has such a step."""
    for mapping in mappings:
        system, wider = ReferenceSystem(mapping.declaration, poll=poll), None
        with suppress(OutOfBudget):
            for before, index, after in list_novel_steps(system, MAX_STATES):
                if (fault := system.fault(after, None)) is None or mapping.has_image(after):
                    continue
                wider = wider or ReferenceSystem(_widen(mapping.abstract), poll=poll)
                if not mapping.allows_beyond_bounds(before, after, wider):
                    action = mapping.declaration.actions[index]
                    text = (
                        f"`{mapping.name}` was not checked beyond the bound `{fault.path}: {fault.bound}`. "
                        f"{ProcessView(mapping.declaration).title(action.name)} exceeds it, by a step that "
                        f"`{mapping.abstract.name}` cannot take. Guard that step, or use a `SearchBound` in an "
                        "abstract guard that only keeps the search finite."
                    )
                    yield Diagnostic(WarningCode.MODEL_LIMIT, text, source.at_function(action.function))
                    break


def _widen(abstract: Declaration) -> Declaration:
    """Return the model with the parameters of a larger instance, and with its own guards."""
    model = abstract.model
    larger = {name: 2 * value + 2 for name, value in bounds_among(model, constants_of(model)).items()}
    marked = tuple(pair for pair in larger.items() if pair[0] in list_search_bounds(type(model)))
    with suppress(QuorateError):
        others = {
            each.name: each for each in declare(raise_bounds(model, (*larger.items(),)) or model).actions
        }
        actions = (
            evolve(each, parameters=others.get(each.name, each).parameters) for each in abstract.actions
        )
        return evolve(abstract, model=raise_bounds(model, marked) or model, actions=tuple(actions))
    return abstract
