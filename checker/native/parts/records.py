"""Records of states on their way from one worker to another, with as few copies as can be.

Fresh memory costs more than a copy, because the system has to clear each page.  So a worker uses the same rooms at each level.
"""

from __future__ import annotations

import ctypes
import mmap
from collections.abc import Sequence
from pickle import PickleBuffer
from typing import Any, SupportsIndex


class Records:
    """Some bytes in the room of their sender.  Ray copies them to its shared memory, where the receiver reads them."""

    def __init__(self, content: Any) -> None:
        self.content = memoryview(content).cast("B")

    def __reduce_ex__(self, protocol: SupportsIndex) -> tuple[Any, ...]:
        return Records, (PickleBuffer(self.content),)


class RecordRoom:
    """Memory whose content lasts until it is asked for again."""

    def __init__(self) -> None:
        self._memory = memoryview(bytearray(8))

    @property
    def address(self) -> int:
        """Where the content begins."""
        return ctypes.addressof(ctypes.c_char.from_buffer(self._memory))

    def of_size(self, size: int) -> memoryview:
        """The first bytes of the room, which grows if it must."""
        if size > len(self._memory):  # pages that are never written take no memory
            try:
                self._memory = memoryview(mmap.mmap(-1, 2 * size, mmap.MAP_PRIVATE))
            except OSError as error:
                raise MemoryError(f"there is no memory for a batch of {size:,} bytes") from error
        return self._memory[:size]

    def gather(self, batches: Sequence[Records]) -> int:
        """Copy batches here, one after the other; how many bytes they have."""
        room, end = self.of_size(sum(len(batch.content) for batch in batches)), 0
        for batch in batches:
            start, end = end, end + len(batch.content)
            room[start:end] = batch.content
        return end
