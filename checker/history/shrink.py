"""Shrinks a violating history to a few operations that contradict each other, without creating a false violation.

An operation must not simply be dropped: without a write, its value could not be read.  So it is set free instead: it
may take effect at any time after its call, or never, and nothing is known of its answer.  Whatever is possible of a
history is still possible then; so what is impossible afterwards was so before.  The operations that are left bound are the
ones that contradict each other.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from attrs import frozen

from checker.history.budget import Meter, RanOut
from checker.history.objects import SequentialObject
from checker.history.operations import Operation, freed
from checker.history.search import task

Impossible = Callable[[Sequence[Operation], Sequence[Operation]], bool]
"""Whether bound operations are impossible beside free ones; RanOut if that is not found out."""

STEPS = 50_000
"""Steps that one attempt may take."""

SHRINKING_S = 5.0
"""Seconds that all attempts may take: a verdict is there already."""


@frozen
class Core:
    """Operations that contradict each other; `minimal` if each was set free in vain."""

    operations: tuple[Operation, ...]
    minimal: bool


def shrink(
    suspects: Sequence[Operation],
    free: Sequence[Operation],
    impossible: Impossible,
    meter: Meter,
    freed: Callable[[Operation], Operation] = freed,
) -> Core:
    """Set free as many as can be, of operations that are impossible together; the most suspicious stand in front.

    Few of them are quickly judged, and many are not.  So the first two are tried, the first four, and so on; of those
    that contradict each other, halves are set free, then quarters, at last single ones.  One round with single ones is
    enough: what is needed among many is needed among fewer.
    """

    def still(some: Sequence[Operation]) -> bool | None:
        return answer(impossible, some, [*free, *(freed(each) for each in _others(suspects, some))], meter)

    kept, minimal = _first(suspects, still), True
    size = max(1, len(kept) // 2)
    while True:
        place = 0
        while place < len(kept):
            if meter.over:
                return Core(_in_order(kept), minimal=False)
            fewer = kept[:place] + kept[place + size :]
            found = still(fewer)
            if found:
                kept = fewer
            else:
                place += size
                minimal = minimal and (found is not None or size > 1)
        if size == 1:
            return Core(_in_order(kept), minimal)
        size //= 2


def _first(
    suspects: Sequence[Operation], still: Callable[[Sequence[Operation]], bool | None]
) -> list[Operation]:
    """The first so many that contradict each other."""
    size = 2
    while size < len(suspects) and not still(suspects[:size]):
        size *= 2
    return list(suspects[:size])


def _in_order(operations: Sequence[Operation]) -> tuple[Operation, ...]:
    return tuple(sorted(operations, key=lambda each: each.called))


def _others(bound: Sequence[Operation], kept: Sequence[Operation]) -> list[Operation]:
    there = {id(each) for each in kept}
    return [each for each in bound if id(each) not in there]


def answer(
    impossible: Impossible, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
) -> bool | None:
    """Whether they are impossible; None if that took too long."""
    try:
        with meter.steps(STEPS):
            return impossible(bound, free)
    except RanOut:
        return None


def helpers(
    thing: SequentialObject, core: Sequence[Operation], there: Sequence[Operation]
) -> tuple[Operation, ...]:
    """The other operations that could have helped those of a core."""
    mine = {id(each) for each in core}
    others = [each for each in there if id(each) not in mine]
    useful = {
        (each.process, each.called) for each in task(thing, core, [thing.freed(each) for each in others]).free
    }
    return tuple(each for each in others if (each.process, each.called) in useful)
