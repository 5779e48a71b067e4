"""What automata and fairness ask of letters, as C reads it: rows of bits, and guards that test their words.

The structures mirror those of `graph_view.h`, which static asserts check.
"""

from __future__ import annotations

import ctypes
from collections.abc import Iterable, Sequence
from ctypes import POINTER, c_uint64
from typing import Any

from checker.lang.errors import InternalError
from checker.lang.temporal import Strength
from checker.native.cycles.view import GraphView
from checker.temporal.automaton import Edge
from checker.temporal.graph import Constraint
from checker.temporal.normal_form import Bit

Tests = tuple[tuple[int, int, int], ...]
"""What a guard tests: words, masks, and what is wanted of them."""


class Test(ctypes.Structure):
    """What some bits of one word are to be."""

    _fields_ = [("word", c_uint64), ("mask", c_uint64), ("wanted", c_uint64)]


class Guards(ctypes.Structure):
    """Some guards, each with the tests that it makes."""

    _fields_ = [("count", c_uint64), ("begins", POINTER(c_uint64)), ("tests", POINTER(Test))]


def tests_of(view: GraphView, edge: Edge, *, steps: bool) -> Tests | None:
    """What an edge asks of the letter of a state, or of a step; None if no letter can have it."""
    masks: dict[int, int] = {}
    wanted: dict[int, int] = {}
    for bit in edge.bits:
        if (bit.kind == "taken") is not steps:
            continue
        if Bit(bit.kind, bit.number, not bit.true) in edge.bits:
            return None
        first, words = {
            "atom": (0, view.atom_words),
            "enabled": (view.atom_words, view.mark_words),
            "taken": (0, view.mark_words),
        }[bit.kind]
        word = _word(bit.number, first, words)
        masks[word] = masks.get(word, 0) | 1 << bit.number % 64
        wanted[word] = wanted.get(word, 0) | bit.true << bit.number % 64
    return tuple((word, masks[word], wanted[word]) for word in sorted(masks))


def guards_of(tests: Iterable[Tests]) -> Guards:
    """Guards by what they test, in this order."""
    begins, listed = [0], []
    for one in tests:
        listed += [Test(*test) for test in one]
        begins.append(len(listed))
    return Guards(len(begins) - 1, array(c_uint64, begins), array(Test, listed))


def row_of(view: GraphView, fair: Iterable[Constraint], *strengths: Strength) -> Any:
    """The marks that are to be fair in one of some ways, as a row of words."""
    words = (c_uint64 * max(1, view.mark_words))()
    for one in fair:
        if one.strength in strengths:
            words[_word(one.mark, 0, view.mark_words)] |= 1 << one.mark % 64
    return ctypes.cast(words, POINTER(c_uint64))


def _word(number: int, first: int, words: int) -> int:
    """The word of a row in which a bit is, among so many that begin with the first."""
    if number >= words * 64:
        raise InternalError(f"bit {number} is asked for, and the graph has {words * 64}")
    return first + number // 64


def array(kind: Any, items: Sequence[Any]) -> Any:
    """A C array as a pointer that keeps it alive; never of no length."""
    return ctypes.cast((kind * max(1, len(items)))(*items), POINTER(kind))
