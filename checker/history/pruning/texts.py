"""Prunes an order in which a later read of the text cannot return its value.

Where each value was written once, and an answer can be cut into values in one way only, it says what each of these writes left: all
of the answer up to there.  And what begins such an answer must not be lost before it is read, for it does not come back.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from itertools import accumulate
from typing import Any

from checker.history.objects import State
from checker.history.operations import Operation


class TextPruning:
    """What answers say of the writes of a text."""

    def __init__(self, initial: str, bound: Sequence[Operation], free: Sequence[Operation]) -> None:
        self._answers = [(place, each.result or "") for place, each in enumerate(bound) if each.f == "get"]
        self.useful = bool(self._answers)
        writes = [each.value for each in (*bound, *free) if each.f != "get"]
        written = Counter([*writes, initial] if initial else writes)
        self._clear: list[tuple[int, str, frozenset[int]]] = []
        """The answers whose writes are unambiguous, and where each write ended."""
        self._left: dict[str, set[str]] = {}
        """For each value in them the text that it was the end of; two of them cannot be."""
        for place, text in self._answers:
            values = parts(text, written)
            if "" in written or values is None or any(written[value] > 1 for value in values):
                continue
            ends = [*accumulate(map(len, values))]
            self._clear.append((place, text, frozenset(ends or [0])))
            for value, end in zip(values, ends, strict=True):
                self._left.setdefault(value, set()).add(text[:end])
        self._bound = [self._after(each) for each in bound]
        self._free = [self._after(each) for each in free]

    def _after(self, operation: Operation) -> set[str] | None:
        return None if operation.f == "get" else self._left.get(operation.value)

    def missed(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """Whether a write, taken now, leaves something else than was read, or takes away what is still to be read."""
        return self._wrong(order, done, self._bound[place], state, new)

    def missed_free(self, order: Any, done: Any, place: int, state: State, new: State) -> bool:
        """The same for one that need not have taken effect; it is not worth trying if nobody can read it."""
        return self._wrong(order, done, self._free[place], state, new) or not any(
            text.startswith(new) for one, text in self._answers if not order.has(done, one)
        )

    def _wrong(self, order: Any, done: Any, left: set[str] | None, state: str, new: str) -> bool:
        if left is not None and left != {new}:
            return True
        return any(
            len(state) in ends
            and not (len(new) in ends and text.startswith(new))
            and text.startswith(state)
            and not order.has(done, one)
            for one, text, ends in self._clear
        )


def parts(text: str, values: Collection[str]) -> list[str] | None:
    """The values that a text is made of; None if it can be cut into such values in no way, or in several."""
    lengths = sorted({len(value) for value in values} - {0})
    cuts = {0: 1}
    last: dict[int, int] = {}
    waiting = [0]
    while waiting:
        start = min(waiting)
        waiting.remove(start)
        for length in lengths:
            end = start + length
            if end <= len(text) and text[start:end] in values:
                if end not in cuts:
                    waiting.append(end)
                cuts[end] = cuts.get(end, 0) + cuts[start]
                last[end] = start
    if cuts.get(len(text)) != 1:
        return None
    found, end = [], len(text)
    while end:
        found.append(text[last[end] : end])
        end = last[end]
    return found[::-1]
