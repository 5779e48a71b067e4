"""The export endpoint: streams the full state as one linearizable read, for `quorate cluster init --from`.

The state is immutable, so the export is a consistent snapshot however slowly it is read. Lines are encoded in
small chunks so that concurrent writes are not blocked.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Mapping

from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from impl.calls import Pending
from impl.http.application import ExactRoute
from impl.http.requests import query_parameters
from impl.services.store.export_lines import build_header, lines
from impl.services.store.server import StoreNode
from specs.store.machine import State

PATH = "/v1/export"
MEDIA_TYPE = "application/jsonl"


class ExportRoute:
    """The HTTP route for exports."""

    def __init__(self, store: StoreNode, about: Mapping[str, str]) -> None:
        """`about` is metadata for the export's header."""
        self._store = store
        self._about = about
        self.routes = [ExactRoute(PATH, self.get)]

    async def get(self, request: Request) -> Response:
        """
        summary: Export a consistent snapshot of the store as JSON Lines, for `quorate cluster init --from`
        responses:
          200: {description: the export; it is complete if the last line holds the SHA-256 of all other lines, content: {application/jsonl: {}}}
          307:
          422:
          503:
          504:
        """
        query_parameters(request)
        return StreamingResponse(stream_export(await self._read_state(), self._about), media_type=MEDIA_TYPE)

    async def _read_state(self) -> State:
        """Return a state that includes every write acknowledged so far.

        Raises:
            Refused: if this node is not the leader.
        """
        pending = Pending(self._store.leader)
        self._store.read(pending)
        state: State = await pending.future
        return state


async def stream_export(state: State, about: Mapping[str, str]) -> AsyncIterator[bytes]:
    """Yield the chunks of an export, pausing after each for as long as it took to encode."""
    chunks = lines(state, build_header(state, about))
    while True:
        started = time.perf_counter()
        chunk = next(chunks, b"")
        elapsed = time.perf_counter() - started
        if not chunk:
            return
        yield chunk
        await asyncio.sleep(elapsed)
