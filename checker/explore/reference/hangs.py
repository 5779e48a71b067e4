"""Decides whether processes hang in a set of states that no step leaves, although steps remain enabled there.

A process that polls, a daemon, or an action of the environment can keep a state from being a deadlock. Two signs
show that the other processes still work: one of them changes the shared state, and one of them goes round a loop
that is meant to run forever. With neither sign the processes are deadlocked, just as if they waited in `until`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable
from enum import Enum, auto
from functools import partial

from checker.explore.reference.clocks import CLOCK, Clocks, service_types
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import State, Transition, faults_of
from checker.frontend.declarations import Declaration
from checker.frontend.lowering.lowered import AwaitEdge, lowering_of

MAX_STATES = 20_000
"""Maximum number of states that CPython expands, over all components of one search."""

MAX_LATER_STATES = 2_000
"""Maximum number of states beyond a clock's horizon that are tried for one component."""


class Activity(Enum):
    """What the processes that are not daemons do from some state on."""

    WORKING = auto()
    """They make progress, or would beyond a bound that the result reports."""
    DEADLOCKED = auto()
    RETRYING = auto()
    """They change the state, but only in loops that they are meant to leave and never do."""
    IDLE = auto()
    """They go round endless loops without changing the state."""
    ENDED = auto()
    """They have ended, but a daemon never blocks."""
    UNKNOWN = auto()


def may_hide_deadlock(declaration: Declaration) -> bool:
    """True if a model has processes, and something that may take steps forever while they wait."""
    lowering = lowering_of(declaration.model)
    if lowering is None:
        return False
    has_actions = any(
        not action.fault and action.name not in lowering.steps for action in declaration.actions
    )
    return has_actions or any(map(partial(_is_on_cycle, lowering.edges), lowering.edges))


def _is_on_cycle(edges: Collection[AwaitEdge], edge: AwaitEdge) -> bool:
    reached = {edge.end}
    while more := {other.end for other in edges if other.start in reached} - reached:
        reached |= more
    return edge.start in reached


class HangDetector:
    """Classifies states by running the spec. `canonical` maps a state to the representative of its orbit."""

    def __init__(
        self, system: ReferenceSystem, canonical: Callable[[State], State] = lambda state: state
    ) -> None:
        self._system, self._canonical, self._view = system, canonical, system.processes
        self._faults, self._budget = faults_of(system), MAX_STATES
        self._awaits = {
            index: step.start.name
            for index, name in enumerate(system.action_names)
            if (step := self._view.steps.get(name)) and step.start and not step.process.daemon
        }
        self._clocks = Clocks(system) if service_types(system.declaration, CLOCK) else None
        self.taken: Counter[int] = Counter()
        """The actions that the last call of `classify` has seen."""

    def classify(self, start: State) -> Activity:
        """Say what the processes do in the states that are reachable from `start` without a fault."""
        self.taken.clear()
        if not self._count_running(start):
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
                        return Activity.WORKING
                    is_cut = True
                elif (form := self._canonical(after)) not in seen:
                    seen.add(form)
                    pending.append(form)
            repeats = repeats or (len(self.taken) > known and self._repeats_endless_loop())
            if (writes and repeats) or system.final(state):
                return Activity.WORKING
        if self.waits_for_time(start, writes=writes):
            return Activity.WORKING
        if writes or repeats:
            return Activity.RETRYING if writes else Activity.IDLE
        return Activity.UNKNOWN if is_cut else Activity.DEADLOCKED

    def _order(self, transitions: Iterable[Transition]) -> list[Transition]:
        """Drop the faults, and put last the steps that most probably lead to a sign of work."""
        steps = (step for step in transitions if step[0] not in self._faults)
        return sorted(steps, key=lambda step: (step[0] in self._awaits, -self.taken[step[0]]))

    def _count_running(self, state: State) -> int:
        view = self._view
        workers = (instance for instance in view.instances if not instance.process.daemon)
        return sum(
            any(type(frame) in view.awaits for _, frame in view.frames(each, state)) for each in workers
        )

    def _is_write(self, before: State, action: int, after: State) -> bool:
        fields = self._view.state_type.fields
        return action in self._awaits and any(
            getattr(before, name) != getattr(after, name) for name, _ in fields
        )

    def _repeats_endless_loop(self) -> bool:
        assert self._view.lowering is not None
        passed = {self._awaits.get(action) for action in self.taken}
        edges = [edge for edge in self._view.lowering.edges if {edge.start, edge.end} <= passed]
        return any(edge.is_endless and _is_on_cycle(edges, edge) for edge in edges)

    def waits_for_time(self, start: State, *, writes: bool = False) -> bool:
        """True if a process would do something new after a clock's horizon. With `writes`, a write is nothing new."""
        clocks = self._clocks
        if clocks is None or all(clock.now < clock.horizon for clock in clocks.read(start).values()):
            return False
        states = [clocks.advance(start, {}, clocks.leap)]
        seen = set(states)
        for state in states:
            self._budget -= 1
            transitions = clocks.successors(state)
            if transitions is None or self._count_running(state) < self._count_running(start):
                return True
            for action, _, after in self._order(transitions):
                if action in self._awaits and action not in self.taken:
                    return True
                if not writes and self._is_write(state, action, after):
                    return True
                if after not in seen and len(seen) < MAX_LATER_STATES:
                    seen.add(after)
                    states.append(after)
        return False
