"""The common parts of the HTTP interfaces of all services: the token, the status, metrics and error answers.

`impl.http.requests` reads requests.  A route describes itself for OpenAPI in its docstring (`impl.http.openapi`), and the
whole document is at /openapi.json.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import cache
from secrets import compare_digest
from typing import Any

from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from impl.calls import Refused
from impl.host import Host
from impl.http.health import LEADS, LIVE, READY, Health
from impl.http.openapi import document
from impl.monitoring.metrics import STARTS, Vitals, exposition

Handler = Callable[[Request], Awaitable[Response]]
OPENAPI = "/openapi.json"
PUBLIC = frozenset({OPENAPI, LIVE, READY, LEADS})
"""The paths that need no token."""
WELCOME = "welcome"
"""In the state of a request: a function to call when the client has shown the token."""
BYTES = "application/octet-stream"


def application(
    title: str,
    doc: str,
    routes: Sequence[Route],
    host: Host,
    status: Callable[[], Mapping[str, Any]],
    token: str,
    vitals: Callable[[], Vitals] | None = None,
) -> Any:
    """The ASGI application of a node: the routes of its service, health, the status, metrics and the OpenAPI document."""
    health = Health(host, vitals)

    async def get_status(request: Request) -> Response:
        """
        summary: What the node does
        responses: {200: {description: 'its role and how far it is', fields: {role: string}}}
        """
        if health.known().trouble == STARTS:
            return JSONResponse({"role": "starts"})
        return JSONResponse({**status(), **host.figures.brief()})

    async def get_metrics(request: Request) -> Response:
        """
        summary: Latencies, traffic and the numbers of the status, for Prometheus
        responses: {200: {description: in its text format, content: {text/plain: {schema: {type: string}}}}}
        """
        known = health.known()
        shown = {} if known.trouble == STARTS else status()
        return PlainTextResponse(exposition(shown, host.figures, known))

    async def get_schema(request: Request) -> Response:
        """The OpenAPI document, which is made once."""
        return JSONResponse(described())

    described = cache(lambda: document(title, doc, app.routes))
    common = [
        Exactly(LIVE, health.live),
        Exactly(READY, health.ready),
        Exactly(LEADS, health.leads),
        Exactly("/v1/status", get_status),
        Exactly("/metrics", get_metrics),
        Exactly(OPENAPI, get_schema, include_in_schema=False),
    ]
    app = Starlette(
        routes=[*routes, *common],
        middleware=[Middleware(Guard, token=token)],
        exception_handlers={Refused: refused, HTTPException: mistaken},
    )
    app.state.vitals = health.known
    return app


class Exactly(Route):
    """A route that matches the whole path.

    In Starlette's own patterns a name cannot contain a line feed, and a line feed at the end of a path is ignored.  So two names
    would be one.
    """

    def __init__(self, path: str, endpoint: Callable[..., Any], *, include_in_schema: bool = True) -> None:
        super().__init__(path, endpoint, include_in_schema=include_in_schema)
        self.path_regex = re.compile(self.path_regex.pattern.removesuffix("$") + r"\Z", re.DOTALL)


class Resource:
    """The handlers of a path, one for each method.

    OpenAPI finds them by their names.  They are called without Starlette's wrapper for functions, which costs more time than
    most handlers.
    """

    def __init__(self, **handlers: Handler) -> None:
        self.__dict__.update(handlers)
        self._handlers = {name.upper(): handler for name, handler in handlers.items()}
        if "get" in handlers:
            self._handlers["HEAD"] = handlers["get"]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request, or list the methods that exist."""
        handler = self._handlers.get(scope["method"])
        if handler is None:
            known = ", ".join(self._handlers)
            raise HTTPException(
                405, f"{scope['method']} means nothing here; there are {known}", {"Allow": known}
            )
        answer = await handler(Request(scope, receive))
        await answer(scope, receive, send)


class Guard:
    """Refuses requests without the clients' token, except for what anybody may know."""

    def __init__(self, app: ASGIApp, token: str) -> None:
        self._app = app
        self._expected = token.encode()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on, or refuse it."""
        if scope["type"] == "http" and scope["path"] not in PUBLIC:
            given = next((value for name, value in scope["headers"] if name == b"authorization"), b"")
            scheme, _, token = given.partition(b" ")
            if not compare_digest(token.strip(), self._expected) or scheme.lower() != b"bearer":
                answer = JSONResponse(
                    {"error": "give the clients' token of the cluster as a bearer token"},
                    401,
                    {"WWW-Authenticate": "Bearer"},
                )
                await answer(scope, receive, send)
                return
            if WELCOME in scope.get("state", ()):
                scope["state"][WELCOME]()
        await self._app(scope, receive, send)


def stored(value: bytes, headers: Mapping[str, str] | None = None) -> Response:
    """The answer with a value that a client has stored."""
    return Response(value, headers=headers, media_type=BYTES)


async def mistaken(request: Request, error: Exception) -> Response:
    """The answer to a wrong request, as JSON."""
    assert isinstance(error, HTTPException)
    detail = error.detail
    if detail == "Not Found":  # Starlette's message for an unknown path
        detail = f"there is nothing at this path; {OPENAPI} has all that there are"
    return JSONResponse({"error": detail}, error.status_code, error.headers)


async def refused(request: Request, error: Exception) -> Response:
    """Answer a refused request: the outcome is unknown (504), try again (503), or another node leads (307)."""
    assert isinstance(error, Refused)
    if error.done is None:
        return JSONResponse({"error": "it is not known yet whether the operation was done"}, 504)
    if error.instead is None:
        return JSONResponse(
            {"error": "not done: send the request again, to another node if this lasts"},
            503,
            {"Retry-After": "1"},
        )
    query = request.scope["query_string"]
    target = request.scope["raw_path"] + b"?" * bool(query) + query
    return Response(status_code=307, headers={"Location": error.instead + target.decode()})
