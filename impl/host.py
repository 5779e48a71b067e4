"""The environment of a node on a real machine: sockets, a disk and clocks.

One asyncio loop does all the work except disk writes, which run on an executor thread. Events that arrive
during a write form the next batch (group commit), so under load writes get larger, not more frequent.

A leader replicates new entries, and answers requests for earlier ones, while its own write is in flight
(`early` and `during_write` in `impl.node.Service`).

A node sends nothing else that is new until the write is durable, and a large write can outlast the peers'
election timeout. The node therefore resends its last heartbeats during the write. This is safe because
protocols with heartbeats tolerate duplicated messages.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from random import SystemRandom
from typing import Any

from checker.lang import CancelTimer, Receive, Send, SetTimer, Sort
from impl.countdowns import find_countdowns
from impl.gc_tuning import long_lived_objects
from impl.monitoring.metrics import NodeMetrics
from impl.node import Batch, Changes, Input, Instance, Node, Records, Service, Step, run
from impl.storage.archive import Archive
from impl.storage.disk import Disk
from impl.storage.journal import Journal, NullJournal
from impl.timers import Delays, Timers

MAX_WAITING = 10_000
"""Maximum number of queued events. At the limit the node stops reading from its peers and rejects requests."""
MAX_BYTES = 16 << 20
"""Maximum size of the queued messages in bytes. A leader retransmits until it gets an acknowledgement, which
a slow disk delays.
"""

LONGEST_WRITE_S = 10
"""Seconds for which a node keeps sending heartbeats during one write. After that the disk has probably
failed, and another node should take over.
"""


class Busy(Exception):
    """The node cannot accept a request, because its inbox is full or it has halted."""


class Host:
    """Runs one node."""

    def __init__(
        self,
        node: Node,
        service: Service,
        archive: Archive,
        disk: Disk,
        delays: Delays,
        names: Mapping[Sort, str],
        send: Callable[[str, str, Any], None],
        journal: Journal | NullJournal,
        deferrable_timers: Collection[Any] = (),
        heartbeat: Any = None,
        idle_slowdown: float = 1,
    ) -> None:
        """`send` takes the receiver's name, the instance and the message, and passes the message to the network.

        `deferrable_timers` wait for a peer's message, as the election timer does. `heartbeat` is the timer that
        triggers heartbeats. `idle_slowdown` stretches the timers of instances without requests.
        """
        self._deferrable_timers = deferrable_timers
        self._send = send
        self.outdated_peers: Collection[str] = ()  # connected, and of a lower `greetings.LEVEL`
        self._journal = journal
        self.node = node
        node.keeps_states = not isinstance(journal, NullJournal)  # a journal reads the state after each step
        self.service = service
        self.metrics = NodeMetrics()
        self._archive = archive
        self._disk = disk
        self._names = names
        self._members = {name: member for member, name in names.items()}
        self._inbox: list[Input] = []
        self._bytes = 0
        self._has_input = asyncio.Event()
        self._has_room = asyncio.Event()
        self._has_room.set()
        self._may_send = asyncio.Event()
        self._may_send.set()
        self.halted = False
        self._writer = ThreadPoolExecutor(1, thread_name_prefix="disk")  # one thread keeps writes in order
        self._loop = loop = asyncio.get_running_loop()
        self._timers = Timers(
            delays,
            SystemRandom(),
            loop.time,
            loop.call_later,
            self._enqueue,
            idle_slowdown,
            find_countdowns(node),
        )
        node.on_timers_set = self._timers.apply
        self._heartbeat = heartbeat
        _, self._heartbeat_interval = delays.get(heartbeat, (0, 0))
        self._heartbeats: dict[Instance, Sequence[Send[Any, Any]]] = {}
        self._early: list[Step] = []  # steps whose messages were sent before the write finished

    async def run(self) -> None:
        """Recover the state from disk and run the node.

        Raises:
            DiskError: if the disk fails. No message that depends on the last write was sent.
        """
        with long_lived_objects():
            records = self._disk.load()
            self.node.states.update(self._archive.states(records))
        self._journal.starts(self.node.states, records)
        try:
            await run(self.node, self.service, records, self)
        finally:
            self._timers.stop()
            self._writer.shutdown()
            self._disk.close()

    # -- pausing and halting --

    def hold(self) -> None:
        """Hold back all messages and replies until `resume` is called."""
        self._may_send.clear()

    def resume(self) -> None:
        """Resume sending messages and replies, unless the node has halted."""
        if not self.halted:
            self._may_send.set()

    def is_sending(self) -> bool:
        """True unless the node is held or halted."""
        return self._may_send.is_set()

    async def read_records(self) -> Records:
        """Return the contents of the disk, after the writes that have begun."""
        return await self._loop.run_in_executor(self._writer, self._disk.load)

    def halt(self) -> None:
        """Stop sending for good and reject all requests. The node must be replaced."""
        self.halted = True
        self._may_send.clear()

    async def persist(self, records: Changes) -> None:
        """Write records outside any protocol step, and wait until they are durable."""
        # Shielded: the caller has already updated its memory, so the write must survive cancellation.
        await asyncio.shield(self._loop.run_in_executor(self._writer, self._disk.write, records))

    # -- inputs --

    def has_room(self) -> bool:
        """True if the inbox can take another message."""
        return self._has_room.is_set()

    async def wait_for_room(self) -> None:
        """Wait until the inbox can take another message."""
        while not self._has_room.is_set():  # another waiting task may have refilled the inbox
            await self._has_room.wait()

    def deliver(self, sender: str, instance: str, message: Any, length: int) -> None:
        """Queue a message from a peer. `length` is its size in bytes."""
        if sender not in self._members:  # the sender has joined the cluster in the meantime
            self._members = {name: member for member, name in self._names.items()}
        self._bytes += length
        self._enqueue(Input(instance, Receive(self._members[sender], message)))

    def note_peer_alive(self) -> None:
        """Restart the election timers: a large message is arriving, so its sender is alive."""
        self._timers.postpone(self._deferrable_timers)

    def note_peer_lost(self) -> None:
        """Wake all instances, since some may have to fail over."""
        for instance in self.node.states:
            self._timers.wake(instance)

    def submit(self, input_: Input) -> None:
        """Queue a client request.

        Raises:
            Busy: if the inbox is full or the node has halted.
        """
        if self.halted or not self._has_room.is_set():
            raise Busy
        self._timers.wake(input_.instance)
        self._enqueue(input_)

    def _enqueue(self, input_: Input) -> None:
        if self.halted:
            return
        self._inbox.append(input_)
        self._has_input.set()
        if len(self._inbox) >= MAX_WAITING or self._bytes >= MAX_BYTES:
            self._has_room.clear()

    # -- the environment of `impl.node.run` --

    async def write(self, batch: Batch, records: Changes) -> None:
        """Make a batch durable, then wait until this node is allowed to send."""
        await self._write(batch, records)
        await self._may_send.wait()

    async def _write(self, batch: Batch, records: Changes) -> None:
        self.metrics.turns += 1
        self._timers.forget(batch.forgotten)
        records = {**self._journal.add(batch), **records}
        if not records and not self._archive.may_change(batch):
            return
        self._send_early(batch.early)
        started = self.metrics.write_began = time.perf_counter()
        pending_write = self._loop.run_in_executor(self._writer, self._store, batch, records)
        self._schedule_heartbeats(pending_write, started + LONGEST_WRITE_S)
        if self._may_send.is_set():
            self.service.during_write(batch)
        has_written = await pending_write
        self.metrics.write_began = None
        if has_written:
            # Deferred, so that recording the latency does not delay the messages.
            self._loop.call_soon(self.metrics.writes.observe, time.perf_counter() - started)

    def _send_early(self, steps: Sequence[Step]) -> None:
        """Send the messages that need not wait for the write, unless the node is held or halted."""
        if self._may_send.is_set():
            self._early = [*steps]
            for step in steps:
                self._send_all(step.instance, sends_of(step))

    def _store(self, batch: Batch, records: Changes) -> bool:
        """Write a batch on the disk thread. Returns True if anything changed."""
        changes = {**self._archive.changes(batch), **records}
        self._disk.write(changes)
        return bool(changes)

    def _schedule_heartbeats(self, writing: asyncio.Future[bool], until: float) -> None:
        """Resend the last heartbeats at the heartbeat interval until the write completes."""
        if self._heartbeats:
            self._loop.call_later(self._heartbeat_interval, self._resend_heartbeats, writing, until)

    def _resend_heartbeats(self, writing: asyncio.Future[bool], until: float) -> None:
        if not writing.done() and time.perf_counter() < until:
            for instance, sent in self._heartbeats.items():
                self._send_all(instance, sent)
            self._schedule_heartbeats(writing, until)

    def _send_all(self, instance: Instance, sent: Sequence[Send[Any, Any]]) -> None:
        if self.halted:
            return
        for effect in sent:
            self._send(self._names[effect.to], instance, effect.message)

    async def inputs(self) -> Sequence[Input]:
        """Wait for inputs, and return all of them."""
        await self._has_input.wait()
        self._has_input.clear()
        self._has_room.set()
        inputs, self._inbox, self._bytes = self._inbox, [], 0
        return inputs

    def perform(self, step: Step) -> None:
        """Apply the effects of a step: send its messages and set its timers."""
        instance = step.instance
        sent = sends_of(step)
        if self._early and self._early[0] is step:
            del self._early[0]
        elif sent:
            self._send_all(instance, sent)
        self._timers.apply(instance, step.effects)
        for effect in step.effects:
            match effect:
                case SetTimer(timer) if timer is self._heartbeat and sent:
                    self._heartbeats[instance] = sent
                case CancelTimer(timer) if timer is self._heartbeat:
                    self._heartbeats.pop(instance, None)


def sends_of(step: Step) -> Sequence[Send[Any, Any]]:
    """Return the `Send` effects of a step."""
    return [effect for effect in step.effects if isinstance(effect, Send)]
