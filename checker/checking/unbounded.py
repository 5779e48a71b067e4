"""Checks a cluster on an unbounded network, and leaves to the bounded search what that cannot decide."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cache
from inspect import isfunction
from typing import Any

from attrs import evolve, frozen

from checker.checking.caveats import add_warnings, lint_warnings, warn_of_unreached
from checker.checking.exactness import check_exactness
from checker.checking.one_check import list_order_warnings, run_check, select_checkable
from checker.checking.plan.larger_instances import raise_bounds
from checker.checking.plan.wide_walks import Subject
from checker.checking.selection import Selection, list_guards
from checker.checking.shortening import Shortener
from checker.checking.task import Explored, Task, symmetry_of, unexplored
from checker.checking.verdicts import build_result, find_weakest
from checker.checking.widening import PYTHON_STATES, search_with_widening
from checker.engine.declare import declare, redeclare
from checker.engine.network.conditions import Unsupported, require_conditions
from checker.engine.network.fields import find_reads
from checker.engine.network.properties import Goal
from checker.engine.network.search import Findings, Settings, search_cluster
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.budget import Meter, label_progress
from checker.engine.search.options import CheckOptions
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.engine.tables.engine import build_engine_ahead
from checker.engine.temporal.refinement.check import RefinementCheck, refining
from checker.engine.temporal.refinement.fairness import without_fairness
from checker.frontend.declared import STEPS, Declaration
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError, SpecError
from checker.lang.guesses import Outgrown, restart_if_outgrown
from checker.lang.model import identify
from checker.lang.wrappers import as_written
from checker.result.diagnostics import LIMIT_CODES, Diagnostic, NoteCode, StopReason, WarningCode
from checker.result.exploration import Violation
from checker.result.result import Result

ENGINE = "tables"

BOUNDED_STATES, SAFETY_STATES = 300_000, 3_000_000
"""The default state budget of the bounded search that follows, and the same if a safety property depends on it.

Past it, a safety property is undecided, and any other is reported as not checked.
"""


@frozen
class Unbounded:
    """`result` has only the properties that the search covers, and its `cluster.bounded` names the other ones."""

    result: Result
    effort: int
    covers_safety: bool
    is_deadlock_free: bool


def check_with_unbounded_network(
    subject: Subject,
    options: CheckOptions,
    check_bounded: Callable[[Subject, CheckOptions], Result],
    *,
    is_needed: bool = False,
) -> Result:
    """Check every selected property, each on an unbounded network if it can be. Raises SpecError and CallError.

    If any is left, or if it `is_needed` anyway, `check_bounded` follows: the ordinary search with its recheck.
    """
    build_engine_ahead()
    given, subject = subject, _with_a_crash(subject) if options.any_crashes else subject
    meter = options.start_meter()
    if subject is not given and _reads_crashes(declare(given)):  # with crashes=1, it may be another protocol
        own = check_with_unbounded_network(
            given, evolve(options, any_crashes=False), check_bounded, is_needed=is_needed
        )
        if own.stopped or own.refuted:
            return own
        options = options.with_budget(timeout_s=meter.seconds_left())
    try:
        unbounded = check_unbounded(subject, options)
    except Unsupported as reason:
        text = f"the network stays bounded: {reason}. Raise `max_in_flight` to cover more."
        return _add_warning(check_bounded(subject, options.with_budget(timeout_s=meter.seconds_left())), text)
    first = unbounded.result
    assert first.cluster is not None
    if (
        not (first.cluster.bounded or (is_needed and not first.refuted))
        or first.stopped
        or (first.refuted and not options.keep_going)
    ):
        return first
    has_defaults = options.properties is None and options.budget.max_states is None
    is_optional = has_defaults and bool(first.properties)
    options = options.with_budget(timeout_s=meter.seconds_left())
    options = evolve(options, progress=label_progress(options.progress, "bounded network"))
    if is_optional:
        options = options.with_budget(max_states=BOUNDED_STATES if unbounded.covers_safety else SAFETY_STATES)
    bounded = (run_check if first.refuted else check_bounded)(subject, options)
    return evolve(_merge(first, bounded, is_optional), seconds=meter.seconds)


def check_unbounded(subject: Subject, options: CheckOptions, effort: int | None = None) -> Unbounded:
    """Check the safety properties on an unbounded network only, within the `effort` of `Settings`.

    A violation comes with the constants that its trace needs. Raises Unsupported, SpecError and CallError.
    """
    settings = Settings(
        options.any_crashes, options.keep_going, effort, skips_expensive=options.properties is None
    )
    searches: list[Findings] = []

    @restart_if_outgrown
    def attempt(start_meter: Callable[[], Meter]) -> Result:
        declaration = redeclare(subject) if isinstance(subject, Declaration) else declare(subject)
        require_conditions(declaration)
        instance = _Instance.of(declaration, options, start_meter())
        left = effort and max(1, effort - sum(each.effort for each in searches))
        findings = instance.search(evolve(settings, effort=left, is_wider=bool(searches)))
        searches.append(findings)
        if findings.exploration.violations and not isinstance(subject, Declaration):
            instance, findings = _fit_constants(instance, findings)
        return instance.report(findings)

    result = search_with_widening(attempt, cache(options.start_meter), options, PYTHON_STATES)
    return Unbounded(
        result,
        sum(each.effort for each in searches),
        all(each.covers_safety for each in searches),
        all(each.is_deadlock_free for each in searches),
    )


@frozen
class _Instance:
    """A model with its selected properties. `refined` has only the safety part of each refinement."""

    task: Task
    chosen: Selection
    refined: RefinementCheck
    warnings: tuple[Diagnostic, ...]

    @staticmethod
    def of(declaration: Declaration, options: CheckOptions, meter: Meter) -> _Instance:
        chosen, orders = select_checkable(declaration, options), list_order_warnings(declaration)
        warnings = (*lint_warnings(declaration), *orders)
        refined = refining(declaration, without_fairness(declaration, chosen.refinements, "")[0], meter.poll)
        options = evolve(options, symmetry=options.symmetry and not orders)
        guards = list_guards(declaration, chosen)
        task = Task(
            refined.declaration, chosen.properties, options, meter, False, refined.steps, guards=guards
        )
        return _Instance(task, chosen, refined, warnings)

    def search(self, settings: Settings) -> Findings:
        task, steps = self.task, {step.name: step for step in self.refined.steps}
        system = ReferenceSystem(task.declaration, poll=task.meter.poll)
        properties = (*task.properties, *(task.guards if settings.effort is None else ()))
        goals = [Goal(p.kind, system.predicates([p.name])[0], as_written(p.function)) for p in properties]
        mappings = (mapping for mapping in self.refined.mappings if mapping.name in steps)
        goals += [Goal("refinement", steps[m.name], m.refinement.function) for m in mappings]
        reduction, notes = symmetry_of(task, system, task.checks(system))
        try:
            findings = search_cluster(
                system, goals, reduction.group.sorts if reduction else (), task.meter, settings
            )
        except OutOfBudget as error:
            return Findings(evolve(unexplored(task).exploration, stopped=error.reason), {}, (), notes, 0)
        guards = [
            guard for guard in properties[len(task.properties) :] if guard.name not in findings.undecided
        ]
        notes += (*findings.notes, *warn_of_unreached(guards, findings.exploration))
        return evolve(findings, notes=notes)

    def report(self, findings: Findings) -> Result:
        task, chosen, exploration = self.task, self.chosen, self.refined.added_to(findings.exploration)
        safety: list[Any] = [*chosen.properties, *self.refined.mappings]
        undecided = {p.name: findings.undecided[p.name] for p in safety if p.name in findings.undecided}
        limits = check_exactness(task.declaration, Explored(exploration, ENGINE), task.meter.poll)
        notes = (*findings.notes, *(() if exploration.violations else _explain(undecided)))
        if needed := _find_needed_constants(task, exploration.reached):
            text = f"to replay the witnesses, set {_format_constants(needed)}."
            notes += (Diagnostic(NoteCode.SHORTENED_TRACE, text),)
        result = build_result(
            task.declaration,
            [prop for prop in safety if prop.name not in undecided],
            exploration,
            spec=task.options.name or identify(type(task.declaration.model)),
            engine=ENGINE,
            mode="check",
            deadlock=False,
            notes=(*chosen.notes, *(note for note in notes if isinstance(note.code, NoteCode))),
            warnings=(
                *self.warnings,
                *limits,
                *(note for note in notes if isinstance(note.code, WarningCode)),
            ),
            sorts=tuple((str(sort), sort.size) for sort in findings.sorts),
            advice=task.options.advice,
        )
        selected: list[Any] = [*chosen.properties, *chosen.temporal, *chosen.refinements]
        covered = {prop.name for prop in result.properties}
        bounded = (
            *(prop.name for prop in selected if prop.name not in covered),
            *([DEADLOCK] if chosen.deadlock else []),
        )
        assert result.cluster is not None
        crashes = None if task.options.any_crashes else result.cluster.crashes
        return evolve(
            result, cluster=evolve(result.cluster, crashes=crashes, in_flight=None, bounded=bounded)
        )

    def replay(self, violation: Violation) -> Violation | None:
        system = ReferenceSystem(self.task.declaration)
        trace = Shortener(system, self.task.checks(system), violation.name).replay(violation.behaviour)
        return Violation(violation.name, trace) if trace else None


def _fit_constants(instance: _Instance, findings: Findings) -> tuple[_Instance, Findings]:
    """Move the violations to the smallest instance that has their traces, so that other commands can follow them."""
    task, exploration = instance.task, findings.exploration
    model = task.declaration.model
    needed = _find_needed_constants(task, (*exploration.violations, *exploration.reached))
    larger = raise_bounds(model, tuple(needed.items()))
    text = "the trace was found on an unbounded network. It was shortened, but may not be a shortest one."
    with suppress(SpecError, CallError, Outgrown), task.meter.grace_period():
        fitted = None if larger is None else _Instance.of(declare(larger), task.options, task.meter)
        violations = tuple(filter(None, map(fitted.replay, exploration.violations))) if fitted else ()
        if fitted and len(violations) == len(exploration.violations):
            instance, exploration = fitted, evolve(exploration, violations=violations)
    if instance.task is task:
        text += f" It needs {_format_constants(needed)}." if needed else ""
    notes = (*findings.notes, Diagnostic(NoteCode.SHORTENED_TRACE, text))
    return instance, evolve(findings, exploration=exploration, notes=notes)


def _find_needed_constants(task: Task, traces: Iterable[Violation]) -> dict[str, int]:
    """Return the constants that are too low for some traces, with the least values that suffice."""
    worlds = [move.state for trace in traces for move in trace.behaviour]
    most = {"max_in_flight": max((world.in_flight.total() for world in worlds), default=0)}
    if task.options.any_crashes:
        most["crashes"] = max((world.crashes for world in worlds), default=0)
    return {name: value for name, value in most.items() if value > getattr(task.declaration.model, name)}


def _format_constants(constants: Mapping[str, int]) -> str:
    return " and ".join(f"{name}={value}" for name, value in constants.items())


def _explain(undecided: Mapping[str, Diagnostic]) -> list[Diagnostic]:
    names = defaultdict(list)
    for name, reason in undecided.items():
        names[reason].append(name)
    return [
        Diagnostic(
            reason.code,
            f"the network stays bounded for {_format_names(group)}: "
            f"{reason if len(group) == 1 else reason.replace('it ', 'each ', 1)}.",
        )
        for reason, group in names.items()
    ]


def _merge(first: Result, bounded: Result, is_optional: bool) -> Result:
    """Add to the result of the unbounded search the verdicts of the bounded one for the remaining properties."""
    assert first.cluster is not None
    names = first.cluster.bounded
    reasons = [
        note for note in first.notes if note.code in (NoteCode.BOUNDED_NETWORK, NoteCode.NETWORK_ASSUMPTION)
    ]
    has_violation = bool(bounded.refuted)
    if not first.properties or (has_violation and not first.refuted):
        result = evolve(bounded, notes=tuple(dict.fromkeys((*reasons, *bounded.notes))))
        return (
            result
            if has_violation
            else _add_warning(result, "no property was checked on an unbounded network.")
        )
    added = [prop for prop in bounded.properties if prop.name in names]
    is_cut = is_optional and bounded.stop_reason is StopReason.STATE_LIMIT
    unchecked = [prop.name for prop in added if is_cut and not prop.holds and prop not in bounded.violated]
    decided_steps = {prop.name.removesuffix(STEPS) for prop in first.properties}
    safety = [
        prop.name
        for prop in added
        if prop.kind not in ("deadlock", "temporal", "sometimes") and prop.name not in decided_steps
    ]
    added = [prop for prop in added if prop.name not in unchecked or prop.name in safety]
    properties = (*first.properties, *added)
    warnings = [
        w for w in bounded.warnings if w not in first.warnings and (not is_cut or w.code in LIMIT_CODES)
    ]
    if safety and not has_violation:
        text = (
            f"not decided on an unbounded network: {_format_names(safety)}. A violation may need more messages or "
            "crashes than the bounded search had. Raise `max_in_flight` or `crashes` to cover more."
        )
        warnings.append(Diagnostic(WarningCode.BOUNDED_NETWORK, text))
    cut_short = [note for note in bounded.notes if note.code is NoteCode.RECHECK_CUT_SHORT]
    bounds = {
        bound.bound: bound for bound in (*first.bounds_reached, *(bounded.bounds_reached if added else ()))
    }
    result = evolve(
        first,
        verdict=find_weakest(properties, first.verdict),
        properties=properties,
        actions=() if is_cut else bounded.actions,
        bounds_reached=tuple(bounds.values()),
        stopped=None if is_cut else bounded.stopped,
        larger_bounds=bounded.larger_bounds,
        goals=bounded.goals,
        unfinished_claims=bounded.unfinished_claims,
        notes=(*first.notes, *cut_short, *warnings),
        warnings=(*first.warnings, *warnings),
        places=tuple(dict.fromkeys((*first.places, *bounded.places))),
        cluster=evolve(first.cluster, bounded=tuple(prop.name for prop in added)),
    )
    text = (
        f"not checked: {_format_names(unchecked)}. That needs the search with a bounded network, which found no "
        f"violation in its budget of states. Raise --max-states to finish it, or select properties with --property."
    )
    warning = Diagnostic(WarningCode.BOUNDED_NETWORK, text, is_chosen=unchecked == [DEADLOCK])
    return add_warnings(result, warning) if unchecked else result


def _with_a_crash(subject: Subject) -> Subject:
    """Return a model in which nodes can crash at all."""
    model = subject.model if isinstance(subject, Declaration) else subject
    if not isinstance(model, Cluster) or model.crashes:
        return subject
    crashing = raise_bounds(model, (("crashes", 1),)) if model is subject else None
    if crashing is None:
        raise CallError(
            "call/contradiction",
            f"`{type(model).__name__}` has crashes=0, which cannot be raised",
            instead="Omit --any-crashes.",
        )
    return crashing


def _reads_crashes(declaration: Declaration) -> bool:
    members = (member for cls in type(declaration.model).__mro__ for member in vars(cls).values())
    return "crashes" in find_reads(declaration, *filter(isfunction, members))


def _add_warning(result: Result, text: str) -> Result:
    return add_warnings(result, Diagnostic(WarningCode.BOUNDED_NETWORK, text))


def _format_names(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
