"""Compiled steps behave as CPython's, and what they cannot represent is still explored."""

import ast
import logging
from dataclasses import dataclass
from random import Random

import pytest
from quorate import (
    BaseNode,
    NoteCode,
    Role,
    System,
    SystemState,
    always,
    frozen,
    on_message,
    on_request,
    on_timer,
    subsets,
)

from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions
from checker.engine.simulation import compilation, library, runs
from checker.engine.simulation.compiled import CompiledSteps, declare_widely
from checker.engine.simulation.in_place import InPlaceSteps, Watch
from checker.engine.simulation.network import Network
from checker.engine.simulation.scheduler import draw_calm
from checker.frontend.handler_code import list_statements, trace
from checker.frontend.reader import declare_written
from checker.lang.guesses import Guesses
from checker.library.discovery import find
from specs.reference import raft
from tests.checking.test_fast_paths import REFERENCES


def prepare(model, seed=0):
    names = [prop.name for prop in declare_written(model).properties]
    return Simulation(model, names, {}, CheckOptions(properties=names, seed=seed), True)


@pytest.fixture
def compiles_at_once(monkeypatch):
    """Compile after one run in CPython, and take no run on whole states."""
    monkeypatch.setattr("checker.checking.plan.simulation.COMPILED_STEPS", 0)
    monkeypatch.setattr("checker.checking.plan.simulation.FIRST_STEPS", 0)
    monkeypatch.setattr(runs.Runs, "_take_whole", lambda self, *_, **__: setattr(self, "_whole_steps", 10**9))


@pytest.mark.parametrize("spec", REFERENCES)
def test_a_compiled_run_of_a_reference_is_a_run_of_cpython(spec):
    """Each message that C has delivered must have been sent in CPython too, with the same content."""
    simulation = prepare(find(spec)())
    simulation.run(0)
    instance = next(x.runs.instance for x in simulation._subjects if x.setting.nodes >= 3)
    watch, random, values = Watch(instance), Random(0), []
    network = Network(watch)
    instance.start(random)
    for _ in range(20):
        steps = InPlaceSteps(instance, watch, instance.starts, random)
        assert network.play(instance, steps, draw_calm(random), random, is_haunted=True) is None
        values += steps.build_world(), *map(steps.get_packet, range(1, len(steps.packets)))
    compiled = CompiledSteps(instance, watch, declare_widely(instance, Guesses(), values))
    compiled.load()
    played = (
        network.play(instance, compiled, draw_calm(random), random, is_haunted=True) for _ in range(100)
    )
    novel = [run for run in played if run is not None]
    assert novel
    for run in novel:
        assert run.outcome is not library.Outcome.SUSPECTED
        world = run.start.world
        for step in run.list_steps():
            assert instance.allows(step.action, world, step.arguments)
            taken = instance.apply(step.action, world, step.arguments)
            if taken is None:
                assert step.action == "time_passes"
                break
            world = taken.world


@dataclass(frozen=True)
class Add:
    is_large: bool


class Streak(BaseNode):
    """Its mode has another value only after seven large requests in a row, which the first run does not make."""

    mode: str = "usual"
    streak: int = 0
    beats: int = 0

    def start(self) -> None:
        self.set_timer("beat")

    @on_request
    def add(self, request: Add) -> None:
        self.streak = self.streak + 1 if request.is_large else -1
        if self.streak == 7:
            self.mode = "rare"

    @on_timer
    def beat(self) -> None:
        self.set_timer("beat")
        if self.mode != "usual":
            self.beats += 1


@frozen
class Streaks(System[Streak]):
    nodes: int = 1

    @always
    def holds(self, w: SystemState[Streak]) -> bool:
        return all(node.beats < 2 for node in w.nodes.values())


@pytest.mark.usefixtures("compiles_at_once")
@pytest.mark.parametrize("compilations", [1, 3])
def test_a_violation_behind_a_value_that_no_guess_has_is_found(compilations, monkeypatch):
    monkeypatch.setattr(compilation, "MAX_COMPILATIONS", compilations)
    simulation = prepare(Streaks())
    assert simulation.run(3000).refuted == ("holds",)
    assert any(each.runs.compilation.count for each in simulation._subjects)


class BacksOff(Streak):
    delay: int = 1

    def beat(self) -> None:
        self.set_timer("beat")
        if self.streak >= 6:
            self.delay, self.beats = 10 * self.delay, self.beats + 1


@frozen
class BackingOff(Streaks, System[BacksOff]):
    @always
    def holds(self, w: SystemState[BacksOff]) -> bool:
        return all(node.beats < 8 for node in w.nodes.values())


@dataclass(frozen=True)
class Report:
    weight: int


class Reporter(Streak):
    def add(self, request: Add) -> None:
        self.streak = self.streak + 1 if request.is_large else -1
        self.send(self.me, Report(self.streak**4 if self.streak >= 7 else 0))

    @on_message
    def hear(self, m: Report) -> None:
        self.beats = 2 if m.weight else 0


@frozen
class Reporting(Streaks, System[Reporter]): ...


@pytest.mark.usefixtures("compiles_at_once")
@pytest.mark.parametrize("cls", [BackingOff, Reporting], ids=["in a state", "in a message"])
def test_a_violation_with_a_number_beyond_its_guess_is_found(cls):
    simulation = prepare(cls())
    assert simulation.run(3000).refuted == ("holds",)
    assert any(each.runs.compilation.count for each in simulation._subjects)


class Primary(Role, count=1):
    def start(self) -> None:
        self.set_timer("beat", 1)

    @on_timer
    def beat(self) -> None:
        self.set_timer("beat", 1)


class Backup(Role): ...


@frozen
class TimedRoles(System[Primary | Backup]):
    @always
    def holds(self, w: SystemState[Primary | Backup]) -> bool:
        return len(w.nodes) > 0


def test_a_compiled_run_may_begin_with_a_tick():
    simulation = prepare(TimedRoles())
    simulation.run(50)
    first, run = simulation._subjects[0].runs, draw_calm(Random(0))
    first.compile(0)
    first.load_if_due()
    run = run._replace(rates={**run.rates, "other": 1})
    assert first._network.play(
        first.instance, first.compilation.steps, run, Random(0), is_haunted=False
    ).list_steps()


def test_a_finding_that_is_made_while_the_c_compiler_works_waits_for_its_turn(monkeypatch):
    simulation = prepare(TimedRoles())
    simulation.run(50)
    first, finding = simulation._subjects[0].runs, object()
    first._whole_steps = turn = int(runs.WHOLE_SHARE * first.cost) + 50
    monkeypatch.setattr(first, "_take_whole", lambda *_, **__: finding)
    first.compile(10**6)
    first.load_if_due()
    assert first.compilation.is_building
    assert first.take("seed", is_suspect=False) is None
    first.load_if_due()
    assert not first.compilation.is_building
    assert any(first.take("seed", is_suspect=False) is finding for _ in range(1000))
    assert runs.WHOLE_SHARE * first.cost >= turn


class Fragile(Streak):
    def add(self, request: Add) -> None:
        self.streak = self.streak + 1 if request.is_large else -1
        self.beats = 7 // (7 - self.streak) * 0


@frozen
class Fragiles(Streaks, System[Fragile]): ...


@pytest.mark.usefixtures("compiles_at_once")
def test_an_exception_in_compiled_code_is_reported():
    with pytest.raises(Exception, match="ZeroDivisionError"):
        prepare(Fragiles()).run(500)


class Quiet(Streak):
    def add(self, request: Add) -> None:
        self.streak = self.streak + 1 if request.is_large else -1
        if self.streak == 8:
            self.beats = 1


@frozen
class Quiets(Streaks, System[Quiet]): ...


@pytest.mark.usefixtures("compiles_at_once")
def test_cpython_runs_a_line_that_only_compiled_code_had_run():
    statements = [each for each in list_statements(Quiets) if "beats = 1" in ast.unparse(each.node)][-1:]
    simulation, tracer = prepare(Quiets()), trace(statements)
    with tracer.monitoring():
        assert simulation.run(3000) is None
        assert tracer.unrun
        simulation.repeat_novel_runs(lambda: not tracer.unrun)
    assert not tracer.unrun


class ChecksLastTerm(raft.Server):
    def can_commit(self, index: int) -> bool:
        holders = {n for n in self.nodes if n == self.me or self.match_index[n] >= index}
        return self.is_majority(holders) and self.term_at(len(self.log)) == self.current_term


@frozen
class RaftWithLastTerm(raft.ReferenceRaft, System[ChecksLastTerm]): ...


def test_a_leader_that_commits_old_entries_without_its_own_is_found():
    assert prepare(RaftWithLastTerm()).run().refuted


class Cache(BaseNode):
    served: int = 0
    kept: int = 0

    @on_request
    def add(self, request: Add) -> None:
        self.served += 1
        self.kept = min(self.kept + 1, 100)


@frozen
class Caches(System[Cache]):
    nodes: int = 1

    @always
    def is_slow(self, w: SystemState[Cache]) -> bool:
        return all(bits >= 0 for node in w.nodes.values() for bits in range(2**node.served))

    @always
    def keeps_all(self, w: SystemState[Cache]) -> bool:
        return all(node.kept == node.served for node in w.nodes.values())


def test_a_long_run_passes_a_threshold_and_drops_a_property_that_takes_exponential_time():
    simulation = prepare(Caches())
    assert simulation.run(100) is None
    result = simulation.run_long()
    assert result.refuted == ("keeps_all",)
    assert len(result.violated[0].trace.steps) == 102


def count_paths(length: int) -> int:
    return 1 if length < 2 else count_paths(length - 1) + count_paths(length - 2)


@frozen
class Recursive(Caches):
    @always
    def is_slow(self, w: SystemState[Cache]) -> bool:
        return all(count_paths(node.served) > 0 for node in w.nodes.values())

    keeps_all = None


@frozen
class Powerset(Recursive):
    @always
    def is_slow(self, w: SystemState[Cache]) -> bool:
        return all(len(subsets(range(node.served))) > 0 for node in w.nodes.values())


@pytest.mark.parametrize("cls", [Recursive, Powerset])
def test_long_runs_end_although_a_property_has_no_loop_that_would_show_its_cost(cls):
    simulation = prepare(cls())
    assert (simulation.run(100), simulation.run_long()) == (None, None)


def test_without_a_c_compiler_the_runs_are_plain_and_a_note_says_so(monkeypatch):
    monkeypatch.setattr(library, "_loaded", [None])
    simulation = prepare(find("reference-cas-counter-writes-blindly")())
    assert simulation.run(5000).refuted
    assert NoteCode.NATIVE_UNAVAILABLE in [each.code for each in simulation.list_diagnostics()]


log = logging.getLogger("streaks")


class Logging(Streak):
    def add(self, request: Add) -> None:
        log.info("added")
        self.streak = self.streak + 1 if request.is_large else -1
        self.beats = 2 if self.streak == 5 else 0


@frozen
class LoggingStreaks(Streaks, System[Logging]): ...


def test_the_sandbox_lets_the_schedulers_run():
    assert declare_written(LoggingStreaks()).guard.needs_sandbox
    assert prepare(LoggingStreaks()).run(2000).refuted == ("holds",)
