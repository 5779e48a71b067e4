"""Builds the notes and warnings of a result. The warnings point out why a pass may prove less than it seems to."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any, cast

from attrs import evolve

from checker.checking.fault_coverage import list_uninjected_faults
from checker.checking.slow_paths import list_slow_paths
from checker.checking.unexplained import warn_of_few_ids
from checker.engine.declare import declare
from checker.engine.network.fields import warn_of_empty_field
from checker.engine.search.stuttering import hidden_deadlocks
from checker.frontend.declared import Declaration, Property
from checker.frontend.display.process_view import ProcessView, format_place
from checker.frontend.lint import lint
from checker.frontend.lint.blocking_calls import find_blocking_calls
from checker.frontend.lint.drawn_on_import import DEADLINE, ID, ORDER, TIME, find_drawn_values
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.processes import has_blocking_process
from checker.frontend.user_code import list_roots
from checker.lang.bounds import MENTIONED, SAMPLED
from checker.lang.errors import Location
from checker.lang.model import Model
from checker.lang.owners import Owner, owner_of
from checker.library.discovery import is_broken
from checker.library.packages import list_packages
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode, all_with_code
from checker.result.exploration import Exploration
from checker.result.places import locate
from checker.result.result import ActionResult, PropertyResult, Result

NO_SOMETIMES = (
    "no `sometimes` property was checked, so nothing shows that the model does anything of interest."
)

_IMPORTED_ID = (
    "is drawn on import, so all processes have the same value. Real interpreters would each draw their own. "
    "Draw it inside the process."
)
_IMPORTED_TIME = (
    "is read from the real clock on import, and the processes have a virtual one. Read it inside the process."
)
_IMPORTED_ORDER = (
    "has the order that a set had on import, and another interpreter may choose another. Use sorted(...)."
)


def add_warnings(result: Result, *warnings: Diagnostic) -> Result:
    """Return a result with further warnings. Its notes list them too."""
    warnings = locate(warnings, result.places)
    return evolve(result, notes=(*result.notes, *warnings), warnings=(*result.warnings, *warnings))


def lint_warnings(declaration: Declaration) -> tuple[Diagnostic, ...]:
    """Return the warnings about the functions of a spec. Raises SpecError for definite errors."""
    warnings = all_with_code(WarningCode.SUSPICIOUS_CODE, lint(declaration))
    warnings += (*_warn_of_drawn_values(declaration), *_warn_of_inspected_strings(declaration))
    return *warnings, *map(_warn_of_blocking_calls, find_blocking_calls(_written_class(declaration)))


def _warn_of_blocking_calls(calls: tuple[Location, Location]) -> Diagnostic:
    text = (
        f"blocking calls of a service at {' and '.join(dict.fromkeys(map(format_place, calls)))} are not interleaved. "
        "A plain `def` method is part of its caller's step, so no other process or fault comes between two calls. "
        "Make the methods `async def`, or the process a plain `def`, or put `await step()` between the calls. If they are atomic, make them one method."
    )
    return Diagnostic(WarningCode.BLOCKING_CALLS, text, calls[1])


def _identify_place(at: Location) -> tuple[str, int]:
    """A user accepts each line of their own code, but cannot comment on a library."""
    return at.file, at.line if owner_of(at.file) is Owner.USER else 0


def _warn_of_inspected_strings(declaration: Declaration) -> Iterator[Diagnostic]:
    """Warn unless the few strings that clients send stand for all others."""
    model = declaration.model
    fields = [
        f"`{record.__name__}.{name}`" for record, name, kind in getattr(model, SAMPLED, ()) if kind is str
    ]
    if not fields:
        return
    from checker.checking.opaque_strings import Use, list_inspections  # most models never need this import

    # More strings are more of the same, like more nodes, unless they have to be ordered around a constant.
    has_constants = any(isinstance(each, str) for each in getattr(model, MENTIONED))
    within_bounds = (Use.COUNTS,) if has_constants else (Use.COUNTS, Use.ORDERS)
    inspections = [each for each in list_inspections(declaration) if each.use not in within_bounds]
    for _, (found, *_) in groupby(inspections, lambda each: each.at and _identify_place(each.at)):
        code = f"the code at {format_place(found.at)}" if found.at else "the model"
        text = (
            f"{code} {found.description}. Clients send only a few strings as {' and '.join(fields)}, "
            "and others may behave differently. List what clients send with `Literal`."
        )
        yield Diagnostic(WarningCode.INSPECTED_STRING, text, found.at)


def _warn_of_drawn_values(declaration: Declaration) -> Iterator[Diagnostic]:
    """Warn of values that were fixed on import, where real processes would see other ones."""
    cls, tabulation = _written_class(declaration), cast(Any, declaration.tabulation)
    instances = ProcessView(declaration).instances
    reasons = {ORDER: _IMPORTED_ORDER}
    if len(instances) > 1 or any(each.process.restart for each in instances):
        reasons[ID] = _IMPORTED_ID
    if has_blocking_process(cls):
        reasons[TIME] = _IMPORTED_TIME
    if instances:
        reasons[DEADLINE] = _IMPORTED_TIME
    facts = tabulation.tables.context.facts.tracked if tabulation else ()
    for name, kind, at in find_drawn_values(list_roots(cls, facts)):
        if kind in reasons:
            yield Diagnostic(WarningCode.MODEL_LIMIT, f"{format_place(at)}: `{name}` {reasons[kind]}", at)


def with_packages(result: Result, model: Model[Any] | Declaration) -> Result:
    """Record the packages that a spec imports. Call it after the search, since a step may import too."""
    return evolve(result, packages=list_packages(_written_class(model)))


def _written_class(model: Model[Any] | Declaration) -> type[Any]:
    model = model.model if isinstance(model, Declaration) else model
    return lowering.original if (lowering := lowering_of(model)) else type(model)


def declaration_warnings(declaration: Declaration) -> tuple[Diagnostic, ...]:
    """Return the warnings about the classes of a spec, such as a method that seems to lack a decorator."""
    codes = {"unused/timeout": WarningCode.FAULT_NOT_INJECTED}
    is_chosen = hasattr(declaration.model, "timeouts")
    warnings = (
        Diagnostic(
            codes.get(problem.code, WarningCode.SUSPICIOUS_DECLARATION),
            problem.what,
            problem.at,
            is_chosen=is_chosen,
        )
        for problem in declaration.diagnostics
    )
    texts = (
        f"a step changes {place}, which is not in the state. Each step was checked with its original value. "
        "Make it a field of the state, or use functools.cache for a memo table."
        for place in declaration.guard.list_changed()
    )
    hidden = all_with_code(
        WarningCode.MODEL_LIMIT, (*texts, *declaration.guard.statics.limits, *warn_of_few_ids(declaration))
    )
    return *warnings, *hidden, *list_uninjected_faults(declaration)


def search_notes(
    exploration: Exploration,
    results: Sequence[PropertyResult],
    declaration: Declaration,
    given: Iterable[Diagnostic],
) -> list[Diagnostic]:
    """Return the notes about a search, after the `given` ones of its engine."""
    notes = [*given, *list_slow_paths(declaration)]
    explained = {note.name for note in notes if note.code is NoteCode.PYTHON_FALLBACK}
    for witness in exploration.reached:
        if witness.left_out:
            text = (
                f"the witness of `{witness.name}` is omitted: {witness.left_out} before its "
                f"{witness.depth:,} states were reconstructed."
            )
            notes.append(Diagnostic(NoteCode.WITNESS_OMITTED, text, name=witness.name))
    for name, times in exploration.left_to_python:
        if name in explained:
            continue
        text = (
            f"CPython ran `{name}` for {times:,} states because its values do not fit the storage of "
            "the generated code. The result is exact, but slower."
        )
        notes.append(Diagnostic(NoteCode.PYTHON_FALLBACK, text))
    if results and not _checks_progress(results) and _declares_progress(declaration):
        # No warning: the user chose the properties.
        notes.append(Diagnostic(NoteCode.SOMETIMES_SKIPPED, NO_SOMETIMES))
    return notes


def search_warnings(
    exploration: Exploration, results: Sequence[PropertyResult], declaration: Declaration
) -> list[Diagnostic]:
    """Return the warnings about a search."""
    warnings = [warning for finding in exploration.findings for warning in finding.warnings]
    warnings += [warn_of_guess(bound.path, declaration) for bound in exploration.bounds if bound.guessed]
    warnings += warn_of_empty_field(declaration, [prop.name for prop in results])
    if exploration.abandoned:
        text = (
            f"{exploration.abandoned:,} behaviours ended early because the generated code could not continue. They may hide a "
            "violation or an error in the spec; --engine python walks every behaviour to its end."
        )
        warnings.append(Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text))
    warnings += all_with_code(WarningCode.ACTION_NOT_TAKEN, _never_taken(exploration, declaration))
    if not results:
        text = "no property was checked at all: this run only counted states."
        warnings.append(Diagnostic(WarningCode.NO_PROPERTIES, text))
    elif not _checks_progress(results) and not _declares_progress(declaration):
        warnings.append(Diagnostic(WarningCode.NO_SOMETIMES, NO_SOMETIMES))
    return [*warnings, *hidden_deadlocks(exploration.stuttering, ProcessView(declaration).title)]


def proof_warnings(declaration: Declaration, result: Result) -> list[Diagnostic]:
    """Return the warnings that a proof's result lacks. Its lemmas may read the network of the derived model."""
    names = [prop.name for prop in result.properties if prop.kind != "lemma"]
    return [warning for warning in warn_of_empty_field(declaration, names) if warning not in result.warnings]


def warn_of_unreached(guards: Sequence[Property], exploration: Exploration) -> list[Diagnostic]:
    """Return a warning if a complete search has not reached some `sometimes` properties that were not selected."""
    reached = {witness.name for witness in exploration.reached}
    names = ", ".join(f"`{guard.name}`" for guard in guards if guard.name not in reached)
    if not names or not exploration.complete or exploration.violations:
        return []
    text = f"the selected properties may hold vacuously: no state of this search satisfies {names}."
    return [Diagnostic(WarningCode.VACUOUS_PROPERTY, text)]


def warn_of_guess(path: str, declaration: Declaration) -> Diagnostic:
    """Return the warning that a guessed bound has cut off behaviours. `path` leads to the value in the state."""
    if path.startswith(("the loop", "a loop")):
        why = (
            "The checker cannot tell when a blocking process repeats a state"
            if has_blocking_process(type(declaration.model))
            else "It never repeats a state, because it counts, draws ids or reads the clock"
        )
        text = f"{path} was cut off. {why}, so later iterations were not checked. A larger --max-states raises the bound."
        return Diagnostic(WarningCode.GUESSED_BOUND, text)
    described = ProcessView(declaration).describe_path(path)
    subject = f"`{path}`" if described == path else described
    text = (
        f"{subject} outgrows its guessed bound. "
        "The behaviours beyond that bound were not checked. If it grows forever, bound it yourself with Between, "
        "MaxLen, Capacity or a @boundary; if not, check with a larger --max-states."
    )
    return Diagnostic(WarningCode.GUESSED_BOUND, text)


def _checks_progress(results: Sequence[PropertyResult]) -> bool:
    """True if a checked property can hold only if the model makes progress: a `sometimes` or a temporal property."""
    return any(prop.kind in ("sometimes", "temporal") for prop in results)


def _declares_progress(declaration: Declaration) -> bool:
    """True if the model declares a `sometimes` or a temporal property."""
    return bool(declaration.temporal) or any(prop.kind == "sometimes" for prop in declaration.properties)


def action_coverage(exploration: Exploration, declaration: Declaration) -> tuple[ActionResult, ...]:
    """Return the coverage of each action."""
    view, counts = ProcessView(declaration), exploration.actions
    missed = view.missed([name for name, count in counts.items() if not count.taken])
    return tuple(
        ActionResult(name, count.taken, count.added, view.title(name), name not in missed)
        if name in view.steps
        else ActionResult(name, count.taken, count.added)
        for name, count in counts.items()
    )


def format_missed(untaken: Sequence[str], declaration: Declaration) -> str:
    """List the actions that were never taken, without the replies and faults that are generated for processes."""
    view = ProcessView(declaration)
    return ", ".join(dict.fromkeys(map(view.title, view.missed(untaken))))


def _never_taken(exploration: Exploration, declaration: Declaration) -> list[str]:
    """Return a warning about the actions that were never taken, worded for how the search ended."""
    missed = format_missed(
        [name for name, count in exploration.actions.items() if not count.taken], declaration
    )
    if not missed or (exploration.violations and not exploration.complete):
        return []
    unchecked = "Their effects have not been checked."
    if exploration.behaviours:
        return [f"not taken in any of these behaviours: {missed}. {unchecked}"]
    if not exploration.complete:
        return [f"not taken so far: {missed}. {unchecked}"]
    within = ", within the bounds that were reached" if exploration.bounds else ""
    return [f"never taken: {missed}{within}. {unchecked}"]


def flag_unexpected_pass(result: Result, model: Model[Any] | Declaration) -> Result:
    """Warn if a deliberately broken model (marked "Broken:") passed.

    If some of its properties were not checked, add only a note.
    """
    if not (result.has_passed and is_broken(type(model.model if isinstance(model, Declaration) else model))):
        return result
    declaration = model if isinstance(model, Declaration) else declare(model)
    checked = {prop.name for prop in result.properties}
    groups = (declaration.properties, declaration.temporal, declaration.refinements)
    skipped = [f"`{prop.name}`" for group in groups for prop in group if prop.name not in checked]
    marked = f'`{declaration.name}` is marked "Broken:"'
    if skipped:
        note = f"{marked}, and may violate what was not checked: {', '.join(skipped)}."
        return evolve(result, notes=(*result.notes, Diagnostic(NoteCode.BROKEN_VARIANT_PARTLY_CHECKED, note)))
    text = (
        f"{marked}, but no property is violated. Its bug may need larger constants, or a property that detects it; if "
        "it is correct, change the docstring."
    )
    return add_warnings(result, Diagnostic(WarningCode.BROKEN_VARIANT_PASSED, text))
