"""The plan of the recheck: which larger instances of a passing model are tried, in which order, and with what budget.

A bound that is too small hides bugs, and a search cannot detect that. So these checks follow a pass, cheapest first:

1. For a cluster, the simulator, and then searches on an unbounded network: of the model, of the instances that
   `@tolerates` declares, and with each bound raised by one.
2. Exhaustive searches, for the properties that those leave open. The declared instances come first. Then each bound
   is raised by one, then all of them together, then all by more, in proportion to the first search.
   An instance is skipped if it is unlikely to finish within the budget, because a breadth-first search of a
   large instance stays shallow.
3. Unless all of those finish, random walks with every bound two above the largest instance that did, for what the
   simulator does not check.

Budgets count states and steps, not seconds, so the outcome is the same on every machine.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from itertools import filterfalse
from math import inf, log, pow, prod
from typing import Any

import attrs
from attrs import define, evolve

from checker.checking.engines import MAX_TRIAL_STATES, TRIAL_STATES, is_native_obstacle
from checker.checking.larger_instances import (
    IN_FLIGHT,
    all_raised,
    bounds_among,
    covers,
    first_round,
    list_conditions,
    list_declared,
    list_free,
    raise_bounds,
    valid_instance,
    without_in_flight,
)
from checker.checking.lifted_bounds import clamp, guess_bounds
from checker.checking.one_check import run_check
from checker.checking.recheck import (
    Allowance,
    Recheck,
    explain_error,
    format_constants,
    list_reached,
)
from checker.checking.simulated_bounds import LIMITS
from checker.checking.simulation import SIMULATED, STEPS, Simulation, can_simulate
from checker.checking.wide_walks import walk_widely
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import Goal
from checker.lang.model import Model
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.larger import Larger, Outcome, WithLarger
from checker.result.result import Evidence, PropertyResult, Result

MULTIPLE = 4
"""The state budget of all exhaustive searches, as a multiple of the original search's state count."""

MIN_STATES = 200_000
"""Minimum state budget of the exhaustive searches."""

STEPS_PER_STATE, MIN_STEPS = 20, 10_000
"""The simulator's budget for a small model."""

MIN_PYTHON_STATES = 2_000
"""Minimum state budget of an instance that cannot be compiled."""

PROPORTION = 100
"""The multiple of the first search that an instance may have if it is slow, or its bounds are raised by more than one."""

PROPORTIONAL_STATES = 20_000
"""Such an instance may always have this many states if it is compiled, and else never more."""

COMPILATION_STATES = 40_000
"""The least that an instance costs in the budget if it is large enough to be compiled."""

MAX_GROWTH = 10
"""The largest factor by which raising one bound is assumed to grow the state space, until it has been measured."""

FIFO_GROWTH = 2
"""The same for the capacity of FIFO links, whose messages cannot be reordered."""

MISTAKES = ("action/order-dependent", "type/ambiguous-union")
"""The errors that a raised bound can only reveal. Any other may mean that the spec was not written for that bound."""

ROUNDS = 4
"""Maximum amount by which an exhaustive search raises a bound."""

WALK_MARGIN = 2
"""How much wider the bounds of the walks are than those of the largest exhaustive search."""


def with_larger_bounds(
    model: Model[Any],
    first: Result,
    options: CheckOptions,
    free: bool | Collection[str],
    goals: Mapping[str, Goal],
    announce: Callable[[Result], None] | None = None,
) -> Result:
    """Recheck a passing model with larger bounds.

    Returns the first result with a violation. If there is none, returns the original result, `first`, with a
    list of the attempts. `free` names the constants that may be raised; True means all that have their
    default values. Constants that the model rejects are reported in the result and do not raise.
    `announce` gets `first` if there is anything to recheck.
    Raises SpecError if the spec fails with its own or declared constants.
    """
    if first.states is None or first.stopped or not all(map(_passes, first.properties)):
        return first
    recheck = Recheck(model, first, options, goals)
    bounds, declared = bounds_among(model, list_free(model, free)), list_declared(model, free)
    if not (goals or ((bounds or declared) and recheck.properties)):
        return first
    if announce is not None:
        announce(first)
    search = _Plan(recheck, free, bounds, declared)
    try:
        return search.result()
    except OutOfBudget:  # the watchdog has ended the work between two searches
        if not recheck.must_stop():
            raise
        return search.report_pass() if search.violation is None else search.violation


def _passes(prop: PropertyResult) -> bool:
    """True if a property counts as passed. An undecided `sometimes` does too, since larger bounds may reach it."""
    return prop.holds or (prop.kind == "sometimes" and prop.verdict.evidence is Evidence.UNKNOWN)


@define
class _Plan:
    """Runs the stages. Each returns a result only if that has a violation."""

    recheck: Recheck
    free: bool | Collection[str]
    bounds: dict[str, int]
    declared: list[Larger]
    sizes: dict[Larger, int] = attrs.Factory(dict)
    """The number of states of each instance that finished."""
    states: Allowance = attrs.Factory(lambda: Allowance(0))
    simulation: Simulation | None = None
    violation: Result | None = None
    """A violation for which smaller bounds are being tried. An interrupt must not lose it."""

    def result(self) -> Result:
        """Return the first result with a violation, or else the original result with the attempts added."""
        self.states.left = max(MULTIPLE * self.recheck.counts.distinct, MIN_STATES)
        searches = self._search_network, self._search_declared, self._search_first_round, self._search_further
        for stage in (self._simulate, *((*searches, self._walk_all) if self.recheck.properties else ())):
            if not self.recheck.must_stop() and (violation := stage()) is not None:
                return violation
        self._try_guessed_bounds()
        return self.report_pass()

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
        return self._is_simulated(larger) or any(self._includes(constants, larger) for constants in samples)

    def _is_simulated(self, larger: Larger) -> bool:
        return self.simulation is not None and self.simulation.has_covered(larger)

    def _simulate(self) -> Result | None:
        recheck = self.recheck
        names = [prop.name for prop in recheck.properties if prop.kind in SIMULATED]
        if not (recheck.goals or (names and can_simulate(recheck.model))):
            return None
        options = evolve(
            recheck.options_for(names, (), label="simulation"), properties=recheck.options.properties
        )
        self.simulation = simulation = Simulation(recheck.model, names, recheck.goals, options, self.free)
        steps = min(STEPS, max(MIN_STEPS, STEPS_PER_STATE * recheck.counts.distinct))
        if (result := simulation.run(steps)) is not None:
            return recheck.report_violation(result, result.larger_bounds[-1])
        recheck.tried += simulation.list_attempts()
        recheck.sampled += simulation.list_goal_results()
        for diagnostic in simulation.list_diagnostics():
            (recheck.notes if isinstance(diagnostic.code, NoteCode) else recheck.warnings).append(diagnostic)
        return None

    def _try_guessed_bounds(self) -> None:
        """Simulate with larger values of the constants that are only named like bounds, and note what that finds."""
        recheck, free = self.recheck, list_free(self.recheck.model, self.free)
        names = [prop.name for prop in recheck.properties if prop.kind in SIMULATED]
        guessed = guess_bounds(recheck.model, free) if self.simulation and names else []
        values = {name: max(getattr(recheck.model, name), LIMITS[0][0]) for name in guessed}
        model = raise_bounds(recheck.model, tuple(clamp(recheck.model, values).items())) if guessed else None
        if model is None or recheck.must_stop():
            return
        options = recheck.options_for(names, (), label="simulation")
        with suppress(SpecError, CallError):
            if (result := Simulation(model, names, {}, options, free).run(MIN_STEPS)) is not None:
                text = (
                    f"with larger values of {', '.join(guessed)}, `{result.violated[0].name}` is violated. If such a "
                    "constant only keeps the search finite, give it the type `SearchBound[int]`, and this will count."
                )
                recheck.notes.append(Diagnostic(NoteCode.BEYOND_CLAIMS, text))

    def _search_network(self) -> Result | None:
        recheck = self.recheck
        if recheck.first.cluster is None or IN_FLIGHT not in self.bounds:
            return None
        from checker.checking.network_recheck import NetworkRecheck

        claimed = list(dict.fromkeys(map(without_in_flight, ((), *self.declared))))
        network = NetworkRecheck(recheck, has_claims=bool(self.declared))
        if (violation := network.check_claimed(claimed)) is not None:
            return violation
        if self.simulation and (result := self.simulation.with_more_crashes) and network.survives_any_crashes:
            return recheck.report_violation(result, result.larger_bounds[-1])
        raised = first_round({name: value for name, value in self.bounds.items() if name != IN_FLIGHT})
        last = claimed[-1]
        if last and self._is_finished(last) and self.bounds.keys().isdisjoint(dict(last)):
            raised += [(*last, *larger) for larger in raised]
        return network.check_raised([larger for larger in raised if larger not in claimed])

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
        for larger in first_round(self.bounds):
            factor = prod(growth[name] for name, _ in larger)
            if base * factor > self.states.left:
                self._skip(larger)
            elif (violation := self._check(larger, estimate=base * factor)) is not None:
                return violation
            if len(larger) == 1 and larger in self.sizes:
                growth[larger[0][0]] = self.sizes[larger] / base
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
        model = valid_instance(self.recheck.model, larger)  # this probes the model, which can take seconds
        # Even if nothing is open, the size of this instance decides how much further the bounds are raised.
        names = [prop.name for prop in self._list_open(larger) or self.recheck.properties]
        if model is None or self.recheck.must_stop():
            return None
        base = self.recheck.counts.distinct
        proportional = 0 if larger in self.declared else min(PROPORTION * base, PROPORTIONAL_STATES)
        python_states = max(MULTIPLE * base, proportional, MIN_PYTHON_STATES)
        options = self.recheck.options_for(names, larger, limit or self.states.left)
        options = options.with_budget(python_states=python_states)
        is_large = self.recheck.first.engine == "native" or estimate > TRIAL_STATES / 2
        try:
            result = run_check(model, evolve(options, skips_trial=is_large))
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
        outcome: Outcome = "not finished" if result.stopped else "holds"
        attempt = WithLarger(larger, outcome, states, result.stopped or "", list_reached(result))
        only = tuple(names) if len(names) < len(self.recheck.properties) else ()
        self.recheck.tried.append(
            evolve(attempt, only=only, cluster=None if result.stopped else result.cluster)
        )
        return None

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
        covered = ("temporal", *((*SIMULATED, "sometimes", "deadlock") if self._is_simulated(start) else ()))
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


def _guess_growth(states: int, bound: int) -> float:
    """Guess the factor by which raising a bound by one grows the state space, as if that were a power of the bound."""
    exponent = log(states) / log(max(2, bound + 1))
    return min(MAX_GROWTH, pow(1 + 1 / max(1, bound + 1), exponent))
