"""A causally consistent store: every replica responds immediately, even when partitioned from the others.

The protocol is `specs.consistency.causal_replica`, with unbounded tables. Keys are strings and values are
bytes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Self, TypeVar, cast

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang import Map, frozen
from checker.lang.values import number_of
from impl.calls import Refused, submit_and_wait
from impl.codec import BYTES, TEXT, Codec, Conversion, Names
from impl.host import Host
from impl.http.application import ExactRoute, Resource, application, value_response
from impl.http.error_codes import ErrorCode
from impl.http.listing import parse_page_query, select_keys, with_last_key
from impl.http.requests import path_name, read_body, reject_conditions
from impl.monitoring.metrics import STARTS, Vitals
from impl.node import Node
from impl.services.assembly import Assembly, NodeConfig, select_protocol
from impl.services.replicas.reply_service import ReplyService
from specs.consistency import causal_replica as causal
from specs.consistency.causal_replica import CausalReplica, Update
from specs.consistency.histories import Key, Replica
from specs.store.tables import Table

UNBOUNDED = 1 << 62
"""An effectively unlimited number of writes per replica. Only a model needs a real bound."""
BATCH = 1000
MAX_SIZE = 128 << 20
"""Size limit in bytes for each of a replica's two tables.

One table holds the latest write to each key, and the other the writes that peers may be missing. Client
writes beyond the limit are rejected. Replicated writes are always accepted, since their origin enforced the
same limit.
"""
OVERHEAD = 1000
"""Memory overhead of a write in bytes, beyond its key and value, rounded up."""

K = TypeVar("K")


class Writes(Table[K, Update]):
    """A table of writes that tracks their total size in bytes."""

    __slots__ = ("size",)

    def __init__(self, content: Iterable[tuple[K, Update]] = ()) -> None:
        super().__init__(content)
        self.size = sum(map(size_of, self.content.values()))

    def set(self, key: K, value: Update | None) -> Self:
        """Return a copy of the table with a new write for `key`."""
        table = super().set(key, value)
        table.size = self.size + size_of(value) - size_of(self[key])
        return table


def size_of(update: Update | None) -> int:
    """Return the approximate size of a write in bytes."""
    if update is None:
        return 0
    key, value = cast(str, update.key), cast(bytes | None, update.value)
    return OVERHEAD + len(key.encode()) + len(value or b"")


def with_unbounded_tables(replica: type[CausalReplica]) -> type[CausalReplica]:
    """Subclass a replica protocol to use unbounded tables and to rank replicas in configuration order."""

    @frozen
    class Growing(replica):  # type: ignore[valid-type, misc]  # dynamic base class
        def rank_of(self, me: Replica) -> int:
            return number_of(me) - 1

        def empty_copies(self) -> Writes[Key]:
            return Writes()

        def empty_log(self) -> Writes[tuple[Replica, int]]:
            return Writes()

    Growing.__name__ = Growing.__qualname__ = f"Growing{replica.__name__}"
    return Growing


def build_codec(names: Names) -> Codec:
    """Build the codec for replica states and messages."""
    values: dict[Any, Conversion[Any]] = {Key: TEXT, causal.Value: BYTES}
    plain = Codec(names, dict(values))
    numbered = tuple[Replica, causal.Number]
    values[Map[Key, Update | None]] = table_conversion(plain, tuple[tuple[Key, Update], ...])
    values[Map[numbered, Update | None]] = table_conversion(plain, tuple[tuple[numbered, Update], ...])
    return Codec(names, values)


def table_conversion(plain: Codec, pairs: Any) -> Conversion[Writes[Any]]:
    """Return a conversion that encodes a table of writes as a list of pairs of the given type."""
    return Conversion(
        to_data=lambda table: plain.plain(tuple(sorted(table.content.items(), key=repr)), pairs),
        from_data=lambda data: Writes(plain.value(data, pairs)),
    )


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica and its HTTP application."""
    names = config.members(Replica)
    protocol = with_unbounded_tables(select_protocol(spec, CausalReplica))(
        replicas=len(names), writes=UNBOUNDED, batch=BATCH
    )
    codec = build_codec(names)
    service = ReplyService([""])

    def app(host: Host) -> Any:
        routes = Store(host, lambda: service.settled.get("")).routes
        return application(
            "Quorate causal store",
            __doc__ or "",
            routes,
            host,
            partial(status, host),
            config.token,
            partial(vitals, host),
        )

    node = Node(protocol, config.member(Replica))
    delays = {causal.Timer.GOSSIP: config.timing.heartbeat}
    return Assembly(node, service, codec, names, delays, app)


def status(host: Host) -> dict[str, Any]:
    """Return the replica's status for `/v1/status`."""
    local = host.node.states.get("")
    if local is None:
        return {"role": "starts"}
    keys, waiting = len(local.copies.content), len(local.log.content)
    return {"role": "replica", "keys": keys, "writes others may lack": waiting}


def vitals(host: Host) -> Vitals:
    """Return the replica's health. The reported size is that of the larger of its two tables (see `MAX_SIZE`)."""
    local = host.node.states.get("")
    if local is None or not host.metrics.turns:
        return Vitals(STARTS, limit=MAX_SIZE)
    return Vitals(size=max(local.copies.size, local.log.size), limit=MAX_SIZE)


def key_of(request: Request) -> Any:
    """Return the key in the request path. At runtime, strings replace the members of the spec's `Key` sort."""
    return path_name(request)


def check_capacity(local: Any, value: bytes | None) -> None:
    """Check that the replica has room for a client write. A `value` of None is a deletion.

    Raises:
        HTTPException: (413) if a size limit has been reached.
    """
    if local is None:  # the replica is still starting
        return
    if local.log.size >= MAX_SIZE:
        raise HTTPException(
            413,
            "not done: another replica is missing too many writes, and must catch up before more are accepted",
            ErrorCode.LIMIT_REACHED.headers,
        )
    if value is not None and local.copies.size >= MAX_SIZE:
        raise HTTPException(
            413,
            f"not done: keys and values are limited to {MAX_SIZE} bytes in total",
            ErrorCode.LIMIT_REACHED.headers,
        )


def keys_of(local: Any) -> Iterable[tuple[str, None]]:
    """Return the keys that have a value, skipping tombstones."""
    return ((key, None) for key, update in local.copies.items() if update.value is not None)


class Store:
    """The HTTP routes of a replica. `settled` returns its durable state."""

    def __init__(self, host: Host, settled: Callable[[], Any]) -> None:
        self._host = host
        self._settled = settled
        self.routes = [
            ExactRoute("/v1/kv", Resource(get=self.list)),
            ExactRoute("/v1/kv/{name:path}", Resource(get=self.get, put=self.put, delete=self.delete)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: Get this replica's value for a key
        responses:
          200: {description: the value, content: {application/octet-stream: {}}}
          404: key not found
          422:
          503:
          504:
        """
        value = await self._submit(causal.Read(key_of(request)))
        return JSONResponse({"error": "key not found"}, 404) if value is None else value_response(value)

    async def list(self, request: Request) -> Response:
        """
        summary: List this replica's keys in sorted order; revisions are null because this service has none
        parameters: [page]
        responses:
          200:
            description: a page of keys, whether more follow, and the last key, to pass as `after` for the next page
            fields: {keys: {type: object, additionalProperties: {type: 'null'}}, more: boolean, last: {type: [string, 'null']}}
          422:
          503:
        """
        query, local = parse_page_query(request), self._settled()
        if local is None:
            raise Refused(done=False)
        return JSONResponse(with_last_key(await asyncio.to_thread(select_keys, keys_of(local), *query)))

    async def put(self, request: Request) -> Response:
        """
        summary: Set a key to the request body; the write is replicated asynchronously
        body: bytes
        responses:
          200: {description: done, fields: {written: boolean}}
          503:
          504:
        """
        return await self._write(request, await read_body(request))

    async def delete(self, request: Request) -> Response:
        """
        summary: Delete a key
        responses:
          200: {description: 'deleted, or the key did not exist', fields: {written: boolean}}
          413:
          422:
          503:
          504:
        """
        return await self._write(request, None)

    async def _write(self, request: Request, value: bytes | None) -> Response:
        reject_conditions(request)
        check_capacity(self._host.node.states.get(""), value)
        await self._submit(causal.Write(key_of(request), cast(Any, value)))
        return JSONResponse({"written": True})

    async def _submit(self, command: causal.Command) -> Any:
        return (await submit_and_wait(self._host, "", command)).value
