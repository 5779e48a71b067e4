"""Caches a call whose result is the same for many witnesses of an action; the first use computes the result.

A step of a node is the same whichever of its messages are lost.  The rule kept: what Python never evaluates is not
evaluated here either, since that may escape; so a flag says whether the value is there.  Calls with scalar results are
left alone, as compilers inline them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from checker.compiler.ir.nodes import Call, Expr
from checker.compiler.ir.program import Transition
from checker.compiler.ir.scopes import free, parts
from checker.native.emit.body import Body, Kept


@contextmanager
def kept_over(body: Body, action: Transition, fixed: int) -> Iterator[None]:
    """What is emitted inside ranges over the choices of an action from one on; calls that need none of them are kept."""
    known = {choice.name for choice in action.choices[:fixed]}
    known |= set() if action.state is None else {action.state}
    inside = [choice.domain for choice in action.choices[fixed + 1 :] if choice.domain is not None]
    inside += [guard for after, guard in action.guards if after > fixed]
    before = body.once
    body.once = dict(before)
    for call in dict.fromkeys(_worth_keeping(body, [*inside, action.body], known)):
        if call not in before:
            place = body.variable(call.type, call.function)
            body.once[call] = Kept(place, body.flag(f"{place.text}_known", False))
    try:
        yield
    finally:
        body.once = before


def _worth_keeping(body: Body, nodes: Iterable[Expr], known: set[str]) -> Iterator[Call]:
    """The outermost calls that use no other names than these and give more than a scalar."""
    for node in nodes:
        if isinstance(node, Call) and not body.types.is_scalar(node.type) and set() < free(node) <= known:
            yield node
            continue
        for part, bound in parts(node):
            hidden = {name for name, _ in bound}
            yield from _worth_keeping(body, [part], known - hidden)
