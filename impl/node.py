"""The main loop of a node: it feeds events to the protocol's `step` and performs the resulting effects.

Invariant (the contract of `checker.lang.protocol`): the durable fields that a step changes are on stable
storage before any of its messages or replies is sent. Steps that are ready together are written as one batch.
To the protocol, a crash before that write looks like a crash before those steps, with the messages that
caused them lost.

A service may let the messages of some steps be sent during the write (`Service.early`), if it knows that the
protocol allows it.

The same loop runs on sockets and disks (`impl.host`) and in simulated time (`impl.simulation`). It depends on
neither, nor on any protocol.
"""

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from typing import Any, Protocol

from attrs import Factory, define, frozen

from checker.lang import CancelTimer, NodeProtocol, Receive, Reply, Request, Send, SetTimer, Start, Timeout
from checker.lang.node_steps import isolate

Instance = str
"""Identifies one execution of the protocol, such as a transaction. A protocol that runs once uses ``""``."""

Event = Start | Receive[Any, Any] | Timeout[Any] | Request[Any]
"""Anything that a node's protocol handles: a start, a message, a timeout or a client's request."""
Effect = Send[Any, Any] | SetTimer[Any] | CancelTimer[Any] | Reply[Any]

Records = Mapping[str, bytes]
"""The contents of stable storage, by key."""
Changes = Mapping[str, bytes | None]
"""Records to be written, by key; None deletes."""


@frozen
class Input:
    """An event for one protocol instance.

    For a request, `caller` is the client that is waiting for the reply. For a timeout, `timer_version`
    detects staleness: it counts how often the timer had been set or cancelled. The timeout is ignored if that
    count has changed since it fired.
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
class FieldChange:
    """The patches that steps have applied to a field (`impl.storage.patches`), and whether they `replace` any content."""

    patches: list[Any]
    replaces: bool


@define
class Batch:
    """Steps that are written together, and the requests that the protocol refused.

    `forgotten` lists the instances whose records are deleted in the same write. The messages of the steps in
    `early` may be sent during the write. A node that changes its states in place lists the `changes` of each field.
    """

    steps: list[Step] = Factory(list)
    refused: list[Input] = Factory(list)
    forgotten: Collection[Instance] = ()
    early: Sequence[Step] = ()
    changes: dict[tuple[Instance, str], FieldChange] = Factory(dict)


class Node:
    """The states of a node's instances and its active timers. Only the protocol's `step` changes them."""

    def __init__(self, protocol: NodeProtocol[Any, Any, Any, Any, Any, Any], me: Any) -> None:
        self.protocol = isolate(protocol)
        self.me = me
        self.states: dict[Instance, Any] = {}
        self.over: Container[Instance] = ()
        """Instances that the service has discarded. Late messages for them are dropped."""
        self.keeps_states = True
        """If False, a step may change the containers in the states of earlier steps, which saves a copy."""
        self.on_timers_set: Callable[[Instance, Sequence[Effect]], None] = lambda instance, effects: None
        """Tells the environment of timers that are set outside any step."""
        self._started: set[Instance] = set()  # since this node has started
        self.timers: set[tuple[Instance, Any]] = set()  # those that are set
        self._timer_versions: Counter[tuple[Instance, Any]] = Counter()

    def handle(
        self,
        inputs: Iterable[Input],
        timers_before: Callable[[Input], Iterable[Any]] = lambda input_: (),
        batch: Batch | None = None,
    ) -> Batch:
        """Take one step for each input, in order, and add the steps to `batch` or to a new batch.

        `timers_before` returns the timers to fire before an input. An instance that is new, or has had no
        input since a restart, gets a `Start` event first.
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
        """Free the memory of finished instances."""
        for instance in instances:
            self.states.pop(instance, None)
            self._started.discard(instance)
        if instances:
            self.timers = {key for key in self.timers if key[0] not in instances}
            for key in [key for key in self._timer_versions if key[0] in instances]:
                del self._timer_versions[key]

    def _step(self, batch: Batch, input_: Input) -> None:
        instance, event = input_.instance, input_.event
        if isinstance(event, Timeout):
            key = (instance, event.timer)
            if key not in self.timers or input_.timer_version not in {None, self._timer_versions[key]}:
                return  # an earlier step has cancelled the timer, or set it again
            self.timers.remove(key)
        before = self.states[instance]
        step = self._take_step(batch, instance, event)
        if step is None:
            batch.refused.append(input_)
            return
        after, effects = step
        self.states[instance] = after
        self._set_timers(instance, effects)
        batch.steps.append(Step(instance, event, input_.caller, before, after, effects))

    def _take_step(self, batch: Batch, instance: Instance, event: Event) -> Any:
        """Return an instance's next state and the effects, or None if it refuses a request."""
        return self._apply(self.states[instance], event)

    def _apply(self, state: Any, event: Event) -> Any:
        return self.protocol.step(self.me, state, event)

    def _set_timers(self, instance: Instance, effects: Iterable[Effect]) -> None:
        for effect in effects:
            if isinstance(effect, SetTimer | CancelTimer):
                key = (instance, effect.timer)
                self._timer_versions[key] += 1
                (self.timers.add if isinstance(effect, SetTimer) else self.timers.discard)(key)


class Service:
    """The application on top of a protocol, such as a database. It observes a node's steps and controls only
    when timers fire.

    The base class has no clients and runs a single instance of the protocol.
    """

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Called at startup with the states and records read from disk. Returns the first inputs."""
        return [Input("", Start())]

    def timers_before(self, input_: Input) -> Iterable[Any]:
        """Return the timers to fire, if they are set, before the node handles an input."""
        return ()

    def before_write(self, batch: Batch) -> Iterable[Input]:
        """Called after the node has taken steps and before it writes them. Returns inputs to add to the same batch."""
        return ()

    def waits_for_more(self, batch: Batch) -> bool:
        """Return True to add the next inputs to this batch before writing it. A timer must guarantee that the
        wait ends.
        """
        return False

    def records(self, batch: Batch) -> Changes:
        """Return the service's own records, which are written atomically with the states.

        The service may list the instances that it no longer needs in `batch.forgotten`.
        """
        return {}

    def early(self, batch: Batch) -> Sequence[Step]:
        """Return the steps whose messages may be sent before the batch is durable. Peers may receive them
        even if a crash loses the batch.
        """
        return ()

    def during_write(self, batch: Batch) -> None:
        """Called while the batch is being written, for work that does not require the batch to be durable."""

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Called once the batch is durable, when clients may be answered. Returns inputs to handle immediately."""
        return ()


class Environment(Protocol):
    """The disk, network and clock of a node, real or simulated."""

    async def write(self, batch: Batch, records: Changes) -> None:
        """Atomically write the changed durable fields and the given records to stable storage."""

    def perform(self, step: Step) -> None:
        """Apply the effects of a step in order: send messages and set timers. Messages may be delayed or lost."""

    async def inputs(self) -> Sequence[Input]:
        """Wait until there are inputs, and return all of them."""


async def run(node: Node, service: Service, records: Records, environment: Environment) -> None:
    """Run a node until it is cancelled or a write fails."""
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
