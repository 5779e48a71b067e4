"""The order of the stages of a default check, cheapest evidence first.

1. The first search, for as long as it is cheaper in Python than a compilation.
2. For node classes, a brief simulation.
3. The rest of the first search. That of a cluster has a budget, so that no stage waits for one that may never end.
4. For a cluster, the simulator, and then searches on an unbounded network: of the model, of the instances that
   `@tolerates` declares, with three nodes, and with each bound raised by one. They run on other cores from step 2 on.
   Then an unfinished first search goes on if its end is within reach. Otherwise a smaller instance ends the plan.
5. Exhaustive searches, for the properties that those leave open. A bound that is too small hides bugs, and a search
   cannot detect that. The declared instances come first. Then each bound is raised by one, then all of them together,
   then all by more, in proportion to the first search. An instance is skipped if it is unlikely to finish within the
   budget, because a breadth-first search of a large instance stays shallow.
6. Unless all of those finish, random walks with every bound two above the largest instance that did, for what the
   simulator does not check.

The first violation in this order is the result, whichever core finds it first.

The stages run on several cores unless `--workers 1` is given, and each pass is printed on standard error when
it is known. A declared instance that was neither searched nor sampled gets a warning. After Ctrl-C or
`--timeout`, the result of the first search stands, with a warning for each goal that was not checked. Only
the first search finds a shortest counterexample.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping
from itertools import filterfalse
from math import inf, log, pow, prod
from typing import Any

import attrs
from attrs import define, evolve

from checker.checking.engines import MAX_TRIAL_STATES, TRIAL_STATES, is_native_obstacle
from checker.checking.one_check import run_check
from checker.checking.plan.background import Background, Stop
from checker.checking.plan.budgets import (
    COMPILATION_STATES,
    MIN_PYTHON_STATES,
    MIN_STATES,
    MULTIPLE,
    PROPORTION,
    PROPORTIONAL_STATES,
    ROUNDS,
    SHARING_STATES,
    UNCOMPILED_STATES,
    WALK_MARGIN,
)
from checker.checking.plan.cluster_stages import ClusterStages, simulate_briefly
from checker.checking.plan.first_search import FirstSearch
from checker.checking.plan.larger_instances import (
    IN_FLIGHT,
    all_raised,
    bounds_among,
    covers,
    find_widest,
    first_round,
    list_conditions,
    list_declared,
    list_free,
    raise_bounds,
    valid_instance,
    without_in_flight,
)
from checker.checking.plan.recheck import (
    Allowance,
    Check,
    Recheck,
    explain_error,
    format_constants,
    list_reached,
)
from checker.checking.plan.simulation import SIMULATED
from checker.checking.plan.small_searches import search_uncompiled
from checker.checking.plan.smaller_instances import check_smaller, warn_of_growth
from checker.checking.plan.wide_walks import walk_widely
from checker.engine.declare import declare
from checker.engine.search.options import CheckOptions
from checker.engine.search.stopwatch import timed
from checker.engine.search.system import OutOfBudget
from checker.engine.simulation.in_place import can_run_in_place
from checker.frontend.reader import has_processes
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import Goal
from checker.lang.model import Model
from checker.result.diagnostics import Diagnostic, StopReason, WarningCode
from checker.result.larger import AttemptStatus, Larger, WithLarger
from checker.result.result import Evidence, PropertyResult, Result

MAX_GROWTH = 10
"""The largest factor by which raising one bound is assumed to grow the state space, until it has been measured."""

FIFO_GROWTH = 2
"""The same for the capacity of FIFO links, whose messages cannot be reordered."""

TOO_LARGE = (StopReason.STATE_LIMIT, StopReason.MEMORY_LIMIT, StopReason.OUT_OF_MEMORY)

MISTAKES = ("action/order-dependent", "type/ambiguous-union")
"""The errors that a raised bound can only reveal. Any other may mean that the spec was not written for that bound."""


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
        is_brief = search.is_budgeted and can_run_in_place(model)
        if is_brief:
            background.start(simulate_briefly, free)
        first, needs_compiler = search.try_in_python() if search.is_budgeted else (search.run(), False)
        plan = _Plan.of(check, first, search, background, free, announce) if needs_compiler else None
        if plan is not None:
            plan.cluster.start_early()
            if is_brief and (violation := background.take(simulate_briefly, free)) is not None:
                return plan.recheck.report_violation(violation, violation.larger_bounds[-1])
            first = plan.recheck.first = search.run()
        background.cancel(simulate_briefly)
        is_cut = search.may_be_replaced and first.stop_reason in TOO_LARGE and not first.violated
        if first.states is None or not (is_cut or _has_passed(first)):
            return first
        with timed("recheck"):
            return (plan or _Plan.of(check, first, search, background, free, announce)).result()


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
    background: Background
    bounds: dict[str, int]
    declared: list[Larger]
    announce: Callable[[Result], None] | None
    sizes: dict[Larger, int] = attrs.Factory(dict)
    """The number of states of each instance that finished."""
    states: Allowance = attrs.Factory(lambda: Allowance(0))
    has_searched: bool = False
    """True if the first search has finished, and nothing has had to replace it."""
    violation: Result | None = None
    """A violation for which smaller bounds are being tried. An interrupt must not lose it."""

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
        return _Plan(recheck, search, cluster, background, bounds, declared, announce)

    def result(self) -> Result:
        """Return the first result with a violation, or else the original result with the attempts added."""
        recheck = self.recheck
        if not (
            recheck.first.stopped or recheck.goals or ((self.bounds or self.declared) and recheck.properties)
        ):
            return recheck.first
        try:
            return self._run_stages()
        except OutOfBudget:  # the watchdog has ended the work between two searches
            if not recheck.must_stop():
                raise
            return self.report_pass() if self.violation is None else self.violation

    def _run_stages(self) -> Result:
        recheck = self.recheck
        self._announce_first()
        if not recheck.must_stop() and (result := self.cluster.simulate(then=self._search_all)) is not None:
            return result
        if self.has_searched:
            if recheck.properties and (violation := self._run(self._walk_all)) is not None:
                return violation
            self.cluster.try_guessed_bounds()
        return self.report_pass()

    def _search_all(self) -> Result | None:
        """Run the exhaustive stages. Also return the first result if that turns out not to pass."""
        recheck, cluster = self.recheck, self.cluster
        if (violation := self._run(cluster.search_networks)) is not None:
            return violation
        if recheck.first.stopped and not recheck.must_stop():
            recheck.first = self.search.go_on(recheck.first)
            if recheck.first.violated or not (recheck.first.stopped or _has_passed(recheck.first)):
                return recheck.first
            self._announce_first()
        if recheck.first.stopped:
            is_replaced = self.search.is_budgeted and recheck.first.stop_reason in TOO_LARGE
            is_endless = is_replaced and cluster.unbounded is None and warn_of_growth(recheck)
            return (
                self._run(self._decide_safety, self._check_smaller)
                if is_replaced and not is_endless
                else None
            )
        self.has_searched, self.states.left = True, max(MULTIPLE * recheck.counts.distinct, MIN_STATES)
        if recheck.counts.distinct <= SHARING_STATES:
            recheck.widest = self.background.check.widest = find_widest(
                recheck.model, self.bounds, self.declared
            )
        stages = self._search_declared, self._search_first_round, self._search_further
        return self._run(*stages) if recheck.properties else None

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
        attempts = tuple(
            evolve(attempt, conditions=list_conditions(self.recheck.model, attempt.constants, self.bounds))
            if attempt.cluster
            else attempt
            for attempt in self.recheck.tried
        )
        unfinished = tuple(larger for larger in self.declared if not self._is_finished(larger))
        for larger in () if self.recheck.must_stop() else filterfalse(self._is_sampled, unfinished):
            text = (
                f"the declared instance {format_constants(larger)} was neither searched to the end nor simulated. "
                "Check it with -c."
            )
            self.recheck.warnings.append(Diagnostic(WarningCode.CLAIM_NOT_CHECKED, text))
        return evolve(self.recheck.report_pass(), larger_bounds=attempts, unfinished_claims=unfinished)

    def _is_sampled(self, larger: Larger) -> bool:
        """True if simulated runs or random walks have covered an instance."""
        samples = (
            attempt.constants for attempt in self.recheck.tried if attempt.sample and attempt.sample.steps
        )
        return self.cluster.has_simulated(larger) or any(
            self._includes(constants, larger) for constants in samples
        )

    def _is_finished(self, larger: Larger) -> bool:
        """True if a search of an instance finished, on either network."""
        return any(
            set(attempt.constants) == set(without_in_flight(larger) if attempt.unbounded else larger)
            for attempt in self.recheck.tried
            if attempt.outcome == "holds"
        )

    def _list_open(self, larger: Larger) -> list[PropertyResult]:
        """Return the properties that no search on an unbounded network has decided for an instance."""
        constants = set(without_in_flight(larger))
        for attempt in self.recheck.tried:
            if attempt.unbounded and attempt.cluster is not None and set(attempt.constants) == constants:
                return [prop for prop in self.recheck.properties if prop.name in attempt.cluster.bounded]
        return self.recheck.properties

    def _search_declared(self) -> Result | None:
        """Search the declared instances, which are listed cheapest first."""
        for larger, share in self.states.divide(list(filter(self._list_open, self.declared))):
            if self.recheck.must_stop():
                break
            limit = self._allot_states(larger, share)
            if valid_instance(self.recheck.model, larger) is None:
                self.recheck.tried.append(
                    WithLarger(larger, "refused", said="the model rejects these constants")
                )
            elif self._estimate_states(larger) > limit:
                self._skip(larger)
            elif (violation := self._check(larger, limit)) is not None:
                return violation
        return None

    def _allot_states(self, larger: Larger, limit: int) -> int:
        """Return the state limit of a declared instance, which is smaller the less an unbounded network left open."""
        remaining = self._list_open(larger)
        if remaining == self.recheck.properties:
            return limit
        only_deadlock = all(prop.kind == "deadlock" for prop in remaining)  # walks find most deadlocks
        return min(limit, MAX_TRIAL_STATES if only_deadlock else MIN_STATES)

    def _estimate_states(self, larger: Larger) -> float:
        """Assume that an instance grows as it did on an unbounded network. Without that measure, it gets a try."""
        sets = {
            attempt.constants: (attempt.states or 1) if attempt.outcome == "holds" else inf
            for attempt in self.recheck.tried
            if attempt.unbounded
        }
        if sets.get((), inf) == inf:
            return inf if () in sets else 1
        return self.recheck.counts.distinct * sets.get(without_in_flight(larger), 1) / sets[()]

    def _skip(self, larger: Larger, reason: str = "it is unlikely to finish within the budget") -> None:
        self.recheck.tried.append(WithLarger(larger, "skipped", said=reason))

    def _search_first_round(self) -> Result | None:
        """Raise each bound by one, then all of them. Measured sizes replace the guesses as they come in."""
        base = max(1, self.recheck.counts.distinct)
        growth = {name: _guess_growth(base, value) for name, value in self.bounds.items()}
        if IN_FLIGHT in growth and (cluster := self.recheck.first.cluster) is not None and cluster.fifo:
            growth[IN_FLIGHT] = min(growth[IN_FLIGHT], FIFO_GROWTH)
        instances, limit = first_round(self.bounds), self.states.left
        for larger in [each for each in instances[:-1] if not self._list_open(each)]:
            instances.remove(larger)  # the last one stays, since its size decides how much further to go
            if larger[0][0] != IN_FLIGHT:
                growth[larger[0][0]] = max(1, self._estimate_states(larger) / base)

        def estimate(larger: Larger) -> float:
            return base * prod(growth[name] for name, _ in larger)

        likely = [larger for larger in instances if estimate(larger) <= limit and larger not in self.sizes]
        for larger in [each for each in likely[1:] if self._is_large(estimate(each))]:
            self.background.start(_search_instance, *self._plan_search(larger, limit, estimate(larger)))
        for larger in instances:
            if estimate(larger) > self.states.left:
                self._skip(larger)
            elif (violation := self._check(larger, limit, estimate(larger))) is not None:
                return violation
            if len(larger) == 1 and larger in self.sizes:
                growth[larger[0][0]] = self.sizes[larger] / base
        self.background.cancel(_search_instance)
        return None

    def _search_further(self) -> Result | None:
        """Raise all bounds as far as is likely to finish. Going one by one would cost a compilation for each."""
        before, size_before = 0, max(1, self.recheck.counts.distinct)
        proportional = max(PROPORTION * size_before, PROPORTIONAL_STATES)
        while (covered := self._covered) > before:
            size = self.sizes[all_raised(self.bounds, covered)]
            growth = pow(size / size_before, 1 / (covered - before))
            estimates = {
                all_raised(self.bounds, amount): estimate
                for amount in range(covered + 1, ROUNDS + 1)
                if (estimate := size * growth ** (amount - covered)) <= self.states.left
                and valid_instance(self.recheck.model, all_raised(self.bounds, amount)) is not None
            }
            instances = [larger for larger, estimate in estimates.items() if estimate <= proportional]
            if not instances:
                if estimates:
                    self._skip(next(iter(estimates)), "it is out of proportion to the first search")
                break
            *smaller, largest = instances
            self.violation = self._check(largest, estimate=estimates[largest])
            if largest not in self.sizes:  # a violation or an error, which smaller bounds may show or avoid
                results = map(self._check, smaller)
                return next((result for result in results if result is not None), self.violation)
            before, size_before = covered, size
        return None

    @property
    def _covered(self) -> int:
        """The largest amount by which all bounds were raised in a search that finished."""
        return max((n for n in range(1, ROUNDS + 1) if all_raised(self.bounds, n) in self.sizes), default=0)

    def _check(self, larger: Larger, limit: int | None = None, estimate: float = 0) -> Result | None:
        """Search an instance with what is left of the budget. Return the result only if it has a violation."""
        if larger in self.sizes or self.states.left <= 0 or self.recheck.must_stop():
            return None
        arguments = self._plan_search(larger, limit or self.states.left, estimate)
        try:
            result = self._search_uncompiled(larger, arguments[1], estimate)
            if result is None and (result := self.background.take(_search_instance, *arguments)) is None:
                return None
        except (SpecError, CallError) as error:
            is_mistake = larger in self.declared or error.problem.code in MISTAKES
            if is_mistake and isinstance(error, SpecError) and not is_native_obstacle(error):
                error.add(explain_error(larger))
                raise
            self.recheck.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        assert result.states is not None
        states = result.states.distinct
        if result.refuted:
            return self.recheck.report_violation(result, WithLarger(larger, "violated", states))
        self.states.left -= max(states, COMPILATION_STATES) if states > TRIAL_STATES else states
        if not result.stopped:
            self.sizes[larger] = max(1, states)
        outcome: AttemptStatus = "not finished" if result.stopped else "holds"
        attempt = WithLarger(larger, outcome, states, result.stopped or "", list_reached(result))
        names = arguments[1]
        only = tuple(names) if len(names) < len(self.recheck.properties) else ()
        self.recheck.tried.append(
            evolve(attempt, only=only, cluster=None if result.stopped else result.cluster)
        )
        self.recheck.announce(self.recheck.tried[-1])
        return None

    def _plan_search(
        self, larger: Larger, limit: int, estimate: float
    ) -> tuple[Larger, list[str], int, int, bool]:
        """Return the arguments of `_search_instance`."""
        # Even if nothing is open, the size of this instance decides how much further the bounds are raised.
        names = [prop.name for prop in self._list_open(larger) or self.recheck.properties]
        base = self.recheck.counts.distinct
        proportional = 0 if larger in self.declared else min(PROPORTION * base, PROPORTIONAL_STATES)
        return (
            larger,
            names,
            limit,
            max(MULTIPLE * base, proportional, MIN_PYTHON_STATES),
            self._is_large(estimate),
        )

    def _search_uncompiled(self, larger: Larger, names: list[str], estimate: float) -> Result | None:
        recheck = self.recheck
        model = raise_bounds(recheck.model, larger)
        if model is None or not has_processes(model) or estimate > UNCOMPILED_STATES:
            return None
        return search_uncompiled(
            model, declare(recheck.model), recheck.first, recheck.options_for(names, larger)
        )

    def _is_large(self, estimate: float) -> bool:
        """True if a search with about this many states should be compiled at once."""
        return self.recheck.first.engine == "native" or estimate > TRIAL_STATES / 2

    def _walk_all(self) -> Result | None:
        """Run random walks beyond the exhaustive searches, and beyond the declared instances."""
        starts: list[Larger] = [()] if self._covered < ROUNDS else []
        starts += [*filter(self._needs_walks, self.declared[:-1]), *self.declared[-1:]]
        for index, start in enumerate(starts):
            if any(self._includes(later, start) for later in starts[index + 1 :]):
                continue  # each instance costs a compilation
            if (violation := self._walk(start)) is not None:
                return violation
        return None

    def _needs_walks(self, larger: Larger) -> bool:
        """False if a declared instance was searched, or is safe and has no more crashes than the last one."""
        if larger in self.sizes:
            return False
        crashes, last = (dict(each).get("crashes", 0) for each in (larger, self.declared[-1]))
        return crashes > last or self._list_open(larger) == self.recheck.properties

    def _includes(self, wide: Larger, narrow: Larger) -> bool:
        """True if one instance has the behaviours of another, given large enough bounds."""
        wide, narrow = (tuple(pair for pair in each if pair[0] not in self.bounds) for each in (wide, narrow))
        return (
            covers(self.recheck.model, wide, narrow) and valid_instance(self.recheck.model, wide) is not None
        )

    def _walk(self, start: Larger) -> Result | None:
        """Walk with wide bounds and the other constants of `start`. Return the result only if it has a violation."""
        covered = (
            "temporal",
            *((*SIMULATED, "sometimes", "deadlock") if self.cluster.has_simulated(start) else ()),
        )
        names = [prop.name for prop in self.recheck.properties if prop.kind not in covered]
        larger = self._widest(start) if names and not self.recheck.must_stop() else None
        if larger is None:
            return None
        options, counts = self.recheck.options_for(names, larger), self.recheck.counts
        if not self._includes(start, ()):
            counts = evolve(counts, distinct=0)  # the minimum number of steps
        try:
            result, attempt = walk_widely(self.recheck.model, larger, options, counts, self.bounds)
        except (SpecError, CallError) as error:
            self.recheck.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            if start and isinstance(error, SpecError):
                text = f"random walks with {format_constants(larger)} ended in an error: {error.problem.what}"
                self.recheck.warnings.append(Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text))
            return self._walk_in_python(start, names)
        if attempt.outcome == "violated":
            return self.recheck.report_violation(result, attempt)
        self.recheck.tried.append(evolve(attempt, reached=list_reached(result)))
        if not (start and attempt.sample and attempt.sample.abandoned):
            return None
        text = (
            f"{counted(attempt.sample.abandoned, 'random walk')} with {format_constants(larger)} ended early because "
            "the generated code could not continue. That may hide a violation or an error in the spec; "
            "`quorate simulate --engine python` with these constants walks to the end."
        )
        self.recheck.warnings.append(Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text))
        return self._walk_in_python(start, names)

    def _walk_in_python(self, declared: Larger, names: list[str]) -> Result | None:
        """Look for what ended the wide walks in the declared instance itself, where an exception is an error."""
        if not declared or declared in self.sizes or self.recheck.must_stop():
            return None
        options = evolve(self.recheck.options_for(names, declared), engine="python", workers=None)
        counts = evolve(self.recheck.counts, distinct=0)
        try:
            result, attempt = walk_widely(self.recheck.model, declared, options, counts)
        except CallError:
            return None  # the wide walks have reported that they failed
        except SpecError as error:
            error.add(explain_error(declared))
            raise
        return self.recheck.report_violation(result, attempt) if attempt.outcome == "violated" else None

    def _widest(self, start: Larger) -> Larger | None:
        """Return the constants for walks: each bound as far above the searches as the margin and the model allow."""
        if valid_instance(self.recheck.model, start) is None:
            return None
        done = {
            a.constants: a.outcome
            for a in self.recheck.tried
            if (a.sample and not a.sample.nodes) or (a.outcome == "refused" and not a.unbounded)
        }
        constants = dict(start)
        margin, bounds = self._covered + WALK_MARGIN, self.bounds
        if not self._includes(start, ()):  # more nodes and wide bounds together are slow to compile
            margin = 1 if self._list_open(start) == self.recheck.properties else 0
            bounds = {name: constants.get(name, value) for name, value in bounds.items()}
        for name, value in bounds.items():
            is_refused = done.get(((name, value + 1),)) == "refused"
            for wider in (
                () if is_refused else range(value + margin, max(value, constants.get(name, value)), -1)
            ):
                if valid_instance(self.recheck.model, (*constants.items(), (name, wider))) is not None:
                    constants[name] = wider
                    break
        is_new = all(constants != dict(other) for other in ((), *self.sizes, *done))
        return tuple(constants.items()) if is_new else None


def _search_instance(
    check: Check, larger: Larger, names: list[str], states: int, python_states: int, is_large: bool
) -> Result | None:
    """Return None if the model rejects the constants."""
    model = valid_instance(check.model, larger)  # this probes the model, which can take seconds
    if model is None or check.must_stop():
        return None
    options = check.options_for(names, larger, states).with_budget(python_states=python_states)
    return run_check(model, evolve(options, skips_trial=is_large))


def _guess_growth(states: int, bound: int) -> float:
    """Guess the factor by which raising a bound by one grows the state space, as if that were a power of the bound."""
    exponent = log(states) / log(max(2, bound + 1))
    return min(MAX_GROWTH, pow(1 + 1 / max(1, bound + 1), exponent))
