"""The progress of a search whose budget ran out, and estimates for the unexplored states."""

from __future__ import annotations

from itertools import pairwise
from math import isinf
from typing import Any

from attrs import evolve, frozen

from checker.explore.exploration import Exploration
from checker.lang.declarations import Declaration, declare
from checker.lang.hints import sort_sizes
from checker.lang.magnitude import magnitude

LEVELS = 3
"""So many complete levels, the last ones, are looked at to say how a search goes on."""


@frozen
class Cheaper:
    """A constant with a value that is smaller by one, and how many powers of ten fewer states are possible then.

    That is said of the types of the state, which allow more than can be reached.
    """

    name: str
    value: int
    fewer: float


@frozen
class Unfinished:
    """What is known of a search that a budget ended.

    All states up to `complete_depth` were found, 0 for none; `levels` says of each depth up to there how many were
    first found there.  `cheaper` are constants that can be smaller, first those that the number of possible states
    depends on most.  `exchangeable` are sorts whose members the search could have exchanged, and did not.
    `temporal` says that something was asked of whole behaviours.  `saved_in` is the folder from which the search can be
    resumed; empty for none.
    """

    complete_depth: int = 0
    levels: tuple[int, ...] = ()
    cheaper: tuple[Cheaper, ...] = ()
    exchangeable: tuple[str, ...] = ()
    temporal: bool = False
    saved_in: str = ""

    @property
    def last(self) -> tuple[int, ...]:
        """The new states of the last complete levels; empty where there are too few to compare."""
        return self.levels[-LEVELS:] if len(self.levels) >= LEVELS else ()

    @property
    def shrinks(self) -> bool:
        """Whether each of the last levels had fewer new states than the one before."""
        return bool(self.last) and all(after < before for before, after in pairwise(self.last))

    @property
    def seen(self) -> float | None:
        """The share of all states that were found, if levels go on to shrink as they do; None where they do not.

        Levels of most models shrink faster and faster at the end, so that it is rather more.
        """
        if not self.shrinks or self.last[-1] == 0:
            return None
        shrinking = self.last[-1] / self.last[-2]
        found = sum(self.levels)
        return found / (found + self.last[-1] * shrinking / (1 - shrinking))


def unfinished_of(
    found: Exploration, declaration: Declaration, *, symmetry: bool, temporal: bool
) -> Unfinished:
    """What is known of a search that a budget ended; `symmetry` and `temporal` say what it had to do with."""
    depth = found.complete_depth
    sorts = () if symmetry else exchangeable_sorts(declaration)
    levels, cheaper = found.levels[:depth], cheaper_constants(declaration)
    return Unfinished(depth, levels, cheaper, sorts, temporal, found.saved_in)


def exchangeable_sorts(declaration: Declaration) -> tuple[str, ...]:
    """The sorts that have two members or more."""
    constants = {constant.name: constant.value for constant in declaration.constants}
    sizes = sort_sizes(type(declaration.model), constants)
    return tuple(sort.__name__ for sort, size in sizes.items() if size > 1)


def cheaper_constants(declaration: Declaration) -> tuple[Cheaper, ...]:
    """Each number among the constants that can be smaller by one, first where that leaves out most.

    A constant that becomes 0 comes last: with it, often all that is of interest is gone.
    """
    whole = magnitude(declaration.state)
    found = []
    for constant in declaration.constants:
        if isinstance(constant.value, bool) or not isinstance(constant.value, int):
            continue
        less = _magnitude_with(declaration.model, constant.name, constant.value - 1)
        if less is not None:
            fewer = 0.0 if isinf(whole) else max(0.0, whole - less)
            found.append(Cheaper(constant.name, constant.value - 1, fewer))
    return tuple(sorted(found, key=lambda one: (one.value <= 0, -one.fewer)))


def _magnitude_with(model: Any, constant: str, value: int) -> float | None:
    """How many states the types allow where a constant has another value; None where the model refuses that."""
    try:
        return magnitude(declare(evolve(model, **{constant: value})).state)
    except Exception:  # models refuse constants each in their own way
        return None
