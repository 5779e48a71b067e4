"""The HTTP API of the store.

Send a request to any node. A follower redirects to the leader (307), or returns 503 if there is no leader.
Status 504 means that the outcome is unknown: retry in the same session, and the request takes effect only
once.

POST /v1/sessions opens a session. Its requests carry the header `Quorate-Session: session:serial`, with
serial numbers starting at 1. Wait for each response before sending the next request, because the store
remembers only a session's last response.

Status 410 means that the store has forgotten the outcome. A node that is stopping finishes the requests in
flight, and rejects new ones with 503.

Do not parse error messages. The header `Quorate-Error` distinguishes `unknown-path` (404), `catching-up`
(409: a new member cannot vote yet) and `limit-reached` (413: the stored data makes a valid request exceed a
limit). Otherwise it is `other` or absent.

A name is any non-empty UTF-8 text of up to 64,000 bytes once percent-encoded. Encode `/` too, and note that
many clients resolve `.` and `..` even as `%2E`. A body has up to 1 MiB, and a request up to 100 headers. A
transaction has up to 1000 conditions, writes and reads, and may read 4 MiB.

A listing has up to 1000 names in a page; send its `last` as the next `after`. To list and then watch, pass
the first page's `revision` as the watch's `after`. Listing locks or counters takes a log entry for each page.

JavaScript rounds numbers beyond 2^53, so a counter is also a string in `text`, and `amount` may be a string.
Revisions, tokens and sessions stay below 2^53.
"""

import re
from collections.abc import Awaitable, Callable
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang.introspection import own_annotations
from impl.http.application import ExactRoute, Resource, value_response
from impl.http.error_codes import ErrorCode
from impl.http.listing import parse_page_query, with_last_key
from impl.http.requests import (
    parse_bounded_int,
    parse_json_int,
    path_name,
    query_parameters,
    read_body,
    read_fields,
    read_json_object,
    reject_http_conditions,
)
from impl.services.store.changes import Changes
from impl.services.store.sorted_keys import SortedKeys
from impl.services.store.transactions import MAX_LEASE_MS, parse_transaction, transaction_response
from specs.store import operations as op
from specs.store.machine import MAX_COUNT

Execute = Callable[[op.Operation, int, int], Awaitable[op.Answer]]
"""Executes an operation, given a session ID and a serial number."""

ERRORS: dict[type[Any], tuple[int, str]] = {
    op.Missing: (404, "key not found"),
    op.Conflict: (412, "not done: the entry has changed"),
    op.Held: (409, "the lock is held by another owner"),
    op.TooLarge: (422, "not done: the counter would overflow"),
    op.Full: (
        413,
        "not done: the store is full; keys, values, locks and sessions are limited to this many bytes in total",
    ),
    op.TooMuch: (413, "not done: the values to read exceed the size limit of a response"),
    op.Expired: (
        410,
        "the session has expired, so the outcome of this request is unknown: open a new session",
    ),
    op.Passed: (410, "the session has had later requests, so the outcome of this one is unknown"),
    op.Mistaken: (422, "not done: the session already used this serial number for another request"),
}
"""The HTTP status and error message for each type of failure."""
SESSION = re.compile(r"([1-9][0-9]{0,17}):([1-9][0-9]{0,17})")
MAX_OWNER = 500
"""Maximum length of a lock owner's name in bytes."""


class Store:
    """The HTTP routes for keys, counters, locks, sessions and transactions."""

    def __init__(self, execute: Execute, changes: Changes | None = None) -> None:
        self._execute = execute
        self._keys = SortedKeys(changes)
        self.routes = [
            ExactRoute("/v1/kv", Resource(get=self.list)),
            ExactRoute(
                "/v1/kv/{name:path}",
                Resource(get=self.get, put=self.put, delete=self.delete, post=self.swap),
            ),
            ExactRoute("/v1/counters/{name:path}", Resource(get=self.count, post=self.add)),
            ExactRoute("/v1/locks/{name:path}", Resource(post=self.acquire, delete=self.release)),
            ExactRoute("/v1/sessions", Resource(post=self.open)),
            ExactRoute("/v1/transactions", Resource(post=self.transact)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: Get the value of a key
        responses:
          200: {description: the value, content: {application/octet-stream: {}}, headers: {Revision: {schema: {type: integer}}}}
          404: key not found
          307:
          422:
          503:
          504:
        """
        return await self._respond(request, op.Get(path_name(request)))

    async def list(self, request: Request) -> Response:
        """
        summary: List keys in sorted order, with their revisions
        parameters: [page]
        responses:
          200:
            description: "a page of keys, whether more follow, the last key (pass it as `after` for the next page), and the store's revision"
            fields: {keys: {type: object, additionalProperties: {type: integer}}, more: boolean, last: {type: [string, 'null']}, revision: integer}
          307:
          422:
          503:
          504:
        """
        prefix, after, limit = parse_page_query(request)
        everything = await self._execute(op.List(), *_parse_session(request))
        assert isinstance(everything, op.Everything)
        content = await self._keys.listed(everything, prefix, after, limit)
        return JSONResponse({**with_last_key(content), "revision": everything.revision})

    async def put(self, request: Request) -> Response:
        """
        summary: Set a key to the request body
        body: bytes
        parameters:
          - session
          - {name: If-Revision, in: header, schema: {type: integer, minimum: 0}, description: the expected revision; 0 if the key must not exist}
          - name: lease_ms
            in: query
            schema: {type: integer, minimum: 1, maximum: 2592000000}
            description: "expire the key after this many milliseconds unless it is written again"
        responses:
          200: {description: done, fields: {revision: integer}}
          412: {description: the revision does not match, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        key = path_name(request, "lease_ms")
        value = await read_body(request)
        revision = _parse_revision(request)
        if not (lease := query_parameters(request, "lease_ms")):
            return await self._respond(request, op.Put(key, value, revision))
        write = op.Write(key, value, parse_bounded_int(lease["lease_ms"], "lease_ms", 1, MAX_LEASE_MS))
        conditions = () if revision is None else (op.Condition(key, revision),)
        result = await self._execute(op.Transact(conditions, (write,)), *_parse_session(request))
        if isinstance(result, op.Unmet):
            _, current_revision = result.failed[0]
            result = op.Conflict(current_revision)
        return to_response(op.Written(result.revision) if isinstance(result, op.Committed) else result)

    async def delete(self, request: Request) -> Response:
        """
        summary: Delete a key
        parameters: [session, {name: If-Revision, in: header, schema: {type: integer, minimum: 0}}]
        responses:
          200: {description: done, fields: {revision: integer}}
          404: key not found
          412: {description: the revision does not match, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        return await self._respond(request, op.Delete(path_name(request), _parse_revision(request)))

    async def swap(self, request: Request) -> Response:
        """
        summary: Compare and swap; null means that the key is absent
        body: {old: {type: [string, 'null']}, new: {type: [string, 'null']}}
        parameters: [session]
        responses:
          200: {description: done, fields: {revision: integer}}
          412: {description: the current value does not match, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        old, new = await read_fields(request, old=object, new=object)
        return await self._respond(request, op.Swap(path_name(request), _parse_text(old), _parse_text(new)))

    async def count(self, request: Request) -> Response:
        """
        summary: Get the value of a counter
        responses:
          200: {description: the value; 0 for an unused counter, fields: {value: integer, text: number as text}}
          307:
          422:
          503:
          504:
        """
        return await self._respond(request, op.Add(path_name(request), 0))

    async def add(self, request: Request) -> Response:
        """
        summary: Add to a counter
        body: {amount: number or text}
        parameters: [session]
        responses:
          200: {description: done, fields: {value: integer, text: number as text}}
          307:
          503:
          504:
        """
        (amount,) = await read_fields(request, amount=object)
        amount = parse_json_int(amount, "amount")
        if abs(amount) > MAX_COUNT:
            raise HTTPException(422, f"`amount` must be between -{MAX_COUNT} and {MAX_COUNT}")
        return await self._respond(request, op.Add(path_name(request), amount))

    async def acquire(self, request: Request) -> Response:
        """
        summary: Acquire a lock or extend its lease
        body: {owner: {type: string, maxLength: 500}, lease_ms: {type: integer, minimum: 1, maximum: 2592000000}}
        parameters: [session]
        responses:
          200:
            description: acquired, with a fencing token; the lease runs from the time of the request
            fields: {token: integer, lease_ms: integer}
          409: {description: the lock is held by another owner, fields: {error: string, owner: string, left_ms: integer}}
          307:
          503:
          504:
        """
        owner, lease_ms = await read_fields(request, owner=str, lease_ms=int)
        if not 0 < lease_ms <= MAX_LEASE_MS:
            raise HTTPException(422, f"`lease_ms` must be between 1 and {MAX_LEASE_MS}, which is 30 days")
        if len(owner.encode()) > MAX_OWNER:
            raise HTTPException(422, f"`owner` is limited to {MAX_OWNER} bytes")
        return await self._respond(request, op.Acquire(path_name(request), owner, lease_ms))

    async def release(self, request: Request) -> Response:
        """
        summary: Release a lock
        parameters: [session, {name: token, in: query, required: true, schema: {type: integer, minimum: 1}}]
        responses:
          200: {description: whether this token still held the lock, fields: {released: boolean}}
          307:
          503:
          504:
        """
        token = parse_bounded_int(request.query_params.get("token", ""), "token", 1, MAX_COUNT)
        return await self._respond(request, op.Release(path_name(request, "token"), token))

    async def open(self, request: Request) -> Response:
        """
        summary: Open a session
        responses:
          200: {description: the session ID, fields: {session: integer}}
          307:
          413:
          503:
          504:
        """
        return await self._respond(request, op.Open())

    async def transact(self, request: Request) -> Response:
        """
        summary: Atomically write and delete several keys if all conditions hold, and read keys as they were before
        body:
          if:
            type: array
            description: "conditions; each compares the value, revision or existence of a key"
            items:
              type: object
              required: [key]
              properties:
                {key: &text {type: string}, value: *text, base64: *text, revision: {type: integer}, exists: {type: boolean}}
          fence:
            type: array
            description: "locks that must be held, unexpired, with these tokens"
            items: {type: object, required: [lock, token], properties: {lock: *text, token: {type: integer, minimum: 1}}}
          put:
            type: array
            description: "writes; a value is a string or Base64 bytes, `lease_ms` makes the key expire, and `keep_lease` leaves its expiry as it is"
            items:
              type: object
              required: [key]
              properties: {key: *text, value: *text, base64: *text, lease_ms: {type: integer}, keep_lease: {type: boolean}}
          delete: {type: array, items: {type: string}}
          get: {type: array, items: {type: string}}
        optional: true
        parameters: [session]
        responses:
          200:
            description: "committed; each key that was read has a `value` or `base64` and a `revision`, or is null"
            fields: {revision: integer, entries: object}
          412:
            description: "nothing was written: `failed` lists each failed condition with the current revision of its key. If a fence failed, `stale` lists each such `lock` with its current `token`, 0 if it is free"
            fields: {error: string, failed: array, entries: object}
          307:
          503:
          504:
        """
        query_parameters(request)
        operation = parse_transaction(await read_json_object(request))
        result = await self._execute(operation, *_parse_session(request))
        if isinstance(result, op.Committed | op.Unmet):
            return transaction_response(operation, result)
        return to_response(result)

    async def _respond(self, request: Request, operation: op.Operation) -> Response:
        return to_response(await self._execute(operation, *_parse_session(request)))


def to_response(result: op.Answer) -> Response:
    """Convert a result of the state machine to an HTTP response."""
    if isinstance(result, op.Entry):
        return value_response(result.value, {"Revision": str(result.revision)})
    content = {name: getattr(result, name) for name in own_annotations(type(result))}
    if isinstance(result, op.Count):
        content["text"] = str(result.value)  # some languages round numbers beyond 2^53
    if type(result) not in ERRORS:
        return JSONResponse(content)
    status, error = ERRORS[type(result)]
    code = ErrorCode.LIMIT_REACHED if status == 413 else ErrorCode.OTHER
    return JSONResponse({"error": error, **content}, status, code.headers)


def _parse_session(request: Request) -> tuple[int, int]:
    """Parse the session ID and serial number of a request. Both are 0 without a session."""
    text = request.headers.get("Quorate-Session")
    if text is None:
        return 0, 0
    match = SESSION.fullmatch(text)
    if match is None:
        raise HTTPException(422, "Quorate-Session must be session:serial, such as 17:3, and both start at 1")
    return int(match[1]), int(match[2])


def _parse_revision(request: Request) -> int | None:
    reject_http_conditions(request, "If-Revision takes the revision that the entry must have")
    text = request.headers.get("If-Revision")
    return None if text is None else parse_bounded_int(text, "If-Revision", 0, MAX_COUNT)


def _parse_text(text: Any) -> bytes | None:
    if not isinstance(text, str | None):
        raise HTTPException(422, "`old` and `new` must be strings or null")
    return None if text is None else text.encode()
