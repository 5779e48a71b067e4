"""Checks a refinement on the steps that lead beyond the bounds of both models, which the engines have to skip.

Such a step is harmless if the abstract model takes it too, once its parameters may exceed their bounds and each
`SearchBound` is raised. Otherwise a guard forbids it. Larger bounds cannot show that if the guard moves with them.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache, partial

from attrs import evolve

from checker.checking.novel_steps import list_novel_steps
from checker.checking.plan.larger_instances import bounds_among, raise_bounds
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import OutOfBudget, State
from checker.engine.temporal.refinement.mapping import Mapping
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import ProcessView
from checker.frontend.search_bounds import list_search_bounds
from checker.lang import source
from checker.lang.errors import QuorateError
from checker.lang.model import constants_of
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.exploration import BoundReached

MIN_STATES, MAX_STATES = 500, 20_000
"""The search goes past the first limit only for the bounds that the check has reached and it has not."""


def warn_of_unmatched_steps(
    mappings: Iterable[Mapping], reached: Iterable[BoundReached], poll: Callable[[], None]
) -> Iterator[Diagnostic]:
    """Yield a gap for each action that has such a step, and for a bound whose steps were not found."""
    paths = {bound.path for bound in reached if bound.path}
    for mapping in mappings:
        system, wider = (
            ReferenceSystem(mapping.declaration, poll=poll),
            cache(partial(_widen, mapping.abstract)),
        )
        unseen, reported, states = set(paths), set[int](), set[State]()
        with suppress(OutOfBudget):
            for before, index, after in list_novel_steps(system, MAX_STATES):
                states.add(before)
                if len(states) > MIN_STATES and not unseen:
                    break
                if (fault := system.fault(after, None)) is None:
                    continue
                unseen.discard(fault.path)
                if index in reported or mapping.has_image(after):
                    continue
                if not mapping.allows_beyond_bounds(before, after, wider(poll)):
                    action = mapping.declaration.actions[index]
                    text = (
                        f"`{mapping.name}` was not checked beyond the bound `{fault.path}: {fault.bound}`. "
                        f"{ProcessView(mapping.declaration).title(action.name)} exceeds it, by a step that "
                        f"`{mapping.abstract.name}` cannot take. Guard that step, or use a `SearchBound` in an "
                        "abstract guard that only keeps the search finite."
                    )
                    reported.add(index)
                    yield Diagnostic(WarningCode.MODEL_LIMIT, text, source.at_function(action.function))
            else:
                unseen = unseen if len(states) >= MAX_STATES else set()  # there are no other steps
        for path in sorted(unseen):
            text = f"`{mapping.name}` was not checked on the steps that exceed the bound of `{path}`. Check a smaller instance too."
            yield Diagnostic(WarningCode.MODEL_LIMIT, text, source.at_function(mapping.refinement.function))


def _widen(abstract: Declaration, poll: Callable[[], None]) -> ReferenceSystem:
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
        abstract = evolve(abstract, model=raise_bounds(model, marked) or model, actions=tuple(actions))
    return ReferenceSystem(abstract, poll=poll)
