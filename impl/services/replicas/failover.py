"""Primary-backup registers with automatic failover.

The protocol is `specs.availability.failover_server`. Each register is a separate protocol instance with its
own primary.

A deletion writes a tombstone like any other write, so an older value cannot reappear. A deleted register
still counts towards the register limit.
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
from impl.calls import submit_and_wait
from impl.codec import Codec, Conversion, require_type
from impl.host import Host
from impl.http.application import ExactRoute, Resource, application, value_response
from impl.http.error_codes import ErrorCode
from impl.http.listing import parse_page_query, select_keys, with_last_key
from impl.http.requests import path_name, read_body, reject_conditions
from impl.node import Batch, Input, Node
from impl.services.assembly import Assembly, NodeConfig, select_protocol
from impl.services.replicas.register_names import instance_of, name_of
from impl.services.replicas.reply_service import ReplyService
from specs.availability import failover_server as failover
from specs.availability.failover_server import FailoverServer

MAX_REGISTERS = 100
"""Maximum number of registers. Any request for a new name creates one, even a read."""
MAX_VALUE = 4 << 10
"""Maximum value size in bytes.

Every heartbeat carries the value. At this limit all registers together cost a few MB/s; a single 1 MiB value
would cost 20 MB/s.
"""

OPTIONAL_BYTES: Conversion[bytes | None] = Conversion(
    to_data=lambda value: value, from_data=lambda data: None if data is None else require_type(bytes, data)
)
"""Conversion for a register's value: bytes or None."""


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a failover node and its HTTP application."""
    names = config.members(failover.Node)
    protocol = select_protocol(spec, FailoverServer)(nodes=len(names))
    codec = Codec(names, {failover.Value: OPTIONAL_BYTES})

    service = Backups(names, config.urls)

    def app(host: Host) -> Any:
        routes = Registers(host, service.primary_of, lambda: service.settled).routes
        return application(
            "Quorate registers", __doc__ or "", routes, host, partial(status, host), config.token
        )

    timer = failover.Timer
    delays = {timer.HEARTBEAT: config.timing.heartbeat, timer.SUSPICION: config.timing.patience}
    return Assembly(
        Node(protocol, config.member(failover.Node)),
        service,
        codec,
        names,
        delays,
        app,
        heartbeat=timer.HEARTBEAT,
    )


def status(host: Host) -> dict[str, Any]:
    """Return the node's status: the number of registers for which it is primary or backup."""
    protocol: Any = host.node.protocol
    roles = Counter(protocol.is_primary(local) for local in host.node.states.values())
    return {"role": "registers", "primary of": roles[True], "backup of": roles[False]}


class Backups(ReplyService):
    """Tracks the primary of each register, so that clients can be redirected to it."""

    def __init__(self, names: Mapping[Sort, str], urls: Mapping[str, str]) -> None:
        super().__init__()
        self._names, self._urls = names, urls
        self._primaries: dict[str, Sort] = {}

    def primary_of(self, register: str) -> str | None:
        """Return the URL of a register's primary, or None if it is unknown or is this node."""
        primary = self._primaries.get(register)
        return None if primary is None else self._urls[self._names[primary]]

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Update the known primary of each register. It is the node that last replicated a write in the
        current epoch.
        """
        for step in batch.steps:
            instance = step.instance
            if step.after.epoch != step.before.epoch:
                self._primaries.pop(instance, None)
            match step.event:
                case Receive(sender, failover.Store(copy)) if copy.epoch == step.after.epoch:
                    self._primaries[instance] = sender
        return super().after_write(batch)


class Registers:
    """The HTTP routes of a failover node.

    `instead` returns the URL of a register's primary, for redirects. `settled` returns the durable state of
    all registers.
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
            ExactRoute("/v1/kv", Resource(get=self.list)),
            ExactRoute("/v1/kv/{name:path}", Resource(get=self.get, put=self.put, delete=self.delete)),
        ]

    async def get(self, request: Request) -> Response:
        """
        summary: Get the value of a register
        responses:
          200: {description: the value, content: {application/octet-stream: {}}}
          307:
          404: key not found
          413:
          422:
          503:
          504:
        """
        copy = await self._submit(request, failover.Read())
        return (
            JSONResponse({"error": "key not found"}, 404)
            if copy.value is None
            else value_response(cast(Any, copy.value))
        )

    async def list(self, request: Request) -> Response:
        """
        summary: List the non-empty registers that this node knows, in sorted order
        description: >-
          The list may be stale; read a register to be sure. An acknowledged write is listed by a majority of nodes.
        parameters: [page]
        responses:
          200:
            description: a page of names with null revisions, whether more follow, and the last name
            fields: {keys: {type: object, additionalProperties: {type: 'null'}}, more: boolean, last: {type: [string, 'null']}}
          422:
        """
        names = (
            (name_of(instance), None)
            for instance, local in self._settled().items()
            if local.copy.value is not None
        )
        return JSONResponse(with_last_key(select_keys(names, *parse_page_query(request))))

    async def put(self, request: Request) -> Response:
        """
        summary: Set a register to the request body, of up to 4 KiB
        body: bytes
        responses:
          200: {description: replicated to all members of the epoch, fields: {epoch: integer, number: integer}}
          307:
          503:
          504:
        """
        return await self._write(request, await read_body(request, MAX_VALUE))

    async def delete(self, request: Request) -> Response:
        """
        summary: Clear a register
        responses:
          200: {description: 'cleared on all members of the epoch, or already empty', fields: {epoch: integer, number: integer}}
          307:
          413:
          422:
          503:
          504:
        """
        return await self._write(request, None)

    async def _write(self, request: Request, value: bytes | None) -> Response:
        reject_conditions(request)
        copy = await self._submit(request, failover.Keep(cast(Any, value)))
        return JSONResponse({"epoch": copy.epoch, "number": copy.number})

    async def _submit(self, request: Request, command: failover.Command) -> failover.Copy:
        try:
            name = instance_of(path_name(request))
        except ValueError as error:
            raise HTTPException(414, str(error)) from error
        if name not in self._host.node.states and len(self._host.node.states) >= MAX_REGISTERS:
            raise HTTPException(
                413,
                f"not done: there are {MAX_REGISTERS} registers already, each with its own heartbeats; "
                "deleted registers still count",
                ErrorCode.LIMIT_REACHED.headers,
            )
        copy: failover.Copy = await submit_and_wait(self._host, name, command, lambda: self._instead(name))
        return copy
