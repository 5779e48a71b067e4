"""A cluster in simulated time: hosts with clocks, timers and disks, and the network between them.

`Host` is the environment of `impl.node.run`.  It drives that coroutine by hand: the coroutine waits for simulated
disks and messages, and goes on when they are ready.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from random import Random
from typing import Any, Protocol, TypeVar

from attrs import frozen

from checker.lang import Receive, Send
from impl.cluster.identity import Introduction
from impl.node import Batch, Changes, Input, Node, Service, Step, run
from impl.simulation.clockwork import Clockwork, pause
from impl.simulation.faults import Crash, Fault, Faults, LostDisk, Partition, Pause
from impl.simulation.lost_disks import Memory
from impl.storage.archive import Archive
from impl.timers import Delays, Timers

T = TypeVar("T")

PACKED = 0.1
"""The share of messages that are packed and unpacked, as between real nodes: that takes longer than the rest of a simulation."""


@frozen
class Parts:
    """The parts of a node that starts."""

    node: Node
    service: Service
    archive: Archive
    over_the_wire: Callable[[Any], Any] = lambda message: message  # packs and unpacks a message


class Journal(Protocol):
    """Records the steps of all nodes."""

    def starts(self, me: Any, states: Mapping[str, Any]) -> None:
        """A node starts, with the states on its disk."""

    def add(self, me: Any, batch: Batch) -> None:
        """Add the steps of a batch, before it is written."""


AGAIN = 0.05
"""Seconds after which a disk is lost that could not be lost yet."""


class NodeFailed(Exception):
    """A node has ended with an exception, which no simulated fault has caused."""


class Cluster:
    """Hosts, and the network between them."""

    def __init__(
        self,
        make: Callable[[Any], Parts],
        nodes: Sequence[Any],
        delays: Delays,
        faults: Faults,
        chance: Random,
        journal: Journal,
    ) -> None:
        self.clockwork = Clockwork()
        self.make = make
        self.delays = delays
        self.faults = faults
        self.chance = chance
        self.journal = journal
        self._cuts: list[frozenset[Any]] = []
        self._latest: dict[tuple[Any, Any], float] = {}
        self.hosts = {me: Host(self, me) for me in nodes}

    def start(self, faults: Sequence[Fault]) -> None:
        """Start all nodes, and plan the faults."""
        for host in self.hosts.values():
            host.start()
        for fault in faults:
            self.clockwork.after(fault.at, partial(self._strike, fault))

    def _strike(self, fault: Fault) -> None:
        match fault:
            case Crash():
                self._numbered(fault.node).crash(written=fault.written, lasts=fault.lasts)
            case Pause():
                self._numbered(fault.node).pause(fault.lasts)
            case LostDisk():
                self._lose_disk(fault)
            case Partition():
                cut = frozenset(self._numbered(number).me for number in fault.nodes)
                self._cuts.append(cut)
                self.clockwork.after(fault.lasts, lambda: self._cuts.remove(cut))

    def _lose_disk(self, fault: LostDisk) -> None:
        """A node loses its disk, unless that would have to stay unnoticed, or most of the disks were lost then."""
        victim, lives = self._numbered(fault.node), sum(host.disks - 1 for host in self.hosts.values())
        if victim.up and any(host.up and host.memory.is_guarded() for host in self.hosts.values()):
            if victim.disks == 1 and 2 * (lives + 1) < len(self.hosts):
                victim.lose_disk(fault.lasts)
        else:
            self.clockwork.after(AGAIN, partial(self._lose_disk, fault))

    def _numbered(self, number: int) -> Host:
        return [*self.hosts.values()][number]

    def send(self, sender: Any, to: Any, input_: Input) -> None:
        """Give a message to the network, which may lose, delay or repeat it."""
        if any((sender in cut) != (to in cut) for cut in self._cuts):
            return
        chance, faults = self.chance.random, self.faults
        if chance() < faults.lossy:
            return
        for _ in range(2 if chance() < faults.duplicating else 1):
            delay = self.chance.uniform(*faults.delay) * (10 if chance() < 0.05 else 1)
            if faults.fifo:
                arrives = max(self.clockwork.now + delay, self._latest.get((sender, to), 0))
                self._latest[sender, to] = arrives
                delay = arrives - self.clockwork.now
            self.clockwork.after(
                delay, partial(self.hosts[to].receive, self.hosts[sender].introduction(), input_)
            )


class Host:
    """One node's machine: a clock that drifts, a disk that takes its time, an inbox."""

    def __init__(self, cluster: Cluster, me: Any) -> None:
        self.cluster = cluster
        self.me = me
        self.up = False
        self.records: dict[str, bytes] = {}
        self.disks = 1
        self._rate = 1 + cluster.chance.uniform(-1, 1) * cluster.faults.drift
        self._paused_until = 0.0
        self._writing: Changes = {}
        self._early: list[Step] = []  # steps whose messages have left before they were written

    def clock(self) -> float:
        """Seconds, as this machine counts them."""
        return self.cluster.clockwork.now * self._rate

    def _by_my_clock(self, seconds: float, action: Callable[[], None]) -> None:
        self.cluster.clockwork.after(seconds / self._rate, action)

    # -- faults and inputs --

    def start(self) -> None:
        """Run the node with the states on the disk."""
        self.parts = self.cluster.make(self.me)
        self.parts.node.states.update(self.parts.archive.states(self.records))
        if self.cluster.faults.lost_disks:
            self.memory = Memory(
                repr(self.me), [repr(node) for node in self.cluster.hosts], self.records, self.disks
            )
        if self.disks == 1:
            self.cluster.journal.starts(self.me, self.parts.node.states)
        self.up = True
        self._inbox: list[Input] = []
        self._early = []
        self._timers = Timers(
            self.cluster.delays, self.cluster.chance, self.clock, self._by_my_clock, self.hear
        )
        self._idle = False
        self._life = run(self.parts.node, self.parts.service, dict(self.records), self)
        self._go_on()

    def crash(self, *, written: bool, lasts: float) -> None:
        """Stop, with or without the present write on the disk, and start again later."""
        if not self.up:
            return
        if written:
            self._store()
        self.up = False
        self._timers.stop()
        self._writing = {}
        self._life.close()
        self.cluster.clockwork.after(lasts, self.start)

    def lose_disk(self, lasts: float) -> None:
        """Stop, and start again later on an empty disk.  The log of the node ends here: the others do not hear it any more."""
        self.crash(written=False, lasts=lasts)
        self.records.clear()
        self.disks += 1

    def introduction(self) -> Introduction | None:
        """What the node says of itself with each message, where disks can be lost."""
        return self.memory.introduction() if self.cluster.faults.lost_disks else None

    def receive(self, introduction: Introduction | None, input_: Input) -> None:
        """Hear a message, unless its sender has lost its memory."""
        if introduction is None or (self.up and self.memory.admits(introduction)):
            self.hear(input_)

    def pause(self, lasts: float) -> None:
        """Do nothing for a while."""
        self._paused_until = max(self._paused_until, self.cluster.clockwork.now + lasts)

    def hear(self, input_: Input) -> None:
        """Add an input, which the node handles when it has time."""
        if self.up:
            self._inbox.append(input_)
            if self._idle:
                self._idle = False
                self._soon(0, self._life)

    def _soon(self, seconds: float, life: Any) -> None:
        """Let the node go on after a time, unless it has crashed meanwhile.  A paused node goes on after its pause."""

        def go_on() -> None:
            if life is not self._life or not self.up:
                return
            left = self._paused_until - self.cluster.clockwork.now
            if left > 0:
                self._soon(left, life)
            else:
                self._go_on()

        self.cluster.clockwork.after(seconds, go_on)

    def _go_on(self) -> None:
        self.compute(partial(self._life.send, None))

    def compute(self, work: Callable[[], T]) -> T:
        """Run code of this node.

        Raises:
            NodeFailed: if that code raises.
        """
        try:
            return work()
        except Exception as error:
            raise NodeFailed(f"{self.me} fails by itself: {type(error).__name__}: {error}") from error

    def _store(self) -> None:
        for key, value in self._writing.items():
            if value is None:
                self.records.pop(key, None)
            else:
                self.records[key] = value
        self._writing = {}

    # -- the environment of `impl.node.run` --

    async def write(self, batch: Batch, records: Changes) -> None:
        """Write all changes to the disk, which takes its time."""
        if self.disks == 1:
            self.cluster.journal.add(self.me, batch)
        self._writing = {**self.parts.archive.changes(batch), **records}
        if self._writing:
            self._early = [*batch.early]
            for step in self._early:
                self._send(step)
            self.parts.service.during_write(batch)
            self._soon(self.cluster.chance.uniform(*self.cluster.faults.sync), self._life)
            await pause()
            self._store()

    async def inputs(self) -> Sequence[Input]:
        """Wait for inputs, and return all of them."""
        if not self._inbox:
            self._idle = True
            await pause()
        taken, self._inbox = self._inbox, []
        return taken

    def perform(self, step: Step) -> None:
        """Set timers and send messages, as the effects say."""
        self._timers.follow(step.instance, step.effects)
        if self._early and self._early[0] is step:
            del self._early[0]
        else:
            self._send(step)

    def _send(self, step: Step) -> None:
        for effect in step.effects:
            if isinstance(effect, Send):
                message = effect.message
                if self.cluster.chance.random() < PACKED:
                    message = self.parts.over_the_wire(message)
                self.cluster.send(self.me, effect.to, Input(step.instance, Receive(self.me, message)))
