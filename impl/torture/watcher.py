"""Somebody who watches all keys of a store under torture, and records what each node has told."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from impl.cluster.client import Unanswered
from impl.services.store.changes import Change
from impl.services.store.client import StoreClient
from impl.services.store.histories import Event, watched
from impl.services.store.json_values import value_from_json
from impl.services.store.watch_client import Forgotten, Watching

LAST = "the last write"
"""A key that is written once the clients have stopped: a watcher that has seen it has seen all writes."""
TRIES, JOINS_S = 10, 2.0
"""How often that is tried, and how many seconds the watcher then has to see it."""


class Watcher:
    """A thread that watches until the last write, or until no node answers."""

    def __init__(self, folder: Path, note: Callable[[Event], None]) -> None:
        self._folder = folder
        self._note = note
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def start(self) -> None:
        """Begin with the first revision."""
        self._thread.start()

    def stop(self) -> None:
        """Write for the last time, and wait until the watcher has seen that, unless no node answers any more."""
        with StoreClient(self._folder) as store:
            for _ in range(TRIES):
                if not self._thread.is_alive():
                    return
                with suppress(Unanswered):
                    store.put(LAST, b"")
                self._thread.join(JOINS_S)

    def _watch(self) -> None:
        after = 0
        with StoreClient(self._folder, patience_s=20) as store:
            while True:
                try:
                    for line in Watching(store, "", prefix=True, after=after):
                        changes = [changed(line["revision"], each) for each in line["changes"]]
                        self._note(watched("watcher", 0, after, line["revision"], changes))
                        after = line["revision"]
                        if any(each.key == LAST for each in changes):
                            return
                except Forgotten as error:
                    after = error.since
                except Unanswered:
                    return


def changed(revision: int, told: dict[str, Any]) -> Change:
    """A change from what a node has sent."""
    return Change(revision, told["key"], value_from_json(told), "expired" in told)
