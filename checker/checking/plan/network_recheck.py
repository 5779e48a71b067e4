"""Checks the safety of a cluster on an unbounded network, one instance at a time.

Effort counts stored states and computed rows. An instance that does not finish may still show a violation.

Any number of crashes is tried first. A cluster that has two nodes and computes majorities is also searched
with three. A trace that needs a fault which the spec does not declare, such as a duplicate without
`duplicating=True`, is only a note. Properties of the form `all(... for n in w.nodes)` are the cheapest,
because each node is checked on its own. `remember` is fastest if it only changes sets with `|` and `-`.
"""

import sys
from collections.abc import Hashable, Mapping, Sequence
from contextlib import suppress

from attrs import Factory, define, evolve, frozen

from checker.checking.plan.budgets import MAX_EFFORT, MIN_EFFORT
from checker.checking.plan.larger_instances import valid_instance
from checker.checking.plan.recheck import (
    Allowance,
    Check,
    explain_error,
    format_constants,
    list_reached,
)
from checker.checking.plan.wide_walks import Subject
from checker.checking.unbounded import check_unbounded
from checker.checking.verdicts import DEADLOCK_DOC
from checker.engine.network.conditions import Unsupported
from checker.engine.search.options import CheckOptions
from checker.engine.search.search import DEADLOCK
from checker.frontend.code_tracer import CodeTracer
from checker.frontend.declared import STEPS, Declaration
from checker.frontend.handler_code import list_statements, trace
from checker.lang.errors import CallError, SpecError
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.larger import AttemptStatus, Larger, WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict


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
    is_deadlock_free: bool = False
    """True if the last search has shown that."""

    def check(self, subject: Subject, options: CheckOptions, effort: int) -> Result:
        """Check the named properties. No trace has more crashes than the model allows.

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
            self.is_deadlock_free = outcome.is_deadlock_free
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


def _add_deadlock_freedom(result: Result) -> Result:
    verdict = Verdict(Evidence.WITHIN_BOUNDS if result.bounds_reached else Evidence.EXHAUSTIVE)
    reason = "a node always has a timer that may fire, accepts a request, or can restart"
    prop = PropertyResult(DEADLOCK, "deadlock", DEADLOCK_DOC, verdict, reason)
    return evolve(result, properties=(*result.properties, prop))


def _count_crashes(result: Result) -> int:
    """Return the most crashes in any counterexample or witness."""
    return max((prop.trace.steps[-1].state.crashes for prop in result.properties if prop.trace), default=0)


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


@frozen
class Networks:
    """The instances to search, and the effort for each group. A failure of the spec counts only in a `claimed` one.

    The first claimed instance is the model's own. The one with `three` nodes comes next, if the others have fewer.
    """

    claimed: tuple[Larger, ...]
    effort: int
    three: tuple[Larger, ...] = ()
    raised: tuple[Larger, ...] = ()
    raised_effort: int = 0
    is_deciding: bool = False
    """True if one search may use all of the effort."""


@define
class NetworkOutcome:
    """What the searches have covered. `own` is the result for the model's own instance, if that finished.

    `ran` has the statements of node classes that CPython has run for the tables.
    """

    ran: set[Hashable] = Factory(set)
    tried: list[WithLarger] = Factory(list)
    notes: list[Diagnostic] = Factory(list)
    violation: Result | None = None
    own: Result | None = None


def search_networks(check: Check, kinds: Mapping[str, str], networks: Networks) -> NetworkOutcome:
    """Search for the properties that `kinds` lists. Raises SpecError if the spec fails on a real trace."""
    tracer = trace(list_statements(type(check.model)))
    statements = set(tracer.unrun)
    return evolve(_NetworkRecheck(check, kinds, networks, tracer).run(), ran=statements - tracer.unrun)


class _NetworkRecheck:
    def __init__(
        self, check: Check, kinds: Mapping[str, str], networks: Networks, tracer: CodeTracer
    ) -> None:
        self._tracer = tracer
        self._context, self._kinds, self._networks, self._outcome = check, kinds, networks, NetworkOutcome()
        self._efforts = Allowance(networks.effort)
        self._searches = _UnboundedSearches(self._efforts)
        self._names = [name for name, kind in kinds.items() if kind not in ("temporal", "deadlock")]
        self._reasons: set[Diagnostic] = set()
        if obstacle := self._find_obstacle():
            self._refuse((), obstacle)

    def run(self) -> NetworkOutcome:
        networks, outcome = self._networks, self._outcome
        own, *declared = networks.claimed
        self._check(own, networks.effort)
        own_effort = networks.effort - self._efforts.left
        for larger, share in self._efforts.divide([*declared, *networks.three]):
            self._check(larger, share)
        last, raised = networks.claimed[-1], list(networks.raised)
        is_finished = any(each.constants == last and each.outcome == "holds" for each in outcome.tried)
        if last and is_finished and not any(name in dict(last) for larger in raised for name, _ in larger):
            raised += [(*last, *larger) for larger in raised]
        self._efforts.left = networks.raised_effort
        self._check_raised([larger for larger in raised if larger not in networks.claimed], own_effort)
        return outcome

    def _check_raised(self, instances: Sequence[Larger], own_effort: int) -> None:
        """None can do with much less effort than the model's own. If that is large, the first failure ends the series."""
        for index, larger in enumerate(instances):
            left = self._efforts.left
            if left < own_effort // 2:
                return
            effort = min(left, max(left // (len(instances) - index), own_effort * 5 // 4))
            self._check(larger, effort)
            self._efforts.left = max(self._efforts.left, left - effort)  # an overrun starves no other
            if own_effort >= MIN_EFFORT and any(
                x.outcome == "not finished" for x in self._outcome.tried[-1:]
            ):
                return

    def _find_obstacle(self) -> str | None:
        if sys.platform == "emscripten":
            return "a browser has no C compiler"
        if self._context.options.engine == "python":
            return "--engine python excludes that search"
        return "--max-depth excludes that search" if self._context.options.budget.max_depth else None

    def _check(self, larger: Larger, effort: int) -> None:
        check, outcome = self._context, self._outcome
        if not self._names or effort <= 0 or outcome.violation is not None or check.must_stop():
            return
        model = valid_instance(check.model, larger)
        if model is None:
            return
        try:
            options = check.options_for(self._names, larger)
            with self._tracer.monitoring():
                result = self._searches.check(
                    model, options, effort if self._networks.is_deciding else min(effort, MAX_EFFORT)
                )
        except Unsupported as reason:
            self._refuse(larger, str(reason))
        except CallError as error:
            self._refuse(larger, error.problem.what)
            outcome.tried.append(WithLarger(larger, "skipped", said=error.problem.what, unbounded=True))
        except SpecError as error:
            if larger in self._networks.claimed:
                error.add(explain_error(larger, "--unbounded-network"))
                raise
            outcome.tried.append(WithLarger(larger, "refused", said=error.problem.what, unbounded=True))
        else:
            if result.refuted:
                outcome.violation = result
            else:
                self._record(larger, result)

    def _refuse(self, larger: Larger, reason: str) -> None:
        self._add_note(larger, Diagnostic(NoteCode.BOUNDED_NETWORK, f"the network stays bounded: {reason}."))
        if not larger:
            self._names = []

    def _add_note(self, larger: Larger, note: Diagnostic) -> None:
        if self._names and note not in self._reasons:
            self._reasons.add(note)
            prefix = f"with {format_constants(larger)}, " if larger else ""
            self._outcome.notes.append(Diagnostic(note.code, prefix + note))

    def _record(self, larger: Larger, result: Result) -> None:
        if (
            DEADLOCK in self._kinds
            and self._searches.is_deadlock_free
            and result.properties
            and not result.stopped
        ):
            result = _add_deadlock_freedom(result)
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
        bounded = tuple(name for name in self._kinds if name not in decided)
        outcome: AttemptStatus = "not finished" if result.stopped else "holds"
        attempt = WithLarger(
            larger, outcome, result.states.distinct, result.stopped or "", list_reached(result)
        )
        cluster = None if result.stopped else evolve(result.cluster, bounded=bounded)
        self._outcome.tried.append(evolve(attempt, unbounded=True, cluster=cluster))
        self._context.announce(self._outcome.tried[-1])
        if cluster is not None and not larger:
            self._outcome.own = evolve(result, cluster=cluster)
