"""A search of a model whose coroutines are run, with the verdicts, notes and warnings that only such a model has."""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from types import CodeType
from typing import Any, cast

from attrs import evolve

from checker.checking.task import Explored, Task
from checker.coroutines.declaration import Tabulation
from checker.coroutines.hangs import HangFinder
from checker.coroutines.snapshots import has_immutable_part, thaw
from checker.coroutines.step import format_duration
from checker.coroutines.tables import Tables
from checker.diagnostics import Diagnostic, NoteCode, StopReason, WarningCode
from checker.display.process_view import format_place
from checker.explore.exploration import Exploration, TemporalOutcome
from checker.explore.reference.clocks import CLOCK, find_services
from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.vacuity import untested_properties
from checker.explore.search import Search
from checker.explore.simulate import Simulation
from checker.explore.system import OutOfBudget
from checker.frontend.owners import Owner, owner_of
from checker.frontend.processes import REQUESTED
from checker.lang import source
from checker.lang.bounds import Crashes
from checker.lang.errors import Location, SpecError, counted, suggestion
from checker.lang.processes import Service
from checker.lang.thawed import Iteration

WIDENING_WORK = 40_000
"""The budget of a search with raised caps, in steps that are rerun: a few seconds."""

NOT_CHECKED = "not checked: liveness and refinement need processes that can be lowered"


def search_tables(task: Task) -> Explored:
    """Search, or walk at random. Raises SpecError if the options need compiled code."""
    options, tabulation = task.options, cast(Tabulation, task.declaration.tabulation)
    if options.engine == "native" or options.compact_bits or options.ray or options.disk:
        raise describe_obstacles(tabulation.obstacles, "native/processes", "The native engine")
    system = ReferenceSystem(task.declaration, options.seed, task.meter.poll)
    tabulation.tables.context.poll = _limit_reruns(task, tabulation)
    checks, warnings = task.checks(system), list[Diagnostic]()
    try:
        if (walks := options.walks) is not None:
            seed = options.seed or 0
            exploration = Simulation(system, checks, task.meter, walks.behaviours, walks.depth, seed).run()
        else:
            search = Search(system, checks, task.meter, options.search, keep_going=options.keep_going)
            exploration = search.run()
            if exploration.complete and (options.keep_going or not exploration.violations):
                exploration = _find_hangs(HangFinder(tabulation, system, checks, search.states), exploration)
            if (
                exploration.complete
                and not exploration.bounds
                and not tabulation.tables.context.facts.sharing
            ):
                names = {each.name for each in checks.always} - {each.name for each in exploration.violations}
                warnings += untested_properties(system, names - tabulation.at_end.keys(), search.states)
    finally:
        tabulation.tables.context.poll = lambda: None
    skipped = tuple(TemporalOutcome(prop.name, None, NOT_CHECKED) for prop in task.declaration.temporal)
    exploration = evolve(exploration, findings=(*exploration.findings, *skipped))
    has_failed = bool(exploration.violations) and not exploration.complete
    notes = list(_list_notes(tabulation, has_failed=has_failed))
    if has_failed:  # the limits of a pass do not matter
        return Explored(
            exploration, "tables", (), (*notes, *_list_replacements(tabulation.tables, as_notes=True))
        )
    warnings += dict.fromkeys(_list_warnings(tabulation.tables, exploration))
    replacements = list(_list_replacements(tabulation.tables, as_notes=False))
    notes += (each for each in replacements if isinstance(each.code, NoteCode))
    warnings += (each for each in replacements if isinstance(each.code, WarningCode))
    return Explored(exploration, "tables", (), tuple(notes), tuple(warnings))


def _limit_reruns(task: Task, tabulation: Tabulation) -> Callable[[], None]:
    """Return the poll before each rerun. A search with raised caps is optional, and its rows cost more than its states."""
    is_optional = tabulation.level > 0 and task.options.budget.max_states is None and not task.options.walks
    machines = tabulation.tables.machines

    def poll() -> None:
        task.meter.poll()
        if is_optional and sum(machine.work for machine in machines) > WIDENING_WORK:
            raise OutOfBudget(Diagnostic(StopReason.STATE_LIMIT, "the wider search has used up its reruns"))

    return poll


def describe_obstacles(obstacles: Sequence[Any], code: str, subject: str) -> SpecError:
    """Return the error of a tool that needs lowered processes. It lists what stands in the way."""
    first, *others = obstacles
    why = f"{subject} needs the processes translated into actions. `quorate check` runs them as they are."
    error = SpecError(code, first.what, why=f"{why} {first.why}".strip(), instead=first.instead, at=first.at)
    error.others = tuple(others)
    return error


def _find_hangs(finder: HangFinder, exploration: Exploration) -> Exploration:
    try:
        return finder.add_findings(exploration)
    except OutOfBudget as spent:
        undecided = tuple(TemporalOutcome(name, None, str(spent.reason)) for name in finder.names)
        return evolve(exploration, findings=undecided, stopped=spent.reason)


def _list_notes(tabulation: Tabulation, *, has_failed: bool) -> Iterator[Diagnostic]:
    first, context = tabulation.obstacles[0], tabulation.tables.context
    where = f" ({format_place(first.at)})" if first.at else ""
    is_doubtful = first.code in (
        "process/name",
        "process/arguments",
        "process/await",
    )  # the code has just run
    what = "the translation cannot resolve this" if is_doubtful else first.what
    reason = f"as {first.what}" if first is REQUESTED else f"not lowered to actions{where}: {what}"
    yield Diagnostic(NoteCode.COROUTINES_RUN, f"the processes were run as they are, {reason}.", first.at)
    if (sharing := context.facts.sharing) and (sharing.code is NoteCode.ONE_HEAP or has_failed):
        yield Diagnostic(NoteCode.ONE_HEAP, sharing)
    if context.has_object_sets and not has_failed:
        text = "a set outside the state, such as the tasks that a TaskGroup cancels, has only one order."
        yield Diagnostic(NoteCode.REPLACED, text)
    if context.private and len(tabulation.tables.machines) > 1:
        text = f"each process has its own copy of the state that packages keep: {', '.join(context.private)}."
        yield Diagnostic(NoteCode.REPLACED, text)


def _list_replacements(tables: Tables, *, as_notes: bool) -> Iterator[Diagnostic]:
    groups, (pauses, seconds) = defaultdict(list), tables.context.pauses
    for name, how in tables.context.replaced.items():
        groups[how].append(f"`{name}`")
    texts = {
        "fresh": "replaced by repeatable stand-ins: {}. Ids never collide.",
        "unused": "replaced by a virtual clock, on which nothing depends: {}.",
        "exhausted": "every outcome of {} was explored.",
        "sampled": "the outcomes of {} were sampled, not exhausted. Use `choose` for the values that matter.",
        "clock": "the readings of {} were sampled, not exhausted. The virtual clock advances when a timer fires, and by "
        f"{counted(pauses, 'pause')} of {format_duration(seconds)} before your own code reads it; `Pauses` changes that. "
        "For drift, use a `Clock`.",
    }
    for how, names in groups.items():
        is_limit = how in ("sampled", "clock") and not as_notes
        yield Diagnostic(
            WarningCode.SAMPLED if is_limit else NoteCode.REPLACED, texts[how].format(", ".join(names))
        )


def _list_warnings(tables: Tables, exploration: Exploration) -> Iterator[Diagnostic]:
    context, mover = tables.context, tables.mover
    yield from context.warnings.values()
    if (
        context.facts.sharing
        and len(tables.instances) > 1
        and isinstance(context.facts.sharing.code, WarningCode)
    ):
        yield context.facts.sharing
    yield from _check_services(tables)
    for path, fault in context.layout.misfits.items():
        text = f"`{path}` is declared as `{fault.expected}`, but holds a `{fault.value.__name__}`."
        yield Diagnostic(WarningCode.SUSPICIOUS_CODE, text)
    yield from _check_labels(tables) if exploration.complete else ()
    yield from _check_identity_tests(tables)
    for number, budget in enumerate(tables.budgets) if exploration.complete else ():
        if budget.limit and budget.mark.targets and number not in mover.used:
            text = f"`{budget.name}` injects no fault. No step fits {', '.join(budget.mark.targets)}."
            yield Diagnostic(
                WarningCode.FAULT_NOT_INJECTED, text, source.at_field(type(context.model), budget.name)
            )
    marks = {type(budget.mark) for budget in tables.budgets if budget.limit}
    advice = "declare the constant `timeouts: int = 1`"
    unexpired = [at for at, has_passed in mover.deadlines.items() if not has_passed]
    for at in unexpired:
        text = f"the timeout{f' at {format_place(at)}' if at else ''} never interrupts the waits inside it. No fault is aimed at it; {advice}."
        yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at)
    yield from _check_handlers(tables) if mover.calls and not unexpired else ()
    for name in dict.fromkeys(
        each.process for each in tables.instances if each.restart and Crashes not in marks
    ):
        text = f"`{name}` never restarts. No process crashes; declare the constant `crashes: int = 1`."
        yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text)


def _check_identity_tests(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of `is` on a field that holds immutable values, of which the state keeps no identity."""
    layout = tables.context.layout
    for code, node in _list_user_nodes(tables):
        if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is | ast.IsNot):
            sides = [ast.unparse(side) for side in (node.left, node.comparators[0])]
            is_singleton = any(re.search(r"^(None|True|False|\w+\.[A-Z][A-Z_\d]*)$", side) for side in sides)
            fields = {name for side in sides for name in re.findall(r"\.(\w+)", side)} & layout.indices.keys()
            snapshots = (
                snapshot for name in fields - layout.live for snapshot in layout.values[layout.indices[name]]
            )
            if not is_singleton and any(map(has_immutable_part, snapshots)):
                at = Location(code.co_filename, node.lineno)
                text = f"{format_place(at)} tests identity. The state does not store which equal values are one object."
                yield Diagnostic(WarningCode.MODEL_LIMIT, text, at)


def _list_user_nodes(tables: Tables) -> Iterator[tuple[CodeType, ast.AST]]:
    """Yield the syntax of the user's functions that have run."""
    for code in tables.context.statics.codes.values():
        node = source.code_node(code) if owner_of(code.co_filename) is Owner.USER else None
        yield from ((code, each) for each in (ast.walk(node) if node else ()))


def _check_handlers(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of each handler for a failed call, in the user's code that has run, whose errors nothing raises."""
    raised = {base.__name__ for cls in tables.mover.errors for base in cls.__mro__}
    for code, handler in _list_user_nodes(tables):
        if isinstance(handler, ast.ExceptHandler):
            names = {
                getattr(each, "id", None) or getattr(each, "attr", "")
                for each in ast.walk(handler.type or ast.Pass())
            }
            if (expected := sorted(names & {"TimeoutError", "ConnectionError"})) and names.isdisjoint(raised):
                at, name = Location(code.co_filename, handler.lineno), expected[-1]
                if name != "TimeoutError" or not tables.mover.deadlines:
                    text = (
                        f"the handler for {name} at {format_place(at)} never runs for a fault. Declare a constant "
                        f"such as `faults: Annotated[int, Timeouts(raises={name})] = 1`."
                    )
                    yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at)


def _check_labels(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of a label that a property tests in vain. Raises SpecError if no await that has been seen could have it."""
    context = tables.context
    for label in [label for label in context.tested_labels if label not in context.labels]:
        files = {code.co_filename for code in context.statics.user_names.values()}
        pattern = re.compile(rf"""(step\(|label\s*=)\s*(["']{re.escape(label)}["']|[^\s"')])""")
        if not any(pattern.search(source.module_text(file)) for file in files):
            raise SpecError(
                "process/label",
                f"at(...) tests the label `{label}`, which no await has",
                instead=suggestion(label, context.labels),
                at=source.at_class(type(context.model)),
            )
        text = f"a property tests the label `{label}`, at which no process ever waits."
        yield Diagnostic(WarningCode.VACUOUS_PROPERTY, text)


def _check_services(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of keys that never expire, and of clocks that have stopped."""
    layout, expiring, stopped = tables.context.layout, dict[str, None](), dict[str, None]()
    for name, values in zip(layout.names, layout.values, strict=False):
        kind = getattr(dict(layout.kind.fields)[name], "cls", None)
        sample = thaw(next(iter(values)), Iteration()) if values and name not in layout.live else None
        has_ttls = any(hasattr(each, "ttls") for _, each in find_services(sample, f".{Service.__name__}"))
        if (not has_ttls and not any(find_services(sample, CLOCK))) or (kind is None and sample is None):
            continue
        for snapshot in values:
            value = thaw(snapshot, Iteration())
            services = find_services(value, f".{Service.__name__}", name)
            expiring |= {path: None for path, each in services if getattr(each, "ttls", None)}
            stopped |= {
                path: None for path, each in find_services(value, CLOCK, name) if each.now >= each.horizon
            }
    has_tick = any(code.co_name == "tick" for code in tables.context.statics.codes.values())
    for path in () if has_tick else expiring:
        text = f"the keys of `{path}` never expire. Add an action that calls `s.{path}.tick()`."
        yield Diagnostic(WarningCode.NO_EXPIRY, text)
    for path in stopped:
        text = (
            f"`{path}` stops at its horizon. A deadline beyond it never passes; check with a later one too."
        )
        yield Diagnostic(WarningCode.CLOCK_HORIZON, text)
