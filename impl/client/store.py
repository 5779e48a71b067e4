"""The blocking client: plain values and exceptions on top of `StoreClient`. Durations are in seconds."""

import builtins
import math
import operator
import os
import ssl
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self

from attrs import evolve, frozen

from impl.client.errors import (
    ConditionFailed,
    LeaseLost,
    StoreError,
    StoreUnavailable,
    TranslatedErrors,
    require_success,
)
from impl.client.keys import (
    StoreKeys,
    decode_integer,
    decode_vector,
    encode_integer,
    encode_vector,
    require_vector,
)
from impl.client.lease import Lease
from impl.cluster import local, settings
from impl.cluster.client import Endpoints, error_message, is_unknown_path
from impl.coroutines import run_blocking
from impl.http.names import quote_name
from impl.services.registry import KEY_VALUE, SPEC
from impl.services.store.client import StoreClient
from impl.services.store.json_values import value_from_json
from impl.services.store.watch_client import Watching
from specs.client import updates
from specs.store.operations import Condition, Entry, Fence

Value = bytes | str
"""A value to write. A string is stored as UTF-8."""
Location = str | os.PathLike[str]


@frozen
class Commit:
    """A committed transaction: its revision, and the keys that it read, as they were before its writes."""

    revision: int
    entries: Mapping[str, Entry | None]


@frozen
class Change:
    """A change to a watched key. `value` is None if the key was deleted or has expired."""

    key: str
    value: bytes | None
    revision: int
    expired: bool = False


@frozen
class Holder:
    """The holder of a lock, its fencing token, and the seconds that are left of its lease."""

    owner: str
    token: int
    ttl: float


def connect(
    target: Location,
    *,
    token: str | None = None,
    authority: Location | None = None,
    timeout: float = 10,
    node: str | None = None,
) -> Store:
    """Return a client for the store or the spec in a cluster's folder, or for a store at the comma-separated URLs of its nodes.

    URLs need the cluster's `token`, and for HTTPS the path of its `authority.pem`. Each request is retried for
    `timeout` seconds. No node is contacted until the first request. With `node`, only that node of the folder is.

    Raises:
        StoreError: if the folder holds neither a store nor a spec.
        ValueError: if the arguments do not fit the target.
    """
    if isinstance(target, str) and "://" in target:
        if not token:
            raise ValueError("a URL needs `token=`: pass the contents of the cluster's `token` file")
        if node is not None:
            raise ValueError("`node` is for a cluster's folder: pass only the URL of that node")
        urls = [url.strip().rstrip("/") for url in target.split(",")]
        if not all(url.startswith(("http://", "https://")) for url in urls):
            raise ValueError(f"each URL in {target!r} must start with https:// or http://")
        tls = ssl.create_default_context(cafile=authority)
        return Store(StoreClient(Endpoints({url: url for url in urls}, token.strip(), tls), timeout))
    if token is not None or authority is not None:
        raise ValueError("`token` and `authority` are for URLs: a cluster's folder contains both")
    with TranslatedErrors():
        cluster = settings.read(Path(target))
        if cluster.service not in (*KEY_VALUE, SPEC):
            raise StoreError(
                f"the cluster in {target} runs `{cluster.service}`, and this client needs keys or counters, as in a `store`"
            )
        if node is not None:
            local.select_nodes(cluster, [node])
        elif cluster.service == "causal-store":
            node = next(iter(cluster.nodes))  # another node may lack this client's writes
        return Store(
            StoreClient(Path(target), timeout, node), Path(target) if cluster.service == SPEC else None
        )


class Store:
    """A client for a running store, created by `connect`. Threads and forked processes can share it.

    Every operation is linearizable, and takes effect at most once however often it is retried. Any method can
    raise `StoreUnavailable`, or `StoreError` if the request is invalid or the store is full.

    Other services, such as `zab`, have their own guarantees. They offer at most `get`, `put`, `delete` and `list`, or `add`
    and `counter`, and a write whose outcome is unknown is not retried. A cluster that runs a spec offers only `request`.
    """

    def __init__(self, client: StoreClient, spec_folder: Path | None = None) -> None:
        """`spec_folder` is the cluster's folder, if it runs a spec."""
        self._client, self._spec_folder = client, spec_folder
        self._types: dict[type[Any], Any] = {}  # for each class of request
        self._bytes = StoreKeys[bytes](self.entry, self._rewrite, bytes, bytes)
        self._integers = StoreKeys(self.entry, self._rewrite, encode_integer, decode_integer)
        self._vectors = StoreKeys(self.entry, self._rewrite, encode_vector, decode_vector)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connections of the calling process."""
        self._client.close()

    # -- a spec's own requests --

    @TranslatedErrors()
    def request(self, request: object) -> Any:
        """Send a request of the spec that the cluster runs, and return its reply, or None if the spec has no replies.

        A request that a node refuses goes to the next node. One that may have taken effect is never sent again.

        Raises:
            StoreUnavailable: if no node accepts the request in time, or with `outcome_unknown` if no reply comes.
            StoreError: if the request is invalid, or its handler fails.
        """
        from impl.client.spec_requests import find_types, send_request  # loads the language

        if self._spec_folder is None:
            raise StoreError(
                "`request` needs the folder of a cluster from `quorate cluster init --service SPEC`"
            )
        if type(request) not in self._types:
            self._types[type(request)] = find_types(self._spec_folder, type(request))
        return send_request(self._client, self._types[type(request)], request)

    # -- keys --

    @TranslatedErrors()
    def get(self, key: str) -> bytes | None:
        """Return the value of a key, or None if it does not exist."""
        response = self._client.get(key)
        if response.status_code == 404 and not is_unknown_path(response):
            return None
        return require_success(response).content

    @TranslatedErrors()
    def entry(self, key: str) -> Entry | None:
        """Return the value and revision of a key, or None if it does not exist."""
        response = self._client.get(key)
        if response.status_code == 404 and not is_unknown_path(response):
            return None
        if "Revision" not in require_success(response).headers:
            raise StoreError(f"the service of this cluster has no revisions: read {key!r} with `get`")
        return Entry(response.content, int(response.headers["Revision"]))

    @TranslatedErrors()
    def put(self, key: str, value: Value, *, revision: int | None = None, ttl: float | None = None) -> int:
        """Set a key and return its new revision, or 0 if the service has none. With `ttl`, the key expires.

        Raises:
            ConditionFailed: if the key is not at `revision`; 0 means that it must not exist.
        """
        response = self._client.put(key, _to_bytes(value), revision, _to_milliseconds(ttl))
        if response.status_code == 412:
            raise _revision_error(key, revision, response.json()["revision"])
        return int(require_success(response).json().get("revision", 0))

    @TranslatedErrors()
    def delete(self, key: str, *, revision: int | None = None) -> bool:
        """Delete a key. Return False if it did not exist, which only a `store` can tell.

        Raises:
            ConditionFailed: if the key exists and is not at `revision`.
        """
        response = self._client.delete(key, revision)
        if response.status_code == 412:
            raise _revision_error(key, revision, response.json()["revision"])
        if response.status_code == 404 and not is_unknown_path(response):
            return False
        return require_success(response).is_success

    def list(self, prefix: str = "") -> builtins.list[str]:
        """Return the keys that start with `prefix`, sorted. Each page of 1000 keys is a separate read."""
        if self._client.service == "failover":  # no single node knows all keys
            with TranslatedErrors():
                return [*require_success(self._client.list(prefix)).json()["keys"]]
        return [*self._read_pages("kv", "keys", prefix)]

    def swap(self, key: str, old: Value | None, new: Value | None) -> bool:
        """Compare and swap: set a key to `new` if its value is `old`, and return whether it was. None means absent."""
        condition = Condition(key, revision=0) if old is None else Condition(key, value=_to_bytes(old))
        try:
            if new is None:
                self.transact([condition], delete=[key])
            else:
                self.transact([condition], put={key: new})
        except ConditionFailed:
            return False
        return True

    @TranslatedErrors()
    def transact(
        self,
        conditions: Iterable[Condition | Lease] = (),
        *,
        put: Mapping[str, Value] | None = None,
        delete: Iterable[str] = (),
        get: Iterable[str] = (),
        ttl: float | None = None,
    ) -> Commit:
        """Atomically read, write and delete keys if all conditions hold. With `ttl`, the written keys expire.

        A lease among the conditions requires that it still holds its lock when the transaction is applied.

        Raises:
            LeaseLost: if a lease does not. Nothing was written.
            ConditionFailed: if another condition does not hold.
            ValueError: if a lease belongs to another cluster.
        """
        if isinstance(delete, str) or isinstance(get, str):
            raise TypeError("`delete` and `get` take several keys: write [key] for a single one")
        conditions = [*conditions]
        required = [_to_condition(each, self._client) for each in conditions]
        values = {key: _to_bytes(value) for key, value in (put or {}).items()}
        response = self._client.transact(required, values, delete, get, _to_milliseconds(ttl))
        if response.status_code != 412:
            require_success(response)
        body = response.json()
        if "stale" in body:
            current = {each["lock"]: each["token"] for each in body["stale"]}
            for lease in conditions:
                if isinstance(lease, Lease) and current.get(lease.name, lease.token) != lease.token:
                    lease.mark_lost()
            raise LeaseLost(error_message(response))
        entries = {
            key: None if entry is None else Entry(value_from_json(entry) or b"", entry["revision"])
            for key, entry in body["entries"].items()
        }
        if not response.is_success:
            failed = {each["key"]: each["revision"] for each in body["failed"]}
            raise ConditionFailed(error_message(response), failed, entries)
        return Commit(body["revision"], entries)

    def revision(self) -> int:
        """Return the store's current revision. A watch after it misses nothing that a later read does not see."""
        return self.transact(get=["/"]).revision  # any key will do

    def watch(self, key: str, *, prefix: bool = False, after: int | None = None) -> Generator[Change]:
        """Iterate over the changes to a key, or to all keys with a prefix, after a revision or from this call on.

        Raises:
            WatchCompacted: during iteration, if no node retains the next change.
        """
        return (change for batch in self.watch_batches(key, prefix=prefix, after=after) for change in batch)

    def watch_batches(
        self, key: str, *, prefix: bool = False, after: int | None = None
    ) -> Iterator[builtins.list[Change]]:
        """Like `watch`, but yield the changes of each revision together, and an empty list now and then while idle."""
        with TranslatedErrors():
            watching = Watching(
                self._client, key, prefix=prefix, after=self.revision() if after is None else after
            )
        return _read_batches(watching)

    # -- read-modify-write, by the checked coroutines of `specs.client.updates` --

    @TranslatedErrors()
    def _rewrite(self, conditions: Iterable[Condition], values: Mapping[str, bytes]) -> bool:
        """Set keys and keep their expiry, if the conditions hold."""
        response = self._client.transact(conditions, values, keeps_leases=True)
        return response.status_code != 412 and require_success(response).is_success

    def update(self, key: str, function: Callable[[bytes | None], Value]) -> bytes:
        """Store and return `function(value)`. If another client writes the key meanwhile, `function` runs again.

        An exception from `function` cancels the update.
        """
        return run_blocking(updates.update(self._bytes, key, lambda old: _to_bytes(function(old))))

    def update_once(
        self, key: str, function: Callable[[bytes | None], Value], *, receipt: str, attempts: int = 3
    ) -> bytes:
        """Like `update`, but take effect only once for each idempotency key `receipt`, whichever client calls it.

        The result is also stored under `receipt`, and later calls return it for as long as that key exists.

        Raises:
            StoreUnavailable: after `attempts` timeouts. The outcome is unknown, and calling again is safe.
        """
        if receipt == key:
            raise ValueError(f"the receipt needs a key of its own, not {key!r}: name it after the request")
        try:
            return run_blocking(
                updates.update_once(self._bytes, key, lambda old: _to_bytes(function(old)), receipt, attempts)
            )
        except StoreUnavailable as error:
            # The last request may have been a read, after a write that timed out.
            error.outcome_unknown = True
            raise

    def increment(self, key: str, amount: int = 1) -> int:
        """Add to the decimal integer in a key by compare-and-swap, and return the sum. An absent key counts as 0."""
        return run_blocking(updates.increment(self._integers, key, operator.index(amount)))

    def vector(self, key: str) -> dict[str, int]:
        """Return the version vector of a versioned counter: its increments by site. Its value is their sum."""
        return run_blocking(self._vectors.read(key))[0] or {}

    def increment_vector(self, key: str, site: str) -> dict[str, int]:
        """Add one to a versioned counter, and return its vector. Each copy of the counter needs its own `site`."""
        require_vector({site: 1})
        return run_blocking(updates.increment_vector(self._vectors, key, site))

    def merge_vector(self, key: str, other: Mapping[str, int]) -> dict[str, int]:
        """Merge the vector of another copy into a versioned counter, and return the result. Safe to repeat."""
        return run_blocking(updates.merge_vector(self._vectors, key, require_vector(other)))

    # -- counters --

    @TranslatedErrors()
    def add(self, counter: str, amount: int = 1) -> int:
        """Add to a counter, which starts at 0, and return its new value."""
        return int(require_success(self._client.add(counter, amount)).json()["value"])

    @TranslatedErrors()
    def counter(self, name: str) -> int:
        """Return the value of a counter."""
        response = self._client.persist("GET", f"/v1/counters/{quote_name(name)}")
        return int(require_success(response).json()["value"])

    def counters(self, prefix: str = "") -> dict[str, int]:
        """Return the counters whose names start with `prefix`, sorted by name."""
        return {
            name: each["value"] for name, each in self._read_pages("counters", "counters", prefix).items()
        }

    # -- locks --

    def holder(self, name: str) -> Holder | None:
        """Return the holder of a lock, or None if it is free."""
        page = self._read_page("locks", name, "", limit=1)["locks"]  # a name sorts before its extensions
        return _to_holder(page[name]) if name in page else None

    def locks(self, prefix: str = "") -> dict[str, Holder]:
        """Return the holders of the locks whose names start with `prefix`, sorted by name."""
        return {name: _to_holder(each) for name, each in self._read_pages("locks", "locks", prefix).items()}

    @contextmanager
    def lock(self, name: str, *, ttl: float = 10, timeout: float | None = None) -> Iterator[Lease]:
        """Wait for a lock, renew it during the `with` block, and release it. Locks are not reentrant.

        If this process dies, the lock is free after `ttl` seconds.

        Raises:
            LockTimeout: if the lock is still taken after `timeout` seconds. With 0, it is tried once.
            LeaseLost: at the end of a block that raised nothing, if the lock may not have been held throughout.
        """
        lease, completed = Lease(self._client, name, ttl), False
        for pause in lease.pauses(timeout):
            time.sleep(pause)
            if lease.try_acquire():
                break
        try:
            lease.start_renewing()
            yield lease
            completed = True
        finally:
            lease.stop_renewing()
            lease.release(report_loss=completed)

    def put_fenced(self, lease: Lease, key: str, value: Value) -> None:
        """Set a key only if `lease`, which this client has acquired, still holds its lock when the write is applied.

        Raises:
            LeaseLost: if it does not. Nothing was written.
        """
        lease.write(self._client, key, _to_bytes(value))

    def _read_pages(self, collection: str, field: str, prefix: str) -> dict[str, Any]:
        """Collect a field of all pages of a listing."""
        items: dict[str, Any] = {}
        while True:
            page = self._read_page(collection, prefix, next(reversed(items), ""))
            items |= page[field]
            if not page["more"]:
                return items

    @TranslatedErrors()
    def _read_page(self, collection: str, prefix: str, after: str, limit: int = 1000) -> Any:
        return require_success(self._client.list_page(collection, prefix, after, limit)).json()


def _read_batches(watching: Watching) -> Iterator[list[Change]]:
    with TranslatedErrors():
        for line in watching.lines():
            yield [
                Change(each["key"], value_from_json(each), line["revision"], "expired" in each)
                for each in line["changes"]
            ]


def _to_condition(condition: Condition | Lease, client: StoreClient) -> Condition | Fence:
    if isinstance(condition, Lease):
        return condition.fence(client)
    return condition if condition.value is None else evolve(condition, value=_to_bytes(condition.value))


def _to_holder(lock: Mapping[str, Any]) -> Holder:
    return Holder(lock["owner"], lock["token"], lock["left_ms"] / 1000)


def _to_bytes(value: object) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    raise TypeError(f"a value must be bytes or str, not {type(value).__name__}: serialise it first")


def _to_milliseconds(seconds: float | None) -> int | None:
    return None if seconds is None else math.ceil(seconds * 1000)


def _revision_error(key: str, expected: int | None, actual: int) -> ConditionFailed:
    return ConditionFailed(f"not done: {key!r} has revision {actual}, not {expected}", {key: actual})
