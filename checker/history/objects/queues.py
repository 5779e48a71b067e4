"""A queue: what is put in first comes out first."""

from __future__ import annotations

from collections import Counter as Tally
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

from attrs import evolve

from checker.history.objects import (
    NO,
    Contradiction,
    Pending,
    SequentialObject,
    State,
    Step,
    Undecided,
    echo,
    nothing,
    unversioned,
)
from checker.history.operations import Operation, Outcome, refused, same
from checker.history.pruning.overtaking import overtaken
from checker.history.pruning.queues import QueuePruning
from checker.history.wording import text

if TYPE_CHECKING:
    from checker.history.budget import Meter


class Queue(SequentialObject):
    """First in, first out; `dequeue` answers with null where the queue is empty."""

    name: ClassVar[str] = "queue"
    operations: ClassVar[tuple[str, ...]] = ("enqueue", "dequeue", "drain")
    pending = Pending.ORDERED

    def __init__(self, initial: Sequence[Any] = ()) -> None:
        self.start: State = tuple(map(same, initial))

    def step(self, operation: Operation) -> Step | None:
        """At the end, or from the front."""
        unversioned(operation)
        if operation.f == "enqueue":
            if operation.value is None:
                raise refused(
                    operation, "puts nothing in", "From an empty queue comes null.", "Give it a value."
                )
            echo(operation)
            last = (same(operation.value),)
            return Step(lambda state: state + last)
        nothing(operation, operation.value)
        if not operation.known and operation.result is None:
            return Step(lambda state: state[1:] if state else NO)
        if operation.result is None:
            return Step(lambda state: NO if state else state, pure=True)
        first = same(operation.result)
        return Step(lambda state: state[1:] if state and state[0] == first else NO)

    def linearized(
        self, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
    ) -> tuple[Operation, ...] | Contradiction | Undecided:
        """What two operations show needs no search."""
        return overtaken(bound, free, self.start)

    def real_time_pruning(self, bound: Sequence[Operation], free: Sequence[Operation]) -> QueuePruning | None:
        """Prune premature enqueues. The rule assumes that the queue starts empty."""
        return None if self.start else QueuePruning(bound, free)

    def freed(self, operation: Operation) -> Operation:
        """What came out is still known: operations of other values can be left out, and a queue would still be one."""
        nothing = operation.f == "dequeue" and operation.known and operation.result is None
        return evolve(operation, outcome=Outcome.FAIL if nothing else Outcome.UNKNOWN)

    def alike(self, operation: Operation) -> Any:
        """Two that take one out, or put the same in."""
        return operation.f, same(operation.value), same(operation.result)

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Not those that put in what nobody is known to have taken out: it can only be in the way.

        Nor those that take out what was not put in.
        """
        out = {same(each.result) for each in bound if each.f == "dequeue"}
        there = out.union(self.start, (same(each.value) for each in bound if each.f == "enqueue"))
        return [
            each
            for each in free
            if each.outcome is not Outcome.FAIL
            and (
                same(each.value) in out
                if each.f == "enqueue"
                else each.result is None or same(each.result) in there
            )
        ]

    def objection(self, operations: Iterable[Operation]) -> tuple[str, tuple[Operation, ...]] | None:
        """Something came out more often than it was put in."""
        there = list(operations)
        left: Tally[Any] = Tally(self.start)
        left.update(same(each.value) for each in there if each.f == "enqueue")
        for each in there:
            if each.f == "dequeue" and each.known and each.result is not None:
                value = same(each.result)
                left[value] -= 1
                if left[value] < 0:
                    return _too_often(each, there, self.start.count(value))
        return None


def _too_often(last: Operation, there: list[Operation], first: int) -> tuple[str, tuple[Operation, ...]]:
    """`first` is how often the value was there at the beginning."""
    value = same(last.result)
    involved = [
        each
        for each in there
        if (each.f == "enqueue" and same(each.value) == value)
        or (each.f == "dequeue" and each.known and same(each.result) == value)
    ]
    into = first + sum(each.f == "enqueue" for each in involved)
    if into == 0:
        return f"nobody put {text(last.result)} in", (last,)
    times = "once" if into == 1 else f"{into} times"
    return f"{text(last.result)} was in it {times}, and came out more often", tuple(involved)
