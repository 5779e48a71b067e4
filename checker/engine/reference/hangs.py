"""Decides whether processes hang in a set of states that no step leaves, although steps remain enabled there.

A process that polls, a daemon, or an action of the environment can keep a state from being a deadlock. Two signs
show that the other processes still work: one of them changes the shared state, and one of them goes round a loop
that is meant to run forever. With neither sign the processes are deadlocked, just as if they waited in `until`.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Sequence
from enum import Enum, auto
from functools import partial
from typing import Any

from checker.engine.reference.clocks import CLOCK, Clocks, service_types
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import State, Transition, faults_of
from checker.frontend.declared import Declaration
from checker.frontend.display.changes import changes
from checker.frontend.lowering.lowered import AwaitEdge, lowering_of
from checker.frontend.traversal import reach
from checker.lang.values import order
from checker.result.diagnostics import Diagnostic, WarningCode

MAX_STATES = 20_000
"""Maximum number of states that CPython expands, over all components of one search."""

MAX_LATER_STATES = 2_000
"""Maximum number of states beyond a clock's horizon that are tried for one component."""


class Activity(Enum):
    """What the processes that are not daemons do from some state on."""

    WORKING = auto()
    """They make progress."""
    BOUNDED = auto()
    """Their next steps exceed a bound that the result reports."""
    WAITING = auto()
    """They wait for a time beyond the horizon of a clock."""
    FAILING = auto()
    """They wait for such a time, and then fail or produce a value that the search has never seen."""
    DEADLOCKED = auto()
    RETRYING = auto()
    """They change the state, but only in loops that they are meant to leave and never do."""
    IDLE = auto()
    """They go round endless loops without changing the state."""
    STARVING = auto()
    """Some go round endless loops, and the others never get past their waits."""
    TIMED = auto()
    """Only a deadline, or a reading of the real clock, could end their waits."""
    ENDED = auto()
    """They have ended, but a daemon never blocks."""
    UNKNOWN = auto()


POLLING = (Activity.DEADLOCKED, Activity.IDLE)
"""The activities with which a daemon counts as ended."""

DAEMON_ADVICE = "If that is intended, say so with @process(daemon=True) or @final."

WARNINGS = {
    Activity.RETRYING: f"a loop can repeat forever, with no way to end: {{}}. {DAEMON_ADVICE}",
    Activity.IDLE: f"the processes can loop forever, with no way to change the state again: {{}}. {DAEMON_ADVICE}",
    Activity.STARVING: f"a process may wait forever, while another goes round an endless loop: {{}}. {DAEMON_ADVICE}",
    Activity.TIMED: f"the processes wait forever unless time runs out: {{}}. {DAEMON_ADVICE}",
    Activity.FAILING: "a process waits for a time beyond the clock's horizon. It then fails, or does something "
    "that was not checked: {}. Give the `Clock` a later horizon.",
    Activity.UNKNOWN: "the processes can reach a state from which they never end, and a bound or the number of "
    f"such states leaves open whether that is a deadlock: {{}}. {DAEMON_ADVICE}",
}


def warn_of_hang(activity: Activity, whereabouts: Iterable[str]) -> Diagnostic:
    """Return the warning for an activity in `WARNINGS`, which may or may not be a deadlock."""
    gaps = {Activity.FAILING: WarningCode.CLOCK_HORIZON, Activity.UNKNOWN: WarningCode.END_NOT_CHECKED}
    code = gaps.get(activity, WarningCode.HIDDEN_DEADLOCK)
    return Diagnostic(code, WARNINGS[activity].format("; ".join(whereabouts)))


def may_hide_deadlock(declaration: Declaration) -> bool:
    """True if a model has processes, and something that may take steps forever while they wait."""
    lowering = lowering_of(declaration.model)
    if lowering is None:
        return False
    has_actions = any(
        not action.fault and action.name not in lowering.steps for action in declaration.actions
    )
    return has_actions or any(map(partial(_is_on_cycle, lowering.edges), lowering.edges))


def list_hidden_properties(declaration: Declaration, names: Collection[str]) -> tuple[str, ...]:
    """Return those of the named properties whose verdict can depend on telling endless steps from progress."""
    lowering = lowering_of(declaration.model)
    if lowering is None or not may_hide_deadlock(declaration):
        return ()
    has_daemons = any(process.daemon for process in lowering.processes)
    about_end = (*lowering.at_end, lowering.end_guard) if has_daemons else ()
    return tuple(name for name in names if name == DEADLOCK or name in about_end)


def _is_on_cycle(edges: Sequence[AwaitEdge], edge: AwaitEdge) -> bool:
    def following(index: int) -> Iterable[int]:
        return (number for number, other in enumerate(edges) if other.start == edges[index].end)

    return any(edges[index].end == edge.start for index in reach([edges.index(edge)], following))


class HangDetector:
    """Classifies states by running the spec. `canonical` maps a state to the representative of its orbit.

    With `daemons`, these count as ordinary processes, and the question is whether they have ended. As for a daemon
    that waits in `until`, neither the actions that could wake it nor @final predicates matter then.
    """

    def __init__(
        self,
        system: ReferenceSystem,
        canonical: Callable[[State], State] = lambda state: state,
        *,
        daemons: bool = False,
    ) -> None:
        self._system, self._canonical, self._view = system, canonical, system.processes
        self._ignored, self._budget = set(faults_of(system)), MAX_STATES
        self._stops_at_final = not daemons
        if daemons:
            self._ignored |= {
                index for index, name in enumerate(system.action_names) if name not in self._view.steps
            }
        self._workers = [each for each in self._view.instances if daemons or not each.process.daemon]
        self._awaits = {
            index: step.start.name
            for index, name in enumerate(system.action_names)
            if (step := self._view.steps.get(name)) and step.start and (daemons or not step.process.daemon)
        }
        self._clocks = Clocks(system) if service_types(system.declaration, CLOCK) else None
        self.taken: Counter[int] = Counter()
        """The actions that the last call of `classify` has seen."""

    def classify(self, start: State) -> Activity:
        """Say what the processes do in the states that are reachable from `start` without a fault."""
        self.taken.clear()
        if not self.count_running(start):
            return Activity.ENDED
        system, seen, pending = self._system, {start}, [start]
        writes = repeats = is_cut = False
        while pending:
            state, known = pending.pop(), len(self.taken)
            self._budget -= 1
            if self._budget < 0:
                return Activity.UNKNOWN
            for action, _, after in self._order(system.successors(state)):
                self.taken[action] += 1
                writes = writes or self._is_write(state, action, after)
                if system.fault(after, state) is not None or not system.inside(after):
                    if action in self._awaits:
                        return Activity.BOUNDED
                    is_cut = True
                elif (form := self._canonical(after)) not in seen:
                    seen.add(form)
                    pending.append(form)
            repeats = repeats or (len(self.taken) > known and self._repeats_endless_loop())
            if (writes and repeats) or (self._stops_at_final and system.final(state)):
                return Activity.WORKING
        if self.is_at_horizon(start):
            return self._classify_later(start, writes=writes, is_cut=is_cut)
        return self._conclude(writes=writes, is_cut=is_cut)

    def _conclude(self, *, writes: bool, is_cut: bool) -> Activity:
        if is_cut:
            return Activity.UNKNOWN
        if writes:
            return Activity.RETRYING
        return Activity.IDLE if self._repeats_endless_loop() else Activity.DEADLOCKED

    def _order(self, transitions: Iterable[Transition]) -> list[Transition]:
        """Drop the ignored actions, and put last the steps that most probably lead to a sign of work."""
        steps = (step for step in transitions if step[0] not in self._ignored)
        return sorted(steps, key=lambda step: (step[0] in self._awaits, -self.taken[step[0]]))

    def count_running(self, state: State) -> int:
        """Return the number of processes that have not ended."""
        view = self._view
        return sum(
            any(type(frame) in view.awaits for _, frame in view.frames(each, state)) for each in self._workers
        )

    def _is_write(self, before: State, action: int, after: State) -> bool:
        fields = self._view.state_type.fields
        return action in self._awaits and any(
            changes(getattr(before, name), getattr(after, name), bookkeeping=False) for name, _ in fields
        )

    def _repeats_endless_loop(self) -> bool:
        assert self._view.lowering is not None
        passed = {self._awaits.get(action) for action in self.taken}
        edges = [edge for edge in self._view.lowering.edges if {edge.start, edge.end} <= passed]
        return any(edge.is_endless and _is_on_cycle(edges, edge) for edge in edges)

    def is_at_horizon(self, state: State) -> bool:
        """True if a clock has stopped."""
        clocks = self._clocks.read(state).values() if self._clocks else ()
        return any(clock.now >= clock.horizon for clock in clocks)

    def _classify_later(self, start: State, *, writes: bool, is_cut: bool) -> Activity:
        """Continue beyond the horizon, by ticks and by leaps, until the states repeat apart from their time."""
        clocks = self._clocks
        assert clocks is not None
        window = 1 + max(clock.horizon + 2 * clock.max_drift for clock in clocks.read(start).values())
        running, seen, pending = self.count_running(start), set(), [(start, 0), (start, clocks.leap)]
        has_failed = False
        while pending:
            before, ticks = pending.pop()
            state = clocks.advance(before, {}, ticks, room=1)
            now = max(clock.now for clock in clocks.read(state).values())
            key = _relative(order(state), now, window, clocks.leap // 2)
            if key in seen or 2 * window < now < clocks.leap // 2:  # the states after a leap stand for these
                continue
            seen.add(key)
            self._budget -= 1
            if self._budget < 0 or len(seen) > MAX_LATER_STATES:
                return Activity.UNKNOWN
            transitions = clocks.successors(state)
            if transitions is None:
                return Activity.FAILING
            if self._view.list_failures(state, None):
                has_failed = True  # perhaps only because a leap skips what else the ticks do
                continue
            if self.count_running(state) < running or (self._stops_at_final and self._system.final(state)):
                return Activity.WAITING
            steps = self._order(transitions)
            pending += [
                (after, 0)
                for action, _, after in steps
                if action not in self._awaits and not clocks.is_drift(state, after)
            ]
            pending += [
                (state, clocks.leap),
                *((after, 0) for action, _, after in steps if action in self._awaits),
            ]
            self.taken.update(action for action, _, _ in steps)
            writes = writes or any(self._is_write(state, action, after) for action, _, after in steps)
            if writes and self._repeats_endless_loop():
                return Activity.WAITING
        return Activity.FAILING if has_failed else self._conclude(writes=writes, is_cut=is_cut)


def _relative(key: Any, now: int, window: int, earliest: int) -> Any:
    """Replace the times in a sort key, which are the numbers above `earliest`, by their capped distance from `now`."""
    if type(key) is tuple:
        return tuple(_relative(part, now, window, earliest) for part in key)
    return ("time", max(-window, min(window, key - now))) if type(key) is int and key > earliest else key
