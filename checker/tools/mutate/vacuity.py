"""Detect vacuity: find the parts of a property that can be removed while the property still holds.

A property often has several alternatives, such as "the entries are from different epochs, or in the same
order". If it still holds without one of them, that alternative never mattered: the states that it describes
may be unreachable, so that it checks nothing. This is vacuity (Ilan Beer, Shoham Ben-David, Cindy Eisner and
Yoav Rodeh, "Efficient Detection of Vacuity in Temporal Model Checking", Formal Methods in System Design,
2001). A filter in a quantifier is likewise vacuous if the property also holds for the values that it
excludes.
"""

import ast
import time
from collections.abc import Callable, Iterator
from typing import Any

from checker.api import check_model
from checker.frontend.marks import marked_methods, roles_in
from checker.frontend.methods import Method, calls_in, find_method
from checker.lang import source
from checker.lang.errors import SpecError
from checker.library.discovery import find
from checker.result.mutation import Mutation
from checker.tools.diff.rewriting import Draft, derived
from checker.tools.mutate.baseline import find_stale, with_reasons
from checker.tools.mutate.mutant_owners import count_by_spec, find_other_owners
from checker.tools.mutate.mutants import Mutant, mutant_of
from checker.tools.mutate.mutation_run import (
    MutationRequest,
    Progress,
    accepted_for,
    check_larger_instance,
    check_original,
)
from checker.tools.mutate.operators import Change, apply_changes
from checker.tools.mutate.survival import ReferenceRun, tried

PART = "part of a property left out"


def check_vacuity(
    request: MutationRequest, progress: Progress | None = None, stopped: Callable[[], bool] | None = None
) -> Mutation:
    """Find the vacuous parts of a spec's properties: those that no checked instance needs."""
    start = time.monotonic()
    cls = find(request.spec)
    accepted = accepted_for(request, cls, "properties")
    original = check_original(cls, request, stopped)
    parts = [
        part for part in parts_of(cls) if not request.properties or part.method.name in request.properties
    ]
    elsewhere = {} if request.inherited else find_other_owners(cls, parts, parts_of)
    parts = [part for part in parts if part not in elsewhere]
    needed, stop_reason = _needed(cls, parts, original, request, stopped) if parts else ({}, None)
    rest = [part for part in parts if part not in needed]
    is_open = rest and stop_reason is None
    if larger := check_larger_instance(cls, request, original, stopped) if is_open else None:
        newly_needed, stop_reason = _needed(cls, rest, larger, request, stopped)
        needed |= newly_needed
    outcomes = [
        tried(part, "noticed", (part.method.name,), needed[part])
        if part in needed
        else tried(part, "same states" if stop_reason is None else "undecided", note=stop_reason or "")
        for part in parts
    ]
    outcomes = with_reasons(outcomes, accepted)
    for number, outcome in enumerate(outcomes, 1):
        if progress is not None:
            progress(outcome, number, len(outcomes))
    return Mutation(
        spec=request.spec,
        about="properties",
        sizes=tuple(tuple(each.constants.items()) for each in (original, larger) if each),
        tried=tuple(outcomes),
        total=len(parts),
        stale=tuple(find_stale(outcomes, accepted)) if stop_reason is None and not request.properties else (),
        stopped=stop_reason,
        seconds=time.monotonic() - start,
        elsewhere=count_by_spec(elsewhere),
    )


def parts_of(cls: type[Any]) -> list[Mutant]:
    """Return mutants that each make an invariant stricter by removing one of its parts."""
    mutants = []
    for name, (_, role) in marked_methods(cls).items():
        method = find_method(cls, name)
        if (
            role.kind not in ("always", "at_end")
            or method is None
            or method.node is None
            or _calls_overridden(cls, method)
        ):
            continue
        file = method.function.__code__.co_filename
        for change in strengthenings(method.node):
            mutants.append(mutant_of(method, change, source.at_node(file, change.node)))
    return mutants


def _calls_overridden(cls: type[Any], method: Method) -> bool:
    """True if a method calls an overridden method, which a copy in another class could not reach."""
    return any(find_method(cls, target.name) != target for _, target in calls_in(cls, method))


def strengthenings(function: source.Definition) -> Iterator[Change]:
    """Yield the mutations that strengthen a property by removing one alternative or one quantifier filter."""
    for node in source.statements(function.body):
        if isinstance(node, ast.Return) and node.value is not None:
            yield from _parts(node.value, True)


def _parts(node: ast.expr, holds: bool) -> Iterator[Change]:
    """Yield the ways to strengthen a condition by removing a part. If `holds` is false, weaken it instead."""
    match node:
        case ast.UnaryOp(op=ast.Not(), operand=inner):
            yield from _parts(inner, not holds)
        case ast.BoolOp(op=op, values=values):
            if isinstance(op, ast.Or) == holds:
                yield from (_remove(value, not holds) for value in values)
            for value in values:
                yield from _parts(value, holds)
        case ast.IfExp(body=body, orelse=other):
            yield from (*_parts(body, holds), *_parts(other, holds))
        case ast.Call(
            func=ast.Name(id="all" | "any" as name), args=[ast.GeneratorExp(elt=each, generators=qualifiers)]
        ):
            for test in (test for qualifier in qualifiers for test in qualifier.ifs):
                by_parts = isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And)
                if (name == "all") == holds and not by_parts:
                    yield _remove(test, True)
                yield from _parts(test, holds != (name == "all"))
            yield from _parts(each, holds)


def _remove(part: ast.expr, value: bool) -> Change:
    return Change(PART, part, lambda _: ast.Constant(value))


def _needed(
    cls: type[Any],
    parts: list[Mutant],
    reference: ReferenceRun,
    request: MutationRequest,
    stopped: Callable[[], bool] | None,
) -> tuple[dict[Mutant, str], str | None]:
    """Find the parts that a property cannot hold without.

    Return a dict from each such part to a note, and the stop reason if the search did not finish.
    """
    named = {f"{part.method.name}_{number}": part for number, part in enumerate(parts)}
    model = derived(cls, cls.__name__, [_draft(cls, part, name) for name, part in named.items()])
    needed: dict[Mutant, str] = {}
    batches = [list(named)]
    for batch in batches:
        try:
            result = check_model(
                model(**reference.constants),
                properties=batch,
                keep_going=True,
                timeout_s=request.budget.left_s,
                engine=request.budget.engine,
                stopped=stopped,
            )
        except SpecError as error:
            if error.problem.code != "property/raises":
                raise
            if len(batch) > 1:  # find the one that raises by bisection
                batches += [batch[: len(batch) // 2], batch[len(batch) // 2 :]]
            else:
                needed[named[batch[0]]] = "the property raises an exception without it"
            continue
        needed |= {named[part.name]: "" for part in result.violated}
        if result.stopped:
            return needed, result.stopped
    return needed, None


def _draft(cls: type[Any], mutant: Mutant, name: str) -> Draft:
    node = mutant.method.node
    assert node is not None
    assert mutant.place is not None
    assert mutant.rewrite is not None
    node = apply_changes(node, {mutant.place: [mutant.rewrite]})
    return Draft(node, mutant.method.function, role=roles_in(cls)[mutant.method.name]).named(name)
