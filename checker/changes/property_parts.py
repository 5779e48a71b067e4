"""Detects vacuity: finds the parts of a property that can be left out while the property still holds.

A property often holds for one of several reasons, as "they are of different epochs, or in the same order".  If it still
holds when one of them is left out, that one never mattered: the states that the property is about are perhaps not
reached, and it says nothing.  This is vacuity (Ilan Beer, Shoham Ben-David, Cindy Eisner and Yoav Rodeh, "Efficient
Detection of Vacuity in Temporal Model Checking", Formal Methods in System Design, 2001).  So is a condition on what a
property looks at, if the property holds of everything else as well.
"""

from __future__ import annotations

import ast
import time
from collections.abc import Callable, Iterator
from typing import Any

from checker.api import check
from checker.changes.baseline import stale, with_reasons
from checker.changes.judged_elsewhere import judges, told_by_spec
from checker.changes.methods import Method, calls_in, find_method
from checker.changes.mutants import Mutant, mutant_of
from checker.changes.mutation_run import MutationRequest, Progress, accepted_for, larger, original
from checker.changes.operators import Change, changed
from checker.changes.rewriting import Draft, derived
from checker.changes.survival import Usual, tried
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.marks import marked_methods
from checker.library.finding import find
from checker.result.mutation import Mutation

PART = "part of a property left out"


def weigh(
    asked: MutationRequest, progress: Progress | None = None, stopped: Callable[[], bool] | None = None
) -> Mutation:
    """Which parts of the properties matter, with any of the constants."""
    begun = time.monotonic()
    cls = find(asked.spec)
    accepted = accepted_for(asked, cls, "properties")
    sizes = [original(cls, asked, stopped)]
    usual_sizes = len(sizes)
    parts = [one for one in parts_of(cls) if not asked.properties or one.method.name in asked.properties]
    elsewhere = {} if asked.inherited else judges(cls, parts, parts_of)
    parts = [one for one in parts if one not in elsewhere]
    needed: dict[Mutant, str] = {}
    ends: str | None = None
    waiting = list(sizes)
    while waiting and ends is None and len(needed) < len(parts):
        rest = [one for one in parts if one not in needed]
        found, ends = _needed(cls, rest, waiting.pop(0), asked, stopped)
        needed |= found
        if not waiting and len(sizes) == usual_sizes and len(needed) < len(parts):
            more = larger(cls, asked, sizes, stopped)
            sizes += [] if more is None else [more]
            waiting += [] if more is None else [more]
    outcomes = [
        tried(one, "noticed", (one.method.name,), needed[one])
        if one in needed
        else tried(one, "same states" if ends is None else "undecided", note=ends or "")
        for one in parts
    ]
    outcomes = with_reasons(outcomes, accepted)
    for number, one in enumerate(outcomes, 1):
        if progress is not None:
            progress(one, number, len(outcomes))
    return Mutation(
        spec=asked.spec,
        about="properties",
        sizes=tuple(tuple(one.constants.items()) for one in sizes),
        tried=tuple(outcomes),
        total=len(parts),
        stale=tuple(stale(outcomes, accepted)) if ends is None and not asked.properties else (),
        stopped=ends,
        seconds=time.monotonic() - begun,
        elsewhere=told_by_spec(elsewhere),
    )


def parts_of(cls: type[Any]) -> list[Mutant]:
    """The parts of properties that can be left out: then the property says more."""
    found = []
    for name, (_, role) in marked_methods(cls).items():
        method = find_method(cls, name)
        if role.kind != "always" or method is None or method.node is None or _asks_above(cls, method):
            continue
        file = method.function.__code__.co_filename
        for change in stronger(method.node):
            found.append(mutant_of(method, change, source.at_node(file, change.node)))
    return found


def _asks_above(cls: type[Any], method: Method) -> bool:
    """Whether a method calls one that an override hides, which a copy elsewhere would not find."""
    return any(find_method(cls, target.name) != target for _, target in calls_in(cls, method))


def stronger(function: ast.FunctionDef) -> Iterator[Change]:
    """A property without each of its alternatives, and without each condition on what it looks at."""
    for node in source.statements(function.body):
        if isinstance(node, ast.Return) and node.value is not None:
            yield from _parts(node.value, True)


def _parts(node: ast.expr, holds: bool) -> Iterator[Change]:
    """The parts of a condition without which it is true less often; or more often, where it must not hold."""
    match node:
        case ast.UnaryOp(op=ast.Not(), operand=inner):
            yield from _parts(inner, not holds)
        case ast.BoolOp(op=op, values=values):
            if isinstance(op, ast.Or) == holds:
                yield from (_left_out(value, not holds) for value in values)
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
                    yield _left_out(test, True)
                yield from _parts(test, holds != (name == "all"))
            yield from _parts(each, holds)


def _left_out(part: ast.expr, value: bool) -> Change:
    return Change(PART, part, lambda _: ast.Constant(value))


def _needed(
    cls: type[Any],
    parts: list[Mutant],
    size: Usual,
    asked: MutationRequest,
    stopped: Callable[[], bool] | None,
) -> tuple[dict[Mutant, str], str | None]:
    """The parts without which a property fails, with how; and what ended the search too early, if anything did."""
    named = {f"{one.method.name}_{number}": one for number, one in enumerate(parts)}
    made = derived(cls, cls.__name__, [_draft(one, name) for name, one in named.items()])
    found: dict[Mutant, str] = {}
    batches = [list(named)]
    for batch in batches:
        try:
            result = check(
                made(**size.constants),
                properties=batch,
                keep_going=True,
                timeout_s=asked.budget.left_s,
                engine=asked.budget.engine,
                stopped=stopped,
            )
        except SpecError as error:
            if error.problem.code != "property/raises":
                raise
            if len(batch) > 1:  # find the one that raises by bisection
                batches += [batch[: len(batch) // 2], batch[len(batch) // 2 :]]
            else:
                found[named[batch[0]]] = "the rest makes no sense without it"
            continue
        found |= {named[one.name]: "" for one in result.violated}
        if result.stopped:
            return found, result.stopped
    return found, None


def _draft(one: Mutant, name: str) -> Draft:
    node = one.method.node
    assert node is not None
    assert one.place is not None
    assert one.rewrite is not None
    return Draft(changed(node, {one.place: [one.rewrite]}), one.method.function).named(name)
