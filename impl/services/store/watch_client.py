"""Python client for watching keys. It fails over between nodes without losing or repeating a change."""

import json
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import httpx

from impl.cluster.client import error_message
from impl.http.names import quote_name
from impl.services.store.client import StoreClient

READ_TIMEOUT_S = 25.0
"""Seconds of silence after which a connection is abandoned. A node sends a progress line every ten seconds."""
RETRY_S = 0.05


class Refused(Exception):
    """Raised when the store cannot serve a watch."""


class Forgotten(Refused):
    """Raised when no node retains the requested changes. List the keys again, then watch from `since` or later."""

    def __init__(self, after: int, since: int) -> None:
        super().__init__(
            f"the changes after revision {after} are no longer retained; history is available after {since}"
        )
        self.after = after
        self.since = since


class Watching:
    """A stream of the changes to one key, or to all keys with a prefix.

    `revision` is the position reached so far. A new watch with `after=revision` resumes without missing a
    change.
    """

    def __init__(
        self, store: StoreClient, key: str, *, prefix: bool = False, after: int | None = None
    ) -> None:
        self.revision = after
        self._store = store
        self._path = f"/v1/watch?{'prefix' if prefix else 'key'}={quote_name(key)}"
        self._urls = self._all_urls()

    def __iter__(self) -> Iterator[dict[str, Any]]:
        """Yield each revision that changed a watched key, with its `changes`. Runs forever as long as some
        node responds.

        Raises:
            Refused: if the revision is in the store's future, or `Forgotten` if the changes are no longer
                retained.
            Unanswered: if no node responds within the client's timeout.
        """
        return (line for line in self.lines() if line["changes"])

    def lines(self) -> Iterator[dict[str, Any]]:
        """Like iteration, but also yield the progress notifications, which have no changes."""
        deadline, last_error = time.monotonic() + self._store.patience_s, "nothing"
        forgotten: dict[str, int] = {}
        # A node that is cut off still opens a stream, so only a later line shows that the cluster works.
        interrupted: set[str] = set()  # the nodes whose streams have ended since the last such line
        while time.monotonic() < deadline:
            url, has_streamed = self._urls[0], False
            after = "" if self.revision is None else f"&after={self.revision}"
            try:
                with self._store.stream(url + self._path + after, READ_TIMEOUT_S) as response:
                    if response.is_success:
                        forgotten = {}
                        for line in parse_lines(response):
                            if has_streamed:
                                interrupted.clear()
                            self.revision, has_streamed = line["revision"], True
                            yield line
                            deadline = time.monotonic() + self._store.patience_s
                        last_error = "the stream ended"
                    else:
                        response.read()
                        last_error = error_message(response)
                        self._handle_error(response, url, forgotten)
            except httpx.TransportError as error:
                last_error = str(error)
            if has_streamed and url not in interrupted:
                interrupted.add(url)
                deadline = time.monotonic() + self._store.patience_s  # idle time does not count as retrying
            self._store.reload()
            if {*self._all_urls()} != {*self._urls}:
                self._urls, forgotten = self._all_urls(), {}
            elif self._urls[0] == url:
                self._urls.append(self._urls.pop(0))
            time.sleep(RETRY_S)
        raise self._store.unanswered(last_error, done=False)

    def _all_urls(self) -> list[str]:
        """Return the URLs of the nodes that the client may use."""
        store = self._store
        return [*store.urls.values()] if store.node is None else [store.urls[store.node]]

    def _handle_error(self, response: httpx.Response, url: str, forgotten: dict[str, int]) -> None:
        """Handle an error response: follow a redirect to the leader, or raise if no node can serve the watch."""
        if response.status_code == 307:
            leader = httpx.URL(response.headers["Location"]).netloc
            self._urls.sort(key=lambda candidate: httpx.URL(candidate).netloc != leader)
        elif response.status_code == 410:
            forgotten[url] = response.json()["revision"]
            if len(forgotten) == len(self._urls):
                raise Forgotten(self.revision or 0, min(forgotten.values()))
        elif response.status_code < 500:
            raise Refused(error_message(response))


def parse_lines(response: httpx.Response) -> Iterator[dict[str, Any]]:
    """Yield the parsed JSON lines of a response, dropping a truncated last line."""
    remainder = b""
    with suppress(httpx.RemoteProtocolError):  # the node stopped mid-response
        for chunk in response.iter_bytes():
            *lines, remainder = (remainder + chunk).split(b"\n")
            yield from map(json.loads, lines)
