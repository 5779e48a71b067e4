"""The stages that only a cluster has: the simulator and the unbounded network. They may start before they are needed."""

import sys
from collections.abc import Callable, Collection, Hashable, Sequence
from contextlib import suppress
from typing import Any

from attrs import Factory, define, evolve, frozen

from checker.checking.one_check import select_checkable
from checker.checking.plan import budgets
from checker.checking.plan.background import Arguments, Background
from checker.checking.plan.larger_instances import (
    IN_FLIGHT,
    covers,
    first_round,
    list_free,
    raise_bounds,
    without_in_flight,
)
from checker.checking.plan.lifted_bounds import clamp, guess_bounds
from checker.checking.plan.long_histories import LongHistories
from checker.checking.plan.recheck import Check, Recheck
from checker.checking.plan.simulated_bounds import LIMITS
from checker.checking.plan.simulated_instances import drop_bounds, find_size_constant, list_settings
from checker.checking.plan.simulation import SIMULATED, Simulation, can_simulate
from checker.engine.search.system import OutOfBudget
from checker.frontend.handler_code import list_statements, trace
from checker.frontend.reader import declare_written
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError, QuorateError, SpecError
from checker.lang.node_handlers import parts_of
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.larger import Larger, WithLarger
from checker.result.result import PropertyResult, Result

Free = bool | Collection[str]


@frozen
class Simulated:
    """The outcome of the simulator, which has `lifted` some constants. See `Simulation` for the other fields.

    `unrun` has the statements of node classes that it has missed. If it `is_cut`, it has not spent its budget.
    """

    violation: Result | None
    attempts: Sequence[WithLarger]
    goals: Sequence[PropertyResult]
    diagnostics: Sequence[Diagnostic]
    lifted: frozenset[str]
    unrun: set[Hashable]
    is_cut: bool


def build_tables_ahead(background: Background) -> None:
    """Start to compile the engine of the unbounded network. Only its owner can wait for a compiler, so a child builds it."""
    check = background.check
    if isinstance(check.model, Cluster) and check.options.engine != "python" and sys.platform != "emscripten":
        from checker.engine.tables.engine import build_engine_ahead, is_engine_built

        if not is_engine_built(quick=True):
            background.start(_build_tables)
            if not background.has_child(_build_tables):
                build_engine_ahead(quick=True)


def _build_tables(check: Check) -> None:
    from checker.engine.tables.engine import load_library

    with suppress(CallError):  # the search reports a problem with the compiler
        load_library(quick=True)


def simulate_briefly(check: Check, free: Free, steps: int | None = None) -> Result | None:
    """Return a counterexample that the first few runs find. All else that they meet is left to the later stages."""
    with suppress(SpecError, CallError):
        selected = select_checkable(declare_written(check.model), check.options).properties
        if names := [prop.name for prop in selected if prop.kind in SIMULATED]:
            options, steps = check.options_for(names, (), label="simulation"), steps or budgets.BRIEF_STEPS
            for stage, share in ((Simulation, steps), (LongHistories, steps // 3)):
                result = stage(check.model, names, {}, options, free).run(share, ignores_errors=True)
                if result is not None:
                    return result
    return None


def _simulate(check: Check, names: Sequence[str], free: Free, steps: int) -> Simulated:
    options = evolve(check.options_for(names, (), label="simulation"), properties=check.options.properties)
    simulation = Simulation(check.model, names, check.goals, options, free)
    tracer = trace(list_statements(type(check.model)))
    with tracer.monitoring():
        if (violation := simulation.run(steps)) is None:
            simulation.repeat_novel_runs(lambda: not tracer.unrun or check.must_stop())
    diagnostics: list[Diagnostic] = []
    if violation is None and not check.must_stop():
        histories = LongHistories(check.model, names, {}, options, free)
        violation = histories.run(steps * budgets.HISTORY_STEPS // budgets.STEPS)
        diagnostics = histories.list_diagnostics()
    if violation is None and not check.must_stop():
        violation = simulation.run_long()  # so few runs do not cover a line
    return Simulated(
        violation,
        simulation.list_attempts(),
        simulation.list_goal_results(),
        [*simulation.list_diagnostics(), *(x for x in diagnostics if not isinstance(x.code, NoteCode))],
        simulation.lifted,
        tracer.unrun,
        check.must_stop(),
    )


@define
class ClusterStages:
    """Adds the outcomes of the stages to a recheck. Each returns a result only if that has a violation."""

    recheck: Recheck
    background: Background
    free: Free
    bounds: dict[str, int]
    declared: Sequence[Larger]
    simulated: Simulated | None = None
    unbounded: Result | None = None
    """The result for the model's own instance on an unbounded network, if that search finished."""
    searched: set[Hashable] = Factory(set)
    """The statements of node classes that have run on an unbounded network."""

    _states: int = 0
    _simulation: Arguments = ()
    _networks: tuple[Any, ...] = ()

    def start(self, states: int) -> None:
        """Start both stages, as if the first search had these `states` and reached every `sometimes`.

        They start again if it turns out to be small, because their budgets are in proportion to it.
        """
        self._states = states if states < budgets.SMALL_STATES else budgets.FIRST_STATES
        properties = [prop for prop in self.recheck.first.properties if prop.kind != "sometimes"]
        if (simulation := self._plan_simulation()) and simulation != self._simulation:
            self._simulation = simulation
            self.background.cancel(_simulate)
            self.background.start(_simulate, *simulation, is_finding=lambda x: x.violation is not None)
        if (networks := self._plan_networks(properties)) and networks != self._networks:
            self._networks = networks
            self.background.cancel(networks[0])
            self.background.start(*networks)

    def have_passed(self) -> bool:
        """Wait for the stages that have been started and not collected. True if none has met a violation or an error."""
        for call in filter(None, [self._simulation and (_simulate, *self._simulation), self._networks]):
            if self.background.has_job(*call):
                if (outcome := self.background.peek(*call)) is None or outcome.violation is not None:
                    return False
                if call is self._networks:
                    self.unbounded = outcome.own
        return True

    def simulate(self, then: Callable[[], Result | None]) -> Result | None:
        """Take long runs beyond the bounds. If they find nothing, return the outcome of the later stages in `then`.

        While a child takes the runs, those stages do not wait. A finding discards whatever they have done.
        """
        recheck, arguments = self.recheck, self._simulation
        if not arguments:
            return then()
        before = evolve(recheck, tried=[], notes=[], warnings=[])
        if not self.background.has_child(_simulate, *arguments):
            violation = self._collect_runs(before, arguments)
            return then() if violation is None else violation
        try:
            with self.background.preemptible():
                outcome = then()
        except QuorateError, OutOfBudget:
            if (violation := self._collect_runs(before, arguments)) is None:
                raise
            return violation
        if (violation := self._collect_runs(before, arguments)) is not None or outcome is None:
            return violation
        return self._add_runs(outcome)

    def _collect_runs(self, before: Recheck, arguments: tuple[object, ...]) -> Result | None:
        recheck = self.recheck
        self.simulated = simulated = self.background.take(_simulate, *arguments)
        if (result := simulated.violation) is not None:
            return before.report_violation(result, result.larger_bounds[-1])
        recheck.tried[:0] = simulated.attempts
        recheck.sampled += () if simulated.is_cut else simulated.goals
        recheck.notes[:0] = [each for each in simulated.diagnostics if isinstance(each.code, NoteCode)]
        recheck.warnings[:0] = [each for each in simulated.diagnostics if not isinstance(each.code, NoteCode)]
        return None

    def _add_runs(self, violation: Result) -> Result:
        """List the runs among the attempts that precede a violation, as if they had ended first."""
        assert self.simulated is not None
        later = violation.larger_bounds
        return evolve(violation, larger_bounds=(*self.simulated.attempts, *later)) if later else violation

    def _list_simulated(self) -> list[str]:
        return [prop.name for prop in self.recheck.properties if prop.kind in SIMULATED]

    def _plan_simulation(self) -> tuple[object, ...]:
        names = self._list_simulated()
        steps = min(budgets.STEPS, max(budgets.MIN_STEPS, budgets.STEPS_PER_STATE * self._states))
        model, is_whole = self.recheck.model, self.recheck.options.properties is None
        has_checks = names or (is_whole and parts_of(type(model)))  # a handler may raise
        return (names, self.free, steps) if self.recheck.goals or (has_checks and can_simulate(model)) else ()

    def has_simulated(self, larger: Larger) -> bool:
        """True if there have been runs with the nodes and the faults of an instance."""
        return self.simulated is not None and any(
            covers(self.recheck.model, attempt.constants, drop_bounds(larger, self.simulated.lifted))
            for attempt in self.simulated.attempts
        )

    def try_guessed_bounds(self) -> None:
        """Simulate with larger values of the constants that are only named like bounds, and note what that finds."""
        recheck, free = self.recheck, list_free(self.recheck.model, self.free)
        names = self._list_simulated()
        guessed = guess_bounds(recheck.model, free) if self.simulated and names else []
        values = {name: max(getattr(recheck.model, name), LIMITS[0][0]) for name in guessed}
        model = raise_bounds(recheck.model, tuple(clamp(recheck.model, values).items())) if guessed else None
        if model is None or recheck.must_stop():
            return
        options = recheck.options_for(names, (), label="simulation")
        with suppress(SpecError, CallError):
            if (result := Simulation(model, names, {}, options, free).run(budgets.MIN_STEPS)) is not None:
                text = (
                    f"with larger values of {', '.join(guessed)}, `{result.violated[0].name}` is violated. If such a "
                    "constant only keeps the search finite, give it the type `SearchBound[int]`, and this will count."
                )
                recheck.notes.append(Diagnostic(NoteCode.BEYOND_CLAIMS, text))

    def search_networks(self, *, is_deciding: bool = False) -> Result | None:
        """Search on an unbounded network. If it `is_deciding`, repeat only the model's own instance, with more effort."""
        recheck = self.recheck
        if not (call := self._plan_networks(recheck.properties, is_deciding=is_deciding)):
            return None
        if call != self._networks:
            self.background.cancel(call[0])
        outcome = self.background.take(*call)
        recheck.forget_own_network()
        recheck.tried += outcome.tried
        self.unbounded = outcome.own
        self.searched |= outcome.ran
        recheck.notes += outcome.notes
        if (result := outcome.violation) is not None:
            own = dict(recheck.first.constants)
            larger = tuple((name, value) for name, value in result.constants if value != own[name])
            attempt = WithLarger(larger, "violated", result.states.distinct, unbounded=True)
            return recheck.report_violation(result, attempt)
        return None

    def _plan_networks(
        self, properties: Sequence[PropertyResult], *, is_deciding: bool = False
    ) -> tuple[Any, ...]:
        if self.recheck.first.cluster is None or IN_FLIGHT not in self.bounds or not properties:
            return ()
        from checker.checking.plan.network_recheck import Networks, search_networks

        kinds = {prop.name: prop.kind for prop in properties}
        if is_deciding:
            return search_networks, kinds, Networks(((),), budgets.DECIDING_EFFORT, is_deciding=True)
        proportional = max(budgets.MIN_EFFORT, budgets.EFFORT_PER_STATE * self._states)
        most, three = budgets.CLAIMED_EFFORT, self._find_three_nodes()
        has_more_nodes = self.declared or three or self.recheck.first.cluster.nodes > 2
        networks = Networks(
            claimed=tuple(dict.fromkeys(map(without_in_flight, ((), *self.declared)))),
            effort=most if self.declared else min(most, 2 * proportional),
            three=three,
            raised=tuple(first_round({name: n for name, n in self.bounds.items() if name != IN_FLIGHT})),
            raised_effort=min(proportional, budgets.RAISED_EFFORT if has_more_nodes else most // 2),
        )
        return search_networks, kinds, networks

    def _find_three_nodes(self) -> tuple[Larger, ...]:
        """Two nodes have no quorums that differ. So three come before larger bounds, if the spec is meant for them."""
        model = self.recheck.model
        settings = list_settings(model, self.declared, self.bounds, list_free(model, self.free))
        is_declared = any(find_size_constant(model) in dict(each) for each in self.declared)
        three = [each for each in settings if each.nodes == 3 and each.is_meant and not each.numbers]
        return tuple(each.constants for each in three[-1:] if each.constants and not is_declared)
