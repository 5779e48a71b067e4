"""Rechecks a passing model with larger bounds.

A bound that is too small hides bugs, and a search cannot detect that. So two kinds of check follow a pass:

1. Exhaustive searches: each bound is raised by one, then all of them together, then all by more.
   An instance is skipped if it is unlikely to finish within the budget, because a breadth-first search of a
   large instance stays shallow.
2. Unless all of those finish, random walks with every bound two above the largest instance that did.

Budgets count states and steps, not seconds, so the outcome is the same on every machine.

A bound is an integer constant that appears in the model's types and that no function writes into a state. The
size of a sort is not a bound, and neither is an assumption: one more node or a first crash would be a
different model.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator
from contextlib import suppress
from math import inf, log, pow, prod
from typing import Any, cast

import attrs
from attrs import define, evolve

from checker.checking.engines import TRIAL_STATES, skipping_trial
from checker.checking.one_check import run_check
from checker.checking.wide_walks import raise_bounds, walk_widely
from checker.diagnostics import NoteCode
from checker.explore.budget import Budget, label_progress
from checker.explore.options import CheckOptions
from checker.frontend.bounding import written_constants
from checker.frontend.declarations import declare, written_types
from checker.frontend.relaxed import relaxed_constants
from checker.lang.bounds import SizeOf
from checker.lang.errors import CallError, SpecError
from checker.lang.hints import field_hints
from checker.lang.model import Model
from checker.result.larger import Larger, Outcome, WithLarger
from checker.result.result import Counts, Evidence, PropertyResult, Result

MULTIPLE = 4
"""The state budget of all exhaustive searches, as a multiple of the original search's state count."""

MIN_STATES = 200_000
"""Minimum state budget of the exhaustive searches."""

COMPILATION_STATES = 40_000
"""The least that an instance costs in the budget if it is large enough to be compiled."""

MAX_GROWTH = 10
"""The largest factor by which raising one bound is assumed to grow the state space, until it has been measured."""

ROUNDS = 4
"""Maximum amount by which an exhaustive search raises a bound."""

WALK_MARGIN = 2
"""How much wider the bounds of the walks are than those of the largest exhaustive search."""


def with_larger_bounds(
    model: Model[Any], first: Result, options: CheckOptions, free: bool | Collection[str]
) -> Result:
    """Recheck a passing model with larger bounds.

    Returns the first result with a violation. If there is none, returns the original result, `first`, with a
    list of the attempts. `free` names the constants that may be raised; True means all that have their
    default values. Constants that the model rejects are reported in the result and do not raise.
    """
    if first.states is None or first.stopped or not all(map(_passes, first.properties)):
        return first
    bounds = bounds_among(model, _free(model, free))
    if not bounds:
        return first
    return _LargerBoundsSearch(model, first, options, bounds).result()


def _passes(prop: PropertyResult) -> bool:
    """True if a property counts as passed. An undecided `sometimes` does too, since larger bounds may reach it."""
    return prop.holds or (prop.kind == "sometimes" and prop.verdict.evidence is Evidence.UNKNOWN)


# -- which constants are bounds -------------------------------------------------------------------


def _free(model: Model[Any], free: bool | Collection[str]) -> list[str]:
    """Return the names of the constants that may be raised, in order of definition."""
    fields = attrs.fields(cast(Any, type(model)))
    if free is True:
        return [field.name for field in fields if getattr(model, field.name) == field.default]
    return [field.name for field in fields if free and field.name in free]


def bounds_among(model: Model[Any], free: Collection[str]) -> dict[str, int]:
    """Return the name and value of each constant in `free` that is a bound.

    A bound only limits the search and does not affect the protocol.
    """
    cls = type(model)
    marks = relaxed_constants(cls)
    types, written = written_types(model), written_constants(cls)
    bounds = {}
    for name in free:
        value = getattr(model, name)
        if type(value) is not int or _is_size(cls, name) or name in (*marks, *written):
            continue
        larger = raise_bounds(model, ((name, value + 1),))
        with suppress(CallError):  # the constant is outside its type
            if larger is not None and written_types(larger) != types:
                bounds[name] = value
    return bounds


def _is_size(cls: type[Model[Any]], name: str) -> bool:
    """True if a constant is the size of a sort."""
    return any(isinstance(mark, SizeOf) for mark in getattr(field_hints(cls)[name], "__metadata__", ()))


def larger_models(model: Model[Any], free: bool | Collection[str]) -> Iterator[Model[Any]]:
    """Yield a copy of the model for each set of larger constants that is tried first."""
    for larger in _first_round(bounds_among(model, _free(model, free))):
        if (raised := _valid_instance(model, larger)) is not None:
            yield raised


def _first_round(bounds: dict[str, int]) -> list[Larger]:
    """Return the constants to try first: each bound raised by one, and all raised together."""
    each: list[Larger] = [((name, value + 1),) for name, value in bounds.items()]
    return [*each, _all_raised(bounds, 1)] if len(each) > 1 else each


def _all_raised(bounds: dict[str, int], amount: int) -> Larger:
    return tuple((name, value + amount) for name, value in bounds.items())


def _valid_instance(model: Model[Any], larger: Larger) -> Model[Any] | None:
    """Return the model with larger constants, or None if it cannot be built or declared with them."""
    raised = raise_bounds(model, larger)
    if raised is not None:
        with suppress(SpecError, CallError):
            declare(raised)
            return raised
    return None


# -- the further checks ---------------------------------------------------------------------------


@define
class _LargerBoundsSearch:
    """Runs the checks with larger bounds after a pass."""

    model: Model[Any]
    first: Result
    options: CheckOptions
    bounds: dict[str, int]
    tried: list[WithLarger] = attrs.Factory(list)
    sizes: dict[Larger, int] = attrs.Factory(dict)
    """The number of states of each instance that finished."""
    left: int = 0
    until: float = inf

    def result(self) -> Result:
        """Return the first result with a violation, or else the original result with the attempts added."""
        self.left = max(MULTIPLE * self._counts.distinct, MIN_STATES)
        timeout = self.options.budget.timeout_s
        if timeout is not None:
            self.until = time.monotonic() + max(0.0, timeout - self.first.seconds)
        for stage in (self._search_first_round, self._search_further, self._walk) if self._properties else ():
            if (violation := stage()) is not None:
                return violation
        return evolve(self.first, larger_bounds=tuple(self.tried))

    @property
    def _counts(self) -> Counts:
        assert self.first.states is not None
        return self.first.states

    @property
    def _properties(self) -> list[PropertyResult]:
        return [prop for prop in self.first.properties if prop.kind != "sometimes" or not prop.holds]

    def _search_first_round(self) -> Result | None:
        """Raise each bound by one, then all of them. Measured sizes replace the guesses as they come in."""
        base = max(1, self._counts.distinct)
        growth = {name: _guess_growth(base, value) for name, value in self.bounds.items()}
        for larger in _first_round(self.bounds):
            if base * prod(growth[name] for name, _ in larger) > self.left:
                self.tried.append(
                    WithLarger(larger, "skipped", said="it is unlikely to finish within the budget")
                )
            elif (violation := self._check(larger)) is not None:
                return violation
            if len(larger) == 1 and larger in self.sizes:
                growth[larger[0][0]] = self.sizes[larger] / base
        return None

    def _search_further(self) -> Result | None:
        """Raise all bounds as far as is likely to finish. Going one by one would cost a compilation for each."""
        before, size_before = 0, max(1, self._counts.distinct)
        while (covered := self._covered) > before:
            size = self.sizes[_all_raised(self.bounds, covered)]
            growth = pow(size / size_before, 1 / (covered - before))
            amounts = [
                amount
                for amount in range(covered + 1, ROUNDS + 1)
                if size * growth ** (amount - covered) <= self.left
                and _valid_instance(self.model, _all_raised(self.bounds, amount)) is not None
            ]
            if not amounts:
                break
            *smaller, largest = (_all_raised(self.bounds, amount) for amount in amounts)
            violation = self._check(largest)
            if largest not in self.sizes:  # a violation or an error, which smaller bounds may show or avoid
                return next((result for result in map(self._check, smaller) if result is not None), violation)
            before, size_before = covered, size
        return None

    @property
    def _covered(self) -> int:
        """The largest amount by which all bounds were raised in a search that finished."""
        return max((n for n in range(1, ROUNDS + 1) if _all_raised(self.bounds, n) in self.sizes), default=0)

    def _check(self, larger: Larger) -> Result | None:
        """Search an instance with what is left of the budget. Return the result only if it has a violation."""
        model = _valid_instance(self.model, larger)
        if model is None or self.left <= 0 or self._must_stop():
            return None
        names = [prop.name for prop in self._properties]
        budget = evolve(
            self.options.budget, max_states=self.left, whole_levels=True, timeout_s=self._seconds()
        )
        try:
            with skipping_trial(self.first.engine == "native"):
                result = run_check(model, self._options(names, budget, larger))
        except (SpecError, CallError) as error:
            self.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        assert result.states is not None
        states = result.states.distinct
        if _is_refuted(result):
            return self._violated(result, WithLarger(larger, "violated", states))
        self.left -= max(states, COMPILATION_STATES) if states > TRIAL_STATES else states
        if not result.stopped:
            self.sizes[larger] = max(1, states)
        outcome: Outcome = "not finished" if result.stopped else "holds"
        self.tried.append(WithLarger(larger, outcome, states, result.stopped or "", _reached(result)))
        return None

    def _walk(self) -> Result | None:
        """Run random walks beyond the exhaustive searches. Return the result only if it has a violation."""
        names = [prop.name for prop in self._properties if prop.kind != "temporal"]
        if not names or self._covered == ROUNDS or self._must_stop():
            return None
        larger = self._widest(self._covered)
        if larger is None:
            return None
        budget = evolve(self.options.budget, max_states=None, timeout_s=self._seconds())
        try:
            result, attempt = walk_widely(
                self.model, larger, self._options(names, budget, larger), self._counts
            )
        except (SpecError, CallError) as error:
            self.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        if attempt.outcome == "violated":
            return self._violated(result, attempt)
        self.tried.append(evolve(attempt, reached=_reached(result)))
        return None

    def _widest(self, covered: int) -> Larger | None:
        """Return the bounds for the walks: each as far above `covered` as the margin and the model allow."""
        refused = {attempt.constants for attempt in self.tried if attempt.outcome == "refused"}
        larger: Larger = ()
        for name, value in self.bounds.items():
            amounts = () if ((name, value + 1),) in refused else range(covered + WALK_MARGIN, 0, -1)
            wider = ((*larger, (name, value + amount)) for amount in amounts)
            larger = next((one for one in wider if _valid_instance(self.model, one) is not None), larger)
        return larger if larger and larger not in self.sizes and larger not in refused else None

    def _options(self, names: list[str], budget: Budget, larger: Larger) -> CheckOptions:
        constants = ", ".join(f"{name}={value}" for name, value in larger)
        return evolve(
            self.options,
            properties=names,
            budget=budget,
            search="bfs",
            progress=label_progress(self.options.progress, f"passed; now trying {constants}"),
            cut_loops=False,  # only the warnings of the first check are reported
        )

    def _seconds(self) -> float | None:
        """Return the time left for the whole check, or None if there is no timeout."""
        return None if self.until == inf else max(0.001, self.until - time.monotonic())

    def _must_stop(self) -> bool:
        """True if the user interrupted the check, or its time is spent."""
        pressed = self.options.stopped is not None and self.options.stopped()
        return pressed or time.monotonic() >= self.until

    def _violated(self, result: Result, attempt: WithLarger) -> Result:
        """Turn a violation under larger constants into the result of the whole check.

        The warnings come from the first check, which covered every property.
        """
        notes = [
            note
            for note in result.notes
            if isinstance(note.code, NoteCode) and note.code is not NoteCode.SOMETIMES_SKIPPED
        ]
        return evolve(
            result,
            notes=(*notes, *self.first.warnings),
            warnings=self.first.warnings,
            larger_bounds=(*self.tried, attempt),
        )


def _guess_growth(states: int, bound: int) -> float:
    """Guess the factor by which raising a bound by one grows the state space, as if that were a power of the bound."""
    exponent = log(states) / log(max(2, bound + 1))
    return min(MAX_GROWTH, pow(1 + 1 / max(1, bound + 1), exponent))


def _is_refuted(result: Result) -> bool:
    return any(prop.kind != "sometimes" for prop in result.violated)


def _reached(result: Result) -> tuple[str, ...]:
    return tuple(prop.name for prop in result.properties if prop.kind == "sometimes" and prop.holds)
