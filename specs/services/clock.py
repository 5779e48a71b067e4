"""Wall clocks that drift apart, for processes that can pause."""

from typing import Any

from quorate import Shared, step, until

from checker.lang.processes import reject_call


class Clock(Shared):
    """The true time in ticks, and each node's clock, which is off by at most `max_drift` ticks.

    Reading a clock is local, so `time` is not awaited. Time passes, and clocks drift, only through actions:

        @action
        def tick(self, s: State) -> None:
            s.clock.tick()

        @action
        def drift(self, s: State, node: Node, forward: bool) -> None:
            s.clock.drift(node, forward)

    Any number of ticks can pass at any await, so every process can pause there. Time stops at `horizon`, to keep
    the state space finite: choose one beyond the last deadline that matters.
    """

    now: int = 0
    horizon: int = 3
    max_drift: int = 1
    offsets: dict[Any, int] = {}  # only of the clocks that are wrong

    __quorate_budgets__ = ("horizon", "max_drift")  # must not be negative

    def time(self, node: Any = None) -> int:
        """Return the time on a node's clock; without a node, the true time."""
        return self.now + self.offsets.get(node, 0)

    async def sleep(self, ticks: int, node: Any = None) -> None:
        """Wait until the node's clock has advanced by `ticks` or more. Beyond the horizon, that is forever."""
        deadline = self.time(node) + ticks
        await until(lambda: self.time(node) >= deadline)

    async def pause(self) -> None:
        """Stall for any length of time between two statements, as in a garbage collection."""
        await step()

    def tick(self) -> None:
        """For an action: advance the true time, and all clocks with it."""
        if self.now < self.horizon:
            self.now += 1

    def drift(self, node: Any, forward: bool) -> None:
        """For an action: move a node's clock forward or back by one tick."""
        if not isinstance(forward, bool) and forward not in (0, 1):  # type: ignore[unreachable]
            reject_call("`drift` takes a node, and then True for forward or False for back")
        offset = self.offsets.get(node, 0) + (1 if forward else -1)
        if offset == 0:
            del self.offsets[node]
        elif abs(offset) <= self.max_drift:
            self.offsets[node] = offset
