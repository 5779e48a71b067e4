"""Adds to a comparison what the steps say: those that only one version takes, lost work, and lines that never ran."""

import re
from collections.abc import Mapping
from functools import partial
from typing import Any

import attrs

from checker.checking.accepted import is_accepted, list_project_codes
from checker.checking.plan.larger_instances import raise_bounds
from checker.frontend.display.changes import changes
from checker.lang.errors import CallError
from checker.lang.model import constants_of
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.difference import Difference, Obstacle, Unrun, with_confirmation
from checker.result.result import Result
from checker.tools.diff import lost_work, shared_steps
from checker.tools.diff.coverage import find_unrun, list_changed_parts
from checker.tools.diff.fault_model import format_limit, has_new_condition
from checker.tools.diff.footprint import Footprint
from checker.tools.diff.larger_systems import LargerSystems
from checker.tools.diff.raised_limits import SMALL_NUMBER, FaultLimits
from checker.tools.diff.same_property import method_name, properties_of
from checker.tools.diff.shared_steps import SharedSteps
from checker.tools.diff.version_pair import VersionPair, count_states
from checker.tools.diff.written import as_written, role_in


def with_steps(pair: VersionPair, diff: Difference) -> Difference:
    """Add the first step that only the new version takes, and the first that only the old one takes."""
    if pair.searching.is_over():
        return attrs.evolve(diff, behaviours="not all behaviours were compared: the run was stopped")
    steps = pair.shared = _start_shared_steps(pair, pair.find_raised(diff) if diff.lost else {})
    is_large = diff.first is None or count_states(diff.first) > shared_steps.MAX_STATES
    if pair.request.max_states or is_large or diff.lost or diff.gained or diff.unconfirmed:
        steps.limit(pair.request.max_states or shared_steps.DETAIL_STATES)
    only_new, only_old, why = steps.compare()
    diff = attrs.evolve(diff, only_new=only_new, only_old=only_old, behaviours=why)
    if diff.lost:
        verdict = diff.lost[0].new
        start = None if verdict is None or verdict.trace is None else steps.follow(verdict.trace)
        impossible_step = start.steps if start and start.steps else None
        return attrs.evolve(diff, only_new=only_new or start, impossible_step=impossible_step)
    sides = (side.trace.steps[-2:] for side in (only_new, only_old) if side and side.steps)
    paths = (change.path for before, after in sides for change in changes(before.visible, after.visible))
    fields = {name for path in paths for name in re.findall(r"\w+", path)}
    known = properties_of(pair.declared[1])
    observers = (
        prop.name
        for prop in diff.properties
        if prop.old and prop.new and prop.name in known and _list_reads(pair, known[prop.name]) & fields
    )
    return attrs.evolve(diff, observed_by=tuple(observers))


def _start_shared_steps(pair: VersionPair, constants: Mapping[str, Any]) -> SharedSteps:
    """Declare both versions again, because searches widen guesses and tables. Try the `constants` first."""
    own = {name: value for name, value in constants.items() if name in constants_of(pair.new_model)}
    try:
        models = pair.old_with(own), attrs.evolve(pair.new_model, **own)  # type: ignore[misc]
        old, new = map(pair.searching.declare, models)
    except CallError, ValueError:  # the old version rejects them
        old, new = map(pair.searching.declare, (pair.old_model, pair.new_model))
    return SharedSteps(old, new, pair.searching.is_over, pair.request.progress)


def _list_reads(pair: VersionPair, prop: Any) -> set[str]:
    """Return the attributes that a property of the new version reads; none if it is generated."""
    new, method = pair.declared[1], method_name(prop)
    return Footprint(as_written(new), method).attributes if role_in(new, method) else set()


def with_lost_work(pair: VersionPair, diff: Difference, old: Result, new: Result) -> Difference:
    """Add the actions, processes and fields that are active only in the old version."""
    if {WarningCode.CLOCK_HORIZON, WarningCode.NO_EXPIRY} & {warning.code for warning in new.warnings}:
        return diff  # the work may only come later, as the warning says or the recheck has shown
    steps = pair.shared or _start_shared_steps(pair, {})  # it has most of the states already
    after = steps.new.declaration
    changed, effects = pair.list_changed_actions(), None
    is_small = new.states and count_states(new) <= lost_work.MAX_STATES
    if is_small or after.tabulation is not None:
        fields = set(pair.matcher.code[1].own_writes)
        fields.update(*map(partial(_list_reads, pair), properties_of(after).values()))
        effects = lost_work.find_lost_effects(steps.old, steps.new, fields)
    actions = (
        {}
        if new.stopped or new.violated
        else lost_work.find_lost_actions(old, new, after, pair.matcher.renaming)
    )
    warnings = [w for w in new.warnings if actions and w.code is WarningCode.ACTION_NOT_TAKEN]
    # An unchanged action that ended a counterexample is the symptom, which a fix may well prevent.
    excused = {p.trace.steps[-1].action for p in old.violated if p.trace and not diff.other_constants}
    excused -= {
        *changed,
        *(action.name for action in pair.matcher.renaming.removed),
    }
    if (diff.only_new or diff.behaviours) and {*changed} - {*actions}:
        excused |= {*actions}  # another action may have taken over, as when two are made atomic
    if effects is not None:  # an await, such as a retry, matters only by its effects
        excused |= {action.name for action in new.actions if action.title}
    idle = [*(effects or ()), *(title for name, title in actions.items() if name not in excused)]
    origins = {name: pair.matcher.renaming.origins[name].name for name in changed}
    guarded = steps.list_restricted(origins) if origins and steps.fields else []
    if diff.behaviours is not None:  # the state in which a new guard fails may lie beyond the limit
        guarded += [
            name
            for name in changed
            if has_new_condition(*pair.faults, origins[name], name, pair.matcher.same)
        ]
    diff = attrs.evolve(
        diff,
        idle=tuple(dict.fromkeys(idle)),
        restricted=tuple(dict.fromkeys(guarded)),
        warnings=(*diff.warnings, *warnings),
    )
    restricted = diff.only_old.trace.steps[-1].action if diff.only_old and not diff.only_new else None
    if restricted not in changed:
        restricted = None
    properties = (
        with_confirmation(
            prop,
            prop.confirmation
            and attrs.evolve(
                prop.confirmation, obstacle=Obstacle.IDLE if idle else None, restricted=restricted
            ),
        )
        for prop in diff.properties
    )
    return attrs.evolve(diff, properties=tuple(properties))


def with_coverage(
    pair: VersionPair, diff: Difference, systems: LargerSystems, limits: FaultLimits
) -> Difference:
    """Add the changed lines that ran in none of the instances in which the properties were checked."""
    edited = [each.name.rpartition(".")[2] for each in diff.methods if each.detail and "." in each.name]
    old_parts, new_parts = list_changed_parts(*pair.matcher.code, edited)
    searched = [each for each in diff.attempts if each.outcome == "holds" and not each.unbounded]
    raised = [
        raise_bounds(pair.new_model, each.constants) for each in searched if each not in systems.attempts
    ]
    larger = [(pair.old_with(constants_of(model)), model) for model in raised[-1:] if model]
    old_models, new_models = zip((pair.old_model, pair.new_model), *systems.models, *larger, strict=True)
    parts = [(part, False) for part in find_unrun(new_parts, new_models, pair.searching)]
    parts = parts or [(part, True) for part in find_unrun(old_parts, old_models, pair.searching)]
    if parts and pair.searching.is_over():  # they may only have lacked the time to run
        parts, diff = [], attrs.evolve(diff, cut_short=True)
    codes = list_project_codes(pair.new.cls, diff.new, constants_of(pair.new_model)) if parts else frozenset()
    gaps = {
        x: Diagnostic(WarningCode.CODE_NOT_RUN, f"`{x.text}` never ran.", x.at)
        for x, is_old in parts
        if not is_old
    }
    accepted = {part: gap for part, gap in gaps.items() if is_accepted(gap, codes)}
    parts = [each for each in parts if each[0] not in accepted]
    listed = {gap.at for gap in diff.accepted}
    unrun = (Unrun(part.text, part.routine.name, part.at, is_old) for part, is_old in parts)
    restarts = pair.faults[1].limits.get("crashes")
    retries = [part for part in new_parts if part.decides_retry]
    short = (key for key, n in systems.searched.items() if retries and limits.number > max(n, SMALL_NUMBER))
    places = [part.at for part in (*retries, *new_parts)] + [each.at for each in diff.methods if each.at]
    return attrs.evolve(
        diff,
        changed_lines=max(len(old_parts), len(new_parts)),
        unrun=tuple(unrun),
        accepted=(*diff.accepted, *(gap for gap in accepted.values() if gap.at not in listed)),
        volatile=()
        if restarts
        else tuple(sorted(pair.faults[0].durable_fields - pair.faults[1].durable_fields)),
        out_of_reach=() if diff.gained else tuple((format_limit(key), limits.number) for key in short),
        places=tuple(("", at) for at in places[:1]),
    )
