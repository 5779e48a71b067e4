"""The base class of adapters written in Python, and the `Implementation` that runs them in this process."""

from __future__ import annotations

import traceback
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, ClassVar

from checker.implementations.interface import (
    Applied,
    Event,
    Family,
    Manifest,
    Network,
    Output,
    Raised,
    Receive,
    Reply,
    Request,
    Restart,
    Timeout,
    Transition,
    freeze,
    thaw,
)


class Adapter:
    """One real node behind a fake network, clock and disk. The class attributes are those of `Manifest`.

    Each handler runs the node until it is idle, and reports what it did with `send`, `applied` and `reply`.
    """

    name: ClassVar[str] = ""
    network: ClassVar[str]
    fakes: ClassVar[Sequence[str]] = ()
    family: ClassVar[str | None] = None
    nodes: int = 3
    restarts: ClassVar[bool] = True
    retries: ClassVar[Sequence[str]] = ()
    object: ClassVar[str | None] = None

    def __init__(self, me: int, nodes: int) -> None:
        self.me, self.nodes = me, nodes
        self.peers = [node for node in range(nodes) if node != me]
        self._sends: list[tuple[int, Any]] = []
        self._outputs: list[Output] = []

    # -- to implement --

    def boot(self, **options: Any) -> None:
        """Start the node on an empty disk."""
        raise NotImplementedError

    def restart(self) -> None:
        """Discard the node, and start it again from its disk."""
        raise NotImplementedError

    def receive(self, sender: int, message: Any) -> None:
        """Deliver a message."""
        raise NotImplementedError

    def timers(self) -> Iterable[str]:
        """Return the timers that may fire now."""
        return ()

    def timeout(self, timer: str) -> None:
        """Fire a timer."""
        raise NotImplementedError

    def operations(self) -> Iterable[str]:
        """Return the requests that the node accepts now, such as "write" and "read"."""
        return ()

    def request(self, id: int, operation: str, value: Any) -> None:
        """Submit a client's request."""
        raise NotImplementedError

    def fingerprint(self) -> Hashable:
        """Return everything that can influence later steps, including the disk."""
        raise NotImplementedError

    def view(self) -> Any:
        """Return what properties and reports see of the node, as JSON data."""
        return None

    def save(self) -> Any:
        """Return a snapshot for `load`. Without one, the search reaches a state again by replaying its events."""
        return None

    def load(self, snapshot: Any) -> None:
        """Restore a snapshot of this node. It is loaded many times, so it must stay unchanged."""
        raise NotImplementedError

    # -- to call --

    def send(self, to: int, message: Any) -> None:
        """Put a message, which is JSON data, on the network."""
        self._sends.append((to, freeze(message)))

    def applied(self, index: int, command: Any) -> None:
        """Report that the node has applied a command. Indices count from 1."""
        self._outputs.append(Applied(index, freeze(command)))

    def reply(self, id: int, value: Any = None) -> None:
        """Report that a request has succeeded."""
        self._outputs.append(Reply(id, freeze(value)))


class InProcess:
    """Runs the nodes of an `Adapter` subclass."""

    def __init__(self, cls: type[Adapter], nodes: int | None, options: Mapping[str, Any]) -> None:
        self.manifest = Manifest(
            cls.name or cls.__name__,
            Network(cls.network),
            tuple(cls.fakes),
            None if cls.family is None else Family(cls.family),
            cls.nodes,
            cls.restarts,
            tuple(cls.retries),
            cls.object,
        )
        self.nodes, self.steps = nodes or cls.nodes, 0
        self._cls, self._options = cls, options
        self._restored: dict[int, Adapter] = {}

    def run(self, me: int, events: Sequence[Event]) -> Transition:
        """Boot a fresh node, give it the events, and return its last transition."""
        node = self._boot(me)
        for event in events:
            self._step(node, event)
        return _describe(node)

    def resume(self, me: int, snapshot: Any, event: Event) -> Transition:
        """Give one event to a node that is restored from a snapshot."""
        if me not in self._restored:
            self._restored[me] = self._boot(me)
        node = self._restored[me]
        node.load(snapshot)
        self._step(node, event)
        return _describe(node)

    def close(self) -> None:
        """Drop the nodes."""
        self._restored.clear()

    def _boot(self, me: int) -> Adapter:
        node = self._cls(me, self.nodes)
        node.boot(**self._options)
        return node

    def _step(self, node: Adapter, event: Event) -> None:
        self.steps += 1
        node._sends, node._outputs = [], []
        try:
            match event:
                case Receive(sender, message):
                    node.receive(sender, thaw(message))
                case Timeout(timer):
                    node.timeout(timer)
                case Request(id, operation, value):
                    node.request(id, operation, thaw(value))
                case Restart():
                    node.restart()
        except Exception as error:
            node._outputs.append(Raised(repr(error), traceback.format_exc()))


def _describe(node: Adapter) -> Transition:
    return Transition(
        node.fingerprint(),
        freeze(node.view()),
        tuple(node.timers()),
        tuple(node.operations()),
        tuple(node._sends),
        tuple(node._outputs),
        node.save(),
    )
