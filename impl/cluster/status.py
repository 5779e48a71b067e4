"""The status of all nodes of a cluster."""

import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from impl.cluster import local
from impl.cluster.client import ABSENT_S, SILENT, Client

PROBLEM_PREFIXES = {"refused": "", "mismatched": "", "unguarded": "unguarded: "}
"""The status keys that report data loss or a peer with other types, and the prefix of each one's message."""


def collect_status(folder: Path) -> list[dict[str, Any]]:
    """Return one row per node, with its name, local pid and status."""
    with Client(folder) as client:
        return [
            {"node": name, "pid": local.running(folder, name), **client.status(name)} for name in client.urls
        ]


def split_problems(rows: list[dict[str, Any]]) -> tuple[list[dict[str, Any]], list[str]]:
    """Split the reports of data loss and of a failing proxy out of the status rows. Returns the remaining rows and the distinct messages."""
    messages = [
        f"{prefix}{name} {why}"
        for kind, prefix in PROBLEM_PREFIXES.items()
        for row in rows
        for name, why in row.get(kind, {}).items()
    ]
    messages += [row["proxy"] for row in rows if "proxy" in row]
    hidden = {*PROBLEM_PREFIXES, "proxy"}
    return [{name: row[name] for name in row if name not in hidden} for row in rows], [
        *dict.fromkeys(messages)
    ]


def majority_warning(rows: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a one-line warning if no majority of the nodes is reachable, or else an empty list."""
    count = sum(row["role"] != SILENT for row in rows)
    if 2 * count > len(rows):
        return []
    return [f"{count} of {len(rows)} nodes {'answers' if count == 1 else 'answer'}, which is not a majority"]


def is_degraded(rows: Sequence[Mapping[str, Any]]) -> bool:
    """True if a node does not answer, or refuses itself or a peer."""
    return any(row["role"] == SILENT or any(map(row.get, ("refused", "mismatched"))) for row in rows)


def latest_leader(rows: Sequence[Mapping[str, Any]]) -> str | None:
    """Return the leader with the highest term in these status rows, or None."""
    leaders = [row for row in rows if row["role"] == "leader"]
    return str(max(leaders, key=lambda row: row["term"])["node"]) if leaders else None


def leader_in_time(folder: Path, patience_s: float = 10) -> str | None:
    """Wait for a leader and return its name. Returns None on timeout, or as soon as it is clear that no node
    is running.
    """
    began = answered = time.monotonic()
    while time.monotonic() < began + patience_s and time.monotonic() < answered + ABSENT_S:
        rows = collect_status(folder)
        if name := latest_leader(rows):
            return name
        if any(row["role"] != SILENT or row["pid"] is not None for row in rows):
            answered = time.monotonic()
        time.sleep(0.05)
    return None
