"""Traces through states that lie on disk: from a state back to an initial one, level by level.

The same as `runtime/trace.c` does in memory, with the same choice: the first predecessor in the order of the seed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from ctypes import addressof

from attrs import frozen

from checker.lang.errors import InternalError
from checker.native.library import Words
from checker.native.parts.checkpoint import Checkpoint
from checker.native.parts.divided import Divided
from checker.native.parts.part_files import PartFiles


def first_by_seed(states: Iterable[Words], seed: int) -> Words | None:
    """Return the first state in the order of `words_compare_seeded` in `runtime/words.h`; None if there is none."""
    mask = seed * 0x9E3779B97F4A7C15 % 2**64
    return min(states, key=lambda words: [word ^ mask for word in words], default=None)


def trace_back(
    target: Words,
    depth: int,
    offered: Sequence[tuple[int, Words, Words]],
    before: Callable[[Words, int], Iterable[Words]],
    seed: int,
) -> list[Words]:
    """The stored states that lead to one of some depth; of several predecessors the seed chooses one.

    `before` gives predecessors of a state among those of a depth, and `offered` are the steps that CPython has found.
    """
    trace = [target]
    for level in range(depth - 1, 0, -1):
        by_python = [one for at, one, after in offered if at == level and after == target]
        found = first_by_seed((*by_python, *before(target, level)), seed)
        if found is None:
            raise InternalError(f"no state of depth {level} leads to one of the next level")
        trace.append(target := found)
    return trace[::-1]


@frozen
class StoredStates:
    """The states of a search on disk; `poll` is asked now and then, and may raise."""

    running: Divided
    files: PartFiles
    saved: Checkpoint
    symmetry: bool
    workers: int
    seed: int
    poll: Callable[[], None]

    def trace(self, words: Words, depth: int) -> list[Words]:
        """The stored states that lead from an initial one to a state of some depth."""
        target = self.running.library.canonical(words)[0] if self.symmetry else words
        return trace_back(
            target, depth, self.running.offered(), self._before, self.seed
        )  # a checkpoint may be older

    def _before(self, target: Words, depth: int) -> Iterator[Words]:
        """States of a level from which a step leads to the target: the first of each piece of the level."""
        library = self.running.library
        given = library.packed(target)

        def first_in(piece: tuple[int, range]) -> Words | None:
            part, places = piece
            states, best = library.room(len(places)), library.room()
            self.files.read(part, places, addressof(states))
            if not library.call("before", int(self.symmetry), given, states, len(places), self.seed, best):
                return None
            return library.split(best, 1)[0]

        with ThreadPoolExecutor(self.workers) as threads:
            for found in threads.map(first_in, self._pieces(depth)):
                self.poll()
                if found is not None:
                    yield found

    def _pieces(self, depth: int) -> Iterator[tuple[int, range]]:
        size = max(1, self.files.at_once // 16)
        for number, part in enumerate(self.saved.parts):
            places = part.in_level(depth)
            for first in range(places.start, places.stop, size):
                yield number, range(first, min(first + size, places.stop))
