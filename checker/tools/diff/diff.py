"""Compares two versions of a model: their steps, their properties, and clusters that mix them.

    the same program? ──► the new version ──► the old one ──► old properties on new steps ──► gains with more faults
                      ──► larger systems ──► recovery ──► steps that only one has ──► mixtures ──► did the change run?

Invariants: every verdict comes from a search of the version that it is reported for, a violation that was found is
always reported, and a change with a line that never ran is inconclusive.
"""

from __future__ import annotations

import ast
import re
import time
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any

import attrs

from checker.checking.plan.larger_instances import (
    IN_FLIGHT,
    declared_models,
    larger_models,
    raise_bounds,
    valid_instance,
)
from checker.checking.selection import names_of
from checker.engine.reference.watchdog import Watchdog
from checker.engine.search.budget import Progress
from checker.engine.search.search import DEADLOCK
from checker.frontend.classes import unwrap, user_classes
from checker.frontend.declared import Property
from checker.frontend.display.changes import changes
from checker.frontend.equivalence.same_code import SameCode
from checker.frontend.methods import is_protocol, methods_reached
from checker.frontend.probe import ending_probes_when
from checker.lang import source
from checker.lang.errors import MANUAL, CallError, Location, SpecError
from checker.lang.former_names import declared_names
from checker.lang.goals import list_goals
from checker.lang.guesses import restart_if_outgrown
from checker.lang.hints import type_arguments
from checker.lang.introspection import own_annotations
from checker.lang.model import Model, constants_of, identify
from checker.lang.node_handlers import parts_of
from checker.lang.protocol import NodeProtocol, S
from checker.library.constants import instantiate, unassigned_constants
from checker.result.cluster import measure_cluster
from checker.result.diagnostics import LIMIT_CODES, NoteCode, WarningCode
from checker.result.difference import (
    LOSSES,
    ChangedMethod,
    ComparedProperty,
    Confirmation,
    Difference,
    Mixture,
    Obstacle,
    Unrun,
    classify_outcome,
    find_raised,
    with_confirmation,
    with_old_definition,
)
from checker.result.larger import WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict
from checker.tools.diff import lost_work, shared_steps
from checker.tools.diff.changed import changed_methods, list_changed_goals, list_edits
from checker.tools.diff.compared_constants import (
    differing_constants,
    given_to_one,
    list_dropped_claims,
    narrowed_constants,
    other_constants,
    select_assignments,
    with_bounds,
)
from checker.tools.diff.confirmation import confirm_gains
from checker.tools.diff.counterparts import narrowed_fields
from checker.tools.diff.coverage import find_unrun, list_changed_parts
from checker.tools.diff.fairness import find_moved_step
from checker.tools.diff.fault_model import FaultModel, find_smaller_budgets, find_weaker_faults, format_limit
from checker.tools.diff.footprint import Footprint
from checker.tools.diff.larger_systems import LargerSystems, list_instances, prove_quickly
from checker.tools.diff.mixtures import explain_unmixable, with_old_methods
from checker.tools.diff.newly_needed import newly_needed
from checker.tools.diff.old_properties import check_old_properties
from checker.tools.diff.raised_limits import SMALL_NUMBER, FaultLimits
from checker.tools.diff.reached_code import reject_late_imports
from checker.tools.diff.recovery import find_lost_recovery
from checker.tools.diff.rolling import UNDERSTOOD, Rolling
from checker.tools.diff.same_property import Match, PropertyMatcher, method_name, properties_of
from checker.tools.diff.searching import UNBOUNDED, CannotLower, Scope, Searching, list_default_properties
from checker.tools.diff.searching import ComparisonRequest as ComparisonRequest
from checker.tools.diff.shared_steps import SharedSteps
from checker.tools.diff.versions import Version
from checker.tools.diff.written import as_written, python_classes, role_in, state_type

MAX_STATES = 300_000
"""State limit for checking all properties of the old version.

The limit rises to twice the new version's state count if that is larger.
"""

VIOLATED_STATES = 200_000
"""The same once the new version has a violation, where it rises to twice the states that led to it."""

DETAIL_STATES = 50_000
"""State limit of a search that only adds detail to a regression, and the least for finding further violations."""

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

RECHECK_GAPS = (
    NoteCode.BOUNDED_NETWORK,
    NoteCode.NETWORK_ASSUMPTION,
    NoteCode.BEYOND_CLAIMS,
    WarningCode.BEHAVIOURS_ABANDONED,
    WarningCode.CLAIM_NOT_CHECKED,
)
"""The codes that say what the recheck of the new version could not cover."""

LIVENESS = ("temporal", "refinement")
"""The kinds of property that depend on fairness."""


def compare_versions(old: Version, new: Version, request: ComparisonRequest) -> Difference:
    """Compare two versions of a model.

    Raises SpecError for an error in either version, and CallError for an invalid request.
    """
    request = attrs.evolve(
        request,
        properties=request.properties and declared_names(new.cls, request.properties),
        lemmas=declared_names(new.cls, request.lemmas),
    )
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
                comparison = watchdog.run(lambda: _Comparison(old, new, searching, regressions))
                difference = comparison.difference()
            except CannotLower:
                continue
            if regressions and difference.exit_code != 1:
                return regressions[-1]
            if comparison.knew_all_classes():
                return difference

    with ending_probes_when(searching.is_over):
        return compare()


class _Comparison:
    """The state of one comparison in progress."""

    def __init__(
        self, old: Version, new: Version, searching: Searching, regressions: list[Difference]
    ) -> None:
        self.regressions = regressions
        self.request = request = searching.request
        self.searching = searching
        self.old, self.new = old, new
        self.same = SameCode()
        self._has_same_source = False
        self.new_model = instantiate(new.cls, select_assignments(request.constants, new.cls, old.cls))
        old_constants = request.constants if request.old_constants is None else request.old_constants
        own_model = instantiate(old.cls, select_assignments(old_constants, old.cls, new.cls))
        self.original = as_written(self.searching.declare(own_model))
        """The old version with its own bounds."""
        self.free = unassigned_constants(self.new_model, (*request.constants, *old_constants))
        self.old_model = self._old_with({})
        self.declared = self.searching.declare(self.old_model), self.searching.declare(self.new_model)
        for version, declaration in zip((old, new), self.declared, strict=True):
            if version.modules is not None:
                reject_late_imports(declaration)
        self.matcher = PropertyMatcher(*self.declared)
        self.faults = FaultModel(self.matcher.code[0]), FaultModel(self.matcher.code[1])
        self.matches = (
            self._match_definitions()
        )  # before any search, which may fill caches in the spec's globals
        is_plain = any(declaration.adapter or declaration.tabulation for declaration in self.declared)
        self.shared = SharedSteps(*self.declared, searching.is_over, request.progress) if is_plain else None
        if request.rolling and not (is_protocol(old.cls) and is_protocol(new.cls)):
            raise CallError(
                "call/nothing-to-roll",
                f"`{identify(new.cls)}` is not a node protocol, so it has no rolling upgrade to check",
                why="With --rolling some nodes run the handlers of the old version, and others those of the new one.",
                instead=f"Omit --rolling, or write the protocol with node classes: see {MANUAL}/nodes.md.",
            )

    def _old_with(self, raised: Mapping[str, Any]) -> Model[Any]:
        """Instantiate the old version with the new version's search bounds. Values in `raised` take precedence."""
        return with_bounds(self.original.model, self.new_model, self.free, raised)

    def _find_raised(self, result: Result | Difference) -> dict[str, int]:
        return find_raised(result.constants, constants_of(self.new_model))

    def knew_all_classes(self) -> bool:
        """False if a search has found a further class in an inferred field. Properties may call its methods."""
        return self.shared is None or all(
            {*python_classes(self.searching.declare(declaration.model))} <= {*python_classes(declaration)}
            for declaration in self.declared
        )

    @cached_property
    def larger(self) -> list[PropertyMatcher]:
        """Matchers that compare the versions at larger search bounds, and in each declared instance.

        Raising the bounds distinguishes `Between(0, "most")` from `Between(0, 3)`, and more nodes a majority from two
        votes. A first crash runs new code.
        """
        if self.old.cls is self.new.cls:
            return []
        matchers = []
        models = [*larger_models(self.new_model, self.free)][-1:] + declared_models(self.new_model, self.free)
        for instance in list_instances(FaultLimits(*self.faults)):
            constants = tuple((key, n) for key, n in instance.limits.items() if isinstance(key, str))
            if len(instance.parts) > 1 and not (instance.needs_sample and isinstance(instance.series, tuple)):
                continue
            models += filter(None, [valid_instance(self.new_model, constants)] if constants else [])
        for model in models:
            try:
                old = self.searching.declare(self._old_with(constants_of(model)))
            except (CallError, ValueError):
                continue  # the old version refuses these constants, so there is nothing to compare
            matchers.append(PropertyMatcher(old, self.searching.declare(model)))
        return matchers

    def difference(self) -> Difference:
        """Run the comparison and return its result."""
        same = self.matcher.has_same_steps() and all(pair.has_same_steps() for pair in self.larger)
        # Decide this before any search, which may fill caches in the spec's globals.
        self._has_same_source = same and self.matcher.has_same_source
        self.methods = changed_methods(self.old.cls, self.new.cls, self.same)
        methods = list_edits(*self.matcher.code) or self.methods
        new = self._search_new()
        properties, old = self._compare_properties(new)
        constants = dict(new.constants)
        diff = Difference(
            old=_title(self.old, self.new),
            new=_title(self.new, self.old),
            constants=tuple(constants.items()),
            other_constants=other_constants(self.old_model, self.new_model),
            methods=methods,
            same_steps=same,
            only_new=None,
            only_old=None,
            behaviours=None,
            properties=properties,
            narrowed=() if same else self._list_narrowed(new),
            weakened=(
                *(() if same else self._list_weakened(properties)),
                *list_dropped_claims(self.old_model, self.new_model),
                *self._list_changed_goals(),
            ),
            warnings=tuple(warning for warning in new.warnings if warning.code in LIMIT_CODES),
            rolling=self.request.rolling,
            given_to_one=given_to_one(self.request.constants, self.old.cls, self.new.cls),
            not_lowered=self.searching.obstacle,
            old_stopped=old.stopped,
            renames=self.old.renames,
            arguments=(self.old.given, self.new.given, *self.request.constants),
            new_is_revision=self.new.modules is not None and self.new.modules.snapshot is not None,
            old_constants=tuple(constants_of(self.original.model).items()),
        )
        if diff.still_failing and not diff.lost and not self._is_unchanged():
            with self.searching.phase("rechecking the other properties"):
                diff, new = self._with_larger_bounds(diff, new)
        gaps = (note for note in new.notes if note.code in RECHECK_GAPS)
        diff = attrs.evolve(diff, warnings=(*diff.warnings, *gaps))
        for larger in self._list_rechecks(new):
            if not diff.lost and larger.outcome in ("holds", "not finished", "skipped", "sampled"):
                with self.searching.phase("old definitions with larger bounds"):
                    diff = self._with_old_definitions_at(larger, diff, new)
        diff = attrs.evolve(diff, first=new, attempts=new.larger_bounds)
        limits = FaultLimits(*self.faults, {warning.code for warning in new.warnings})
        systems = LargerSystems(limits, _list_holding(diff, new), new, self.searching)
        if not (diff.lost or self._has_same_source):
            diff = self._with_larger_systems(diff, systems, new)
        if diff.lost:
            self.regressions.append(diff)
        diff = attrs.evolve(
            diff, cut_short=diff.cut_short or (self.searching.is_over() and not self._is_unchanged())
        )
        diff = self._with_confirmed_gains(diff, limits, new)
        if not same:  # after the properties, so that a timeout leaves the more important answer
            with self.searching.phase("comparing steps"):
                # A wider guess cannot undo a regression, so then it need not restart the whole comparison.
                diff = (restart_if_outgrown(self._with_steps) if diff.lost else self._with_steps)(diff)
        if diff.still_failing and (self.original.model != self.old_model or self._has_new_claims):
            with self.searching.phase("old version with its own bounds"):
                diff = attrs.evolve(diff, exposed=self._list_exposed(diff))
        self.searching.detail_until = None  # the user has asked for what follows
        try:
            if self.request.rolling:
                with self.searching.phase("rolling upgrade"):
                    diff = self._with_rolling_upgrade(diff)
            if self.request.assumptions and self.old_model != self.new_model:
                with self.searching.phase("dropping assumptions"):
                    diff = self._with_new_assumptions(diff)
        except SpecError:
            if not self.searching.failures:  # otherwise it may follow from a violation
                raise
            diff = attrs.evolve(diff, needs_decided=not self.request.assumptions)
        if diff.exit_code == 0 and not same:
            diff = self._with_lost_work(diff, old, new)
        if diff.exit_code != 1 and not same:
            with self.searching.phase("running the changed lines"):
                diff = self._with_coverage(diff, systems, limits)
        return attrs.evolve(
            diff,
            places=(*self._list_places(), *diff.places),
            cut_short=diff.cut_short or self.searching.is_starved,
            not_native=self.searching.not_native,
            seconds=time.monotonic() - self.searching.began,
        )

    def _with_larger_systems(self, diff: Difference, systems: LargerSystems, new: Result) -> Difference:
        """Look for a regression that needs more nodes or faults, or in the recovery from faults."""
        proved = prove_quickly(self.declared[1], self.searching)
        with self.searching.phase("larger systems"):
            systems.run(proved)
        narrowed = tuple(dict.fromkeys((*diff.narrowed, *systems.narrowed)))
        diff = attrs.evolve(
            diff, attempts=(*diff.attempts, *systems.attempts), proved=proved, narrowed=narrowed
        )
        lost, constants = systems.lost, systems.constants
        if lost or any(each.both for each in systems.attempts):  # they say what became of that violation
            diff = attrs.evolve(
                diff, warnings=tuple(x for x in diff.warnings if x.code is not NoteCode.BEYOND_CLAIMS)
            )
        for larger in () if lost else systems.attempts:
            is_tried = larger.outcome in ("holds", "not finished", "sampled") and not larger.both
            if (
                is_tried
                and not diff.lost
                and dict(larger.constants).keys() <= constants_of(self.new_model).keys()
            ):
                with self.searching.phase("old definitions in larger systems"):
                    diff = self._with_old_definitions_at(larger, diff, new)
        if (
            not (lost or diff.lost or diff.same_steps or self.searching.is_over())
            and self.request.properties is None
        ):
            with self.searching.phase("recovery from faults"):
                stall, idle = find_lost_recovery(*self.declared, self.searching)
                diff = attrs.evolve(diff, stalls=() if stall else idle)
                if stall is not None:
                    lost, constants = [stall[0]], stall[1].constants
        if not lost:
            return diff
        self.searching.detail_until = time.monotonic() + DETAIL_S
        properties = {prop.name: prop for prop in (*diff.properties, *lost)}
        return attrs.evolve(diff, properties=tuple(properties.values()), constants=constants)

    def _list_places(self) -> Iterator[tuple[str, Location]]:
        """Yield where each member of the model is defined. Later ones take precedence."""
        for cls in (owner for version in (self.old, self.new) for owner in user_classes(version.cls)[::-1]):
            for name in (*vars(cls), *own_annotations(cls)):
                function = unwrap(vars(cls).get(name))
                at = source.at_function(function) if function else source.at_field(cls, name)
                yield from [(name, at)] if at and not name.startswith("__") else ()
        if at := source.at_class(self.new.cls):
            yield "", at

    def _list_rechecks(self, new: Result) -> Iterator[WithLarger]:
        """Yield the instances of the new version's recheck. A simulated one has raised bounds, and a declared size."""
        sizes = [measure_cluster(each) for each in (self.declared[1], *(pair.new for pair in self.larger))]
        for larger in sorted(new.larger_bounds, key=lambda larger: larger.sample is not None):
            if larger.sample is None or larger.sample.nodes is None:
                yield larger
            elif any(size and size.nodes == larger.sample.nodes for size in sizes):
                model = attrs.evolve(self.new_model, **dict(larger.constants))  # type: ignore[misc]
                raised = differing_constants(self.new_model, [model, *larger_models(model, self.free)][-1])
                yield attrs.evolve(larger, constants=tuple(raised.items()))

    def _search_new(self) -> Result:
        """Check the new version as `quorate check` does, announce the result, and set the budget of later searches."""
        searching = self.searching
        searching.first_states = searching.python_states = searching.detail_until = None
        with searching.phase("new version"):
            new = searching.check(
                self.new_model,
                properties=self._select_properties(1),
                larger_bounds=False if self._is_unchanged() else self.free,
            )
        if self.request.on_first_result is not None and not searching.has_announced:
            searching.has_announced = bool(new.violated)
            self.request.on_first_result(new)
        searching.first_states = _count_states(new)
        return new

    def _with_lost_work(self, diff: Difference, old: Result, new: Result) -> Difference:
        """Add the actions, processes and fields that are active only in the old version."""
        if {WarningCode.CLOCK_HORIZON, WarningCode.NO_EXPIRY} & {warning.code for warning in new.warnings}:
            return diff  # the work may only come later, as the warning says or the recheck has shown
        steps = self.shared or self._start_shared_steps({})  # it has most of the states already
        after = steps.new.declaration
        changed, effects = self._list_changed_actions(), None
        is_small = new.states and _count_states(new) <= lost_work.MAX_STATES
        if is_small or after.tabulation is not None:
            fields = set(self.matcher.code[1].own_writes)
            fields.update(*map(self._list_reads, properties_of(after).values()))
            effects = lost_work.find_lost_effects(steps.old, steps.new, fields)
        actions = (
            {}
            if new.stopped or new.violated
            else lost_work.find_lost_actions(old, new, after, self.matcher.renaming)
        )
        warnings = [w for w in new.warnings if actions and w.code is WarningCode.ACTION_NOT_TAKEN]
        # An unchanged action that ended a counterexample is the symptom, which a fix may well prevent.
        excused = {p.trace.steps[-1].action for p in old.violated if p.trace and not diff.other_constants}
        excused -= {
            *changed,
            *(action.name for action in self.matcher.renaming.removed),
        }
        if (diff.only_new or diff.behaviours) and {*changed} - {*actions}:
            excused |= {*actions}  # another action may have taken over, as when two are made atomic
        if effects is not None:  # an await, such as a retry, matters only by its effects
            excused |= {action.name for action in new.actions if action.title}
        idle = [*(effects or ()), *(title for name, title in actions.items() if name not in excused)]
        diff = attrs.evolve(diff, idle=tuple(dict.fromkeys(idle)), warnings=(*diff.warnings, *warnings))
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

    def _list_weakened(self, properties: Sequence[ComparedProperty]) -> tuple[str, ...]:
        """Return the checks inside the steps that have changed: assertions, and a cluster's history variable."""
        is_selected = self.request.properties is None or any(
            prop.name == self.matcher.failure_invariant for prop in properties
        )
        weakened = [*self.matcher.weakened_assertions] if is_selected else []
        if is_protocol(self.old.cls) and any(prop.outcome == "gained" for prop in properties):
            old, new = (
                [ast.dump(r.node) for r in code.find_routines("remember")] for code in self.matcher.code
            )
            weakened += ["remember"] if old and old != new else []
        return tuple(weakened)

    def _start_shared_steps(self, constants: Mapping[str, Any]) -> SharedSteps:
        """Declare both versions again, because searches widen guesses and tables. Try the `constants` first."""
        own = {name: value for name, value in constants.items() if name in constants_of(self.new_model)}
        try:
            models = self._old_with(own), attrs.evolve(self.new_model, **own)  # type: ignore[misc]
            old, new = map(self.searching.declare, models)
        except (CallError, ValueError):  # the old version rejects them
            old, new = map(self.searching.declare, (self.old_model, self.new_model))
        return SharedSteps(old, new, self.searching.is_over, self.request.progress)

    def _with_steps(self, diff: Difference) -> Difference:
        """Add the first step that only the new version takes, and the first that only the old one takes."""
        if self.searching.is_over():
            return attrs.evolve(diff, behaviours="not all behaviours were compared: the run was stopped")
        steps = self.shared = self._start_shared_steps(self._find_raised(diff) if diff.lost else {})
        is_large = diff.first is None or _count_states(diff.first) > shared_steps.MAX_STATES
        if self.request.max_states or is_large or diff.lost or diff.gained or diff.unconfirmed:
            steps.limit(self.request.max_states or shared_steps.DETAIL_STATES)
        only_new, only_old, why = steps.compare()
        diff = attrs.evolve(diff, only_new=only_new, only_old=only_old, behaviours=why)
        for lost in diff.lost[:1]:
            start = None if lost.new is None or lost.new.trace is None else steps.follow(lost.new.trace)
            return attrs.evolve(
                diff, only_new=only_new or start, impossible_step=(start and start.steps) or None
            )
        sides = (side.trace.steps[-2:] for side in (only_new, only_old) if side and side.steps)
        paths = (change.path for before, after in sides for change in changes(before.visible, after.visible))
        fields = {name for path in paths for name in re.findall(r"\w+", path)}
        known = properties_of(self.declared[1])
        observers = (
            prop.name
            for prop in diff.properties
            if prop.old and prop.new and prop.name in known and self._list_reads(known[prop.name]) & fields
        )
        return attrs.evolve(diff, observed_by=tuple(observers))

    def _list_reads(self, prop: Any) -> set[str]:
        """Return the attributes that a property of the new version reads; none if it is generated."""
        new, method = self.declared[1], method_name(prop)
        return Footprint(as_written(new), method).attributes if role_in(new, method) else set()

    def _with_confirmed_gains(self, diff: Difference, limits: FaultLimits, new: Result) -> Difference:
        """Recheck the gained properties with more faults and time. A `sometimes` has its witness already."""
        names = [p.name for p in diff.gained if p.outcome == "gained" and p.new and p.new.kind != "sometimes"]
        if not names:
            return attrs.evolve(diff, narrowed=tuple(dict.fromkeys((*diff.narrowed, *limits.capped))))
        if diff.lost:
            return diff
        if diff.narrowed:
            outcomes = dict.fromkeys(names, Confirmation(obstacle=Obstacle.NARROWED))
        else:
            outcomes = confirm_gains(names, limits, new, self.searching)
        liveness = [p.name for p in diff.gained if p.name in names and p.new and p.new.kind in LIVENESS]
        if liveness and (action := self._find_moved_step()):
            outcomes |= dict.fromkeys(liveness, Confirmation(obstacle=Obstacle.MOVED_STEP, detail=action))
        properties = (with_confirmation(prop, outcomes.get(prop.name)) for prop in diff.properties)
        is_lifted = any(outcome.obstacle is None for outcome in outcomes.values())
        warnings = tuple(text for text in diff.warnings if not is_lifted or text.code in RECHECK_GAPS)
        return attrs.evolve(diff, properties=tuple(properties), warnings=warnings)

    def _list_changed_actions(self) -> list[str]:
        """Return the spec's own actions that reach changed code. Those of a `Cluster` keep their events."""
        edited = {method.name for method in self.methods}
        return [
            name
            for name in self.matcher.renaming.origins
            if (reached := methods_reached(self.new.cls, [name]))
            and not reached[0].is_of_language
            and any(method.name in edited for method in reached)
        ]

    def _find_moved_step(self) -> str | None:
        changed = self._list_changed_actions()
        return find_moved_step(
            self.searching.declare(self.old_model),
            self.searching.declare(self.new_model),
            changed,
            self.searching.is_over,
        )

    # -- properties --

    def _match_definitions(self) -> dict[str, Match]:
        """Compare the definition of each old property with the new one of the same name."""
        with_own_bounds = PropertyMatcher(self.original, self.declared[1])
        has_own_bounds = self.original.model != self.old_model
        matchers = [self.matcher, *self.larger]
        same_boundary = all(matcher.same_boundary() for matcher in matchers)
        same_fairness = all(matcher.same_fairness() for matcher in matchers)
        known = properties_of(self.declared[0])
        matches = {}
        for name in self._list_compared(0):
            prop = known.get(name)
            may_differ = (
                not same_boundary,
                any(matcher.match(name) is not Match.SAME for matcher in self.larger),
                not same_fairness and prop is not None and not isinstance(prop, Property),
                has_own_bounds and prop is not None and with_own_bounds.match(name) is not Match.SAME,
            )
            matches[name] = max(self.matcher.match(name), Match.UNKNOWN if any(may_differ) else Match.SAME)
        return matches

    def _list_compared(self, version: int) -> list[str]:
        """Return the properties of a version, without the lemmas that the request leaves out."""
        requested = {*self.request.lemmas, *(self.request.properties or ())}
        unused = {lemma.name for lemma in self.declared[version].lemmas} - requested
        names = names_of(self.declared[1]) if version else (*properties_of(self.declared[0]), DEADLOCK)
        return [name for name in names if name not in unused]

    @property
    def _has_new_claims(self) -> bool:
        goals = list_changed_goals(self.new.cls, self.old.cls, self.same)
        return bool(goals or list_dropped_claims(self.new_model, self.old_model))

    def _list_changed_goals(self) -> list[str]:
        names = list_changed_goals(self.old.cls, self.new.cls, self.same)
        return [name for name in names if self.request.properties is None or name in self.request.properties]

    def _is_unchanged(self) -> bool:
        """True if both versions have the same steps, properties and claims. Trying larger bounds is then pointless."""
        return (
            self._has_same_source
            and not self._has_new_claims
            and all(self.matches.get(name) is Match.SAME for name in self._list_compared(1))
        )

    def _compare_properties(self, new: Result) -> tuple[tuple[ComparedProperty, ...], Result]:
        """Decide each property in both versions, given the new version's first search. Also return the old one's."""
        searching, results = self.searching, {prop.name: prop for prop in new.properties}
        old_budget = budget = max(MAX_STATES, 2 * _count_states(new))
        is_larger = bool(self._find_raised(new))
        if new.violated:
            searched = 0 if new.states is None else new.states.distinct
            searching.python_states = max(VIOLATED_PYTHON_STATES, 2 * searched)
            old_budget = max(VIOLATED_STATES, 2 * searched)
        with searching.phase("old version"):
            old = new
            if new.violated or self.old_model != self.new_model:
                old = searching.check_each(
                    self.old_model,
                    self._select_properties(0),
                    max_states=old_budget,
                    witnesses=False,
                )
            before = {prop.name: prop for prop in old.properties}
            if is_larger or _is_from_deep_search(new):
                before |= self._check_old_for_violations(results, new)
                before |= {prop.name: prop for prop in old.violated if prop.trace}
        if not any(classify_outcome(before.get(prop.name), prop) in LOSSES for prop in new.violated):
            searching.python_states = None  # the exit code is still open
        else:
            searching.detail_until = time.monotonic() + max(DETAIL_S, 2 * new.seconds)
        if new.violated and old.states is not None:
            with searching.phase("further violations"):
                further = self._check_remaining(new, max(DETAIL_STATES, old.states.distinct))
            results |= further
            unsettled = {
                name: prop
                for name, prop in further.items()
                if is_larger or classify_outcome(before.get(name), prop) == "violated"
            }
            with searching.phase("old version"):
                before |= self._check_old_for_violations(unsettled, new)
            before |= {prop.name: prop for prop in old.violated if prop.trace}
        failure = self.matcher.failure_invariant
        if (
            failure in before
            and failure not in names_of(self.declared[1])
            and self.matches[failure] is Match.SAME
        ):
            verdict = Verdict(Evidence.EXHAUSTIVE)
            results[failure] = PropertyResult(
                failure, "always", "", verdict, "no exception escapes a process"
            )
        untested = {name for name in results if _is_vacuous(new, name) and not _is_vacuous(old, name)}
        compared = [
            _compare(name, before.get(name), results.get(name), untested=name in untested)
            for name in dict.fromkeys((*results, *before))
        ]
        with searching.phase("old definitions"):
            return tuple(self._with_old_definitions(compared, budget)), old

    def _with_old_definitions(
        self, compared: list[ComparedProperty], budget: int
    ) -> Iterator[ComparedProperty]:
        """Check the old definitions of possibly changed properties against the new version's steps."""
        names = [
            prop.name
            for prop in compared
            if prop.outcome in ("kept", "gained", "vacuous", "removed")
            and self.matches[prop.name] is not Match.SAME
        ]
        if self.matcher.failure_invariant in names:  # an assertion cannot run outside its own process
            names.remove(self.matcher.failure_invariant)
            compared = [
                attrs.evolve(prop, outcome="restated")
                if prop.name == self.matcher.failure_invariant and prop.new
                else prop
                for prop in compared
            ]
        verdicts = (
            check_old_properties(names, self.original, self.matcher, self.searching, budget) if names else {}
        )
        for comparison in compared:
            if comparison.name not in verdicts:
                yield comparison
                continue
            is_weaker = self.matches[comparison.name] is Match.REWORDED and not all(
                matcher.implies_old(comparison.name) for matcher in (self.matcher, *self.larger)
            )
            yield with_old_definition(comparison, verdicts[comparison.name], restated=is_weaker)

    def _with_old_definitions_at(self, larger: WithLarger, diff: Difference, new: Result) -> Difference:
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
        given, own = constants_of(self.new_model), constants_of(self.original.model)
        constants = given | dict(larger.constants)
        # A property may read a bound, so the old version's own value grows by the same amount.
        shifted = {
            name: own[name] + value - given[name] if type(value) is int else value
            for name, value in larger.constants
            if type(own.get(name)) is type(value)
        }
        try:
            original = self.searching.declare(attrs.evolve(self.original.model, **shifted))  # type: ignore[misc]
            old = self.searching.declare(self._old_with(constants))
        except (CallError, ValueError):
            return diff  # the old version refuses these bounds, so it claims nothing there
        matcher = PropertyMatcher(old, self.searching.declare(attrs.evolve(self.new_model, **constants)))  # type: ignore[misc]
        finished, states = larger.outcome == "holds" and not larger.unbounded, larger.states or MAX_STATES
        budget = max(MAX_STATES, UNREDUCED_FACTOR * states) if finished else states
        scope: Scope = UNBOUNDED if larger.unbounded else new if larger.sample else budget
        verdicts = check_old_properties(names, original, matcher, self.searching, scope)
        failing = {
            name: result for name, result in verdicts.items() if result.verdict.evidence is Evidence.VIOLATED
        }
        is_deep = larger.unbounded or larger.sample is not None
        before = {}
        if larger.unbounded:
            before = self._check_old_unbounded(failing, constants)
            worlds = [step.state for prop in failing.values() if prop.trace for step in prop.trace.steps]
            constants[IN_FLIGHT] = max([constants[IN_FLIGHT], *(world.in_flight.total() for world in worlds)])
        unsettled = {name: prop for name, prop in failing.items() if name not in before}
        before |= self._check_old_to_same_depth(unsettled, constants, MAX_STATES if is_deep else None)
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

    def _with_larger_bounds(self, diff: Difference, first: Result) -> tuple[Difference, Result]:
        """Recheck the passing properties with larger bounds.

        The first search could not do so, because it stopped at a property that both versions violate.
        """
        known = names_of(self.declared[1])
        names = [prop.name for prop in diff.properties if prop.new and prop.name in known]
        if any(prop.name == self.matcher.failure_invariant for prop in diff.still_failing):
            names = [name for name in names if name != DEADLOCK]  # it would bring that invariant along
        can_grow = [*declared_models(self.new_model, self.free), *larger_models(self.new_model, self.free)]
        if not names or not (diff.gained or can_grow):
            return diff, first
        new = self.searching.check_each(self.new_model, names, larger_bounds=self.free, keep_going=False)
        failing = {prop.name: prop for prop in new.violated}
        before = self._check_old_for_violations(failing, new)
        properties = tuple(
            _compare(prop.name, before.get(prop.name), failing[prop.name]) if prop.name in failing else prop
            for prop in diff.properties
        )
        if failing:
            diff = attrs.evolve(diff, properties=properties, constants=new.constants)
        elif new.stopped:  # so no recheck has followed
            diff = attrs.evolve(diff, cut_short=True)
        return diff, new

    def _list_exposed(self, diff: Difference) -> tuple[str, ...]:
        """Return the properties that the old version was seen to violate only with the new version's bounds."""
        names = [failure.name for failure in diff.still_failing]
        own = self.searching.check_each(self.original.model, names, max_states=MAX_STATES)
        violated = {prop.name for prop in own.violated}
        return tuple(name for name in names if name not in violated)

    def _list_narrowed(self, new: Result) -> tuple[str, ...]:
        """Return the constants, fields and faults by which the new version excludes states that the old one allows."""
        # Guesses may have grown.
        states = (state_type(self.searching.declare(model)) for model in (self.old_model, self.new_model))
        fields = narrowed_fields(*states) if new.bounds_reached or _is_from_deep_search(new) else []
        faults = find_weaker_faults(*self.faults, self.matcher.renaming, self.matcher.same)
        constants = narrowed_constants(self.original.model, self.new_model)
        budgets = find_smaller_budgets(self.original, self.declared[1])
        return tuple(dict.fromkeys((*constants, *fields, *faults, *budgets)))

    def _check_old_for_violations(
        self, results: Mapping[str, PropertyResult], new: Result
    ) -> dict[str, PropertyResult]:
        """Check whether the old version also has the violations in `results`, which have the constants of `new`.

        Walks and the unbounded network go deeper than a bounded search can follow. If a limited search does not decide,
        the old version gets the same check as the new one did, with its own walks.
        """
        if (name := next(filter(results.__contains__, list_goals(self.new.cls)), None)) is not None:
            goal = list_goals(self.old.cls).get(name)
            return {} if goal is None else {name: self.searching.check_goal(self.old_model, name, goal)}
        raised = self._find_raised(new)
        if not _is_from_deep_search(new):
            return self._check_old_to_same_depth(results, raised)
        old = self._check_old_unbounded(results, raised) if new.larger_bounds[-1].unbounded else {}
        unsettled = {name: prop for name, prop in results.items() if name not in old}
        old |= self._check_old_to_same_depth(unsettled, raised, MAX_STATES)
        failing = {name for name, prop in results.items() if prop.verdict.evidence is Evidence.VIOLATED}
        for name, prop in old.items():
            if name in failing and classify_outcome(prop, results[name]) == "violated":
                result = self.searching.check_each(
                    self.old_model, [name], larger_bounds=self.free, keep_going=False
                )
                old[name] = result[name]
        return old

    def _check_old_unbounded(
        self, new: Mapping[str, PropertyResult], constants: dict[str, Any]
    ) -> dict[str, PropertyResult]:
        """Return the old version's verdicts on the properties violated in `new`, if an unbounded network decides them."""
        names = [
            n for n, prop in new.items() if prop.trace and not prop.holds and n in names_of(self.declared[0])
        ]
        old = self.searching.check_unbounded(self._old_with(constants), names) if names else None
        properties = () if old is None else old.properties
        return {prop.name: prop for prop in properties if prop.name in names and (prop.holds or prop.trace)}

    def _check_old_to_same_depth(
        self, new: Mapping[str, PropertyResult], constants: dict[str, Any], max_states: int | None = None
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
        known = [name for name in failing if name in names_of(self.declared[0])]
        if not known:
            return {}
        model = self._old_with(constants)
        # A loop may close at any depth, so temporal properties and refinements get a whole search.
        bounded = [name for name in known if new[name].kind not in LIVENESS]
        results: dict[str, PropertyResult] = {}
        if whole := [name for name in known if name not in bounded]:
            result = self.searching.check_each(model, whole, max_states=max_states)
            results = {prop.name: prop for prop in result.properties}
        if bounded:
            depth = max(failing[name] for name in bounded) + 1  # a deadlock needs the next level
            result = self.searching.check_each(model, bounded, max_depth=depth, max_states=max_states)
            results |= {prop.name: prop for prop in result.properties}
        return results

    def _select_properties(self, version: int) -> list[str] | None:
        """Return the requested properties that a version (0 old, 1 new) declares, or None for the default set."""
        if self.request.properties is None:
            lemmas = [
                lemma.name for lemma in self.declared[version].lemmas if lemma.name in self.request.lemmas
            ]
            return [*list_default_properties(self.declared[version]), *lemmas] if lemmas else None
        known = (*names_of(self.declared[version]), DEADLOCK, *list_goals(type(self.declared[version].model)))
        return [name for name in self.request.properties if name in known] or [*self.request.properties]

    def _check_remaining(self, first: Result, states: int) -> dict[str, PropertyResult]:
        """Check the properties that were left undecided when the first violation ended the search."""
        decided = {prop.name for prop in first.properties if prop.verdict.evidence is not Evidence.UNKNOWN}
        undecided = [
            prop
            for prop in self._select_properties(1) or list_default_properties(self.declared[1])
            if prop not in decided and prop not in list_goals(self.new.cls)
        ]
        if not undecided:
            return {}
        model = attrs.evolve(self.new_model, **self._find_raised(first))  # type: ignore[misc]
        result = self.searching.check_each(model, undecided, max_states=states, witnesses=False)
        return {prop.name: prop for prop in result.properties if prop.name not in decided}

    def _with_coverage(self, diff: Difference, systems: LargerSystems, limits: FaultLimits) -> Difference:
        """Add the changed lines that ran in none of the instances in which the properties were checked."""
        edited = [each.name.rpartition(".")[2] for each in diff.methods if each.detail and "." in each.name]
        old_parts, new_parts = list_changed_parts(*self.matcher.code, edited)
        searched = [each for each in diff.attempts if each.outcome == "holds" and not each.unbounded]
        raised = [
            raise_bounds(self.new_model, each.constants) for each in searched if each not in systems.attempts
        ]
        larger = [(self._old_with(constants_of(model)), model) for model in raised[-1:] if model]
        old_models, new_models = zip((self.old_model, self.new_model), *systems.models, *larger, strict=True)
        parts = [(part, False) for part in find_unrun(new_parts, new_models, self.searching)]
        parts = parts or [(part, True) for part in find_unrun(old_parts, old_models, self.searching)]
        unrun = (Unrun(part.text, part.routine.name, part.at, is_old) for part, is_old in parts)
        restarts = self.faults[1].limits.get("crashes")
        retries = [part for part in new_parts if part.decides_retry]
        short = (
            key for key, n in systems.searched.items() if retries and limits.number > max(n, SMALL_NUMBER)
        )
        places = [part.at for part in (*retries, *new_parts)] + [each.at for each in diff.methods if each.at]
        return attrs.evolve(
            diff,
            changed_lines=max(len(old_parts), len(new_parts)),
            unrun=tuple(unrun),
            volatile=()
            if restarts
            else tuple(sorted(self.faults[0].durable_fields - self.faults[1].durable_fields)),
            out_of_reach=() if diff.gained else tuple((format_limit(key), limits.number) for key in short),
            places=tuple(("", at) for at in places[:1]),
        )

    def _with_new_assumptions(self, diff: Difference) -> Difference:
        """Find the assumptions that only the new version needs, and record them in the result."""
        both = [prop.name for prop in diff.properties if prop.old is not None and prop.new is not None]
        names = [name for name in both if name != DEADLOCK]
        needs, decided = newly_needed(
            self.old_model,
            self.new_model,
            names,
            self.searching.progress(),
            self.searching.is_over,
            self.request.workers,
        )
        return attrs.evolve(diff, needs=needs, needs_decided=decided)

    # -- old and new nodes in one cluster --

    @cached_property
    def _old_nodes(self) -> type[Any]:
        """The model whose handlers the old nodes run."""
        old, new = self.old.cls, self.new.cls
        return (with_old_methods(old, new) if parts_of(old) and parts_of(new) else None) or old

    def _explain_unmixable(self, diff: Difference) -> str | None:
        """Return the reason why the two versions cannot run in one cluster, or None if they can."""
        if diff.same_steps:
            return None
        if len({type_arguments(cls, NodeProtocol)[S] for cls in (self._old_nodes, self.new.cls)}) > 1:
            return "the two versions have different node state types"
        if diff.other_constants:
            names = ", ".join(name for name, _, _ in diff.other_constants)
            return f"the constants of the protocol differ ({names}), and a cluster has one set of constants"
        return explain_unmixable(self._old_nodes, self.new.cls, self.same)

    def _with_rolling_upgrade(self, diff: Difference) -> Difference:
        """Check the safety properties that both versions satisfy during a rolling upgrade, and add the
        outcome to the result.
        """
        kept = [
            prop.name
            for prop in diff.properties
            if prop.outcome in ("kept", "vacuous")
            and prop.new is not None
            and prop.new.kind in ("always", "step")
        ]
        if not kept:
            return diff
        if (why := self._explain_unmixable(diff)) is not None:
            return attrs.evolve(diff, mixture=Mixture((), None, why))
        rolling = Rolling(
            self._old_nodes, self.new.cls, self.new_model, tuple(kept), self.searching, self.same
        )
        mixture = rolling.mixture()
        broken = mixture.refuted
        if broken is None:
            return attrs.evolve(diff, mixture=mixture)
        properties = tuple(
            attrs.evolve(prop, mixed=broken) if prop.name == broken.name else prop for prop in diff.properties
        )
        if broken.name == UNDERSTOOD:
            properties = (*properties, ComparedProperty(UNDERSTOOD, "kept", None, None, broken))
        order = rolling.order(_list_releasable_methods(self.methods), broken)
        return attrs.evolve(diff, mixture=mixture, properties=properties, order=order)


def _count_states(result: Result) -> int:
    """Return the number of states that a search covered, without symmetry reduction."""
    return 0 if result.states is None else result.states.represented or result.states.distinct


def _list_holding(diff: Difference, new: Result) -> list[str]:
    """Return the properties and goals that hold in the new version."""
    return [prop.name for prop in (*(each.new for each in diff.properties), *new.goals) if prop]


def _compare(
    name: str, old: PropertyResult | None, new: PropertyResult | None, *, untested: bool = False
) -> ComparedProperty:
    return ComparedProperty(name, classify_outcome(old, new, untested), old, new)


def _list_releasable_methods(methods: Sequence[ChangedMethod]) -> list[str]:
    """Return the methods that can be released separately: the changed ones that both versions have."""
    return [method.name for method in methods if method.where == "changed" and "." not in method.name]


# -- names ------------------------------------------------------------------------------------


def _title(version: Version, other: Version) -> str:
    """Return the name under which a version is reported: its model id.

    If both versions have the same id, return the name as the user typed it.
    """
    own_id, other_id = identify(version.cls), identify(other.cls)
    return version.given if own_id == other_id else own_id


def _is_from_deep_search(result: Result) -> bool:
    """True if a random walk with larger bounds, or a search on an unbounded network, found the result's violation."""
    return any(note.code in (NoteCode.SHORTENED_WALK, NoteCode.SHORTENED_TRACE) for note in result.notes)


def _is_vacuous(result: Result, name: str) -> bool:
    """True if the result warns that a property holds vacuously."""
    return any(
        warning.code is WarningCode.VACUOUS_PROPERTY and warning.name == name for warning in result.warnings
    )
