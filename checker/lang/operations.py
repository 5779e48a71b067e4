"""Records the requests and replies of a cluster, and decides whether a sequential class explains them.

This generalises the monitor of `specs.consistency.clients` from a store to any class. It is written in the
specification language, so a search compiles it. `state._take(request)` returns a new state of the sequential class and
the reply. An operation without a reply may take effect at any time after it began, or never.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from checker.lang.world import Operation

if TYPE_CHECKING:
    from attrs import evolve
else:
    from checker.lang.records import evolve

History = tuple[Operation[Any, Any, Any], ...]


def record_request(operations: History, node: Any, request: Any) -> History:
    """Return the history after a node has accepted a request."""
    answered = frozenset(index for index, operation in enumerate(operations) if operation.replies)
    return (*operations, Operation(node, request, answered, frozenset()))


def record_reply(operations: History, position: int, reply: Any) -> History:
    """Return the history after the operation at a position has got a reply."""
    return tuple(
        evolve(operation, replies=operation.replies | {reply}) if index == position else operation
        for index, operation in enumerate(operations)
    )


def find_latest(operations: History, node: Any) -> int:
    """Return the position of the operation that a reply without an id answers: the node's latest."""
    own = [index for index, operation in enumerate(operations) if operation.node == node]
    if len(own) == 0:
        raise ValueError("a node replies that has had no request; give requests and replies a RequestId")
    if operations[own[-1]].replies and any(not operations[index].replies for index in own):
        raise ValueError(
            "a reply may be meant for either of two requests; give requests and replies a RequestId"
        )
    return own[-1]


def _list_predecessors(operations: History, position: int, in_time: bool) -> frozenset[int]:
    operation = operations[position]
    return frozenset(
        index for index in operation.after if in_time or operations[index].node == operation.node
    )


def has_total_order(operations: History, first: Any, in_time: bool) -> bool:
    """True if one order of the operations explains all replies.

    With `in_time` it respects real-time order (linearizability), and otherwise only the order of the requests at each
    node (sequential consistency).
    """
    answered = frozenset(index for index, operation in enumerate(operations) if operation.replies)
    start: tuple[frozenset[int], Any] = (frozenset(), first)
    stack, seen = [start], [start]
    while stack:
        taken, state = stack.pop()
        if answered <= taken:
            return True
        for wanted in (False, True):  # the answered ones are tried first, and the oldest of them
            for index in range(len(operations) - 1, -1, -1):
                if (index in answered) != wanted or index in taken:
                    continue
                if _list_predecessors(operations, index, in_time) <= taken:
                    after, reply = state._take(operations[index].request)
                    is_useful = (
                        all(each == reply for each in operations[index].replies) if wanted else after != state
                    )
                    prefix = (taken | {index}, after)
                    if is_useful and prefix not in seen:
                        stack.append(prefix)
                        seen.append(prefix)
    return False


def has_causal_order(operations: History, first: Any) -> bool:
    """True if the operations have a partial order in which some sequence of its predecessors explains each reply.

    The order includes that of the requests at each node. This is weak causal consistency (Perrin, Mostéfaoui and Jard,
    "Causal consistency: beyond memory", 2016). Fewer predecessors allow more, so only minimal sets are tried.
    """
    start: frozenset[tuple[int, frozenset[int]]] = frozenset()
    stack, seen = [start], [start]
    while stack:
        pasts = stack.pop()
        placed = frozenset(index for index, _ in pasts)
        if all(index in placed for index, operation in enumerate(operations) if operation.replies):
            return True
        views = _list_views(operations, pasts, first)
        for index in range(len(operations) - 1, -1, -1):
            operation, session = operations[index], _list_predecessors(operations, index, False)
            minimal: list[frozenset[int]] = []
            for taken, state in views:
                if index not in placed and session <= taken and not any(past <= taken for past in minimal):
                    reply = state._take(operation.request)[1]
                    if all(each == reply for each in operation.replies):
                        minimal.append(taken)
            for past in minimal:
                if pasts | {(index, past)} not in seen:
                    stack.append(pasts | {(index, past)})
                    seen.append(pasts | {(index, past)})
    return False


def _list_views(
    operations: History, pasts: frozenset[tuple[int, frozenset[int]]], first: Any
) -> list[tuple[frozenset[int], Any]]:
    """Return each set of operations that includes their predecessors, with each state after it. Small sets come first."""
    start: tuple[frozenset[int], Any] = (frozenset(), first)
    views, position = [start], 0
    while position < len(views):
        taken, state = views[position]
        position += 1
        for index, operation in enumerate(operations):
            if index not in taken and any(other == index and past <= taken for other, past in pasts):
                view = (taken | {index}, state._take(operation.request)[0])
                if view not in views:
                    views.append(view)
    return views
