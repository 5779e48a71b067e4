"""Identifiers that a service gives out, each of them once: what a test of unique identifiers asks for.

No order is better than another one, so no search is needed.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

from checker.history.objects import (
    NO,
    Contradiction,
    Pending,
    SequentialObject,
    State,
    Step,
    Undecided,
    nothing,
    unversioned,
)
from checker.history.operations import Operation, refused, same
from checker.history.wording import named, text

if TYPE_CHECKING:
    from checker.history.budget import Meter
    from checker.history.objects import Order, Task


class Identifiers(SequentialObject):
    """`generate` answers with something that was never given out before."""

    name: ClassVar[str] = "unique-ids"
    operations: ClassVar[tuple[str, ...]] = ("generate",)
    pending = Pending.COMMUTES

    def __init__(self, initial: Iterable[Any] = ()) -> None:
        self.start: State = frozenset(map(same, initial))
        self.initial = initial

    def step(self, operation: Operation) -> Step | None:
        """Give one out."""
        unversioned(operation)
        nothing(operation, operation.value)
        if not operation.known:
            return None
        if operation.result is None:
            raise refused(operation, "gives nothing", "Its answer must be an identifier.", '"value": 17')
        one = same(operation.result)
        return Step(lambda state: NO if one in state else state | {one})

    def related(self, one: Operation, other: Operation) -> bool:
        """Whether they gave out the same."""
        return same(one.result) == same(other.result)

    def linearized(
        self, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
    ) -> tuple[Operation, ...] | Contradiction | Undecided:
        """In the order of their calls, if no two gave out the same."""
        twice = self._twice(sorted(bound, key=lambda each: each.until))
        return Contradiction(twice) if twice else tuple(sorted(bound, key=lambda each: each.called))

    def arrange(self, given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | Undecided | None:
        """The same for any order, for each of them lets calls stand as they came."""
        found = self.linearized(given.bound, given.free, meter)
        return found if isinstance(found, tuple) else None

    def objection(self, operations: Iterable[Operation]) -> tuple[str, tuple[Operation, ...]] | None:
        """Something was given out twice."""
        twice = self._twice([each for each in operations if each.known])
        if not twice:
            return None
        if len(twice) == 1:
            return f"{text(twice[0].result)} had been given out before the history began", twice
        return f"{text(twice[0].result)} was given out twice, the second time by {named(twice[1])}", twice

    def _twice(self, operations: Iterable[Operation]) -> tuple[Operation, ...]:
        """The first two that gave out the same, or one that gave out what had been given out at the beginning."""
        first: dict[Hashable, Operation] = {}
        for each in operations:
            value = same(each.result)
            if value in self.start:
                return (each,)
            if (before := first.setdefault(value, each)) is not each:
                return before, each
        return ()
