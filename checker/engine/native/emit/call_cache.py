"""Caches calls that are invariant in the loops over an action's parameters. The first use computes the result.

This pays on clusters whose nodes send several messages in a step, such as Raft: the step is the same whichever
of its messages are lost. The call is evaluated lazily, behind a flag, because a call that Python would never
evaluate might escape. Calls with scalar results are not cached, since the C compiler inlines them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from attrs import evolve

from checker.compiler.ir.nodes import Call, Expr, Let, Local
from checker.compiler.ir.program import Transition
from checker.compiler.ir.scopes import free_variables, scoped_operands
from checker.engine.native.emit.body import Body, CachedCall
from checker.engine.native.emit.value import Value


@contextmanager
def cache_invariant_calls(body: Body, action: Transition, bound_count: int) -> Iterator[None]:
    """Cache the loop-invariant calls of an action inside the `with` block.

    A call is invariant if it depends only on the state and the first `bound_count` parameters.
    """
    invariant = {choice.name for choice in action.choices[:bound_count]}
    invariant |= set() if action.state is None else {action.state}
    inner_nodes = [choice.domain for choice in action.choices[bound_count + 1 :] if choice.domain is not None]
    inner_nodes += [guard for after, guard in action.guards if after > bound_count]
    saved = body.cached_calls
    body.cached_calls = dict(saved)
    for call in dict.fromkeys(_find_invariant_calls(body, [*inner_nodes, action.body], invariant)):
        if call not in saved:
            variable = body.declare(call.type, call.function)
            body.cached_calls[call] = CachedCall(variable, body.declare_flag(f"{variable.text}_known", False))
    try:
        yield
    finally:
        body.cached_calls = saved


def try_inline_to_share_call(body: Body, node: Call) -> Value | None:
    """Inline a call if the callee starts with a call that is cached here, so that both use one result.

    For example, the messages that can be lost are found by computing the step that the action then takes.
    Returns None and emits nothing for any other call.
    """
    function = body.unit.definition(node.function)
    first = function.body.value if isinstance(function.body, Let) else None
    if not isinstance(first, Call):
        return None
    if not all(isinstance(value, Local) for value in (*node.arguments, *first.arguments)):
        return None
    names = [parameter.name for parameter in function.parameters]
    arguments = dict(zip(names, node.arguments, strict=True))
    outer_arguments = tuple(arguments[value.name] for value in first.arguments if isinstance(value, Local))
    cached = body.cached_calls.get(evolve(first, arguments=outer_arguments))
    if cached is None:
        return None
    saved = body.bindings, body.cached_calls
    body.bindings = {name: body.emit_value(value) for name, value in arguments.items()}
    body.cached_calls = {first: cached}
    result = body.emit_value(function.body, node.function)
    body.bindings, body.cached_calls = saved
    return result


def _find_invariant_calls(body: Body, nodes: Iterable[Expr], invariant: set[str]) -> Iterator[Call]:
    """Yield the calls that are worth caching: they return a struct and use only variables in `invariant`.

    Calls that use no variable are skipped, and so are calls nested in a yielded call.
    """
    for node in nodes:
        if (
            isinstance(node, Call)
            and not body.types.is_scalar(node.type)
            and set() < free_variables(node) <= invariant
        ):
            yield node
            continue
        for part, bound in scoped_operands(node):
            shadowed = {name for name, _ in bound}
            yield from _find_invariant_calls(body, [part], invariant - shadowed)
