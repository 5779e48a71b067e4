"""ctypes bindings for a search that holds only some partitions of the state space.

`runtime/passes.c` documents the order of calls. This module does not deal with files or processes.
"""

import ctypes
from collections.abc import Sequence
from ctypes import POINTER, byref, c_int, c_int64, c_uint64, c_void_p
from typing import Any

from checker.engine.native.library import Kind, Library, Options, Reason, SearchHandle, Words
from checker.lang.errors import InternalError


class SearchPosition(ctypes.Structure):
    """Position of a search: its depth, and how many states are numbered, expanded and stored."""

    _fields_ = [(name, c_uint64) for name in ("depth", "numbered", "expanded", "stored")]


class Totals(ctypes.Structure):
    """Numbers of distinct, generated and expanded states."""

    _fields_ = [(name, c_uint64) for name in ("distinct", "generated", "expanded")]


class LoadedLayout(ctypes.Structure):
    """Layout of the states that Python has loaded into the runtime; see `runtime/passes.c`.

    `expected` is the number of states to size the hash table for.
    """

    _fields_ = [
        (name, c_uint64) for name in ("depth", "states", "numbered", "expanded", "expected", "levels")
    ]


_SIGNATURES: dict[str, tuple[Any, tuple[Any, ...]]] = {
    "partition": (c_int, (c_void_p, c_uint64)),
    "keep": (c_int, (c_void_p, c_uint64, c_uint64)),
    "begin": (c_int, (c_void_p,)),
    "spill_file": (c_int, (c_void_p, c_uint64, c_int)),
    "send": (c_int, (c_void_p,)),
    "waiting": (c_uint64, (c_void_p,)),
    "sent": (c_uint64, (c_void_p, c_uint64, POINTER(c_uint64))),
    "collect": (c_uint64, (c_void_p, c_uint64, c_void_p)),
    "record_words": (c_uint64, ()),
    "suspend_reason": (c_int, (c_void_p,)),
    "request_save": (None, (c_void_p, c_uint64)),
    "settle": (c_int64, (c_void_p,)),
    "drain": (c_int, (c_void_p,)),
    "close": (c_int, (c_void_p,)),
    "place": (None, (c_void_p, POINTER(SearchPosition))),
    "level_starts": (c_uint64, (c_void_p, c_void_p)),
    "split": (c_int, (c_void_p, c_uint64, c_uint64, c_void_p, c_void_p, c_void_p)),
    "sum": (c_uint64, (c_void_p, c_uint64)),
    "filter_add": (None, (c_void_p, c_uint64, c_void_p, c_uint64)),
    "filter_pass": (c_uint64, (c_void_p, c_uint64, c_void_p, c_uint64, POINTER(c_uint64))),
    "clear": (c_void_p, (c_void_p, c_uint64)),
    "restore": (c_int, (c_void_p, POINTER(LoadedLayout), c_void_p)),
    "take": (c_int, (c_void_p, c_uint64, c_void_p, c_uint64)),
    "taken": (c_uint64, (c_void_p,)),
    "expand": (c_int, (c_void_p, c_uint64, c_uint64)),
    "before": (c_int, (c_uint64, c_void_p, c_void_p, c_uint64, c_uint64, c_void_p)),
    "offered": (c_int, (c_void_p, c_uint64, c_void_p)),
    "tally_size": (c_uint64, ()),
    "tally_add": (None, (c_void_p, c_void_p)),
    "tally_take": (None, (c_void_p, c_void_p)),
    "tally_give": (None, (c_void_p, c_void_p)),
    "tally_close": (None, (c_void_p, c_void_p)),
    "offered_before": (c_int, (c_void_p, c_void_p)),
    "tally_totals": (None, (c_void_p, c_void_p)),
    "tally_met": (c_uint64, (c_void_p, c_uint64, c_uint64)),
    "tally_violated": (c_int, (c_void_p,)),
}


class Tally:
    """The counters and witnesses of a search, as opaque bytes that only the same model's runtime can read."""

    def __init__(self, library: Library, content: bytes | None = None) -> None:
        size = int(library.call("tally_size"))
        if content is not None and len(content) != size:
            raise InternalError(f"a tally has {len(content)} bytes instead of {size}")
        self._library = library
        self.buffer = ctypes.create_string_buffer(content or b"", size)

    def add(self, other: Tally) -> None:
        """Merge the counters and witnesses of another tally into this one."""
        self._library.call("tally_add", self.buffer, other.buffer)

    @property
    def content(self) -> bytes:
        """The serialised tally."""
        return self.buffer.raw

    @property
    def totals(self) -> Totals:
        """Numbers of distinct, generated and expanded states."""
        totals = Totals()
        self._library.call("tally_totals", self.buffer, byref(totals))
        return totals

    def has_witness(self, kind: Kind, number: int) -> bool:
        """True if a witness or counterexample has been recorded for the property."""
        return bool(self._library.call("tally_met", self.buffer, kind, number))

    @property
    def violated(self) -> bool:
        """True if a violation has been recorded."""
        return bool(self._library.call("tally_violated", self.buffer))

    def copy(self) -> Tally:
        """Return a copy of the tally."""
        return Tally(self._library, self.content)


class PartitionedSearch(SearchHandle):
    """A search whose state space is split into `parts` partitions."""

    def __init__(self, library: Library, options: Options, parts: int) -> None:
        for name, (result, arguments) in _SIGNATURES.items():
            library.declare(name, result, arguments)
        super().__init__(library, options)
        self.parts = parts
        self.call_checked("partition", parts)
        self.record_bytes = 8 * int(library.call("record_words"))

    # -- loading --

    def clear(self, states: int) -> int | None:
        """Drop all states, and return the address of a buffer for `states` states, or None if they do not fit."""
        address = self.call("clear", states)
        return None if address is None else int(address)

    def restore(self, layout: LoadedLayout, starts: Sequence[int] = ()) -> bool:
        """Start indexing the states written to the buffer from `clear`. Return False if memory is too small.

        `starts` gives the first state of each level, if the states are ordered by level.
        """
        layout.levels = len(starts)
        code = int(self.call("restore", byref(layout), (c_uint64 * max(1, len(starts)))(*starts)))
        if code not in (0, -1):
            raise InternalError(f"the runtime failed to restore the saved states ({code})")
        return code == 0

    # -- position --

    def suspend_reason(self) -> Reason:
        """Return why the search was suspended, or `NONE` if it is only waiting for CPython."""
        return Reason(self.call("suspend_reason"))

    def position(self) -> SearchPosition:
        """Return the search's current depth and its numbers of stored and expanded states."""
        position = SearchPosition()
        self.call("place", byref(position))
        return position

    def level_starts(self) -> list[int]:
        """Return the number of the first state of each closed level."""
        count = int(self.call("level_starts", None))
        starts = (c_uint64 * max(1, count))()
        self.call("level_starts", starts)
        return starts[:count]

    def split(self, first: int, count: int, buffer: Any) -> tuple[list[int], list[int]]:
        """Copy states to a buffer, grouped by partition. Return the count and the sum of hashes of each partition."""
        counts, sums = (c_uint64 * self.parts)(), (c_uint64 * self.parts)()
        self.call_checked("split", first, count, buffer, counts, sums)
        return counts[:], sums[:]

    def sent(self, partition: int) -> tuple[int, int]:
        """Return the number of records spilled for a partition, and the sum of their hashes."""
        total = c_uint64()
        count = int(self.call("sent", partition, byref(total)))
        return count, total.value

    # -- tallies --

    def tally(self) -> Tally:
        """Return the search's counters and witnesses, and reset them."""
        tally = Tally(self.library)
        self.call("tally_take", tally.buffer)
        return tally

    def load_tally(self, tally: Tally) -> None:
        """Make the search continue counting from `tally`."""
        self.call("tally_give", tally.buffer)

    def restore_offered(self, steps: Sequence[tuple[int, Words, Words]]) -> None:
        """Restore the steps that CPython computed in an earlier process."""
        width = 1 + 2 * self.library.facts.words
        for depth, before, after in steps:
            self.call_checked("offered_before", (c_uint64 * width)(depth, *before, *after))

    def offered(self) -> list[tuple[int, Words, Words]]:
        """Return the steps that CPython computed, as (source depth, source, successor)."""
        steps: list[tuple[int, Words, Words]] = []
        width = self.library.facts.words
        buffer = (c_uint64 * (1 + 2 * width))()
        while self.call("offered", len(steps), buffer):
            steps.append((buffer[0], tuple(buffer[1 : 1 + width]), tuple(buffer[1 + width :])))
        return steps
