"""Reports the code that no stage has run as a gap: lines of node classes, and the actions of other models.

Code that the model's constants rule out is no gap. A guard shows that, or else the code runs in a variant of the
model, in which a switch is turned, a node is alone, or the constants that the user gave have their defaults. A fault that the model
does not mention rules nothing out, since code that handles it was meant to be checked.
"""

from collections.abc import Collection, Iterator
from contextlib import suppress
from enum import Enum
from functools import partial
from itertools import islice
from typing import Any

from attrs import NOTHING

from checker.checking.accepted import is_accepted
from checker.checking.novel_steps import list_novel_steps
from checker.checking.plan import budgets
from checker.checking.plan.larger_instances import declared_models, list_free, list_sizes, raise_bounds
from checker.checking.plan.recheck import Check, format_constants
from checker.checking.plan.simulation import Simulation
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.frontend.classes import user_classes
from checker.frontend.constants import defaults_of
from checker.frontend.handler_code import Statement, group_unrun, list_statements, trace
from checker.frontend.relaxed import relaxed_constants
from checker.frontend.search_bounds import list_search_bounds
from checker.lang import source
from checker.lang.bounds import SMALLEST_INT
from checker.lang.errors import QuorateError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.introspection import own_annotations
from checker.lang.model import Model, constants_of
from checker.lang.node_handlers import is_generated_cluster, parts_of
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.larger import Larger
from checker.result.result import ActionResult, Result

Free = bool | Collection[str]


def warn_of_unrun_lines(check: Check, free: Free, unrun: Collection[object] | None) -> Iterator[Diagnostic]:
    """Yield the gaps of node classes. `unrun` has the keys of the statements that the stages missed, if any has looked."""
    model, cls = check.model, type(check.model)
    missed = {x for x in list_statements(cls) if unrun is None or x.key in unrun}
    claimed = [constants_of(each) for each in (model, *declared_models(model, free))]

    def list_groups() -> list[list[Statement]]:
        groups = group_unrun(cls, {each.key for each in missed})
        return [[x for x in group if not all(map(x.is_ruled_out, claimed))] for group in groups]

    def list_open() -> set[Statement]:
        return {x for group in list_groups() for x in group if not is_accepted(_warn(x))}

    if list_open():
        missed = _list_missed(check, model, missed, budgets.VARIANT_STEPS if unrun is None else 0)
    groups, left, faults = list_groups(), list_open(), dict[Statement, Larger]()
    for constants, is_declared in _list_variants(model, free) if left else ():
        if left and not check.must_stop() and (variant := raise_bounds(model, constants)) is not None:
            steps = budgets.VARIANT_STEPS if is_declared else budgets.FAULT_STEPS
            is_smaller = any(name in list_sizes(model) and size == 1 for name, size in constants)
            ran = left - _list_missed(
                check, variant, left, 0 if is_smaller else steps
            )  # a lone node gets far
            groups = [[x for x in group if not (is_declared and x in ran)] for group in groups]
            left, faults = left - ran, faults | dict.fromkeys(ran, constants)
    for group in groups:
        warnings = [_warn(each, faults.get(each, ())) for each in group]
        firsts = {(each.code, is_accepted(each)): each for each in reversed(warnings)}
        yield from reversed(firsts.values())


def _warn(statement: Statement, faults: Larger = ()) -> Diagnostic:
    text = source.node_text(statement.at.file, statement.node).partition("\n")[0]
    if faults:
        advice = f"It runs with {format_constants(faults)}. Declare that in the model, or else declare the default, to say that you assume it."
        return Diagnostic(WarningCode.FAULT_NOT_INJECTED, f"`{text}` never ran. {advice}", statement.at)
    threshold = next(
        (f"give `{x}`" for x in statement.list_thresholds()), "make that a `Constant`, and give it"
    )
    advice = f"If it waits for a threshold, {threshold} a small value in the model. If it cannot run, mark it `# pragma: no cover`."
    return Diagnostic(WarningCode.CODE_NOT_RUN, f"`{text}` never ran. {advice}", statement.at)


def _list_missed(check: Check, model: Model[Any], statements: set[Statement], steps: int) -> set[Statement]:
    """Return the statements that neither a simulation of `steps` steps nor a short search runs."""
    tracer, effects = trace([*statements]), {each.key for each in statements if each.has_effect}
    is_done = partial(tracer.unrun.isdisjoint, effects)

    @restart_if_outgrown
    def search() -> None:
        found = list_novel_steps(_make_system(check, model), budgets.NOVEL_STATES)
        any(is_done() for _ in islice(found, budgets.NOVEL_STEPS))

    with suppress(QuorateError):
        if steps:
            simulation = Simulation(model, (), {}, check.options_for((), (), label="simulation"), free=True)
            simulation.visit(tracer.monitoring, is_done, steps, in_place=True)
    with suppress(QuorateError), tracer.monitoring():  # declaring a model takes steps too, and memoizes them
        if not is_done():
            search()
    return {each for each in statements if each.key in tracer.unrun}


def list_untaken(result: Result, cls: type[Any]) -> list[ActionResult]:
    """Return the actions that a bound may have kept from being taken. A cluster's own are covered by its lines."""
    taken = {name for attempt in result.larger_bounds for name in attempt.taken}
    if (
        result.cluster is not None
        or not result.has_passed
        or not (result.bounds_reached or list_search_bounds(cls))
    ):
        return []
    is_reported = any(warning.code is WarningCode.ACTION_NOT_TAKEN for warning in result.warnings)
    return [x for x in result.actions if is_reported and not (x.taken or x.optional or x.name in taken)]


def warn_of_untaken_actions(check: Check, free: Free, result: Result) -> Iterator[Diagnostic]:
    """Yield the gaps of a model without node classes."""
    left = {action.name: action for action in list_untaken(result, type(check.model))}

    @restart_if_outgrown
    def search(model: Model[Any]) -> None:
        system = _make_system(check, model)
        for _, action, _ in list_novel_steps(system, budgets.NOVEL_STATES):
            left.pop(system.action_names[action], None)

    for constants, _ in _list_variants(check.model, free) if left else ():
        if left and not check.must_stop() and (variant := raise_bounds(check.model, constants)) is not None:
            with suppress(QuorateError):
                search(variant)
    for name, action in left.items():
        text = f"{action.title or f'`{name}`'} was never taken. No search got there within its bounds. Raise them, or lower the threshold that it waits for."
        yield Diagnostic(WarningCode.CODE_NOT_RUN, text, dict(result.places).get(name))


def _make_system(check: Check, model: Model[Any]) -> ReferenceSystem:
    return ReferenceSystem(declare(model), poll=check.options_for((), ()).start_meter().poll)


def list_written_constants(cls: type[Any]) -> set[str]:
    """Return the constants that a spec declares itself, unlike those that it only inherits from the language."""
    written = {name for x in user_classes(cls) if not is_generated_cluster(x) for name in own_annotations(x)}
    return written | {name for part in parts_of(cls) for name in part.code.__quorate_constants__}


def _list_variants(model: Model[Any], free: Free) -> Iterator[tuple[Larger, bool]]:
    """Yield changes of the constants, each with whether the user has chosen the values that it replaces."""
    cls, own, marks = type(model), constants_of(model), relaxed_constants(type(model))
    if parts_of(cls):
        yield from ((((name, 1),), True) for name, size in list_sizes(model).items() if size > 1)
    given, defaults = own.keys() - list_free(model, free), defaults_of(cls)
    if given:
        yield (
            tuple((name, defaults[name]) for name in own if name in given and defaults[name] is not NOTHING),
            True,
        )
    written = given | list_written_constants(cls)
    changes: list[tuple[str, Any]] = []
    for name, value in own.items():
        if name in marks:
            changes += [(name, marks[name].value)] if marks[name].is_weaker(marks[name].value, value) else []
        elif isinstance(value, bool | Enum) and name in written:
            others = [not value] if isinstance(value, bool) else [x for x in type(value) if x is not value]
            changes += [(name, other) for other in others]
        elif value == 0 and name in written:
            changes.append((name, -1 if name == SMALLEST_INT else 1))
    declared = [pair for pair in changes if pair[0] in written]
    yield from (((pair,), True) for pair in declared)
    if len(switched_on := {name: value for name, value in declared if not own[name] or name in marks}) > 1:
        yield tuple(switched_on.items()), True
    yield from (((pair,), False) for pair in changes if pair[0] not in written)
