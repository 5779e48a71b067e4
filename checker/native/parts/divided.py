"""A search of the C runtime that keeps some parts of the states: its functions with Python's types.

`runtime/turns.c` says in which order they are called.  Nothing here knows files or processes.
"""

from __future__ import annotations

import ctypes
from collections.abc import Sequence
from ctypes import POINTER, byref, c_int, c_int64, c_uint64, c_void_p
from typing import Any

from attrs import frozen

from checker.lang.errors import InternalError
from checker.native.library import Kind, Library, Options, Reason, Running, Words


class Place(ctypes.Structure):
    """Where a search stands: its depth, its states with numbers, how many of these are expanded, and all states."""

    _fields_ = [(name, c_uint64) for name in ("depth", "numbered", "expanded", "stored")]


class Totals(ctypes.Structure):
    """The sums of a tally."""

    _fields_ = [(name, c_uint64) for name in ("distinct", "generated", "expanded")]


class _Recalled(ctypes.Structure):
    _fields_ = [
        (name, c_uint64) for name in ("depth", "states", "numbered", "expanded", "expected", "levels")
    ]


_SIGNATURES: dict[str, tuple[Any, tuple[Any, ...]]] = {
    "divide": (c_int, (c_void_p, c_uint64)),
    "keep": (c_int, (c_void_p, c_uint64, c_uint64)),
    "begin": (c_int, (c_void_p,)),
    "parcel_file": (c_int, (c_void_p, c_uint64, c_int)),
    "send": (c_int, (c_void_p,)),
    "waiting": (c_uint64, (c_void_p,)),
    "sent": (c_uint64, (c_void_p, c_uint64, POINTER(c_uint64))),
    "collect": (c_uint64, (c_void_p, c_uint64, c_void_p)),
    "record_words": (c_uint64, ()),
    "aside": (c_int, (c_void_p,)),
    "ask_save": (None, (c_void_p, c_uint64)),
    "settle": (c_int64, (c_void_p,)),
    "drain": (c_int, (c_void_p,)),
    "close": (c_int, (c_void_p,)),
    "place": (None, (c_void_p, POINTER(Place))),
    "level_starts": (c_uint64, (c_void_p, c_void_p)),
    "deal": (c_int, (c_void_p, c_uint64, c_uint64, c_void_p, c_void_p, c_void_p)),
    "sum": (c_uint64, (c_void_p, c_uint64)),
    "filter_add": (None, (c_void_p, c_uint64, c_void_p, c_uint64)),
    "filter_pass": (c_uint64, (c_void_p, c_uint64, c_void_p, c_uint64, POINTER(c_uint64))),
    "clear": (c_void_p, (c_void_p, c_uint64)),
    "recall": (c_int, (c_void_p, POINTER(_Recalled), c_void_p)),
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


@frozen
class Recalled:
    """How the states that the host has written are to be understood: `runtime/turns.c`.

    `starts` are the numbers of the first states of all levels, where they lie level by level; `expected` is how many states
    the table should have room for.
    """

    depth: int
    states: int
    numbered: int
    expanded: int
    expected: int
    starts: Sequence[int] = ()


class Tally:
    """What a search has counted and met: bytes that only the runtime of the same model reads."""

    def __init__(self, library: Library, content: bytes | None = None) -> None:
        size = int(library.call("tally_size"))
        if content is not None and len(content) != size:
            raise InternalError(f"a tally has {len(content)} bytes in place of {size}")
        self._library = library
        self.room = ctypes.create_string_buffer(content or b"", size)

    def add(self, more: Tally) -> None:
        """Add another tally."""
        self._library.call("tally_add", self.room, more.room)

    @property
    def content(self) -> bytes:
        """The bytes."""
        return self.room.raw

    @property
    def totals(self) -> Totals:
        """How many states were found, generated and expanded."""
        found = Totals()
        self._library.call("tally_totals", self.room, byref(found))
        return found

    def met(self, kind: Kind, number: int) -> bool:
        """Whether a property has a witness."""
        return bool(self._library.call("tally_met", self.room, kind, number))

    @property
    def violated(self) -> bool:
        """Whether a violation is among what was met."""
        return bool(self._library.call("tally_violated", self.room))

    def copy(self) -> Tally:
        """Another tally with the same content."""
        return Tally(self._library, self.content)


class Divided(Running):
    """A search whose states are divided into so many parts."""

    def __init__(self, library: Library, options: Options, parts: int) -> None:
        for name, (result, arguments) in _SIGNATURES.items():
            library.declare(name, result, arguments)
        super().__init__(library, options)
        self.parts = parts
        self.must("divide", parts)
        self.record_bytes = 8 * int(library.call("record_words"))

    # -- which states are here --

    def clear(self, states: int) -> int | None:
        """Forget all states; the address where so many can be written, None where they are too many."""
        address = self.call("clear", states)
        return None if address is None else int(address)

    def recall(self, recalled: Recalled) -> bool:
        """Begin to make known what was written there; False if there is not enough memory."""
        numbers = recalled.depth, recalled.states, recalled.numbered, recalled.expanded, recalled.expected
        given = _Recalled(*numbers, len(recalled.starts))
        starts = (c_uint64 * max(1, len(recalled.starts)))(*recalled.starts)
        code = int(self.call("recall", byref(given), starts))
        if code not in (0, -1):
            raise InternalError(f"the runtime's recall failed ({code})")
        return code == 0

    # -- where it stands --

    def aside(self) -> Reason:
        """Why the search was set aside; `NONE` if it only asks something."""
        return Reason(self.call("aside"))

    def place(self) -> Place:
        """Where the search stands."""
        found = Place()
        self.call("place", byref(found))
        return found

    def level_starts(self) -> list[int]:
        """The number of the first state of each closed level."""
        count = int(self.call("level_starts", None))
        starts = (c_uint64 * max(1, count))()
        self.call("level_starts", starts)
        return starts[:count]

    def deal(self, first: int, count: int, room: Any) -> tuple[list[int], list[int]]:
        """Copy states, sorted by parts: how many each part has, and the sums of their hashes."""
        counts, sums = (c_uint64 * self.parts)(), (c_uint64 * self.parts)()
        self.must("deal", first, count, room, counts, sums)
        return counts[:], sums[:]

    def sent(self, part: int) -> tuple[int, int]:
        """How many records were written for a part, and the sum of their hashes."""
        total = c_uint64()
        count = int(self.call("sent", part, byref(total)))
        return count, total.value

    # -- what it has counted --

    def tally(self) -> Tally:
        """Move all that was counted out of the search."""
        found = Tally(self.library)
        self.call("tally_take", found.room)
        return found

    def give(self, tally: Tally) -> None:
        """Let the search go on counting from there."""
        self.call("tally_give", tally.room)

    def offer_again(self, steps: Sequence[tuple[int, Words, Words]]) -> None:
        """Give back the steps that CPython had found for an earlier process."""
        width = 1 + 2 * self.library.facts.words
        for depth, before, after in steps:
            self.must("offered_before", (c_uint64 * width)(depth, *before, *after))

    def offered(self) -> list[tuple[int, Words, Words]]:
        """The steps that CPython has found: the depth of the first state, and both states."""
        found: list[tuple[int, Words, Words]] = []
        width = self.library.facts.words
        room = (c_uint64 * (1 + 2 * width))()
        while self.call("offered", len(found), room):
            found.append((room[0], tuple(room[1 : 1 + width]), tuple(room[1 + width :])))
        return found
