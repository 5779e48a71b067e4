"""Where the properties of a model stand in its source, for reports that lead a reader there.

Best effort: what was made without a source file has no place.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from checker.diagnostics import Diagnostic
from checker.lang import source
from checker.lang.declarations import Declaration
from checker.lang.errors import Location

Places = tuple[tuple[str, Location], ...]
"""Names with where they are defined; the empty name is that of the model."""


def places_of(declaration: Declaration, names: Iterable[str]) -> Places:
    """Where the model, these properties and all actions are defined; a property without a method of its own has no place."""
    functions: dict[str, Callable[..., Any]] = {
        **{one.name: one.function for one in (*declaration.properties, *declaration.lemmas)},
        **{one.name: one.function for one in declaration.temporal},
        **{one.name: one.function for one in declaration.refinements},
        **{one.name: one.function for one in declaration.actions},
    }
    found = [("", source.at_class(type(declaration.model)))]
    for name in (*names, *(one.name for one in declaration.actions)):
        function = functions.get(name) or functions.get(name.rpartition(".")[0])
        if function is not None:
            found.append((name, source.at_function(function)))
    return tuple((name, at) for name, at in found if at is not None)


def locate(warnings: Iterable[Diagnostic], places: Places) -> tuple[Diagnostic, ...]:
    """Give each warning without a location that of its property, or else that of the model."""
    known = dict(places)
    return tuple(
        Diagnostic(
            warning.code, warning, warning.at or known.get(warning.name or "") or known.get(""), warning.name
        )
        for warning in warnings
    )
