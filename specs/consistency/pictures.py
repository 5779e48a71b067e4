"""The explorer's pictures and captions for replicated stores. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module treats their states as `Any`.
"""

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


def format_vector(vector: Any) -> str:
    """Format a vector clock as textbooks do, with its entries in the order of the replicas."""
    return "[" + " ".join(map(str, vector.values())) + "]"


def _draw_replicas(replicas: dict[Any, tuple[Any, dict[Any, Any], list[tuple[str, Any]]]]) -> Grid:
    """Draw each replica's vector clock, its contents, and the updates that it holds back, with their vectors."""
    rows = {}
    for r, (vector, contents, held) in replicas.items():
        data = ", ".join(
            f"{key} = {format_value(value)}" for key, value in contents.items() if value is not None
        )
        waiting = Cell(
            ", ".join(text for text, _ in held), ", ".join(format_vector(v) for _, v in held), "warn"
        )
        rows[r] = [Cell(format_vector(vector), tone="active"), data or None, waiting if held else None]
    return Grid(rows, [f"clock [{' '.join(map(str, replicas))}]", "contents", "held back"])


def _draw_roles(nodes: Any, down: Any, status: Any) -> list[Role]:
    return [Role(r, "down", tone="muted") if r in down else Role(r, "replica", status(r)) for r in nodes]


# -- node protocols -------------------------------------------------------------------------------


def _held_back(me: Any, local: Any) -> list[Any]:
    """Return the updates that a causal replica has received and not applied."""
    return [u for u in local.log.values() if u is not None and u.vector[u.by] > local.known[me][u.by]]


def _format_write(update: Any) -> str:
    return f"delete {update.key}" if update.value is None else f"{update.key} = {update.value}"


def draw_causal_replicas(model: Any, w: Any) -> Picture:
    """The vector clocks, and the updates that wait for their causes."""
    replicas = {
        r: (
            local.known[r],
            {key: copy and copy.value for key, copy in local.copies.items()},
            [(_format_write(u), u.vector) for u in _held_back(r, local)],
        )
        for r, local in w.nodes.items()
    }
    waits = [
        Banner(f"{r} holds back {_format_write(u)}: it lacks a write of {q} that came before.", "warn")
        for r, local in w.nodes.items()
        for u in _held_back(r, local)
        for q in u.vector
        if u.vector[q] - (q == u.by) > local.known[r][q]
    ]
    return [
        *_draw_roles(w.nodes, w.down, lambda r: format_vector(replicas[r][0])),
        _draw_replicas(replicas),
        *waits[:1],
    ]


def describe_causal_step(model: Any, step: TraceStep) -> str | None:
    """Describe a write, a read, or what becomes of an update."""
    me, m, command = step.node, step.message, step.command
    old, new = step.before.nodes[me], step.after.nodes[me]
    clock = format_vector(new.known[me])
    if hasattr(command, "value"):
        return f"A client of {me} writes: {_format_write(command)}. The clock of {me} is now {clock}"
    if command is not None:
        return f"A client of {me} reads {command.key} = {format_value(model.value(new, command.key))}"
    if hasattr(m, "key"):
        if m in _held_back(me, new):
            return f"{me} holds back {_format_write(m)}, because it lacks an earlier write"
        if new.known[me] == old.known[me]:
            return f"{me} already has {_format_write(m)}"
        also = (
            ", and then what it had held back" if len(_held_back(me, new)) < len(_held_back(me, old)) else ""
        )
        return f"{me} applies {_format_write(m)}{also}. Its clock is now {clock}"
    return describe_gossip(model, step)


def describe_gossip(model: Any, step: TraceStep) -> str | None:
    """Describe a step of anti-entropy."""
    if step.timer is not None:
        return f"{step.node} tells the others which writes it has"
    if type(step.message).__name__ == "Progress":
        return f"{step.node} learns that {step.sender} is at {format_vector(step.message.vector)}, and sends any writes that it lacks"
    if type(step.message).__name__ == "Snapshot":
        return f"{step.node} installs a snapshot from {step.sender}, at {format_vector(step.message.vector)}"
    return None


def label_message(model: Any, m: Any) -> str | None:
    """Label an update with its write and its time, and a progress report with its vector."""
    if type(m).__name__ == "Progress":
        return f"has {format_vector(m.vector)}"
    if type(m).__name__ == "Snapshot":
        return f"snapshot {format_vector(m.vector)}"
    if type(m).__name__ != "Update":
        return None
    return (
        f"{_format_write(m.write)} @{m.clock}"
        if hasattr(m, "write")
        else f"{_format_write(m)} {format_vector(m.vector)}"
    )


def _list_kept(local: Any) -> list[Any]:
    return [u for u in local.copies.values() if u] if hasattr(local, "copies") else [*local.log]


def draw_timestamp_replicas(model: Any, w: Any) -> Picture:
    """The writes that each replica has applied, in the order of their timestamps."""
    rows = {
        Cell(r, f"clock {local.clock}"): [
            Cell(_format_write(u.write), f"time {u.clock}, {u.by}", color=u.by)
            for u in sorted(_list_kept(local), key=lambda u: (u.clock, u.write.id))
        ]
        for r, local in w.nodes.items()
    }
    roles = _draw_roles(w.nodes, w.down, lambda r: f"clock {w.nodes[r].clock}")
    return [*roles, Grid(rows, title="Writes in timestamp order: the last one wins")]


# -- abstract stores ------------------------------------------------------------------------------


def draw_abstract_causal_store(model: Any, s: Any) -> Picture:
    """The writes that each replica has applied, by timestamp; those that reads return are highlighted."""
    rows = {
        r: [
            Cell(w.key, f"{w.by} at {w.timestamp}", "active" if w in s.visible[r] else "muted")
            for w in sorted(s.written, key=lambda w: w.timestamp)
            if w.number <= vector[w.by]
        ]
        for r, vector in s.vectors.items()
    }
    return [Grid(rows)]


HOOKS = {
    "AbstractCausalStore": {"picture": draw_abstract_causal_store},
    "CausalReplicas": {
        "picture": draw_causal_replicas,
        "caption": describe_causal_step,
        "message_label": label_message,
    },
    "TimestampReplicas": {
        "picture": draw_timestamp_replicas,
        "caption": describe_gossip,
        "message_label": label_message,
    },
    "TimestampSnapshots": {
        "picture": draw_timestamp_replicas,
        "caption": describe_gossip,
        "message_label": label_message,
    },
}
"""The methods that each spec of this family gets, by class name."""
