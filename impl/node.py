"""A node: events go in, the protocol's `step` says what follows, effects go out.

The rule it keeps is the contract of `checker.lang.protocol`: the durable fields that a step has changed are on stable storage
before anything of that step is sent or answered.  Steps that are due together are written together, as one batch.  For the
protocol, a crash before that write comes before these steps: the messages that caused them are lost.

A service may name steps whose messages can leave during the write (`Service.early`).  It has to know that the protocol allows that.

The same loop runs on sockets and disks (`impl.host`) and in simulated time (`impl.simulation`).  It knows neither of them, and no
protocol.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from typing import Any, Protocol

from attrs import Factory, define, frozen

from checker.lang import CancelTimer, NodeProtocol, Receive, Reply, Request, Send, SetTimer, Start, Timeout

Instance = str
"""Which run of the protocol: a transaction, say.  A protocol that runs once has the instance ``""``."""

Event = Start | Receive[Any, Any] | Timeout[Any] | Request[Any]
Effect = Send[Any, Any] | SetTimer[Any] | CancelTimer[Any] | Reply[Any]

Records = Mapping[str, bytes]
"""The contents of stable storage, by key."""
Changes = Mapping[str, bytes | None]
"""Records to be written, by key; None deletes."""


@frozen
class Input:
    """An event for one instance.

    `caller` is the client that waits for the answer to a request.  `timer_version` belongs to a timeout: how often the timer had
    been set or cancelled when it fired.  If that has happened again since, the timeout has no effect.
    """

    instance: Instance
    event: Event
    caller: Any = None
    timer_version: int | None = None


@frozen
class Step:
    """A step that an instance has taken: its state before and after, and the effects."""

    instance: Instance
    event: Event
    caller: Any
    before: Any
    after: Any
    effects: tuple[Effect, ...]


@define
class Batch:
    """Steps that are written together, and the requests that the protocol refused.

    `forgotten` are the instances whose records are deleted in the same write.
    The messages of the steps in `early` may leave during that write.
    """

    steps: list[Step] = Factory(list)
    refused: list[Input] = Factory(list)
    forgotten: Collection[Instance] = ()
    early: Sequence[Step] = ()


class Node:
    """The states of a node's instances, and the timers that are set.  Nothing but the protocol's `step` changes them."""

    def __init__(self, protocol: NodeProtocol[Any, Any, Any, Any, Any, Any], me: Any) -> None:
        self.protocol = protocol
        self.me = me
        self.states: dict[Instance, Any] = {}
        self.over: Container[Instance] = ()
        """Instances that the service has forgotten.  What still arrives for them is lost."""
        self._started: set[Instance] = set()  # since this node has started
        self._timers: set[tuple[Instance, Any]] = set()
        self._timer_versions: Counter[tuple[Instance, Any]] = Counter()

    def handle(
        self,
        inputs: Iterable[Input],
        timers_before: Callable[[Input], Iterable[Any]] = lambda input_: (),
        batch: Batch | None = None,
    ) -> Batch:
        """Take one step for each input, in their order, in a new batch or at the end of a given one.

        `timers_before` names the timers that fire before an input.  An instance that is new, or has had no input since a
        restart, starts first.
        """
        batch = batch or Batch()
        for input_ in inputs:
            if input_.instance in self.over:
                if isinstance(input_.event, Request):
                    batch.refused.append(input_)
                continue
            if input_.instance not in self._started:
                self._started.add(input_.instance)
                self.states.setdefault(input_.instance, self.protocol.boot(self.me))
                if not isinstance(input_.event, Start):
                    self._step(batch, Input(input_.instance, Start()))
            for timer in timers_before(input_):
                self._step(batch, Input(input_.instance, Timeout(timer)))
            self._step(batch, input_)
        return batch

    def forget(self, instances: Collection[Instance]) -> None:
        """Free the memory of instances that are over."""
        for instance in instances:
            self.states.pop(instance, None)
            self._started.discard(instance)
        if instances:
            self._timers = {which for which in self._timers if which[0] not in instances}
            for which in [which for which in self._timer_versions if which[0] in instances]:
                del self._timer_versions[which]

    def _step(self, batch: Batch, input_: Input) -> None:
        instance, event = input_.instance, input_.event
        if isinstance(event, Timeout):
            which = (instance, event.timer)
            if which not in self._timers or input_.timer_version not in {None, self._timer_versions[which]}:
                return  # an earlier step has cancelled the timer, or set it again
            self._timers.remove(which)
        before = self.states[instance]
        step = self.protocol.step(self.me, before, event)
        if step is None:
            batch.refused.append(input_)
            return
        after, effects = step
        self.states[instance] = after
        self._set_timers(instance, effects)
        batch.steps.append(Step(instance, event, input_.caller, before, after, effects))

    def _set_timers(self, instance: Instance, effects: Iterable[Effect]) -> None:
        for effect in effects:
            if isinstance(effect, SetTimer | CancelTimer):
                which = (instance, effect.timer)
                self._timer_versions[which] += 1
                (self._timers.add if isinstance(effect, SetTimer) else self._timers.discard)(which)


class Service:
    """The application above a protocol: a database, a bank.  It sees the steps of a node, and controls only when timers fire.

    This one serves nobody, on a protocol that runs once.
    """

    released: Collection[str] = ()
    """Connected nodes that run a released version, which does not know all messages."""

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """The node starts, with the states and records from its disk.  Returns the first inputs."""
        return [Input("", Start())]

    def timers_before(self, input_: Input) -> Iterable[Any]:
        """The node is about to handle an input.  Returns the timers that fire first, if they are set."""
        return ()

    def before_write(self, batch: Batch) -> Iterable[Input]:
        """The node has taken steps, and has written nothing yet.  Returns inputs that join the same batch."""
        return ()

    def waits_for_more(self, batch: Batch) -> bool:
        """Returns whether the next inputs join the batch before it is written.  Some timer has to end the wait."""
        return False

    def records(self, batch: Batch) -> Changes:
        """Returns the service's own records, which are written together with the states.

        The service may name instances that it needs no more in `batch.forgotten`.
        """
        return {}

    def early(self, batch: Batch) -> Sequence[Step]:
        """Returns the steps whose messages may leave before the batch is written: others may get them though a crash loses the batch."""
        return ()

    def unhurried(self, step: Step) -> Container[Any]:
        """Deprecated and never called: every message is sent at once. Kept for subclasses that override it."""
        return ()

    def during_write(self, batch: Batch) -> None:
        """The batch is being written.  The service may do what needs nothing of the batch on stable storage."""

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """The batch is on stable storage, so clients may have their answers.  Returns the inputs that are due at once."""
        return ()


class Environment(Protocol):
    """The world around a node, real or simulated."""

    async def write(self, batch: Batch, records: Changes) -> None:
        """Put the durable fields that have changed, and some records, on stable storage: all of them, or none."""

    def perform(self, step: Step) -> None:
        """Send messages and set timers, as the effects of a step say, in their order.  Messages may be late, or lost."""

    async def inputs(self) -> Sequence[Input]:
        """Wait until there are inputs, and return all of them."""


async def run(node: Node, service: Service, records: Records, environment: Environment) -> None:
    """Run a node until it is cancelled, or cannot write any more."""
    due = [*service.start(node, records)]
    while True:
        batch = node.handle(due, service.timers_before)
        node.handle(service.before_write(batch), batch=batch)
        while service.waits_for_more(batch):
            node.handle(await environment.inputs(), service.timers_before, batch)
            node.handle(service.before_write(batch), batch=batch)
        batch.early = service.early(batch)
        await environment.write(batch, service.records(batch))
        for step in batch.steps:
            environment.perform(step)
        node.forget(batch.forgotten)
        due = [*service.after_write(batch)] or [*await environment.inputs()]
