"""Finds a short suffix of a violating history that is impossible from every starting state.

Where few values are written again and again, an early write can always explain a late read, once it is free to take effect
at any time; the same goes for locks, and for transfers.  So here what had returned before a moment is over and done with:
it may have left any state, and all are tried.  What had been called before that moment and returned later, or not at all, may
have taken effect after it.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy

from attrs import frozen

from checker.history.budget import Meter
from checker.history.objects import SequentialObject, State
from checker.history.operations import Operation
from checker.history.orders import RealTime
from checker.history.search import search, task
from checker.history.shrink import Impossible


@frozen
class Window:
    """Operations that were called from a moment on, others that may have taken effect since, and what to ask of them."""

    bound: Sequence[Operation]
    free: Sequence[Operation]
    impossible: Impossible
    moment: float


def window(
    thing: SequentialObject, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
) -> Window | None:
    """The shortest last part that is tried and impossible, or None; RanOut if the time is over."""
    if thing.could_hold(()) is None:
        return None
    calls = sorted((each.called for each in bound), reverse=True)
    size = 4
    while size < len(calls):
        found = since(thing, bound, free, calls[size - 1], meter)
        if found.impossible(found.bound, found.free):
            return found
        size *= 2
    return None


def since(
    thing: SequentialObject,
    bound: Sequence[Operation],
    free: Sequence[Operation],
    moment: float,
    meter: Meter,
) -> Window:
    """The part that begins at a moment."""
    mine = [each for each in bound if each.called >= moment]
    across = [thing.freed(each) for each in bound if each.called < moment <= each.until]

    def impossible(some: Sequence[Operation], others: Sequence[Operation]) -> bool:
        states = thing.could_hold([*some, *others]) or ()
        return all(_impossible_from(state, some, others) for state in states)

    def _impossible_from(state: State, some: Sequence[Operation], others: Sequence[Operation]) -> bool:
        begun = copy(thing)
        begun.start = state
        given = task(begun, some, others)
        return search(given, RealTime(given), meter) is None

    return Window(mine, [*free, *across], impossible, moment)
