"""Sets: values are added, and a read answers with all that are there.

Where nothing is taken out, a search is not needed.  Of two reads one has all that the other has, so they come in the order
of what they have, and each value has its place between two of them: before the first read that has it, and after the last
that has not.  That order is forced.  So there is one exactly if nothing has to come earlier because of real time, or of
the order of its process.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Any, ClassVar

from attrs import frozen

from checker.history.objects import (
    NO,
    UNDECIDED,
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
from checker.history.operations import Operation, refused, same
from checker.history.wording import some, text

if TYPE_CHECKING:
    from checker.history.budget import Meter
    from checker.history.objects import Order, Task

Members = frozenset[Hashable]


class Set(SequentialObject):
    """Values that are there or not; a read answers with all of them, in any order."""

    name: ClassVar[str] = "set"
    operations: ClassVar[tuple[str, ...]] = ("read", "add", "remove")

    def __init__(self, operations: Iterable[Operation] = (), initial: Iterable[Any] = ()) -> None:
        self.start: State = frozenset(map(same, initial))
        self.initial = initial
        self.grows = all(each.f != "remove" for each in operations)
        self.pending = Pending.COMMUTES if self.grows else Pending.ORDERED
        self._known: dict[int, tuple[Any, Members]] = {}

    def members(self, read: Operation) -> Members:
        """What a read has found; worked out once for each answer, for there may be many with thousands of members."""
        result = read.result
        known = self._known.get(id(result))
        if known is None:
            known = self._known[id(result)] = (result, _members(read))
        return known[1]

    def step(self, operation: Operation) -> Step | None:
        """Put a value in, take one out, or see what is there."""
        unversioned(operation)
        if operation.f == "read":
            nothing(operation, operation.value or None)
            if not operation.known:
                return None
            there = self.members(operation)
            return Step(lambda state: state if state == there else NO, pure=True)
        echo(operation)
        value = same(operation.value)
        if operation.f == "add":
            return Step(lambda state: state if value in state else state | {value})
        return Step(lambda state: state - {value} if value in state else state)

    def alike(self, operation: Operation) -> Any:
        """Two that put in, or take out, the same."""
        return operation.f, same(operation.value)

    def related(self, one: Operation, other: Operation) -> bool:
        """Whether one of them put in or took out what makes a difference to the other."""
        if one.f == other.f == "read":
            return self.members(one) != self.members(other)
        return one.f == other.f or "read" in (one.f, other.f)

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Those that put in what somebody found, or take out what somebody missed."""
        answers = [self.members(each) for each in bound if each.f == "read"]
        found: Members = frozenset().union(*answers)
        always: Members = frozenset.intersection(*answers) if answers else frozenset()
        return [
            each
            for each in free
            if (same(each.value) in found if each.f == "add" else same(each.value) not in always)
        ]

    def linearized(
        self, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
    ) -> tuple[Operation, ...] | Contradiction | Undecided:
        """Where nothing is taken out, the reads say the order."""
        if not self.grows:
            return UNDECIDED
        growth = Growth.of(self, bound, free)
        if isinstance(growth, Contradiction):
            return self._plainer(growth, bound)
        meter.look()
        reached: Reached = {}
        return growth.placed(_in_real_time([*bound, *growth.needed(free)], reached), reached)

    def _plainer(self, found: Contradiction, bound: Sequence[Operation]) -> Contradiction:
        """Of two reads that miss something of each other, the one that misses what had been added before its call."""
        if len(found.operations) == 2:
            one, other = found.operations
            for read, beside in ((one, other), (other, one)):
                lacks = self.members(beside) - self.members(read)
                adds = (each for each in bound if each.f == "add" and each.until < read.called)
                if add := next((each for each in adds if same(each.value) in lacks), None):
                    return Contradiction((add, read))
        return found

    def arrange(self, given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | Undecided | None:
        """The same for any order."""
        if not self.grows:
            return UNDECIDED
        growth = Growth.of(self, given.bound, given.free)
        if isinstance(growth, Contradiction):
            return None
        before: defaultdict[int, list[int]] = defaultdict(list)
        for one, other in order.links():
            before[other].append(one)
        meter.look()
        needed = {id(each) for each in growth.needed(given.free)}
        there = [(place, each) for place, each in enumerate(given.bound)]
        there += [(~place, each) for place, each in enumerate(given.free) if id(each) in needed]
        there.sort(key=lambda one: one[1].called)
        found = growth.placed(((place, each, before[place]) for place, each in there), {})
        return None if isinstance(found, Contradiction) else found

    def objection(self, operations: Iterable[Operation]) -> tuple[str, tuple[Operation, ...]] | None:
        """Something was found that nobody put in; or, where nothing is taken out, two reads that miss something of each other."""
        there = list(operations)
        added = self.start.union(same(each.value) for each in there if each.f == "add")
        reads = [each for each in there if each.f == "read" and each.known]
        for each in reads:
            if strange := self.members(each) - added:
                return f"nobody added {some(as_answered(each, strange))}", (each,)
        if not self.grows:
            return None
        for one, other in pairwise(sorted(reads, key=lambda each: len(self.members(each)))):
            if missed := self.members(one) - self.members(other):
                return _apart(one, other, missed, self.members(other) - self.members(one)), (one, other)
        return None


def _apart(one: Operation, other: Operation, first: Members, second: Members) -> str:
    """What two reads say against each other."""
    here, there = some(as_answered(one, first)), some(as_answered(other, second))
    return (
        f"a read of process {one.process} found {here} and not {there}, and one of process {other.process} found {there} "
        f"and not {here}: nothing is ever taken out, so neither can have come first"
    )


def _members(read: Operation) -> Members:
    """The members that an answer lists; nothing is a set that is empty."""
    result = read.result
    if result is None:
        return frozenset()
    if not isinstance(result, list | tuple | set | frozenset):
        raise refused(
            read,
            f"gives {text(result)}",
            "Its answer must be a list or a set of all members.",
            '"value": [1, 2]',
        )
    if {*map(type, result)} <= {int, str}:
        return frozenset(result)
    return frozenset(map(same, result))


def as_answered(read: Operation, members: Members) -> list[Any]:
    """Some members as the answer has them."""
    return list({same(each): each for each in read.result or () if same(each) in members}.values())


Link = tuple[Any, Operation, Iterable[Any]]
"""An operation, by what others call it, and those that have to come before it."""

Reached = dict[Any, tuple[int, Operation]]
"""For each operation how far the set had grown at least when it took effect, and the operation that shows this."""


@frozen
class Growth:
    """The order in which reads saw a set grow.  Values have even places in it, reads odd ones."""

    thing: Set
    places: Mapping[Hashable, int]
    """For each value that was found its place."""
    reads: Sequence[Operation]
    """For each number of a place one read."""
    sizes: Sequence[int]
    """How many members each of them has."""

    @classmethod
    def of(cls, thing: Set, bound: Sequence[Operation], free: Sequence[Operation]) -> Growth | Contradiction:
        """What the answers say, or those that contradict each other."""
        added = thing.start.union(same(each.value) for each in (*bound, *free) if each.f == "add")
        answers = [(thing.members(each), each) for each in bound if each.f == "read"]
        for there, each in answers:
            if not thing.start <= there <= added:
                return Contradiction((each,))
        answers.sort(key=lambda one: len(one[0]))
        places: dict[Hashable, int] = dict.fromkeys(thing.start, -2)
        reads: list[Operation] = []
        sizes: list[int] = []
        before, last = thing.start, None
        for there, each in answers:
            if last is not None and not before <= there:
                return Contradiction((last, each))
            if last is None or len(there) > len(before):
                places.update(dict.fromkeys(there - before, 2 * len(reads)))
                reads.append(each)
                sizes.append(len(there))
            before, last = there, each
        return cls(thing, places, reads, sizes)

    def needed(self, free: Iterable[Operation]) -> list[Operation]:
        """Of operations that need not take effect, those whose value was found."""
        return [each for each in free if each.f == "add" and same(each.value) in self.places]

    def _place(self, operation: Operation) -> int:
        if operation.f == "add":
            return self.places.get(same(operation.value), 2 * len(self.reads))
        return 2 * bisect_left(self.sizes, len(self.thing.members(operation))) + 1

    def placed(self, there: Iterable[Link], reached: Reached) -> tuple[Operation, ...] | Contradiction:
        """All operations in order, each as early as it can be; `there` has those that come first in front.

        A value that is there already can be added again, so only one of its adds has to be in its place.
        """
        order: list[tuple[int, float, Operation]] = []
        late: dict[Hashable, tuple[Operation, Operation]] = {}
        in_time: set[Hashable] = set()
        for name, each, before in there:
            own = self._place(each)
            place, witness = max(
                [(own, each), *(reached[one] for one in before)], key=lambda one: (one[0], one[1] is each)
            )
            if place > own and each.f == "read":
                return Contradiction((witness, each))
            if each.f == "add":
                value = same(each.value)
                if place == own:
                    in_time.add(value)
                elif value not in late:
                    late[value] = (each, witness)
            reached[name] = (place, witness)
            order.append((place, each.called, each))
        for value, (each, witness) in late.items():
            if value not in in_time and value not in self.thing.start:
                return self._too_late(each, witness)
        return tuple(each for _, _, each in sorted(order, key=lambda one: one[:2]))

    def _too_late(self, add: Operation, witness: Operation) -> Contradiction:
        """A value was added after something that came before it was there: who says so, and who found the value without that."""
        if witness.f == "read":
            return Contradiction((witness,))
        return Contradiction((witness, self.reads[self._place(add) // 2]))


def _in_real_time(operations: Iterable[Operation], reached: Reached) -> Iterator[Link]:
    """Each operation, and of those that returned before its call the one that had reached most: that says it all.

    `reached` is filled in while this goes on.
    """
    running: list[tuple[float, int]] = []
    most: int | None = None
    for name, each in enumerate(sorted(operations, key=lambda each: each.called)):
        while running and running[0][0] < each.called:
            one = heappop(running)[1]
            if most is None or reached[one][0] > reached[most][0]:
                most = one
        yield name, each, () if most is None else (most,)
        if each.until < inf:
            heappush(running, (each.until, name))
