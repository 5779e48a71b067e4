"""Names a failed operation whose effect was observed anyway: a dirty read, or the equivalent for other objects.

The rule it keeps: the history is judged once more as if that operation had been free to take effect, and only if that explains
the answers is the operation named.
"""

from __future__ import annotations

from collections.abc import Sequence

from attrs import evolve

from checker.history.budget import Meter, RanOut
from checker.history.judgement import Violation
from checker.history.objects import SequentialObject
from checker.history.operations import Operation, freed
from checker.history.shrink import SHRINKING_S, Impossible, answer
from checker.history.wording import called, named

MOST = 100
"""Failed operations that are tried one by one, those called last in front."""


def with_failure(
    found: Violation,
    thing: SequentialObject,
    others: Sequence[Operation],
    failed: Sequence[Operation],
    impossible: Impossible,
    meter: Meter,
) -> Violation:
    """The violation, with the failed operation that would explain it; `others` are not part of it."""
    again = [freed(each) for each in failed]
    suspects = {id(one): each for one, each in zip(again, failed, strict=True) if thing.step(one) is not None}
    if not suspects or found.anything_before:
        return found
    free = [one for one in map(thing.freed, others) if thing.step(one) is not None]
    able = [one for one in again if id(one) in suspects]
    useful = thing.helpful([*free, *able], found.operations)
    free = [each for each in useful if id(each) not in suspects]
    able = sorted((each for each in useful if id(each) in suspects), key=lambda each: -each.called)[:MOST]
    try:
        with meter.at_most(SHRINKING_S):
            if not able or answer(impossible, found.operations, [*free, *able], meter) is not False:
                return found
            for one in able:
                if answer(impossible, found.operations, [*free, one], meter) is False:
                    return _blamed(found, suspects[id(one)])
    except RanOut:
        pass
    return found


def _blamed(found: Violation, failed: Operation) -> Violation:
    it = f"`{called(failed)}` of process {failed.process}"
    if len(found.operations) == 1:
        why: tuple[str, ...] = (f"{it} failed, and yet {named(found.operations[0])} shows its effect",)
    else:
        why = (*found.why, f"{it} failed; had it taken effect, these answers would be possible")
    return evolve(found, why=why, failed=failed)
