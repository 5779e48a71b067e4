"""The explorer's picture for the reference Raft. No protocol or property depends on it.

The spec gets this hook when it is defined, so this module treats its states as `Any`.
"""

from __future__ import annotations

from typing import Any

from checker.lang.views import Cell, Grid, Picture, Role, Tone

MAX_COLUMNS = 5
"""Maximum number of indices in the picture. Earlier ones scroll out."""

TONES: dict[str, Tone] = {"leader": "active", "candidate": "warn", "follower": "plain", "down": "muted"}


def draw_raft(model: Any, w: Any) -> Picture:
    """The ends of the servers' logs, coloured by term."""
    indices = range(max(1, *(len(server.log) for server in w.nodes.values())))[-MAX_COLUMNS:]

    def draw_entry(server: Any, index: int) -> Cell | None:
        if index >= len(server.log):
            return None
        entry, is_committed = server.log[index], index < server.commit_index
        text = entry.command.value + " ✓" * is_committed
        return Cell(text, f"term {entry.term}", "good" if is_committed else "plain", color=entry.term)

    roles, rows = [], {}
    for node, server in w.nodes.items():
        role = "down" if node in w.down else server.role
        roles.append(Role(node, role, f"term {server.current_term}", TONES[role]))
        rows[Cell(node, role, TONES[role])] = [draw_entry(server, index) for index in indices]
    columns = [f"index {index + 1}" for index in indices]
    return [*roles, Grid(rows, columns, "Logs, coloured by term; ✓ = committed")]


HOOKS = {"ReferenceRaft": {"picture": draw_raft}}
"""The methods that each spec of this family gets, by class name."""
