"""Watching keys of a running store from Python, over one node after another: no change is lost, and none comes twice."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import httpx

from impl.cluster.client import Unanswered, is_of_earlier_version, reason
from impl.http.names import in_url
from impl.services.store.client import StoreClient

SILENT_S = 25.0
"""Seconds after which a connection without a word is given up.  A node says something every ten seconds."""
AGAIN_S = 0.05


class Refused(Exception):
    """The store cannot send these changes.  The text says why."""


class Forgotten(Refused):
    """No node keeps the changes after this revision any more.  Those after `since` are there: list the keys before."""

    def __init__(self, after: int, since: int) -> None:
        super().__init__(f"the changes after revision {after} are not kept any more; those after {since} are")
        self.after = after
        self.since = since


class Watching:
    """The changes of a key, or of all keys with a prefix, as a node sends them.

    `revision` is how far it has come.  Somebody who begins again with `after=revision` misses nothing.
    """

    def __init__(
        self, store: StoreClient, key: str, *, prefix: bool = False, after: int | None = None
    ) -> None:
        self.revision = after
        self._store = store
        self._asked = f"/v1/watch?{'prefix' if prefix else 'key'}={in_url(key)}"
        self._urls = self._all_urls()

    def __iter__(self) -> Iterator[dict[str, Any]]:
        """Each revision that has changed a key, with its `changes`.  This waits for ever, as long as a node answers.

        Raises:
            Refused: if the revision is one that the store has never had; `Forgotten` if changes are missing.
            Unanswered: if no node has answered for as long as the client is patient.
        """
        deadline, why = time.monotonic() + self._store.patience_s, "nothing"
        forgotten: dict[str, int] = {}
        while time.monotonic() < deadline:
            url = self._urls[0]
            after = "" if self.revision is None else f"&after={self.revision}"
            try:
                with self._store.stream(url + self._asked + after, SILENT_S) as answer:
                    if answer.is_success:
                        forgotten = {}
                        for line in whole_lines(answer):
                            self.revision = line["revision"]
                            if line["changes"]:
                                yield line
                            deadline = time.monotonic() + self._store.patience_s
                        why = "the answer has ended"
                    else:
                        answer.read()
                        why = reason(answer)
                        self._refused(answer, url, forgotten)
            except httpx.TransportError as error:
                why = str(error)
            self._store.follow_folder()
            if {*self._all_urls()} != {*self._urls}:
                self._urls, forgotten = self._all_urls(), {}
            elif self._urls[0] == url:
                self._urls.append(self._urls.pop(0))
            time.sleep(AGAIN_S)
        raise Unanswered(why, done=False, runs=self._store.who_runs())

    def _all_urls(self) -> list[str]:
        """Those of the nodes that the client may ask."""
        store = self._store
        return [*store.urls.values()] if store.node is None else [store.urls[store.node]]

    def _refused(self, answer: httpx.Response, url: str, forgotten: dict[str, int]) -> None:
        """Go on with the leader, or end if no node can help."""
        if answer.status_code == 307:
            leader = httpx.URL(answer.headers["Location"]).netloc
            self._urls.sort(key=lambda each: httpx.URL(each).netloc != leader)
        elif answer.status_code == 410:
            forgotten[url] = answer.json()["revision"]
            if len(forgotten) == len(self._urls):
                raise Forgotten(self.revision or 0, min(forgotten.values()))
        elif answer.status_code < 500 and not is_of_earlier_version(answer):
            raise Refused(reason(answer))


def whole_lines(answer: httpx.Response) -> Iterator[dict[str, Any]]:
    """The lines of an answer, without one that was cut off."""
    left = b""
    with suppress(httpx.RemoteProtocolError):  # the node has ended in the middle
        for part in answer.iter_bytes():
            *lines, left = (left + part).split(b"\n")
            yield from map(json.loads, lines)
