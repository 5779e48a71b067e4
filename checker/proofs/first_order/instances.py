"""Instances of a model with other values of its free constants.

Small instances are searched for counterexamples to what is not proved for any size.  They have equally many members of
each sort, from 1 to 4, and 1 of some sorts and 2 of others: a property can be false for one run with two results, and
true for two runs.  Larger instances cross-check what is proved.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import islice, product
from typing import Any, cast

from attrs import evolve, frozen

from checker.lang.arithmetic import evaluate_condition
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import QuorateError
from checker.lang.hints import Place
from checker.proofs.first_order.free_constants import FreeConstants
from checker.temporal.refinement.abstract import abstracts_of

SIZES = (1, 2, 3, 4)
"""Numbers of members of each sort in small instances."""

MOST_SORTS = 3
"""With more sorts than these, all have equally many members."""

MOST_GROWTH = 6
"""Maximum amount by which a constant of a larger instance exceeds that of the model."""

MOST_TRIES = 64
"""Maximum number of ways to grow that are tried for each amount."""

_PLACE = Place("a condition over constants", lambda: None)


@frozen
class SmallInstance:
    """An instance; `size` is how many members each sort has, None where they differ."""

    size: int | None
    declaration: Declaration


def small_instances(declaration: Declaration, free: FreeConstants) -> Iterator[SmallInstance]:
    """The small instances that the model allows, smaller ones first.  Free bounds keep their values."""
    equal = [(size,) * len(free.sizes) for size in SIZES]
    mixed = product((1, 2), repeat=len(free.sizes)) if len(free.sizes) <= MOST_SORTS else ()
    for sizes in sorted({*equal, *mixed}, key=lambda one: (max(one, default=0), one)):
        for instance in _with_each_quorum(declaration, free, dict(zip(free.sizes, sizes, strict=True))):
            yield SmallInstance(sizes[0] if len(set(sizes)) == 1 else None, instance)


def larger_instances(
    declaration: Declaration, free: FreeConstants, *, refined: bool
) -> Iterator[Declaration]:
    """Ever larger instances: all sizes and free bounds grow by 1, by 2 and so on, as far as the model allows.

    With `refined`, the abstract models of its refinements must allow the constants too.
    """
    names = (*free.sizes, *free.highest)
    for most in range(1, MOST_GROWTH + 1):
        growths = (growth for growth in product(range(most, -1, -1), repeat=len(names)) if most in growth)
        instances = (
            instance
            for growth in islice(growths, MOST_TRIES)
            for instance in _with_each_quorum(
                declaration,
                free,
                {name: free.values[name] + more for name, more in zip(names, growth, strict=True)},
            )
            if not refined or _has_abstract_models(instance)
        )
        yield from islice(instances, 1)


def _with_each_quorum(
    declaration: Declaration, free: FreeConstants, changes: Mapping[str, int]
) -> Iterator[Declaration]:
    """The model with some constants changed, for each admissible size of its quorums from 0 to the size of their sort."""
    values = {**free.values, **changes}
    for sizes in product(*(_quorum_sizes(values[kind.members]) for kind in free.quorums.values())):
        quorums = dict(zip(free.quorums, sizes, strict=True))
        try:
            if not all(evaluate_condition(one, {**values, **quorums}, _PLACE) for one in free.conditions):
                continue
            instance = declare(evolve(cast(Any, declaration.model), **changes, **quorums))
        except (QuorateError, ValueError):  # outside the type of a constant, or refused by a validator
            continue
        yield instance


def _quorum_sizes(members: int) -> list[int]:
    """All sizes of a subset, those nearest to a majority first: they are the typical ones."""
    return sorted(range(members + 1), key=lambda size: abs(size - members // 2 - 1))


def _has_abstract_models(declaration: Declaration) -> bool:
    try:
        abstracts_of(declaration)
    except QuorateError:
        return False
    return True
