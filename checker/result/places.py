"""Source locations of a model's properties and actions, for reports that link to them.

Best effort: anything defined without a source file has no location.
"""

from collections.abc import Callable, Iterable
from typing import Any

from checker.frontend.declared import Declaration
from checker.lang import source
from checker.lang.errors import Location
from checker.result.diagnostics import Diagnostic

Places = tuple[tuple[str, Location], ...]
"""(name, location) pairs. The empty name denotes the model itself."""


def places_of(declaration: Declaration, names: Iterable[str]) -> Places:
    """Return the locations of the model, of all actions, and of the named properties that have a method."""
    functions: dict[str, Callable[..., Any]] = {
        **{item.name: item.function for item in (*declaration.properties, *declaration.lemmas)},
        **{item.name: item.function for item in declaration.temporal},
        **{item.name: item.function for item in declaration.refinements},
        **{item.name: item.function for item in declaration.actions},
    }
    locations = [("", source.at_class(type(declaration.model)))]
    for name in (*names, *(item.name for item in declaration.actions)):
        function = functions.get(name) or functions.get(name.rpartition(".")[0])
        if function is not None:
            locations.append((name, source.at_function(function)))
    return tuple((name, at) for name, at in locations if at is not None)


def locate(warnings: Iterable[Diagnostic], places: Places) -> tuple[Diagnostic, ...]:
    """Attach a location to each warning that lacks one: its property's, or failing that the model's."""
    locations = dict(places)
    return tuple(
        Diagnostic(
            warning.code,
            warning,
            warning.at or locations.get(warning.name or "") or locations.get(""),
            warning.name,
            warning.is_chosen,
        )
        for warning in warnings
    )
