"""Changes of the members of a store over HTTP: a node joins without a vote, gets a vote, or leaves.

The leader changes one thing at a time, and only if those that answer are a majority afterwards.  Each request may be sent again.
Every answer rests on a committed configuration: another leader may undo what is not committed, and give the same number to another node.
`impl.cluster.membership` puts these steps together.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from checker.lang.errors import counted
from checker.lang.values import number_of
from impl.calls import Refused, ask
from impl.cluster.settings import address_of, check_host, check_name
from impl.http.application import Exactly, Resource
from impl.http.requests import fields, given, named
from impl.services.store.members import Joined, Members, members
from impl.services.store.server import StoreNode, hand_over
from impl.services.store.server_state import server_of
from impl.services.store.timing import NEARLY
from specs.consensus.raft_server import Node, Role
from specs.consensus.raft_store import StoreState

ANSWERS_S = 1.0
"""Seconds within which a node has to answer the leader to count as alive."""
LOOKS_S = 0.02
"""Seconds between two looks."""


class Membership:
    """The routes for the members of a store."""

    def __init__(self, store: StoreNode) -> None:
        self._store = store
        self._host = store.host
        self._roster = store.roster
        self._one = asyncio.Lock()  # changes are decided one after the other
        self.routes = [
            Exactly("/v1/members", Resource(get=self.show, post=self.join)),
            Exactly("/v1/members/{name}", Resource(put=self.vote, delete=self.leave)),
        ]

    async def show(self, request: Request) -> Response:
        """
        summary: The members of the cluster, with the first nodes, and how many committed entries each member has and lacks
        responses:
          200:
            description: a member is named by its name, and if it has joined later by a point and its number as well.  `snapshot` says how many bytes of its snapshot the leader has sent to a member that needs it
            fields: {members: {type: object}, began_with: {type: array, items: {type: string}}, bytes: integer}
          409: a change is under way, and not committed
          307:
          503:
        """
        given(request)
        server = await self._settled()
        now = self._roster.members
        there = {one.node: {"peers": one.peers, "clients": one.clients} for one in now.joined}
        told = {
            self._roster.names[node]: {
                "votes": node in now.voters,
                "has": min(server.commit_index, self._has(server, node)),
                "lacks": max(0, server.commit_index - self._has(server, node)),
                **there.get(node, {}),
                **self._snapshot(server, node),
            }
            for node in sorted(now.all, key=number_of)
        }
        size = self._store.service.applied.state.size
        return JSONResponse({"members": told, "began_with": self._roster.first, "bytes": size})

    async def join(self, request: Request) -> Response:
        """
        summary: Let a new node join without a vote, perhaps in place of another one with its name
        body: {name: string, peers: string, clients: string, replaces: {type: [string, 'null']}}
        responses:
          200: {description: how the others call it, fields: {member: string}}
          409: 'it cannot join now: `error` says why'
          307:
          503:
          504:
        """
        name, peers, clients, replaces = await fields(
            request, name=str, peers=str, clients=str, replaces=object
        )
        try:
            check_name(name)
            peers, clients = _usable(peers), _usable(clients)
        except ValueError as error:
            raise HTTPException(422, str(error)) from error
        async with self._one:
            await self._settled()
            now = self._roster.members
            if there := [one for one in now.joined if one.name == name and one.label != replaces]:
                if (there[-1].peers, there[-1].clients) != (peers, clients):
                    raise HTTPException(409, f"not done: {name} has joined already, at {there[-1].peers}")
                return JSONResponse({"member": there[-1].label})
            if others := [node for node in now.all if self._roster.name(node) == name]:
                if [self._roster.names[node] for node in others] != [replaces]:
                    raise HTTPException(409, f"not done: there is a node {name}")
            elif replaces is not None:
                raise HTTPException(409, f"not done: there is no node {replaces} that could be replaced")
            new = Joined(Node(now.given + 1), name, peers, clients)
            await self._change(
                lambda now: members(now.voters, now.learners | {new.node}, now.given + 1, [*now.joined, new]),
                stops=frozenset(others),
            )
            return JSONResponse({"member": new.label})

    async def vote(self, request: Request) -> Response:
        """
        summary: Give a vote to a member that has all entries
        responses:
          200: {description: it votes, fields: {votes: boolean}}
          404: there is no such member
          409: 'it cannot vote now: `error` says why'
          307:
          503:
          504:
        """
        async with self._one:
            server = await self._settled()
            node, now = self._named(request), self._roster.members
            if node in now.voters:
                return JSONResponse({"votes": True})
            lacks = server.commit_index - self._has(server, node)
            if lacks > NEARLY:
                raise HTTPException(409, f"not done yet: it lacks {counted(lacks, 'committed entry')}")
            await self._change(
                lambda now: members(now.voters | {node}, now.learners - {node}, now.given, now.joined)
            )
            return JSONResponse({"votes": True})

    async def leave(self, request: Request) -> Response:
        """
        summary: Remove a member.  A leader hands over first
        responses:
          200: {description: it is no member, fields: {members: integer}}
          404: there is no such member
          409: 'it cannot leave now: `error` says why'
          307:
          503:
          504:
        """
        async with self._one:
            await self._settled()
            node, now = self._named(request), self._roster.members
            if now.voters == {node}:
                raise HTTPException(409, f"not done: {self._roster.name(node)} is the last one that votes")
            if node == self._host.node.me:
                await self._check_living(now.voters - {node})
                await hand_over(self._host)
                raise Refused(done=False, instead=self._store.leader())
            await self._change(
                lambda now: members(now.voters - {node}, now.learners - {node}, now.given, now.joined)
            )
            return JSONResponse({"members": len(self._roster.members.all)})

    # -- the leader --

    def _leading(self) -> StoreState:
        """The state of this server, which has to lead.

        Raises:
            Refused: if it does not.
        """
        server = server_of(self._host.node)
        if server.role is not Role.LEADER:
            raise Refused(done=False, instead=self._store.leader())
        return server

    async def _settled(self) -> StoreState:
        """The state of this server, which has to lead, once the latest configuration is committed.

        Raises:
            HTTPException: (409) if that takes too long.
            Refused: if this node does not lead.
        """
        self._leading()
        if not await self._comes(lambda: self._roster.is_settled):
            self._leading()
            silent = ", ".join(self._names(await self._silent(self._roster.members.voters)))
            raise HTTPException(
                409, f"not done: another change is under way, and {silent or 'a node'} does not answer"
            )
        return self._leading()

    def _named(self, request: Request) -> Node:
        """The member in the path of a request.

        Raises:
            HTTPException: (404) if there is none.
        """
        name = named(request)
        node = self._roster.node(name)
        if node is None or node not in self._roster.members.all:
            raise HTTPException(404, f"there is no member {name}")
        return node

    def _has(self, server: StoreState, node: Node) -> int:
        """How many entries a member has, as far as the leader knows."""
        return len(server.log) if node == self._host.node.me else server.match_index.get(node, 0)

    def _snapshot(self, server: StoreState, node: Node) -> dict[str, Any]:
        """How far the snapshot for a member that needs it is, once the leader has begun to send it."""
        sent, whole = self._host.figures.progress(self._roster.names[node])
        needs = node != self._host.node.me and server.next_index.get(node, 1) <= server.covered
        return {"snapshot": {"sent": sent, "bytes": whole}} if whole and needs else {}

    async def _change(
        self, change: Callable[[Members], Members], stops: frozenset[Node] = frozenset()
    ) -> None:
        """Change the configuration, and wait until that is committed.  Some nodes are about to stop, and keep their votes.

        Raises:
            HTTPException: (409) if that is not possible, with the reason.
            Refused: if this node does not lead any more, or the outcome is not known.
        """
        if released := self._store.service.released:
            names = ", ".join(sorted(released))
            raise HTTPException(
                409, f"not done: {names} runs an earlier version, which cannot follow.  Upgrade it first"
            )
        new = change(self._roster.members)
        await self._check_living(new.voters, stops)
        tries_until = asyncio.get_running_loop().time() + ANSWERS_S
        while True:
            try:
                await ask(self._host, "", new, self._store.leader)
                return
            except Refused as error:  # a node that gets a vote has to have all entries at that moment
                if error.done is None or asyncio.get_running_loop().time() > tries_until:
                    raise
                self._leading()
                await asyncio.sleep(0.001)

    async def _check_living(self, voters: frozenset[Node], stops: frozenset[Node] = frozenset()) -> None:
        """Check that a majority of these nodes answers, and goes on.

        Raises:
            HTTPException: (409) if not.
        """
        silent = await self._silent(voters, stops)
        if 2 * (len(voters) - len(silent)) <= len(voters):
            names = ", ".join(self._names(silent))
            left = counted(len(voters) - len(silent), "node")
            raise HTTPException(
                409,
                f"not done: without {names} there would be {left} of {len(voters)}, which is no majority",
            )

    async def _silent(self, voters: frozenset[Node], stops: frozenset[Node] = frozenset()) -> list[Node]:
        """The voters that do not answer, if the others are no majority; otherwise perhaps also some that would answer later."""
        heard = self._store.service.heard
        before = Counter(heard)

        def silent() -> list[Node]:
            here = frozenset({self._host.node.me}) - stops
            others = sorted(voters - here, key=number_of)
            return [node for node in others if node in stops or heard[node] == before[node]]

        await self._comes(lambda: 2 * (len(voters) - len(silent())) > len(voters))
        return silent()

    async def _comes(self, condition: Callable[[], bool]) -> bool:
        """Wait until something is so, but not for long."""
        end = asyncio.get_running_loop().time() + ANSWERS_S
        while not condition():
            if asyncio.get_running_loop().time() > end:
                return False
            await asyncio.sleep(LOOKS_S)
        return True

    def _names(self, nodes: Iterable[Node]) -> list[str]:
        return [str(self._roster.name(node)) for node in nodes]


def _usable(text: str) -> str:
    """An address as all nodes will read it in the log.

    Raises:
        ValueError: if they could not.  They would end, and end again at each start.
    """
    address = address_of(text)
    check_host(address.host)
    return str(address)
