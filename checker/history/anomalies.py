"""Explain a violation in one sentence when it matches a simple anomaly.

Each explanation is verified against the operations before it is given.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from checker.explore.budget import Meter, OutOfBudget
from checker.history.lost_values import explain_set_anomaly
from checker.history.objects import Order, SearchProblem, SequentialObject
from checker.history.objects.registers import READS, is_rejected, values_read, values_written
from checker.history.objects.sets import Set
from checker.history.operations import Operation, Outcome, same
from checker.history.search import build_problem
from checker.history.wording import describe_operation, format_value

EXPLAINING_S = 5.0
"""Time limit for an explanation, in seconds. It is short because the verdict is already known."""

CELLS = ("register", "cas-register", "kv")


def explain_anomaly(
    spec: SequentialObject, core: Sequence[Operation], operations: Sequence[Operation]
) -> tuple[str, ...]:
    """Explain in words why the operations in `core` are not linearizable.

    `operations` is the whole history of their key.
    """
    anomaly = spec.find_anomaly(operations)
    if anomaly is not None and all(any(op is one for one in anomaly[1]) for op in core):
        return (anomaly[0],)
    if spec.name in CELLS:
        for op in core:
            if (
                op.known
                and not is_rejected(op)
                and (explanation := _describe_stale_read(spec, op, core, operations))
            ):
                return explanation
    if spec.name == "queue" and (explanation := _describe_false_empty(core, operations)):
        return explanation
    if spec.name == "queue" and not spec.start and (explanation := _describe_reordering(core, operations)):
        return explanation
    if isinstance(spec, Set) and (explanation := explain_set_anomaly(spec, core, operations)):
        return explanation
    if spec.name == "lock" and (
        explanation := _describe_token_regression(core) or _describe_double_acquire(core, operations)
    ):
        return explanation
    if len(core) == 1:
        return ("no order of the other operations explains this response",)
    return (
        f"these {len(core)} contradict each other: in every order that respects real time, "
        "one of them would return a different result",
    )


def explain_with_object(
    spec: SequentialObject,
    completed: Sequence[Operation],
    pending: Sequence[Operation],
    order: Callable[[SearchProblem], Order],
    meter: Meter,
) -> tuple[tuple[str, ...], list[Operation]]:
    """Ask the object's specification to explain a violation.

    Return the explanation, which may be empty, and the completed operations with those involved listed first.
    """
    problem = build_problem(spec, completed, pending)
    try:
        with meter.at_most(EXPLAINING_S):
            explanation = spec.explain(problem, order(problem), meter)
    except OutOfBudget:
        explanation = None
    if explanation is None:
        return (), list(completed)
    shown = {id(each) for each in explanation[1]}
    return explanation[0], sorted(completed, key=lambda each: id(each) not in shown)


def _describe_stale_read(
    spec: SequentialObject, read: Operation, core: Sequence[Operation], operations: Sequence[Operation]
) -> tuple[str, ...] | None:
    """Describe a value that was read before it was written, or after it was overwritten."""
    wanted = values_read(read)
    if not wanted:
        return None
    value = format_value(read.result if read.f in READS else read.value[0])
    sources = [op for op in operations if values_written(op) == wanted and op is not read]
    is_initial = {same(getattr(spec, "initial", None))} == wanted
    if not is_initial and sources and all(op.called > read.until for op in sources):
        return (f"{describe_operation(read)} returned before {value} was written",)
    for other in core:
        if (
            values_written(other)
            and values_written(other) != wanted
            and other.until < read.called
            and all(op.until < other.called for op in sources)
        ):
            if not sources:
                first = f"the initial value {value} was read after it had been overwritten"
                return (
                    f"{first}: {describe_operation(other)} returned before {describe_operation(read)} was called",
                )
            return (
                f"{value} had been overwritten: {describe_operation(other)} was called after {value} was written, "
                f"and returned before {describe_operation(read)} was called",
            )
    return None


def _describe_reordering(
    core: Sequence[Operation], operations: Sequence[Operation]
) -> tuple[str, ...] | None:
    """Describe a value that was dequeued while another was ahead of it."""
    for out in core:
        if out.f != "dequeue" or not out.known or out.result is None:
            continue
        into = [op for op in operations if op.f == "enqueue" and same(op.value) == same(out.result)]
        for ahead in core:
            if ahead.f != "enqueue" or not into or any(op.called < ahead.until for op in into):
                continue
            if not any(_may_have_taken(op, ahead, out) for op in operations):
                first, last = format_value(ahead.value), format_value(out.result)
                return (f"{first} was in front of {last}, and had not been dequeued",)
    return None


def _describe_false_empty(
    core: Sequence[Operation], operations: Sequence[Operation]
) -> tuple[str, ...] | None:
    """Describe a dequeue that found the queue empty although it must have held a value."""
    for out in core:
        if out.f != "dequeue" or not out.known or out.result is not None:
            continue
        for into in core:
            if (
                into.f == "enqueue"
                and into.until < out.called
                and not any(_may_have_taken(op, into, out) for op in operations)
            ):
                return (f"{format_value(into.value)} was in the queue, and had not been dequeued",)
    return None


def _may_have_taken(dequeue: Operation, ahead: Operation, out: Operation) -> bool:
    """True if `dequeue` may have removed the value of the enqueue `ahead`, and done so before `out` returned."""
    if dequeue.f != "dequeue" or dequeue.outcome is Outcome.FAIL or dequeue.called > out.until:
        return False
    return not dequeue.known or same(dequeue.result) == same(ahead.value)


def _describe_token_regression(core: Sequence[Operation]) -> tuple[str, ...] | None:
    """Describe a fencing token that is not greater than one issued or released earlier."""
    tokens = [(op, op.result if op.f == "acquire" else op.value) for op in core if op.known]
    for first, token in tokens:
        for second, next_token in tokens:
            if (
                first.until < second.called
                and second.f == "acquire"
                and type(token) is type(next_token) is int
                and next_token <= token
            ):
                return (
                    f"fencing tokens must increase: {next_token} was issued after {token}, "
                    "so a resource would refuse the new holder",
                )
    return None


def _describe_double_acquire(
    core: Sequence[Operation], operations: Sequence[Operation]
) -> tuple[str, ...] | None:
    """Describe a lock that was acquired while another process held it."""
    held = [op for op in core if op.f == "acquire" and op.known and op.result is not False]
    for first in held:
        for second in held:
            if first.until < second.called and not any(
                op.f == "release"
                and op.outcome is not Outcome.FAIL
                and op.called < second.until
                and op.until > first.called
                and (op.value is not None or op.process == first.process)
                for op in operations
            ):
                return (
                    f"process {first.process} held the lock, and had not released it when process {second.process} acquired it",
                )
    return None
