"""Keeps proofs honest about compiled code that covers less than CPython does.

Compiled code is stuck where the spec raises, but also where a value does not fit a guessed type, or where a loop
or a recursion exceeds the compiler's limit. A proof must exclude all of these, so they cannot cause a false
proof. Only the first is an error in the spec, and only CPython can tell them apart.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from checker.frontend.declarations import Declaration, declare
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.errors import SpecError
from checker.lang.guesses import Guesses, Observed, Outgrown, guesses_for, restart_if_outgrown
from checker.lang.model import Model, constants_of
from checker.lang.plain import is_guessed
from checker.lang.type_parts import all_parts
from checker.lang.types import IntType, MapType

MISFITS = ("state/wrong-type", "action/outside-parameter")
"""Codes of the errors that a guess can cause while it is not allowed to widen."""


class Unconfirmed(Exception):
    """The compiled code is stuck in the solver's counterexample, but the spec raises no error there."""

    def __init__(self, name: str) -> None:
        super().__init__(
            f"`{name}` may exceed a guessed type, or the compiler's limit for a loop or a recursion"
        )


def has_guesses(declaration: Declaration) -> bool:
    """True if any type of the model is guessed or inferred."""
    return declaration.adapter is not None and declaration.adapter.guesses


def without_widening(declaration: Declaration) -> AbstractContextManager[None]:
    """Return a context for running the spec on states that may be unreachable, and so must not widen a guess."""
    return nullcontext() if declaration.adapter is None else declaration.adapter.without_widening()


def may_be_due_to_guess(declaration: Declaration, error: SpecError) -> bool:
    """True if an error under `without_widening` might disappear with wider guesses."""
    return has_guesses(declaration) and error.problem.code in MISFITS


def share_guesses(declaration: Declaration, other: Declaration) -> None:
    """Give a declaration's types room for the values of another instance. Raises Outgrown if that changes one."""
    if declaration.adapter is not None and other.adapter is not None and has_guesses(declaration):
        declaration.adapter.table.absorb(other.adapter.table)
        _guess_unseen_locals(declaration, declaration.adapter.table)
        if not declaration.adapter.is_current():
            raise Outgrown(declaration.adapter.table)


def _guess_unseen_locals(declaration: Declaration, table: Guesses) -> None:
    """Give a local its values from other awaits where it has none, since a larger instance may get there."""
    lowering = lowering_of(declaration.model)
    places: defaultdict[tuple[str, str], list[Observed]] = defaultdict(list)
    for position in lowering.positions.values() if lowering else ():
        for field in position.locals:
            places[position.process.name, field].append(table.at(position.frame, field))
    for summaries in places.values():
        seen = [summary for summary in summaries if summary.classes]
        for unseen in (summary for summary in summaries if seen and not summary.classes):
            unseen.absorb(seen[0])


def declare_like(model: Model[Any], like: Declaration) -> Declaration:
    """Like `declare_with_caps`, but run the model only if the keys of a dict may need more room than in `like`."""
    keys = (part.key for part in all_parts(like.state) if isinstance(part, MapType))
    if like.adapter is not None and not any(
        isinstance(key, IntType) and is_guessed(key) for key in all_parts(*keys)
    ):
        table = guesses_for(type(model), constants_of(model))
        table.absorb(like.adapter.table)
        table.saturate()
        table.needs_probe = False
    return declare_with_caps(model, like)


@restart_if_outgrown
def declare_with_caps(model: Model[Any], like: Declaration | None = None) -> Declaration:
    """Declare a model with its guessed integers and sizes at their caps, as a proof for any size has them.

    Its types also have room for the values of the instance `like`.
    """
    if like is not None and has_guesses(like):  # saves the second probe that saturating would cause
        guesses_for(type(model), constants_of(model)).saturate()
    declaration = declare(model)
    if declaration.adapter is not None and declaration.adapter.guesses:
        declaration.adapter.saturate()
    if like is not None:
        share_guesses(declaration, like)
    return declaration
