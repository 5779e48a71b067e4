"""Searches a cluster on an unbounded network, and confirms in the model whatever the engine finds."""

from collections import Counter
from collections.abc import Sequence
from functools import cache, partial
from itertools import islice
from random import Random
from typing import Any

from attrs import frozen

from checker.engine.network.conditions import Unsupported, require_conditions, require_unbounded_code
from checker.engine.network.properties import ClusterProperties, Goal
from checker.engine.network.replay import replay
from checker.engine.network.shared import HistoryCountsIdleSteps
from checker.engine.network.symmetry import Asymmetric, Permutations
from checker.engine.network.traces import Scheduler, Trace, count_duplicates
from checker.engine.network.transitions import ClusterTransitions
from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.watchdog import Abandoned, speculate
from checker.engine.search.behaviour import format_steps, gc_paused
from checker.engine.search.budget import Meter, out_of_states
from checker.engine.search.system import NO_MEMORY, OutOfBudget
from checker.engine.tables.engine import Candidate, Engine, Reductions
from checker.engine.tables.system import FAILURES, Place, Scope, State
from checker.lang.errors import SpecError
from checker.lang.types import SortType
from checker.result.diagnostics import Diagnostic, NoteCode, StopReason
from checker.result.exploration import Exploration, Move, Violation

MAX_CANDIDATES = 24
"""A property is given up after this many traces that the model cannot take."""

WALKS, WALK_CANDIDATES = 200, 8
"""Before that, this many random walks look for a trace without duplicates, and this many of their traces are replayed."""

MIN_EVALUATIONS, EVALUATIONS_PER_STATE = 100_000, 8
"""A property that needs more evaluations is expensive."""

VIEWS_PER_ROW, ROWS_PER_EVALUATION, PLAIN_FACTOR = 8, 2, 5
"""Relative costs. The unit of effort is one row or one stored state. Plain types are converted for each call."""


@frozen
class Settings:
    """`effort` limits the states, rows and evaluations of all passes. One property may use a quarter of it.

    `is_wider` marks a repetition with higher guessed bounds. Its state limit applies to the effort too, because one
    set of states can hold every value of a counter.
    """

    any_crashes: bool = False
    keep_going: bool = False
    effort: int | None = None
    reductions: Reductions = Reductions.ALL
    skips_expensive: bool = False
    is_wider: bool = False


@frozen
class Findings:
    """The outcome of a search. `undecided` has the reason for each property about which it says nothing."""

    exploration: Exploration
    undecided: dict[str, Diagnostic]
    sorts: tuple[SortType, ...]
    notes: tuple[Diagnostic, ...]
    effort: int
    covers_safety: bool = False
    is_deadlock_free: bool = False


def search_cluster(
    system: ReferenceSystem,
    goals: Sequence[Goal],
    sorts: Sequence[SortType],
    meter: Meter,
    settings: Settings,
) -> Findings:
    """Search with symmetry over `sorts`, if it proves real. Raises Unsupported, and SpecError for an error in the spec."""
    require_conditions(system.declaration)
    skips_idle_steps, notes = True, list[Diagnostic]()
    initial = [action.function for action in system.declaration.initial]
    require_unbounded_code(type(system.model), [*(goal.function for goal in goals), *initial])
    while True:
        tables = ClusterTransitions(
            system, Permutations(sorts), any_crashes=settings.any_crashes, skips_idle_steps=skips_idle_steps
        )
        search = _Search(tables, goals, meter, settings)
        try:
            with gc_paused(), speculate(), tables.direct.installed(), system.declaration.guard.undisturbed():
                exploration = search.run()
        except Abandoned as name:
            raise Unsupported(
                f"`{name}` does not return for some arguments, which may be unreachable"
            ) from None
        except HistoryCountsIdleSteps:
            skips_idle_steps = False
        except Asymmetric as culprit:
            if not sorts:
                raise Unsupported(f"{culprit} gives different results for the same arguments") from None
            sorts = ()
            notes.append(Diagnostic(NoteCode.NO_SYMMETRY, f"no symmetry: {culprit} tells identities apart."))
        else:
            if changed := system.declaration.guard.list_changed():  # a table has each result only once
                raise Unsupported(f"its code changes {changed[0]}, which is not in the state")
            covers_safety = all(
                goal.kind == "sometimes" or goal.name not in search.undecided for goal in goals
            )
            return Findings(
                exploration,
                search.undecided,
                tables.group.sorts,
                tuple(notes),
                search.effort,
                covers_safety,
                is_deadlock_free=exploration.complete and tables.has_restless_node(),
            )


class _Done(BaseException):
    """A violation ends the search."""


class _Search:
    def __init__(
        self, tables: ClusterTransitions, goals: Sequence[Goal], meter: Meter, settings: Settings
    ) -> None:
        self._tables, self._meter, self._settings = tables, meter, settings
        self._properties = ClusterProperties(tables, goals, self._give_up)
        self._engine = Engine(tables, self._properties, self._confirm, self._poll)
        self._goals = self._properties.goals
        self._retired: set[int] = set()
        self._attempts = Counter[int]()
        self._met: dict[int, Violation] = {}
        self._failure: SpecError | Unsupported | None = None
        self._phase, self._audit_effort = "", 0
        self.undecided: dict[str, Diagnostic] = {}

    @property
    def effort(self) -> int:
        counters = self._engine.counters
        calls = counters.rows + counters.evaluations * ROWS_PER_EVALUATION + self._audit_effort
        factor = PLAIN_FACTOR if self._tables.system.declaration.plain else 1
        return int(counters.stored + counters.views // VIEWS_PER_ROW + factor * calls)

    def run(self) -> Exploration:
        stopped, is_complete, meter, counters = None, False, self._meter, self._engine.counters
        detail = meter.detail
        meter.detail = lambda: self._phase or f"unbounded network, pass {counters.passes}"
        try:
            self._explore()
            is_complete = self._failure is None
        except OutOfBudget as error:
            stopped = error.reason
        except MemoryError:
            stopped = NO_MEMORY
        except _Done:
            pass
        finally:
            meter.detail = detail
        met = sorted(self._met.items())
        violations = tuple(trace for index, trace in met if self._goals[index].kind != "sometimes")
        reached = tuple(trace for index, trace in met if self._goals[index].kind == "sometimes")
        if self._failure is not None and not violations:  # a violation is often the cause of the failure
            raise self._failure
        return Exploration(
            counters.states, counters.generated, counters.depth, meter.seconds, violations, reached, {},
            tuple(self._tables.shared.bounds), stopped, is_complete, samples=counters.images, counts_boxes=True,
        )  # fmt: skip

    def _explore(self) -> None:
        tables, limit = self._tables, self._meter.budget.max_states
        for index in range(len(tables.initial)):
            self._meter.poll()
            for p in range(1, tables.group.count):
                tables.permute_initial(index, p)
        is_short = self._settings.effort is not None
        if not self._engine.search_unbounded(self._settings.reductions, limit, quick=is_short):
            raise OutOfBudget(out_of_states(limit or self._engine.counters.states))
        for index in [index for index in self._attempts if index not in self._retired]:
            self._walk(index)
        if self._failure is not None:  # nothing passes
            return
        self._phase = "checking that the handlers are pure and symmetric"
        self._audit_effort = tables.audited_calls * (tables.group.count - 1) // 2
        tables.audit(self._meter.poll)

    def _poll(self) -> None:
        counters = self._engine.counters
        if not counters.images:  # by then the search is finished, and the rest has a limit of its own
            self._enforce_effort()
        if self._meter.due():
            queue = max(0, counters.states - counters.expanded)
            if reason := self._meter.look(counters.states, counters.generated, counters.depth, queue):
                raise OutOfBudget(reason)

    def _enforce_effort(self) -> None:
        settings = self._settings
        for limit in (settings.effort, self._meter.budget.max_states if settings.is_wider else None):
            if limit is not None and self.effort > limit:
                text = f"the budget of {limit} states and rows ran out"
                raise OutOfBudget(Diagnostic(StopReason.STATE_LIMIT, text))
        if settings.effort is not None:
            most, hint = settings.effort // (4 * ROWS_PER_EVALUATION), "for the budget"
        elif settings.skips_expensive:
            most = MIN_EVALUATIONS + EVALUATIONS_PER_STATE * self._engine.counters.stored
            hint = "(--property NAME checks it anyway)"
        else:
            return
        for index in self._goals:
            if index not in self._retired and self._properties.evaluations[index] > most:
                self._give_up(index, f"it reads too much of the state {hint}")

    def _retire(self, index: int) -> None:
        self._engine.retire(index)
        self._retired.add(index)

    def _give_up(self, index: int, reason: str) -> None:
        name = self._goals[index].name
        self.undecided[name] = Diagnostic(NoteCode.BOUNDED_NETWORK, reason)
        self._retire(index)

    # -- candidates --

    def _is_goal(self, index: int, before: State, after: State, place: Place) -> bool:
        if index == FAILURES or place is Place.FAILED:
            return index == FAILURES and place is Place.FAILED
        goal = self._goals[index]
        if place is Place.BEYOND and Scope.BEYOND not in goal.scope:
            return False
        if (
            goal.is_about_steps
            and place is Place.INSIDE
            and before != after
            and not self._properties.is_met(index, before, after)
        ):
            before = after
        return self._properties.is_met(index, before, after)

    def _build_scheduler(self, index: int, initial: int) -> Scheduler:
        return Scheduler(self._tables, initial, partial(self._is_goal, index), self._meter.poll)

    def _confirm(self, candidate: Candidate) -> None:
        tables, index, initial = self._tables, candidate.property, candidate.initial
        for p in candidate.permutations:
            initial = tables.permute_initial(initial, p)
        scheduler = self._build_scheduler(index, initial)
        trace = scheduler.follow(candidate.steps)
        if trace is None:  # the engine derives rows by symmetry, and the scheduler computes them
            raise Asymmetric("a handler or a property")
        self._try_trace(index, scheduler, trace)
        self._attempts[index] += 1
        if index not in self._retired and self._attempts[index] >= MAX_CANDIDATES:
            self._walk(index)

    def _walk(self, index: int) -> None:
        """The engine keeps one trace to each state. If that has a duplicate, another one may have none."""
        random, build = Random(0), cache(partial(self._build_scheduler, index))
        weights = [4 ** len(messages) for _, messages in self._tables.initial]  # a walk can ignore a message
        schedulers = map(build, random.choices(range(len(weights)), weights, k=WALKS))
        traces = ((scheduler, trace) for scheduler in schedulers if (trace := scheduler.walk(random)))
        for scheduler, trace in islice(traces, WALK_CANDIDATES):
            self._try_trace(index, scheduler, trace)
            if index in self._retired:
                return
        self._retire(index)

    def _try_trace(self, index: int, scheduler: Scheduler, trace: Trace) -> None:
        tables = self._tables
        if (
            index != FAILURES
            and self._goals[index].is_about_steps
            and self._fails_only_when_idle(index, trace)
        ):
            self._give_up(index, "it does not hold for a step that changes only the network")
            return
        model: Any = tables.system.model
        short = scheduler.shorten(trace, duplicating=model.duplicating)
        with self._meter.grace_period():  # a timeout must not drop a violation
            if any(self._replay(index, scheduler, each) for each in scheduler.list_orders(short)):
                return
        if count_duplicates(scheduler.schedule(short)) and not model.duplicating:
            self._reject(
                index, "a duplicated message, which the spec assumes cannot occur (try -c duplicating=true)"
            )
        else:
            self._reject(
                index, "a step that the spec's own environment rules out, in `with_message` or an action"
            )

    def _fails_only_when_idle(self, index: int, trace: Trace) -> bool:
        before, after = trace[max(0, len(trace) - 2)].state, trace[-1].state
        return before == after or not self._properties.is_met(index, before, after)

    def _replay(self, index: int, scheduler: Scheduler, trace: Trace) -> bool:
        """True if the model has this trace, and the property fails at its end.

        Raises Outgrown. So only real traces widen a guess: duplicates could make a counter grow for ever.
        """
        schedule, moves, steps = scheduler.schedule(trace), list[Move](), 0
        try:
            for path in replay(self._tables, schedule):
                moves += path
                steps += 1
            if index == FAILURES or steps < len(schedule):
                return False
            if not self._goals[index].is_met(moves[max(0, len(moves) - 2)].state, moves[-1].state):
                return False
        except SpecError as error:
            error.add(format_steps(self._tables.system, moves))
            self._failure = self._failure if isinstance(self._failure, SpecError) else error
        else:
            goal = self._goals[index]
            self._met[index] = Violation(goal.name, tuple(moves))
            self.undecided.pop(goal.name, None)
            if goal.kind != "sometimes" and not self._settings.keep_going:
                raise _Done
        self._retire(index)
        return True

    def _reject(self, index: int, fault: str) -> None:
        """The property stays undecided unless a later candidate is real."""
        if index == FAILURES:
            adapter = self._tables.system.declaration.adapter
            grows = ", or a value outgrows its guessed bound," if adapter and adapter.guesses else ""
            self._failure = self._failure or Unsupported(f"a handler fails{grows} after {fault}")
        else:
            goal = self._goals[index]
            reason = f"it is {'reached' if goal.kind == 'sometimes' else 'violated'} after {fault}"
            self.undecided.setdefault(goal.name, Diagnostic(NoteCode.NETWORK_ASSUMPTION, reason))
