"""Decides whether the old version has the violations that were found in the new one."""

from collections.abc import Iterable, Mapping
from typing import Any

from checker.checking.selection import names_of
from checker.lang.goals import list_goals
from checker.lang.model import constants_of
from checker.result.diagnostics import NoteCode
from checker.result.difference import Difference, classify_outcome
from checker.result.result import Evidence, PropertyResult, Result
from checker.tools.diff.version_pair import VersionPair

MAX_STATES = 300_000
"""State limit for checking all properties of the old version.

The limit rises to twice the new version's state count if that is larger.
"""

LIVENESS = ("temporal", "refinement")
"""The kinds of property that depend on fairness."""


def check_old_for_violations(
    pair: VersionPair, results: Mapping[str, PropertyResult], new: Result
) -> dict[str, PropertyResult]:
    """Check whether the old version also has the violations in `results`, which have the constants of `new`.

    Walks and the unbounded network go deeper than a bounded search can follow. If a limited search does not decide,
    the old version gets the same check as the new one did, with its own walks.
    """
    if (name := next(filter(results.__contains__, list_goals(pair.new.cls)), None)) is not None:
        return simulate_old(pair, [results[name]])
    raised = pair.find_raised(new)
    if not is_from_deep_search(new):
        return check_old_to_same_depth(pair, results, raised)
    old = check_old_unbounded(pair, results, raised) if new.larger_bounds[-1].unbounded else {}
    unsettled = {name: prop for name, prop in results.items() if name not in old}
    old |= check_old_to_same_depth(pair, unsettled, raised, MAX_STATES)
    failing = {name for name, prop in results.items() if prop.verdict.evidence is Evidence.VIOLATED}
    for name, prop in old.items():
        if name in failing and classify_outcome(prop, results[name]) == "violated":
            result = pair.searching.check_each(
                pair.old_model, [name], larger_bounds=pair.free, keep_going=False
            )
            old[name] = result[name]
    return old


def simulate_old(pair: VersionPair, violated: Iterable[PropertyResult]) -> dict[str, PropertyResult]:
    """Give the old version the whole budget of the simulator for each violated property or goal that it has."""
    goals, fixed = list_goals(pair.old.cls), constants_of(pair.new_model).keys() - pair.free
    return {
        prop.name: pair.searching.simulate(pair.old_model, prop, goals.get(prop.name), fixed)
        for prop in violated
        if prop.name in (*goals, *names_of(pair.declared[0]))
    }


def check_old_unbounded(
    pair: VersionPair, new: Mapping[str, PropertyResult], constants: dict[str, Any]
) -> dict[str, PropertyResult]:
    """Return the old version's verdicts on the properties violated in `new`, if an unbounded network decides them."""
    names = [
        n for n, prop in new.items() if prop.trace and not prop.holds and n in names_of(pair.declared[0])
    ]
    old = pair.searching.check_unbounded(pair.old_with(constants), names) if names else None
    properties = () if old is None else old.properties
    return {prop.name: prop for prop in properties if prop.name in names and (prop.holds or prop.trace)}


def check_old_to_same_depth(
    pair: VersionPair,
    new: Mapping[str, PropertyResult],
    constants: dict[str, Any],
    max_states: int | None = None,
) -> dict[str, PropertyResult]:
    """Check whether the old version also has the violations that were found in the new one.

    The search uses the same bounds and goes to the same depth. It is needed if a violation appeared only
    with larger bounds, or if the first search of the old version did not finish.
    """
    failing = {
        result.name: len(result.trace.steps)
        for result in new.values()
        if result.verdict.evidence is Evidence.VIOLATED and result.trace is not None
    }
    known = [name for name in failing if name in names_of(pair.declared[0])]
    if not known:
        return {}
    model = pair.old_with(constants)
    # A loop may close at any depth, so temporal properties and refinements get a whole search.
    bounded = [name for name in known if new[name].kind not in LIVENESS]
    results: dict[str, PropertyResult] = {}
    if whole := [name for name in known if name not in bounded]:
        result = pair.searching.check_each(model, whole, max_states=max_states)
        results = {prop.name: prop for prop in result.properties}
    if bounded:
        depth = max(failing[name] for name in bounded) + 1  # a deadlock needs the next level
        result = pair.searching.check_each(model, bounded, max_depth=depth, max_states=max_states)
        results |= {prop.name: prop for prop in result.properties}
    return results


def list_exposed(pair: VersionPair, diff: Difference) -> tuple[str, ...]:
    """Return the properties that the old version was seen to violate only with the new version's bounds."""
    names = [failure.name for failure in diff.still_failing]
    own = pair.searching.check_each(pair.original.model, names, max_states=MAX_STATES)
    violated = {prop.name for prop in own.violated}
    return tuple(name for name in names if name not in violated)


def is_simulated(result: Result) -> bool:
    """True if the simulator of clusters found the result's violation."""
    last = result.larger_bounds[-1] if result.violated and result.larger_bounds else None
    return bool(last and last.outcome == "violated" and last.sample and last.sample.nodes)


def is_from_deep_search(result: Result) -> bool:
    """True if a random walk with larger bounds, or a search on an unbounded network, found the result's violation."""
    return any(note.code in (NoteCode.SHORTENED_WALK, NoteCode.SHORTENED_TRACE) for note in result.notes)
