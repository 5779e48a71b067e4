"""Warns if a plain spec has passed with only some orders of a set or dict, and another could change the result.

`checker.compiler.loop_orders` says which loops those are. The reference engine asks only once a function has iterated
over more than three items, so a small model is not compiled for this.
"""

from __future__ import annotations

from collections.abc import Sequence

from checker.frontend.declared import Declaration
from checker.frontend.lint.functions import has_unsorted_loop
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.result.diagnostics import Diagnostic, WarningCode


def warn_of_sampled_orders(declaration: Declaration) -> tuple[Diagnostic, ...]:
    """Return the warnings for the calls that CPython has run so far."""
    site = declaration.adapter.sampled_site if declaration.adapter else None
    if site is None or not has_unsorted_loop(declaration):
        return ()
    from checker.compiler.compile_model import compile_model
    from checker.compiler.loop_orders import list_sampled_loops

    try:
        return warn_of_sampled_loops(list_sampled_loops(compile_model(declaration)))
    except SpecError:
        why = "The spec is outside the compiled subset, so it is not known whether another order changes the result."
        return (_warn(source.origin_of(source.at_instruction(*site)), why),)


def warn_of_sampled_loops(places: Sequence[Location | None]) -> tuple[Diagnostic, ...]:
    """Return a warning for each loop whose compared orders may not stand for all."""
    why = "The iterations of this loop may depend on each other, so another order may change the result."
    return tuple(_warn(at, why) for at in dict.fromkeys(at and source.origin_of(at) for at in places))


def _warn(at: Location | None, why: str) -> Diagnostic:
    text = (
        f"more than three items are tried in only some orders{f' at {at}' if at else ''}. {why} "
        "Use sum, max, any or a comprehension instead of a loop, or loop over sorted(...) of numbers or strings."
    )
    return Diagnostic(WarningCode.ORDER_DEPENDENT_CHOICE, text, at)
