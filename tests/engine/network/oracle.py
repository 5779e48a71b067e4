"""Compares the search on an unbounded network with the reference engine."""

from heapq import heappop, heappush
from itertools import count, pairwise
from pathlib import Path

from attrs import evolve
from quorate import Bag

from checker.engine.declare import declare
from checker.engine.network.shared import HistoryCountsIdleSteps
from checker.engine.network.symmetry import Permutations
from checker.engine.network.transitions import ClusterTransitions
from checker.engine.reference.system import ReferenceSystem
from checker.engine.tables.engine import Engine, Reductions
from checker.engine.tables.system import Scope
from checker.library.discovery import load_file
from tests.one_search import check

_numbers = count()


class TooLarge(Exception):
    """The reference engine would take too long."""


def load(folder: Path, text: str):
    file = folder / f"cluster_{next(_numbers)}.py"
    file.write_text(text)
    return load_file(file)


def list_reference_steps(model, *, prunes=False, any_crashes=False, limit=10**6):
    """Return the pairs of worlds without their networks that a step connects, and each world paired with itself.

    `prunes` skips a world if another differs only by more messages, which makes larger protocols affordable.
    """
    system, steps, networks, queue, numbers = ReferenceSystem(declare(model)), set(), {}, [], count()

    def visit(before, world):
        if (number := next(numbers)) > limit:
            raise TooLarge
        assert world.in_flight.total() < model.max_in_flight
        world = evolve(world, crashes=0) if any_crashes else world
        if system.fault(world, None) is None:
            after = evolve(world, in_flight=Bag())
            steps.update([(before or after, after), (after, after)])
            heappush(queue, (-world.in_flight.total(), number, world, after))

    for world in system.initial():
        visit(None, world)
    while queue:
        *_, world, state = heappop(queue)
        seen, network = networks.setdefault(state, set()), frozenset(world.in_flight)
        if network not in seen and not (prunes and any(network < other for other in seen)):
            seen.add(network)
            for *_, successor in system.successors(world):
                visit(state, successor)
    return steps


class Recorder:
    """A step property that reads everything, so that the engine evaluates it on every state and step."""

    scopes = (Scope.STATES, Scope.STATES | Scope.STEPS)

    def __init__(self, tracker):
        self.steps = set()
        self.read_local, self.read_shared = tracker.read_local, tracker.read_shared
        self._reads = [*tracker.list_all_reads(0), *tracker.list_all_reads(1)]

    def evaluate(self, index, before, after, forks):
        self.steps.add((before, after))
        return True, self._reads


def compare_steps(model, expected, *, any_crashes=False, choices=range(Reductions.ALL + 1)):
    """Search with each set of reductions, with and without symmetry. Returns the counters of the latter searches."""
    system, counters = ReferenceSystem(declare(model)), {}

    def compare(sorts, skips_idle_steps):
        tables = ClusterTransitions(
            system, Permutations(sorts), any_crashes=any_crashes, skips_idle_steps=skips_idle_steps
        )
        states = {world: tables.split(world) for world in {after for _, after in expected}}
        target = {(states[before], states[after]) for before, after in expected}
        assert all(tables.join(state) == world for world, state in states.items())
        for reductions in map(Reductions, choices):
            recorder, failures = Recorder(tables.tracker), []
            engine = Engine(tables, recorder, failures.append, lambda: None)
            if not engine.search_unbounded(reductions, 20_000):
                assert Reductions.SUBSUMPTION not in reductions
                continue
            assert not failures
            assert not target - recorder.steps, ("missed", reductions, sorts)
            # Only a lossy model can leave a message out, for instance one that exceeds its type.
            assert not (model.lossy and recorder.steps - target), ("invented", reductions, sorts)
            counters[reductions] = engine.counters
        tables.audit(lambda: None)

    for sorts in ([dict(system.declaration.state.fields)["nodes"].key], []):
        try:
            compare(sorts, True)
        except HistoryCountsIdleSteps:
            compare(sorts, False)
    return counters


def assert_replays(model, result):
    """Each trace is a behaviour of the instance that the result names. Only its last state may exceed a bound."""
    system = ReferenceSystem(declare(evolve(model, **dict(result.constants))))
    for prop in result.properties:
        if prop.trace is not None:
            states = [step.state for step in prop.trace.steps]
            assert states[0] in system.initial(), prop.name
            for before, after in pairwise(states):
                assert prop.kind == "sometimes" or system.fault(before, None) is None, prop.name
                assert any(after == successor for *_, successor in system.successors(before)), prop.name


def compare_verdicts(model, limit=None):
    """`model` never fills its network. A copy with a small one must get its verdicts from the unbounded search."""
    options = {"keep_going": True, "deadlock": False, "engine": "python"}
    expected = check(model, max_states=limit, **options)
    if expected.stopped:
        raise TooLarge
    result = check(evolve(model, max_in_flight=model.nodes), unbounded_network=True, **options)
    if result.engine != "tables":  # the bounded search has refuted a property that was left to it
        assert not any(expected[prop.name].holds for prop in result.violated if prop.kind != "sometimes")
        return result, expected
    assert {prop.name for prop in result.properties} == {prop.name for prop in expected.properties}
    for prop in result.properties:
        if prop.name not in result.cluster.bounded:
            assert prop.holds == expected[prop.name].holds, (prop, expected[prop.name])
    assert_replays(model, result)
    return result, expected
