"""The HTTP routes of the simple services: get and put for the stores, add and get for the counter.

Every command gets a new random id. These services have no sessions, so a request that is sent again is a
new request.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from attrs import frozen
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from impl.calls import Refused
from impl.http.application import ExactRoute, Handler, Resource, value_response
from impl.http.error_codes import ErrorCode
from impl.http.names import STAY_HEADER
from impl.http.requests import parse_json_int, path_name, read_body, read_fields, reject_conditions
from impl.services.generic.request_ids import new_id
from impl.services.generic.routes import Gateway
from impl.services.registry import NODE_BOUND
from impl.services.replicas.register_names import instance_of
from specs.counters import counter_replica

MAX_NAME = 148
"""Maximum size of a key or a counter's name in bytes. Any such name fits into the name of an instance."""
MAX_COUNTERS = 100
"""Each counter is sent to every peer several times a second."""
MAX_AMOUNT = 10**12
MAX_TOTAL = 10**17
"""Limit on one node's increments of a counter, and on its decrements. The sum for nine nodes fits in 64 bits."""
STORE_PATHS = {
    "/v1/kv": "listings",
    "/v1/kv/{name:path}": "keys",
    "/v1/counters": "listings",
    "/v1/counters/{name:path}": "counters",
    "/v1/locks": "locks",
    "/v1/locks/{name:path}": "locks",
    "/v1/transactions": "transactions, swaps or leases",
    "/v1/watch": "watches",
    "/v1/requests": "raw requests",  # they could reuse an id, or exceed a limit
}
"""The paths that a client may expect, each with what it offers."""


def limit_reached(service: str, why: str) -> HTTPException:
    """Build the error for a request that a full service refuses."""
    return HTTPException(413, f"not done: `{service}` {why}", ErrorCode.LIMIT_REACHED.headers)


def unsupported(service: str, what: str) -> Handler:
    """Return a handler that says what a service lacks."""

    async def refuse(request: Request) -> Response:
        raise HTTPException(422, f"not done: `{service}` has no {what}; `--service store` has a larger API")

    return refuse


def with_refusals(service: str, route: Route) -> list[Route]:
    """Return a service's route, and a refusal for each other path of the store."""
    refusals = (
        ExactRoute(
            path,
            Resource(**dict.fromkeys(("get", "put", "post", "delete"), unsupported(service, what))),
            include_in_schema=False,
        )
        for path, what in STORE_PATHS.items()
        if path != route.path
    )
    return [route, *refusals]


def read_name(service: str, request: Request) -> str:
    """Return the name in the path of a request that has no conditions."""
    try:
        reject_conditions(request)
    except HTTPException as error:
        raise HTTPException(422, f"not done: `{service}` has no revisions or conditional requests") from error
    name = path_name(request)
    if len(name.encode()) > MAX_NAME:
        raise HTTPException(413, f"a name in `{service}` may have at most {MAX_NAME} bytes")
    return name


@frozen
class KeyValueApi:
    """What distinguishes one key-value service from the others."""

    service: str
    put: Callable[[Any, Any, Any], Any]  # builds a command from an id, a key and a value
    get: Callable[[Any, Any], Any]  # builds a command from an id and a key
    max_value: int  # in bytes
    capacity: int
    unit: str  # what `capacity` counts
    used: Callable[[Mapping[str, Any]], int]  # counts that, in the states of the node's instances
    keyed: bool = False  # True if each key is an instance of the protocol
    logs_reads: bool = False  # True if reads use up capacity


class KeyValueRoutes:
    """Get and put on any of the key-value protocols."""

    def __init__(self, api: KeyValueApi, gateway: Gateway) -> None:
        self._api = api
        self._gateway = gateway
        self._headers = {STAY_HEADER: "true"} if api.service in NODE_BOUND else {}
        resource = Resource(get=self.get, put=self.put, delete=self.delete, post=self.swap)
        self.routes = with_refusals(api.service, ExactRoute("/v1/kv/{name:path}", resource))

    async def get(self, request: Request) -> Response:
        """
        summary: Get the value of a key
        responses:
          200: {description: the value, content: {application/octet-stream: {}}}
          404: key not found
          413:
          422:
          503:
          504:
        """
        key = read_name(self._api.service, request)
        value = await self._call(key, self._api.get(new_id(), key), is_logged=self._api.logs_reads)
        if value is None:
            return JSONResponse({"error": "key not found"}, 404, self._headers)
        return value_response(value, self._headers)

    async def put(self, request: Request) -> Response:
        """
        summary: Set a key to the request body
        body: bytes
        responses:
          200: {description: done, fields: {written: boolean}}
          409: the key is write-once, and has another value
          503:
          504:
        """
        key, value = read_name(self._api.service, request), await read_body(request, self._api.max_value)
        if await self._call(key, self._api.put(new_id(), key, value), is_logged=True) != value:
            raise HTTPException(
                409, f"not done: the key has another value, and `{self._api.service}` never changes one"
            )
        return JSONResponse({"written": True}, headers=self._headers)

    async def delete(self, request: Request) -> Response:
        """
        summary: Not supported by this service
        responses: {422: always}
        """
        return await unsupported(self._api.service, "deletions")(request)

    async def swap(self, request: Request) -> Response:
        """
        summary: Not supported by this service
        responses: {422: always}
        """
        return await unsupported(self._api.service, "swaps")(request)

    async def _call(self, key: str, command: Any, *, is_logged: bool) -> Any:
        api, states = self._api, self._gateway.host.node.states
        instance = instance_of(key) if api.keyed else ""
        grows = instance not in states if api.keyed else is_logged
        if grows and api.used(states) >= api.capacity:
            raise limit_reached(
                api.service,
                f"has reached its limit of {api.capacity:,} {api.unit}, and never frees any. "
                "`quorate cluster state` still shows the data; continue on a new cluster",
            )
        return (await self._gateway.call(instance, command)).value


class CounterRoutes:
    """Add and get on the counter, which runs one instance of its protocol for each name."""

    def __init__(self, service: str, gateway: Gateway) -> None:
        self._service = service
        self._gateway = gateway
        resource = Resource(get=self.get, post=self.add)
        self.routes = with_refusals(service, ExactRoute("/v1/counters/{name:path}", resource))

    async def get(self, request: Request) -> Response:
        """
        summary: Get the sum of the additions that have reached this node
        responses:
          200: {description: the value, fields: {value: integer}}
          413:
          422:
          503:
          504:
        """
        return await self._add(read_name(self._service, request), 0)

    async def add(self, request: Request) -> Response:
        """
        summary: Add to a counter on this node; a request that is sent again adds again
        body: {amount: integer}
        responses:
          200: {description: the new value on this node, fields: {value: integer}}
          503:
          504:
        """
        name, [amount] = read_name(self._service, request), await read_fields(request, amount=object)
        return await self._add(name, parse_json_int(amount, "amount"))

    async def _add(self, name: str, amount: int) -> Response:
        host, instance = self._gateway.host, instance_of(name)
        if not host.metrics.turns:  # the counters are not loaded yet
            raise Refused(done=False)
        if not amount and instance not in host.node.states:  # a read must not use up a counter
            return JSONResponse({"value": 0})
        self._check_capacity(instance, amount)
        command = counter_replica.Add(new_id(), amount) if amount else counter_replica.Get(new_id())
        return JSONResponse({"value": (await self._gateway.call(instance, command)).value})

    def _check_capacity(self, instance: str, amount: int) -> None:
        node = self._gateway.host.node
        if abs(amount) > MAX_AMOUNT:
            raise HTTPException(413, f"`{self._service}` adds or subtracts at most {MAX_AMOUNT:,} at a time")
        if instance not in node.states:
            if len(node.states) >= MAX_COUNTERS:
                raise limit_reached(self._service, f"has reached its limit of {MAX_COUNTERS} counters")
            return
        counts = node.states[instance].counts
        if amount and (counts.ups if amount > 0 else counts.downs)[node.me] + abs(amount) > MAX_TOTAL:
            raise limit_reached(
                self._service, f"lets each node add {MAX_TOTAL:,} to a counter in total, and subtract as much"
            )
