"""The states of some parts in memory: loaded from their files, and written back with what was found since.

Numbers in memory and places in files have the same order: states of earlier depths before later ones, and of each depth
those that are expanded first.  Nothing here knows why parts are loaded, or for how long.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import Any

from attrs import define, field

from checker.lang.errors import InternalError
from checker.native.library import Reason
from checker.native.parts.checkpoint import Checkpoint, Part, damaged
from checker.native.parts.divided import Divided, Recalled
from checker.native.parts.parcel_filter import ParcelFilter
from checker.native.parts.part_files import PartFiles


@define
class LoadedParts:
    """Some parts of a search; all of them, and none of their states, at first.

    `run` waits until the search is set aside, and says why.
    """

    running: Divided
    files: PartFiles
    saved: Checkpoint
    run: Callable[[], Reason]
    group: range
    by_level: bool = True
    """The states lie level by level, so that the runtime can find traces through them."""
    left_out: int = 0
    """Expanded states of these parts that a filter has left on the disk."""
    _levels: int = 0
    _written: int = 0
    _checked: set[int] = field(factory=set)
    _room: Any = None

    @property
    def parts(self) -> list[Part]:
        """What is saved of them."""
        return [self.saved.parts[number] for number in self.group]

    @property
    def states(self) -> int:
        """How many of the saved states are in memory."""
        return sum(part.states for part in self.parts) - self.left_out

    @property
    def new_bytes(self) -> int:
        """What the states take that are not written yet."""
        return (int(self.running.place().stored) - self._written) * self.files.state_bytes

    # -- loading --

    def load(self, group: range, *, by_level: bool, through: ParcelFilter | None = None) -> bool:
        """Bring the states of some parts into memory, in place of all others; False if there is not enough.

        States that come `through` a filter suffice to take in the parcels.  They do not tell whether a successor is new,
        so all successors leave.
        """
        assert through is None or not by_level
        self.group, self.by_level, self.left_out = group, by_level, 0
        self.running.must("keep", group.start, group.start if through else group.stop)
        address = self.running.clear(self.states)
        if address is None:
            return False
        self._read(address, through)
        states = self._written = self.states
        if self.left_out and self.running.clear(states) is None:  # gives back the rest of the memory
            return False
        starts = self._starts() if by_level else ()
        self._levels = len(starts)
        recalled = Recalled(
            depth=self.saved.depth,
            states=states,
            numbered=sum(part.complete for part in self.parts) - self.left_out,
            expanded=self._expanded,
            expected=states + sum(part.growth for part in self.parts),
            starts=starts,
        )
        if not self.running.recall(recalled):
            return False
        reason = self.run()
        if reason is not Reason.LEVEL:
            raise InternalError(f"a search was set aside for {reason.name} while its states were loaded")
        return True

    @property
    def _expanded(self) -> int:
        return sum(part.expanded for part in self.parts) - self.left_out

    def _read(self, address: int, through: ParcelFilter | None) -> None:
        """Read all states to an address; each process looks once whether they are those that were saved."""
        sums = dict.fromkeys(self.group, 0)
        if through is None:
            order = chain(self._expanded_ones(), self._others())
        else:
            passed, totals = through.read(self.group, address)
            self.left_out = self._expanded - passed
            sums, order = dict(zip(self.group, totals, strict=True)), chain(self._others())
            address += passed * self.files.state_bytes
        for number, places in order:
            size = self.files.read(number, places, address)
            if number not in self._checked:
                sums[number] += int(self.running.library.call("sum", address, len(places)))
            address += size
        for number, total in sums.items():
            if number not in self._checked and total % 2**64 != self.saved.parts[number].total:
                raise damaged(self.files.states_path(number), "its content has changed")
            self._checked.add(number)

    def _expanded_ones(self) -> Iterator[tuple[int, range]]:
        """The states that are loaded first."""
        parts = {number: self.saved.parts[number] for number in self.group}
        if self.by_level:
            for depth in range(1, len(self.parts[0].ends)):
                yield from ((number, part.in_level(depth)) for number, part in parts.items())
        starts = {number: part.last_level if self.by_level else 0 for number, part in parts.items()}
        yield from ((number, range(starts[number], part.expanded)) for number, part in parts.items())

    def _others(self) -> Iterator[tuple[int, range]]:
        """The states that are loaded after them: those that wait for their expansion, then those of the next depth."""
        parts = {number: self.saved.parts[number] for number in self.group}
        yield from ((number, range(part.expanded, part.complete)) for number, part in parts.items())
        yield from ((number, range(part.complete, part.states)) for number, part in parts.items())

    def _starts(self) -> Sequence[int]:
        """The number of the first state of each level."""
        depths = range(1, len(self.parts[0].ends) + 1)
        return [sum(part.in_level(depth).start for part in self.parts) for depth in depths]

    # -- writing --

    def write(self) -> None:
        """Write what was found since the last time; OSError if the disk is full.

        If the last depth is not complete, these states cannot be taken on: they are to be loaded again.
        """
        place = self.running.place()
        self._write_levels(int(place.numbered), int(place.expanded))
        if place.stored > place.numbered:
            self.running.must("close")
            self._write_to(int(self.running.place().numbered))

    def _write_levels(self, numbered: int, expanded: int) -> None:
        """Write the states of the levels that were closed since the last time, and count those that are expanded."""
        # A search that has ended may have closed an empty level beyond its depth.
        starts = self.running.level_starts()[: self.saved.depth]
        closed = [*starts[self._levels + 1 :], numbered] if len(starts) > self._levels else []
        for end in closed:
            self._write_to(end)
            for part in self.parts:
                part.ends.append(part.states)
        self._levels = len(starts)
        if closed:
            for part in self.parts:
                part.expanded = part.last_level
        first = starts[-1] if closed else self._expanded
        if expanded == numbered:
            for part in self.parts:
                part.expanded = part.complete
            return
        while first < expanded:
            count = min(self.files.at_once, expanded - first)
            counts, _ = self.running.deal(first, count, self._buffer())
            for number in self.group:
                self.saved.parts[number].expanded += counts[number]
            first += count

    def _write_to(self, end: int) -> None:
        """Write the states up to a number that were not written yet."""
        while self._written < end:
            count = min(self.files.at_once, end - self._written)
            counts, sums = self.running.deal(self._written, count, self._buffer())
            content, place = memoryview(self._buffer()).cast("B"), 0
            for number, part in enumerate(self.saved.parts):
                size = counts[number] * self.files.state_bytes
                self.files.append(number, content[place : place + size])
                part.states += counts[number]
                part.total = (part.total + sums[number]) % 2**64
                place += size
            self._written += count

    def _buffer(self) -> Any:
        if self._room is None:
            self._room = self.running.library.room(self.files.at_once)
        return self._room
