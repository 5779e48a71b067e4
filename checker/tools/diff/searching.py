"""The request for a comparison of two versions, and the searches that share its time budget."""

import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from math import inf
from typing import Any, Final, Literal, NoReturn

from attrs import define, evolve, field, frozen

from checker.checking.engines import TRIAL_STATES
from checker.checking.plan.budgets import COMPARED_STEPS, HISTORY_STEPS, PYTHON_COST, REACHABLE_STATES
from checker.checking.plan.larger_instances import list_sizes
from checker.checking.plan.long_histories import LongHistories
from checker.checking.plan.recheck import Check
from checker.checking.plan.simulation import Simulation, can_simulate
from checker.checking.plan.small_searches import search_uncompiled
from checker.checking.plan.wide_walks import walk_widely
from checker.checking.selection import names_of
from checker.checking.whole_check import check_with_recheck
from checker.engine.declare import declare, declare_tabulated
from checker.engine.reference.watchdog import Watchdog, with_watchdog
from checker.engine.search.budget import Budget, ProgressSink, label_progress
from checker.engine.search.options import CheckOptions, Engine
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import format_place
from checker.frontend.processes import has_blocking_process
from checker.frontend.reader import has_processes
from checker.lang.cluster import Cluster
from checker.lang.errors import Problem, SpecError
from checker.lang.goals import Goal
from checker.lang.model import Model, constants_of
from checker.result.diagnostics import NoteCode, StopReason
from checker.result.result import Evidence, PropertyResult, Result, Verdict

UNBOUNDED: Final = "unbounded network"

Scope = int | Result | Literal["unbounded network"]
"""How far to check: up to a state limit, on as many random walks as suit the size of a search, or on an unbounded network."""

RUN = "the processes were run as they are"

PHASE_STATES, PHASE_FACTOR = 2_000_000, 20
"""State limit of a later search that sets none, and the multiple of the first search's states to which it rises."""

BLOCKING_STATES = 300
"""The least budget of a later search with blocking processes, whose states cost milliseconds each."""


class CannotLower(BaseException):
    """A version turned out to need its coroutines run, and the comparison has to start again."""


@frozen
class ComparisonRequest:
    """The options of `quorate diff`. `rolling` adds mixed clusters; `assumptions` looks for newly needed
    assumptions.
    """

    constants: Sequence[str] = ()
    properties: Sequence[str] | None = None
    rolling: bool = False
    timeout_s: float | None = None
    progress: ProgressSink | None = None
    stopped: Callable[[], bool] | None = None
    assumptions: bool = False
    old_constants: Sequence[str] | None = None
    """The constants of the old version; None if `constants` applies to both versions."""
    lemmas: Collection[str] = ()
    """Lemmas with these names are compared along with the default properties."""
    workers: int | None = None
    """The number of threads for each native search; None for one per processor."""
    max_states: int | None = None
    """The state budget of each search after the first. It replaces the budgets that the comparison chooses."""
    on_first_result: Callable[[Result], None] | None = None
    """Is called with the new version's result, before the old version is searched."""
    began: float = field(factory=time.monotonic)
    """When `timeout_s` began to count. Copies of the request for several specs share that time."""

    def left(self) -> float | None:
        """Return the remaining seconds, or None if there is no time limit."""
        return None if self.timeout_s is None else max(0.01, self.began + self.timeout_s - time.monotonic())

    def is_over(self) -> bool:
        """True once the time is up, or the user has interrupted."""
        is_late = self.timeout_s is not None and time.monotonic() - self.began >= self.timeout_s
        return is_late or (self.stopped is not None and self.stopped())


@define
class Searching:
    """Runs the searches of one comparison within a shared time budget."""

    request: ComparisonRequest
    began: float = field(factory=time.monotonic)
    most: int = 0
    """The state count of the largest search so far, as an estimate for the next one."""
    engine: str = ""
    """The engine that the last search used."""

    label: str = ""
    """The name of the current phase, for the progress line."""
    first_states: int | None = None
    """The state count of the new version's first search, which determines the budgets of the others."""
    python_states: int | None = None
    """A lower budget for versions that cannot be compiled, once the searches can only add detail."""
    detail_until: float | None = None
    """The time, by `time.monotonic`, at which searches end that can no longer change the exit code."""
    is_starved: bool = False
    """True once a requested budget that is lower than the usual one has stopped a search."""
    not_native: str | None = None
    """Why a search could not use the native engine."""
    has_announced: bool = False
    """True once `on_first_result` got a violation. A comparison that restarts finds it again."""
    failures: dict[type[Any], Result] = field(factory=dict)
    """The first search with a counterexample, for each class of model."""
    obstacle: str = ""
    """Why a version cannot be lowered. Once this is set, the coroutines of both are run, so that they are comparable."""

    def declare(self, model: Model[Any]) -> Declaration:
        """Declare a model for the engine of this comparison. Raises CannotLower if that has just changed."""
        if self._runs(model):
            return declare_tabulated(model)
        declaration = declare(model)
        if declaration.tabulation is not None:
            self._switch_engine(_describe_obstacle(declaration.tabulation.obstacles[0]))
        return declaration

    def _runs(self, model: Model[Any] | Declaration) -> bool:
        return bool(self.obstacle) and isinstance(model, Model) and has_processes(model)

    def _switch_engine(self, obstacle: str) -> NoReturn:
        self.obstacle = obstacle
        self.failures.clear()
        raise CannotLower

    @contextmanager
    def phase(self, label: str) -> Iterator[None]:
        """Name the searches of this block in the progress line."""
        before, self.label = self.label, label
        try:
            yield
        finally:
            self.label = before

    def progress(
        self, max_states: int | None = None, python_states: int | None = None
    ) -> ProgressSink | None:
        """Return the progress callback for a search in the current phase."""
        slow = f", or {python_states:,} in Python" if python_states else ""
        label = f"{self.label} (budget {max_states:,}{slow})" if max_states else self.label
        return label_progress(self.request.progress, label) if self.label else self.request.progress

    def left(self) -> float | None:
        """Return the remaining seconds, or None if there is no time limit."""
        return self.request.left()

    def is_over(self) -> bool:
        """True once the time is up, or the user has interrupted."""
        return self.request.is_over()

    def check(
        self,
        model: Model[Any] | Declaration,
        *,
        larger_bounds: bool | Collection[str] = False,
        max_states: int | None = None,
        python_states: int | None = None,
        max_depth: int | None = None,
        **options: Any,
    ) -> Result:
        """Check a model within the remaining time. `options` are fields of `CheckOptions`.

        Once a search has been too large or too slow for the reference engine, later ones start on the native engine.
        """
        large = self.most > TRIAL_STATES or self.engine == "native"
        options |= {"engine": "asyncio"} if self._runs(model) else {}
        usual, python_states = max_states, python_states or self.python_states
        if self.first_states is not None:
            python_states = python_states or (None if usual else PHASE_STATES // PYTHON_COST)
            usual = usual or max(PHASE_STATES, PHASE_FACTOR * self.first_states)
            if isinstance(model, Model) and has_blocking_process(type(model)):
                usual = min(usual, max(BLOCKING_STATES, 2 * self.first_states))
            max_states = self.request.max_states or usual
            python_states = None if self.request.max_states else python_states
        elif not (
            max_states or (larger_bounds and isinstance(model, Cluster))
        ):  # the plan has a budget for a cluster
            max_states, python_states = REACHABLE_STATES, REACHABLE_STATES // PYTHON_COST
        seconds = self.left()
        if self.detail_until is not None and self.request.max_states is None:
            seconds = min(seconds or inf, max(0.01, self.detail_until - time.monotonic()))
        watchdog = Watchdog(self.left(), self.request.stopped, [self.request.progress])
        checking = CheckOptions(
            budget=Budget(
                max_states, max_depth, seconds, whole_levels=bool(max_states), python_states=python_states
            ),
            workers=None if options.get("engine") == "python" else self.request.workers,
            progress=self.progress(max_states, python_states) if self.first_states else self.progress(),
            stopped=watchdog,
            advice=False,
            skips_trial=large,
            **options,
        )
        result = watchdog.run(lambda: check_with_recheck(model, checking, larger_bounds))
        if result.engine == "tables" and not (self.obstacle or result.cluster):
            notes = (note for note in result.notes if note.code is NoteCode.COROUTINES_RUN)
            self._switch_engine(next(notes, RUN))
        self.engine = result.engine
        self.not_native = self.not_native or result.not_native
        self.is_starved |= result.stop_reason is StopReason.STATE_LIMIT and (max_states or 0) < (usual or 0)
        if result.states is not None:
            self.most = max(self.most, result.states.distinct)
        if isinstance(model, Model) and any(prop.trace for prop in result.violated):
            self.failures.setdefault(type(model), result)
        return result

    def check_each(self, model: Model[Any], properties: Sequence[str] | None, **options: Any) -> Result:
        """Check a model, and continue after a violation.

        Code often raises once an invariant is broken. In a model with a violation, an exception therefore only
        leaves the other properties unknown.
        """
        try:
            return self.check(model, properties=properties, **{"keep_going": True, **options})
        except SpecError as error:
            return self._check_until_error(model, properties, error, options)

    def _check_until_error(
        self, model: Model[Any], names: Sequence[str] | None, error: SpecError, options: dict[str, Any]
    ) -> Result:
        """Find the violations that come before an exception, with one search for each."""
        violated: dict[str, PropertyResult] = {}
        remaining = names
        with suppress(SpecError):
            while remaining is None or remaining:
                result = self.check(model, properties=remaining, **options)
                if all(prop.name in violated for prop in result.violated):
                    break
                violated |= {prop.name: prop for prop in result.violated}
                remaining = [prop.name for prop in result.properties if prop.name not in violated]
        if type(model) not in self.failures:
            raise error
        unknown = {
            name: PropertyResult(name, "always", "", Verdict(Evidence.UNKNOWN), error.problem.what)
            for name in names or list_default_properties(self.declare(model))
        }
        return evolve(self.failures[type(model)], properties=tuple((unknown | violated).values()))

    def probe(
        self,
        model: Model[Any] | Declaration,
        names: Sequence[str],
        scope: Scope,
        engine: Engine,
        *,
        symmetry: bool,
    ) -> Result | None:
        """Check some properties as far as `scope` says. The result omits those that cannot be checked in that way."""
        if isinstance(scope, Result):
            return self.walk(model, names, scope, engine)
        if isinstance(scope, int):
            return self.check(
                model,
                properties=names,
                keep_going=len(names) > 1,
                max_states=scope,
                symmetry=symmetry,
                engine=engine,
            )
        return self.check_unbounded(model, names, symmetry=symmetry)

    @with_watchdog
    def check_unbounded(
        self, model: Model[Any] | Declaration, names: Sequence[str], *, symmetry: bool = True
    ) -> Result | None:
        """Check the safety properties among `names` on an unbounded network; None if that is not possible."""
        from checker.checking.plan.network_recheck import try_unbounded

        return None if self.is_over() else try_unbounded(model, self._build_options(names, symmetry=symmetry))

    @with_watchdog
    def check_uncompiled(
        self, model: Model[Any], names: Sequence[str], own: Declaration, first: Result
    ) -> Result | None:
        """Return the result of a small instance with processes, if it passes without being compiled."""
        is_possible = not (self.obstacle or self.request.max_states)
        return (
            search_uncompiled(model, own, first, self._build_options(names, advice=False))
            if is_possible
            else None
        )

    def start_check(self, model: Model[Any]) -> Check:
        """Return what the stages of the plan need to know."""
        return Check(model, self._build_options((), workers=self.request.workers), {}, time.monotonic())

    def _build_options(self, names: Sequence[str], **options: Any) -> CheckOptions:
        """Return the options of a search that chooses its own effort, within the remaining time."""
        budget, stopped = Budget(timeout_s=self.left()), self.request.stopped
        return CheckOptions(
            properties=names, budget=budget, progress=self.progress(), stopped=stopped, **options
        )

    def simulation(
        self,
        model: Model[Any],
        names: Collection[str],
        goals: Mapping[str, Goal],
        fixed: Collection[str] = (),
    ) -> Simulation:
        """Prepare the simulator for invariants and goals, which need not be the cluster's own. It keeps the `fixed` constants."""
        return Simulation(model, names, goals, self._build_options(()), constants_of(model).keys() - fixed)

    @with_watchdog
    def sample(
        self, model: Model[Any], names: Sequence[str], goals: Mapping[str, Goal], like: Result
    ) -> Result | None:
        """Return a violation that the simulator finds in a cluster, or random walks in any other model."""
        result = None
        if not can_simulate(model):
            known = names_of(self.declare(model))
            result = self.walk(model, [name for name in names if name in known], like)
        else:
            with suppress(OutOfBudget):
                result = self.simulation(model, names, goals, list_sizes(model)).run(COMPARED_STEPS)
        return result if result is not None and result.refuted else None

    @with_watchdog
    def simulate(
        self, model: Model[Any], prop: PropertyResult, goal: Goal | None, fixed: Collection[str]
    ) -> PropertyResult:
        """Simulate a cluster for a goal, or else an invariant, that the other version violates."""
        names, goals = ((), {prop.name: goal}) if goal else ([prop.name], {})
        simulation, result = self.simulation(model, names, goals, fixed), None
        with suppress(OutOfBudget):
            if (result := simulation.run(ignores_errors=not goal)) is None and not self.is_over():
                histories = LongHistories(
                    model, names, {}, self._build_options(()), constants_of(model).keys() - fixed
                )
                result = histories.run(HISTORY_STEPS, ignores_errors=True)
            if result is None and not self.is_over():
                result = simulation.run_long()
        if result is not None or goal:
            return simulation.list_goal_results()[0] if result is None else result.violated[0]
        is_sampled = simulation.list_attempts() and not self.is_over()
        verdict = Verdict(Evidence.SAMPLED if is_sampled else Evidence.UNKNOWN)
        return PropertyResult(prop.name, prop.kind, prop.doc, verdict, "simulated", accepts_samples=True)

    @with_watchdog
    def walk(
        self, model: Model[Any] | Declaration, names: Sequence[str], like: Result, engine: Engine = "auto"
    ) -> Result | None:
        """Check the safety properties among `names` on random walks; None if there are none.

        The size of the search `like` determines the number and the length of the walks.
        """
        declaration = self.declare(model) if isinstance(model, Model) else model
        temporal = {prop.name for prop in declaration.temporal}
        engine = "asyncio" if self._runs(model) else engine
        safety = [name for name in names if name not in temporal]
        if not safety or like.states is None or self.is_over():
            return None
        workers = None if engine == "python" else self.request.workers
        options = self._build_options(safety, engine=engine, workers=workers)
        result, attempt = walk_widely(model, (), options, like.states)
        if attempt.sample and attempt.sample.abandoned and result.engine != "python":
            return self.walk(model, names, like, "python")  # generated code gives up where the spec may raise
        return result


def _describe_obstacle(problem: Problem) -> str:
    where = f" ({format_place(problem.at)})" if problem.at else ""
    return f"{RUN}, not compiled{where}: {problem.what}."


def list_default_properties(declaration: Declaration) -> list[str]:
    """Return the names of the properties that are checked by default."""
    groups = declaration.properties, declaration.temporal, declaration.refinements
    return [*(prop.name for group in groups for prop in group), DEADLOCK]


def is_replaced(result: Result) -> bool:
    """True if the bounded search of a cluster was out of reach, so that the result counts sets of states."""
    return result.cluster is not None and result.cluster.in_flight is None


def without_origin(prop: PropertyResult) -> PropertyResult:
    """Unmark the point of no return in a trace of a generated subclass, whose base is not the correct protocol."""
    return evolve(prop, trace=prop.trace and evolve(prop.trace, decisive=None))
