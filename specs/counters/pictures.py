"""The explorer's pictures and captions for counters. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module treats their states as `Any`.
"""

from typing import Any

from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Message,
    Picture,
    Role,
    Tone,
    TracePrefix,
    TraceStep,
    format_value,
)

# -- state-based replicated counters --------------------------------------------------------------


def _draw_entries(payload: Any) -> list[Cell]:
    """Draw a payload with one cell for each replica's entry."""
    if hasattr(payload, "ups"):
        return [Cell(f"+{payload.ups[r]} -{payload.downs[r]}", color=r) for r in payload.ups]
    return [Cell(count, color=r) for r, count in payload.items()]


def _draw_payloads(model: Any, payloads: dict[Any, Any], down: Any = ()) -> Picture:
    values = {r: model.value(payload) for r, payload in payloads.items()}
    rows = {r: [*_draw_entries(payload), Cell(values[r], tone="active")] for r, payload in payloads.items()}
    roles = [
        Role(r, "down", tone="muted") if r in down else Role(r, "replica", f"counts {values[r]}")
        for r in values
    ]
    return [
        *roles,
        Grid(rows, [*(f"from {r}" for r in payloads), "value"], "The updates that each replica knows of"),
    ]


def draw_state_based(model: Any, s: Any, trace: TracePrefix) -> Picture:
    """Each replica's entries and value, beside the true total."""
    updates = {update for r in s.copies for update in model.made_by(s, r)}
    total = len(updates)
    payloads = {r: copy.payload for r, copy in s.copies.items()}
    banner = Banner(f"The true total is {total}.")
    if updates and all(copy.heard == updates for copy in s.copies.values()):
        is_right = all(model.value(payload) == total for payload in payloads.values())
        banner = Banner(
            f"Every replica has heard of every update. The true total is {total}.",
            "good" if is_right else "bad",
        )
    return [*_draw_payloads(model, payloads), *map(_draw_delivery, trace.steps[-1:]), banner]


def _draw_delivery(step: TraceStep) -> Message | None:
    if step.action != "replica_receives":
        return None
    entries = ", ".join(str(cell.value) for cell in _draw_entries(step.arguments["message"].payload))
    return Message(step.arguments["sender"], step.arguments["r"], f"state [{entries}]")


def draw_counter_replicas(model: Any, w: Any) -> Picture:
    """Each replica's entries and value."""
    return _draw_payloads(model, {r: local.counts for r, local in w.nodes.items()}, w.down)


def label_counts(model: Any, counts: Any) -> str:
    """Label a payload with its increments and decrements."""
    return f"+[{' '.join(map(str, counts.ups.values()))}] -[{' '.join(map(str, counts.downs.values()))}]"


def describe_replica_step(model: Any, step: TraceStep) -> str | None:
    """Describe a step of `counter-replicas`."""
    me = step.node
    value = model.value(step.after.nodes[me].counts)
    if step.message is not None:
        return f"{me} merges the entries of {step.sender}, and counts {value}"
    if step.command is not None:
        return (
            f"A client of {me} adds {step.command.amount}"
            if hasattr(step.command, "amount")
            else f"A client of {me} reads {value}"
        )
    return None if step.timer is None else f"{me} sends its entries to the others"


def describe_state_based_step(model: Any, step: TraceStep) -> str | None:
    """Describe an update or a merge."""
    r = step.arguments.get("r")
    verbs = {
        "replica_increments": "increments the counter",
        "replica_receives": f"merges a state from {step.arguments.get('sender')}",
        "replica_loses_its_disk": "loses its disk",
    }
    if step.action not in verbs:
        return None
    return f"{r} {verbs[step.action]}, and counts {model.value(step.after.copies[r].payload)}"


# -- compare-and-swap -----------------------------------------------------------------------------


def draw_tagged_counter(model: Any, s: Any) -> Picture:
    """The memory cells, and the cell to which the shared pointer and each client's copy refer."""

    def draw_pointer(cell: Any, pointer: Any, tone: Tone) -> Cell | None:
        return Cell("▲", f"tag {pointer.tag}", tone) if pointer is not None and pointer.cell == cell else None

    rows: dict[Any, list[Cell | None]] = {
        "memory": [Cell(count, color=cell) for cell, count in s.cells.items()],
        "pointer": [draw_pointer(cell, s.pointer, "active") for cell in s.cells],
    }
    for c, local in s.local.items():
        tone: Tone = "plain" if local.seen == s.pointer else "warn"
        rows[c] = [
            Cell("new cell") if local.taken == cell else draw_pointer(cell, local.seen, tone)
            for cell in s.cells
        ]
    roles = [Role(c, "client", f"{local.done} done") for c, local in s.local.items()]
    return [*roles, Grid(rows, list(s.cells))]


def describe_tagged_step(model: Any, step: TraceStep) -> str | None:
    """Describe a client's step on the tagged pointer."""
    c, before, after = step.arguments.get("c"), step.before, step.after
    match step.action:
        case "client_reads_pointer":
            return f"{c} reads the pointer: {format_value(before.pointer)}"
        case "client_reads_cell":
            return f"{c} reads {after.local[c].count} from {after.local[c].seen.cell}"
        case "client_takes":
            return f"{c} writes {after.cells[step.arguments['cell']]} into the free cell {step.arguments['cell']}"
        case "client_swaps" if after.local[c].done > before.local[c].done:
            return f"The swap of {c} succeeds: the pointer is now {format_value(after.pointer)}"
        case "client_swaps":
            return f"The swap of {c} fails, because the pointer has changed"
    return None


HOOKS = {
    "CounterReplicas": {
        "picture": draw_counter_replicas,
        "caption": describe_replica_step,
        "message_label": label_counts,
    },
    "StateBased": {"picture": draw_state_based, "caption": describe_state_based_step},
    "TaggedCounter": {"picture": draw_tagged_counter, "caption": describe_tagged_step},
}
"""The methods that each spec of this family gets, by class name."""
