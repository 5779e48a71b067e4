"""Rechecks the safety of a passing cluster on an unbounded network, one instance at a time.

Effort counts stored states and computed rows. An instance that does not finish may still show a violation.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress

from attrs import define, evolve

from checker.checking.larger_instances import valid_instance
from checker.checking.recheck import (
    Allowance,
    Recheck,
    explain_error,
    format_constants,
    list_reached,
)
from checker.checking.unbounded import check_unbounded
from checker.checking.wide_walks import Subject
from checker.engine.network.conditions import Unsupported
from checker.engine.search.options import CheckOptions
from checker.frontend.declared import STEPS, Declaration
from checker.lang.errors import CallError, SpecError
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.larger import Larger, Outcome, WithLarger
from checker.result.result import Result

MAX_EFFORT = 150_000
"""The effort that one search may have."""

CLAIMED_EFFORT = 450_000
"""The budget for a cluster's own and declared instances."""

MIN_EFFORT, EFFORT_PER_STATE, RAISED_EFFORT = 10_000, 40, 60_000
"""That for raised bounds is in proportion to the first search. The last is its limit if the spec declares instances."""


def try_unbounded(subject: Subject, options: CheckOptions) -> Result | None:
    """Check one instance with the effort of a recheck. Return None if that is not possible, or the spec fails."""
    with suppress(Unsupported, CallError, SpecError):
        return _UnboundedSearches(Allowance(MAX_EFFORT)).check(subject, options, MAX_EFFORT)
    return None


@define
class _UnboundedSearches:
    """Searches that allow any number of crashes first, because states without a crash counter are fewer."""

    efforts: Allowance
    counts_crashes: bool = False
    """True once a search has shown that the number of crashes matters."""

    def check(self, subject: Subject, options: CheckOptions, effort: int) -> Result:
        """Check the named properties. No counterexample has more crashes than the model allows.

        Raises Unsupported, SpecError and CallError.
        """
        crashes = getattr(subject.model if isinstance(subject, Declaration) else subject, "crashes", 0)
        meter, result = options.start_meter(), None

        def search(names: Sequence[str] | None, *, any_crashes: bool = False) -> Result:
            own = evolve(
                options.with_budget(timeout_s=meter.seconds_left()), properties=names, compact_bits=None
            )
            outcome = check_unbounded(
                subject, evolve(own, unbounded_network=True, any_crashes=any_crashes), effort
            )
            self.efforts.left -= outcome.effort
            return _restore_names(outcome.result, names or ())

        if crashes and not self.counts_crashes:
            with suppress(SpecError, Unsupported):  # the search that counts shows whether this is real
                result = search(options.properties, any_crashes=True)
            self.counts_crashes = result is None or _count_crashes(result) > crashes
        if result is None or self.counts_crashes:
            return search(options.properties)
        undecided = _list_undecided(options.properties or (), result)
        if not undecided or result.stopped or result.refuted:
            return result
        return _combine(result, search(undecided))  # a property may read the crash counter


def _restore_names(result: Result, names: Sequence[str]) -> Result:
    """Only the steps of a refinement are searched. Unless they hold, their verdict is that of the whole refinement."""
    properties = (
        prop if prop.holds or prop.name in names else evolve(prop, name=prop.name.removesuffix(STEPS))
        for prop in result.properties
    )
    return evolve(result, properties=tuple(properties))


def _count_crashes(result: Result) -> int:
    """Return the most crashes in any counterexample."""
    return max((prop.trace.steps[-1].state.crashes for prop in result.violated if prop.trace), default=0)


def _list_undecided(names: Sequence[str], result: Result) -> list[str]:
    decided = {prop.name for prop in result.properties}
    return [name for name in names if decided.isdisjoint((name, name + STEPS))]


def _combine(uncounted: Result, counted: Result) -> Result:
    """Add the verdicts of a search that counted crashes to those of one that allowed any number."""
    if counted.refuted:
        return counted
    if counted.stopped:
        return uncounted
    if not counted.properties:
        return evolve(uncounted, notes=counted.notes)
    return evolve(counted, properties=(*uncounted.properties, *counted.properties))


class NetworkRecheck:
    """Adds attempts and notes to a recheck. The checks return a result only if it has a violation."""

    def __init__(self, recheck: Recheck, *, has_claims: bool) -> None:
        proportional = max(MIN_EFFORT, EFFORT_PER_STATE * recheck.counts.distinct)
        self._efforts = Allowance(CLAIMED_EFFORT if has_claims else min(CLAIMED_EFFORT, 2 * proportional))
        self._raised_effort = min(proportional, RAISED_EFFORT if has_claims else CLAIMED_EFFORT // 2)
        self._recheck, self._searches, self._own_effort = recheck, _UnboundedSearches(self._efforts), 0
        self._names = [prop.name for prop in recheck.properties if prop.kind not in ("temporal", "deadlock")]
        self._reasons: set[Diagnostic] = set()
        if obstacle := self._find_obstacle():
            self._refuse((), obstacle)

    def check_claimed(self, instances: Sequence[Larger]) -> Result | None:
        """Search the model's own instance, which comes first, and share the rest of the budget among the others.

        Raises SpecError if the spec fails on a real trace.
        """
        total = self._efforts.left
        violation = self._check(instances[0], total, is_claimed=True)
        self._own_effort = total - self._efforts.left
        return self._check_each(instances[1:], is_claimed=True) if violation is None else violation

    def check_raised(self, instances: Sequence[Larger]) -> Result | None:
        """Search the first instances with raised bounds. None can do with much less effort than the model's own."""
        self._efforts.left = self._raised_effort
        affordable = self._raised_effort // max(1, self._own_effort // 2)
        return self._check_each(instances[:affordable], is_claimed=False)

    def _check_each(self, instances: Sequence[Larger], *, is_claimed: bool) -> Result | None:
        for larger, effort in self._efforts.divide(instances):
            if (violation := self._check(larger, effort, is_claimed=is_claimed)) is not None:
                return violation
        return None

    @property
    def survives_any_crashes(self) -> bool:
        """True if a search has passed with any number of crashes, and none has shown that the number matters."""
        sizes = (attempt.cluster for attempt in self._recheck.tried if attempt.unbounded and attempt.cluster)
        return not self._searches.counts_crashes and any(size.crashes is None for size in sizes)

    def _find_obstacle(self) -> str | None:
        if sys.platform == "emscripten":
            return "a browser has no C compiler"
        if self._recheck.options.engine == "python":
            return "--engine python excludes that search"
        return "--max-depth excludes that search" if self._recheck.options.budget.max_depth else None

    def _check(self, larger: Larger, effort: int, *, is_claimed: bool) -> Result | None:
        recheck = self._recheck
        if not self._names or effort <= 0 or recheck.must_stop():
            return None
        model = valid_instance(recheck.model, larger)
        if model is None:
            return None
        try:
            result = self._searches.check(
                model, recheck.options_for(self._names, larger), min(effort, MAX_EFFORT)
            )
        except Unsupported as reason:
            self._refuse(larger, str(reason))
        except CallError as error:
            self._refuse(larger, error.problem.what)
            recheck.tried.append(WithLarger(larger, "skipped", said=error.problem.what, unbounded=True))
        except SpecError as error:
            if is_claimed:
                error.add(explain_error(larger, "--unbounded-network"))
                raise
            recheck.tried.append(WithLarger(larger, "refused", said=error.problem.what, unbounded=True))
        else:
            if result.refuted:
                return self._report_violation(result)
            self._record(larger, result)
        return None

    def _refuse(self, larger: Larger, reason: str) -> None:
        self._add_note(larger, Diagnostic(NoteCode.BOUNDED_NETWORK, f"the network stays bounded: {reason}."))
        if not larger:
            self._names = []

    def _add_note(self, larger: Larger, note: Diagnostic) -> None:
        if self._names and note not in self._reasons:
            self._reasons.add(note)
            prefix = f"with {format_constants(larger)}, " if larger else ""
            self._recheck.notes.append(Diagnostic(note.code, prefix + note))

    def _record(self, larger: Larger, result: Result) -> None:
        assert result.states is not None
        assert result.cluster is not None
        for note in result.notes:
            if note.code is NoteCode.NETWORK_ASSUMPTION or (
                note.code is NoteCode.BOUNDED_NETWORK and not result.stopped
            ):
                self._add_note(larger, note)
        if not larger and not result.stopped:  # what cannot be decided here cannot be in a larger instance
            undecided = _list_undecided(self._names, result)
            self._names = [name for name in self._names if name not in undecided]
        if not result.properties:
            return
        decided = {prop.name for prop in result.properties}
        bounded = tuple(prop.name for prop in self._recheck.properties if prop.name not in decided)
        outcome: Outcome = "not finished" if result.stopped else "holds"
        attempt = WithLarger(
            larger, outcome, result.states.distinct, result.stopped or "", list_reached(result)
        )
        cluster = None if result.stopped else evolve(result.cluster, bounded=bounded)
        self._recheck.tried.append(evolve(attempt, unbounded=True, cluster=cluster))

    def _report_violation(self, result: Result) -> Result:
        """Report the constants that the trace needs."""
        assert result.states is not None
        own = dict(self._recheck.first.constants)
        larger = tuple((name, value) for name, value in result.constants if value != own[name])
        attempt = WithLarger(larger, "violated", result.states.distinct, unbounded=True)
        return self._recheck.report_violation(result, attempt)
