"""The whole state of a store over HTTP, as one linearizable read: the answer is a file for `quorate cluster init --from`.

The state is immutable, so it stays as it was at one moment, however long its reader takes.  The rule it keeps: clients that
write meanwhile do not have to wait.  So the lines are made a few at a time.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Mapping

from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from impl.calls import Pending
from impl.http.application import Exactly
from impl.http.requests import given
from impl.services.store import operations as op
from impl.services.store.export_lines import head_of, lines
from impl.services.store.machine import State
from impl.services.store.server import StoreNode

PATH = "/v1/export"
LINES = "application/jsonl"


class ExportRoute:
    """The route of one node."""

    def __init__(self, store: StoreNode, about: Mapping[str, str]) -> None:
        """`about` are texts for the first line."""
        self._store = store
        self._about = about
        self.routes = [Exactly(PATH, self.get)]

    async def get(self, request: Request) -> Response:
        """
        summary: The whole state of the store at one moment, as lines of JSON for `quorate cluster init --from`
        responses:
          200: {description: it is complete if the last line has the SHA-256 of all others, content: {application/jsonl: {}}}
          307:
          422:
          503:
          504:
        """
        given(request)
        return StreamingResponse(gently(await self._state(), self._about), media_type=LINES)

    async def _state(self) -> State:
        """The state, with all writes that were answered before.

        Raises:
            Refused: if this node does not lead.
        """
        if (
            self._store.service.released
        ):  # such nodes do not confirm reads, so there has to be an entry in the log
            await self._store.ask(op.Get(""), 0, 0)
            applied: State = self._store.service.applied.state
            return applied
        pending = Pending(self._store.leader)
        self._store.read(pending)
        state: State = await pending.future
        return state


async def gently(state: State, about: Mapping[str, str]) -> AsyncIterator[bytes]:
    """The lines of an export.  After each piece, other work has as much time as the piece took."""
    made = lines(state, head_of(state, about))
    while True:
        began = time.perf_counter()
        piece = next(made, b"")
        took = time.perf_counter() - began
        if not piece:
            return
        yield piece
        await asyncio.sleep(took)
