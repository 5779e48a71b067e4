"""How a node stops serving: it finishes the requests that it has begun, and refuses others with an answer.

The rule it keeps: a client never has to guess whether a request was done because the node was told to stop.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress
from email.utils import formatdate

from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

HEARS_S = 1.0
"""Seconds in which the body of a refused request is still read: a client that sends does not read the answer."""
ANSWERED = "answered"
"""In the state of a request: a function to call once it is answered."""
ERRORS = 400
"""The first status that means that a request was not done."""

Headers = tuple[tuple[bytes, bytes], ...]


def usual_headers() -> Headers:
    """The headers of every answer.  No cache may store it, since the data can change."""
    return (b"date", formatdate(usegmt=True).encode()), (b"cache-control", b"no-store")


def usual_lines() -> bytes:
    """The same headers as lines."""
    return b"".join(b"%b: %b\r\n" % header for header in usual_headers())


class Draining:
    """An application that can stop accepting requests.  Each connection then ends with its next answer."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app
        self.leaving = False
        self.refusals: Counter[int] = Counter()  # answers by status, of those that are errors

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request, and tell the server when that is done."""

        async def complete(message: Message) -> None:
            if message["type"] == "http.response.start":
                self.counts(message["status"])
                ends = [(b"connection", b"close")] if self.leaving else []
                message = {**message, "headers": [*usual_headers(), *message["headers"], *ends]}
            await send(message)

        try:
            await (self._refuse if self.leaving else self._app)(scope, receive, complete)
        finally:
            scope["state"][ANSWERED]()

    def counts(self, status: int) -> None:
        """An answer has this status."""
        if status >= ERRORS:
            self.refusals[status] += 1

    async def _refuse(self, scope: Scope, receive: Receive, send: Send) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(HEARS_S):
                while (await receive()).get("more_body"):
                    pass
        error = {"error": "not done: this node stops, send the request to another node"}
        await JSONResponse(error, 503, {"Retry-After": "1"})(scope, receive, send)
