"""When keys expire: the leases of keys, on the clock of the log.

A lease ends at a multiple of `TICK_MS`, so it may last longer than requested, but never shorter.  `Leases` knows the keys of each
such moment, so time that passes costs as much as the keys that expire.  The rule it keeps: nobody reads a clock here.  Time is the
`now_ms` of the state, which only requests move on (`impl.services.store.machine`).
"""

from __future__ import annotations

from collections.abc import Iterator

from checker.lang import evolve, frozen
from impl.tables import Table

TICK_MS = 100
"""Milliseconds between two moments at which keys can expire."""

Ends = Table[str, int]
"""For each key with a lease the moment at which it ends, in ticks."""
Due = Table[int, frozenset[str]]
"""For each such moment its keys."""


@frozen
class Leases:
    """The leases of a store, in both directions."""

    ends: Ends
    due: Due

    def changed(self, key: str, now_ms: int, lease_ms: int) -> Leases:
        """The leases after a write to a key.  A write without a lease ends the one that the key had."""
        ends, due = self.ends, self.due
        before = ends[key]
        if before is not None:
            ends, due = ends.set(key, None), due.set(before, (due[before] or frozenset()) - {key} or None)
        if lease_ms:
            end = -(-(now_ms + lease_ms) // TICK_MS)
            ends, due = ends.set(key, end), due.set(end, (due[end] or frozenset()) | {key})
        return evolve(self, ends=ends, due=due)


def over(due: Due, before_ms: int, now_ms: int) -> Iterator[str]:
    """The keys whose leases have ended between two moments, in the order in which they ended."""
    first, last = before_ms // TICK_MS + 1, now_ms // TICK_MS
    moments = range(first, last + 1) if last - first < len(due) else sorted(due)
    for moment in moments:
        if moment <= last:
            yield from sorted(due[moment] or ())
