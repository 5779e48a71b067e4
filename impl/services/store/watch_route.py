"""Watching keys over HTTP: an answer that goes on, a line of JSON for each revision that changes one of them.

    {"revision": 8, "changes": [{"key": "a", "value": "1"}, {"key": "b", "deleted": true}]}

A line without changes says that there were none up to its revision.  It is the first one, and comes whenever there was nothing to say for a
while.  A client that loses the connection asks any node for what comes after the last line.  A node that stops, or has lost the others, ends
the answer.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse

from impl.http.application import Exactly, Resource
from impl.http.requests import given, whole
from impl.services.store import operations as op
from impl.services.store.changes import Change, Missing
from impl.services.store.json_values import value_in_json
from impl.services.store.machine import MAX_COUNT
from impl.services.store.server import StoreNode
from impl.services.store.watching import Keys, Watcher

SILENT_S = 10.0
"""Seconds after which a watcher hears that nothing has changed."""
PART = 1 << 16
"""Letters that are sent at once."""
LINES = "application/x-ndjson"
GONE = "the changes after revision {} are not kept any more: list the keys, and watch after the revision of that list"


class Watch:
    """The route for those who watch."""

    def __init__(self, store: StoreNode) -> None:
        self._store = store
        self.routes = [Exactly("/v1/watch", Resource(get=self.watch))]

    async def watch(self, request: Request) -> Response:
        """
        summary: The changes of a key, or of all keys with a prefix, as they happen
        parameters:
          - {name: key, in: query, schema: {type: string}}
          - {name: prefix, in: query, schema: {type: string}, description: "in place of `key`; empty for all keys"}
          - {name: after, in: query, schema: {type: integer}, description: "a revision; without it, only what changes from now on"}
        responses:
          200:
            description: "a line for each revision: an object with `revision`, and in `changes` each key with a value or `base64`, `deleted` or `expired`"
            content: {application/x-ndjson: {schema: {type: string}}}
          410:
            description: "changes after this revision are not kept any more; those after `revision` are"
            fields: {error: string, revision: integer}
          307:
          422:
          503:
          504:
        """
        keys, after = _asked(given(request, "key", "prefix", "after"))
        changes, watchers = self._store.service.changes, self._store.service.watchers
        if after is None or after > changes.revision:
            present = await self._store.ask(op.List(), 0, 0)  # a node that does not lead sends the client on
            assert isinstance(present, op.Everything)
            if after is not None and after > present.revision:
                raise HTTPException(
                    422, f"the store has revision {present.revision}, and has never had {after}"
                )
            after = present.revision if after is None else after
        if after < changes.since:
            return JSONResponse({"error": GONE.format(after), "revision": changes.since}, 410)
        if watchers.ended:
            raise HTTPException(503, "this node stops: watch at another one")
        return StreamingResponse(self._lines(Watcher(keys, after)), media_type=LINES)

    async def _lines(self, watcher: Watcher) -> AsyncIterator[str]:
        """What a watcher is sent, until it goes or the node cannot tell it any more."""
        watchers, silent = self._store.service.watchers, True
        watchers.add(watcher)
        try:
            yield _line(watcher.revision, ())
            beats = self._store.service.beats
            while not watchers.ended:
                watcher.news.clear()
                changes = watchers.take(watcher)
                if changes:
                    silent = False
                    for part in _parts(changes):
                        yield part
                if watcher.behind:
                    await asyncio.sleep(0)
                    continue
                try:
                    async with asyncio.timeout(SILENT_S):
                        await watcher.news.wait()
                except TimeoutError:
                    if not await self._store.is_current(beats):
                        return
                    beats = self._store.service.beats
                    if silent:
                        yield _line(watcher.revision, ())
                    silent = True
        except Missing:  # it asks again, and is told
            return
        finally:
            watchers.remove(watcher)


def _asked(parameters: dict[str, str]) -> tuple[Keys, int | None]:
    """Which keys somebody watches, and since when."""
    if ("key" in parameters) is ("prefix" in parameters):
        raise HTTPException(422, "say which keys: `key` for one, or `prefix` for all that begin with it")
    after = whole(parameters["after"], "after", 0, MAX_COUNT) if "after" in parameters else None
    if "prefix" in parameters:
        return Keys(parameters["prefix"], prefix=True), after
    return Keys(parameters["key"]), after


def _parts(changes: Sequence[Change]) -> Iterator[str]:
    """The lines for some changes, in pieces of a size that a connection can take."""
    lines, length = list[str](), 0
    for revision, same in groupby(changes, attrgetter("revision")):
        lines.append(_line(revision, same))
        length += len(lines[-1])
        if length > PART:
            yield "".join(lines)
            lines, length = [], 0
    if lines:
        yield "".join(lines)


def _line(revision: int, changes: Iterable[Change]) -> str:
    """All changes of a revision."""
    told = [{"key": change.key, **_told(change)} for change in changes]
    return json.dumps({"revision": revision, "changes": told}, ensure_ascii=False) + "\n"


def _told(change: Change) -> dict[str, Any]:
    if change.value is not None:
        return value_in_json(change.value)
    return {"expired": True} if change.expired else {"deleted": True}
