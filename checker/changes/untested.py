"""Whether the properties would notice if a changed condition were missing: otherwise a pass says little about the change."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Literal

from attrs import frozen

from checker.changes.methods import find_method, steps_of
from checker.changes.mutants import Mutant, mutants_of, mutated
from checker.changes.operators import LEFT_OUT
from checker.lang.errors import SpecError
from checker.lang.model import Model, constants_of
from checker.result.difference import Unnoticed
from checker.result.result import Result

MOST = 12
"""So many changed conditions are left out at most, one at a time."""


@frozen
class Conditions:
    """How many conditions were left out, those that no property missed, and how many there was no time for."""

    tested: int
    unnoticed: tuple[Unnoticed, ...]
    open: int


def untested_conditions(
    old: type[Any], model: Model[Any], properties: Sequence[str], check: Callable[..., Result]
) -> Conditions:
    """Leave out each condition that a change has added, and see whether one of these properties, which hold, is violated.

    Where none is, larger bounds are tried as well: those that show the violation are what a check needs.
    """
    conditions = changed_conditions(old, type(model)) if properties else []
    looked_at = [_unnoticed(model, one, properties, check) for one in conditions[:MOST]]
    missing = len(conditions[MOST:]) + looked_at.count("no time")
    found = tuple(one for one in looked_at if isinstance(one, Unnoticed))
    return Conditions(len(found) + looked_at.count("noticed"), found, missing)


def _unnoticed(
    model: Model[Any], ways: Sequence[Mutant], properties: Sequence[str], check: Callable[..., Result]
) -> Unnoticed | Literal["noticed", "no time", "raises"]:
    """A condition that no property misses, in whichever of these ways it is left out."""
    given, needed = constants_of(model), None
    for mutant in ways:
        changed = mutated(type(model), [mutant])(**given)
        try:
            result = check(changed, properties=properties, larger_bounds=True)
        except SpecError:
            return "raises"  # it guards something like `s.queue[0]`: needed, but that tests no property
        if result.stopped and not result.violated:
            return "no time"
        larger = tuple((name, value) for name, value in result.constants if given.get(name) != value)
        if result.violated and not larger:
            return "noticed"
        needed = needed or (larger if result.violated else None)
    first = ways[0]
    return Unnoticed(first.text, first.method.name, first.at, needed or ())


def changed_conditions(old: type[Any], new: type[Any]) -> list[list[Mutant]]:
    """The conditions of a version that the same method of the other version does not have.

    Each can be left out in one or two ways: as if it always held, and as if it never did.
    """
    found: dict[Any, list[Mutant]] = {}
    gone = [one for one in steps_of(old) if find_method(new, one.name) is None]  # perhaps only renamed
    for method in steps_of(new):
        before = find_method(old, method.name)
        if before is not None and before.function is method.function:
            continue
        origins = gone if before is None else [before]
        known = {one.text for one in mutants_of(old, origins, [LEFT_OUT])} if origins else set()
        for one in mutants_of(new, [method], [LEFT_OUT]):
            if one.text not in known:
                found.setdefault((method, one.at), []).append(one)
    return [*found.values()]
