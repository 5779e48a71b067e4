"""The explorer's pictures and captions for redundancy and recovery. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module treats their states as `Any`.
"""

from typing import Any

from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Hub,
    Picture,
    Role,
    Tone,
    TraceStep,
    format_value,
)

# -- redundancy -----------------------------------------------------------------------------------


def draw_majority_vote(model: Any, s: Any) -> Picture:
    """The result of each run, and the one that the voter accepts."""

    def draw_result(name: Any, result: Any, waiting: str) -> Cell:
        if result is None:
            return Cell(name, waiting, "muted")
        return Cell(
            f"{name}: {result}",
            "right" if result == s.right else "wrong",
            "good" if result == s.right else "bad",
        )

    runs = [draw_result(run, result, "running") for run, result in s.results.items()]
    links = [Cell("faulty", tone="warn") if run in s.wrong else None for run in s.results]
    roles = [
        Role(run, "faulty run", tone="warn") if run in s.wrong else Role(run, "run") for run in s.results
    ]
    voter = Role(model.lanes(s)[-1], "", "waiting" if s.accepted is None else f"accepts {s.accepted}")
    return [*roles, voter, Hub(draw_result("voter", s.accepted, "no majority yet"), runs, links)]


def draw_quorum_replicas(model: Any, w: Any) -> Picture:
    """The copies of each replica, and the progress of the request that it coordinates."""
    rows, roles = {}, []
    for r, local in w.nodes.items():
        copies = sorted(local.copies, key=str)
        version = max((copy.version for copy in copies), default=0)
        contents = Cell(
            ", ".join(f"{copy.key} = {copy.value}" for copy in copies), f"version {version}", color=version
        )
        phase = "querying" if local.storing is None else "updating"
        request = Cell(local.pending, f"{phase}: heard {format_value(local.heard)}", "active")
        rows[r] = [contents if copies else None, None if local.pending is None else request]
        roles.append(
            Role(r, "down", tone="muted")
            if r in w.down
            else Role(r, "replica")
            if local.pending is None
            else Role(r, "coordinator", phase, "active")
        )
    title = f"Read quorum {model.read_quorum}, write quorum {model.write_quorum}, of {len(w.nodes)} replicas"
    return [*roles, Grid(rows, ["copy", "coordinates"], title)]


def label_quorum_message(model: Any, m: Any) -> str:
    """Label a message with its phase and the version that it carries."""
    name = type(m).__name__.lower()
    return f"{name} v{m.copy.version if m.copy else 0}" if hasattr(m, "copy") else f"{name} #{m.id}"


# -- recovery -------------------------------------------------------------------------------------


def _draw_recovery(acknowledged: Any, memory: Any, checkpoint: Any, log: list[tuple[Any, bool]]) -> Grid:
    """Draw each command in the column of its sequence number. `log` has records or damage, and whether each is synced."""

    def draw_commands(commands: Any, tone: Tone = "plain") -> list[Cell]:
        return [
            Cell("garbage", tone="bad") if c is None else Cell(c, tone=tone, color=c) for c in commands or ()
        ]

    records: list[Cell | None] = []
    for record, is_synced in log:
        if not hasattr(record, "number"):
            records.append(Cell(record or "torn", tone="bad"))
            continue
        records += [None] * (record.number - 1 - len(records))
        records.append(
            Cell(
                record.command,
                "" if is_synced else "not synced",
                "plain" if is_synced else "warn",
                record.command,
            )
        )
    rows: dict[Any, list[Any]] = {
        "acknowledged": draw_commands(acknowledged, "good"),
        "memory": draw_commands(memory),
        Cell("checkpoint", "on disk"): draw_commands(checkpoint),
        Cell("log", "on disk"): records,
    }
    return Grid(rows, [f"#{index + 1}" for index in range(max(2, *map(len, rows.values())))])


def draw_write_ahead_log(model: Any, s: Any) -> Picture:
    """Where each command is: acknowledged, in memory, in the checkpoint, or in the log."""
    disk = s.disk
    log = [(record, record in disk.durable_log) for record in disk.log]
    grid = _draw_recovery(s.acknowledged, s.memory, disk.checkpoint and disk.checkpoint.state, log)
    return [grid, Banner("Recovery has reported a corrupt log.", "warn") if s.reported else None]


CAPTIONS = {
    "run_goes_wrong": "{run} becomes faulty",
    "run_ends": "{run} produces the result {result}",
    "voter_accepts": "The voter accepts {result}",
}
"""The caption of each action, with its arguments in braces."""


def describe_step(model: Any, step: TraceStep) -> str:
    """Describe a step that needs no more than its arguments."""
    return CAPTIONS.get(step.action, "").format(
        **{name: format_value(v) for name, v in step.arguments.items()}
    )


def draw_abstract_register(model: Any, s: Any) -> Picture:
    """The timestamp of each replica, and of each request that has chosen one."""
    choices = {
        f"request {c.id}": Cell(
            c.value or "no value", f"timestamp {c.timestamp}", "good" if c in s.returned else "active"
        )
        for c in sorted(s.choices, key=lambda c: c.id)
    }
    return [
        Grid(dict(s.held.items()), title="Timestamps"),
        Grid(choices, title="Requests") if choices else None,
    ]


def draw_abstract_log(model: Any, s: Any) -> Picture:
    """The commands in memory and in each version of the files."""
    fields = ("memory", "acknowledged", "log", "durable_log", "checkpoint", "durable_checkpoint")
    rows = {
        name.replace("_", " "): [
            Cell(entry.command, f"number {entry.number}")
            for entry in sorted(getattr(s, name), key=lambda entry: (entry.number, entry.command))
        ]
        for name in fields
    }
    return [Grid(rows)]


HOOKS = {
    "AbstractLog": {"picture": draw_abstract_log},
    "AbstractRegister": {"picture": draw_abstract_register},
    "MajorityVote": {"picture": draw_majority_vote, "caption": describe_step},
    "QuorumReplicas": {"picture": draw_quorum_replicas, "message_label": label_quorum_message},
    "WriteAheadLog": {"picture": draw_write_ahead_log},
}
"""The methods that each spec of this family gets, by class name."""
