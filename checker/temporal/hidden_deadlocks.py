"""Looks in the state graph for deadlocks of processes that polling, daemons or the environment hide.

Every behaviour without further faults can end up in a bottom strongly connected component. The engine finds those
that have no final state, and CPython decides what the processes do in each.
"""

from __future__ import annotations

from types import MethodType

from checker.diagnostics import Diagnostic, WarningCode
from checker.explore.exploration import TemporalOutcome
from checker.explore.reference.hangs import Activity, HangDetector
from checker.explore.reference.system import ReferenceSystem
from checker.explore.search import DEADLOCK
from checker.explore.system import State
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.wrappers import as_written
from checker.temporal.alphabet import Letters
from checker.temporal.graph import Path, Source, StateGraph
from checker.temporal.lasso import replay_lasso

DAEMON_ADVICE = "If that is intended, say so with @process(daemon=True) or @final."

WARNINGS = {
    Activity.RETRYING: f"a loop can repeat forever, with no way to end: {{}}. {DAEMON_ADVICE}",
    Activity.IDLE: f"the processes can loop forever, with no way to change the state again: {{}}. {DAEMON_ADVICE}",
    Activity.ENDED: "a daemon can run forever without blocking, and @at_end properties are then not evaluated: {}. "
    "Let it wait in `until`.",
    Activity.UNKNOWN: "the processes can reach a state from which they never end, and a bound or the number of "
    f"such states leaves open whether that is a deadlock: {{}}. {DAEMON_ADVICE}",
}


def warn_of_unchecked_hangs(reason: str) -> Diagnostic:
    """Return the warning for a run that decides deadlock freedom without the whole state graph."""
    text = f"a deadlock behind a polling loop or an action is not ruled out. {reason}"
    return Diagnostic(WarningCode.MODEL_LIMIT, text, name=DEADLOCK)


def register_final_atoms(letters: Letters) -> int:
    """Label states with the @final predicates, and return the bit set of these atoms."""
    declaration = letters.declaration
    methods = (MethodType(as_written(prop.function), declaration.model) for prop in declaration.final)
    return sum({1 << letters.atom(method) for method in methods})


def find_hidden_deadlock(graph: StateGraph, source: Source, final_atoms: int) -> TemporalOutcome:
    """Decide deadlock freedom on a complete graph."""
    declaration = source.letters.declaration
    system, lowering = ReferenceSystem(declaration, poll=source.poll), lowering_of(declaration.model)
    assert lowering is not None
    detector = HangDetector(system, source.stored)
    marks = sum(1 << index for index, action in enumerate(declaration.actions) if not action.fault)
    examples: dict[Activity, State] = {}
    daemons = {point.name for point in lowering.awaits.values() if point.process.daemon}
    is_endless = any(edge.is_endless and edge.start not in daemons for edge in lowering.edges)
    is_cut = False
    for number in graph.bottom_components(marks, final_atoms):
        source.poll()
        activity = detector.classify(state := graph.state(number))
        if activity is Activity.DEADLOCKED:
            path = _find_path(graph, source, number)
            moves = replay_lasso(source, path, list(map(graph.state, path.states))).moves
            return TemporalOutcome(
                DEADLOCK, False, "", moves, why=_explain(system, detector, moves[-1].state)
            )
        is_cut |= activity is Activity.WAITING
        if activity in WARNINGS and (activity is not Activity.ENDED or lowering.end_guard):
            examples.setdefault(activity, state)
    texts = (
        WARNINGS[kind].format("; ".join(system.processes.whereabouts(state)))
        for kind, state in examples.items()
    )
    warnings = tuple(Diagnostic(WarningCode.HIDDEN_DEADLOCK, text) for text in texts)
    if is_cut and not is_endless and not graph.ever()[0] & final_atoms:
        text = "the processes cannot end before the clock's horizon. Their last steps were not checked; give the `Clock` a later one."
        warnings += (Diagnostic(WarningCode.CLOCK_HORIZON, text),)
    return TemporalOutcome(DEADLOCK, True, "", warnings=warnings)


def _explain(system: ReferenceSystem, detector: HangDetector, state: State) -> tuple[str, ...]:
    view = system.processes
    repeated = dict.fromkeys(view.title(system.action_names[action]) for action in sorted(detector.taken))
    return (
        "no process can ever get past its wait:",
        *(f"  {line}" for line in view.whereabouts(state)),
        "only these steps remain, and they repeat forever:" if repeated else "no step is enabled",
        *(f"  {title}" for title in repeated),
        "if a process may wait forever, say so: @process(daemon=True)",
    )


def _find_path(graph: StateGraph, source: Source, goal: int) -> Path:
    """Return a shortest path from an initial state to a state."""
    queue = list(graph.roots())
    parents: dict[int, tuple[int, int] | None] = dict.fromkeys(queue)
    for number in queue:
        if goal in parents:
            break
        source.poll()
        for target, label in graph.all_steps(number):
            if target not in parents:
                parents[target] = number, label
                queue.append(target)
    states, labels = [goal], []
    while (parent := parents[states[-1]]) is not None:
        states.append(parent[0])
        labels.append(parent[1])
    return Path(tuple(reversed(states)), tuple(reversed(labels)), len(labels))
