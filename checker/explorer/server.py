"""Serves the explorer on loopback: the page's files and its JSON requests.

Only a browser on this machine may use the server. The Host header must name localhost, which a foreign page
cannot arrange, and requests must be JSON, which a foreign page may not send. The page loads nothing from
other hosts.

`/library.html` is the start page, and `/explore.html?spec=ID` explores a spec of the library. `/` explores the spec of the
command line, and without one is the start page.
"""

import socket
import threading
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from checker.engine.reference.watchdog import Watchdog
from checker.explorer.explorer import REQUESTS, Explorer
from checker.explorer.site_index import build_previews, start_page
from checker.explorer.site_scripts import PAGE
from checker.explorer.trace_conversion import load_featured
from checker.lang.errors import CallError, QuorateError
from checker.library.discovery import library, suggest_spec

MEDIA_TYPES = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}

HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}

DEFAULT_PORT = 80
"""The default port, which browsers omit from the Host header."""

REQUEST_TIMEOUT_S = 30.0
"""The time limit of a request. It interrupts a spec function that never returns."""

MAX_REQUEST_BYTES = 8_000_000
"""Maximum size of a request in bytes."""

GENERATED: Mapping[str, Callable[[], str]] = {
    "library.html": cache(lambda: start_page(load_featured(), [], has_exercises=False)),
    "previews.js": cache(lambda: build_previews(load_featured())),
}
"""The files of the start page, which are built when they are first requested."""


def application(explorer: Explorer | None, port: int) -> Starlette:
    """Build the explorer's ASGI application, which only accepts requests addressed to localhost."""
    lock = threading.Lock()

    explorers: dict[str | None, Explorer] = {} if explorer is None else {None: explorer}

    def answer(spec: str | None, name: str, body: Mapping[str, Any]) -> dict[str, Any]:
        with lock:
            if spec not in explorers:
                explorers[spec] = _open_library_spec(spec)
            if name == "hunt":  # only one search runs at a time
                for other in explorers.values():
                    other.end()
            handler: Callable[[Mapping[str, Any]], dict[str, Any]] = getattr(explorers[spec], name)
            return Watchdog(REQUEST_TIMEOUT_S).run(lambda: handler(body))

    def generate(request: Request) -> Response:
        path = PAGE / (request.url.path.removeprefix("/") or "library.html")
        with lock:
            return Response(GENERATED[path.name](), media_type=MEDIA_TYPES[path.suffix])

    async def ask(request: Request) -> Response:
        name = request.path_params["question"]
        if name not in REQUESTS:
            return PlainTextResponse("unknown request", 404)
        if request.headers.get("content-type", "").partition(";")[0] != "application/json":
            return PlainTextResponse("the content type must be application/json", 415)
        if int(request.headers.get("content-length") or MAX_REQUEST_BYTES + 1) > MAX_REQUEST_BYTES:
            return PlainTextResponse("the request is too large", 413)
        try:
            body = await request.json()
        except ValueError:
            return PlainTextResponse("the request is not valid JSON", 400)
        if not isinstance(body, dict):
            return PlainTextResponse("the request must be a JSON object", 400)
        try:
            return JSONResponse(await run_in_threadpool(answer, request.query_params.get("spec"), name, body))
        except QuorateError as error:
            problem = error.problem
            details = {
                "what": problem.what,
                "why": problem.why,
                "instead": problem.instead,
                "code": problem.code,
            }
            return JSONResponse({"error": details}, 422)

    async def file(request: Request) -> Response:
        name = request.path_params.get("name", "index.html")
        path = PAGE / name
        if path.parent != PAGE or path.suffix not in MEDIA_TYPES or not path.is_file():
            return PlainTextResponse("there is no such file", 404)
        return Response(path.read_bytes(), media_type=MEDIA_TYPES[path.suffix])

    return Starlette(
        routes=[
            Route("/", generate if explorer is None else file),
            Route("/explore.html", file),
            *(Route(f"/{name}", generate) for name in GENERATED),
            Route("/ask/{question}", ask, methods=["POST"]),
            Route("/{name}", file),
        ],
        middleware=[Middleware(LocalhostOnly, port=port)],
    )


def _open_library_spec(spec: str | None) -> Explorer:
    """Return an explorer for an id of the library. A URL is untrusted input, so it cannot name a file."""
    for entry in library()[0]:
        if entry.id == spec:
            return Explorer(entry.id, entry.cls)
    advice = f"{suggest_spec(spec or '', library()[0])} The start page lists them all."
    raise CallError("call/unknown-spec", f"The library has no spec `{spec}`.", instead=advice.strip())


class LocalhostOnly:
    """Middleware that rejects requests for other hosts and adds the security headers."""

    def __init__(self, app: ASGIApp, port: int) -> None:
        self._app = app
        end = "" if port == DEFAULT_PORT else f":{port}"  # browsers omit the default port
        self._names = {f"{name}{end}".encode() for name in ("localhost", "127.0.0.1")}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, or reject it."""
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
            refusal = PlainTextResponse("this explorer only serves localhost", 421)
            await refusal(scope, receive, sending)
            return
        await self._app(scope, receive, sending)


def open_listener(port: int) -> socket.socket:
    """Open a listening socket on loopback. Port 0 selects a free port."""
    return socket.create_server(("127.0.0.1", port))


def server(explorer: Explorer | None, listener: socket.socket) -> uvicorn.Server:
    """Build the server for a socket. `run(sockets=[...])` serves until it is stopped."""
    app = application(explorer, listener.getsockname()[1])
    # With the default loop, uvicorn before 0.36 installs uvloop's policy for the whole process.
    config = uvicorn.Config(
        app, loop="asyncio", log_level="warning", lifespan="off", timeout_graceful_shutdown=1
    )
    return uvicorn.Server(config)
