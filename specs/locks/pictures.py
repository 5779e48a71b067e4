"""The explorer's pictures and captions for locks and concurrency control. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module treats their states as `Any`.
"""

from collections.abc import Callable
from typing import Any

from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Picture,
    Role,
    TraceStep,
    format_value,
)


def _draw_transactions(
    s: Any,
    draw_cell: Callable[[Any, Any], Cell | None],
    draw_role: Callable[[Any], Role],
    heading: Callable[[Any], str],
) -> Picture:
    """Draw what each transaction has done to each item, and the order that their conflicts impose."""
    items = list(s.history.order)
    roles = [draw_role(t) for t in s.local]
    rows = {Cell(role.node, role.role, role.tone): [draw_cell(role.node, x) for x in items] for role in roles}
    pairs = {pair for x in items for pair in s.history.order[x]}
    order = ", ".join(sorted(f"{first} before {second}" for first, second in pairs))
    has_cycle = any(pair[::-1] in pairs for pair in pairs)
    banner = (
        Banner(f"Conflicts form a cycle: {order}.", "bad")
        if has_cycle
        else Banner(f"Conflict order: {order}.")
    )
    return [*roles, Grid(rows, [heading(x) for x in items]), banner if pairs else None]


def _format_uses(operations: Any, x: Any) -> str:
    return ", ".join(sorted(operation.use.value for operation in operations if operation.item == x))


def _draw_access(s: Any, t: Any, x: Any, note: str) -> Cell | None:
    """Draw a transaction's request for an item, or else what it has done to it."""
    request, done = s.local[t].request, _format_uses(s.history.done[t], x)
    if request is not None and request.item == x:
        return Cell(f"wants to {request.use.value}", note, "warn")
    return Cell(done, note, "active" if note else "plain") if done else None


def draw_two_phase_locking(model: Any, s: Any) -> Picture:
    """The lock table."""

    def draw_cell(t: Any, x: Any) -> Cell | None:
        locks = _format_uses(s.local[t].locks, x)
        return _draw_access(s, t, x, "exclusive lock" if "write" in locks else "shared lock" if locks else "")

    def draw_role(t: Any) -> Role:
        if model.is_deadlocked(s, t):
            return Role(t, "deadlocked", tone="bad")
        blockers = [other for other in s.local if model.waits_for(s, t, other)]
        phase = s.local[t].phase.value
        if blockers:
            return Role(t, phase, f"waits for {format_value(blockers)}", "warn")
        return Role(t, phase, tone="good" if phase == "committed" else "plain")

    return _draw_transactions(s, draw_cell, draw_role, str)


def draw_timestamp_ordering(model: Any, s: Any) -> Picture:
    """The transactions' accesses, and each item's read and write timestamps."""

    def draw_role(t: Any) -> Role:
        local = s.local[t]
        status, tone = (
            ("too late", "bad")
            if model.is_too_late(s, t)
            else ("committed", "good")
            if local.committed
            else ("running", "plain")
        )
        return Role(t, f"timestamp {local.timestamp}", status, tone)  # type: ignore[arg-type]  # a literal

    def heading(x: Any) -> str:
        return f"{x}: " + ", ".join(f"{op.use.value} {time}" for op, time in s.latest.items() if op.item == x)

    return _draw_transactions(s, lambda t, x: _draw_access(s, t, x, ""), draw_role, heading)


CAPTIONS = {
    "transaction_commits": "{t} commits",
    "transaction_requests": "{t} asks to {operation}",
    "transaction_releases": "{t} releases its lock to {lock}",
    "scheduler_grants": "{t} gets the lock to {request}",
    "scheduler_executes": "The scheduler lets {t} {request}",
    "scheduler_rejects": "{t} is too late to {request}, and restarts",
    "scheduler_aborts": "{t} is aborted to break the deadlock, and restarts",
}
"""The caption of each action, with its arguments in braces. `request` is the transaction's pending operation."""


def describe_step(model: Any, step: TraceStep) -> str:
    """Describe a step that needs no more than its arguments."""
    values = dict(step.arguments)
    if step.action.startswith("scheduler_") and "t" in values:
        values["request"] = step.before.local[values["t"]].request
    return CAPTIONS.get(step.action, "").format(**{name: format_value(v) for name, v in values.items()})


def draw_abstract_lease(model: Any, s: Any) -> Picture:
    """The lease that the lock has recorded, and those that clients hold."""

    def draw(lease: Any) -> Cell:
        return Cell(lease.owner, f"token {lease.token} until {lease.until}", color=lease.owner)

    rows = {
        "recorded": [draw(s.record)] if s.record else [],
        "held": [draw(lease) for lease in sorted(s.held, key=str)],
    }
    return [Grid(rows, title=f"Time {s.now}")]


HOOKS = {
    "AbstractLease": {"picture": draw_abstract_lease},
    "TimestampOrdering": {"picture": draw_timestamp_ordering, "caption": describe_step},
    "TwoPhaseLocking": {"picture": draw_two_phase_locking, "caption": describe_step},
}
"""The methods that each spec of this family gets, by class name."""
