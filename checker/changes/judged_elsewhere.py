"""Which changes to a model are judged elsewhere: in another model that runs the same methods.

A derived model is judged by the code that it adds to its base.  A method that several models run is judged in
one of them: in a model of the file that defines the method, or else in the one from which the others derive, or else in
the first that the library lists.

The rule it keeps: each change is judged in some model.  For each file the models stand in one order, and a change is
left out only in a model that stands after another one that has the same change.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from typing import Any

from checker.changes.methods import methods_reached
from checker.changes.mutants import Mutant
from checker.frontend.classes import modules_of
from checker.lang.marks import marked_methods
from checker.lang.model import identify
from checker.lang.protocol import HANDLERS
from checker.library.finding import SPECS, is_broken, is_concrete, library
from checker.result.mutation import Elsewhere


def judges(
    cls: type[Any], changes: Sequence[Mutant], changes_of: Callable[[type[Any]], Sequence[Mutant]]
) -> dict[Mutant, type[Any]]:
    """Those of a model's changes that another model judges, each with that model."""
    found: dict[Mutant, type[Any]] = {}
    if all(one.method.owner is cls for one in changes):
        return found
    known = _models(cls)
    for file in dict.fromkeys(one.at.file for one in changes if one.at is not None):
        left = {one for one in changes if one.at is not None and one.at.file == file}
        first = [one for one in known if _file(one) == file]
        for other in takewhile(lambda one: one is not cls, dict.fromkeys([*first, *known])):
            if any(module.__file__ == file for module in modules_of(other)) and _runs(other, left):
                same = left.intersection(changes_of(other))
                found |= dict.fromkeys(same, other)
                left -= same
    return found


def _runs(cls: type[Any], changes: Collection[Mutant]) -> bool:
    """Whether a model has some of the changed methods; to list all its changes takes longer."""
    own = {*methods_reached(cls, [*HANDLERS, *marked_methods(cls)])}
    return any(one.method in own or one.method.is_of_language for one in changes)


def _models(cls: type[Any]) -> list[type[Any]]:
    """All models that may judge what a model runs, itself included; what others derive from comes first."""
    known = [entry.cls for entry in library()[0] if not entry.broken]
    more = [one for one in (*_bases(cls), cls) if one not in known]
    return sorted([*known, *more], key=lambda one: len(_bases(one)))


def _bases(cls: type[Any]) -> list[type[Any]]:
    """The correct models that a model derives from."""
    return [one for one in cls.__mro__[1:] if is_concrete(one) and not is_broken(one)]


def _file(cls: type[Any]) -> str | None:
    return getattr(sys.modules.get(cls.__module__), "__file__", None)


def told_by_spec(left_out: Mapping[Mutant, type[Any]]) -> tuple[Elsewhere, ...]:
    """How many methods are judged in which specs."""
    methods: dict[str, set[tuple[type[Any], str]]] = {}
    for one, judge in left_out.items():
        methods.setdefault(spec_of(judge), set()).add((one.method.owner, one.method.name))
    return tuple(Elsewhere(spec, len(names)) for spec, names in sorted(methods.items()))


def spec_of(cls: type[Any]) -> str:
    """What the command line calls a model: its id in the library, or its file and its name."""
    file = _file(cls)
    if file is None or Path(file).resolve().is_relative_to(SPECS.resolve()):
        return identify(cls)
    return f"{os.path.relpath(file)}:{cls.__name__}"
