"""Serves the explorer on loopback: the files of the page, and answers to its questions.

Only the browser of this machine is meant.  So a request has to name this very host, which a page from elsewhere cannot make a
browser do, and questions are JSON, which such a page may not send.  Nothing is loaded from any other place.
"""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from checker.browser.explorer import QUESTIONS, Explorer
from checker.explore.reference.watchdog import Watchdog
from checker.lang.errors import QuorateError

PAGE = Path(__file__).with_name("page")

KINDS = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}

HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}

HTTP = 80
"""The port of an address that names none."""

ANSWER_S = 30.0
"""So long an answer may take; a function of a spec that never returns is ended then."""

LARGEST = 8_000_000
"""Bytes of a question."""


def application(explorer: Explorer, port: int) -> Starlette:
    """The explorer as an ASGI application that answers to the names of this host alone."""
    questions: Mapping[str, Callable[[Mapping[str, Any]], dict[str, Any]]] = {
        name: getattr(explorer, name) for name in QUESTIONS
    }
    one_at_a_time = threading.Lock()

    def answer(name: str, asked: Mapping[str, Any]) -> dict[str, Any]:
        with one_at_a_time:
            return Watchdog(ANSWER_S).run(lambda: questions[name](asked))

    async def ask(request: Request) -> Response:
        name = request.path_params["question"]
        if name not in questions:
            return PlainTextResponse("there is no such question", 404)
        if request.headers.get("content-type", "").partition(";")[0] != "application/json":
            return PlainTextResponse("a question is JSON", 415)
        if int(request.headers.get("content-length") or LARGEST + 1) > LARGEST:
            return PlainTextResponse("the question is too long", 413)
        try:
            asked = await request.json()
        except ValueError:
            return PlainTextResponse("the question is no JSON", 400)
        if not isinstance(asked, dict):
            return PlainTextResponse("a question is a JSON object", 400)
        try:
            return JSONResponse(await run_in_threadpool(answer, name, asked))
        except QuorateError as error:
            problem = error.problem
            told = {
                "what": problem.what,
                "why": problem.why,
                "instead": problem.instead,
                "code": problem.code,
            }
            return JSONResponse({"error": told}, 422)

    async def file(request: Request) -> Response:
        name = request.path_params.get("name", "index.html")
        path = PAGE / name
        if path.parent != PAGE or path.suffix not in KINDS or not path.is_file():
            return PlainTextResponse("there is no such file", 404)
        return Response(path.read_bytes(), media_type=KINDS[path.suffix])

    return Starlette(
        routes=[
            Route("/", file),
            Route("/ask/{question}", ask, methods=["POST"]),
            Route("/{name}", file),
        ],
        middleware=[Middleware(OwnName, port=port)],
    )


class OwnName:
    """Refuses requests that are for another host, and adds the headers that keep the page to itself."""

    def __init__(self, app: ASGIApp, port: int) -> None:
        self._app = app
        end = "" if port == HTTP else f":{port}"  # browsers leave out the usual port
        self._names = {f"{name}{end}".encode() for name in ("localhost", "127.0.0.1")}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on, or refuse it."""
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return

        async def sending(message: Any) -> None:
            if message["type"] == "http.response.start":
                own = [(name.lower().encode(), value.encode()) for name, value in HEADERS.items()]
                message = {**message, "headers": [*message.get("headers", []), *own]}
            await send(message)

        hosts = [value for name, value in scope["headers"] if name == b"host"]
        if len(hosts) != 1 or hosts[0].lower() not in self._names:
            refusal = PlainTextResponse("this explorer answers to localhost alone", 421)
            await refusal(scope, receive, sending)
            return
        await self._app(scope, receive, sending)


def listening(port: int) -> socket.socket:
    """A socket on loopback; port 0 is any that is free."""
    return socket.create_server(("127.0.0.1", port))


def server(explorer: Explorer, listener: socket.socket) -> uvicorn.Server:
    """The server for a socket; `run(sockets=[...])` serves until it is told to stop."""
    app = application(explorer, listener.getsockname()[1])
    # With the default loop, uvicorn before 0.36 installs uvloop's policy for the whole process.
    config = uvicorn.Config(
        app, loop="asyncio", log_level="warning", lifespan="off", timeout_graceful_shutdown=1
    )
    return uvicorn.Server(config)
