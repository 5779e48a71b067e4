"""The environment of a node on a real machine: sockets, a disk, clocks.

One asyncio loop does all the work, except that an executor thread writes to the disk. Events that arrive during a
write become the next batch.  So a busy node writes more at once, and not more often.

New entries of a leader leave while they are written, and earlier ones are answered (`early` and `during_write` of
`impl.node.Service`).

A large write can take longer than the other nodes wait for a heartbeat, and a node sends nothing new before the write
is complete.  So the node repeats its last heartbeats meanwhile.  Networks repeat messages too, and protocols with
heartbeats allow that.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from random import SystemRandom
from typing import Any

from checker.lang import CancelTimer, Receive, Send, SetTimer, Sort
from impl.gc_tuning import lasting_values
from impl.monitoring.metrics import Figures
from impl.node import Batch, Changes, Input, Instance, Node, Service, Step, run
from impl.storage.archive import Archive
from impl.storage.disk import Disk
from impl.storage.journal import Journal, Silence
from impl.timers import Delays, Timers

MAX_WAITING = 10_000
"""Events that may wait for the node.  At this number it stops reading from its peers, and refuses requests."""
MAX_BYTES = 16 << 20
"""The same limit in bytes of messages: a leader repeats messages until they are confirmed, and a slow disk confirms late."""

LONGEST_WRITE_S = 10
"""Seconds for which a node sends heartbeats during a write.  After that its disk is probably broken, and another node should take over."""


class Busy(Exception):
    """Too many requests wait already."""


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
        journal: Journal | Silence,
        patient: Collection[Any] = (),
        heartbeat: Any = None,
    ) -> None:
        """`send` gives a message to the network: the receiver's name, the instance, the message.

        `patient` are the timers that wait for messages of other nodes.  `heartbeat` is the timer upon which the node
        sends its heartbeats.
        """
        self._patient = patient
        self._send = send
        self._journal = journal
        self.node = node
        self.service = service
        self.figures = Figures()
        self._archive = archive
        self._disk = disk
        self._names = names
        self._members = {name: member for member, name in names.items()}
        self._inbox: list[Input] = []
        self._bytes = 0
        self._some = asyncio.Event()
        self._room = asyncio.Event()
        self._room.set()
        self._takes_part = asyncio.Event()
        self._takes_part.set()
        self.halted = False
        self._writer = ThreadPoolExecutor(1, thread_name_prefix="disk")  # one thread keeps writes in order
        self._loop = loop = asyncio.get_running_loop()
        self._timers = Timers(delays, SystemRandom(), loop.time, loop.call_later, self._happens)
        self._heartbeat = heartbeat
        _, self._pause = delays.get(heartbeat, (0, 0))
        self._heartbeats: dict[Instance, Sequence[Send[Any, Any]]] = {}
        self._early: list[Step] = []  # steps whose messages have left before they were written

    async def run(self) -> None:
        """Run the node with the states on the disk.

        Raises:
            DiskError: if the disk fails.  No message that depends on the last write was sent.
        """
        with lasting_values():
            records = self._disk.load()
            self.node.states.update(self._archive.states(records))
        self._journal.starts(self.node.states, records)
        try:
            await run(self.node, self.service, records, self)
        finally:
            self._timers.stop()
            self._writer.shutdown()
            self._disk.close()

    # -- whether the node takes part --

    def hold(self) -> None:
        """Send and answer nothing until `go_on`."""
        self._takes_part.clear()

    def go_on(self) -> None:
        """Send and answer, unless the node was halted."""
        if not self.halted:
            self._takes_part.set()

    def halt(self) -> None:
        """Send and answer nothing any more, and refuse all requests: another node has to take the place of this one."""
        self.halted = True
        self._takes_part.clear()

    async def keep(self, records: Changes) -> None:
        """Write records that belong to no step, and wait until they are on the disk."""
        # Shielded: the caller has already updated its memory, so the write must survive cancellation.
        await asyncio.shield(self._loop.run_in_executor(self._writer, self._disk.write, records))

    # -- inputs --

    def has_room(self) -> bool:
        """Whether there is room for another message."""
        return self._room.is_set()

    async def room(self) -> None:
        """Wait until there is room for another message."""
        while not self._room.is_set():  # another task that waited may have filled the room again
            await self._room.wait()

    def hear(self, sender: str, instance: str, message: Any, length: int) -> None:
        """A message of so many bytes has arrived."""
        if sender not in self._members:  # it has joined the cluster since
            self._members = {name: member for member, name in self._names.items()}
        self._bytes += length
        self._happens(Input(instance, Receive(self._members[sender], message)))

    def wait(self) -> None:
        """A long message is arriving, so its sender is alive: put off the timers that wait for a message."""
        self._timers.put_off(self._patient)

    def ask(self, input_: Input) -> None:
        """A client sends a request.

        Raises:
            Busy: if too many inputs wait already.
        """
        if self.halted or not self._room.is_set():
            raise Busy
        self._happens(input_)

    def _happens(self, input_: Input) -> None:
        if self.halted:
            return
        self._inbox.append(input_)
        self._some.set()
        if len(self._inbox) >= MAX_WAITING or self._bytes >= MAX_BYTES:
            self._room.clear()

    # -- the environment of `impl.node.run` --

    async def write(self, batch: Batch, records: Changes) -> None:
        """Write all changes, and wait until they are on the disk, and until this node may take part."""
        await self._write(batch, records)
        await self._takes_part.wait()

    async def _write(self, batch: Batch, records: Changes) -> None:
        self.figures.turns += 1
        self._timers.forget(batch.forgotten)
        records = {**self._journal.add(batch), **records}
        if not records and not self._archive.may_change(batch):
            return
        self._send_early(batch.early)
        began = self.figures.write_began = time.perf_counter()
        writing = self._loop.run_in_executor(self._writer, self._store, batch, records)
        self._repeat_later(writing, began + LONGEST_WRITE_S)
        if self._takes_part.is_set():
            self.service.during_write(batch)
        has_written = await writing
        self.figures.write_began = None
        if has_written:
            self._loop.call_soon(self.figures.writes.took, time.perf_counter() - began)  # messages go first

    def _send_early(self, steps: Sequence[Step]) -> None:
        """Send the messages that need not wait for the write, if this node takes part."""
        if self._takes_part.is_set():
            self._early = [*steps]
            for step in steps:
                self._send_all(step.instance, sent_in(step))

    def _store(self, batch: Batch, records: Changes) -> bool:
        """Write the changes; returns whether there were any."""
        changes = {**self._archive.changes(batch), **records}
        self._disk.write(changes)
        return bool(changes)

    def _repeat_later(self, writing: asyncio.Future[bool], until: float) -> None:
        """Send the last heartbeats again at the usual interval, until the write is complete."""
        if self._heartbeats:
            self._loop.call_later(self._pause, self._repeat, writing, until)

    def _repeat(self, writing: asyncio.Future[bool], until: float) -> None:
        if not writing.done() and time.perf_counter() < until:
            for instance, sent in self._heartbeats.items():
                self._send_all(instance, sent)
            self._repeat_later(writing, until)

    def _send_all(self, instance: Instance, sent: Sequence[Send[Any, Any]]) -> None:
        for effect in () if self.halted else sent:
            self._send(self._names[effect.to], instance, effect.message)

    async def inputs(self) -> Sequence[Input]:
        """Wait for inputs, and return all of them."""
        await self._some.wait()
        self._some.clear()
        self._room.set()
        taken, self._inbox, self._bytes = self._inbox, [], 0
        return taken

    def perform(self, step: Step) -> None:
        """Send messages and set timers, as the effects say."""
        instance = step.instance
        sent = sent_in(step)
        if self._early and self._early[0] is step:
            del self._early[0]
        elif sent:
            self._send_all(instance, sent)
        self._timers.follow(instance, step.effects)
        for effect in step.effects:
            match effect:
                case SetTimer(timer) if timer is self._heartbeat and sent:
                    self._heartbeats[instance] = sent
                case CancelTimer(timer) if timer is self._heartbeat:
                    self._heartbeats.pop(instance, None)


def sent_in(step: Step) -> Sequence[Send[Any, Any]]:
    """The messages of a step."""
    return [effect for effect in step.effects if isinstance(effect, Send)]
