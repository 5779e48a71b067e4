"""Decides each property in both versions, and its old definition on the new steps."""

import time
from collections.abc import Iterator

import attrs

from checker.checking.plan.larger_instances import IN_FLIGHT, declared_models
from checker.checking.selection import names_of
from checker.engine.search.search import DEADLOCK
from checker.lang.errors import CallError
from checker.lang.goals import list_goals
from checker.lang.model import constants_of
from checker.result.cluster import measure_cluster
from checker.result.diagnostics import StopReason, WarningCode
from checker.result.difference import (
    LOSSES,
    ComparedProperty,
    Difference,
    classify_outcome,
    with_old_definition,
)
from checker.result.larger import WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict
from checker.tools.diff.compared_constants import differing_constants
from checker.tools.diff.old_properties import check_old_properties
from checker.tools.diff.old_verdicts import (
    MAX_STATES,
    check_old_for_violations,
    check_old_to_same_depth,
    check_old_unbounded,
    is_from_deep_search,
    is_simulated,
    simulate_old,
)
from checker.tools.diff.same_property import Match, PropertyMatcher
from checker.tools.diff.searching import UNBOUNDED, Scope, list_default_properties
from checker.tools.diff.version_pair import VersionPair, count_states

VIOLATED_STATES = 200_000
"""The same once the new version has a violation, where it rises to twice the states that led to it."""

DETAIL_STATES = 50_000
"""State limit of a search that only adds detail to a regression, and the least for finding further violations."""

LARGE_STATES = 50_000
"""If a cluster's own instance has this many states, no search of a larger one gets as deep as a simulated run."""

VIOLATED_PYTHON_STATES = 2_000
"""The least limit after a violation for a version that cannot be compiled. It rises like VIOLATED_STATES."""

DETAIL_S = 20.0
"""The time for all detail once a regression is certain, or twice that of the first search.

This is a last resort for states that are very slow to expand. The exit code does not depend on it.
"""

UNREDUCED_FACTOR = 10
"""Factor on the state limit when an old property is checked on the new steps.

That search may have to run without symmetry reduction, and so visit more states.
"""


def compare_properties(pair: VersionPair, new: Result) -> tuple[tuple[ComparedProperty, ...], Result]:
    """Decide each property in both versions, given the new version's first search. Also return the old one's."""
    searching, results = pair.searching, {prop.name: prop for prop in new.properties}
    old_budget = budget = max(MAX_STATES, 2 * count_states(new))
    is_larger = bool(pair.find_raised(new))
    if new.violated:
        searched = 0 if new.states is None else new.states.distinct
        searching.python_states = max(VIOLATED_PYTHON_STATES, 2 * searched)
        old_budget = max(VIOLATED_STATES, 2 * searched)
    with searching.phase("old version"):
        old = new
        if new.violated or not (pair.old_model == pair.new_model or pair.is_unchanged()):
            old = searching.check_each(
                pair.old_model,
                pair.select_properties(0),
                max_states=old_budget,
                witnesses=False,
            )
        before = {prop.name: prop for prop in old.properties}
        old_failures = {prop.name: prop for prop in old.violated if prop.trace}
        is_out_of_reach = is_larger and is_simulated(new) and count_states(old) >= LARGE_STATES
        is_out_of_reach &= searching.request.max_states is None
        if is_out_of_reach:
            before |= simulate_old(pair, [prop for prop in new.violated if prop.name not in old_failures])
        elif is_larger or is_from_deep_search(new):
            before |= check_old_for_violations(pair, results, new)
        before |= old_failures
    is_lost = any(classify_outcome(before.get(prop.name), prop) in LOSSES for prop in new.violated)
    if is_lost:
        searching.detail_until = time.monotonic() + max(DETAIL_S, 2 * new.seconds)
    else:
        searching.python_states = None  # the exit code is still open
    if new.violated and old.states is not None and not (is_lost and is_out_of_reach):
        with searching.phase("further violations"):
            further = _check_remaining(pair, new, max(DETAIL_STATES, old.states.distinct))
        results |= further
        unsettled = {
            name: prop
            for name, prop in further.items()
            if is_larger or classify_outcome(before.get(name), prop) == "violated"
        }
        with searching.phase("old version"):
            before |= check_old_for_violations(pair, unsettled, new)
        before |= old_failures
    failure = pair.matcher.failure_invariant
    if (
        failure in before
        and failure not in names_of(pair.declared[1])
        and pair.matches[failure] is Match.SAME
    ):
        verdict = Verdict(Evidence.EXHAUSTIVE)
        results[failure] = PropertyResult(failure, "always", "", verdict, "no exception escapes a process")
    untested = {name for name in results if _is_vacuous(new, name) and not _is_vacuous(old, name)}
    compared = [
        _compare(name, before.get(name), results.get(name), untested=name in untested)
        for name in dict.fromkeys((*results, *before))
    ]
    if (
        pair.is_unchanged()
        and new.stop_reason is StopReason.STATE_LIMIT
        and not (new.violated or searching.request.max_states)
    ):
        compared = [
            attrs.evolve(prop, outcome="kept") for prop in compared
        ]  # the same program needs no search
    with searching.phase("old definitions"):
        return tuple(_with_old_definitions(pair, compared, budget)), old


def _check_remaining(pair: VersionPair, first: Result, states: int) -> dict[str, PropertyResult]:
    """Check the properties that were left undecided when the first violation ended the search."""
    decided = {prop.name for prop in first.properties if prop.verdict.evidence is not Evidence.UNKNOWN}
    undecided = [
        prop
        for prop in pair.select_properties(1) or list_default_properties(pair.declared[1])
        if prop not in decided and prop not in list_goals(pair.new.cls)
    ]
    if not undecided:
        return {}
    model = attrs.evolve(pair.new_model, **pair.find_raised(first))  # type: ignore[misc]
    result = pair.searching.check_each(model, undecided, max_states=states, witnesses=False)
    return {prop.name: prop for prop in result.properties if prop.name not in decided}


def _with_old_definitions(
    pair: VersionPair, compared: list[ComparedProperty], budget: int
) -> Iterator[ComparedProperty]:
    """Check the old definitions of possibly changed properties against the new version's steps."""
    names = [
        prop.name
        for prop in compared
        if prop.outcome in ("kept", "gained", "vacuous", "removed")
        and pair.matches[prop.name] is not Match.SAME
    ]
    if pair.matcher.failure_invariant in names:  # an assertion cannot run outside its own process
        names.remove(pair.matcher.failure_invariant)
        compared = [
            attrs.evolve(prop, outcome="restated")
            if prop.name == pair.matcher.failure_invariant and prop.new
            else prop
            for prop in compared
        ]
    verdicts = (
        check_old_properties(names, pair.original, pair.matcher, pair.searching, budget) if names else {}
    )
    for comparison in compared:
        if comparison.name not in verdicts:
            yield comparison
            continue
        is_weaker = pair.matches[comparison.name] is Match.REWORDED and not all(
            matcher.implies_old(comparison.name) for matcher in (pair.matcher, *pair.larger)
        )
        yield with_old_definition(comparison, verdicts[comparison.name], restated=is_weaker)


def with_old_definitions_at(
    pair: VersionPair, larger: WithLarger, diff: Difference, new: Result
) -> Difference:
    """Repeat the check of the old property definitions with larger bounds.

    The bounds are those at which the new definitions were checked, by a search or by random walks. Only
    definitions that hold so far are rechecked.
    """
    names = [
        prop.name
        for prop in diff.properties
        if prop.old_on_new is not None and prop.old_on_new.holds and prop.old_on_new.kind != "sometimes"
    ]
    if not names:
        return diff
    given, own = constants_of(pair.new_model), constants_of(pair.original.model)
    constants = given | dict(larger.constants)
    # A property may read a bound, so the old version's own value grows by the same amount.
    shifted = {
        name: own[name] + value - given[name] if type(value) is int else value
        for name, value in larger.constants
        if type(own.get(name)) is type(value)
    }
    try:
        original = pair.searching.declare(attrs.evolve(pair.original.model, **shifted))  # type: ignore[misc]
        old = pair.searching.declare(pair.old_with(constants))
    except CallError, ValueError:
        return diff  # the old version refuses these bounds, so it claims nothing there
    matcher = PropertyMatcher(old, pair.searching.declare(attrs.evolve(pair.new_model, **constants)))  # type: ignore[misc]
    finished, states = larger.outcome == "holds" and not larger.unbounded, larger.states or MAX_STATES
    budget = max(MAX_STATES, UNREDUCED_FACTOR * states) if finished else states
    scope: Scope = budget
    if larger.unbounded:
        scope = UNBOUNDED
    elif larger.sample:
        scope = new
    verdicts = check_old_properties(names, original, matcher, pair.searching, scope)
    failing = {
        name: result for name, result in verdicts.items() if result.verdict.evidence is Evidence.VIOLATED
    }
    is_deep = larger.unbounded or larger.sample is not None
    before = {}
    if larger.unbounded:
        before = check_old_unbounded(pair, failing, constants)
        worlds = [step.state for prop in failing.values() if prop.trace for step in prop.trace.steps]
        constants[IN_FLIGHT] = max([constants[IN_FLIGHT], *(world.in_flight.total() for world in worlds)])
    unsettled = {name: prop for name, prop in failing.items() if name not in before}
    before |= check_old_to_same_depth(pair, unsettled, constants, MAX_STATES if is_deep else None)
    if is_deep:  # too deep to search for, so the old version keeps the verdict of its own check
        before = {name: prop for name, prop in before.items() if prop.holds or prop.trace}
    properties = tuple(
        with_old_definition(
            attrs.evolve(prop, old=before.get(prop.name, prop.old)), verdicts[prop.name], restated=False
        )
        if prop.name in failing or (finished and prop.name in verdicts and not verdicts[prop.name].holds)
        else prop
        for prop in diff.properties
    )
    return attrs.evolve(
        diff, properties=properties, constants=tuple(constants.items()) if failing else diff.constants
    )


def list_rechecks(pair: VersionPair, new: Result) -> Iterator[WithLarger]:
    """Yield the instances of the new version's recheck. A simulated one has raised bounds, and a declared size."""
    sizes = [measure_cluster(each) for each in (pair.declared[1], *(matcher.new for matcher in pair.larger))]
    for larger in sorted(new.larger_bounds, key=lambda larger: larger.sample is not None):
        if larger.sample is None or larger.sample.nodes is None:
            yield larger
        elif any(size and size.nodes == larger.sample.nodes for size in sizes):
            model = attrs.evolve(pair.new_model, **dict(larger.constants))  # type: ignore[misc]
            raised = differing_constants(pair.new_model, [model, *pair.list_widest(model)][-1])
            yield attrs.evolve(larger, constants=tuple(raised.items()))


def with_larger_bounds(pair: VersionPair, diff: Difference, first: Result) -> tuple[Difference, Result]:
    """Recheck the passing properties with larger bounds.

    The first search could not do so, because it stopped at a property that both versions violate.
    """
    known = names_of(pair.declared[1])
    names = [prop.name for prop in diff.properties if prop.new and prop.name in known]
    if any(prop.name == pair.matcher.failure_invariant for prop in diff.still_failing):
        names = [name for name in names if name != DEADLOCK]  # it would bring that invariant along
    can_grow = [*declared_models(pair.new_model, pair.free), *pair.list_widest(pair.new_model)]
    if not names or not (diff.gained or can_grow):
        return diff, first
    new = pair.searching.check_each(pair.new_model, names, larger_bounds=pair.free, keep_going=False)
    failing = {prop.name: prop for prop in new.violated}
    before = check_old_for_violations(pair, failing, new)
    properties = tuple(
        _compare(prop.name, before.get(prop.name), failing[prop.name]) if prop.name in failing else prop
        for prop in diff.properties
    )
    if failing:
        diff = attrs.evolve(diff, properties=properties, constants=new.constants)
    elif new.stopped:  # so no recheck has followed
        diff = attrs.evolve(diff, cut_short=True)
    return diff, new


def _compare(
    name: str, old: PropertyResult | None, new: PropertyResult | None, *, untested: bool = False
) -> ComparedProperty:
    return ComparedProperty(name, classify_outcome(old, new, untested), old, new)


def _is_vacuous(result: Result, name: str) -> bool:
    """True if the result warns that a property holds vacuously."""
    return any(
        warning.code is WarningCode.VACUOUS_PROPERTY and warning.name == name for warning in result.warnings
    )
