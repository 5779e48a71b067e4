"""The deadlines of the timers that a node sets with a duration.

Invariant: a node handles each such timer after its deadline, and before any event that it takes up later. The step of a
late timer counts as taken at the deadline, so the timers that it sets run from there. A paused node thus takes the
steps that the model would have, and only its messages are late.
"""

from collections.abc import Callable, Iterable, Iterator
from math import inf
from typing import Any

from checker.lang import CancelTimer, SetTimer, Timeout
from checker.lang.node_class import list_countdowns
from checker.lang.system_cluster import TimedCluster
from impl.node import Batch, Effect, Input, Instance, Node
from impl.system import read_clock

DEFAULT_TICK_S = 0.5
"""The length of a tick unless `cluster.toml` has another."""


class Countdowns:
    """The deadlines of one node. A simulation replaces `clock`."""

    def __init__(self, tick_s: float = DEFAULT_TICK_S) -> None:
        self.clock: Callable[[], float] = read_clock
        self._tick_s = tick_s
        self._deadlines: dict[tuple[str, Any], float] = {}
        self._step_time = 0.0

    def take_due(self) -> Iterator[tuple[str, Any]]:
        """Yield the instance and the timer of each deadline that has passed, earliest first. Call it before each event."""
        now = self.clock()
        while min(self._deadlines.values(), default=inf) <= now:
            key = min(sorted(self._deadlines), key=self._deadlines.__getitem__)
            self._step_time = self._deadlines.pop(key)
            yield key
        self._step_time = now

    def apply(self, instance: str, state: Any, effects: Iterable[Any]) -> None:
        """Apply the effects of a step. The `state` after it has the duration of each timer that it has set."""
        durations = list_countdowns(state)
        for timer in {effect.timer for effect in effects if isinstance(effect, SetTimer | CancelTimer)}:
            self._deadlines.pop((instance, timer), None)
            if timer in durations:
                self._deadlines[instance, timer] = self._step_time + durations[timer] * self._tick_s

    def find_seconds_left(self, instance: str, timer: Any) -> float | None:
        """Return the time until a timer is due, or None if it is not counting down."""
        deadline = self._deadlines.get((instance, timer))
        return None if deadline is None else max(0.0, deadline - self.clock())


class TimedNode(Node):
    """A node that keeps the deadlines of its timers, if its protocol gives any a duration."""

    def __init__(self, protocol: Any, me: Any, tick_s: float = DEFAULT_TICK_S) -> None:
        super().__init__(protocol, me)
        self.countdowns = Countdowns(tick_s) if isinstance(protocol, TimedCluster) else None

    def handle(
        self,
        inputs: Iterable[Input],
        timers_before: Callable[[Input], Iterable[Any]] = lambda input_: (),
        batch: Batch | None = None,
    ) -> Batch:
        """See `Node`. The timeout of a timer that is counting down only wakes the node."""
        if self.countdowns is None:
            return super().handle(inputs, timers_before, batch)
        batch = batch or Batch()
        for input_ in inputs:
            for instance, timer in self.countdowns.take_due():
                self._step(batch, Input(instance, Timeout(timer)))
            event = input_.event
            if (
                not isinstance(event, Timeout)
                or self.countdowns.find_seconds_left(input_.instance, event.timer) is None
            ):
                super().handle([input_], timers_before, batch)
        return batch

    def _set_timers(self, instance: Instance, effects: Iterable[Effect]) -> None:
        super()._set_timers(instance, effects)
        if self.countdowns is not None:
            self.countdowns.apply(instance, self.states[instance], effects)


def find_countdowns(node: Node) -> Countdowns | None:
    """Return the deadlines of a node, if it keeps any."""
    return node.countdowns if isinstance(node, TimedNode) else None
