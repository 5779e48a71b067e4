"""One running node of the store: Raft, the state machine, HTTP."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from random import SystemRandom
from typing import Any, cast

from starlette.exceptions import HTTPException

from checker.lang import Timeout
from impl.calls import Caller, Pending, Refused, give
from impl.host import Busy, Host
from impl.node import Input
from impl.services.store import operations as op
from impl.services.store.lease_timer import PassingTime, read_clock
from impl.services.store.machine import is_read, perform
from impl.services.store.protocol import command_of
from impl.services.store.reads import Reads
from impl.services.store.replicated import Replicated
from impl.services.store.roster import Roster
from impl.services.store.server_state import is_leader, server_of
from specs.consensus.raft_server import Role
from specs.consensus.raft_transfer import Transfer

MAX_WAITING = 64 << 20
"""Bytes of requests that may wait for their commit or their answer.  This limits a leader that cannot reach the others."""
OVERHEAD = 10_000
"""Bytes that are added for each request: a long log takes more memory than its bytes."""


HANDS_OVER_S = 1.0
"""Seconds, at most, for which a leader that stops waits for the next one."""


async def leave(host: Host) -> None:
    """A node is about to stop: those who watch here go on at another node, and another one leads."""
    cast(Replicated, host.service).watchers.end()
    await hand_over(host)


async def hand_over(host: Host) -> None:
    """If a node leads, let another one take its place, and wait until it does, or until that takes too long."""

    if not is_leader(host.node) or host.service.released or len(server_of(host.node).match_index) == 1:
        return
    with suppress(TimeoutError, Busy):  # a node that was halted takes no input
        async with asyncio.timeout(HANDS_OVER_S):
            await host.room()
            host.ask(Input("", Timeout(Transfer.TRANSFER)))
            while is_leader(host.node):
                await asyncio.sleep(0.005)


class StoreNode:
    """The operations and the status of a node, for HTTP."""

    def __init__(self, host: Host, service: Replicated, roster: Roster) -> None:
        self.host = host
        self.service = service
        self.roster = roster
        self._waiting = 0
        self._reads = Reads(host)
        self._clock = SystemRandom().getrandbits(62)  # a different number after each start
        service.time_passes = PassingTime(host, lambda: service.applied.state, self._clock).look

    async def ask(self, operation: op.Operation, session: int, serial: int) -> op.Answer:
        """Execute an operation.  A read is answered without an entry in the log, if all nodes know how.

        Raises:
            Refused: if there is no answer.
        """
        if is_read(operation, session) and not self.service.released:
            pending = Pending(self.leader)
            self.read(pending)
            return perform(await pending.future, operation)[1]
        if isinstance(operation, op.Transact):
            self._check_others()
        pending = Pending(self.leader)
        self.write(operation, pending, session, serial)
        answer: op.Answer = await pending.future
        return answer

    def write(self, operation: op.Operation, caller: Caller, session: int = 0, serial: int = 0) -> None:
        """Put an operation into the log.  The caller hears the answer, or that there is none."""
        command = command_of(operation, read_clock(), self._clock, session, serial)
        size = len(command) + OVERHEAD
        if not self._has_room(size):
            caller.refuse(done=False)
            return
        self._waiting += size
        give(self.host, "", command, caller, partial(self._forget, size))

    def _forget(self, size: int) -> None:
        """Count a request of this size no more."""
        self._waiting -= size

    def _check_others(self) -> None:
        """Check that all nodes know transactions, and keys that expire.

        Raises:
            HTTPException: (503) if a node runs a released version, which cannot read them in the log.
        """
        if self.service.released:
            names = ", ".join(sorted(self.service.released))
            raise HTTPException(
                503, f"not done: upgrade {names} first, which cannot read transactions or leases of keys"
            )

    def read(self, caller: Caller) -> None:
        """Let a client wait for the state of the store, which has all writes that were answered before."""
        if self._has_room(0):
            self._reads.add(caller)
        else:
            caller.refuse(done=False)

    async def is_current(self, beats: int) -> bool:
        """Whether this node still follows the others: it leads them, or has heard a leader more often than so many times."""
        if server_of(self.host.node).role is not Role.LEADER:
            return self.service.beats > beats
        pending = Pending(self.leader)
        self.read(pending)
        try:
            await pending.future
        except Refused:
            return False
        return True

    def _has_room(self, length: int) -> bool:
        """Whether another request of so many bytes may wait."""
        return (
            self._waiting + len(self._reads) * OVERHEAD + self.service.waiting.bytes + length <= MAX_WAITING
        )

    def leader(self) -> str | None:
        """The URL of the node that leads, as far as this one knows."""
        leader = self.service.leader
        return None if leader is None or leader == self.host.node.me else self.roster.url(leader)

    def status(self) -> dict[str, Any]:
        """The status of a server."""
        server = server_of(self.host.node)
        leads = server.role is Role.LEADER
        return {
            "role": "learner" if self.roster.learns(self.host.node.me) else server.role.value,
            "term": server.current_term,
            "leader": self.roster.name(self.host.node.me if leads else self.service.leader),
            "log": len(server.log),
            "committed": server.commit_index,
            "compacted": server.covered,
            "keys": len(self.service.applied.state.entries),
        }
