"""The explorer's pictures and captions for failover and failure detection. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module treats their states as `Any`.
"""

from typing import Any

from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Meters,
    Picture,
    Role,
    Timeline,
    Tone,
    TracePrefix,
    TraceStep,
    format_value,
)

# -- failover -------------------------------------------------------------------------------------


def draw_failover_servers(model: Any, w: Any) -> Picture:
    """The epoch and the copy of each node."""

    def draw_role(node: Any, local: Any) -> Role:
        if node in w.down:
            return Role(node, "down", f"epoch {local.epoch}", "muted")
        if model.is_primary(local):
            return Role(node, "primary", f"epoch {local.epoch}", "active")
        return Role(
            node,
            "candidate" if local.members else "backup",
            f"epoch {local.epoch}",
            "warn" if local.members else "plain",
        )

    def draw_copy(copy: Any) -> Cell:
        return Cell(copy.value or "empty", f"version {copy.epoch}.{copy.number}", color=copy.epoch)

    roles = [draw_role(*item) for item in w.nodes.items()]
    rows = {
        Cell(role.node, role.role, role.tone): [Cell(local.epoch, color=local.epoch), draw_copy(local.copy)]
        for role, local in zip(roles, w.nodes.values(), strict=True)
    }
    latest = max(w.replies, key=lambda copy: (copy.epoch, copy.number), default=None)
    rows[Cell("clients", "acknowledged")] = [None, None if latest is None else draw_copy(latest)]  # type: ignore[list-item]  # empty cells
    return [*roles, Grid(rows, ["epoch", "copy"])]


def describe_failover_server_step(model: Any, step: TraceStep) -> str | None:
    """Describe a change of epoch or of the primary."""
    old, new = step.before.nodes[step.node], step.after.nodes[step.node]
    if model.is_primary(new) and not model.is_primary(old):
        return f"{step.node} takes over as the primary of epoch {new.epoch}"
    if new.epoch > old.epoch and step.timer is not None:
        return f"{step.node} suspects a failure, and calls the others to epoch {new.epoch}"
    if new.copy != old.copy and step.message is not None:
        return f"{step.node} stores version {new.copy.epoch}.{new.copy.number} from {step.sender}"
    return f"{step.node} joins {step.sender} in epoch {new.epoch}" if new.epoch > old.epoch else None


def label_failover_message(model: Any, m: Any) -> str | None:
    """Label a message with its epoch or version."""
    match type(m).__name__:
        case "Call" | "Join" as name:
            return f"{name.lower()} epoch {m.epoch}"
        case "Store":
            return f"store {m.copy.epoch}.{m.copy.number}"
        case "Stored":
            return f"stored {m.epoch}.{m.number}"
    return None


# -- failure detection ----------------------------------------------------------------------------


def _draw_suspicions(
    watches: dict[tuple[Any, Any], tuple[int, int, bool]], processes: Any, crashed: Any
) -> Picture:
    """Draw, for each pair of processes, the ticks of silence, the timeout and the suspicion."""
    rows = {}
    mistakes = []
    for (p, q), (silence, timeout, is_suspected) in watches.items():
        if p != q and p not in crashed:
            tone: Tone = "plain" if not is_suspected else "good" if q in crashed else "bad"
            reading = Cell("suspected" if is_suspected else "trusted", f"{silence} of {timeout} ticks", tone)
            rows[f"{p} waits for {q}"] = (silence, timeout, reading)
            mistakes += [f"{p} suspects {q}"] * (tone == "bad")

    def draw_role(p: Any) -> Role:
        suspects = [q for (watcher, q), watch in watches.items() if watcher == p != q and watch[2]]
        if p in crashed:
            return Role(p, "crashed", tone="muted")
        return (
            Role(p, "running", f"suspects {format_value(suspects)}", "warn")
            if suspects
            else Role(p, "running")
        )

    banner = Banner(f"False suspicion: {', '.join(mistakes)}.", "warn") if mistakes else None
    return [*map(draw_role, processes), Meters(rows, "Silence since the last heartbeat"), banner]


def draw_failure_detector(model: Any, s: Any, trace: TracePrefix) -> Picture:
    """How close each timeout is to expiring, and when each process was suspected."""
    watches = {
        pair: (watch.timeout - watch.left, watch.timeout, watch.suspected) for pair, watch in s.watch.items()
    }

    def draw_process(state: Any, q: Any) -> Cell:
        is_suspected = any(state.watch[p, q].suspected for p in model.lanes(state))
        if q in state.crashed:
            return Cell(
                "crashed", "suspected" if is_suspected else "trusted", "good" if is_suspected else "muted"
            )
        return Cell("running", "suspected", "bad") if is_suspected else Cell("running", "trusted")

    rows = {q: [draw_process(state, q) for state in trace.states] for q in model.lanes(s)}
    return [Timeline(rows), *_draw_suspicions(watches, model.lanes(s), s.crashed)]


def draw_heartbeat_nodes(model: Any, w: Any) -> Picture:
    """How close each timeout is to expiring."""
    watches = {
        (p, q): (local.silent[q], local.patience[q], model.suspects(local, q))
        for p, local in w.nodes.items()
        for q in local.silent
    }
    return _draw_suspicions(watches, w.nodes, w.down)


def describe_heartbeat_step(model: Any, step: TraceStep) -> str | None:
    """Describe a tick or a heartbeat."""
    me = step.node
    if step.message is not None:
        was_suspected = model.suspects(step.before.nodes[me], step.sender)
        return f"{me} gets a heartbeat from {step.sender}{', and trusts it again' if was_suspected else ''}"
    return None if step.timer is None else f"{me} counts a tick, and sends heartbeats"


CAPTIONS = {
    "network_settles": "The network settles: from now on, delays are bounded",
    "process_crashes": "{p} crashes",
}
"""The caption of each action, with its arguments in braces."""


def describe_step(model: Any, step: TraceStep) -> str:
    """Describe a step of `failure-detector`."""
    before, after, arguments = step.before, step.after, step.arguments
    match step.action:
        case "time_passes":
            watches = after.watch
            new = [(p, q) for p, q in watches if watches[p, q].suspected and not before.watch[p, q].suspected]
            return "One tick passes" + "".join(f"; {p} now suspects {q}" for p, q in new)
        case "heartbeat_arrives":
            p, q = arguments["p"], arguments["q"]
            old, watch = before.watch[p, q], after.watch[p, q]
            effect = (
                f", and trusts it again with a timeout of {watch.timeout}"
                if old.suspected and not watch.suspected
                else ""
            )
            return f"{p} gets a heartbeat from {q}{effect}"
    return CAPTIONS.get(step.action, "").format(**{name: format_value(v) for name, v in arguments.items()})


HOOKS = {
    "FailoverServers": {
        "picture": draw_failover_servers,
        "caption": describe_failover_server_step,
        "message_label": label_failover_message,
    },
    "FailureDetector": {"picture": draw_failure_detector, "caption": describe_step},
    "HeartbeatNodes": {"picture": draw_heartbeat_nodes, "caption": describe_heartbeat_step},
}
"""The methods that each spec of this family gets, by class name."""
