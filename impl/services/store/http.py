"""The store over HTTP, for clients in any language.

Send a request to any node.  A node that does not lead redirects the client to the leader (307), or answers that there
is no leader (503).  The answer 504 means that nobody knows whether the operation was done: send the request again in
the same session, and it has its effect once.

POST /v1/sessions opens a session.  Its requests have the header `Quorate-Session: session:serial`, and are numbered
from 1.  A session has one request at a time: wait for the answer before the next request, since the store remembers
only the last one.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang.introspection import own_annotations
from impl.http.application import Exactly, Resource, stored
from impl.http.listing import chosen, page
from impl.http.requests import (
    content,
    fields,
    given,
    integer,
    json_object,
    named,
    whole,
    without_other_conditions,
)
from impl.services.store import operations as op
from impl.services.store.changes import Changes
from impl.services.store.machine import MAX_COUNT
from impl.services.store.sorted_keys import SortedKeys
from impl.services.store.sorted_keys import listed as listed  # released versions have it here
from impl.services.store.transactions import MAX_LEASE_MS, transacted, transaction

Ask = Callable[[op.Operation, int, int], Awaitable[op.Answer]]
"""Executes an operation in a session, with a serial number."""

REFUSALS: dict[type[Any], tuple[int, str]] = {
    op.Missing: (404, "there is none"),
    op.Conflict: (412, "not done: the entry has changed"),
    op.Held: (409, "another owner has the lock"),
    op.TooLarge: (422, "not done: the counter would go beyond what it can hold"),
    op.Full: (
        413,
        "not done: the store is full; all keys, values, locks and sessions together have at most this many bytes",
    ),
    op.TooMuch: (413, "not done: the values that it reads have more bytes together than an answer may have"),
    op.Expired: (
        410,
        "the session has ended, and it is not known whether this was done: open another session",
    ),
    op.Passed: (410, "the session has had later requests, and it is not known whether this was done before"),
    op.Mistaken: (422, "not done: the session has had another request with this number"),
}
"""The status and the message of each refusal."""
SESSION = re.compile(r"([1-9][0-9]{0,17}):([1-9][0-9]{0,17})")
MAX_OWNER = 500
"""Bytes of the name of a lock's owner."""


class Store:
    """The routes of the store."""

    def __init__(self, ask: Ask, changes: Changes | None = None) -> None:
        self._ask = ask
        self._keys = SortedKeys(changes)
        self.routes = [
            Exactly("/v1/kv", Resource(get=self.list)),
            Exactly(
                "/v1/kv/{name:path}",
                Resource(get=self.get, put=self.put, delete=self.delete, post=self.swap),
            ),
            Exactly("/v1/counters/{name:path}", Resource(get=self.count, post=self.add)),
            Exactly("/v1/locks/{name:path}", Resource(post=self.acquire, delete=self.release)),
            Exactly("/v1/sessions", Resource(post=self.open)),
            Exactly("/v1/transactions", Resource(post=self.transact)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: The value under a key
        responses:
          200: {description: the value, content: {application/octet-stream: {}}, headers: {Revision: {schema: {type: integer}}}}
          404: there is none
          307:
          422:
          503:
          504:
        """
        return await self._answer(request, op.Get(named(request)))

    async def list(self, request: Request) -> Response:
        """
        summary: Keys in their order, with their revisions
        parameters: [page]
        responses:
          200:
            description: "some keys, whether there are more, the last of these keys, which is `after` in the next request, and the revision of the store"
            fields: {keys: {type: object, additionalProperties: {type: integer}}, more: boolean, last: {type: [string, 'null']}, revision: integer}
          307:
          422:
          503:
          504:
        """
        prefix, after, limit = chosen(request)
        everything = await self._ask(op.List(), *_session(request))
        assert isinstance(everything, op.Everything)
        content = await self._keys.listed(everything, prefix, after, limit)
        return JSONResponse({**page(content), "revision": everything.revision})

    async def put(self, request: Request) -> Response:
        """
        summary: Store the body under a key
        body: bytes
        parameters:
          - session
          - {name: If-Revision, in: header, schema: {type: integer, minimum: 0}, description: 0 if there must be none}
          - name: lease_ms
            in: query
            schema: {type: integer, minimum: 1, maximum: 2592000000}
            description: "after so many milliseconds the entry expires, unless it is written again; nodes of earlier versions ignore this"
        responses:
          200: {description: done, fields: {revision: integer}}
          412: {description: the entry has another revision, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        key, value, revision = named(request, "lease_ms"), await content(request), _revision(request)
        if not (lease := given(request, "lease_ms")):
            return await self._answer(request, op.Put(key, value, revision))
        write = op.Write(key, value, whole(lease["lease_ms"], "lease_ms", 1, MAX_LEASE_MS))
        conditions = () if revision is None else (op.Condition(key, revision),)
        found = await self._ask(op.Transact(conditions, (write,)), *_session(request))
        if isinstance(found, op.Unmet):
            found = op.Conflict(found.failed[0][1])
        return answered(op.Written(found.revision) if isinstance(found, op.Committed) else found)

    async def delete(self, request: Request) -> Response:
        """
        summary: Delete an entry
        parameters: [session, {name: If-Revision, in: header, schema: {type: integer, minimum: 0}}]
        responses:
          200: {description: done, fields: {revision: integer}}
          404: there is none
          412: {description: it has another revision, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        return await self._answer(request, op.Delete(named(request), _revision(request)))

    async def swap(self, request: Request) -> Response:
        """
        summary: Compare and swap; null stands for no entry
        body: {old: {type: [string, 'null']}, new: {type: [string, 'null']}}
        parameters: [session]
        responses:
          200: {description: done, fields: {revision: integer}}
          412: {description: the value is another one, fields: {error: string, revision: integer}}
          307:
          503:
          504:
        """
        old, new = await fields(request, old=object, new=object)
        return await self._answer(request, op.Swap(named(request), _bytes(old), _bytes(new)))

    async def count(self, request: Request) -> Response:
        """
        summary: The value of a counter
        responses:
          200: {description: 0 if nobody has added to it, fields: {value: integer, text: number as text}}
          307:
          422:
          503:
          504:
        """
        return await self._answer(request, op.Add(named(request), 0))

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
        (amount,) = await fields(request, amount=object)
        amount = integer(amount, "amount")
        if abs(amount) > MAX_COUNT:
            raise HTTPException(422, f"`amount` has to lie between -{MAX_COUNT} and {MAX_COUNT}")
        return await self._answer(request, op.Add(named(request), amount))

    async def acquire(self, request: Request) -> Response:
        """
        summary: Ask for a lock, or for more time with it
        body: {owner: {type: string, maxLength: 500}, lease_ms: {type: integer, minimum: 1, maximum: 2592000000}}
        parameters: [session]
        responses:
          200:
            description: it is the owner's, with a fencing token; the lease counts from when it was asked for
            fields: {token: integer, lease_ms: integer}
          409: {description: another owner has the lock, fields: {error: string, owner: string, left_ms: integer}}
          307:
          503:
          504:
        """
        owner, lease_ms = await fields(request, owner=str, lease_ms=int)
        if not 0 < lease_ms <= MAX_LEASE_MS:
            raise HTTPException(422, f"`lease_ms` has to lie between 1 and {MAX_LEASE_MS}, which is 30 days")
        if len(owner.encode()) > MAX_OWNER:
            raise HTTPException(422, f"`owner` has at most {MAX_OWNER} bytes")
        return await self._answer(request, op.Acquire(named(request), owner, lease_ms))

    async def release(self, request: Request) -> Response:
        """
        summary: Give a lock back
        parameters: [session, {name: token, in: query, required: true, schema: {type: integer, minimum: 1}}]
        responses:
          200: {description: whether it was still held by this token, fields: {released: boolean}}
          307:
          503:
          504:
        """
        token = whole(request.query_params.get("token", ""), "token", 1, MAX_COUNT)
        return await self._answer(request, op.Release(named(request, "token"), token))

    async def open(self, request: Request) -> Response:
        """
        summary: Open a session
        responses:
          200: {description: its number, fields: {session: integer}}
          307:
          413:
          503:
          504:
        """
        return await self._answer(request, op.Open())

    async def transact(self, request: Request) -> Response:
        """
        summary: If all conditions hold, write and delete several entries at one moment, and read others as they were before
        body:
          if:
            type: array
            description: "each names a key, and its value, its revision, or whether it exists"
            items:
              type: object
              required: [key]
              properties:
                {key: &text {type: string}, value: *text, base64: *text, revision: {type: integer}, exists: {type: boolean}}
          put:
            type: array
            description: "values are texts, or any bytes in Base64; with `lease_ms` an entry expires"
            items:
              type: object
              required: [key]
              properties: {key: *text, value: *text, base64: *text, lease_ms: {type: integer}}
          delete: {type: array, items: {type: string}}
          get: {type: array, items: {type: string}}
        optional: true
        parameters: [session]
        responses:
          200:
            description: "done; the entries that were read have a value or `base64`, and a revision, or are null"
            fields: {revision: integer, entries: object}
          412:
            description: "nothing was done: `failed` has each condition that does not hold, with the present revision of its key"
            fields: {error: string, failed: array, entries: object}
          307:
          503:
          504:
        """
        given(request)
        asked = transaction(await json_object(request))
        found = await self._ask(asked, *_session(request))
        return transacted(asked, found) if isinstance(found, op.Committed | op.Unmet) else answered(found)

    async def _answer(self, request: Request, operation: op.Operation) -> Response:
        return answered(await self._ask(operation, *_session(request)))


def answered(found: op.Answer) -> Response:
    """The response with an answer of the store."""
    if isinstance(found, op.Entry):
        return stored(found.value, {"Revision": str(found.revision)})
    content = {name: getattr(found, name) for name in own_annotations(type(found))}
    if isinstance(found, op.Count):
        content["text"] = str(found.value)  # some languages round numbers beyond 2^53
    if type(found) not in REFUSALS:
        return JSONResponse(content)
    status, error = REFUSALS[type(found)]
    return JSONResponse({"error": error, **content}, status)


def _session(request: Request) -> tuple[int, int]:
    """The numbers of the session and of the request in it; zeros without a session."""
    text = request.headers.get("Quorate-Session")
    if text is None:
        return 0, 0
    found = SESSION.fullmatch(text)
    if found is None:
        raise HTTPException(422, "Quorate-Session is session:serial, as in 17:3, and both count from 1")
    return int(found[1]), int(found[2])


def _revision(request: Request) -> int | None:
    without_other_conditions(request, "If-Revision takes the revision that the entry must have")
    text = request.headers.get("If-Revision")
    return None if text is None else whole(text, "If-Revision", 0, MAX_COUNT)


def _bytes(text: Any) -> bytes | None:
    if not isinstance(text, str | None):
        raise HTTPException(422, "`old` and `new` have to be texts or null")
    return None if text is None else text.encode()
