"""Registers with a primary and backups: if the primary fails, another node takes over by itself.

The protocol is `specs.availability.failover_server`.  Every register is an instance of its own, with its own primary.

A deletion writes an empty value.  It is a write like any other, so no older value comes back.  A deleted register
still counts towards the limit.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, cast

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang import Receive, Sort
from impl.calls import ask
from impl.codec import Codec, Values, exactly
from impl.host import Host
from impl.http.application import Exactly, Resource, application, stored
from impl.http.listing import chosen, first_of, page
from impl.http.requests import content, named, unconditional
from impl.node import Batch, Input, Node
from impl.services.assembly import Assembly, Place, fitting
from impl.services.replicas.register_names import instance_of, name_of
from impl.services.replicas.reply_service import ReplyService
from specs.availability import failover_server as failover
from specs.availability.failover_server import FailoverServer

MAX_REGISTERS = 100
"""Each request for a new name creates a register, also a read."""
MAX_VALUE = 4 << 10
"""Bytes.  Each heartbeat carries the value, so that all registers together cost some MB a second; one of 1 MiB would cost 20."""

KEPT: Values[bytes | None] = Values(
    to_data=lambda value: value, from_data=lambda data: None if data is None else exactly(bytes, data)
)
"""The value of a register: bytes, or nothing."""


def assemble(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A node with HTTP in front of it."""
    names = place.members(failover.Node)
    protocol = fitting(spec, FailoverServer)(nodes=len(names))
    codec = Codec(names, {failover.Value: KEPT})

    service = Backups(names, place.urls)

    def app(host: Host) -> Any:
        routes = Registers(host, service.primary_of, lambda: service.settled).routes
        return application(
            "Quorate registers", __doc__ or "", routes, host, partial(status, host), place.token
        )

    timer = failover.Timer
    delays = {timer.HEARTBEAT: place.timing.heartbeat, timer.SUSPICION: place.timing.patience}
    return Assembly(
        Node(protocol, place.member(failover.Node)),
        service,
        codec,
        names,
        delays,
        app,
        heartbeat=timer.HEARTBEAT,
    )


def status(host: Host) -> dict[str, Any]:
    """The status of a node: how many registers it is the primary of."""
    protocol: Any = host.node.protocol
    roles = Counter(protocol.is_primary(local) for local in host.node.states.values())
    return {"role": "registers", "primary of": roles[True], "backup of": roles[False]}


class Backups(ReplyService):
    """Remembers the primaries of registers, so that clients can be redirected to them."""

    def __init__(self, names: Mapping[Sort, str], urls: Mapping[str, str]) -> None:
        super().__init__()
        self._names, self._urls = names, urls
        self._primaries: dict[str, Sort] = {}

    def primary_of(self, register: str) -> str | None:
        """The URL of another node that is the primary of a register, as far as this one knows."""
        found = self._primaries.get(register)
        return None if found is None else self._urls[self._names[found]]

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """The primary of a register is the node that has sent the last write in the present epoch."""
        for step in batch.steps:
            instance = step.instance
            if step.after.epoch != step.before.epoch:
                self._primaries.pop(instance, None)
            match step.event:
                case Receive(sender, failover.Store(copy)) if copy.epoch == step.after.epoch:
                    self._primaries[instance] = sender
        return super().after_write(batch)


class Registers:
    """The routes of a node.

    `instead` finds the URL of another node that is a register's primary.  `settled` returns the registers on the disk.
    """

    def __init__(
        self,
        host: Host,
        instead: Callable[[str], str | None],
        settled: Callable[[], Mapping[str, Any]],
    ) -> None:
        self._host = host
        self._instead = instead
        self._settled = settled
        self.routes = [
            Exactly("/v1/kv", Resource(get=self.list)),
            Exactly("/v1/kv/{name:path}", Resource(get=self.get, put=self.put, delete=self.delete)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: The value of a register
        responses:
          200: {description: the value, content: {application/octet-stream: {}}}
          307:
          404: there is none
          413:
          422:
          503:
          504:
        """
        copy = await self._ask(request, failover.Read())
        return (
            JSONResponse({"error": "there is none"}, 404)
            if copy.value is None
            else stored(cast(Any, copy.value))
        )

    async def list(self, request: Request) -> Response:
        """
        summary: Registers with a value in their order, as this node knows them
        description: >-
          The primary of each may know better: ask for one to be sure.  What was acknowledged is in the lists of most nodes.
        parameters: [page]
        responses:
          200:
            description: their names, each with null in place of a revision, whether there are more, and the last of them
            fields: {keys: {type: object, additionalProperties: {type: 'null'}}, more: boolean, last: {type: [string, 'null']}}
          422:
        """
        kept = (
            (name_of(each), None) for each, local in self._settled().items() if local.copy.value is not None
        )
        return JSONResponse(page(first_of(kept, *chosen(request))))

    async def put(self, request: Request) -> Response:
        """
        summary: Store the body, of up to 4 KiB, in a register
        body: bytes
        responses:
          200: {description: all members of the epoch have it, fields: {epoch: integer, number: integer}}
          307:
          503:
          504:
        """
        return await self._keep(request, await content(request, MAX_VALUE))

    async def delete(self, request: Request) -> Response:
        """
        summary: Leave nothing in a register
        responses:
          200: {description: 'done, or there was nothing: all members of the epoch know', fields: {epoch: integer, number: integer}}
          307:
          413:
          422:
          503:
          504:
        """
        return await self._keep(request, None)

    async def _keep(self, request: Request, value: bytes | None) -> Response:
        unconditional(request)
        copy = await self._ask(request, failover.Keep(cast(Any, value)))
        return JSONResponse({"epoch": copy.epoch, "number": copy.number})

    async def _ask(self, request: Request, command: failover.Command) -> failover.Copy:
        try:
            name = instance_of(named(request))
        except ValueError as error:
            raise HTTPException(414, str(error)) from error
        if name not in self._host.node.states and len(self._host.node.states) >= MAX_REGISTERS:
            raise HTTPException(
                413,
                f"not done: there are {MAX_REGISTERS} registers already, each with heartbeats of its own; "
                "those that were deleted count, too",
            )
        copy: failover.Copy = await ask(self._host, name, command, lambda: self._instead(name))
        return copy
