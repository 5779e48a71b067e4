"""A service that forwards a protocol's replies directly to clients."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from checker.lang import Reply, Request, Start
from impl.calls import Caller
from impl.node import Batch, Input, Node, Records, Service


class ReplyService(Service):
    """Forwards replies to clients. `always` names the instances that exist from startup.

    A protocol may reply in a later step, but each instance handles one request at a time. If it accepts a
    second request before replying, the outcome of the first is reported as unknown.

    `settled` holds the durable state of each instance, which clients may read without going through the
    protocol.
    """

    def __init__(self, always: Iterable[str] = ()) -> None:
        self._always = [*always]
        self._callers: dict[str, Caller] = {}
        self.settled: dict[str, Any] = {}

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Start every instance."""
        self.settled = dict(node.states)
        return [Input(name, Start()) for name in dict.fromkeys([*self._always, *node.states])]

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Send replies and rejections to the waiting clients."""
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        for step in batch.steps:
            instance = step.instance
            self.settled[instance] = step.after
            if isinstance(step.event, Request):
                if instance in self._callers:
                    self._callers[instance].refuse(done=None)
                self._callers[instance] = step.caller
            for effect in step.effects:
                if isinstance(effect, Reply) and instance in self._callers:
                    self._callers.pop(instance).answer(effect.value)
        return ()
