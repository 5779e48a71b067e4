"""Exhaustive searches of instances with larger bounds, which share one budget of states."""

from math import inf, log, pow, prod

from attrs import Factory, define, evolve

from checker.checking.engines import MAX_TRIAL_STATES, TRIAL_STATES, is_native_obstacle
from checker.checking.one_check import run_check
from checker.checking.plan.background import Background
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
)
from checker.checking.plan.larger_instances import (
    IN_FLIGHT,
    all_raised,
    find_widest,
    first_round,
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
    list_taken,
)
from checker.checking.plan.small_searches import search_uncompiled
from checker.engine.declare import declare
from checker.frontend.reader import has_processes
from checker.lang.errors import CallError, SpecError
from checker.result.diagnostics import Diagnostic
from checker.result.larger import AttemptStatus, Larger, WithLarger
from checker.result.result import PropertyResult, Result

MAX_GROWTH = 10
"""The largest factor by which raising one bound is assumed to grow the state space, until it has been measured."""

FIFO_GROWTH = 2
"""The same for the capacity of FIFO links, whose messages cannot be reordered."""

MISTAKES = ("action/order-dependent", "type/ambiguous-union")
"""The errors that a raised bound can only reveal. Any other may mean that the spec was not written for that bound."""


@define
class LargerSearches:
    """Adds the outcomes of the searches to a recheck. Each returns a result only if that has a violation."""

    recheck: Recheck
    background: Background
    bounds: dict[str, int]
    declared: list[Larger]
    sizes: dict[Larger, int] = Factory(dict)
    """The number of states of each instance that finished."""
    states: Allowance = Factory(lambda: Allowance(0))
    violation: Result | None = None
    """A violation for which smaller bounds are being tried. An interrupt must not lose it."""

    def prepare(self) -> None:
        """Set the budget from the size of the finished first search, and let small instances share one library."""
        recheck = self.recheck
        self.states.left = max(MULTIPLE * recheck.counts.distinct, MIN_STATES)
        if recheck.counts.distinct <= SHARING_STATES:
            widest = find_widest(recheck.model, self.bounds, self.declared)
            recheck.widest = self.background.check.widest = widest

    def list_open(self, larger: Larger) -> list[PropertyResult]:
        """Return the properties that no search on an unbounded network has decided for an instance."""
        constants = set(without_in_flight(larger))
        for attempt in self.recheck.tried:
            if attempt.unbounded and attempt.cluster is not None and set(attempt.constants) == constants:
                return [prop for prop in self.recheck.properties if prop.name in attempt.cluster.bounded]
        return self.recheck.properties

    def search_declared(self) -> Result | None:
        """Search the declared instances, which are listed cheapest first."""
        for larger, share in self.states.divide(list(filter(self.list_open, self.declared))):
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
        remaining = self.list_open(larger)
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

    def search_first_round(self) -> Result | None:
        """Raise each bound by one, then all of them. Measured sizes replace the guesses as they come in."""
        base = max(1, self.recheck.counts.distinct)
        growth = {name: _guess_growth(base, value) for name, value in self.bounds.items()}
        if IN_FLIGHT in growth and (cluster := self.recheck.first.cluster) is not None and cluster.fifo:
            growth[IN_FLIGHT] = min(growth[IN_FLIGHT], FIFO_GROWTH)
        instances, limit = first_round(self.bounds), self.states.left
        for larger in [each for each in instances[:-1] if not self.list_open(each)]:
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

    def search_further(self) -> Result | None:
        """Raise all bounds as far as is likely to finish. Going one by one would cost a compilation for each."""
        before, size_before = 0, max(1, self.recheck.counts.distinct)
        proportional = max(PROPORTION * size_before, PROPORTIONAL_STATES)
        while (covered := self.covered) > before:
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
    def covered(self) -> int:
        """The largest amount by which all bounds were raised in a search that finished."""
        return max((n for n in range(1, ROUNDS + 1) if all_raised(self.bounds, n) in self.sizes), default=0)

    def _check(self, larger: Larger, limit: int | None = None, estimate: float = 0) -> Result | None:
        """Search an instance with what is left of the budget. Return the result only if it has a violation."""
        if larger in self.sizes or self.states.left <= 0 or self.recheck.must_stop():
            return None
        arguments = self._plan_search(larger, limit or self.states.left, estimate)
        names = arguments[1]
        try:
            result = self._search_uncompiled(larger, names, estimate)
            if result is None:
                result = self.background.take(_search_instance, *arguments)
        except (SpecError, CallError) as error:
            is_mistake = larger in self.declared or error.problem.code in MISTAKES
            if is_mistake and isinstance(error, SpecError) and not is_native_obstacle(error):
                error.add(explain_error(larger))
                raise
            self.recheck.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        if result is None:
            return None
        assert result.states is not None
        states = result.states.distinct
        if result.refuted:
            return self.recheck.report_violation(result, WithLarger(larger, "violated", states))
        self.states.left -= max(states, COMPILATION_STATES) if states > TRIAL_STATES else states
        if not result.stopped:
            self.sizes[larger] = max(1, states)
            known = {(gap.code, gap.at) for gap in (*self.recheck.first.gaps, *self.recheck.warnings)}
            self.recheck.warnings += [
                Diagnostic(gap.code, f"with {format_constants(larger)}, {gap}", gap.at, gap.name)
                for gap in (result.gaps if larger in self.declared else ())
                if (gap.code, gap.at) not in known
            ]
        outcome: AttemptStatus = "not finished" if result.stopped else "holds"
        attempt = WithLarger(larger, outcome, states, result.stopped or "", list_reached(result))
        only = tuple(names) if len(names) < len(self.recheck.properties) else ()
        self.recheck.tried.append(
            evolve(
                attempt,
                only=only,
                taken=list_taken(result),
                cluster=None if result.stopped else result.cluster,
            )
        )
        self.recheck.announce(self.recheck.tried[-1])
        return None

    def _plan_search(
        self, larger: Larger, limit: int, estimate: float
    ) -> tuple[Larger, list[str], int, int, bool]:
        """Return the arguments of `_search_instance`."""
        # Even if nothing is open, the size of this instance decides how much further the bounds are raised.
        names = [prop.name for prop in self.list_open(larger) or self.recheck.properties]
        base = self.recheck.counts.distinct
        proportional = 0 if larger in self.declared else min(PROPORTION * base, PROPORTIONAL_STATES)
        python_states = max(MULTIPLE * base, proportional, MIN_PYTHON_STATES)
        return larger, names, limit, python_states, self._is_large(estimate)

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
