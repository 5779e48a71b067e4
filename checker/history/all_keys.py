"""The objects of all keys as one, for models that cannot be judged key by key.

Linearizability is local: a history is linearizable exactly if that of each object is (Herlihy and Wing 1990, section
3.1).  Sequential consistency is not: each key can have its order, and the orders contradict each other.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

from checker.history.objects import NO, UNDECIDED, Apply, Pending, SequentialObject, State, Step, Undecided
from checker.history.operations import Operation, same

if TYPE_CHECKING:
    from checker.history.budget import Meter
    from checker.history.objects import Order, Task


class Whole(SequentialObject):
    """Objects by their keys; a state is the tuple of theirs."""

    name: ClassVar[str] = "objects"
    operations: ClassVar[tuple[str, ...]] = ()

    def __init__(self, objects: Mapping[Hashable, SequentialObject]) -> None:
        self.objects = objects
        self.start: State = tuple(each.start for each in objects.values())
        first = next(iter(objects.values()))
        self.pending = first.pending
        if any(each.pending is Pending.ORDERED for each in objects.values()):
            self.pending = Pending.ORDERED
        self.name = first.name  # type: ignore[misc]
        self._only = first if len(objects) == 1 else None
        self._single = next(iter(objects)) if len(objects) == 1 else None
        self._places = {key: place for place, key in enumerate(objects)}

    def step(self, operation: Operation) -> Step | None:
        """The step of one of them."""
        key = self._key(operation)
        inner = self.objects[key].step(operation)
        return None if inner is None else Step(_at(self._places[key], inner.apply), inner.pure)

    def alike(self, operation: Operation) -> Any:
        """Two of one key that do the same."""
        key = self._key(operation)
        return key, self.objects[key].alike(operation)

    def freed(self, operation: Operation) -> Operation:
        """As its key has it."""
        return self.objects[self._key(operation)].freed(operation)

    def touches(self, operation: Operation) -> tuple[int | None, set[Any], set[Any]] | None:
        """The same for one part of the state."""
        key = self._key(operation)
        inner = self.objects[key].touches(operation)
        return None if inner is None else (self._places[key], *inner[1:])

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """What is helpful for each key."""
        if self._only is not None:
            return self._only.helpful(free, bound)
        others = by_key(bound)
        return [
            each
            for key, mine in by_key(free).items()
            for each in self.objects[key].helpful(mine, others.get(key, ()))
        ]

    def overwrites(self, one: Operation, other: Operation) -> bool:
        """What the only one says."""
        return self._only is not None and self._only.overwrites(one, other)

    def swaps(self, one: Operation, other: Operation) -> bool:
        """What the only one says."""
        return self._only is not None and self._only.swaps(one, other)

    def _key(self, operation: Operation) -> Hashable:
        """The key of its object.  All operations belong to a single one, whatever their keys."""
        return same(operation.key) if self._only is None else self._single

    def arrange(self, given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | Undecided | None:
        """What the only one knows; nothing where there are several."""
        only = self._only
        return UNDECIDED if only is None else only.arrange(given, order, meter)

    def explain(
        self, given: Task, order: Order, meter: Meter
    ) -> tuple[tuple[str, ...], tuple[Operation, ...]] | None:
        """What the only one says."""
        return None if self._only is None else self._only.explain(given, order, meter)

    def objection(self, operations: Iterable[Operation]) -> tuple[str, tuple[Operation, ...]] | None:
        """The first reason that a key has."""
        if self._only is not None:
            return self._only.objection(operations)
        found = (self.objects[key].objection(mine) for key, mine in by_key(operations).items())
        return next((each for each in found if each is not None), None)


def by_key(operations: Iterable[Operation], *, coupled: bool = False) -> dict[Hashable, list[Operation]]:
    """The operations of each key; all together, if the keys are `coupled`."""
    found: defaultdict[Hashable, list[Operation]] = defaultdict(list)
    if coupled:
        return {None: [*operations]}
    for each in operations:
        found[same(each.key)].append(each)
    return dict(found)


def _at(place: int, inner: Apply) -> Apply:
    def apply(state: State) -> State:
        old = state[place]
        new = inner(old)
        if new is NO or new is old:
            return NO if new is NO else state
        return (*state[:place], new, *state[place + 1 :])

    return apply
