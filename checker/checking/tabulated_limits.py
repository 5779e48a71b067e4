"""The notes and warnings of a model whose coroutines were run: what was replaced, sampled or never exercised."""

import ast
import builtins
import re
from collections import defaultdict
from collections.abc import Iterator
from enum import Enum
from functools import partial
from inspect import getmodule
from types import CodeType
from typing import Any

from checker.checking.service_limits import find_node_reading, warn_of_exact_clocks, warn_of_terminated_keys
from checker.engine.asyncio.context import is_in_package
from checker.engine.asyncio.declaration import Tabulation
from checker.engine.asyncio.shared_state import Value
from checker.engine.asyncio.snapshots import has_immutable_part, thaw
from checker.engine.asyncio.step import format_duration
from checker.engine.asyncio.tables import Tables
from checker.engine.reference.clocks import CLOCK, LOCKING_TABLE, find_services
from checker.frontend.display.process_view import format_place
from checker.frontend.orders import BUILT_SET
from checker.frontend.processes import REQUESTED
from checker.frontend.references import static_value
from checker.lang import source
from checker.lang.bounds import Crashes, Timeouts
from checker.lang.errors import Location, SpecError, counted, suggestion
from checker.lang.owners import Owner, is_spec_file, owner_of
from checker.lang.processes import Service
from checker.lang.thawed import Iteration
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.exploration import Exploration


def list_notes(tabulation: Tabulation, *, has_failed: bool) -> Iterator[Diagnostic]:
    """Say how the processes were checked, and why."""
    first, context = tabulation.obstacles[0], tabulation.tables.context
    where = f" ({format_place(first.at)})" if first.at else ""
    # The code has just run, so whatever name the translation has missed does exist.
    is_doubtful = first.code in ("process/name", "process/arguments", "process/await")
    what = "the translation cannot resolve this" if is_doubtful else first.what
    reason = f"as {first.what}" if first is REQUESTED else f"not compiled{where}: {what}"
    yield Diagnostic(NoteCode.COROUTINES_RUN, f"the processes were run as they are, {reason}.", first.at)
    if (sharing := context.facts.sharing) and (sharing.code is NoteCode.ONE_HEAP or has_failed):
        yield Diagnostic(NoteCode.ONE_HEAP, sharing)
    if context.has_object_sets and not has_failed:
        text = "a set outside the state, such as the tasks that a TaskGroup cancels, has only one order."
        yield Diagnostic(NoteCode.REPLACED, text)
    if context.internals and not has_failed:
        text = f"the calls that installed packages make meet {counted(len(context.internals), 'limit')} of the check, which --verbose lists."
        yield from (Diagnostic(NoteCode.SERVICE_LIMIT, text), *context.internals.values())
    if context.private and len(tabulation.tables.machines) > 1:
        text = f"each process has its own copy of the state that packages keep: {', '.join(context.private)}."
        yield Diagnostic(NoteCode.REPLACED, text)


def list_replacements(tables: Tables, *, as_notes: bool) -> Iterator[Diagnostic]:
    """Name the functions that were replaced. Sampling is a warning, unless there is no pass to qualify."""
    pauses, seconds = tables.context.pauses
    if tables.context.skipped_pauses is not None:
        pauses = 0
    groups = defaultdict(list)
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
        is_internal = (
            how == "clock" and tables.context.programs is not None and tables.context.is_clock_internal
        )
        is_limit = how in ("sampled", "clock") and not as_notes and not is_internal
        # No outcome is left out if all were explored, or if nothing has used the value.
        note = NoteCode.REPLACED_EXACTLY if how in ("unused", "exhausted") else NoteCode.REPLACED
        yield Diagnostic(WarningCode.SAMPLED if is_limit else note, texts[how].format(", ".join(names)))


def list_warnings(tabulation: Tabulation, exploration: Exploration) -> Iterator[Diagnostic]:
    """Yield the limits that can hide a bug."""
    tables = tabulation.tables
    context, mover = tables.context, tables.mover
    for obstacle in tabulation.obstacles:
        is_reported = any(
            each.code is WarningCode.ORDER_DEPENDENT_CHOICE for each in context.warnings.values()
        )
        is_sampled = context.has_sampled_order or obstacle.what.endswith(BUILT_SET)
        if obstacle.code == "action/order-dependent" and obstacle.at and is_sampled and not is_reported:
            context.warn_of_order(obstacle.at)  # the lowered model has tried more orders, and one differed
    yield from context.warnings.values()
    yield from (Diagnostic(WarningCode.MODEL_LIMIT, text) for text in context.statics.limits)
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
    if exploration.complete:
        yield from _check_labels(tables)
        yield from warn_of_terminated_keys(tabulation.list_codes(), partial(_is_never_locked, tables))
        yield from _check_drift(tabulation)
    yield from _check_identity_tests(tables)
    if exploration.complete:
        for number, budget in enumerate(tables.budgets):
            if budget.limit and budget.mark.targets and number not in mover.used:
                text = f"`{budget.name}` injects no fault. No step fits {', '.join(budget.mark.targets)}."
                yield Diagnostic(
                    WarningCode.FAULT_NOT_INJECTED, text, source.at_field(type(context.model), budget.name)
                )
    marks = {type(budget.mark) for budget in tables.budgets if budget.limit}
    chosen = {type(budget.mark) for budget in tables.budgets if not budget.limit}
    advice = "declare the constant `timeouts: int = 1`"
    unexpired = [at for at, has_passed in mover.deadlines.items() if not has_passed]
    for at in unexpired:
        text = f"the timeout{f' at {format_place(at)}' if at else ''} expires only if all processes are blocked. No fault is aimed at it; {advice}."
        yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at, is_chosen=Timeouts in chosen)
    if mover.calls and not unexpired:
        yield from _check_handlers(tables, is_chosen=Timeouts in chosen)
    restartable = dict.fromkeys(instance.process for instance in tables.instances if instance.restart)
    if Crashes not in marks:
        for name in restartable:
            text = f"`{name}` never restarts. No process crashes; declare the constant `crashes: int = 1`."
            at = source.at_function(getattr(type(context.model), name))
            yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at, is_chosen=Crashes in chosen)


def _check_identity_tests(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of `is` on a field that holds immutable values, of which the state keeps no identity."""
    layout = tables.context.layout
    for code, node in _list_user_nodes(tables):
        if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is | ast.IsNot):
            sides = [ast.unparse(side) for side in (node.left, node.comparators[0])]
            is_singleton = any(
                isinstance(side, ast.Constant) or isinstance(_resolve(code, side), Enum)
                for side in (node.left, node.comparators[0])
            )
            fields = {name for side in sides for name in re.findall(r"\.(\w+)", side)} & layout.indices.keys()
            snapshots = (
                snapshot for name in fields - layout.live for snapshot in layout.values[layout.indices[name]]
            )
            if not is_singleton and any(map(has_immutable_part, snapshots)):
                at = Location(code.co_filename, node.lineno)
                text = f"{format_place(at)} tests identity. The state does not store which equal values are one object."
                yield Diagnostic(WarningCode.MODEL_LIMIT, text, at)


def _resolve(code: CodeType, node: ast.AST) -> Any:
    """Return the value of a dotted name in the module of a function, however the function spells it."""
    return static_value(node, (vars(builtins) | getattr(getmodule(code), "__dict__", {})).get)


def _list_user_nodes(tables: Tables) -> Iterator[tuple[CodeType, ast.AST]]:
    """Yield the syntax of the user's functions that have run."""
    for code in tables.context.statics.codes.values():
        node = source.code_node(code) if owner_of(code.co_filename) is Owner.USER else None
        yield from ((code, each) for each in (ast.walk(node) if node else ()))


def _check_handlers(tables: Tables, *, is_chosen: bool) -> Iterator[Diagnostic]:
    """Warn of each handler for a failed call, in the user's code that has run, whose errors nothing raises."""
    raised = {base.__name__ for cls in tables.mover.errors for base in cls.__mro__}
    for code, handler in _list_user_nodes(tables):
        if isinstance(handler, ast.ExceptHandler):
            names = {
                getattr(_resolve(code, each), "__name__", "") for each in ast.walk(handler.type or ast.Pass())
            }
            if (expected := sorted(names & {"TimeoutError", "ConnectionError"})) and names.isdisjoint(raised):
                at, name = Location(code.co_filename, handler.lineno), expected[-1]
                if name != "TimeoutError" or not tables.mover.deadlines:
                    text = (
                        f"the handler for {name} at {format_place(at)} never runs for a fault. Declare a constant "
                        f"such as `faults: Annotated[int, Timeouts(raises={name})] = 1`."
                    )
                    yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at, is_chosen=is_chosen)


def _check_labels(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of a label that a property tests in vain. Raises SpecError if no await that has been seen could have it."""
    context = tables.context
    for label in [label for label in context.tested_labels if label not in context.labels]:
        files = {
            code.co_filename for code in context.statics.codes.values() if is_spec_file(code.co_filename)
        }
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


def _list_services(tables: Tables, index: int, value: Value, kind: str) -> dict[str, Any]:
    name = tables.context.layout.names[index]
    return dict(find_services(thaw(value.snapshot, Iteration()), kind, name))


def _is_never_locked(tables: Tables, path: str, key: Any) -> bool:
    """True if `path` is a `LockingTable` in which no state has a lock on a key."""
    layout, name = tables.context.layout, re.split(r"[.\[]", path)[0]
    if name not in layout.indices or name in layout.live:
        return False
    index = layout.indices[name]
    states = (_list_services(tables, index, value, LOCKING_TABLE) for value in layout.values[index].values())
    locks = [list(services[path].locks) for services in states if path in services]
    return bool(locks) and not any(key in locked for locked in locks)


def _check_drift(tabulation: Tabulation) -> Iterator[Diagnostic]:
    """If the code reads the time of a node, warn that no clock drifts, or else name those that do."""
    tables, at = tabulation.tables, find_node_reading(tabulation.list_codes())
    if at is None:
        return
    drifting: dict[str, set[str]] = defaultdict(set)
    for path, clock in _list_clocks(tables):
        if clock.max_drift:
            drifting[path].update(map(repr, clock.offsets))
    for path, nodes in drifting.items():
        if not nodes:
            yield warn_of_exact_clocks(path, at)
            continue
        # The engine sees that a step reads the clock, but not for which node.
        text = (
            f"`{path}` drifts only for {', '.join(sorted(nodes))}. Any other argument of `time` or `sleep`, as at "
            f"{format_place(at)}, gets the true time."
        )
        yield Diagnostic(NoteCode.SERVICE_LIMIT, text, at)


def _list_clocks(tables: Tables) -> Iterator[tuple[str, Any]]:
    """Yield the path and each value of each `Clock`."""
    layout = tables.context.layout
    for index, values in enumerate(layout.values[: layout.clock]):
        first = next(iter(values.values()), None)
        if first and layout.names[index] not in layout.live and _list_services(tables, index, first, CLOCK):
            for value in values.values():
                yield from _list_services(tables, index, value, CLOCK).items()


def _check_services(tables: Tables) -> Iterator[Diagnostic]:
    """Warn of keys that never expire, and of clocks that have stopped."""
    layout, expiring = tables.context.layout, dict[str, None]()

    def read_ttls(index: int, value: Value) -> dict[str, Any]:
        services = _list_services(tables, index, value, f".{Service.__name__}")
        return {path: each.ttls for path, each in services.items() if hasattr(each, "ttls")}

    for index, values in enumerate(layout.values[: layout.clock]):
        first = next(iter(values.values()), None)
        if first is None or layout.names[index] in layout.live:
            continue
        if read_ttls(index, first):
            for value in values.values():
                expiring |= {path: None for path, ttls in read_ttls(index, value).items() if ttls}
    for index, before, after in tables.action_writes:
        if expiring and index < layout.clock:
            left = read_ttls(index, after)
            for path, ttls in read_ttls(index, before).items():
                if ttls.keys() - left.get(path, {}).keys():
                    expiring.pop(path, None)
    for path in expiring:
        text = f"the keys of `{path}` never expire. Add an action that calls `s.{path}.tick()`."
        callers = [call.effect.caller for call in tables.mover.calls.values() if call.lane == path]
        if any(callers) and all(map(is_in_package, filter(None, callers))):
            tables.context.internals.setdefault(text, Diagnostic(NoteCode.PACKAGE_LIMIT, text))
        else:
            yield Diagnostic(WarningCode.NO_EXPIRY, text)
    for path in dict.fromkeys(path for path, clock in _list_clocks(tables) if clock.now >= clock.horizon):
        text = (
            f"`{path}` stops at its horizon. A deadline beyond it never passes; check with a later one too."
        )
        yield Diagnostic(WarningCode.CLOCK_HORIZON, text)
