"""Grades a solution of a lab. A check passes only if its search finds the solution safe, and making progress."""

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import cache, partial
from math import inf
from pathlib import Path
from typing import Any

from attrs import evolve

from checker.engine.search.budget import Budget, Meter
from checker.engine.simulation.library import build_schedulers, load_schedulers
from checker.engine.tables.engine import load_library
from checker.lang.errors import CallError, counted
from checker.teaching.environment import environment_error, timeout_error
from checker.teaching.exercise import Exercise
from checker.teaching.grades import Check, Grade, combine_checks
from checker.teaching.labs.changed_fields import build_lab_trace
from checker.teaching.labs.checks import Scenario, read_scenarios
from checker.teaching.labs.fast_runs import WITHOUT_FAST_RUNS, FastRuns
from checker.teaching.labs.lab import Lab, LabNodes, SolutionNode, create_nodes, lab_error
from checker.teaching.labs.programs import Program
from checker.teaching.limits import Limits
from checker.tools.test.audit import Auditor
from checker.tools.test.bounds import Bounds, Stimulus
from checker.tools.test.counterexamples import explain
from checker.tools.test.interface import Family
from checker.tools.test.plan import SIMULATION, Stage, fit_stages
from checker.tools.test.player import Player
from checker.tools.test.runner import Runner
from checker.tools.test.system import System, build_system
from checker.tools.test.table import LocalState, Table

AUDIT_RUNS = 100
"""How many steps of each search are repeated on fresh nodes, to expose randomness and hidden state."""

STEPS_PER_ROW, SHORTENING_ROWS = 5, 8000
"""How much of a check's `steps` buys one real step, and the real steps for shortening a trace that students see."""

MIN_SIMULATED = 20_000
"""How many steps a simulation may take beyond a check's `steps`. Those that need no real step are cheap."""

RAFT_ROWS = 360
"""The real steps of the simulation of a Raft that also gets fast runs. Its searches share ten times as many."""

_STUDENTS_FAULTS = (
    "exercise/broken-program",
    "test/view",
    "test/too-many-messages",
    "test/unknown-request",
)
_UNPREDICTABLE = ("test/nondeterministic", "test/fingerprint", "test/snapshot")


@contextmanager
def run_lab(exercise: Exercise, submission: Path, limits: Limits) -> Iterator[tuple[Grade, Player | None]]:
    """Yield the grade of a file or a folder, and a player at the end of the grade's trace, whose nodes still run.

    Raises CallError if the exercise is malformed, the submission is no program, or the machine fails.
    """
    scenarios = read_scenarios(exercise)
    with closing(Program(submission, limits, scenarios[0].lab)) as program:
        load_library()  # before any node starts, so that the compiler has their memory
        load_schedulers(build_schedulers())
        checks: list[Check] = []
        failures: dict[int, Player] = {}
        # The second pass only shows a check the traces that were found after it.
        order = [*range(len(scenarios))] * 2
        for position, index in enumerate(order):
            scenario, is_first = scenarios[index], position < len(scenarios)
            # No visible check depends on a hidden one, which students cannot run.
            known = [
                player
                for other, player in failures.items()
                if (is_first or other > index) and scenario.hidden >= scenarios[other].hidden
            ]
            if not is_first and (index in failures or not known):
                continue
            try:
                check, player = _run_check(program, scenario, known, searches=is_first)
            except CallError as error:
                yield _refuse(exercise, scenarios, scenario, _describe_students_fault(error)), None
                return
            if is_first or player:
                checks[index : index + 1] = [check]  # appends in the first pass, and replaces in the second
            if player:
                failures[index] = player
        success = "No check has found a violation of safety, or a failure to make progress. That is a sample, and no proof."
        if not any(scenario.hidden for scenario in scenarios):
            success += " Your lecturer may run more checks."
        if any(check.is_shortened for check in checks):
            success += f" {WITHOUT_FAST_RUNS}"
        grade = combine_checks(checks, exercise.points, success)
        visible = [index for index in sorted(failures) if not scenarios[index].hidden]
        if not visible:
            yield grade, None
            return
        # A violation of safety is shown in preference to a stall.
        shown = min(visible, key=lambda index: failures[index].stall is not None)
        program.deadline = inf  # a person may explore the trace for any time
        _configure(program, scenarios[shown])
        yield evolve(grade, feedback=checks[shown].feedback, run=checks[shown].trace), failures[shown]


def grade_lab(exercise: Exercise, submission: Path, limits: Limits) -> Grade:
    """Grade a file or a folder, like `run_lab`."""
    with run_lab(exercise, submission, limits) as (grade, _):
        return grade


def _configure(program: Program, scenario: Scenario) -> None:
    nodes = create_nodes(scenario.lab)
    options = [node.options() for node in nodes if isinstance(node, SolutionNode)]
    program.configure([*scenario.lab.cluster()], options)


def _read_fields(program: Program, solution: Table, state: LocalState) -> Any:
    """Return the fields of a Python solution's node in a state of the lab; None for any other node."""
    match state.transition.fingerprint:
        case (_, int(local)) if program.is_python and state.node < program.nodes:
            return program.read_fields(state.node, solution.states[local].transition.snapshot)
    return None


def _format_message(program: Program, lab: Lab, message: Any) -> str:
    return program.format_message(message) or lab.format_message(message)


def _run_check(
    program: Program, scenario: Scenario, known: Sequence[Player], *, searches: bool
) -> tuple[Check, Player | None]:
    """Return a check, and a player at its violation. The `known` violations of other checks are tried first."""
    _configure(program, scenario)
    solution = Table(program)
    with (
        closing(LabNodes(scenario.lab, solution)) as nodes,
        closing(FastRuns(program, scenario)) as fast_runs,
    ):
        format_message = cache(partial(_format_message, program, scenario.lab))
        system = build_system(Table(nodes), [scenario.lab], format_message=format_message)
        runner = Runner(
            system, Meter(Budget()), shortening=SHORTENING_ROWS // (8 if scenario.hidden else 1), audits=False
        )
        bounds = {
            **dict.fromkeys(("timeouts", "requests", "changes", "restarts"), 0),
            **scenario.lab.bounds(),
        }
        player = next(filter(None, (runner.transfer(each, bounds) for each in known)), None)
        if player is None and searches:
            if program.is_python:
                fast_runs.start()
            player = runner.run(fit_stages(system, [*_list_stages(scenario, system, program)], 1, bounds))
            player = player or fast_runs.search(runner, bounds)
            if player is None and fast_runs.is_useless:
                player = runner.run(fit_stages(system, [_plan_simulation(scenario, system)], 1, bounds))
        Auditor(solution).sample(AUDIT_RUNS)
    if runner.stop is not None:
        raise environment_error(f"the search has stopped: {runner.stop}")
    if player is None:
        runs = fast_runs.runs + sum(result.runs for result in runner.results)
        if searches and not any(result.generated for result in runner.results):
            raise CallError("exercise/malformed", f"no node takes a step in the check “{scenario.name}”")
        summary = "Safe, and makes progress, in the sampled schedules."
        text = f"Safe in {counted(runs, 'simulated run')}, and makes progress in {counted(runner.progress.recoveries, 'fault-free ending')}."
        if fast_runs.is_useless:
            text += f" {WITHOUT_FAST_RUNS}"
        if any(result.stage.is_unbounded and not result.is_exhaustive for result in runner.results):
            text += " An exhaustive search has not finished, because the nodes have too many states."
    else:
        prop = next(prop for prop in system.monitor.properties if prop.name == player.violations[0])
        summary = "No progress" if prop.is_goal else f"Violates {prop.name}"
        lines = explain(player, prop)[: None if prop.is_goal or not player.taken else -1]
        if prop.is_goal:
            del lines[2:-1]  # they trace the lab's own code
        reason = "; ".join(line.strip() for line in lines).replace(":; ", ": ")
        text = f"{summary}: {prop.doc + ' But ' if prop.is_goal else ''}{reason}."
        summary += "."
    trace = build_lab_trace(player, partial(_read_fields, program, solution)) if player else None
    is_shortened = player is None and fast_runs.is_useless
    check = Check(
        scenario.name, scenario.points, player is None, text, trace=trace, is_shortened=is_shortened
    )
    return (evolve(check, feedback=summary, hidden=True, detail=text) if scenario.hidden else check), player


def _plan_simulation(scenario: Scenario, system: System) -> Stage:
    """Return the simulation on the real nodes, at the size that it needs if it is the only one."""
    is_raft = system.manifest.family is Family.RAFT  # its views show a lost entry without an ending
    return evolve(
        SIMULATION,
        states=scenario.steps + MIN_SIMULATED,
        real_steps=scenario.steps // STEPS_PER_ROW * 2 // 3,
        endings=0.15 if is_raft else 0.4,
    )


def _list_stages(scenario: Scenario, system: System, program: Program) -> Iterator[Stage]:
    """Yield the searches of a check. The lab's bounds cap those of the exhaustive ones, and replace the others'."""
    rows, is_raft = scenario.steps // STEPS_PER_ROW, system.manifest.family is Family.RAFT
    simulation = _plan_simulation(scenario, system)
    if is_raft and program.is_python:
        # With logs, nearly every step is a new real one. The fast runs check safety, so these only have to check progress.
        simulation = evolve(simulation, real_steps=min(simulation.real_steps, RAFT_ROWS), endings=1)
        rows = min(rows, 10 * RAFT_ROWS)
    yield Stage("breadth first", Bounds(1), states=10_000, real_steps=rows // 20, endings=1, is_wide=True)
    yield simulation
    # Nodes have far fewer states if one client repeats one operation, and most bugs need no more.
    offers = (offer for local in system.table.booted for offer in system.list_offers(local))
    only = next((offer.name for offer in offers if offer.stimulus is Stimulus.WRITE), None)
    if program.nodes <= 3:
        small = Bounds(1, timeouts=2, requests=3, restarts=1, changes=2, only=only)
        yield Stage("unbounded network", evolve(small, requests=0), real_steps=rows // 8, is_unbounded=True)
        if scenario.states or not is_raft:  # logs have too many states
            budget = max(rows * 3 // 4, scenario.states)
            yield Stage("unbounded network", small, real_steps=budget, is_unbounded=True)
    if scenario.states:
        large = Bounds(1, timeouts=3, requests=3, restarts=2, changes=3, only=only)
        yield Stage("unbounded network", large, real_steps=scenario.states, is_unbounded=True)


def _describe_students_fault(error: CallError) -> str:
    """Return what a solution has done to cause an error. Raises CallError if the fault is not the solution's."""
    problem = error.problem
    if problem.code == "adapter/hangs":
        raise timeout_error("the time for one step") from error
    if problem.code in _UNPREDICTABLE:
        instead = problem.instead
        if problem.code == "test/nondeterministic":
            instead = "Use no clock, unseeded random numbers or files: the grader fires the timers."
        return "\n".join([f"{problem.what}. {problem.why}", *problem.notes, instead])
    if problem.code in _STUDENTS_FAULTS:
        return "\n".join(filter(None, [f"{problem.what}.", problem.why, *problem.notes, problem.instead]))
    if problem.code.startswith(("adapter/", "test/", "history/")) and problem.code != "adapter/cannot-start":
        raise lab_error(problem.what, problem.why, *problem.notes) from error
    raise error


def _refuse(exercise: Exercise, scenarios: list[Scenario], broken: Scenario, reason: str) -> Grade:
    """Fail every check: those that have passed assumed a deterministic program."""
    shown = (
        "The solution has crashed, hung or behaved unpredictably in a hidden check."
        if broken.hidden
        else reason
    )
    checks = [
        Check(each.name, each.points, False, "Not run." if each.hidden else shown, each.hidden, reason)
        for each in scenarios
    ]
    return combine_checks(checks, exercise.points, "")
