"""The store client, used from Python and by the command line.

Requests are sent in a session, so a retried request takes effect only once. A session allows one request at
a time, so each request borrows one from a pool that belongs to its process.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import httpx
from attrs import define

from checker.lang.errors import CallError
from impl.cluster.client import Client, Endpoints, Unanswered
from impl.cluster.per_process import PerProcess
from impl.http.names import MAX_IN_URL, name_too_long, quote_name
from impl.services.store.json_values import condition_to_json, value_to_json
from specs.store.operations import Condition, Fence

CHANGED = "not done: the entry has changed"


@define
class Session:
    """A session with the serial number of its last request. The ID is 0 if the service has no sessions."""

    id: int
    serial: int = 0


class StoreClient(Client):
    """A client for the store. Threads and forked processes can share it."""

    def __init__(self, folder: Path | Endpoints, patience_s: float = 10, node: str | None = None) -> None:
        super().__init__(folder, patience_s, node)
        self._idle_sessions = PerProcess(deque[Session])

    # -- operations: each returns the HTTP response, whose status gives the outcome --

    def get(self, key: str) -> httpx.Response:
        """Read a key. The status is 404 if it does not exist."""
        return self.persist("GET", f"/v1/kv/{quote_name(key)}")

    def list(self, prefix: str = "", after: str = "") -> httpx.Response:
        """List up to 1000 keys that start with `prefix` and sort after `after`."""
        query = page_query(prefix, after)
        if self.service == "failover" and self.node is None:
            return self._list_registers(query)
        return self.persist("GET", f"/v1/kv?{query}")

    def _list_registers(self, query: str) -> httpx.Response:
        """List the non-empty registers: collect names from a majority, then confirm each with its primary."""
        responses = self.majority(f"/v1/kv?{query}")
        if failures := [response for response in responses if not response.is_success]:
            return failures[0]
        names = sorted({name for response in responses for name in response.json()["keys"]})
        existing = {name: None for name in names if self.get(name).status_code != 404}
        return httpx.Response(
            200, json={"keys": existing, "more": False, "last": next(reversed(existing), None)}
        )

    def put(
        self, key: str, value: bytes, revision: int | None = None, lease_ms: int | None = None
    ) -> httpx.Response:
        """Write a key. The status is 412 if `revision` is given and does not match. With `lease_ms`, the key
        expires.
        """
        if lease_ms is None:
            return self.ask(
                "PUT", f"/v1/kv/{quote_name(key)}", content=value, headers=_revision_header(revision)
            )
        # Use a transaction: a service without leases lacks that route, and callers report the missing feature.
        conditions = [] if revision is None else [Condition(key, revision)]
        response = self.transact(conditions, {key: value}, lease_ms=lease_ms)
        if response.status_code not in {200, 412}:
            return response
        body = response.json()
        if response.is_success:
            return httpx.Response(200, json={"revision": body["revision"]})
        conflict = {"error": CHANGED, "revision": body["failed"][0]["revision"]}
        return httpx.Response(412, json=conflict)

    def delete(self, key: str, revision: int | None = None) -> httpx.Response:
        """Delete a key. The status is 412 if `revision` is given and does not match."""
        return self.ask("DELETE", f"/v1/kv/{quote_name(key)}", headers=_revision_header(revision))

    def swap(self, key: str, old: str | None, new: str | None) -> httpx.Response:
        """Compare and swap. The status is 412 if the current value is not `old`."""
        return self.ask(
            "POST",
            f"/v1/kv/{quote_name(key)}",
            json={"old": _require_text(old, "The old value"), "new": _require_text(new, "The new value")},
        )

    def transact(
        self,
        conditions: Iterable[Condition | Fence] = (),
        put: Mapping[str, bytes] | None = None,
        delete: Iterable[str] = (),
        get: Iterable[str] = (),
        lease_ms: int | None = None,
        *,
        keeps_leases: bool = False,
    ) -> httpx.Response:
        """Atomically write and delete several keys if all conditions and fences hold. The status is 412 if one fails.

        Either way, the response has the prior values of the keys in `get`. With `lease_ms`, the written keys
        expire. If it `keeps_leases`, they expire when they would have.
        """
        conditions, puts, delete, get = [*conditions], dict(put or {}), [*delete], [*get]
        fences = [each for each in conditions if isinstance(each, Fence)]
        compared = [each for each in conditions if not isinstance(each, Fence)]
        for key in (*(each.key for each in compared), *(each.lock for each in fences), *puts, *delete, *get):
            quote_name(key)  # raises if the key is not valid text or is too long
        lease = {"keep_lease": True} if keeps_leases else {} if lease_ms is None else {"lease_ms": lease_ms}
        body = {
            "if": [condition_to_json(each) for each in compared],
            "put": [{"key": key, **value_to_json(value), **lease} for key, value in puts.items()],
            "delete": delete,
            "get": get,
        }
        if fences:
            body["fence"] = [{"lock": each.lock, "token": each.token} for each in fences]
        return self.ask("POST", "/v1/transactions", json=body)

    def add(self, counter: str, amount: int) -> httpx.Response:
        """Add to a counter."""
        return self.ask("POST", f"/v1/counters/{quote_name(counter)}", json={"amount": amount})

    def acquire(self, lock: str, owner: str, lease_ms: int) -> httpx.Response:
        """Acquire a lock. The status is 409 if another owner holds it."""
        body = {"owner": _require_text(owner, "The owner"), "lease_ms": lease_ms}
        return self.ask("POST", f"/v1/locks/{quote_name(lock)}", json=body)

    def release(self, lock: str, token: int) -> httpx.Response:
        """Release a lock."""
        return self.ask("DELETE", f"/v1/locks/{quote_name(lock)}", params={"token": token})

    def list_page(
        self, collection: str, prefix: str = "", after: str = "", limit: int = 1000
    ) -> httpx.Response:
        """List the items of `kv`, `locks` or `counters` whose names start with `prefix` and sort after `after`."""
        return self.persist("GET", f"/v1/{collection}?{page_query(prefix, after)}&limit={limit}")

    # -- sessions --

    def ask(self, method: str, path: str, **request: Any) -> httpx.Response:
        """Send a request in an idle session, opening one if there is none and the service supports sessions.

        Raises:
            Unanswered: if no node responds in time.
        """
        idle = self._idle_sessions.get()
        try:
            session = idle.pop()
        except IndexError:
            session = Session(self._open_session())
        headers, expired = request.pop("headers", {}), False
        try:
            if not session.id:
                return self.persist(method, path, again=method == "GET", headers=headers, **request)
            session.serial += 1
            session_headers = {**headers, "Quorate-Session": f"{session.id}:{session.serial}"}
            response = self.persist(method, path, headers=session_headers, **request)
            expired = response.status_code == 410
        finally:
            # A store refuses a session only while it is full, so the next request asks again.
            if not expired and (session.id or self.service != "store"):
                idle.append(session)
        if not expired:
            return response
        if self.tries > 1:
            raise Unanswered(
                "the session has expired, so it is unknown whether an earlier attempt took effect"
            )
        return self.ask(method, path, headers=headers, **request)

    def _open_session(self) -> int:
        """Open a session and return its ID, or 0 if the service has no sessions.

        Raises:
            Unanswered: if no node responds in time. The request itself was never sent.
        """
        try:
            response = self.persist("POST", "/v1/sessions")
        except Unanswered as error:
            raise Unanswered("could not open a session", done=False, runs=error.runs) from error
        return int(response.json()["session"]) if response.is_success else 0


def page_query(prefix: str, after: str) -> str:
    """Build the query string for one page of a listing.

    Raises:
        CallError: if it is too long for a URL.
    """
    query = f"prefix={quote_name(prefix)}&after={quote_name(after)}"
    if len(query) > MAX_IN_URL:
        raise name_too_long(prefix)  # a long prefix plus an equally long key
    return query


def _require_text(value: str | None, name: str) -> str | None:
    """Return `value` after checking that it can be sent as a JSON string.

    Raises:
        CallError: if it is not valid UTF-8.
    """
    try:
        (value or "").encode()
    except UnicodeEncodeError as error:
        raise CallError(
            "store/text",
            f"{value!r} is not valid UTF-8 text",
            why=f"{name} is sent as JSON, which can only carry text.",
            instead="Use UTF-8. To update a binary value conditionally, compare its revision: `quorate kv put --revision`.",
        ) from error
    return value


def _revision_header(revision: int | None) -> dict[str, str]:
    return {} if revision is None else {"If-Revision": str(revision)}
