"""HTTP routes for membership changes: add a learner, promote it to voter, or remove a member.

The leader makes one change at a time, and only if the responsive nodes would still form a majority. Requests
are safe to retry. Every response is based on a committed configuration, because a new leader could undo an
uncommitted one and assign the same number to another node. `impl.cluster.membership` combines these steps.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang.errors import counted
from checker.lang.values import number_of
from impl.calls import Refused, submit_and_wait
from impl.cluster.settings import check_host, check_name, parse_address
from impl.http.application import ExactRoute, Resource
from impl.http.error_codes import ErrorCode
from impl.http.requests import path_name, query_parameters, read_fields
from impl.services.store.members import Joined, Members, members
from impl.services.store.server import StoreNode, transfer_leadership
from impl.services.store.server_state import server_of
from impl.services.store.timing import MAX_LAG
from specs.consensus.raft.server import Node, Role
from specs.consensus.raft.store import StoreState

RESPONSE_TIMEOUT_S = 1.0
"""Seconds within which a node must respond to the leader to count as alive."""
POLL_S = 0.02
"""Polling interval in seconds."""


class Membership:
    """The HTTP routes under `/v1/members`."""

    def __init__(self, store: StoreNode) -> None:
        self._store = store
        self._host = store.host
        self._roster = store.roster
        self._lock = asyncio.Lock()  # one membership change at a time
        self.routes = [
            ExactRoute("/v1/members", Resource(get=self.show, post=self.join)),
            ExactRoute("/v1/members/{name}", Resource(put=self.vote, delete=self.leave)),
        ]

    async def show(self, request: Request) -> Response:
        """
        summary: List the members and the initial nodes, with the committed entries that each member has and is missing
        responses:
          200:
            description: members by name, followed by a dot and a number for those that joined later. `snapshot` shows how many bytes the leader has sent to a member that needs a snapshot
            fields: {members: {type: object}, began_with: {type: array, items: {type: string}}, bytes: integer}
          409: a membership change is not committed yet
          307:
          503:
        """
        query_parameters(request)
        server = await self._await_committed()
        current = self._roster.members
        addresses = {
            member.node: {"peers": member.peers, "clients": member.clients} for member in current.joined
        }
        report = {
            self._roster.names[node]: {
                "votes": node in current.voters,
                "has": min(server.commit_index, self._match_index(server, node)),
                "lacks": max(0, server.commit_index - self._match_index(server, node)),
                **addresses.get(node, {}),
                **self._snapshot_progress(server, node),
            }
            for node in sorted(current.all, key=number_of)
        }
        size = self._store.service.applied.state.size
        return JSONResponse({"members": report, "began_with": self._roster.first, "bytes": size})

    async def join(self, request: Request) -> Response:
        """
        summary: Add a learner, optionally to replace a member with the same name
        body: {name: string, peers: string, clients: string, replaces: {type: [string, 'null']}}
        responses:
          200: {description: the label of the new member, fields: {member: string}}
          409: 'the node cannot join now: `error` says why'
          307:
          503:
          504:
        """
        name, peers, clients, replaces = await read_fields(
            request, name=str, peers=str, clients=str, replaces=object
        )
        try:
            check_name(name)
            peers, clients = _validate_address(peers), _validate_address(clients)
        except ValueError as error:
            raise HTTPException(422, str(error)) from error
        async with self._lock:
            await self._await_committed()
            current = self._roster.members
            if existing := [
                member for member in current.joined if member.name == name and member.label != replaces
            ]:
                if (existing[-1].peers, existing[-1].clients) != (peers, clients):
                    raise HTTPException(409, f"not done: {name} has joined already, at {existing[-1].peers}")
                return JSONResponse({"member": existing[-1].label})
            if namesakes := [node for node in current.all if self._roster.name(node) == name]:
                if [self._roster.names[node] for node in namesakes] != [replaces]:
                    raise HTTPException(409, f"not done: a node named {name} already exists")
            elif replaces is not None:
                raise HTTPException(409, f"not done: there is no node {replaces} to replace")
            new = Joined(Node(current.given + 1), name, peers, clients)
            await self._change(
                lambda current: members(
                    current.voters, current.learners | {new.node}, current.given + 1, [*current.joined, new]
                ),
                stopping=frozenset(namesakes),
            )
            return JSONResponse({"member": new.label})

    async def vote(self, request: Request) -> Response:
        """
        summary: Promote a learner that has caught up to voter
        responses:
          200: {description: the member is a voter, fields: {votes: boolean}}
          404: there is no such member
          409: 'the member cannot be promoted now: `error` says why'
          307:
          503:
          504:
        """
        async with self._lock:
            server = await self._await_committed()
            node, current = self._parse_member(request), self._roster.members
            if node in current.voters:
                return JSONResponse({"votes": True})
            lag = server.commit_index - self._match_index(server, node)
            if lag > MAX_LAG:
                message = f"not done yet: the new node is behind by {counted(lag, 'committed entry')}"
                raise HTTPException(409, message, ErrorCode.CATCHING_UP.headers)
            await self._change(
                lambda current: members(
                    current.voters | {node}, current.learners - {node}, current.given, current.joined
                )
            )
            return JSONResponse({"votes": True})

    async def leave(self, request: Request) -> Response:
        """
        summary: Remove a member. A leader first transfers leadership
        responses:
          200: {description: the member was removed, fields: {members: integer}}
          404: there is no such member
          409: 'the member cannot be removed now: `error` says why'
          307:
          503:
          504:
        """
        async with self._lock:
            await self._await_committed()
            node, current = self._parse_member(request), self._roster.members
            if current.voters == {node}:
                raise HTTPException(409, f"not done: {self._roster.name(node)} is the last voter")
            if node == self._host.node.me:
                await self._check_quorum(current.voters - {node})
                await transfer_leadership(self._host)
                raise Refused(done=False, instead=self._store.leader())
            await self._change(
                lambda current: members(
                    current.voters - {node}, current.learners - {node}, current.given, current.joined
                )
            )
            return JSONResponse({"members": len(self._roster.members.all)})

    # -- the leader --

    def _require_leader(self) -> StoreState:
        """Return the server's state, provided that it is the leader.

        Raises:
            Refused: if this node is not the leader.
        """
        server = server_of(self._host.node)
        if server.role is not Role.LEADER:
            raise Refused(done=False, instead=self._store.leader())
        return server

    async def _await_committed(self) -> StoreState:
        """Wait until the latest configuration is committed, then return the leader's state.

        Raises:
            HTTPException: (409) if the wait times out.
            Refused: if this node is not the leader.
        """
        self._require_leader()
        if not await self._wait_until(lambda: self._roster.is_settled):
            self._require_leader()
            silent = self._format_names(await self._find_unresponsive(self._roster.members.voters))
            raise HTTPException(
                409, f"not done: another change is in progress, and {silent or 'a node'} does not answer"
            )
        return self._require_leader()

    def _parse_member(self, request: Request) -> Node:
        """Return the member named in the request path.

        Raises:
            HTTPException: (404) if there is no such member.
        """
        name = path_name(request)
        node = self._roster.node(name)
        if node is None or node not in self._roster.members.all:
            raise HTTPException(404, f"there is no member {name}")
        return node

    def _match_index(self, server: StoreState, node: Node) -> int:
        """Return the number of entries that the leader knows a member to have."""
        return len(server.log) if node == self._host.node.me else server.match_index.get(node, 0)

    def _snapshot_progress(self, server: StoreState, node: Node) -> dict[str, Any]:
        """Return the progress of the snapshot transfer to a member, or nothing if none has started."""
        sent, total = self._host.metrics.progress(self._roster.names[node])
        needs_snapshot = node != self._host.node.me and server.next_index.get(node, 1) <= server.covered
        return {"snapshot": {"sent": sent, "bytes": total}} if total and needs_snapshot else {}

    async def _change(
        self, change: Callable[[Members], Members], stopping: frozenset[Node] = frozenset()
    ) -> None:
        """Propose a configuration change and wait for it to commit. `stopping` are voters that are about to
        shut down.

        Raises:
            HTTPException: (409) if the change is not possible.
            Refused: if this node lost leadership or the outcome is unknown.
        """
        new = change(self._roster.members)
        await self._check_quorum(new.voters, stopping)
        deadline = asyncio.get_running_loop().time() + RESPONSE_TIMEOUT_S
        while True:
            try:
                await submit_and_wait(self._host, "", new, self._store.leader)
                return
            except Refused as error:  # a learner must be fully caught up at the moment of promotion
                if error.done is None or asyncio.get_running_loop().time() > deadline:
                    raise
                self._require_leader()
                await asyncio.sleep(0.001)

    async def _check_quorum(self, voters: frozenset[Node], stopping: frozenset[Node] = frozenset()) -> None:
        """Check that a majority of `voters` responds and is not about to stop.

        Raises:
            HTTPException: (409) if there is no such majority.
        """
        silent = await self._find_unresponsive(voters, stopping)
        if 2 * (len(voters) - len(silent)) <= len(voters):
            names = self._format_names(silent)
            left = counted(len(voters) - len(silent), "node")
            raise HTTPException(
                409,
                f"not done: without {names} only {left} of {len(voters)} would be available, which is not a majority",
            )

    async def _find_unresponsive(
        self, voters: frozenset[Node], stopping: frozenset[Node] = frozenset()
    ) -> list[Node]:
        """Return the voters that have not responded. The wait ends once a majority has, so slow voters may be
        included.
        """
        heard = self._store.service.heard
        before = Counter(heard)

        def silent() -> list[Node]:
            here = frozenset({self._host.node.me}) - stopping
            others = sorted(voters - here, key=number_of)
            return [node for node in others if node in stopping or heard[node] == before[node]]

        await self._wait_until(lambda: 2 * (len(voters) - len(silent())) > len(voters))
        return silent()

    async def _wait_until(self, condition: Callable[[], bool]) -> bool:
        """Wait up to `RESPONSE_TIMEOUT_S` for a condition. Return True if it became true."""
        deadline = asyncio.get_running_loop().time() + RESPONSE_TIMEOUT_S
        while not condition():
            if asyncio.get_running_loop().time() > deadline:
                return False
            await asyncio.sleep(POLL_S)
        return True

    def _format_names(self, nodes: Iterable[Node]) -> str:
        return ", ".join(str(self._roster.name(node)) for node in nodes)


def _validate_address(text: str) -> str:
    """Validate an address and normalise it for the log.

    Raises:
        ValueError: if the address is invalid. Once in the log, it would crash every node at every start.
    """
    address = parse_address(text)
    check_host(address.host)
    return str(address)
