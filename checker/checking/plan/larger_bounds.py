"""The order of the stages of a default check, cheapest evidence first.

1. The first search, for as long as it is cheaper in Python than a compilation.
2. For node classes, a brief simulation.
3. The rest of the first search. That of a cluster pauses at a budget, so that no stage waits for one that may never end.
   It runs even if step 4 decides every property: only it tries all orders, evaluates `@final` and finds hidden deadlocks.
4. For a cluster, the simulator, and then searches on an unbounded network: of the model, of the instances that
   `@tolerates` declares, with three nodes, and with each bound raised by one. They run on other cores from step 2 on.
   Then a paused first search goes on if its end is within reach. Otherwise a smaller instance ends the plan.
5. Exhaustive searches, for the properties that those leave open. A bound that is too small hides bugs, and a search
   cannot detect that. The declared instances come first. Then each bound is raised by one, then all of them together,
   then all by more, in proportion to the first search. An instance is skipped if it is unlikely to finish within the
   budget, because a breadth-first search of a large instance stays shallow.
6. Unless all of those finish, random walks with every bound two above the largest instance that did, for what the
   simulator does not check.
7. A short search for the code that no stage has run.

The first violation in this order is the result, whichever core finds it first.

The stages run on several cores unless `--workers 1` is given, and each pass is printed on standard error when
it is known. A declared instance that was neither searched nor sampled is a gap. After Ctrl-C or `--timeout`, the
result of the first search stands, with a gap for each claim that was not covered. Only the first search finds a
shortest counterexample.
"""

import time
from collections.abc import Callable, Collection, Mapping, Set
from contextlib import suppress
from itertools import filterfalse
from typing import Any

from attrs import define, evolve

from checker.checking.accepted import is_accepted
from checker.checking.caveats import add_warnings
from checker.checking.plan import budgets
from checker.checking.plan.background import Background, Stop
from checker.checking.plan.cluster_stages import ClusterStages, build_tables_ahead, simulate_briefly
from checker.checking.plan.first_search import FirstSearch
from checker.checking.plan.larger_instances import (
    bounds_among,
    list_conditions,
    list_declared,
    list_free,
    without_in_flight,
)
from checker.checking.plan.larger_searches import LargerSearches
from checker.checking.plan.recheck import (
    Check,
    Recheck,
    format_constants,
)
from checker.checking.plan.simulation import can_simulate
from checker.checking.plan.smaller_instances import (
    check_smaller,
    list_growing,
    list_undecided,
    warn_of_growth,
)
from checker.checking.plan.unrun_code import warn_of_unrun_lines, warn_of_untaken_actions
from checker.checking.plan.walk_stage import WalkStage
from checker.engine.search.options import CheckOptions
from checker.engine.search.stopwatch import timed
from checker.engine.search.system import OutOfBudget
from checker.engine.simulation.in_place import can_run_in_place
from checker.lang.goals import Goal
from checker.lang.model import Model
from checker.lang.node_handlers import parts_of
from checker.result.diagnostics import Diagnostic, StopReason, WarningCode
from checker.result.larger import Larger
from checker.result.result import Evidence, PropertyResult, Result

TOO_LARGE = (StopReason.STATE_LIMIT, StopReason.MEMORY_LIMIT, StopReason.OUT_OF_MEMORY)


def check_by_plan(
    model: Model[Any],
    options: CheckOptions,
    free: bool | Collection[str],
    goals: Mapping[str, Goal],
    announce: Callable[[Result], None] | None = None,
) -> Result:
    """Check a model, and then with other constants.

    Returns the first result with a violation. If there is none, returns the result for the model's own constants, with a
    list of the attempts. `free` names the constants that may be raised; True means all that have their
    default values. Constants that the model rejects are reported in the result and do not raise.
    `announce` gets the result of the first search if that has passed, and there is anything to recheck.
    Raises SpecError if the spec fails with its own or declared constants.
    """
    options = evolve(options, stopped=Stop(options.stopped))
    check, search = Check(model, options, goals, time.monotonic()), FirstSearch(model, options)
    with Background(check) as background:
        build_tables_ahead(background)
        is_brief = search.is_budgeted and can_run_in_place(model)
        if is_brief:
            background.start(simulate_briefly, free)
        first, needs_compiler = search.try_in_python() if search.is_budgeted else (search.run(), False)
        plan = _Plan.of(check, first, search, background, free, announce) if needs_compiler else None
        if plan is not None:
            plan.cluster.start(budgets.FIRST_STATES)
            if is_brief and (violation := background.take(simulate_briefly, free)) is not None:
                return plan.recheck.report_violation(violation, violation.larger_bounds[-1])
            first = plan.recheck.first = search.run(plan.await_reach)
        background.cancel(simulate_briefly)
        is_cut = search.may_be_replaced and first.stop_reason in TOO_LARGE and not first.violated
        if first.states is None or not (is_cut or _has_passed(first)):
            return first
        with timed("recheck"):
            plan = plan or _Plan.of(check, first, search, background, free, announce)
            plan.cluster.start(first.states.distinct)
            return plan.result()


def _has_passed(result: Result) -> bool:
    return not result.stopped and all(map(_passes, result.properties))


def _passes(prop: PropertyResult) -> bool:
    """True if a property counts as passed. An undecided `sometimes` does too, since larger bounds may reach it."""
    return prop.holds or (prop.kind == "sometimes" and prop.verdict.evidence is Evidence.UNKNOWN)


@define
class _Plan:
    """Runs the stages. Each returns a result only if that has a violation."""

    recheck: Recheck
    search: FirstSearch
    cluster: ClusterStages
    searches: LargerSearches
    walks: WalkStage
    announce: Callable[[Result], None] | None
    has_searched: bool = False
    """True if the first search has finished, and nothing has had to replace it."""

    @staticmethod
    def of(
        check: Check,
        first: Result,
        search: FirstSearch,
        background: Background,
        free: bool | Collection[str],
        announce: Callable[[Result], None] | None,
    ) -> _Plan:
        model, recheck = check.model, Recheck(check.model, check.options, check.goals, check.began, first)
        bounds, declared = bounds_among(model, list_free(model, free)), list_declared(model, free)
        cluster = ClusterStages(recheck, background, free, bounds, declared)
        searches = LargerSearches(recheck, background, bounds, declared)
        return _Plan(recheck, search, cluster, searches, WalkStage(recheck, searches, cluster), announce)

    def result(self) -> Result:
        """Return the first result with a violation, or else the original result with the attempts added."""
        recheck, searches = self.recheck, self.searches
        has_instances = bool(searches.bounds or searches.declared)
        has_runs = recheck.goals or (parts_of(type(recheck.model)) and recheck.options.properties is None)
        if not (recheck.first.stopped or has_runs or (has_instances and recheck.properties)):
            return self._add_unrun(recheck.first)
        try:
            return self._run_stages()
        except OutOfBudget:  # the watchdog has ended the work between two searches
            if not recheck.must_stop():
                raise
            return self.report_pass() if searches.violation is None else searches.violation

    def _run_stages(self) -> Result:
        recheck = self.recheck
        self._announce_first()
        if not recheck.must_stop() and (result := self.cluster.simulate(then=self._search_all)) is not None:
            return result
        if self.has_searched:
            if recheck.properties and (violation := self._run(self.walks.run)) is not None:
                return violation
            self.cluster.try_guessed_bounds()
        return self.report_pass()

    def _search_all(self) -> Result | None:
        """Run the exhaustive stages. Also return the first result if that turns out not to pass."""
        recheck, cluster, searches = self.recheck, self.cluster, self.searches
        if (violation := self._run(cluster.search_networks)) is not None:
            return violation
        if recheck.first.stopped and not recheck.must_stop():
            recheck.first = self.search.go_on(recheck.first, self._choose_reach)
            if recheck.first.violated or not (recheck.first.stopped or _has_passed(recheck.first)):
                return recheck.first
            self._announce_first()
        if recheck.first.stopped:
            if not self.search.is_budgeted or recheck.first.stop_reason not in TOO_LARGE:
                return None
            is_endless = cluster.unbounded is None and warn_of_growth(recheck)
            return None if is_endless else self._run(self._decide_safety, self._check_smaller)
        self.has_searched = True
        searches.prepare()
        stages = searches.search_declared, searches.search_first_round, searches.search_further
        return self._run(*stages) if recheck.properties else None

    def await_reach(self) -> int:
        """Return how many states a paused first search may have. It goes on only if the other stages find nothing."""
        return self._choose_reach(ignored={"sometimes"}) if self.cluster.have_passed() else 0

    def _choose_reach(self, ignored: Set[str] = frozenset()) -> int:
        """Return how many states the first search may have. It gets minutes only if a pass may depend on it."""
        recheck, unbounded = self.recheck, self.cluster.unbounded
        if unbounded is None:
            return budgets.OPTIONAL_STATES if list_growing(recheck) else budgets.REACHABLE_STATES
        kinds = {prop.kind for prop in list_undecided(recheck, unbounded)} - ignored
        if kinds == {"deadlock"} and recheck.options.properties is None:
            return budgets.OPTIONAL_STATES
        return budgets.REACHABLE_STATES if kinds else 0

    def _run(self, *stages: Callable[[], Result | None]) -> Result | None:
        for stage in stages:
            if not self.recheck.must_stop() and (violation := stage()) is not None:
                return violation
        return None

    def _announce_first(self) -> None:
        if self.announce is not None and not self.recheck.first.stopped:
            self.announce(self.recheck.first)

    def _decide_safety(self) -> Result | None:
        """Give the unbounded search all the effort that it may have, if it has stopped for lack of that."""
        own = [each for each in self.recheck.tried if each.unbounded and not each.constants]
        is_cut = any(each.outcome == "not finished" for each in own)
        return self.cluster.search_networks(is_deciding=True) if is_cut else None

    def _check_smaller(self) -> None:
        check_smaller(self.recheck, self.cluster.unbounded)

    def report_pass(self) -> Result:
        """Return the original result with the attempts so far."""
        recheck, bounds = self.recheck, self.searches.bounds
        attempts = tuple(
            evolve(attempt, conditions=list_conditions(recheck.model, attempt.constants, bounds))
            if attempt.cluster
            else attempt
            for attempt in recheck.tried
        )
        unfinished = tuple(larger for larger in self.searches.declared if not self._is_finished(larger))
        is_cut = recheck.must_stop()
        for larger in unfinished if is_cut else filterfalse(self.walks.is_sampled, unfinished):
            reason = (
                "was not finished when the check stopped"
                if is_cut
                else "was neither searched to the end nor simulated"
            )
            text = f"the declared instance {format_constants(larger)} {reason}. Check it with -c."
            recheck.warnings.append(Diagnostic(WarningCode.CLAIM_NOT_CHECKED, text))
        return self._add_unrun(
            evolve(recheck.report_pass(), larger_bounds=attempts, unfinished_claims=unfinished)
        )

    def _add_unrun(self, result: Result) -> Result:
        """Add a gap for the code that has not run. If time is up, that is unknown unless the stages have run all."""
        recheck, cluster = self.recheck, self.cluster
        has_claims = recheck.properties or recheck.goals or (cluster.simulated is not None)
        if not (result.has_passed and has_claims):
            return result
        unrun = cluster.simulated.unrun - cluster.searched if cluster.simulated else None
        text = "the check stopped before all code had run. Give it more time."
        gaps = [Diagnostic(WarningCode.CLAIM_NOT_CHECKED, text)]
        with suppress(OutOfBudget):
            if can_simulate(recheck.model) and parts_of(type(recheck.model)):
                found = [*warn_of_unrun_lines(recheck, cluster.free, unrun)]
            else:
                found = [*warn_of_untaken_actions(recheck, cluster.free, result)]
            gaps = gaps if recheck.must_stop() and not all(map(is_accepted, found)) else found
        return add_warnings(result, *gaps)

    def _is_finished(self, larger: Larger) -> bool:
        """True if a search of an instance finished, on either network."""
        return any(
            set(attempt.constants) == set(without_in_flight(larger) if attempt.unbounded else larger)
            for attempt in self.recheck.tried
            if attempt.outcome == "holds"
        )
