"""A causally consistent store: every replica answers at once, even without a connection to the others.

The protocol is `specs.consistency.causal_replica`, with tables that grow.  Keys are texts and values are bytes.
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
from impl.calls import Refused, ask
from impl.codec import BYTES, TEXT, Codec, Names, Values
from impl.host import Host
from impl.http.application import Exactly, Resource, application, stored
from impl.http.listing import chosen, first_of, page
from impl.http.requests import content, named, unconditional
from impl.monitoring.metrics import STARTS, Vitals
from impl.node import Node
from impl.services.assembly import Assembly, Place, fitting
from impl.services.replicas.reply_service import ReplyService
from impl.tables import Table
from specs.consistency import causal_replica as causal
from specs.consistency.causal_replica import CausalReplica, Local, Update
from specs.consistency.histories import Key, Replica

ENDLESS = 1 << 62
"""The most writes of a replica: a model needs a limit, and a running replica does not."""
BATCH = 1000
MAX_SIZE = 128 << 20
"""Bytes of the last writes to all keys, and of the writes that another replica may lack.  If there are more, requests are refused.

Writes of other replicas are accepted, since the same limit applied to their clients.
"""
OVERHEAD = 1000
"""Bytes of memory for a write, besides its key and its value, rounded up."""

K = TypeVar("K")


class Writes(Table[K, Update]):
    """A table of writes that counts their bytes."""

    __slots__ = ("size",)

    def __init__(self, content: Iterable[tuple[K, Update]] = ()) -> None:
        super().__init__(content)
        self.size = sum(map(size_of, self.content.values()))

    def set(self, key: K, value: Update | None) -> Self:
        """The table with another write for a key."""
        made = super().set(key, value)
        made.size = self.size + size_of(value) - size_of(self[key])
        return made


def size_of(update: Update | None) -> int:
    """The bytes that a write takes, roughly."""
    if update is None:
        return 0
    key, value = cast(str, update.key), cast(bytes | None, update.value)
    return OVERHEAD + len(key.encode()) + len(value or b"")


def growing(replica: type[CausalReplica]) -> type[CausalReplica]:
    """A protocol of replicas whose tables grow, and whose ranks are their places in the settings."""

    @frozen
    class Growing(replica):  # type: ignore[valid-type, misc]  # any of them
        def boot(self, me: Replica) -> Local:
            nothing: Any = Writes()
            known = Map.fill(self.every(Replica), Map.fill(self.every(Replica), 0))
            return Local(rank=number_of(me) - 1, copies=nothing, log=nothing, known=known)

    Growing.__name__ = Growing.__qualname__ = f"Growing{replica.__name__}"
    return Growing


def codec_of(names: Names) -> Codec:
    """The codec of replicas."""
    values: dict[Any, Values[Any]] = {Key: TEXT, causal.Value: BYTES}
    plain = Codec(names, dict(values))
    numbered = tuple[Replica, causal.Number]
    values[Map[Key, Update | None]] = listed(plain, tuple[tuple[Key, Update], ...])
    values[Map[numbered, Update | None]] = listed(plain, tuple[tuple[numbered, Update], ...])
    return Codec(names, values)


def listed(plain: Codec, pairs: Any) -> Values[Writes[Any]]:
    """Tables of writes as lists of pairs of this type."""
    return Values(
        to_data=lambda table: plain.plain(tuple(sorted(table.content.items(), key=repr)), pairs),
        from_data=lambda data: Writes(plain.value(data, pairs)),
    )


def assemble(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A replica with HTTP in front of it."""
    names = place.members(Replica)
    protocol = growing(fitting(spec, CausalReplica))(replicas=len(names), writes=ENDLESS, batch=BATCH)
    codec = codec_of(names)
    service = ReplyService([""])

    def app(host: Host) -> Any:
        routes = Store(host, lambda: service.settled.get("")).routes
        return application(
            "Quorate causal store",
            __doc__ or "",
            routes,
            host,
            partial(status, host),
            place.token,
            partial(vitals, host),
        )

    node = Node(protocol, place.member(Replica))
    delays = {causal.Timer.GOSSIP: place.timing.heartbeat}
    return Assembly(node, service, codec, names, delays, app)


def status(host: Host) -> dict[str, Any]:
    """The status of a replica."""
    local = host.node.states.get("")
    if local is None:
        return {"role": "starts"}
    keys, waiting = len(local.copies.content), len(local.log.content)
    return {"role": "replica", "keys": keys, "writes others may lack": waiting}


def vitals(host: Host) -> Vitals:
    """The health of a replica.  There are two limits of the same size, and the fuller one counts."""
    local = host.node.states.get("")
    if local is None or not host.figures.turns:
        return Vitals(STARTS, limit=MAX_SIZE)
    return Vitals(size=max(local.copies.size, local.log.size), limit=MAX_SIZE)


def key_of(request: Request) -> Any:
    """The key in a path: texts stand for the members of the spec's sort."""
    return named(request)


def see_room(local: Any, value: bytes | None) -> None:
    """Check that a replica has room for another write of a client; None deletes.

    Raises:
        HTTPException: (413) if not.
    """
    if local is None:  # the replica is still starting
        return
    if local.log.size >= MAX_SIZE:
        raise HTTPException(
            413,
            "not done: another replica lacks too many writes already, and has to run before there can be more",
        )
    if value is not None and local.copies.size >= MAX_SIZE:
        raise HTTPException(413, f"not done: all keys and values together may have {MAX_SIZE} bytes")


def keys_of(local: Any) -> Iterable[tuple[str, None]]:
    """The keys that have a value.  A replica also remembers deletions, and these are left out."""
    return ((key, None) for key, update in local.copies.items() if update.value is not None)


class Store:
    """The routes of a replica.  `settled` returns its state on the disk."""

    def __init__(self, host: Host, settled: Callable[[], Any]) -> None:
        self._host = host
        self._settled = settled
        self.routes = [
            Exactly("/v1/kv", Resource(get=self.list)),
            Exactly("/v1/kv/{name:path}", Resource(get=self.get, put=self.put, delete=self.delete)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: The value under a key, as this replica knows it
        responses:
          200: {description: the value, content: {application/octet-stream: {}}}
          404: there is none
          422:
          503:
          504:
        """
        value = await self._ask(causal.Read(key_of(request)))
        return JSONResponse({"error": "there is none"}, 404) if value is None else stored(value)

    async def list(self, request: Request) -> Response:
        """
        summary: Keys in their order, as this replica knows them; null stands for a revision, which there is none of
        parameters: [page]
        responses:
          200:
            description: some keys, whether there are more, and the last of these keys, which is `after` in the next request
            fields: {keys: {type: object, additionalProperties: {type: 'null'}}, more: boolean, last: {type: [string, 'null']}}
          422:
          503:
        """
        asked, local = chosen(request), self._settled()
        if local is None:
            raise Refused(done=False)
        return JSONResponse(page(await asyncio.to_thread(first_of, keys_of(local), *asked)))

    async def put(self, request: Request) -> Response:
        """
        summary: Store the body under a key; the other replicas hear of it later
        body: bytes
        responses:
          200: {description: done, fields: {written: boolean}}
          503:
          504:
        """
        return await self._write(request, await content(request))

    async def delete(self, request: Request) -> Response:
        """
        summary: Delete an entry
        responses:
          200: {description: 'done, or there was none', fields: {written: boolean}}
          413:
          422:
          503:
          504:
        """
        return await self._write(request, None)

    async def _write(self, request: Request, value: bytes | None) -> Response:
        unconditional(request)
        see_room(self._host.node.states.get(""), value)
        await self._ask(causal.Write(key_of(request), cast(Any, value)))
        return JSONResponse({"written": True})

    async def _ask(self, command: causal.Command) -> Any:
        return (await ask(self._host, "", command)).value
