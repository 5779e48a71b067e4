"""Grades "fix" exercises: searches the exercise's spec at each size, with the student's methods answered by a submission.

The verdict comes only from that search. It runs in CPython without symmetry, since a student's method need not treat
nodes alike, and its budget counts states.
"""

from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum
from functools import lru_cache, partial
from math import inf
from pathlib import Path
from typing import Any

from attrs import evolve, field, frozen

from checker.checking.one_check import run_check
from checker.checking.selection import select
from checker.engine.declare import declare
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions
from checker.explorer.simulator import Simulator
from checker.frontend.declared import Declaration
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import list_goals
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model
from checker.library.constants import instantiate
from checker.library.discovery import file_and_name, find, is_path
from checker.result.diagnostics import StopReason
from checker.result.exploration import BoundReached
from checker.result.result import PropertyResult, Result
from checker.result.trace import Trace
from checker.teaching.environment import environment_error, is_environment_error
from checker.teaching.exercise import Exercise, format_assignments, malformed_error
from checker.teaching.forwarding import ExerciseFailure, Interface
from checker.teaching.grades import Check, Grade, combine_checks
from checker.teaching.limits import Limits
from checker.teaching.programs import Program
from checker.teaching.submission import Submission, SubmissionFailure, connect_in_process, connect_to_child
from checker.teaching.traces import parse_steps

MAX_RECORDED_SEARCHES = 200
"""Maximum number of searches to remember for one exercise."""


class Status(IntEnum):
    """How a search ended, in the order in which failures are reported."""

    BREACH = 0
    UNSAFE = 1
    ERROR = 2
    NO_PROGRESS = 3
    PASSED = 4


@frozen
class SizeResult:
    """The result at one size. `summary` reveals neither the size nor any text of the submission's; `text` may."""

    status: Status
    text: str
    summary: str
    trace: Trace | None = None
    states: int = 0


@frozen
class Size:
    """The constants of one check."""

    name: str
    constants: Mapping[str, str]
    hidden: bool

    @property
    def assignments(self) -> list[str]:
        """The constants as NAME=VALUE."""
        return format_assignments(self.constants)


@frozen
class Plan:
    """A validated exercise, with the searches made for it so far: the queries of each, their replies, and the outcome."""

    interface: Interface
    sizes: tuple[Size, ...]
    searches: list[tuple[str, dict[str, str], SizeResult]] = field(factory=list)
    own_bounds: dict[str, set[str]] = field(factory=dict)
    """The bounds that the unchanged spec reaches, by the name of a size."""


def list_sizes(exercise: Exercise) -> tuple[Size, ...]:
    """Return the sizes of an exercise, visible ones first."""
    visible = [{**exercise.constants, **size} for size in exercise.sizes or ({},)]
    return (
        *(Size(" ".join(format_assignments(size)) or "default size", size, False) for size in visible),
        *(
            Size(f"hidden size {number}", {**exercise.constants, **size}, True)
            for number, size in enumerate(exercise.hidden_sizes, start=1)
        ),
    )


def build_plan(exercise: Exercise) -> Plan:
    """Validate an exercise against its spec. The plan is reused until the exercise or the spec's file changes."""
    file = Path(file_and_name(exercise.spec)[0])
    stamp = (file.resolve(), file.stat().st_mtime_ns) if is_path(exercise.spec) and file.is_file() else None
    slot = _get_plan_slot((repr(exercise), stamp))
    if not slot:
        spec, sizes = find(exercise.spec), list_sizes(exercise)
        for size in sizes:
            try:
                model = instantiate(spec, size.assignments)
                declaration = declare_after(model, exercise.steps) if exercise.steps else declare(model)
                selection = select(declaration, exercise.properties or None, True)
            except CallError as error:
                problem = error.problem
                raise malformed_error(exercise.file, problem.what, problem.instead) from error
        has_progress = exercise.allows or any(prop.kind == "sometimes" for prop in selection.properties)
        if (goals := list_goals(spec)) and not (exercise.properties or has_progress):
            raise malformed_error(
                exercise.file,
                f"the grader cannot check the goal `{min(goals)}`, so an answer that does nothing would pass",
                "Add a `@sometimes` property to the spec, or give a trace in `allows`.",
            )
        slot.append(Plan(Interface(exercise, spec), sizes))
    return slot[0]


@lru_cache(maxsize=4)
def _get_plan_slot(_key: object) -> list[Plan]:
    """Return the list that holds the plan for a key; it is empty until `build_plan` fills it."""
    return []


def grade_fix(exercise: Exercise, program: Program, limits: Limits, *, isolated: bool) -> Grade:
    """Grade a program. Raises CallError if it does not have the form of an answer."""
    plan = build_plan(exercise)
    spec, owner = plan.interface.spec, plan.interface.owner
    role = "" if owner is spec else owner.__name__
    connection = (
        connect_to_child(exercise, limits, role) if isolated else connect_in_process(exercise, spec, role)
    )
    with connection as transport:
        submission = Submission(exercise, program, transport, limits)
        try:
            submission.reload()
            # Everything that students see is settled before the submission learns a hidden size.
            required = _run(plan, submission, "allows", partial(_take_required_steps, exercise, plan))
            outcomes = [
                _run(plan, submission, size.name, partial(_search, exercise, plan, size))
                for size in plan.sizes
            ]
        except SubmissionFailure as failure:
            required = SizeResult(Status.BREACH, failure.text, failure.text)
            outcomes = [required] * len(plan.sizes)
        except ExerciseFailure as failure:
            raise malformed_error(exercise.file, str(failure)) from None
    return _build_grade(exercise, plan.sizes, outcomes, required)


def _run(
    plan: Plan, submission: Submission, name: str, search: Callable[[Submission], SizeResult]
) -> SizeResult:
    """Run a search, or reuse an earlier one whose queries the submission answers in the same way.

    A search is a function of the replies, so comparing asks the same queries in the same order as searching would.
    """
    try:
        matches = (
            outcome
            for other, answers, outcome in plan.searches
            if other == name and all(submission.ask(query) == reply for query, reply in answers.items())
        )
        if (outcome := next(matches, None)) is None:
            outcome = search(submission)
            if len(plan.searches) < MAX_RECORDED_SEARCHES:
                plan.searches.append((name, dict(submission.answers), outcome))
        if submission.answers:
            submission.audit()
    except SubmissionFailure as failure:
        submission.answers = {}
        status = Status.BREACH if failure.breach else Status.ERROR
        summary = (
            "the answer breaks a rule of the exercise" if failure.breach else "the answer gives no result"
        )
        return SizeResult(status, failure.text, summary)
    except CallError as error:  # from a later reload, so its text may hold a hidden size
        if error.problem.code == "exercise/malformed" or is_environment_error(error):
            raise
        return SizeResult(Status.BREACH, error.problem.what, "the answer does not load a second time")
    return outcome


def _take_required_steps(exercise: Exercise, plan: Plan, submission: Submission) -> SizeResult:
    if exercise.allows:
        cls = plan.interface.derive(submission, exercise.assignments)
        try:
            declare_after(instantiate(cls, exercise.assignments), exercise.allows)
        except CallError as error:
            return _describe_refusal(error)
        except SpecError as error:
            return _describe_spec_error(error)
    return SizeResult(Status.PASSED, "", "")


@restart_if_outgrown
def declare_after(model: Model[Any], steps: Sequence[str]) -> Declaration:
    """Declare a model whose search begins after some steps; raise CallError for an impossible step."""
    simulator = Simulator(model)
    last = simulator.follow(parse_steps(simulator, steps, is_verified=True)).states[-1]
    return evolve(simulator.system.declaration, first=last.state)


def _describe_refusal(error: CallError) -> SizeResult:
    text = f"safe, but makes no progress: in a trace that must stay possible, {error.problem.what}"
    return SizeResult(Status.NO_PROGRESS, text, "safe, but makes no progress")


def _search(exercise: Exercise, plan: Plan, size: Size, submission: Submission) -> SizeResult:
    model = instantiate(plan.interface.derive(submission, size.assignments), size.assignments)
    try:
        result = _check(exercise, model, exercise.properties or None)
        violated = list(result.violated)
        # A search stops at its first violation. One of an invariant says the most, and may lie deeper.
        if violated:
            for kinds in (("always", "step"), ("refinement",)):
                names = [prop.name for prop in result.properties if prop.kind in kinds and not prop.holds]
                if names and not any(prop.kind in kinds for prop in violated):
                    violated += _check(exercise, model, names).violated
                if any(map(_is_safety, violated)):
                    break
    except SpecError as error:
        return _describe_spec_error(error)
    except CallError as error:
        if error.problem.code not in ("exercise/no-step", "exercise/no-run"):
            raise
        return _describe_refusal(error)
    if violated:
        return _describe_violation(exercise, min(violated, key=_rank_violation))
    undecided = [prop for prop in result.properties if not prop.holds]
    is_unreached = result.stop_reason is None and {prop.kind for prop in undecided} == {"sometimes"}
    if is_unreached and not _find_new_bound(
        exercise, plan, size, result
    ):  # a cluster always reaches some bound
        return _describe_violation(exercise, undecided[0])
    if not result.has_passed or result.states is None:
        open_names = ", ".join(f"`{prop.name}`" for prop in undecided)
        why = result.stopped or "the answer leaves the bounds of the model"
        return SizeResult(
            Status.ERROR, f"the search cannot decide {open_names}: {why}", "the search does not finish"
        )
    if not submission.answers:
        raise ExerciseFailure(f"the check “{size.name}” calls none of the `methods`, so any answer passes it")
    if bound := _find_new_bound(exercise, plan, size, result):
        summary = "the answer leaves the bounds of the model"
        return SizeResult(Status.ERROR, f"{summary}: {bound.first} exceeds `{bound.bound}`", summary)
    states = result.states.distinct
    return SizeResult(
        Status.PASSED, f"every property holds in all {states:,} states", "every property holds", None, states
    )


def _find_new_bound(exercise: Exercise, plan: Plan, size: Size, result: Result) -> BoundReached | None:
    """Return a bound that prunes the answer's search but not the spec's own, unless the exercise permits it.

    The search drops a step that exceeds a bound, so such an answer could hide the very traces that it gets wrong.
    """
    reached = [bound for bound in result.bounds_reached if (bound.path or bound.kind) not in exercise.bounds]
    if reached and size.name not in plan.own_bounds:
        model = instantiate(plan.interface.spec, size.assignments)
        try:
            own = _check(exercise, model, exercise.properties or None, keep_going=True).bounds_reached
        except SpecError:  # the spec's version of a method may be a stub
            own = ()
        plan.own_bounds[size.name] = {bound.bound for bound in own}
    return next((bound for bound in reached if bound.bound not in plan.own_bounds[size.name]), None)


def _check(
    exercise: Exercise, model: Model[Any], properties: Sequence[str] | None, *, keep_going: bool = False
) -> Result:
    budget = Budget(exercise.max_states)
    options = CheckOptions(
        properties=properties, budget=budget, engine="python", symmetry=False, keep_going=keep_going
    )
    result = run_check(declare_after(model, exercise.steps) if exercise.steps else model, options)
    if result.stop_reason not in (None, StopReason.STATE_LIMIT) and not result.violated:
        raise environment_error(f"the grader's search has stopped: {result.stopped}")
    return result


def _describe_spec_error(error: SpecError) -> SizeResult:
    summary = "the spec fails on a result of the answer"
    return SizeResult(Status.ERROR, f"{summary}: {error.problem.what}", summary)


def _is_safety(prop: PropertyResult) -> bool:
    is_finite = prop.trace is not None and prop.trace.loop is None
    return prop.kind in ("always", "step", "lemma") or (prop.kind in ("refinement", "temporal") and is_finite)


def _rank_violation(prop: PropertyResult) -> tuple[bool, bool, float]:
    """Sort key for violations: safety before progress, invariants first, then shorter traces, then no trace."""
    return not _is_safety(prop), prop.kind != "always", inf if prop.trace is None else len(prop.trace.steps)


def _describe_violation(exercise: Exercise, prop: PropertyResult) -> SizeResult:
    # The decisive step would say what the correct protocol does instead.
    trace = None if prop.trace is None else evolve(prop.trace, decisive=None)
    if _is_safety(prop):
        start = ", counted from the end of the question's trace" if exercise.steps else ""
        steps = "" if trace is None else f" after {counted(len(trace.steps) - 1, 'step')}{start}"
        return SizeResult(Status.UNSAFE, f"`{prop.name}` fails{steps}", f"`{prop.name}` fails", trace)
    what = {"sometimes": f"`{prop.name}` is never reached", "deadlock": "there is a deadlock"}
    text = f"safe, but makes no progress: {what.get(prop.kind, f'`{prop.name}` fails')}"
    return SizeResult(Status.NO_PROGRESS, text, text, trace)


def _build_grade(
    exercise: Exercise, sizes: Sequence[Size], outcomes: Sequence[SizeResult], required: SizeResult
) -> Grade:
    """Give each size an equal share. A breach of the rules, or a failure of the required trace, fails every size."""
    texts = [_format_outcome(size, outcome) for size, outcome in zip(sizes, outcomes, strict=True)]
    reasons = [(required, required.text, sizes[0]), *zip(outcomes, texts, sizes, strict=True)]
    worst, feedback, worst_size = min(
        [*reasons[1:], reasons[0]], key=lambda reason: (reason[0].status, reason[2].hidden)
    )
    voiding = [
        text
        for outcome, text, _ in reasons
        if outcome.status is Status.BREACH or (outcome is required and outcome.status is not Status.PASSED)
    ]
    checks = []
    for size, outcome, text in zip(sizes, outcomes, texts, strict=True):
        passed = outcome.status is Status.PASSED
        detail = f"{' '.join(size.assignments)}: {outcome.text}" if size.hidden else ""
        shown = voiding[0] if passed and voiding else text
        trace = None if size.hidden else outcome.trace
        checks.append(Check(size.name, 1, passed and not voiding, shown, size.hidden, detail, trace))
    states = sum(outcome.states for size, outcome in zip(sizes, outcomes, strict=True) if not size.hidden)
    success = f"every property holds in all {states:,} states"
    if len(sizes) > 1:
        success = f"every property holds at {'both' if len(sizes) == 2 else f'all {len(sizes)}'} sizes"
    grade = combine_checks(checks, exercise.points, success)
    if grade.right:
        return grade
    if worst_size.hidden:
        return evolve(grade, feedback=feedback, run=None)
    return evolve(grade, feedback=feedback, run=worst.trace, constants=worst_size.constants)


def _format_outcome(size: Size, outcome: SizeResult) -> str:
    if size.hidden:
        return f"at a hidden size, {outcome.summary}"
    depends_on_size = size.constants and outcome.status not in (Status.BREACH, Status.ERROR)
    return f"with {size.name}, {outcome.text}" if depends_on_size else outcome.text
