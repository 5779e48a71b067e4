"""Compares two versions of a model: their steps, their properties, and clusters that mix them.

    the same program? ──► the new version ──► the old one ──► old properties on new steps ──► gains with more faults
                      ──► larger systems ──► recovery ──► steps that only one has ──► mixtures ──► did the change run?

Invariants: every verdict comes from a search of the version that it is reported for, a violation that was found is
always reported, and a change with a line that never ran is inconclusive.

A change with new behaviours is inconclusive if the spec has no property that could reject it, or if a
property fails in both versions. So is a change that weakens the check, by doing one of these things:

- It removes, edits or bypasses an `assert`, or a `raise` that nothing catches.
- It edits `remember`, or anything else that keeps the history of a cluster.
- It narrows the type of a parameter or of a request, or lowers a sort, a bound, a budget of faults or a
  `@tolerates`.
- It removes a fault, gives one a new condition, or takes `Durable` from a field while no node restarts. An
  action is a fault if it is marked as one, drives a clock, or has a word such as `crash` or `drop` in its
  name.
- It removes or rewords a property, or stops doing some work, such as an action that is never taken any more.

The old properties, with their helpers and fairness, and the old `remember` are then run on the new steps, and
a failure there is a regression. With processes or plain types, that is impossible for a temporal property, a
refinement, `@final` or `@boundary`.

A property that gains a conjunct only has to hold. The conjunct may also be an early `return False`, or a part
of an `all(...)` or of a temporal formula. It must be in the source of the property itself: one in a helper is
inconclusive.

`--property` turns off the comparison of recovery. A violation is named at once on standard error, and
`--timeout` and Ctrl-C keep its trace. The result does not depend on the number of cores.
"""

import time
from collections.abc import Iterator
from functools import partial

import attrs

from checker.checking.accepted import apply_acceptance
from checker.checking.engines import TRIAL_STATES
from checker.checking.plan.budgets import FIRST_STATES, PYTHON_COST
from checker.engine.reference.watchdog import Watchdog
from checker.engine.search.budget import Progress
from checker.engine.search.search import DEADLOCK
from checker.frontend.classes import unwrap, user_classes
from checker.frontend.probe import ending_probes_when
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.introspection import own_annotations
from checker.lang.model import constants_of, identify
from checker.lang.node_handlers import parts_of
from checker.result.diagnostics import LIMIT_CODES, NoteCode, WarningCode
from checker.result.difference import Confirmation, Difference, Obstacle, with_confirmation
from checker.result.result import Result
from checker.tools.diff.changed import list_edits
from checker.tools.diff.compared_constants import given_to_one, list_dropped_claims, other_constants
from checker.tools.diff.compared_properties import (
    DETAIL_S,
    compare_properties,
    list_rechecks,
    with_larger_bounds,
    with_old_definitions_at,
)
from checker.tools.diff.compared_steps import with_coverage, with_lost_work, with_steps
from checker.tools.diff.confirmation import confirm_gains
from checker.tools.diff.fairness import find_moved_step
from checker.tools.diff.larger_systems import LargerSystems, prove_quickly
from checker.tools.diff.mixed_versions import with_rolling_upgrade
from checker.tools.diff.newly_needed import newly_needed
from checker.tools.diff.old_verdicts import LIVENESS, list_exposed
from checker.tools.diff.raised_limits import FaultLimits
from checker.tools.diff.recovery import find_lost_recovery
from checker.tools.diff.searching import CannotLower, Searching
from checker.tools.diff.searching import ComparisonRequest as ComparisonRequest
from checker.tools.diff.version_pair import VersionPair, count_states
from checker.tools.diff.versions import Version
from checker.tools.diff.weakenings import (
    find_narrowed_parameters,
    list_narrowed,
    list_weakened,
    with_old_history,
)

RECHECK_GAPS = (NoteCode.BOUNDED_NETWORK, NoteCode.NETWORK_ASSUMPTION, NoteCode.BEYOND_CLAIMS)
"""The codes that say what the recheck of the new version could not cover."""


def compare_versions(old: Version, new: Version, request: ComparisonRequest) -> Difference:
    """Compare two versions of a model.

    Raises SpecError for an error in either version, and CallError for an invalid request.
    """
    searching = Searching(request)
    if request.progress is not None:
        request.progress(Progress(0, 0, 0, 0, 0, 0, about="reading both versions", compiling=True))
    regressions: list[Difference] = []  # kept across restarts, which may have no time left to find them again

    @restart_if_outgrown
    def compare() -> Difference:
        while True:
            try:
                # Declaring a version runs its code. A regression must outlast the time limit.
                watchdog = Watchdog() if regressions else Watchdog(searching.left(), request.stopped)
                comparison = watchdog.run(lambda: VersionPair(old, new, searching, regressions))
                difference = _compare_pair(comparison)
            except CannotLower:
                continue
            if regressions and difference.exit_code != 1:
                return regressions[-1]
            if comparison.knew_all_classes():
                return difference

    with ending_probes_when(searching.is_over):
        return compare()


def _compare_pair(pair: VersionPair) -> Difference:
    """Run the phases of the comparison, the most important first, and return the result."""
    same = pair.matcher.has_same_steps() and all(matcher.has_same_steps() for matcher in pair.larger)
    # Decide this before any search, which may fill caches in the spec's globals.
    pair.has_same_source = same and pair.matcher.has_same_source
    methods = list_edits(*pair.matcher.code) or pair.methods
    new = _search_new(pair)
    properties, old = compare_properties(pair, new)
    skipped = {WarningCode.GOAL_NOT_CHECKED} if pair.is_unchanged() else set()  # it has the same goals
    weakened = {} if same else list_weakened(pair, properties)
    parameters = {} if same else find_narrowed_parameters(pair)
    diff = Difference(
        old=_title(pair.old, pair.new),
        new=_title(pair.new, pair.old),
        constants=new.constants,
        other_constants=other_constants(pair.old_model, pair.new_model),
        methods=methods,
        same_steps=same,
        only_new=None,
        only_old=None,
        behaviours=None,
        properties=properties,
        narrowed=() if same else (*parameters, *list_narrowed(pair, new)),
        weakened=(
            *weakened,
            *list_dropped_claims(pair.old_model, pair.new_model),
            *pair.list_changed_goals(),
        ),
        warnings=tuple(
            each for each in new.warnings if each.code in LIMIT_CODES and each.code not in skipped
        ),
        accepted=new.accepted,
        is_unchanged=pair.is_unchanged(),
        rolling=pair.request.rolling,
        given_to_one=given_to_one(pair.request.constants, pair.old.cls, pair.new.cls),
        not_lowered=pair.searching.obstacle,
        old_stopped=None if pair.is_unchanged() and not old.violated else old.stopped,
        renames=pair.old.renames,
        stronger=tuple(sorted(pair.matcher.stronger)),
        rewritten=tuple(prop.name for prop in properties if pair.is_rewritten(prop.name)),
        arguments=(pair.old.given, pair.new.given, *pair.request.constants),
        new_is_revision=pair.new.modules is not None and pair.new.modules.snapshot is not None,
        old_constants=tuple(constants_of(pair.original.model).items()),
    )
    diff, new = _with_old_definitions(pair, diff, new)
    limits = FaultLimits(*pair.faults, {warning.code for warning in new.warnings})
    systems = LargerSystems(limits, _list_holding(diff, new), new, pair.searching)
    if not (diff.lost or pair.has_same_source):
        diff = _with_larger_systems(pair, diff, systems, new)
    if diff.lost:
        pair.regressions.append(diff)
    if pair.searching.is_over() and not pair.is_unchanged():
        diff = attrs.evolve(diff, cut_short=True)
    diff = _with_confirmed_gains(pair, diff, limits, new)
    diff = _with_details(pair, diff)
    diff = _with_optional_phases(pair, diff)
    if diff.exit_code == 0 and not same:
        diff = with_lost_work(pair, diff, old, new)
    if diff.exit_code != 1 and not same:
        with pair.searching.phase("running the changed lines"):
            diff = with_coverage(pair, diff, systems, limits)
    weakened_places = [(name, at) for name, at in (weakened | parameters).items() if at]
    return attrs.evolve(
        diff,
        places=(*_list_places(pair), *diff.places, *weakened_places),
        cut_short=diff.cut_short or pair.searching.is_starved,
        not_native=pair.searching.not_native,
        seconds=time.monotonic() - pair.searching.began,
    )


def _with_old_definitions(pair: VersionPair, diff: Difference, new: Result) -> tuple[Difference, Result]:
    """Check the new steps against the old history, and against the old properties with larger bounds.

    Also return the result of the new version, which is rechecked if a property fails in both versions.
    """
    with pair.searching.phase("old history"):
        diff = with_old_history(pair, diff)
    if diff.still_failing and not diff.lost and not pair.is_unchanged():
        with pair.searching.phase("rechecking the other properties"):
            diff, new = with_larger_bounds(pair, diff, new)
    gaps = (note for note in new.notes if note.code in RECHECK_GAPS or note.is_gap)
    diff = attrs.evolve(diff, warnings=tuple(dict.fromkeys((*diff.warnings, *gaps))))
    has_old_definitions = any(prop.old_on_new for prop in diff.properties)
    for larger in list_rechecks(pair, new) if has_old_definitions and not diff.lost else ():
        if not diff.lost and larger.outcome in ("holds", "not finished", "skipped", "sampled"):
            with pair.searching.phase("old definitions with larger bounds"):
                diff = with_old_definitions_at(pair, larger, diff, new)
    return attrs.evolve(diff, first=new, attempts=new.larger_bounds), new


def _with_details(pair: VersionPair, diff: Difference) -> Difference:
    """Add the steps that only one version takes, and the failures that the old version's own bounds hid."""
    if not diff.same_steps:
        compare_steps = partial(with_steps, pair)
        with pair.searching.phase("comparing steps"):
            # A wider guess cannot undo a regression, so then it need not restart the whole comparison.
            diff = restart_if_outgrown(compare_steps)(diff) if diff.lost else compare_steps(diff)
    if diff.still_failing and (pair.original.model != pair.old_model or pair.has_new_claims):
        with pair.searching.phase("old version with its own bounds"):
            diff = attrs.evolve(diff, exposed=list_exposed(pair, diff))
    return diff


def _with_optional_phases(pair: VersionPair, diff: Difference) -> Difference:
    """Run `--rolling` and `--assumptions`. The user has asked for them, so the time limit for details is lifted."""
    pair.searching.detail_until = None
    try:
        if pair.request.rolling:
            with pair.searching.phase("rolling upgrade"):
                diff = with_rolling_upgrade(pair, diff)
        if pair.request.assumptions and pair.old_model != pair.new_model:
            with pair.searching.phase("dropping assumptions"):
                diff = _with_new_assumptions(pair, diff)
    except SpecError:
        if not pair.searching.failures:  # otherwise it may follow from a violation
            raise
        diff = attrs.evolve(diff, needs_decided=not pair.request.assumptions)
    return diff


def _search_new(pair: VersionPair) -> Result:
    """Check the new version as `quorate check` does, announce the result, and set the budget of later searches."""
    searching = pair.searching
    searching.first_states = searching.python_states = searching.detail_until = None
    # No search can change the verdict on the same program, so by default it gets one that needs no compiler.
    request = pair.request
    states = FIRST_STATES if request.rolling or request.assumptions or request.max_states else TRIAL_STATES
    with searching.phase("new version"):
        new = searching.check(
            pair.new_model,
            properties=pair.select_properties(1),
            larger_bounds=False if pair.is_unchanged() else pair.free,
            max_states=states if pair.is_unchanged() else None,
            python_states=FIRST_STATES // PYTHON_COST if pair.is_unchanged() else None,
        )
    new = apply_acceptance(new, pair.new.cls)
    if pair.request.on_first_result is not None and not searching.has_announced:
        searching.has_announced = bool(new.violated)
        pair.request.on_first_result(new)
    searching.first_states = count_states(new)
    return new


def _with_larger_systems(
    pair: VersionPair, diff: Difference, systems: LargerSystems, new: Result
) -> Difference:
    """Look for a regression that needs more nodes or faults, or in the recovery from faults."""
    proved = prove_quickly(pair.declared[1], pair.searching)
    with pair.searching.phase("larger systems"):
        systems.run(proved)
    narrowed = tuple(dict.fromkeys((*diff.narrowed, *systems.narrowed)))
    diff = attrs.evolve(diff, attempts=(*diff.attempts, *systems.attempts), proved=proved, narrowed=narrowed)
    lost, constants = systems.lost, systems.constants
    if lost or any(each.both for each in systems.attempts):  # they say what became of that violation
        diff = attrs.evolve(
            diff, warnings=tuple(x for x in diff.warnings if x.code is not NoteCode.BEYOND_CLAIMS)
        )
    if not lost:
        for larger in systems.attempts:
            is_tried = larger.outcome in ("holds", "not finished", "sampled") and not larger.both
            if (
                is_tried
                and not diff.lost
                and dict(larger.constants).keys() <= constants_of(pair.new_model).keys()
            ):
                with pair.searching.phase("old definitions in larger systems"):
                    diff = with_old_definitions_at(pair, larger, diff, new)
    if (
        not (lost or diff.lost or diff.same_steps or pair.searching.is_over())
        and pair.request.properties is None
    ):
        with pair.searching.phase("recovery from faults"):
            stall, idle = find_lost_recovery(*pair.declared, pair.searching)
            diff = attrs.evolve(diff, stalls=() if stall else idle)
            if stall is not None:
                lost, constants = [stall[0]], stall[1].constants
    if not lost:
        return diff
    pair.searching.detail_until = time.monotonic() + DETAIL_S
    properties = {prop.name: prop for prop in (*diff.properties, *lost)}
    return attrs.evolve(diff, properties=tuple(properties.values()), constants=constants)


def _with_confirmed_gains(
    pair: VersionPair, diff: Difference, limits: FaultLimits, new: Result
) -> Difference:
    """Recheck the gained properties with more faults and time. A `sometimes` has its witness already."""
    names = [p.name for p in diff.gained if p.outcome == "gained" and p.new and p.new.kind != "sometimes"]
    if not names:
        return attrs.evolve(diff, narrowed=tuple(dict.fromkeys((*diff.narrowed, *limits.capped))))
    if diff.lost:
        return diff
    if diff.narrowed:
        outcomes = dict.fromkeys(names, Confirmation(obstacle=Obstacle.NARROWED))
    else:
        outcomes = confirm_gains(names, limits, new, pair.searching)
    liveness = [p.name for p in diff.gained if p.name in names and p.new and p.new.kind in LIVENESS]
    if liveness and (action := _find_moved_step(pair)):
        outcomes |= dict.fromkeys(liveness, Confirmation(obstacle=Obstacle.MOVED_STEP, detail=action))
    properties = (with_confirmation(prop, outcomes.get(prop.name)) for prop in diff.properties)
    is_lifted = any(outcome.obstacle is None for outcome in outcomes.values())
    lifted = (
        (WarningCode.CLOCK_HORIZON, WarningCode.NO_EXPIRY, WarningCode.FAULT_NOT_INJECTED)
        if is_lifted
        else ()
    )
    has_nodes = bool(parts_of(type(pair.new_model)))  # nothing adds a fault that their model does not declare
    warnings = tuple(text for text in diff.warnings if has_nodes or text.code not in lifted)
    return attrs.evolve(diff, properties=tuple(properties), warnings=warnings)


def _find_moved_step(pair: VersionPair) -> str | None:
    changed = pair.list_changed_actions()
    return find_moved_step(
        pair.searching.declare(pair.old_model),
        pair.searching.declare(pair.new_model),
        changed,
        pair.searching.is_over,
    )


def _with_new_assumptions(pair: VersionPair, diff: Difference) -> Difference:
    """Find the assumptions that only the new version needs, and record them in the result."""
    both = [prop.name for prop in diff.properties if prop.old is not None and prop.new is not None]
    names = [name for name in both if name != DEADLOCK]
    needs, decided = newly_needed(
        pair.old_model,
        pair.new_model,
        names,
        pair.searching.progress(),
        pair.searching.is_over,
        pair.request.workers,
    )
    return attrs.evolve(diff, needs=needs, needs_decided=decided)


def _list_places(pair: VersionPair) -> Iterator[tuple[str, Location]]:
    """Yield where each member of the model is defined. Later ones take precedence."""
    for cls in (owner for version in (pair.old, pair.new) for owner in user_classes(version.cls)[::-1]):
        for name in (*vars(cls), *own_annotations(cls)):
            function = unwrap(vars(cls).get(name))
            at = source.at_function(function) if function else source.at_field(cls, name)
            if at and not name.startswith("__"):
                yield name, at
    if at := source.at_class(pair.new.cls):
        yield "", at


def _list_holding(diff: Difference, new: Result) -> list[str]:
    """Return the properties and goals that hold in the new version."""
    return [prop.name for prop in (*(each.new for each in diff.properties), *new.goals) if prop]


def _title(version: Version, other: Version) -> str:
    """Return the name under which a version is reported: its model id.

    If both versions have the same id, return the name as the user typed it.
    """
    own_id, other_id = identify(version.cls), identify(other.cls)
    return version.given if own_id == other_id else own_id
