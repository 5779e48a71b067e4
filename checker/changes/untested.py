"""Check that the properties would detect the removal of each changed condition. If not, a pass says little
about the change.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Literal

from attrs import frozen

from checker.changes.mutants import Mutant, applied, in_place_methods, mutants_of, node_methods
from checker.changes.operators import REMOVE_CONDITION
from checker.checking.selection import names_of
from checker.frontend.declarations import declare
from checker.frontend.methods import find_method, steps_of
from checker.lang.errors import SpecError
from checker.lang.model import Model, constants_of
from checker.result.difference import Unnoticed
from checker.result.result import Result

MAX_CONDITIONS = 12
"""Maximum number of changed conditions to remove, one at a time."""


@frozen
class Conditions:
    """The number of conditions tested, those whose removal went undetected, and the number skipped at a limit."""

    tested: int
    unnoticed: tuple[Unnoticed, ...]
    open: int


def untested_conditions(
    old: type[Any], model: Model[Any], properties: Sequence[str], check: Callable[..., Result]
) -> Conditions:
    """Test whether the passing `properties` depend on the conditions that the change added.

    Each condition is removed in turn. If no property then fails, larger bounds are tried, to find the bounds
    that a meaningful check needs.
    """
    conditions = changed_conditions(old, type(model)) if properties else []
    outcomes = [_test_condition(model, item, properties, check) for item in conditions[:MAX_CONDITIONS]]
    missing = len(conditions[MAX_CONDITIONS:]) + outcomes.count("no time")
    unnoticed = tuple(item for item in outcomes if isinstance(item, Unnoticed))
    return Conditions(len(unnoticed) + outcomes.count("noticed"), unnoticed, missing)


def _test_condition(
    model: Model[Any], mutants: Sequence[Mutant], properties: Sequence[str], check: Callable[..., Result]
) -> Unnoticed | Literal["noticed", "no time", "raises"]:
    """Remove one condition and recheck. Return `Unnoticed` if no property fails within the current bounds."""
    constants, needed = constants_of(model), None
    for mutant in mutants:
        try:
            with applied(type(model), mutant) as changed:
                instance = changed(**constants)
                known = names_of(declare(instance))  # without the condition, no process may be able to fail
                result = check(instance, properties=[p for p in properties if p in known], larger_bounds=True)
        except SpecError as error:
            if error.problem.code == "run/unfinished":
                return "no time"
            return "raises"  # it guards something like `s.queue[0]`: needed, but that tests no property
        if result.stopped and not result.violated:
            return "no time"
        larger = tuple((name, value) for name, value in result.constants if constants.get(name) != value)
        if result.violated and not larger:
            return "noticed"
        needed = needed or (larger if result.violated else None)
    first = mutants[0]
    return Unnoticed(first.text, first.method.name, first.at, needed or ())


def changed_conditions(old: type[Any], new: type[Any]) -> list[list[Mutant]]:
    """Return the conditions in the new version that the corresponding old method lacks.

    Each condition has one or two mutants: one in which it is always true, and one in which it is always
    false.
    """
    by_condition: dict[Any, list[Mutant]] = {}
    # These may only have been renamed.
    removed = [method for method in steps_of(old) if find_method(new, method.name) is None]
    for method in steps_of(new):
        before = find_method(old, method.name)
        if before is not None and before.function is method.function:
            continue
        origins = removed if before is None else [before]
        old_texts = (
            {mutant.text for mutant in mutants_of(old, origins, [REMOVE_CONDITION])} if origins else set()
        )
        for candidate in mutants_of(new, [method], [REMOVE_CONDITION]):
            if candidate.text not in old_texts:
                by_condition.setdefault((method, candidate.at), []).append(candidate)
    known = {
        (mutant.method.name, mutant.text)
        for mutant in mutants_of(old, [*in_place_methods(old), *node_methods(old)], [REMOVE_CONDITION])
    }
    for candidate in mutants_of(
        new, {*in_place_methods(new), *node_methods(new)} - {*steps_of(new)}, [REMOVE_CONDITION]
    ):
        if (candidate.method.name, candidate.text) not in known:
            by_condition.setdefault((candidate.method, candidate.at), []).append(candidate)
    return [*by_condition.values()]
