"""Loads a range of partitions into memory, and appends newly found states to their files.

States have the same order in memory and on disk: by depth, and within a depth the expanded states first. The
caller decides which partitions to load and for how long.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import Any

from attrs import define, field

from checker.engine.native.library import Reason
from checker.engine.native.partitions.checkpoint import Checkpoint, Partition, damaged_error
from checker.engine.native.partitions.partition_files import PartitionFiles
from checker.engine.native.partitions.partitioned_search import LoadedLayout, PartitionedSearch
from checker.engine.native.partitions.spill_filter import SpillFilter
from checker.lang.errors import InternalError


@define
class LoadedPartitions:
    """The partitions currently in memory. Initially these are all partitions, with no states loaded.

    `run` waits until the search is suspended and returns the reason.
    """

    running: PartitionedSearch
    files: PartitionFiles
    saved: Checkpoint
    run: Callable[[], Reason]
    group: range
    by_level: bool = True
    """True if the states are ordered by level, so that the runtime can rebuild traces from them."""
    filtered_out: int = 0
    """Number of expanded states that the spill filter left on disk."""
    _levels: int = 0
    _written: int = 0
    _checked: set[int] = field(factory=set)
    _room: Any = None

    @property
    def partitions(self) -> list[Partition]:
        """The saved metadata of the loaded partitions."""
        return [self.saved.parts[number] for number in self.group]

    @property
    def states(self) -> int:
        """Number of saved states that are in memory."""
        return sum(part.states for part in self.partitions) - self.filtered_out

    @property
    def new_bytes(self) -> int:
        """Size of the states that have not been written yet."""
        return (int(self.running.position().stored) - self._written) * self.files.state_bytes

    # -- loading --

    def load(self, group: range, *, by_level: bool, through: SpillFilter | None = None) -> bool:
        """Load the partitions in `group`, replacing the states in memory. Return False if they do not fit.

        With the filter `through`, only the states needed to merge the spill files are loaded. The search then
        cannot tell whether a successor is new, so it spills them all.
        """
        assert through is None or not by_level
        self.group, self.by_level, self.filtered_out = group, by_level, 0
        self.running.call_checked("keep", group.start, group.start if through else group.stop)
        address = self.running.clear(self.states)
        if address is None:
            return False
        self._read(address, through)
        states = self._written = self.states
        if self.filtered_out and self.running.clear(states) is None:  # frees the unused memory
            return False
        starts = self._starts() if by_level else ()
        self._levels = len(starts)
        layout = LoadedLayout(
            depth=self.saved.depth,
            states=states,
            numbered=sum(partition.complete for partition in self.partitions) - self.filtered_out,
            expanded=self._expanded,
            expected=states + sum(partition.growth for partition in self.partitions),
        )
        if not self.running.restore(layout, starts):
            return False
        reason = self.run()
        if reason is not Reason.LEVEL:
            raise InternalError(f"a search was suspended for {reason.name} while its states were loaded")
        return True

    @property
    def _expanded(self) -> int:
        return sum(part.expanded for part in self.partitions) - self.filtered_out

    def _read(self, address: int, through: SpillFilter | None) -> None:
        """Read the states to `address`, verifying each partition's checksum once per process."""
        sums = dict.fromkeys(self.group, 0)
        if through is None:
            order = chain(self._expanded_ranges(), self._unexpanded_ranges())
        else:
            passed, totals = through.read(self.group, address)
            self.filtered_out = self._expanded - passed
            sums, order = dict(zip(self.group, totals, strict=True)), chain(self._unexpanded_ranges())
            address += passed * self.files.state_bytes
        for number, indices in order:
            size = self.files.read(number, indices, address)
            if number not in self._checked:
                sums[number] += int(self.running.library.call("sum", address, len(indices)))
            address += size
        for number, total in sums.items():
            if number not in self._checked and total % 2**64 != self.saved.parts[number].total:
                raise damaged_error(self.files.states_path(number), "its content has changed")
            self._checked.add(number)

    def _expanded_ranges(self) -> Iterator[tuple[int, range]]:
        """Yield the index ranges of the expanded states, which are loaded first."""
        parts = {number: self.saved.parts[number] for number in self.group}
        if self.by_level:
            for depth in range(1, len(self.partitions[0].ends)):
                yield from ((number, partition.in_level(depth)) for number, partition in parts.items())
        for number, partition in parts.items():
            yield number, range(partition.last_level if self.by_level else 0, partition.expanded)

    def _unexpanded_ranges(self) -> Iterator[tuple[int, range]]:
        """Yield the index ranges of the frontier, then those of the next level."""
        parts = {number: self.saved.parts[number] for number in self.group}
        for number, partition in parts.items():
            yield number, range(partition.expanded, partition.complete)
        for number, partition in parts.items():
            yield number, range(partition.complete, partition.states)

    def _starts(self) -> Sequence[int]:
        """Return the number of the first state of each level."""
        depths = range(1, len(self.partitions[0].ends) + 1)
        return [sum(partition.in_level(depth).start for partition in self.partitions) for depth in depths]

    # -- writing --

    def write(self) -> None:
        """Append the states found since the last write. Raises OSError if the disk is full.

        If the last level is incomplete, the partitions must be reloaded before the search can continue.
        """
        position = self.running.position()
        self._write_levels(int(position.numbered), int(position.expanded))
        if position.stored > position.numbered:
            self.running.call_checked("close")
            self._write_to(int(self.running.position().numbered))

    def _write_levels(self, numbered: int, expanded: int) -> None:
        """Write the levels closed since the last write, and update the counts of expanded states."""
        # A search that has ended may have closed an empty level beyond its depth.
        starts = self.running.level_starts()[: self.saved.depth]
        closed = [*starts[self._levels + 1 :], numbered] if len(starts) > self._levels else []
        for end in closed:
            self._write_to(end)
            for partition in self.partitions:
                partition.ends.append(partition.states)
        self._levels = len(starts)
        if closed:
            for partition in self.partitions:
                partition.expanded = partition.last_level
        first = starts[-1] if closed else self._expanded
        if expanded == numbered:
            for partition in self.partitions:
                partition.expanded = partition.complete
            return
        while first < expanded:
            count = min(self.files.chunk_size, expanded - first)
            counts, _ = self.running.split(first, count, self._buffer())
            for number in self.group:
                self.saved.parts[number].expanded += counts[number]
            first += count

    def _write_to(self, end: int) -> None:
        """Write the unwritten states with numbers below `end`."""
        while self._written < end:
            count = min(self.files.chunk_size, end - self._written)
            counts, sums = self.running.split(self._written, count, self._buffer())
            content, offset = memoryview(self._buffer()).cast("B"), 0
            for number, partition in enumerate(self.saved.parts):
                size = counts[number] * self.files.state_bytes
                self.files.append(number, content[offset : offset + size])
                partition.states += counts[number]
                partition.total = (partition.total + sums[number]) % 2**64
                offset += size
            self._written += count

    def _buffer(self) -> Any:
        if self._room is None:
            self._room = self.running.library.allocate(self.files.chunk_size)
        return self._room
