"""Matches a protocol's replies to the clients that wait for them.

A `Reply` names no request, so each instance serves one client at a time. That suffices while every request gets
its reply. Once one has gone unanswered, a later reply may still be meant for it. The service then also runs the
instance as it would be without the current request, and delivers only a reply that this shadow does not send.
The number of unanswered requests is durable, because a reply may follow a restart.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Never

from attrs import define

from checker.lang import Reply, Request, Start
from impl.calls import Caller
from impl.node import Batch, Changes, Input, Instance, Node, Records, Service, Step
from impl.services.generic.types import Types

PREFIX = "unanswered/"
"""Key prefix of the records that count each instance's unanswered requests."""
RECENT_REPLIES = 10
"""The number of undelivered replies that a node keeps for display."""
ACCEPTED = object()
"""The answer to an accepted request in a protocol that has no replies."""


@define
class Waiting:
    """A client that waits for a reply. `shadow` is the state without its request, if earlier ones are open."""

    caller: Caller
    shadow: Any = None
    is_durable: bool = False


class ProtocolService(Service):
    """Runs one instance of a protocol, or with `keyed` one for each name that a client or a peer uses.

    `settled` holds the state of each instance as of the last write.
    """

    def __init__(self, types: Types, *, keyed: bool = False) -> None:
        self.types = types
        self.keyed = keyed
        self.settled: dict[Instance, Any] = {}
        self.undelivered: deque[tuple[Instance, Any]] = deque(maxlen=RECENT_REPLIES)
        self._waiting: dict[Instance, Waiting] = {}
        self._unanswered: Counter[Instance] = Counter()
        self._after_write: list[Callable[[], None]] = []

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Start every instance."""
        self._me = node.me
        self.settled = dict(node.states)
        for key in records:
            if key.startswith(PREFIX):
                self._unanswered[key.removeprefix(PREFIX)] = int(records[key])
        return [Input(name, Start()) for name in (node.states if self.keyed else [""])]

    def has_accepted(self, instance: Instance, caller: Caller) -> bool:
        """True if a client's request has taken effect durably, and still awaits its reply."""
        waiting = self._waiting.get(instance)
        return waiting is not None and waiting.caller is caller and waiting.is_durable

    def records(self, batch: Batch) -> Changes:
        """Decide who gets each reply of a batch. Returns the counts of unanswered requests that have changed."""
        before = {step.instance: self._unanswered[step.instance] for step in batch.steps}
        for step in batch.steps:
            if self.types.reply is not Never:
                self._match(step)
            elif isinstance(step.event, Request):
                self._after_write.append(partial(step.caller.answer, ACCEPTED))
        return {
            f"{PREFIX}{instance}": b"%d" % self._unanswered[instance]
            for instance, count in before.items()
            if self._unanswered[instance] != count
        }

    def _match(self, step: Step) -> None:
        instance, replies = step.instance, replies_in(step.effects)
        waiting, candidates = self._waiting.get(instance), [*replies]
        if isinstance(step.event, Request):
            if waiting is not None:
                self._after_write.append(partial(waiting.caller.refuse, done=None))
            shadow = step.before if self._unanswered[instance] else None
            waiting = self._waiting[instance] = Waiting(step.caller, shadow)
            self._unanswered[instance] += 1
        elif waiting is not None and waiting.shadow is not None:
            candidates = [*(Counter(replies) - Counter(self._step_shadow(waiting, step))).elements()]
        self._unanswered[instance] = max(0, self._unanswered[instance] - len(replies))
        if waiting is not None and candidates:
            if waiting.shadow is None or len(candidates) == 1:
                self._after_write.append(partial(waiting.caller.answer, candidates[0]))
                replies.remove(candidates[0])
            else:
                self._after_write.append(partial(waiting.caller.refuse, done=None))
            del self._waiting[instance]
        self.undelivered.extend((instance, reply) for reply in replies)

    def _step_shadow(self, waiting: Waiting, step: Step) -> list[Any]:
        """Return the replies that a step may have sent without the waiting client's request."""
        try:
            waiting.shadow, effects = self.types.protocol.step(self._me, waiting.shadow, step.event)
        except Exception:  # the event is impossible without the request
            return []
        return replies_in(effects)

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Send replies and refusals to the waiting clients."""
        for step in batch.steps:
            self.settled[step.instance] = step.after
            if step.instance in self._waiting:
                self._waiting[step.instance].is_durable = True
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        due, self._after_write = self._after_write, []
        for notify in due:
            notify()
        return ()


def replies_in(effects: Iterable[Any]) -> list[Any]:
    """Return the values of the replies among a step's effects."""
    return [effect.value for effect in effects if isinstance(effect, Reply)]
