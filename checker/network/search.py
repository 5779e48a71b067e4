"""Searches a cluster on an unbounded network, and confirms in the model whatever the engine finds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any

from attrs import frozen

from checker.diagnostics import Diagnostic, NoteCode, StopReason
from checker.explore.behaviour import format_steps, gc_paused
from checker.explore.budget import Meter, out_of_states
from checker.explore.exploration import Exploration, Move, Violation
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import NO_MEMORY, OutOfBudget
from checker.lang.errors import SpecError
from checker.lang.types import SortType
from checker.network.conditions import Unsupported, require_conditions
from checker.network.properties import ClusterProperties, Goal
from checker.network.replay import replay, widen_for_step
from checker.network.shared import HistoryCountsIdleSteps
from checker.network.symmetry import Asymmetric, Permutations
from checker.network.traces import Scheduler, Trace, count_duplicates
from checker.network.transitions import ClusterTransitions
from checker.tables.engine import Candidate, Engine, Reductions
from checker.tables.system import FAILURES, Place, Scope, State

MAX_CANDIDATES = 24
"""A property is given up after this many traces that the model cannot take."""

VIEWS_PER_ROW = 8
"""The number of views that cost as much as one row or one stored state."""


@frozen
class Settings:
    """`effort` limits the stored states and computed rows of all passes, and half of it each property's evaluations."""

    any_crashes: bool = False
    keep_going: bool = False
    effort: int | None = None
    reductions: Reductions = Reductions.ALL


@frozen
class Findings:
    """The outcome of a search. `undecided` has the reason for each property about which it says nothing."""

    exploration: Exploration
    undecided: dict[str, Diagnostic]
    sorts: tuple[SortType, ...]
    notes: tuple[Diagnostic, ...]
    effort: int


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
    while True:
        tables = ClusterTransitions(
            system, Permutations(sorts), any_crashes=settings.any_crashes, skips_idle_steps=skips_idle_steps
        )
        search = _Search(tables, goals, meter, settings)
        try:
            with gc_paused():
                exploration = search.run()
        except HistoryCountsIdleSteps:
            skips_idle_steps = False
        except Asymmetric as culprit:
            if not sorts:
                raise Unsupported(f"{culprit} gives different results for the same arguments") from None
            sorts = ()
            notes.append(Diagnostic(NoteCode.NO_SYMMETRY, f"no symmetry: {culprit} tells identities apart."))
        else:
            return Findings(exploration, search.undecided, tables.group.sorts, tuple(notes), search.effort)


class _Done(BaseException):
    """Nothing is left to look for."""


class _Search:
    def __init__(
        self, tables: ClusterTransitions, goals: Sequence[Goal], meter: Meter, settings: Settings
    ) -> None:
        self._tables, self._meter, self._settings = tables, meter, settings
        self._properties = ClusterProperties(tables, goals, self._give_up)
        self._engine = Engine(tables, self._properties, self._confirm, self._poll)
        self._goals = self._properties.goals
        self._open = set(self._goals)
        self._attempts = Counter[int]()
        self._met: dict[int, Violation] = {}
        self._failure: SpecError | Unsupported | None = None
        self._phase = ""
        self.undecided: dict[str, Diagnostic] = {}

    @property
    def effort(self) -> int:
        counters = self._engine.counters
        return int(counters.stored + counters.rows + counters.views // VIEWS_PER_ROW)

    def run(self) -> Exploration:
        stopped, is_complete, meter, counters = None, False, self._meter, self._engine.counters
        detail, meter.detail = (
            meter.detail,
            lambda: self._phase or f"unbounded network, pass {counters.passes}",
        )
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
        violations, reached = (
            tuple(
                met
                for index, met in sorted(self._met.items())
                if (self._goals[index].kind == "sometimes") == wanted
            )
            for wanted in (False, True)
        )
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
        if not self._engine.search_unbounded(self._settings.reductions, limit):
            raise OutOfBudget(out_of_states(limit or self._engine.counters.states))
        self._phase = "checking that the handlers are pure and symmetric"
        tables.audit(self._meter.poll)

    def _poll(self) -> None:
        counters, limit = self._engine.counters, self._settings.effort
        if limit is not None:
            if self.effort > limit:
                raise OutOfBudget(
                    Diagnostic(StopReason.STATE_LIMIT, f"the budget of {limit} states and rows ran out")
                )
            for index in [index for index in self._open if self._properties.evaluations[index] > limit // 2]:
                self._give_up(index, "it reads too much of the state for the budget")
        if self._meter.due():
            queue = max(0, counters.states - counters.expanded)
            if reason := self._meter.look(counters.states, counters.generated, counters.depth, queue):
                raise OutOfBudget(reason)

    def _retire(self, index: int) -> None:
        self._engine.retire(index)
        self._open.discard(index)
        if self._goals and len(self.undecided) == len(self._goals) and not self._open:
            raise _Done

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

    def _confirm(self, candidate: Candidate) -> None:
        tables, index, initial = self._tables, candidate.property, candidate.initial
        for p in candidate.permutations:
            initial = tables.permute_initial(initial, p)
        scheduler = Scheduler(tables, initial, partial(self._is_goal, index), self._meter.poll)
        trace = scheduler.follow(candidate.steps)
        if trace is None:  # the engine derives rows by symmetry, and the scheduler computes them
            raise Asymmetric("a handler or a property")
        if index == FAILURES:
            widen_for_step(tables, trace[-2].state, trace[-1].event)
        elif self._goals[index].is_about_steps and self._fails_only_when_idle(index, trace):
            self._give_up(index, "it does not hold for a step that changes only the network")
            return
        model: Any = tables.system.model
        short = scheduler.shorten(trace, duplicating=model.duplicating)
        with self._meter.grace_period():  # a timeout must not drop a violation
            if any(
                self._replay(index, scheduler, each)
                for each in dict.fromkeys([short, scheduler.restart_early(short)])
            ):
                return
        if count_duplicates(scheduler.schedule(short)) and not model.duplicating:
            self._reject(
                index, "a duplicated message, which the spec assumes cannot occur (try -c duplicating=true)"
            )
        else:
            self._reject(index, "a step that the spec's own environment rules out")

    def _fails_only_when_idle(self, index: int, trace: Trace) -> bool:
        before, after = trace[max(0, len(trace) - 2)].state, trace[-1].state
        return before == after or not self._properties.is_met(index, before, after)

    def _replay(self, index: int, scheduler: Scheduler, trace: Trace) -> bool:
        """True if the model has this trace, and the property fails at its end."""
        schedule, moves = scheduler.schedule(trace), list[Move]()
        try:
            for move in replay(self._tables, schedule):
                moves.append(move)
            if index == FAILURES or len(moves) < len(schedule):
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
            self._failure = self._failure or Unsupported(f"a handler fails after {fault}")
        else:
            goal = self._goals[index]
            reason = f"it is {'reached' if goal.kind == 'sometimes' else 'violated'} after {fault}"
            self.undecided.setdefault(goal.name, Diagnostic(NoteCode.NETWORK_ASSUMPTION, reason))
        self._attempts[index] += 1
        if self._attempts[index] >= MAX_CANDIDATES:
            self._retire(index)
