"""A running store node: connects the HTTP routes to Raft and the state machine."""

import asyncio
from contextlib import suppress
from functools import partial
from random import SystemRandom
from typing import Any, cast

from checker.lang import Timeout
from impl.calls import Caller, Pending, Refused, submit
from impl.host import Busy, Host
from impl.node import Input
from impl.services.store.kept_leases import downgrade_operation
from impl.services.store.leadership import MonitoredService
from impl.services.store.lease_timer import LeaseTimer, read_clock
from impl.services.store.protocol import encode_command
from impl.services.store.reads import Reads
from impl.services.store.replicated import Replicated
from impl.services.store.roster import Roster
from impl.services.store.server_state import is_leader, server_of
from specs.consensus.raft.server import Role
from specs.consensus.raft.transfer import Transfer
from specs.store import operations as op
from specs.store.machine import State, is_read, perform

MAX_WAITING = 64 << 20
"""Maximum bytes of pending requests. This bounds the memory of a leader that cannot reach its followers."""
OVERHEAD = 10_000
"""Bytes charged per request on top of its size, since a long log uses more memory than its payload."""


TRANSFER_TIMEOUT_S = 1.0
"""Maximum seconds that a stopping leader waits for a leadership transfer."""


async def prepare_shutdown(host: Host) -> None:
    """Prepare for shutdown: end all watches so that they resume elsewhere, transfer leadership, and store what is committed."""
    service = cast(MonitoredService, host.service)
    service.watchers.end()
    await transfer_leadership(host)
    if service.commit_guard is not None:
        await host.persist(service.commit_guard.take_record())


async def transfer_leadership(host: Host) -> None:
    """If this node is the leader, transfer leadership and wait until that completes or times out."""

    if not is_leader(host.node) or len(server_of(host.node).match_index) == 1:
        return
    with suppress(TimeoutError, Busy):  # a halted node accepts no input
        async with asyncio.timeout(TRANSFER_TIMEOUT_S):
            await host.wait_for_room()
            host.submit(Input("", Timeout(Transfer.TRANSFER)))
            while is_leader(host.node):
                await asyncio.sleep(0.005)


class StoreNode:
    """Executes operations and reports status on behalf of the HTTP routes."""

    def __init__(self, host: Host, service: Replicated, roster: Roster) -> None:
        self.host = host
        self.service = service
        self.roster = roster
        self._write_bytes = 0
        self._reads = Reads(host)
        self._clock = SystemRandom().getrandbits(62)  # a new clock ID at each start
        service.on_applied = LeaseTimer(host, lambda: service.applied.state, self._clock).reschedule

    async def execute(self, operation: op.Operation, session: int, serial: int) -> op.Answer:
        """Execute an operation. Reads bypass the log.

        Raises:
            Refused: if the request is rejected or times out.
        """
        if is_read(operation, session):
            pending = Pending(self.leader)
            self.read(pending)
            return perform(await pending.future, operation)[1]
        operation = downgrade_operation(operation, self.service.applied.state.ends, self.host.outdated_peers)
        pending = Pending(self.leader)
        self.write(operation, pending, session, serial)
        answer: op.Answer = await pending.future
        return answer

    async def read_through_log(self) -> State:
        """Return a state that includes every write acknowledged so far, and whose clock is up to date.

        Only log entries advance the clock, so an ordinary read of an idle store would show expired locks as held.

        Raises:
            Refused: if the request is rejected or times out.
        """
        pending = Pending(self.leader)
        self.write(op.Get(""), pending)
        await pending.future
        state: State = self.service.applied.state
        return state

    def write(self, operation: op.Operation, caller: Caller, session: int = 0, serial: int = 0) -> None:
        """Append an operation to the log. The caller receives either the result or a failure."""
        command = encode_command(operation, read_clock(), self._clock, session, serial)
        size = len(command) + OVERHEAD
        if not self._has_room(size):
            caller.refuse(done=False)
            return
        self._write_bytes += size
        submit(self.host, "", command, caller, partial(self._release, size))

    def _release(self, size: int) -> None:
        """Stop counting a finished request towards the pending bytes."""
        self._write_bytes -= size

    def read(self, caller: Caller) -> None:
        """Start a linearizable read. The caller receives a state that includes every write acknowledged so far."""
        if self._has_room(0):
            self._reads.add(caller)
        else:
            caller.refuse(done=False)

    async def is_current(self, beats: int) -> bool:
        """True if this node is still in contact with the cluster.

        A leader must get its leadership confirmed. Any other node must have received a heartbeat since its
        count of them was `beats`.
        """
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
        """True if another request of `length` bytes fits under `MAX_WAITING`."""
        pending = self._write_bytes + len(self._reads) * OVERHEAD + self.service.waiting.bytes
        return pending + length <= MAX_WAITING

    def leader(self) -> str | None:
        """Return the leader's URL, or None if the leader is unknown or is this node."""
        leader = self.service.leader
        return None if leader is None or leader == self.host.node.me else self.roster.url(leader)

    def status(self) -> dict[str, Any]:
        """Return the node's status for `/v1/status`."""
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
