"""The latest changes of a store's entries, which each node keeps beside its state, for those that watch.

A node finds them while it applies its log (`impl.services.store.replicated`), so every node has the same changes in the same order.  They are in
memory.  A node that starts, or takes over a snapshot, begins with the revision of that snapshot.  The rule it keeps: `after` returns all
changes since a revision, or says that some are missing.
"""

from __future__ import annotations

from bisect import bisect_right
from operator import attrgetter

from checker.lang import frozen
from impl.services.store.leases import TICK_MS
from impl.services.store.machine import State

MAX_CHANGES = 100_000
"""Changes that a node keeps, if they are short; the limit may be exceeded by a quarter."""
MAX_BYTES = 64 << 20
"""Bytes of keys and values in them."""


@frozen
class Change:
    """A key has another value, or none, since a revision."""

    revision: int
    key: str
    value: bytes | None
    expired: bool = False

    def __len__(self) -> int:
        """Bytes of the key and the value, about."""
        return len(self.key) + len(self.value or b"")


class Missing(Exception):
    """Some of the changes are not kept any more.  `since` is the earliest revision after which there are all."""

    def __init__(self, since: int) -> None:
        super().__init__(since)
        self.since = since


def made(before: State, after: State) -> list[Change]:
    """The changes that a single request has made.

    Keys that expire come first, and each has a revision of its own.  The writes of the request follow, and share the last one.
    """
    found: list[Change] = []
    keys = after.entries.set_after(before.entries)
    if len(keys) == 1 and not before.ends:  # nearly always
        (key,) = keys
        entry = after.entries[key]
        gone = entry is None and key not in before.entries
        return [] if gone else [Change(after.revision, key, None if entry is None else entry.value)]
    values = {key: before.entries[key] for key in keys}
    last = {key: place for place, key in enumerate(keys)}
    for place, key in enumerate(keys):
        old = values[key]
        new = after.entries[key] if last[key] == place else None  # a key that expires may be written at once
        values[key] = new
        if old is None and new is None:
            continue
        end = before.ends[key]
        expired = old is before.entries[key] and end is not None and end * TICK_MS <= after.now_ms
        revision = min(before.revision + 1 + place, after.revision)
        found.append(Change(revision, key, None if new is None else new.value, expired and new is None))
    return found


class Changes:
    """The latest changes, in the order of their revisions."""

    def __init__(self) -> None:
        self._kept: list[Change] = []
        self._bytes = 0
        self.since = 0
        """All changes after this revision are here."""
        self.revision = 0
        """The latest revision of the store."""

    def restart(self, state: State) -> None:
        """Begin with another state.  How it came about is not known here."""
        self._kept, self._bytes = [], 0
        self.since = self.revision = state.revision

    def add(self, before: State, after: State) -> list[Change]:
        """Keep the changes of a request, and return them."""
        self.revision = after.revision
        if after.entries is before.entries:
            return []
        new = made(before, after)
        self._kept += new
        self._bytes += sum(map(len, new))
        if len(self._kept) > MAX_CHANGES * 5 // 4 or self._bytes > MAX_BYTES * 5 // 4:
            self._forget()
        return new

    def _forget(self) -> None:
        """Drop the oldest changes, down to the limits.  What one request has written stays together."""
        kept, place = self._kept, 0
        while len(kept) - place > MAX_CHANGES or self._bytes > MAX_BYTES:
            revision = kept[place].revision
            while place < len(kept) and kept[place].revision == revision:
                self._bytes -= len(kept[place])
                place += 1
            self.since = revision
        self._kept = kept[place:]

    def after(self, revision: int) -> list[Change]:
        """The changes after a revision.

        Raises:
            Missing: if there were changes that are not here any more.
        """
        return self._kept[self._first_after(revision) :]

    def some_after(self, revision: int, most: int, most_bytes: int) -> list[Change]:
        """The first of them: about so many, with so many bytes, and all with the same revision together.

        Raises:
            Missing: if there were changes that are not here any more.
        """
        first = end = self._first_after(revision)
        length = 0
        while end < len(self._kept) and end < first + most and length < most_bytes:
            length += len(self._kept[end])
            end += 1
        return self._kept[first : self._first_after(self._kept[end - 1].revision) if end > first else end]

    def _first_after(self, revision: int) -> int:
        if revision < self.since:
            raise Missing(self.since)
        return bisect_right(self._kept, revision, key=attrgetter("revision"))
