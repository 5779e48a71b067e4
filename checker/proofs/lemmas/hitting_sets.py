"""Find the minimal clauses that hold throughout a truth table (a minimal hitting set problem).

The table has one column for each pair of a state and a variable binding. A column is an integer with one bit
per atom. Literal 2i is atom i, and literal 2i + 1 is its negation. A clause holds if every column satisfies
at least one of its literals.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence

Clause = tuple[int, ...]


class Table:
    """A truth table, indexed both by column (which literals hold) and by literal (the columns where it is false)."""

    def __init__(self, atoms: int, columns: Sequence[int], unused: Iterable[int] = ()) -> None:
        self.literals = 2 * atoms
        self.unused = frozenset(unused)
        """The literals that must not appear in a clause."""
        self.columns = [_add_negations(column, atoms) for column in columns]
        self.missed = _missed(self.columns, self.literals)
        """For each literal, a bit mask of the columns in which it is false."""

    def holds(self, clause: Clause) -> bool:
        """True if the clause holds in every column."""
        uncovered = -1
        for literal in clause:
            uncovered &= self.missed[literal]
        return uncovered == 0

    def expected_failures(self, clause: Clause) -> float:
        """Return the number of columns in which the clause would fail if its literals were independent."""
        total = float(len(self.columns))
        for literal in clause:
            total *= self.missed[literal].bit_count() / len(self.columns)
        return total


_SPREAD = str.maketrans({"0": "10", "1": "01"})


def _add_negations(column: int, atoms: int) -> int:
    """Convert a bit mask of true atoms to a bit mask of true literals."""
    return int(bin(column)[2:].zfill(atoms).translate(_SPREAD), 2) if atoms else 0


def _missed(columns: list[int], literals: int) -> list[int]:
    """Transpose and complement the table, giving the columns in which each literal is false."""
    width = len(columns)
    if not width:
        return [0] * literals
    rows = [bin(column)[2:].zfill(literals) for column in reversed(columns)]
    full = (1 << width) - 1
    satisfied = [int("".join(bits), 2) for bits in zip(*rows, strict=True)]
    return [full ^ bits for bits in reversed(satisfied)]


def minimal_clauses(table: Table, longest: int, until: float) -> Iterator[Clause]:
    """Yield every clause that holds and has no proper subset that holds, shortest first, with sorted literals.

    No clause contains both a literal and its negation. The search stops early at the deadline `until`.
    """
    missed, literals = table.missed, table.literals
    singles = [literal for literal in range(literals) if not missed[literal] and literal not in table.unused]
    yield from ((literal,) for literal in singles)
    if longest < 2:
        return
    # The literals that each literal is never combined with: its negation, and any with which it already
    # forms a clause.
    excluded = [1 << (literal ^ 1) for literal in range(literals)]
    used = [literal for literal in range(literals) if missed[literal] and literal not in table.unused]
    usable = sum(1 << literal for literal in used)
    for index, first in enumerate(used):
        for second in used[index + 1 :]:
            if not missed[first] & missed[second]:
                if not excluded[first] >> second & 1:
                    yield first, second
                excluded[first] |= 1 << second
                excluded[second] |= 1 << first
    if longest < 3:
        return
    for index, first in enumerate(used):
        if time.monotonic() > until:
            return
        for second in used[index + 1 :]:
            if excluded[first] >> second & 1:
                continue
            thirds = usable & ~(excluded[first] | excluded[second]) & (-1 << (second + 1))
            yield from (
                (first, second, third) for third in _hitting(table, missed[first] & missed[second], thirds)
            )


def _hitting(table: Table, uncovered: int, literals: int) -> Iterator[int]:
    """Yield each literal that is true in all the `uncovered` columns. `literals` and `uncovered` are bit masks."""
    columns = table.columns
    while uncovered and literals:
        lowest = uncovered & -uncovered
        literals &= columns[lowest.bit_length() - 1]
        uncovered ^= lowest
    while literals:
        lowest = literals & -literals
        yield lowest.bit_length() - 1
        literals ^= lowest
