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


def try_unbounded(subject: Subject, options: CheckOptions) -> Result | None:
    """Check one instance with the effort of a recheck. Return None if that is not possible, or the spec fails."""
    with suppress(Unsupported, CallError, SpecError):
        return _UnboundedSearches().check(subject, options, MAX_EFFORT)
    return None


@define
class _UnboundedSearches:
    """Searches that allow any number of crashes first, because states without a crash counter are fewer."""

    spent: int = 0
    counts_crashes: bool = False
    """True once a search has shown that the number of crashes matters."""

    def check(self, subject: Subject, options: CheckOptions, effort: int) -> Result:
        """Check the named properties. No counterexample has more crashes than the model allows.

        Raises Unsupported, SpecError and CallError.
        """
        crashes = getattr(subject.model if isinstance(subject, Declaration) else subject, "crashes", 0)
        meter, result = options.start_meter(), None

        def search(names: Sequence[str] | None, *, any_crashes: bool = False) -> Result:
            budget = evolve(options.budget, timeout_s=meter.seconds_left())
            own = evolve(options, properties=names, budget=budget, compact_bits=None)
            outcome = check_unbounded(
                subject, evolve(own, unbounded_network=True, any_crashes=any_crashes), effort
            )
            self.spent += outcome.effort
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
    """Adds attempts and notes to a recheck. Its first instance must be the model's own."""

    def __init__(self, recheck: Recheck) -> None:
        self._recheck, self._searches = recheck, _UnboundedSearches()
        self._names = [prop.name for prop in recheck.properties if prop.kind not in ("temporal", "deadlock")]
        self._reasons: set[Diagnostic] = set()
        if obstacle := self._find_obstacle():
            self._refuse((), obstacle)

    def check(self, larger: Larger, effort: int, allowance: Allowance, *, is_claimed: bool) -> Result | None:
        """Search an instance at the expense of an allowance. Return the result only if it has a violation.

        Raises SpecError if the spec fails on a real trace with constants that it claims.
        """
        before = self._searches.spent
        try:
            return self._check(larger, min(effort, MAX_EFFORT), is_claimed=is_claimed)
        finally:
            allowance.left -= self._searches.spent - before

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
            result = self._searches.check(model, recheck.options_for(self._names, larger), effort)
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
