"""Transactions that read, write and append under several keys at once, as Jepsen and Elle record them.

One operation is `txn`, and its value a list of steps: `["r", key, null]`, `["w", key, value]`, `["append", key, value]`.  Its
answer is the same list, with what was read.  A key holds a value, or a list to which values are appended.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

from attrs import frozen

from checker.history.dependencies import Touch, arrange, explain
from checker.history.objects import NO, Pending, SequentialObject, State, Step, unversioned
from checker.history.operations import Operation, at_first, refused, same
from checker.history.wording import text

if TYPE_CHECKING:
    from checker.history.budget import Meter
    from checker.history.objects import Order, Task, Undecided

FORM = '"value": [["r", "x", null], ["append", "y", 1]]'


@frozen
class Access:
    """One step of a transaction; `result` is what was read, if `answered`."""

    f: str
    key: Hashable
    value: Hashable
    answered: bool = False


class Transactions(SequentialObject):
    """Values and lists by their keys; each operation reads and changes several of them at one moment."""

    name: ClassVar[str] = "transactions"
    operations: ClassVar[tuple[str, ...]] = ("txn",)
    pending = Pending.ORDERED

    def __init__(self, operations: Iterable[Operation], initial: Mapping[str, Any] | None = None) -> None:
        self.lists: set[Hashable] = set()
        written: dict[Hashable, Operation] = {}
        places: dict[Hashable, Any] = {}
        for each in operations:
            for f, key, _ in _steps(each, each.value):
                places[same(key)] = key
                if f == "append":
                    self.lists.add(same(key))
                elif f == "w":
                    written[same(key)] = each
        for key in self.lists & set(written):
            raise refused(
                written[key],
                f"writes to {text(key)}, to which others append",
                "A key holds a value or a list.",
                "Give lists keys of their own.",
            )
        self._places = {key: place for place, key in enumerate(places)}
        self.start: State = tuple(
            self._value(place, at_first(initial or {}, key)) for place, key in places.items()
        )
        self.initial = initial

    def first(self, key: Hashable) -> Hashable:
        """What a key begins with."""
        return self.start[self._places[key]]  # type: ignore[no-any-return]

    def _value(self, key: Hashable, value: Any) -> Any:
        """A value as it stands in a state: of a list, a tuple."""
        return tuple(map(same, value or ())) if key in self.lists else same(value)

    def accesses(self, operation: Operation) -> list[Access]:
        """The steps of a transaction, with what it read; CallError if its answer is one to something else."""
        called = _steps(operation, operation.value)
        result = operation.result if operation.known else None
        if result is None or result is True:
            if operation.known and any(f == "r" for f, _, _ in called):
                raise refused(operation, "does not say what it read", "That is what is judged.", FORM)
            return [Access(f, same(key), same(value)) for f, key, value in called]
        answered = _steps(operation, result)
        if [step[:2] for step in called] != [step[:2] for step in answered] or any(
            step[0] != "r" and step != other for step, other in zip(called, answered, strict=True)
        ):
            raise refused(
                operation,
                "gets an answer to other steps",
                "The answer is the same list of steps, with what was read.",
                FORM,
            )
        return [self._read(operation, *step) for step in answered]

    def _read(self, operation: Operation, f: str, key: Any, value: Any) -> Access:
        key = same(key)
        if f != "r":
            return Access(f, key, same(value))
        if key in self.lists and not (value is None or isinstance(value, list | tuple)):
            raise refused(
                operation,
                f"reads {text(value)}, and others append there",
                "Such a read must answer with a list.",
            )
        if key not in self.lists and value == []:
            value = None  # nobody appended anything, and what is empty may be written either way
        return Access(f, key, self._value(key, value), answered=True)

    def touched(self, operation: Operation) -> dict[Hashable, Touch] | None:
        """What the transaction did to each key; None if it contradicts itself."""
        found: dict[Hashable, Touch] = {}
        for each in self.accesses(operation):
            before = found.get(each.key, Touch())
            if each.f != "r":
                found[each.key] = Touch(before.saw, before.found, (*before.wrote, each.value))
            elif each.answered:
                after = self._seen(each, before)
                if after is None:
                    return None
                found[each.key] = after
        return found

    def _seen(self, read: Access, before: Touch) -> Touch | None:
        """What a read adds to what is known; None if it cannot be."""
        there: Any = read.value
        if read.key in self.lists:
            mine = len(before.wrote)
            if there[len(there) - mine :] != before.wrote or len(there) < mine:
                return None
            there = there[: len(there) - mine]
        elif before.wrote:
            return before if there == before.wrote[-1] else None
        if before.saw:
            return before if there == before.found else None
        return Touch(True, there, before.wrote)

    def step(self, operation: Operation) -> Step | None:
        """All steps, one after the other."""
        unversioned(operation)
        accesses = self.accesses(operation)
        places = [self._places[each.key] for each in accesses]

        def apply(state: State) -> State:
            after = list(state)
            for each, place in zip(accesses, places, strict=True):
                if each.f == "append":
                    after[place] = (*after[place], each.value)
                elif each.f == "w":
                    after[place] = each.value
                elif each.answered and after[place] != each.value:
                    return NO
            return state if pure else tuple(after)

        pure = all(each.f == "r" for each in accesses)
        return Step(apply, pure)

    def alike(self, operation: Operation) -> Any:
        """Two with the same steps."""
        return same(operation.value)

    def related(self, one: Operation, other: Operation) -> bool:
        """Whether they have a key in common."""
        return bool(
            {same(key) for _, key, _ in _steps(one, one.value)}
            & {same(key) for _, key, _ in _steps(other, other.value)}
        )

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Those that wrote something that others read."""
        read: set[tuple[Hashable, Hashable]] = set()
        for each in bound:
            for access in self.accesses(each):
                if access.answered:
                    there: Any = access.value
                    values = there if access.key in self.lists else (there,)
                    read.update((access.key, value) for value in values)
        return [
            each
            for each in free
            if any(f != "r" and (same(key), same(value)) in read for f, key, value in each.value)
        ]

    def arrange(self, given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | Undecided | None:
        """By the dependencies between transactions, where no value was written twice."""
        return arrange(self, given, order, meter)

    def explain(
        self, given: Task, order: Order, meter: Meter
    ) -> tuple[tuple[str, ...], tuple[Operation, ...]] | None:
        """By transactions that would have to come before themselves."""
        return explain(self, given, order, meter)


def _steps(operation: Operation, value: Any) -> list[tuple[str, Any, Any]]:
    """The steps of a transaction; CallError if that is not what the value is."""
    found = []
    for step in value if isinstance(value, list | tuple) else [None]:
        if not isinstance(step, list | tuple) or len(step) != 3 or not isinstance(step[0], str):
            raise refused(
                operation, f"has the value {text(value)}", "It is a list of steps of three parts.", FORM
            )
        f = step[0].removeprefix(":")
        if f not in ("r", "w", "append"):
            raise refused(operation, f"has a step `{f}`", "There are `r`, `w` and `append`.", FORM)
        found.append((f, step[1], step[2]))
    return found
