"""Checks what the clients of a real cluster saw against the consistency model that its spec declares."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any

from checker.engine.search.budget import Meter, OutOfBudget
from checker.frontend.display.show import show
from checker.lang import world
from checker.lang.consistency import Causal, Consistency, Linearizable
from checker.tools.history.objects import NO, Deferral, OperationStep, SequentialObject
from checker.tools.history.operations import Operation, Outcome, split_pending
from checker.tools.history.orders import ProcessOrder, RealTime
from checker.tools.history.search import build_problem, search
from checker.tools.history.shrink import SHRINKING_S, shrink

MAX_CAUSAL = 7
"""Causal consistency of an arbitrary class is decided by brute force, for this many requests."""


class _Declared(SequentialObject):
    """A spec's sequential class. An operation's `value` is its request, and its `result` the reply. States are numbered."""

    name = "declared"
    operations = ("request",)
    deferral = Deferral.ORDERED
    start = 0

    def __init__(self, model: Consistency, *, is_greedy: bool = False) -> None:
        """If it `is_greedy`, a search takes a step that changes nothing at once. That may miss an order."""
        self._is_greedy = is_greedy
        self._states: list[Any] = []
        self._numbers: dict[str, list[int]] = {}
        self._steps: dict[tuple[int, str], tuple[int, Any]] = {}
        self._number(model.sequential())

    def _number(self, state: Any) -> int:
        """States are mutable, so their text stands in for a hash."""
        similar = self._numbers.setdefault(repr(getattr(state, "__dict__", None) or state), [])
        for number in similar:
            if self._states[number] == state:
                return number
        similar.append(len(self._states))
        self._states.append(state)
        return similar[-1]

    def step(self, operation: Operation) -> OperationStep:
        """See `SequentialObject`. A pending operation that changes nothing explains nothing."""
        request = repr(operation.value)

        def apply(number: int) -> Any:
            if (number, request) not in self._steps:
                state, reply = self._states[number]._take(operation.value)
                self._steps[number, request] = self._number(state), reply
            after, reply = self._steps[number, request]
            observe = self._states[number]._observe
            return (
                after if (reply == observe(operation.result) if operation.known else after != number) else NO
            )

        return OperationStep(apply, pure=self._is_greedy)

    def equivalence_key(self, operation: Operation) -> Hashable:
        """See `SequentialObject`."""
        return repr(operation.value)


def list_operations(
    model: Consistency, events: Sequence[Mapping[str, Any]], decode: Callable[[Any], tuple[Any, Any]]
) -> list[Operation]:
    """Turn the events of a cluster's clients into operations, and omit the requests that had no effect.

    `decode` returns the request of a completion event, and its reply or else None.
    """
    invoked_at: dict[Any, float] = {}
    operations: list[Operation] = []
    for event in events:
        client, node = event["process"], event.get("node")
        if event["type"] == "invoke":
            invoked_at[client] = event["time"]
        elif event["type"] != "fail":
            request, reply = decode(event)
            # A client may ask another node each time, and an unanswered request is the last of its session.
            if reply is not None and model.counts(type(reply)):
                session, outcome = f"{client} at {node}", Outcome.OK
            else:
                session, outcome = f"pending {len(operations)}", Outcome.UNKNOWN
            times = invoked_at[client], event["time"]
            operations.append(Operation(session, "request", request, reply, node, *times, outcome))
    return operations


def check_declared(model: Consistency, operations: Sequence[Operation], meter: Meter) -> tuple[str, int]:
    """Return a verdict in words, and its exit code. The `key` of an operation is the node that was asked."""
    completed, pending = split_pending(operations)
    if not completed:
        return f"no request got a reply of `{model.sequential.__name__}`", 3
    if isinstance(model, Causal):
        return _check_causal(model, operations)
    spec, order = _Declared(model), RealTime if isinstance(model, Linearizable) else ProcessOrder

    def is_impossible(some: Sequence[Operation], others: Sequence[Operation]) -> bool:
        problem = build_problem(spec, some, others)
        return search(problem, order(problem), meter) is None

    try:
        greedy = build_problem(_Declared(model, is_greedy=True), completed, pending)
        is_explained = any(
            search(greedy, each(greedy), meter) is not None for each in dict.fromkeys([RealTime, order])
        )
        if is_explained or not is_impossible(completed, pending):
            return f"the {len(completed):,} replies are {model.title}", 0
    except OutOfBudget as reason:
        return f"it is unknown whether the replies are {model.title}: {reason}", 3
    with meter.at_most(SHRINKING_S):
        core = shrink(completed, pending, is_impossible, meter).operations
    return _describe(model, sorted(core, key=lambda each: each.called)), 1


def _check_causal(model: Consistency, operations: Sequence[Operation]) -> tuple[str, int]:
    """A prefix in real time includes every request that its replies can depend on."""
    first = sorted(operations, key=lambda each: each.called)
    end = first[MAX_CAUSAL].called if len(first) > MAX_CAUSAL else float("inf")
    first = first[:MAX_CAUSAL]
    history = tuple(
        world.Operation(
            each.key,
            each.value,
            frozenset(index for index, other in enumerate(first) if other.until < each.called),
            frozenset([each.result] if each.until < end else []),
        )
        for each in first
    )
    if model.holds(history):
        return f"the first {len(first)} requests are {model.title}; later replies were not checked", 0
    return _describe(model, first), 1


def _describe(model: Consistency, operations: Sequence[Operation]) -> str:
    shown, start = operations[-20:], min(each.called for each in operations)
    lines = [
        f"the replies are not {model.title}: no order of the requests makes `{model.sequential.__name__}` give these"
    ]
    lines += [
        f"  {each.called - start:.3f} to {each.until - start:.3f} s: {show(each.value)} at {each.key} returns {show(each.result)}"
        for each in shown
    ]
    if len(operations) > len(shown):
        lines.append(f"  and {len(operations) - len(shown)} earlier ones")
    return "\n".join(lines)
