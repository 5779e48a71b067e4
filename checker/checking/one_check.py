"""Runs a single check of a model, from selecting the properties to building the result.

    CheckOptions ──► select ──► refining ──► Task ──► explore ──► build_result ──► Result

Follow-up checks, such as those with larger bounds, are the caller's job.
"""

from collections.abc import Callable
from contextlib import nullcontext, suppress
from functools import cache
from itertools import count
from typing import Any

from attrs import evolve

from checker.checking import widening
from checker.checking.caveats import lint_warnings, warn_of_unreached
from checker.checking.engines import NATIVE_OBSTACLES, is_native_obstacle
from checker.checking.error_trace import attach_error_trace
from checker.checking.exactness import check_exactness, reject_approximations, warn_of_untried_orders
from checker.checking.refinement_bounds import warn_of_unmatched_steps
from checker.checking.selection import (
    NOT_ASKED,
    Selection,
    list_guards,
    only_safety,
    select,
    without_temporal,
)
from checker.checking.service_limits import describe_service_limits, warn_of_service_limits
from checker.checking.task import Task, Trial
from checker.checking.time_limits import explore_with_time_limits
from checker.checking.verdicts import build_result
from checker.checking.widening import search_with_widening
from checker.engine.declare import declare, declare_tabulated, redeclare
from checker.engine.reference.clocks import CLOCK, service_types
from checker.engine.reference.hangs import list_hidden_properties
from checker.engine.search.budget import Meter
from checker.engine.search.options import CheckOptions
from checker.engine.search.search import DEADLOCK
from checker.engine.search.stopwatch import timed
from checker.engine.symmetry.named_members import order_dependent_choices
from checker.engine.temporal.check import liveness_of
from checker.engine.temporal.hidden_deadlocks import warn_of_unchecked_hangs
from checker.engine.temporal.refinement.check import refining
from checker.engine.temporal.refinement.fairness import fairness_of, without_fairness
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.processes import has_blocking_process, is_lowering_obstacle
from checker.frontend.reader import has_processes
from checker.lang.errors import Problem, QuorateError, SpecError
from checker.lang.guesses import cap_level, restart_if_outgrown
from checker.lang.hints import sort_sizes
from checker.lang.model import Model, constants_of, identify
from checker.lang.type_parts import all_parts
from checker.lang.types import BagType, MapType, SetType, SortType
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode, all_with_code
from checker.result.result import Result

OUTGROWN = (
    "the search in {folder} was started again from the initial states: it reached a value that its saved states "
    "had no room for. Explicit bounds and Literal types prevent this."
)

UNGUARDED = Diagnostic(
    WarningCode.VACUOUS_PROPERTY,
    "the selected properties may hold vacuously: the saved search did not look for the other `sometimes` "
    "properties. A new search does.",
)


def run_check(
    model: Model[Any] | Declaration,
    options: CheckOptions,
    *,
    compare: bool = True,
    trial: Trial | None = None,
    meter: Meter | None = None,
) -> Result:
    """Explore every reachable state of a model or declaration, and decide its properties.

    A follow-up that only looks for a counterexample need not `compare` the model with the real code again. One that
    continues an earlier search shares its `trial` and its `meter`.
    Raises SpecError for an error in the spec and CallError for invalid arguments.
    """
    start_meter = cache(lambda: meter or options.start_meter())  # all attempts share one budget
    start_meter()  # which includes the probe
    attempts, obstacles, trial = count(), list[Problem](), trial or Trial()
    prefers_tables = options.engine == "auto"
    needs_native = options.engine == "native" or options.is_large

    @restart_if_outgrown
    def attempt(start_meter: Callable[[], Meter]) -> Result:
        number = next(attempts)
        if isinstance(model, Declaration):
            return check(redeclare(model), start_meter, number)
        declaration = declare_tabulated(model, tuple(obstacles)) if obstacles else declare_for(model, options)
        obstacles[:] = declaration.tabulation.obstacles if declaration.tabulation else ()
        if lowering_of(declaration.model) is None or needs_native:
            return check(declaration, start_meter, number)
        may_tabulate = prefers_tables and loses_nothing(declaration, options)
        try:
            if may_tabulate and number == 1 and not cap_level.get():
                _require_compilable(declaration)  # each further restart would cost more than finding out now
            return check(declaration, start_meter, number, may_tabulate=may_tabulate)
        except SpecError as error:
            if not (is_lowering_obstacle(error) or is_native_obstacle(error)):
                raise
            obstacles.extend(error.problems)
        return check(declare_tabulated(model, tuple(obstacles)), start_meter, number)

    def check(
        declaration: Declaration, start_meter: Callable[[], Meter], number: int, *, may_tabulate: bool = False
    ) -> Result:
        disk = options.disk
        if number > 0 and disk is not None and disk.resume:
            from checker.engine.native.partitions import checkpoint

            if not checkpoint.exists(disk.folder):  # a search that outgrows a guess deletes its states
                note = Diagnostic(NoteCode.SEARCH_RESTARTED, OUTGROWN.format(folder=disk.folder))
                return _check(
                    declaration,
                    evolve(options, disk=evolve(disk, resume=False)),
                    start_meter,
                    compare,
                    trial,
                    note,
                )
        try:
            return _check(declaration, options, start_meter, compare, trial, may_tabulate=may_tabulate)
        except SpecError as error:
            if error.problem.code != "symmetry/broken" or options.is_large:  # a stored search cannot drop it
                raise
            note = Diagnostic(NoteCode.NO_SYMMETRY, f"no symmetry: {error.problem.what}.", error.problem.at)
        unreduced = evolve(options, symmetry=False)
        return _check(declaration, unreduced, start_meter, compare, trial, note, may_tabulate=may_tabulate)

    is_blocking = has_blocking_process(type(model.model if isinstance(model, Declaration) else model))
    if is_blocking and isinstance(model, Model):
        return widening.search_with_pauses(attempt, start_meter, options)
    states = widening.BLOCKING_STATES if is_blocking else widening.PYTHON_STATES
    result = search_with_widening(attempt, start_meter, options, states)
    is_cut = not result.violated and any(bound.guessed for bound in result.bounds_reached)
    if is_cut and obstacles and all(each.code.startswith(NATIVE_OBSTACLES) for each in obstacles):
        obstacles.clear()  # the tables have lower caps than the slow search that they were to replace
        prefers_tables = False
        return search_with_widening(attempt, start_meter, options, states)
    return result


@timed("loading")
def declare_for(model: Model[Any], options: CheckOptions) -> Declaration:
    """Declare a model for the engine that the options name."""
    is_requested = options.engine == "asyncio" and has_processes(model)
    return declare_tabulated(model) if is_requested else declare(model)


@timed("compiling")
def _require_compilable(declaration: Declaration) -> None:
    from checker.compiler.compile_model import compile_model  # small models never need this import

    compile_model(declaration.without_lemmas())


def loses_nothing(declaration: Declaration, options: CheckOptions) -> bool:
    """True if running the coroutines checks as much as the slow search of the lowered actions would."""
    has_claims = declaration.temporal or declaration.refinements or options.lemmas
    return not has_claims and not service_types(declaration, CLOCK)


def _check(
    declaration: Declaration,
    options: CheckOptions,
    start_meter: Callable[[], Meter],
    compare: bool,
    trial: Trial,
    *given: Diagnostic,
    may_tabulate: bool = False,
) -> Result:
    lints, notes = lint_warnings(declaration) if options.explains else (), given
    orders = () if declaration.tabulation else list_order_warnings(declaration)
    warnings = (*lints, *orders)
    chosen = select_checkable(declaration, options)
    meter = start_meter()
    if trial.budget is not None and not cap_level.get():
        meter = meter.with_budget(trial.budget)
    refined = refining(declaration.without_lemmas(but=chosen.properties), chosen.refinements, meter.poll)
    declaration = refined.declaration
    abstract_fairness = fairness_of(refined.mappings) if options.temporal and not options.compact_bits else ()
    temporal = (*chosen.temporal, *abstract_fairness)
    guards = list_guards(declaration, chosen)
    if guards and _resumes_without_guards(options, chosen):
        guards, warnings = (), (*warnings, UNGUARDED)
    names = [*([DEADLOCK] if chosen.deadlock else []), *(prop.name for prop in (*chosen.properties, *guards))]
    hangs = list_hidden_properties(declaration, names) if options.hangs else ()
    if hangs and options.is_large:
        reason = "That needs the state graph, which --compact, --disk and --ray do not keep."
        hangs, warnings = (), (*warnings, warn_of_unchecked_hangs(hangs, reason))
    liveness = None
    if not declaration.tabulation:
        liveness = liveness_of(
            declaration, temporal, symmetry=options.symmetry, cut_loops=options.cut_loops, hangs=hangs
        )
    task = Task(
        declaration=declaration,
        properties=chosen.properties,
        guards=guards,
        options=options,
        meter=meter,
        deadlock=chosen.deadlock,
        refinements=refined.steps,
        may_tabulate=may_tabulate,
        trial=trial,
        temporal=temporal,
        liveness=liveness,
    )
    with attach_error_trace(declaration, meter) if options.explains else nullcontext():
        explored = explore_with_time_limits(task)
        limits = check_exactness(declaration, explored, meter.poll) if compare else ()
    if may_tabulate:
        reject_approximations(declaration, limits)
    if not explored.exploration.violations:
        notes += all_with_code(NoteCode.SERVICE_LIMIT, describe_service_limits(declaration))
        warnings += tuple(warn_of_service_limits(declaration, is_complete=explored.exploration.complete))
        if refined.mappings and explored.exploration.bounds and options.cut_loops:
            warnings += tuple(
                warn_of_unmatched_steps(refined.mappings, explored.exploration.bounds, meter.poll)
            )
        # Generated code leaves to CPython every step in which an order may matter.
        if explored.engine != "native" or explored.exploration.left_to_python:
            untried = tuple(warn_of_untried_orders(declaration, *(x.abstract for x in refined.mappings)))
            may_compile = options.engine == "auto" and explored.engine == "python" and not explored.not_native
            if untried and may_compile:
                with suppress(QuorateError):
                    return _check(
                        declaration, evolve(options, engine="native"), start_meter, compare, trial, *given
                    )
            warnings += untried
    # With immutable types, the native engine warns of the same choice.
    reported = () if declaration.plain else {warning.code for warning in orders}
    warnings += tuple(warning for warning in explored.warnings if warning.code not in reported)
    return build_result(
        declaration,
        [*chosen.properties, *chosen.temporal, *refined.mappings],
        refined.added_to(explored.exploration),
        spec=options.name or identify(type(declaration.model)),
        engine=explored.engine,
        mode="check",
        deadlock=chosen.deadlock,
        notes=(*notes, *chosen.notes, *explored.notes),
        warnings=(*warnings, *limits, *warn_of_unreached(guards, explored.exploration)),
        not_native=explored.not_native,
        sorts=explored.sorts,
        advice=options.advice,
        explains=options.explains,
    )


def _resumes_without_guards(options: CheckOptions, chosen: Selection) -> bool:
    """True for a search that an earlier release has saved, with only the selected `sometimes` properties."""
    if options.disk is None or not options.disk.resume:
        return False
    from checker.engine.native.partitions import checkpoint

    saved = checkpoint.read(options.disk.folder).asked.get("sometimes")
    selected = sum(prop.kind == "sometimes" for prop in chosen.properties)
    return saved is not None and saved.bit_count() == selected


def list_order_warnings(declaration: Declaration) -> tuple[Diagnostic, ...]:
    """Return a warning for each action whose choice depends on an order that no engine varies.

    In a plain spec, that is the order of a `Map`, of a frozenset of integers, or of a set of a sort's members.
    """
    parts = all_parts(declaration.state, *(each.type for each in declaration.constants))
    is_fixed = (
        isinstance(x, SortType | BagType) or (isinstance(x, MapType | SetType) and not x.mutable)
        for x in parts
    )
    if (
        declaration.plain
        and not any(is_fixed)
        and not sort_sizes(type(model := declaration.model), constants_of(model))
    ):
        return ()
    texts = (
        f"{choice}: the other choices are not explored. Make the choice a parameter of the action."
        for choice in order_dependent_choices(declaration.without_lemmas())
    )
    return all_with_code(WarningCode.ORDER_DEPENDENT_CHOICE, texts)


def select_checkable(declaration: Declaration, options: CheckOptions) -> Selection:
    """Select the properties to check, dropping those that are turned off or that this search cannot decide."""
    chosen = select(declaration, options.properties, options.deadlock, lemmas=options.lemmas)
    if not options.temporal:
        why = NOT_ASKED
        chosen = without_temporal(chosen, options.properties)
    elif options.compact_bits:
        why = "--compact does not store the state graph"
        chosen = only_safety(chosen, options.properties, why)
    else:
        return chosen
    parts, left_out = without_fairness(declaration, chosen.refinements, why)
    return evolve(chosen, refinements=parts, notes=(*chosen.notes, *left_out))
