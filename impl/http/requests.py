"""Reads requests over HTTP: names in paths, parameters, numbers, bodies.

The rule it keeps: no part of a request is ignored.  A name is used as the client wrote it, to the last character, and
a condition that the service does not know is refused.
"""

from __future__ import annotations

import asyncio
import json
import re
from typing import Any
from urllib.parse import parse_qsl, unquote_to_bytes

from starlette.exceptions import HTTPException
from starlette.requests import Request

from impl.http.names import MAX_IN_URL, TOO_LONG

MAX_BODY = 1 << 20
"""Bytes."""
BODY_S = 30
"""Seconds within which the body of a request has to arrive."""
JSON = "application/json"
REPLACED = "\N{REPLACEMENT CHARACTER}"
CONDITIONS = ("If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since")
"""Conditions of HTTP, which this server does not support and therefore refuses."""


def named(request: Request, *parameters: str) -> str:
    """The name in the path of a request.  The query may have only these parameters.

    Raises:
        HTTPException: (422) if it is empty or no text, or if the query has other parameters; (414) if it is too long.
    """
    name: str = request.path_params["name"]
    given(request, *parameters)
    if not name:
        raise HTTPException(422, "a name has at least one character")
    if len(request.scope["raw_path"]) > MAX_IN_URL:
        raise HTTPException(414, TOO_LONG)
    if (
        REPLACED in name
    ):  # uvicorn has replaced bytes that are not UTF-8, so different names would become equal
        try:
            unquote_to_bytes(request.scope["raw_path"]).decode()
        except UnicodeDecodeError as error:
            raise HTTPException(422, "names are texts in UTF-8") from error
    return name


def given(request: Request, *parameters: str) -> dict[str, str]:
    """The parameters in the query of a request.  Each may occur once.

    Raises:
        HTTPException: (422) if there are other parameters, or a value is no text.
    """
    query: bytes = request.scope["query_string"]
    if not query:
        return {}
    try:
        pairs = parse_qsl(query.decode(), keep_blank_values=True, errors="strict")
    except ValueError as error:
        raise HTTPException(422, "parameters are texts in UTF-8") from error
    for name, _ in pairs:
        if name not in parameters:
            known = (
                f"there are {', '.join(f'`{each}`' for each in parameters)}"
                if parameters
                else "there is none"
            )
            raise HTTPException(
                422,
                f"there is no parameter `{name}` here: {known}.  Write a `?` that is part of a name as %3F",
            )
    if len(dict(pairs)) < len(pairs):
        raise HTTPException(422, "a parameter is there twice")
    return dict(pairs)


def unconditional(request: Request) -> None:
    """Check that a write has no condition, in a service without revisions.

    Raises:
        HTTPException: (422) if it does.
    """
    if "If-Revision" in request.headers:
        raise HTTPException(422, "not done: entries of this service have no revisions")
    without_other_conditions(request, "this service has no conditions")


def without_other_conditions(request: Request, instead: str) -> None:
    """Check that a write has none of HTTP's own conditions.

    Raises:
        HTTPException: (422) if it has one; `instead` says what to use.
    """
    for name in CONDITIONS:
        if name in request.headers:
            raise HTTPException(422, f"not done: nothing here depends on the header {name}; {instead}")


def whole(text: str, name: str, least: int, most: int) -> int:
    """Parse a whole number.

    Raises:
        HTTPException: (422) if it is no number, or outside the limits.
    """
    if not re.fullmatch("[0-9]{1,19}", text) or not least <= int(text) <= most:
        raise HTTPException(422, f"`{name}` has to be a whole number between {least} and {most}")
    return int(text)


def integer(value: Any, name: str) -> int:
    """A whole number in JSON, which may also be a text, since some languages round numbers beyond 2^53.

    Raises:
        HTTPException: (422) if it is none.
    """
    if type(value) is int:
        return value
    if not isinstance(value, str) or not re.fullmatch("-?[0-9]{1,19}", value):
        raise HTTPException(422, f"`{name}` has to be a whole number, or a text with one")
    return int(value)


async def content(request: Request, most: int = MAX_BODY) -> bytes:
    """The body of a request, with at most `most` bytes.

    Raises:
        HTTPException: (411) if its length is missing, (413) if it is too long, (415) if it is compressed,
            (408) if it does not arrive in time.
    """
    if "Content-Length" not in request.headers:
        raise HTTPException(411, "say the length of the body beforehand, in the header Content-Length")
    if int(request.headers["Content-Length"]) > most:
        raise HTTPException(413, f"a body has at most {most} bytes")
    if request.headers.get("Content-Encoding", "identity") != "identity":
        raise HTTPException(415, "send the body as it is, without a Content-Encoding")
    try:
        async with asyncio.timeout(BODY_S):
            return await request.body()
    except TimeoutError as error:
        raise HTTPException(408, f"the body has not come within {BODY_S} s") from error


async def json_object(request: Request) -> dict[str, Any]:
    """The body of a request, if it is a JSON object.

    Raises:
        HTTPException: (415) if the content type is not JSON, (422) if the body is no object.
    """
    body = await _json(request)
    if not isinstance(body, dict):
        raise HTTPException(422, "the body has to be an object")
    return body


async def _json(request: Request) -> Any:
    """The body of a request as JSON."""
    said = request.headers.get("Content-Type", JSON).partition(";")[0].strip().lower()
    if said != JSON:
        raise HTTPException(415, f"the body has to be JSON, with the header Content-Type: {JSON}")
    try:
        body = json.loads(await content(request))
        json.dumps(body, ensure_ascii=False).encode()  # JSON allows half a surrogate pair, which is no text
    except (ValueError, RecursionError) as error:
        raise HTTPException(422, f"the body is not JSON: {error}") from error
    return body


async def fields(request: Request, **kinds: type) -> tuple[Any, ...]:
    """The fields of a JSON object, each of the given type; `object` allows any type, also null.

    Raises:
        HTTPException: (415) if the content type is not JSON, (422) if the body is not such an object.
    """
    body = await _json(request)
    if not isinstance(body, dict) or {*body} != {*kinds}:
        raise HTTPException(422, f"the body has to be an object with {', '.join(kinds)}, and nothing else")
    for name, kind in kinds.items():
        if kind is not object and type(body[name]) is not kind:
            raise HTTPException(422, f"`{name}` has to be of type {kind.__name__}")
    return tuple(body[name] for name in kinds)
