"""Those who watch keys of a store at one node, and what each has not been sent yet.

A change costs as much as there are watchers of its key.  Somebody who reads slowly has a short queue here.  Beyond that it reads the
changes that the node keeps, once it has time.  The rule it keeps: each watcher gets every change of its keys once, in their order, with
all that has the same revision together, or an end.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator

from checker.lang import frozen
from impl.services.store.changes import Change, Changes, Missing

MAX_WAITING = 1000
"""Changes that wait for a watcher, before it has to read them again later, and ..."""
MAX_BYTES = 1 << 18
"""... bytes in them: what a slow watcher waits for stays in memory."""
AT_ONCE = 1000
"""Changes that are looked through in one turn of the event loop."""


@frozen
class Keys:
    """A key, or all keys that begin with a prefix."""

    text: str
    prefix: bool = False

    def __contains__(self, key: str) -> bool:
        return key.startswith(self.text) if self.prefix else key == self.text


class Watcher:
    """Somebody who watches some keys, and has all of their changes up to a revision."""

    def __init__(self, keys: Keys, revision: int) -> None:
        self.keys = keys
        self.revision = revision
        self.behind = True  # whether there may be changes that are not in `waiting`
        self.waiting: list[Change] = []
        self._bytes = 0
        self.news = asyncio.Event()

    def tell(self, change: Change) -> None:
        """There is another change."""
        self.news.set()
        if self.behind or change.revision <= self.revision:
            return
        self.waiting.append(change)
        self._bytes += len(change)
        if len(self.waiting) > MAX_WAITING or self._bytes > MAX_BYTES:
            self.empty()
            self.behind = True

    def empty(self) -> list[Change]:
        """Take what waits."""
        found, self.waiting, self._bytes = self.waiting, [], 0
        return found


class Watchers:
    """All who watch at a node."""

    def __init__(self, changes: Changes) -> None:
        self._changes = changes
        self._told = changes.revision
        self._of: dict[bool, defaultdict[str, set[Watcher]]] = {
            False: defaultdict(set),
            True: defaultdict(set),
        }  # by whether they watch a prefix, and its text
        self._count = 0
        self.ended = False

    def __len__(self) -> int:
        return self._count

    def add(self, watcher: Watcher) -> None:
        """Somebody begins to watch."""
        self._of[watcher.keys.prefix][watcher.keys.text].add(watcher)
        self._count += 1

    def remove(self, watcher: Watcher) -> None:
        """Somebody has gone."""
        of = self._of[watcher.keys.prefix]
        of[watcher.keys.text].remove(watcher)
        if not of[watcher.keys.text]:
            del of[watcher.keys.text]
        self._count -= 1

    def end(self) -> None:
        """The node stops: all watchers go on at another one."""
        self.ended = True
        self._wake()

    def look(self) -> None:
        """The node has applied some requests: tell those who watch these keys."""
        last, self._told = self._told, self._changes.revision
        if not self._count or last == self._told:
            return
        try:
            new = self._changes.after(last)
        except Missing:  # the node has taken over a snapshot
            self._wake()
            return
        lengths = sorted({len(text) for text in self._of[True]})
        for change in new:
            for watcher in self._watching(change.key, lengths):
                watcher.tell(change)

    def _watching(self, key: str, lengths: list[int]) -> Iterator[Watcher]:
        yield from self._of[False].get(key, ())
        for length in lengths:
            if length <= len(key):
                yield from self._of[True].get(key[:length], ())

    def _wake(self) -> None:
        for of in self._of.values():
            for watchers in of.values():
                for watcher in watchers:
                    watcher.behind = True
                    watcher.news.set()

    def take(self, watcher: Watcher) -> list[Change]:
        """Some changes that a watcher lacks.  While it is `behind`, there may be more.

        Raises:
            Missing: if some are not kept any more.
        """
        if not watcher.behind:
            found = watcher.empty()
            watcher.revision = max(watcher.revision, self._changes.revision)
            return found
        some = self._changes.some_after(watcher.revision, AT_ONCE, MAX_BYTES)
        watcher.behind = bool(some)
        watcher.revision = some[-1].revision if some else max(watcher.revision, self._changes.revision)
        return [change for change in some if change.key in watcher.keys]
