"""Matches a protocol's replies to the clients that wait for them.

A `Reply` names no request, so each instance serves one client at a time. That suffices while each request gets
exactly one reply, from its own node. Otherwise a reply may be meant for another client, even if the current
request caused it: releasing a lock grants it to a client that gave up waiting. Such replies are passed on as
`Ambiguous`. The number of unanswered requests is durable, because a reply may follow a restart.

None of this is needed if commands and replies carry the same unique id, such as a `RequestId`, or if a consistency
model says that each reply answers the latest request.

Counting is not enough if a protocol replies where no request is open, as a primary does that answers a forwarded
request. So no client gets a reply from a handler that is known to do that. If the
cause is unknown, only a reply in the step of the request itself is an answer.
"""

from collections import Counter, deque
from collections.abc import Callable, Collection, Hashable, Iterable
from functools import partial
from typing import Any, Never

from attrs import define, frozen

from checker.lang import Reply, Request, Start
from checker.library.stray_replies import name_cause
from impl.calls import Caller
from impl.node import Batch, Changes, Input, Instance, Node, Records, Service, Step
from impl.services.generic.types import Types

PREFIX = "unanswered/"
"""Key prefix of the records that count each instance's unanswered requests."""
RECENT_REPLIES = 10
"""The number of undelivered replies that a node keeps for display."""
ACCEPTED = object()
"""The answer to an accepted request that gets no reply."""
UNKNOWN = -1
"""The number of unanswered requests once an instance has sent more replies than it had requests."""


@frozen
class Ambiguous:
    """The answer to an accepted request that was followed by replies which may be meant for other clients."""

    replies: tuple[Any, ...]


@define
class Waiting:
    """A client that waits for a reply."""

    caller: Caller
    is_durable: bool = False


class ProtocolService(Service):
    """Runs one instance of a protocol, or with `keyed` one for each name that a client or a peer uses.

    `settled` holds the state of each instance as of the last write. If the node changes its states in place, that is
    true only in a callback of `when_settled`.
    """

    def __init__(
        self, types: Types, *, keyed: bool = False, id_of: Callable[[Any], Hashable] | None = None
    ) -> None:
        """`id_of` returns the request id in a command or a reply, if the protocol has ids."""
        self._id_of = id_of
        self.find_stray_causes: Callable[[], Collection[Hashable]] = tuple
        self._stray_causes: Collection[Hashable] = ()
        self.types = types
        self.keyed = keyed
        self.settled: dict[Instance, Any] = {}
        self.undelivered: deque[tuple[Instance, Any]] = deque(maxlen=RECENT_REPLIES)
        self._waiting: dict[Hashable, Waiting] = {}
        self._unanswered: Counter[Instance] = Counter()
        self._after_write: list[Callable[[], None]] = []
        self._unused: set[Instance] = set()
        self._is_ahead = False  # whether steps have changed `settled` in place, and are not written yet

    def redirect(self, instance: Instance) -> str | None:
        """Return the URL of the node that a refused client should try, if the service knows one."""
        return None

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Start every instance."""
        self.settled, self._stray_causes = dict(node.states), self.find_stray_causes()
        self._node, self._booted = node, node.protocol.boot(node.me)
        for key in records:
            if key.startswith(PREFIX):
                self._unanswered[key.removeprefix(PREFIX)] = int(records[key])
        return [Input(name, Start()) for name in (node.states if self.keyed else [""])]

    def when_settled(self, callback: Callable[[], None]) -> None:
        """Call a function as soon as `settled` has only what is on the disk."""
        if self._is_ahead:
            self._after_write.append(callback)
        else:
            callback()

    def give_up(self, instance: Instance, command: Any, caller: Caller) -> bool:
        """Stop waiting for a reply. Returns True if the request has taken effect durably."""
        slot = self._slot(instance, command)
        if slot not in self._waiting or self._waiting[slot].caller is not caller:
            return False
        return self._waiting.pop(slot).is_durable

    def _slot(self, instance: Instance, value: Any) -> Hashable:
        """Return the key of the waiting client that a command or a reply belongs to."""
        return instance if self._id_of is None else (instance, self._id_of(value))

    def records(self, batch: Batch) -> Changes:
        """Decide who gets each reply of a batch. Returns the counts of unanswered requests that have changed."""
        self._is_ahead = bool(batch.changes)
        before = {step.instance: self._unanswered[step.instance] for step in batch.steps}
        if self.keyed and before:
            batch.forgotten = self._unused - {*before}
            self._unused = {*filter(self._is_unused, before)}
        for step in batch.steps:
            if self._id_of is not None:
                self._match_by_id(step)
            elif self.types.reply is not Never:
                self._match_by_count(step)
            elif isinstance(step.event, Request):
                self._after_write.append(partial(step.caller.answer, ACCEPTED))
        return {
            f"{PREFIX}{instance}": b"%d" % self._unanswered[instance]
            for instance, count in before.items()
            if self._unanswered[instance] != count
        }

    def _is_unused(self, instance: Instance) -> bool:
        """True if forgetting an instance changes nothing, as after a read of a key that has no value."""
        return self._node.states[instance] == self._booted and instance not in dict(self._node.timers)

    def _register_client(self, step: Step, command: Any) -> None:
        """Register the client of an accepted request. Any client that it displaces learns nothing more."""
        slot = self._slot(step.instance, command)
        if slot in self._waiting:
            self._after_write.append(partial(self._waiting[slot].caller.refuse, done=None))
        waiting = self._waiting[slot] = Waiting(step.caller)
        self._after_write.append(partial(setattr, waiting, "is_durable", True))

    def _match_by_id(self, step: Step) -> None:
        if isinstance(step.event, Request):
            self._register_client(step, step.event.command)
        for reply in replies_in(step.effects):
            if waiting := self._waiting.pop(self._slot(step.instance, reply), None):
                self._after_write.append(partial(waiting.caller.answer, reply))
            else:
                self.undelivered.append((step.instance, reply))

    def _match_by_count(self, step: Step) -> None:
        instance, replies = step.instance, replies_in(step.effects)
        if replies and name_cause(step.after, step.event) in self._stray_causes:
            self.undelivered.extend((instance, reply) for reply in replies)
            return
        count = self._unanswered[instance]
        if isinstance(step.event, Request):
            self._register_client(step, step.event.command)
            if count != UNKNOWN:
                count += 1
        self._unanswered[instance] = max(UNKNOWN, count - len(replies))
        waiting = self._waiting.pop(instance, None) if replies else None
        is_own = isinstance(step.event, Request) or None not in self._stray_causes
        if waiting is not None and is_own and count == len(replies) == 1:
            self._after_write.append(partial(waiting.caller.answer, replies[0]))
            return
        if waiting is not None:
            self._after_write.append(partial(waiting.caller.answer, Ambiguous(tuple(replies))))
        self.undelivered.extend((instance, reply) for reply in replies)

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Send replies and refusals to the waiting clients."""
        for step in batch.steps:
            self.settled[step.instance] = step.after
        for instance in batch.forgotten:
            del self.settled[instance]
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        due, self._after_write, self._is_ahead = self._after_write, [], False
        for notify in due:
            notify()
        return ()


def replies_in(effects: Iterable[Any]) -> list[Any]:
    """Return the values of the replies among a step's effects."""
    return [effect.value for effect in effects if isinstance(effect, Reply)]
