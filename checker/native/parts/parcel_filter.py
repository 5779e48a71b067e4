"""Loads only those states of a part that its parcel may have: a Bloom filter leaves out the others.

To take in a parcel, a part has to know which of its states are not new.  Late in a search a part has many states and a
small parcel, and to enter all states into a table at each level would cost more than the rest of the search.

The rule it keeps: every stored state that the parcel has is loaded.
"""

from __future__ import annotations

import ctypes
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import accumulate

from attrs import frozen

from checker.native.library import Library
from checker.native.parts.checkpoint import Checkpoint
from checker.native.parts.part_files import PartFiles

AT_ONCE_BYTES = 1 << 19
"""So much is read at a time: it is still in the cache of the processor when it is filtered."""

RECORDS_PER_WORD = 6
"""In a filter.  Then at most one in forty of the other states passes."""


@frozen
class ParcelFilter:
    """Reads the states of parts through filters of their parcels, with so many threads."""

    library: Library
    files: PartFiles
    saved: Checkpoint
    workers: int

    def is_worth_it(self, group: range) -> bool:
        """Whether some parts wait for parcels that are small beside their states.

        A filter has its price: it reads the parcel twice, and all successors have to go through parcels.
        """
        saved = self.saved
        if any(saved.taken[number] for number in group):
            return False
        records = sum(saved.parcels[number].records for number in group)
        return records <= sum(saved.parts[number].expanded for number in group)

    def read(self, group: range, address: int) -> tuple[int, Sequence[int]]:
        """Read the expanded states that pass to an address that has room for all of them.

        Returns how many have passed, and for each part the sum of the hashes of all that were read.
        """
        size = self.files.state_bytes
        sizes = (self.saved.parts[number].expanded * size for number in group)
        rooms = [*accumulate(sizes, initial=address)][:-1]
        with ThreadPoolExecutor(self.workers) as threads:
            found = [*threads.map(self._read_part, group, rooms)]
        passed = 0
        for room, (count, _) in zip(rooms, found, strict=True):
            ctypes.memmove(address + passed * size, room, count * size)
            passed += count
        return passed, [total for _, total in found]

    def _read_part(self, number: int, address: int) -> tuple[int, int]:
        saved, files, call = self.saved, self.files, self.library.call
        records, states = saved.parcels[number].records, saved.parts[number].expanded
        at_once = max(1, AT_ONCE_BYTES // files.record_bytes)
        words = (ctypes.c_uint64 * (1 + records // RECORDS_PER_WORD))()
        for room, count in files.parcel(saved.depth, number, records, at_once):
            call("filter_add", words, len(words), room, count)
        passed, total, hashes = 0, 0, ctypes.c_uint64()
        for first in range(0, states, at_once):
            places, front = range(first, min(first + at_once, states)), address + passed * files.state_bytes
            files.read(number, places, front)
            passed += int(call("filter_pass", words, len(words), front, len(places), ctypes.byref(hashes)))
            total += hashes.value
        return passed, total
