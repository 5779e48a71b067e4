"""The HTTP routes of any protocol: submit a request, and show the node's state.

A request gets 200 with the `outcome` `replied`, or `accepted` if its step is durable but no reply came in
time; `ambiguous` then lists replies that may be for another client. It gets 409 with `refused` if the handler
changed and sent nothing, and with `failed` if the step was dropped. Status 504 means that the outcome is
unknown, and 503 that the node has too many requests in progress.
"""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, Never
from weakref import WeakValueDictionary

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang.hints import members
from checker.lang.node_class import ROLES
from checker.lang.plain import field_names
from impl.calls import Pending, Refused, submit
from impl.codec import Malformed
from impl.host import Host
from impl.http.application import ExactRoute, Resource, value_response
from impl.http.requests import query_parameters, read_json_object
from impl.network.messages import INSTANCE
from impl.node import Instance
from impl.services.generic.node import Failed, InPlaceNode
from impl.services.generic.notation import format_type, format_value, parse_value
from impl.services.generic.request_ids import RequestIds
from impl.services.generic.service import ACCEPTED, Ambiguous, ProtocolService
from impl.storage.journal import decode_bytes, encode_bytes

QUEUE_S = 2.5
"""Seconds that a request waits for its turn. With `REPLY_S`, this stays below the timeout of clients."""
REPLY_S = 2.0
"""Seconds that an accepted request waits for its reply. One that needs no turn gets `QUEUE_S` more."""
MAX_REQUESTS = 1000
"""Maximum number of requests in progress at a node. It refuses further ones at once."""
MAX_TIMERS = 1000
"""Number of running timers at which a node starts no new instance. Without a quorum, each would retry for ever."""
REPLICA = "/v1/replica"
"""The route that `quorate cluster export` reads for a built-in service."""
RECORDS, EXPORTED = "/v1/records", ("state/", "schema", "unanswered/")
"""The route that it reads for a spec, and the prefixes of the keys that it takes."""
HOLD_S = 30
"""Seconds after which a node resumes, if an export has not let it."""


class Declined(Refused):
    """The protocol's `request` handler returned None."""


class Gateway:
    """Passes the requests of HTTP clients to a protocol."""

    def __init__(
        self, host: Host, service: ProtocolService, ids: RequestIds, *, concurrent: bool = False
    ) -> None:
        """Unless `concurrent`, each instance serves one client at a time."""
        self._concurrent = concurrent
        self.host = host
        self.service = service
        self._types = service.types
        self._ids = ids
        self._in_progress = 0
        self._release: asyncio.TimerHandle | None = None
        self._turns: WeakValueDictionary[Instance, asyncio.Lock] = WeakValueDictionary()
        self.routes = [
            ExactRoute("/v1/requests", Resource(post=self.post_request)),
            ExactRoute("/v1/state", Resource(get=self.get_state)),
            ExactRoute(
                RECORDS, Resource(post=self.hold_records, delete=self.release), include_in_schema=False
            ),
            ExactRoute(REPLICA, self.get_replica, include_in_schema=False),
        ]

    async def call(self, instance: Instance, command: Any) -> Any:
        """Submit a command and return its reply, or `ACCEPTED` if the protocol has no replies.

        Raises:
            Refused: if the node does not accept the command, or does not reply in time.
            HTTPException: (500) if the protocol's handler fails.
        """
        answer = await self._submit(instance, command)
        if isinstance(answer, Failed):
            raise HTTPException(500, f"not done: {answer.why}")
        if isinstance(answer, Ambiguous) or (answer is ACCEPTED and self._types.reply is not Never):
            raise Refused(done=None)
        return answer

    async def _submit(self, instance: Instance, command: Any) -> Any:
        """Submit a command when it is this client's turn. Returns the reply, `ACCEPTED`, `Ambiguous` or `Failed`."""
        if self._in_progress >= MAX_REQUESTS:
            raise Refused(
                done=False,
                why=f"the node is overloaded, with {MAX_REQUESTS} requests in progress; retry later",
            )
        self._in_progress += 1
        try:
            if self._concurrent:
                return await self._wait_for_reply(instance, command, REPLY_S + QUEUE_S)
            async with self._take_turn(instance):
                return await self._wait_for_reply(instance, command, REPLY_S)
        finally:
            self._in_progress -= 1

    @asynccontextmanager
    async def _take_turn(self, instance: Instance) -> AsyncIterator[None]:
        turn = self._turns.setdefault(instance, asyncio.Lock())
        try:
            await asyncio.wait_for(turn.acquire(), QUEUE_S)
        except TimeoutError:
            raise Refused(
                done=False, why="the node serves one client at a time, and is busy; retry later"
            ) from None
        try:
            yield
        finally:
            turn.release()

    async def _wait_for_reply(self, instance: Instance, command: Any, seconds: float) -> Any:
        node = self.host.node
        is_backlogged = instance not in node.states and len(node.timers) >= MAX_TIMERS
        if self.host.halted or not self.host.has_room() or is_backlogged:
            raise Refused(done=False)
        pending = Pending(lambda: self.service.redirect(instance))
        caller = submit(self.host, instance, command, pending)
        try:
            async with asyncio.timeout(seconds):
                return await pending.future
        except Refused as error:
            if error.done is None:
                raise
            raise Declined(done=False, instead=error.instead) from None
        except TimeoutError:
            if self.service.give_up(instance, command, caller):
                return ACCEPTED
            raise Refused(done=None) from None
        finally:
            caller.detach()

    async def post_request(self, request: Request) -> Response:
        """
        summary: Submit a request to this node's protocol, as `text` in the spec's notation or as JSON in `request`
        parameters: [{name: instance, in: query, schema: {type: string}}]
        body: {text: string, request: {}}
        optional: true
        responses:
          200:
            description: the request took effect; `outcome` is `replied`, with `reply` and `text`, or `accepted`. If the spec has replies, `ambiguous` then lists any that may be meant for other clients
            fields: {outcome: string}
          409:
            description: the request had no effect; `outcome` is `refused`, or `failed` if the handler has a bug
            fields: {outcome: string, error: string}
          422: the request is not valid; `error` says why, and `forms` lists the valid ones
          503:
          504:
        """
        instance, body = self._instance(request), await read_json_object(request)
        try:
            command = self._ids.assign(self._parse(body))
        except Malformed as error:
            forms = [format_type(self._types, option) for option in members(self._types.command)]
            return JSONResponse({"error": str(error), "forms": forms}, 422)
        try:
            answer = await self._submit(instance, command)
        except Declined:
            return JSONResponse(
                {"outcome": "refused", "error": "the protocol has refused the request on this node"}, 409
            )
        if isinstance(answer, Failed):
            return JSONResponse({"outcome": "failed", "error": answer.why}, 409)
        if answer is ACCEPTED:
            return JSONResponse(
                {"outcome": "accepted"} | ({} if self._types.reply is Never else {"ambiguous": []})
            )
        if isinstance(answer, Ambiguous):
            return JSONResponse({"outcome": "accepted", "ambiguous": [*map(format_value, answer.replies)]})
        reply = self._to_json(answer, self._types.reply)
        return JSONResponse({"outcome": "replied", "reply": reply, "text": format_value(answer)})

    def _parse(self, body: dict[str, Any]) -> Any:
        hint = self._types.command
        if hint is Never:
            raise Malformed("this protocol takes no requests")
        if [*body] == ["request"]:
            try:
                data = json.loads(json.dumps(body["request"]), object_hook=decode_bytes)
            except (TypeError, ValueError) as error:
                raise Malformed(f"invalid bytes: {error}") from error
            command = self._types.codec.value(self._ids.complete_json(data), hint)
            body = {"text": format_value(command)}  # parsing checks the bounds
        if [*body] != ["text"] or not isinstance(body["text"], str):
            raise Malformed("the body must have either the string `text` or `request`, and nothing else")
        return parse_value(self._types, body["text"], hint)

    async def get_state(self, request: Request) -> Response:
        """
        summary: Get this node's state as of its last write, and the latest replies that no client received
        parameters: [{name: instance, in: query, schema: {type: string}}]
        responses:
          200:
            description: the state as JSON, and each of its fields in the spec's notation
            fields: {member: string, state: object, text: object, undelivered: array}
          404: this node has no such instance
          422:
          503:
        """
        instance = self._instance(request)
        state = (await self.copy_settled()).get(instance)
        if state is None:
            raise HTTPException(404, "no such instance") if self.service.keyed else Refused(done=False)
        replies = [reply for source, reply in self.service.undelivered if source == instance]
        # A large state takes longer than the peers wait for a heartbeat.
        return await asyncio.to_thread(self._format_state, state, replies)

    def _format_state(self, state: Any, undelivered: list[Any]) -> Response:
        names = [name for name in field_names(type(state)) if name != ROLES]
        return JSONResponse(
            {
                "member": repr(self.host.node.me),
                "state": self._to_json(state, self._types.state),
                "text": {name: format_value(getattr(state, name)) for name in names},
                "undelivered": [*map(format_value, undelivered)],
            }
        )

    async def copy_settled(self) -> dict[Instance, Any]:
        """Return the states as of a write, in a form that later steps do not change."""
        node, settled = self.host.node, self.service.settled
        if not isinstance(node, InPlaceNode):
            return dict(settled)
        pending = Pending(lambda: None)
        self.service.when_settled(lambda: pending.answer({name: node.copy_state(name) for name in settled}))
        try:
            states: dict[Instance, Any] = await asyncio.wait_for(pending.future, QUEUE_S)
        except TimeoutError:
            raise Refused(done=False) from None
        return states

    def require_states(self) -> None:
        """Raise `Refused` if the node has not loaded its states yet, or has halted."""
        if self.host.halted or not self.host.metrics.turns:
            raise Refused(done=False)

    async def get_replica(self, request: Request) -> Response:
        """Serve the states of all instances as MessagePack."""
        hint = dict[str, self._types.state]  # type: ignore[name-defined]  # a computed type
        self.require_states()
        return value_response(
            await asyncio.to_thread(self._types.codec.pack, await self.copy_settled(), hint)
        )

    async def hold_records(self, request: Request) -> Response:
        """Stop sending until `release`, and serve the durable records as MessagePack."""
        if not self.host.is_sending():
            raise Refused(done=False, why="the node is starting, or another export is reading it")
        self.host.hold()
        self._release = asyncio.get_running_loop().call_later(HOLD_S, self.host.resume)
        return value_response(self._types.codec.pack_plain(await self.host.read_records()))

    async def release(self, request: Request) -> Response:
        """Resume sending. It is an error if the node has done so already."""
        if self._release is None or self.host.is_sending():
            raise HTTPException(409, f"the node has restarted, or the export took more than {HOLD_S} s")
        self._release.cancel()
        self.host.resume()
        return Response()

    def _instance(self, request: Request) -> Instance:
        instance = query_parameters(request, "instance").get("instance", "")
        if instance and not self.service.keyed:
            raise HTTPException(
                422, "this service runs a single instance of its protocol: leave out `instance`"
            )
        if not INSTANCE.fullmatch(instance):
            raise HTTPException(422, "an instance name has up to 200 ASCII letters, digits and any of @:._-")
        return instance

    def _to_json(self, value: Any, hint: Any) -> Any:
        return json.loads(json.dumps(self._types.codec.plain(value, hint), default=encode_bytes))
