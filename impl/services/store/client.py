"""A client of the store, for Python and for the command line.

Its requests belong to a session, so a request that is sent twice has its effect once.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import httpx

from checker.lang.errors import CallError
from impl.cluster.client import Client, Unanswered
from impl.http.names import MAX_IN_URL, in_url, too_long
from impl.services.store.json_values import condition_in_json, value_in_json
from impl.services.store.operations import Condition

CHANGED = "not done: the entry has changed"


class StoreClient(Client):
    """A client of the store, for one thread at a time."""

    _session: int | None = None
    _serial = 0

    # -- operations: each returns the answer over HTTP, and the status says whether it was done --

    def get(self, key: str) -> httpx.Response:
        """The value under a key; 404 if there is none."""
        return self.persist("GET", f"/v1/kv/{in_url(key)}")

    def list(self, prefix: str = "", after: str = "") -> httpx.Response:
        """Up to a thousand keys that begin with a prefix and follow `after`."""
        query = f"prefix={in_url(prefix)}&after={in_url(after)}"
        if len(query) > MAX_IN_URL:
            raise too_long(prefix)  # together with a key that is as long
        if self.service == "failover" and self.node is None:
            return self._registers(query)
        return self.persist("GET", f"/v1/kv?{query}")

    def _registers(self, query: str) -> httpx.Response:
        """The registers that have a value.  Most nodes know every acknowledged write, and the primary always does."""
        answers = self.majority(f"/v1/kv?{query}")
        if wrong := [answer for answer in answers if not answer.is_success]:
            return wrong[0]
        names = sorted({name for answer in answers for name in answer.json()["keys"]})
        there = {name: None for name in names if self.get(name).status_code != 404}
        return httpx.Response(200, json={"keys": there, "more": False, "last": next(reversed(there), None)})

    def put(
        self, key: str, value: bytes, revision: int | None = None, lease_ms: int | None = None
    ) -> httpx.Response:
        """Store a value; 412 if the entry has another revision than the one given.  With `lease_ms`, it expires."""
        if lease_ms is None:
            return self.ask("PUT", f"/v1/kv/{in_url(key)}", content=value, headers=_only_if(revision))
        # Nodes of earlier versions would ignore the lease of a single entry, and do not know transactions.
        conditions = [] if revision is None else [Condition(key, revision)]
        answer = self.transact(conditions, {key: value}, lease_ms=lease_ms)
        if answer.status_code not in {200, 412}:
            return answer
        told = answer.json()
        if answer.is_success:
            return httpx.Response(200, json={"revision": told["revision"]})
        changed = {"error": CHANGED, "revision": told["failed"][0]["revision"]}
        return httpx.Response(412, json=changed)

    def delete(self, key: str, revision: int | None = None) -> httpx.Response:
        """Delete an entry."""
        return self.ask("DELETE", f"/v1/kv/{in_url(key)}", headers=_only_if(revision))

    def swap(self, key: str, old: str | None, new: str | None) -> httpx.Response:
        """Compare and swap; 412 if the value is not `old`."""
        return self.ask(
            "POST",
            f"/v1/kv/{in_url(key)}",
            json={"old": _text(old, "The old value"), "new": _text(new, "The new value")},
        )

    def transact(
        self,
        conditions: Iterable[Condition] = (),
        put: Mapping[str, bytes] | None = None,
        delete: Iterable[str] = (),
        get: Iterable[str] = (),
        lease_ms: int | None = None,
    ) -> httpx.Response:
        """If all conditions hold, write and delete several keys at one moment; 412 if one does not.

        The answer has the entries of `get` as they were before, in either case.  With `lease_ms`, what is written expires.
        """
        conditions, puts, delete, get = [*conditions], dict(put or {}), [*delete], [*get]
        for key in (*(each.key for each in conditions), *puts, *delete, *get):
            in_url(key)  # raises an error for a name that is no text, or too long
        lease = {} if lease_ms is None else {"lease_ms": lease_ms}
        body = {
            "if": [condition_in_json(each) for each in conditions],
            "put": [{"key": key, **value_in_json(value), **lease} for key, value in puts.items()],
            "delete": delete,
            "get": get,
        }
        return self.ask("POST", "/v1/transactions", json=body, newer=True)

    def add(self, counter: str, amount: int) -> httpx.Response:
        """Add to a counter."""
        return self.ask("POST", f"/v1/counters/{in_url(counter)}", json={"amount": amount})

    def acquire(self, lock: str, owner: str, lease_ms: int) -> httpx.Response:
        """Ask for a lock; 409 if another owner has it."""
        asked = {"owner": _text(owner, "The owner"), "lease_ms": lease_ms}
        return self.ask("POST", f"/v1/locks/{in_url(lock)}", json=asked)

    def release(self, lock: str, token: int) -> httpx.Response:
        """Give a lock back."""
        return self.ask("DELETE", f"/v1/locks/{in_url(lock)}", params={"token": token})

    # -- sessions --

    def ask(self, method: str, path: str, **request: Any) -> httpx.Response:
        """Send a request in the session, which is opened first; some services have no sessions.

        Raises:
            Unanswered: if no node has answered in time.
        """
        if self._session is None:
            self._session = self._opened()
        headers = request.pop("headers", {})
        if not self._session:
            return self.persist(method, path, again=method == "GET", headers=headers, **request)
        self._serial += 1
        named = {**headers, "Quorate-Session": f"{self._session}:{self._serial}"}
        answer = self.persist(method, path, headers=named, **request)
        if answer.status_code != 410:
            return answer
        if self.tries > 1:
            raise Unanswered(
                "the store has forgotten the session, and does not know whether this was done before"
            )
        self._session, self._serial = None, 0
        return self.ask(method, path, headers=headers, **request)

    def _opened(self) -> int:
        """The number of a new session; 0 if the service has none.

        Raises:
            Unanswered: if no node has answered in time.  The request itself was never sent.
        """
        try:
            opened = self.persist("POST", "/v1/sessions")
        except Unanswered as error:
            raise Unanswered("no session could be opened", done=False, runs=error.runs) from error
        return int(opened.json()["session"]) if opened.is_success else 0


def _text(value: str | None, name: str) -> str | None:
    """A value as text, for JSON.

    Raises:
        CallError: if it is no text.
    """
    try:
        (value or "").encode()
    except UnicodeEncodeError as error:
        raise CallError(
            "store/text",
            f"{value!r} is no text",
            why=f"{name} is sent as JSON, which holds texts only.",
            instead="Write UTF-8.  Where any bytes are to be compared, give the revision: `quorate kv put --revision`.",
        ) from error
    return value


def _only_if(revision: int | None) -> dict[str, str]:
    return {} if revision is None else {"If-Revision": str(revision)}
