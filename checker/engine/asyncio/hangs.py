"""Finds the deadlocks and the ends that polling hides, in a model whose coroutines are run.

A task in `while not await flag.read(): await asyncio.sleep(1)` always has a step, so the search sees no deadlock even
if no other task can still set the flag. But its states then form a bottom strongly connected component. In a finite
graph every state leads to such a component, so it is enough to classify those. Faults are not edges, because a wait
that only a crash ends is a hang.

A component needs no verdict here if it has a final state, if it has no step, which the search itself reports, or if a
step leaves the stored states, which the result reports as a bound. Any other is a deadlock, unless a process is in a
loop that is meant to be endless, time could end the wait, or the processes write and can never end, as a server does.
These cases get a warning, except that endless loops which write are ordinary work. `horizon.py` decides whether a `Clock`
has only stopped too early. If only daemons remain and they change nothing, they count as ended, even if an action could
still wake them.

The search must be complete. `temporal/hidden_deadlocks.py` does the same for lowered processes, with the same
activities and warnings. Its classifier reads the lowering's graph of awaits; this one has only the recorded status of
each task. tests/checking/test_hangs.py requires both to give each way to poll the verdict of `until`.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from graphlib import CycleError, TopologicalSorter
from operator import attrgetter

from attrs import evolve

from checker.engine.asyncio.declaration import END, Tabulation, can_count_as_end
from checker.engine.asyncio.horizon import goes_on_later
from checker.engine.asyncio.loop import WaitKind
from checker.engine.asyncio.tables import Configuration
from checker.engine.reference.hangs import DAEMON_ADVICE, Activity, warn_of_hang
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.components import find_shortest_path, list_bottom_components
from checker.engine.search.search import DEADLOCK, Checks
from checker.engine.search.system import faults_of
from checker.lang.errors import Location
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.exploration import Exploration, Move, TemporalOutcome, Violation

BUSY_DAEMON = (
    f"a daemon or a task runs forever, and @at_end properties are then not evaluated: {{}}. {DAEMON_ADVICE}"
)


class HangFinder:
    """Analyses the `states` of a complete search. `names` are the properties that it can decide."""

    def __init__(
        self, tabulation: Tabulation, system: ReferenceSystem, checks: Checks, states: Sequence[Configuration]
    ) -> None:
        self._tabulation, self._tables = tabulation, tabulation.tables
        self._system, self._states = system, states
        selected = [each.name for each in (*checks.always, *checks.sometimes)]
        self.names = [
            *([DEADLOCK] if checks.deadlock else []),
            *(n for n in selected if n in tabulation.at_end or n == END),
        ]
        self._faults, self._can_end = faults_of(system), False
        self._warnings: dict[object, Diagnostic] = {}  # one for each cause

    def add_findings(self, exploration: Exploration) -> Exploration:
        """Return the exploration with what the components show."""
        decided = {each.name for each in (*exploration.violations, *exploration.reached)}
        pending = [name for name in self.names if name not in decided]
        has_cycle = bool(pending) and self._has_cycle()
        for component in self._list_components() if pending and (has_cycle or self._tables.actions) else ():
            if all(map(self._tables.find_unretrieved, component)):
                text = f"the other tasks go on forever after an {self._tables.find_unretrieved(component[0])}. Await it."
                self._warnings.setdefault(text, Diagnostic(WarningCode.MODEL_LIMIT, text))
            if self._tables.have_returned(component[0]):
                exploration = self._check_end(exploration, component, pending, lasts=True)
            elif DEADLOCK in pending and (finding := self._check_deadlock(component)) is not None:
                pending.remove(DEADLOCK)
                exploration = evolve(exploration, findings=(finding,))
        # An end need not last: the properties must also hold before the actions that remain, and in a final state.
        has_own_finals = len(self._system.declaration.final) > 1
        if has_cycle and set(pending) - {DEADLOCK} and (self._tables.actions or has_own_finals):
            for component in self._list_components(only_processes=True):
                if self._tables.have_returned(component[0]):
                    exploration = self._check_end(exploration, component, pending, lasts=False)
        for name in (each for each in pending if each in self._tabulation.at_end):
            self._check_forgotten_tasks(name)
        if not self._warnings:
            return exploration
        outcome = TemporalOutcome("", True, "", warnings=tuple(self._warnings.values()))
        return evolve(exploration, findings=(*exploration.findings, outcome))

    def _check_forgotten_tasks(self, name: str) -> None:
        """Warn if an @at_end property needs a task that outlives its process, since `asyncio.run` would cancel that."""
        holds, steps = self._tabulation.at_end[name], self._tabulation.view.steps

        def list_forgotten(state: Configuration) -> dict[str, Location | None]:
            statuses = (pair for local in state[2:] for pair in local.heap.statuses.items())
            owners = ((self._tables.instances[index], status.forgotten) for index, status in statuses)
            return {owner.process: lines[0] for owner, lines in owners if lines and not owner.daemon}

        if not any(map(list_forgotten, self._states)):
            return
        import networkx as nx

        kept: nx.DiGraph[object] = (
            nx.DiGraph()
        )  # the steps, in reverse; `name` precedes the ends at which it holds
        cancelled = []
        for state in self._states:
            forgotten = list_forgotten(state)
            for action, _, after in self._system.successors(state):
                step = steps.get(self._system.action_names[action])
                if step is not None and (process := step.process.name) in forgotten:
                    cancelled.append((after, state, process, forgotten[process]))
                elif action not in self._faults:
                    kept.add_edge(after, state)
        kept.add_node(name)
        kept.add_edges_from(
            (name, x) for x in self._states if self._tables.have_returned(x) and holds(None, x)
        )
        safe = nx.descendants(kept, name)
        kept.add_edges_from((after, state) for after, state, _, _ in cancelled)
        needy = nx.descendants(kept, name) - safe
        for process, at in ((process, at) for _, state, process, at in cancelled if state in needy):
            text = (
                f"`{name}` holds only if a task runs on after `{process}` has returned. `asyncio.run` would cancel "
                "that task. Await it, or start it in a `TaskGroup`."
            )
            self._warnings.setdefault(process, Diagnostic(WarningCode.END_NOT_CHECKED, text, at, name))

    def _has_cycle(self) -> bool:
        """True if the recorded steps of the processes form a cycle."""
        graph = defaultdict(list)
        for before, after in self._tables.edges:
            graph[after].append(before)
        try:
            TopologicalSorter(graph).prepare()
        except CycleError:
            return True
        return False

    def _list_components(self, *, only_processes: bool = False) -> list[list[Configuration]]:
        """Return the bottom components without faults that have a cycle, and neither a final state nor a bound.

        With `only_processes`, the model's actions and @final predicates are ignored.
        """
        numbers = {state: number for number, state in enumerate(self._states)}
        ignored = {*self._faults, *range(len(self._tables.actions) if only_processes else 0)}
        targets: list[set[int]] = []
        for state in self._states:
            steps = self._system.successors(state)
            after = {numbers.get(after, -1) for action, _, after in steps if action not in ignored}
            is_final = not only_processes and self._system.final(state)
            self._can_end |= is_final and not any(state[1])
            targets.append(set() if is_final or -1 in after else after)  # as a sink, it is dropped below
        bottoms = (members for members in list_bottom_components(targets) if targets[members[0]])
        return [[self._states[number] for number in members] for members in bottoms]

    def _writes(self, component: Sequence[Configuration]) -> bool:
        """True if a process changes the shared state in the component. A daemon counts only if no other is left."""
        view, is_over = self._tabulation.view, self._tables.have_returned(component[0])
        return any(
            after[0][:-1] != state[0][:-1]
            for state in component
            for action, _, after in self._system.successors(state)
            if action not in self._faults
            and (step := view.steps.get(self._system.action_names[action])) is not None
            and (is_over or not step.process.daemon)
        )

    def _classify(self, component: Sequence[Configuration]) -> Activity:
        tables = self._tables
        heaps = {local.heap for state in component for local in state[2:]}
        statuses = [
            s for heap in heaps for index, s in heap.statuses.items() if not tables.instances[index].daemon
        ]
        deadlines = {wait.at for heap in heaps for wait in heap.waits if wait.kind is WaitKind.DEADLINE}
        has_deadline = not deadlines <= tables.mover.forced
        waiting = [status for status in statuses if not status.has_returned]
        if all(status.is_endless for status in waiting):
            return Activity.WORKING if self._writes(component) else Activity.IDLE
        if any(status.is_endless for status in waiting):
            return Activity.STARVING
        if tables.context.facts.reads_clock or (has_deadline and not any(component[0][1])):
            return Activity.TIMED
        # A loop that writes may be a server's. If the processes can also end without a fault, it is a livelock.
        return Activity.RETRYING if not self._can_end and self._writes(component) else Activity.DEADLOCKED

    def _check_deadlock(self, component: Sequence[Configuration]) -> TemporalOutcome | None:
        """Return the violation if a component is a deadlock. Add a warning if it may be one."""
        activity = self._classify(component)
        if activity is Activity.WORKING:
            return None
        waits = self._tabulation.view.whereabouts(component[0])
        if activity is not Activity.DEADLOCKED:
            self._warnings.setdefault(activity, warn_of_hang(activity, waits))
            return None
        if goes_on_later(self._tables, component[0]):
            return None
        headline = "no process can ever get past its wait, although steps repeat forever:"
        why = (headline, *(f"  {line}" for line in waits), DAEMON_ADVICE)
        return TemporalOutcome(DEADLOCK, False, "", self._trace(component[0]), why=why)

    def _check_end(
        self, exploration: Exploration, component: Sequence[Configuration], pending: list[str], *, lasts: bool
    ) -> Exploration:
        """Evaluate the properties about the end where only daemons and leftover tasks remain, and poll in vain.

        If they are busy instead, add a warning: always if that `lasts`, and else only if a property is false there.
        """
        about_end = [name for name in pending if name != DEADLOCK]
        if about_end and self._writes(component):
            if lasts or any(self._find_state(name, component) for name in about_end if name != END):
                text = BUSY_DAEMON.format("; ".join(self._tabulation.view.whereabouts(component[0])))
                self._warnings.setdefault(BUSY_DAEMON, Diagnostic(WarningCode.END_NOT_CHECKED, text))
            return exploration
        for name in about_end:
            if (state := self._find_state(name, component)) is not None:
                pending.remove(name)
                trace = Violation(name, self._trace(state))
                if name == END:
                    exploration = evolve(exploration, reached=(*exploration.reached, trace))
                else:
                    exploration = evolve(exploration, violations=(*exploration.violations, trace))
        return exploration

    def _find_state(self, name: str, component: Sequence[Configuration]) -> Configuration | None:
        """Return the first state that violates an @at_end property, or that shows that the processes can end."""
        if name == END:
            return next((state for state in component if can_count_as_end(self._tables, state)), None)
        return next((state for state in component if not self._tabulation.at_end[name](None, state)), None)

    def _trace(self, goal: Configuration) -> tuple[Move, ...]:
        """Return a shortest trace to a state."""
        stored = set(self._states)

        def moves_from(state: Configuration) -> Iterator[Move]:
            steps = self._system.successors(state)
            return (Move(after, action, arguments) for action, arguments, after in steps if after in stored)

        first = [Move(state) for state in self._system.initial() if state in stored]
        moves = find_shortest_path(first, moves_from, attrgetter("state"), lambda move: move.state == goal)
        assert moves is not None
        return tuple(moves)
