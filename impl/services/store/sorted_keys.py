"""The keys of a store in their order, for clients that list many pages.

The store keeps its keys unordered, so one page takes a look at every key.  For the second page of a list all keys are sorted.  Later pages
take these keys, together with the keys that have changed since.

The rule it keeps: a page is the same, however it was found.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from heapq import merge
from itertools import groupby, islice, takewhile
from typing import Any

from impl.http.listing import first_of
from impl.services.store import operations as op
from impl.services.store.changes import Changes, Missing
from impl.tables import Table

MOST_CHANGED = 20_000
"""Changes after which the keys are sorted again."""
AT_ONCE = 20_000
"""Keys that are sorted in one call, during which no other thread runs."""

Entries = Table[str, op.Entry]


class SortedKeys:
    """Answers requests for pages of keys.  Without `changes`, each page looks at every key."""

    def __init__(self, changes: Changes | None = None) -> None:
        self._changes = changes
        self._keys: Sequence[str] = ()
        self._revision: int | None = None  # of these keys
        self._sorting = asyncio.Lock()  # so that clients who list together share the work

    async def listed(self, store: op.Everything, prefix: str, after: str, limit: int) -> dict[str, Any]:
        """What `listed` returns."""
        async with self._sorting:
            keys, changed = self._keys, self._changed_until(store.revision)
            if changed is None and after and self._changes is not None:
                keys, changed = await asyncio.to_thread(in_order, store.entries), []
                self._keys, self._revision = keys, store.revision
        if changed is None:
            return await asyncio.to_thread(listed, store.entries, prefix, after, limit)
        return await asyncio.to_thread(listed_among, store.entries, [keys, changed], prefix, after, limit)

    def _changed_until(self, revision: int) -> list[str] | None:
        """The keys, in their order, that a revision may have besides the sorted keys; None if they are many, or not known."""
        if self._changes is None or self._revision is None or revision < self._revision:
            return None
        try:
            changes = self._changes.after(self._revision)
        except Missing:
            return None
        return sorted({change.key for change in changes}) if len(changes) <= MOST_CHANGED else None


def listed(entries: Entries, prefix: str, after: str, limit: int) -> dict[str, Any]:
    """At most `limit` keys that follow `after` and begin with a prefix, each with its revision, and whether there are more."""
    return first_of(((key, entry.revision) for key, entry in entries.items()), prefix, after, limit)


def listed_among(
    entries: Entries, candidates: Iterable[Sequence[str]], prefix: str, after: str, limit: int
) -> dict[str, Any]:
    """The same, if each key is in one of some sorted sequences."""
    rests = (
        map(keys.__getitem__, range(max(bisect_left(keys, prefix), bisect_right(keys, after)), len(keys)))
        for keys in candidates
    )
    matching = takewhile(lambda key: key.startswith(prefix), (key for key, _ in groupby(merge(*rests))))
    found = ((key, entry.revision) for key in matching if (entry := entries[key]) is not None)
    return first_of(islice(found, limit + 1), prefix, after, limit)


def in_order(keys: Iterable[str]) -> list[str]:
    """Some keys, sorted in a way that lets other threads run."""
    rest, runs = iter(keys), list[list[str]]()
    while run := sorted(islice(rest, AT_ONCE)):
        runs.append(run)
    return [*merge(*runs)]
