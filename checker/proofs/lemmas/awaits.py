"""Writes where a process waits in terms of the user's source, and not of the generated classes of its frames.

An await with a label of its own is `s.at(a, "label")`, as in a property. A property cannot name any other await,
or read a local, so a lemma that does is not shown. Internally it has `waits_at(s.client[a], "name")`.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

from checker.compiler.ir.nodes import Field, Get, Local
from checker.frontend.lowering.lowered import Lowering
from checker.proofs.lemmas.atoms import Term
from checker.proofs.lemmas.scope import Scope

WAITS_AT = "waits_at"


def is_frame(scope: Scope, term: Term) -> bool:
    """True if a term is the frame of a process: the await at which it waits, with its locals."""
    if scope.lowering is None:
        return False
    holder = term.expr.map if isinstance(term.expr, Get) else term.expr
    fields = {process.field for process in scope.lowering.processes}
    return isinstance(holder, Field) and isinstance(holder.record, Local) and holder.name in fields


def await_name(lowering: Lowering, frame: type[Any]) -> str:
    """Return the name for a class of frames, which may also stand for a process that has ended or failed."""
    if frame in lowering.awaits:
        return lowering.awaits[frame].name
    return re.sub(r"(?<=.)(?=[A-Z])", "_", frame.__name__).lower()


def format_test(scope: Scope, term: Term, frame: type[Any]) -> str:
    """Return the source of the test that a frame has this class."""
    lowering = scope.lowering
    assert lowering is not None
    point = lowering.awaits.get(frame)
    labels = [other.label for other in lowering.awaits.values() if point and other.process == point.process]
    has_method = "at" not in dict(scope.program.state.fields)
    if point is None or not point.label or labels.count(point.label) > 1 or not has_method:
        return f'{WAITS_AT}({term.source}, "{await_name(lowering, frame)}")'
    who = term.source.removeprefix(f"{scope.state.source}.{point.process.field}")[1:-1]
    who = f"({who}), " if "," in who else who and f"{who}, "
    return f'{scope.state.source}.at({who}"{point.label}")'


def namespace_of(scope: Scope) -> dict[str, Callable[[Any, str], bool]]:
    """Return the names that the tests need in order to be evaluated."""
    lowering = scope.lowering
    return {WAITS_AT: lambda frame, name: await_name(lowering, type(frame)) == name} if lowering else {}


def reads_frames(scope: Scope, source: str) -> bool:
    """True if a lemma's source reads a generated field of the state, so that no spec can contain it."""
    paths = re.findall(r"(?<![\w.])\w+\.\w+", source)
    return scope.lowering is not None and any(
        f"{scope.state.source}.{name}" in paths for name in scope.lowering.fields
    )


def format_await(lowering: Lowering, state: str, field: str, key: str, frame: type[Any]) -> str | None:
    """Return the test that the process in `field` has a frame of this class; None if a spec cannot write it.

    `key` is the source of the process's identity, and empty if it has none.
    """
    return _format_call(lowering, "waits_at", state, field, key, frame)


def format_local(
    lowering: Lowering, state: str, field: str, key: str, frame: type[Any], name: str
) -> str | None:
    """Return the source for the field `name` of that frame. It raises unless the test from `format_await` holds."""
    if frame not in lowering.positions:
        return None
    return _format_call(
        lowering, "local_at", state, field, key, frame, lowering.positions[frame].locals[name]
    )


def format_field(lowering: Lowering, state: str, field: str) -> str | None:
    """Return the source for a field of the state. Of the generated ones, only the counts of faults are public."""
    is_public = field not in lowering.fields or field in ("timeouts_so_far", "crashes_so_far")
    return f"{state}.{field}" if is_public else None


def _format_call(
    lowering: Lowering, method: str, state: str, field: str, key: str, frame: type[Any], *names: str
) -> str | None:
    position = lowering.positions.get(frame)
    if position is None or position.process.field != field or method not in lowering.lemma_methods:
        return None
    arguments = [key, *(f'"{name}"' for name in (position.name, *names))]
    return f"{state}.{method}({', '.join(filter(None, arguments))})"
