"""Warns if a plain spec has passed with only some orders of a set or dict, and another could change the result.

`checker.compiler.loop_orders` says which loops those are. The reference engine asks only once a function has iterated
over more than three items in a way that may keep their order, so a small model is not compiled for this. If some of the
spec cannot be compiled, such a place gets the warning.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING

from checker.frontend.declared import Declaration
from checker.frontend.lint.functions import has_unsorted_loop
from checker.frontend.order_free import is_order_free
from checker.frontend.owners import is_spec_file
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.result.diagnostics import Diagnostic, WarningCode

if TYPE_CHECKING:
    from checker.compiler.temporal_atoms import Labels


def warn_of_sampled_orders(
    declaration: Declaration, letters: Labels | None = None, abstract: Sequence[Declaration] = ()
) -> tuple[Diagnostic, ...]:
    """Return one warning for each place, among the calls that CPython has run so far.

    `letters` has the predicates of temporal properties, and `abstract` the models that this one refines.
    """
    warnings = chain(_list_warnings(declaration, letters), *map(_list_warnings, abstract))
    return tuple({warning.at: warning for warning in warnings}.values())


def _list_warnings(declaration: Declaration, letters: Labels | None = None) -> Iterator[Diagnostic]:
    sampled = list(declaration.adapter.sampled_sites if declaration.adapter else ())
    doubtful = [(function, site) for function, site in sampled if not is_order_free(site)]
    # A loop may also take its items from a set that the function has built, which is no site.
    if not sampled or not (doubtful or has_unsorted_loop(declaration)):
        return
    from checker.compiler.compile_model import compile_model
    from checker.compiler.loop_orders import list_sampled_loops

    try:
        yield from warn_of_sampled_loops(list_sampled_loops(compile_model(declaration, letters)))
        mappings = {refinement.function for refinement in declaration.refinements}
        unknown = [(function, site) for function, site in doubtful if function in mappings]
        cause = "The refinement mapping of a plain spec is not compiled"
    except SpecError:
        unknown, cause = doubtful or sampled, "The spec is outside the compiled subset"
    for function, site in unknown[:1]:
        at = (
            source.at_instruction(*site)
            if is_spec_file(site[0].co_filename)
            else source.at_function(function)
        )
        yield _warn(
            at and source.origin_of(at),
            f"{cause}, so it is not known whether another order changes the result.",
        )


def warn_of_sampled_loops(places: Sequence[Location | None]) -> tuple[Diagnostic, ...]:
    """Return a warning for each loop whose compared orders may not stand for all."""
    why = "The iterations of this loop may depend on each other, so another order may change the result."
    return tuple(_warn(at, why) for at in dict.fromkeys(at and source.origin_of(at) for at in places))


def _warn(at: Location | None, why: str) -> Diagnostic:
    text = (
        f"more than three items are tried in only some orders{f' at {at}' if at else ''}. {why} "
        "Use sum, max, any or a set or dict comprehension, or take the items from sorted(...) of numbers or strings."
    )
    return Diagnostic(WarningCode.ORDER_DEPENDENT_CHOICE, text, at)
