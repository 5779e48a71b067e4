"""Looks in the state graph for deadlocks and ends of processes that polling, daemons or the environment hide.

Two processes that take two locks in opposite orders with `while not await try_lock(): ...` always have a step, so the
search sees no deadlock. But they are in a set of states that no step leaves: a bottom strongly connected component.

In a finite graph, every state leads to such a component. So if each of them has a final state, the processes can
always still end, and only the other components need a look. The engine finds those, and `HangDetector` decides in
CPython what the processes do in each. Faults are not edges here, because a wait that only a crash ends is a hang.

The graph must be complete; without one, `warn_of_unchecked_hangs` says so. "Can end" is not "will end", which needs a
temporal property. A loop that writes may be a server's, so it is only a warning, unless the processes could also have
ended without a fault. tests/checking/test_hangs.py requires each way to poll to get the verdict of `until`.
"""

from collections.abc import Collection, Iterator, Sequence
from operator import itemgetter
from types import MethodType

from attrs import evolve

from checker.engine.reference.hangs import POLLING, WARNINGS, Activity, HangDetector, warn_of_hang
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.components import find_shortest_path
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import State
from checker.engine.temporal.alphabet import Letters
from checker.engine.temporal.graph import Path, Source, StateGraph
from checker.engine.temporal.lasso import replay_lasso
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.wrappers import as_written
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.exploration import Exploration, Move, TemporalOutcome, Violation

NO_END = {
    Activity.WAITING: Diagnostic(
        WarningCode.CLOCK_HORIZON,
        "the processes cannot end before the clock's horizon. Their last steps were not checked; give the `Clock` a "
        "later one.",
    ),
    Activity.BOUNDED: Diagnostic(
        WarningCode.END_NOT_CHECKED,
        "the processes cannot end within the bounds. Either a loop never succeeds, or a bound is too low for its "
        "last steps.",
    ),
}

BUSY_DAEMON = (
    "a daemon can run forever without blocking, and @at_end properties are then not evaluated: {}. "
    "Let it wait in `until`."
)


def warn_of_unchecked_hangs(names: Sequence[str], reason: str) -> Diagnostic:
    """Return the warning for a run that decides the named properties without the whole state graph."""
    failures = dict.fromkeys("a deadlock" if name == DEADLOCK else "a violation of @at_end" for name in names)
    text = f"{' or '.join(failures)} behind a polling loop or an action is not ruled out. {reason}"
    return Diagnostic(WarningCode.MODEL_LIMIT, text, name=DEADLOCK if DEADLOCK in names else names[0])


def register_final_atoms(letters: Letters, only: str | None = None) -> int:
    """Label states with the @final predicates, or `only` the named one, and return the bit set of these atoms."""
    declaration = letters.declaration
    finals = (prop for prop in declaration.final if only in (None, prop.name))
    methods = (MethodType(as_written(prop.function), declaration.model) for prop in finals)
    return sum({1 << letters.atom(method) for method in methods})


def find_hidden_deadlock(graph: StateGraph, source: Source, final_atoms: int) -> TemporalOutcome:
    """Decide deadlock freedom on a complete graph."""
    declaration = source.letters.declaration
    system, lowering = ReferenceSystem(declaration, poll=source.poll), lowering_of(declaration.model)
    assert lowering is not None
    detector = HangDetector(system, source.stored)
    marks = _mark_normal_steps(source, system.action_names)
    examples: dict[Activity, State] = {}
    daemons = {point.name for point in lowering.awaits.values() if point.process.daemon}
    is_endless = any(edge.is_endless and edge.start not in daemons for edge in lowering.edges)
    activities = set()
    unfinished = graph.bottom_components(marks, final_atoms)
    for number in unfinished:
        source.poll()
        activity = detector.classify(state := graph.state(number))
        # A loop that writes may be a server's. If the processes can also end without a fault, it is a livelock.
        if activity is Activity.DEADLOCKED or (
            activity is Activity.RETRYING
            and activity not in examples
            and _find_path(graph, source, {*graph.bottom_components(marks, 0)} - {*unfinished}, marks)
        ):
            moves = _replay_to(graph, source, number)
            return TemporalOutcome(
                DEADLOCK, False, "", moves, why=_explain(system, detector, moves[-1].state)
            )
        activities.add(activity)
        if activity in WARNINGS:
            examples.setdefault(activity, state)
    warnings = tuple(
        warn_of_hang(activity, system.processes.whereabouts(state)) for activity, state in examples.items()
    )
    cuts = tuple(warning for activity, warning in NO_END.items() if activity in activities)
    if cuts and not (is_endless or Activity.ENDED in activities or graph.ever()[0] & final_atoms):
        warnings += cuts
    return TemporalOutcome(DEADLOCK, True, "", warnings=warnings)


def check_hidden_ends(
    exploration: Exploration, graph: StateGraph, source: Source, final_atoms: int, names: Sequence[str]
) -> Exploration:
    """Evaluate the named properties about the end where only daemons remain, and poll in vain forever."""
    system = ReferenceSystem(source.letters.declaration, poll=source.poll)
    view, detector = system.processes, HangDetector(system, source.stored, daemons=True)
    assert view.lowering is not None
    guard, workers = view.lowering.end_guard, HangDetector(system)
    pending = system.predicates(names)
    lasting = set(graph.bottom_components(_mark_normal_steps(source, system.action_names), final_atoms))
    # The search has evaluated the properties where all processes have ended, but in no other final state.
    evaluated = register_final_atoms(source.letters, view.lowering.all_ended)
    # An end need not last: the properties must also hold before the actions that remain.
    candidates = {*lasting, *graph.bottom_components(_mark_normal_steps(source, view.steps), evaluated)}
    busy: State | None = None
    for number in sorted(candidates):
        source.poll()
        if workers.count_running(state := graph.state(number)):
            continue
        ended = view.end_daemons(state)
        shown = [predicate for predicate in pending if predicate.holds(ended) == (predicate.name == guard)]
        if not shown and number not in lasting:
            continue
        activity = detector.classify(state)
        if activity not in POLLING or not system.final(ended):
            is_violated = any(predicate.name != guard for predicate in shown)
            if busy is None and (is_violated or number in lasting or activity is Activity.UNKNOWN):
                busy = state
            continue
        for predicate in shown:
            pending.remove(predicate)
            trace = Violation(predicate.name, _replay_to(graph, source, number))
            if predicate.name == guard:
                exploration = evolve(exploration, reached=(*exploration.reached, trace))
            else:
                exploration = evolve(exploration, violations=(*exploration.violations, trace))
    if busy is None:
        return exploration
    warning = Diagnostic(WarningCode.END_NOT_CHECKED, BUSY_DAEMON.format("; ".join(view.whereabouts(busy))))
    unviolated = [predicate.name for predicate in pending if predicate.name != guard]
    outcomes = (TemporalOutcome(name, True, "", warnings=(warning,)) for name in unviolated[:1])
    return evolve(exploration, findings=(*exploration.findings, *outcomes))


def _mark_normal_steps(source: Source, names: Collection[str]) -> int:
    """Return the marks of the named actions that are not faults."""
    actions = source.letters.declaration.actions
    return sum(
        1 << index for index, action in enumerate(actions) if action.name in names and not action.fault
    )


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


def _replay_to(graph: StateGraph, source: Source, goal: int) -> tuple[Move, ...]:
    path = _find_path(graph, source, {goal})
    assert path is not None
    return replay_lasso(source, path, list(map(graph.state, path.states))).moves


def _find_path(graph: StateGraph, source: Source, goals: Collection[int], marks: int = -1) -> Path | None:
    """Return a shortest path from an initial state to a goal, along edges that have one of the `marks`."""

    def steps_from(number: int) -> Iterator[tuple[int, int]]:
        source.poll()
        return (step for step in graph.all_steps(number) if step[1] & marks)

    roots = [(root, 0) for root in graph.roots()] if goals else []
    steps = find_shortest_path(roots, steps_from, itemgetter(0), lambda step: step[0] in goals)
    if steps is None:
        return None
    states, labels = zip(*steps, strict=True)
    return Path(states, labels[1:], len(steps) - 1)
