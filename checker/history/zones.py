"""Linearizability of a register in the time that sorting takes, where each value that was read was written once.

A write and the reads that saw its value are neighbours in every order.  All of them come after whatever returned before
the last of their calls, and before whatever was called after the first of their returns.  So two groups contradict each
other if each would have to come first.  If no two do, there is an order: groups that last from a first return to a later
call follow each other without overlap, and each of the others has a moment between them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import pairwise
from math import inf
from operator import attrgetter

from attrs import define, field

from checker.history.budget import Meter
from checker.history.objects import UNDECIDED, Contradiction, Undecided
from checker.history.operations import Operation

Touched = Callable[[Operation], tuple[Hashable | None, Hashable | None]]
"""What an operation saw and what it wrote, each in a tuple of its own; None for nothing."""


@define
class _Group:
    """A write, None for what was there at the beginning, and the reads that saw it."""

    write: Operation | None = None
    reads: list[Operation] = field(factory=list)
    first: Operation | None = None
    """The first to return; None for the beginning, or if none did."""
    last: Operation | None = None
    """The last that was called."""
    returned: float = inf
    called: float = -inf

    def add(self, operation: Operation, returned: float) -> None:
        """One more; `returned` is infinite for what need not have taken effect by any moment."""
        if returned < self.returned:
            self.first, self.returned = operation, returned
        if operation.called > self.called:
            self.last, self.called = operation, operation.called

    @property
    def shown_by(self) -> list[Operation]:
        """The operations that say when it has to be."""
        return [each for each in (self.first, self.last) if each is not None]


def arranged(
    bound: Sequence[Operation],
    free: Iterable[Operation],
    initial: Hashable,
    touched: Touched,
    meter: Meter,
) -> tuple[Operation, ...] | Contradiction | Undecided:
    """An order of the bound operations, and of the free ones that they need, or why there is none."""
    groups = _groups(bound, free, initial, touched, meter)
    if not isinstance(groups, list):
        return groups
    meter.look()
    forward = sorted((each for each in groups if each.returned < each.called), key=attrgetter("returned"))
    for one, other in pairwise(forward):
        if other.returned < one.called:
            return _against(one, other)
    meter.look()
    placed = [(each.returned, 1, each) for each in forward]
    at = 0
    for each in sorted((each for each in groups if each.returned >= each.called), key=attrgetter("called")):
        while at < len(forward) and forward[at].called <= each.called:
            at += 1
        moment = each.called
        if at < len(forward) and forward[at].returned < moment:  # it begins in the midst of another group
            if each.returned < forward[at].called:
                return _against(forward[at], each)
            moment = forward[at].called
        placed.append((moment, 0, each))
    meter.look()
    placed.sort(key=lambda one: one[:2])
    order: list[Operation] = []
    for _, _, each in placed:
        order += [] if each.write is None else [each.write]
        order += sorted(each.reads, key=attrgetter("called"))
    return tuple(order)


def _against(one: _Group, other: _Group) -> Contradiction:
    found = {id(each): each for each in (*one.shown_by, *other.shown_by)}
    return Contradiction(tuple(found.values()))


def _groups(
    bound: Sequence[Operation],
    free: Iterable[Operation],
    initial: Hashable,
    touched: Touched,
    meter: Meter,
) -> list[_Group] | Contradiction | Undecided:
    """Each write grouped with the reads that saw it; undecided if a value that was read has several writers."""
    seen: list[tuple[Operation, Hashable]] = []
    written: list[tuple[Operation, Hashable, float]] = []
    for each in bound:
        saw, wrote = touched(each)
        if saw is not None:
            seen.append((each, saw))
        if wrote is not None:
            written.append((each, wrote, each.until))
    for each in free:
        _, wrote = touched(each)
        if wrote is not None:
            written.append((each, wrote, inf))
    meter.look()
    wanted = {value for _, value in seen}
    writers = Counter(value for _, value, _ in written if value in wanted)
    writers[(initial,)] += 1
    if any(writers[value] > 1 for value in wanted):
        return UNDECIDED
    groups: dict[Hashable, _Group] = {}
    if (initial,) in wanted:
        groups[(initial,)] = _Group(returned=-inf)
    alone = []
    for each, value, until in written:
        group = _Group(each)
        group.add(each, until)
        if value in wanted:
            groups[value] = group
        elif until < inf:
            alone.append(group)
    for each, value in seen:
        if value not in groups:
            return Contradiction((each,))
        group = groups[value]
        if group.write is not None and each.until < group.write.called:
            return Contradiction((each,))
        group.reads.append(each)
        group.add(each, each.until)
    return [*groups.values(), *alone]
