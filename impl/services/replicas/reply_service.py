"""The service of a protocol whose replies are the answers to clients."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from checker.lang import Reply, Request, Start
from impl.calls import Caller
from impl.node import Batch, Input, Node, Records, Service


class ReplyService(Service):
    """Passes replies on to clients.  `always` are instances that exist from the start.

    A protocol may answer in a later step.  It then has one request at a time.  If it accepts another request before it has
    answered, the outcome of the first request stays unknown.

    `settled` are the states of instances on stable storage.  Clients may see these without a request to the protocol.
    """

    def __init__(self, always: Iterable[str] = ()) -> None:
        self._always = [*always]
        self._asking: dict[str, Caller] = {}
        self.settled: dict[str, Any] = {}

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Start every instance."""
        self.settled = dict(node.states)
        return [Input(name, Start()) for name in dict.fromkeys([*self._always, *node.states])]

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Answer the clients."""
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        for step in batch.steps:
            instance = step.instance
            self.settled[instance] = step.after
            if isinstance(step.event, Request):
                if instance in self._asking:
                    self._asking[instance].refuse(done=None)
                self._asking[instance] = step.caller
            for effect in step.effects:
                if isinstance(effect, Reply) and instance in self._asking:
                    self._asking.pop(instance).answer(effect.value)
        return ()
