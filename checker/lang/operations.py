"""Records the requests and replies of a cluster, and decides whether a sequential class explains them.

This generalises the monitor of `specs.consistency.clients` from a store to any class. It is written in the
specification language, so a search compiles it. `state._take(request)` returns a new state of the sequential class and
the reply, or its part `state._observe(reply)`. `state._equals(other)` compares field by field, since `==` does not compile for a record that holds a dict.
An operation without a reply may take effect at any time after it began, or never.
"""

from typing import TYPE_CHECKING, Any

from checker.lang.world import Operation

if TYPE_CHECKING:
    from attrs import evolve
else:
    from checker.lang.records import evolve

History = tuple[Operation[Any, Any, Any], ...]

Flags = tuple[bool, ...]
"""A set of operations, with a flag for each. Compiled code would spend most of its time copying lists of real sets."""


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


def _with(flags: Flags, position: int) -> Flags:
    return tuple(flag or index == position for index, flag in enumerate(flags))


def _includes(flags: Flags, others: Flags) -> bool:
    return all(flags[index] for index, flag in enumerate(others) if flag)


def _may_follow(operations: History, taken: Flags, position: int, in_time: bool) -> bool:
    """True if an operation is not among those taken, and all that must precede it are."""
    operation = operations[position]
    return not taken[position] and all(
        taken[index] for index in operation.after if in_time or operations[index].node == operation.node
    )


def _is_listed(prefix: tuple[Flags, Any], prefixes: list[tuple[Flags, Any]]) -> bool:
    return any(taken == prefix[0] and state._equals(prefix[1]) for taken, state in prefixes)


def _is_subsumed(prefix: tuple[Flags, Any], prefixes: list[tuple[Flags, Any]], answered: Flags) -> bool:
    """True if a listed prefix has the same state, and lacks at most some pending operations, which nothing must follow."""
    if _includes(answered, prefix[0]):
        return _is_listed(prefix, prefixes)  # the same, but faster
    return any(
        state._equals(prefix[1])
        and all(flag == prefix[0][index] or not (flag or answered[index]) for index, flag in enumerate(taken))
        for taken, state in prefixes
    )


def has_total_order(operations: History, first: Any, in_time: bool) -> bool:
    """True if one order of the operations explains all replies.

    With `in_time` it respects real-time order (linearizability), and otherwise only the order of the requests at each
    node (sequential consistency).
    """
    answered = tuple(len(operation.replies) > 0 for operation in operations)
    start: tuple[Flags, Any] = (tuple(False for _ in operations), first)
    stack, seen = [start], [start]
    while stack:
        taken, state = stack.pop()
        if _includes(taken, answered):
            return True
        for wanted in (False, True):  # the answered ones are tried first, and the oldest of them
            for index in range(len(operations) - 1, -1, -1):
                if answered[index] == wanted and _may_follow(operations, taken, index, in_time):
                    after, reply = state._take(operations[index].request)
                    is_useful = (
                        all(state._observe(each) == reply for each in operations[index].replies)
                        if wanted
                        else not after._equals(state)
                    )
                    prefix = (_with(taken, index), after)
                    if is_useful and not _is_subsumed(prefix, seen, answered):
                        stack.append(prefix)
                        seen.append(prefix)
    return False


def has_causal_order(operations: History, first: Any) -> bool:
    """True if the operations have a partial order in which some sequence of its predecessors explains each reply.

    The order includes that of the requests at each node. This is weak causal consistency (Perrin, Mostéfaoui and Jard,
    "Causal consistency: beyond memory", 2016). Fewer predecessors allow more, so only minimal sets are tried.
    """
    # The past of an operation has its predecessors and itself. It is empty until the operation is placed.
    start: tuple[Flags, ...] = tuple(tuple(False for _ in operations) for _ in operations)
    stack, seen = [start], [start]
    while stack:
        pasts = stack.pop()
        if all(pasts[index][index] for index, operation in enumerate(operations) if operation.replies):
            return True
        views = _list_views(operations, pasts, first)
        for index in range(len(operations) - 1, -1, -1):
            minimal: list[Flags] = []
            for taken, explained in views:
                is_possible = explained[index] and not pasts[index][index]
                if is_possible and not any(_includes(taken, past) for past in minimal):
                    minimal.append(taken)
            for past in minimal:
                extended = tuple(
                    _with(past, index) if other == index else old for other, old in enumerate(pasts)
                )
                if extended not in seen:
                    stack.append(extended)
                    seen.append(extended)
    return False


def _list_views(operations: History, pasts: tuple[Flags, ...], first: Any) -> list[tuple[Flags, Flags]]:
    """Return each set of operations that includes their predecessors. Small sets come first.

    A set is listed once for each state after it, with the operations whose replies that state explains.
    """
    nothing = tuple(False for _ in operations)
    start: tuple[Flags, Any] = (nothing, first)
    queue, seen = [start], [start]
    views: list[tuple[Flags, Flags]] = []
    while queue:
        taken, state = queue.pop(0)
        explained = nothing
        for index, operation in enumerate(operations):
            if _may_follow(operations, taken, index, False):
                after, reply = state._take(operation.request)
                if all(state._observe(each) == reply for each in operation.replies):
                    explained = _with(explained, index)
                prefix = (_with(taken, index), after)
                is_next = pasts[index][index] and _includes(prefix[0], pasts[index])
                if is_next and not _is_listed(prefix, seen):
                    queue.append(prefix)
                    seen.append(prefix)
        views.append((taken, explained))
    return views
