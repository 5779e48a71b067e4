"""Keeps writes that preserve a key's expiry away from nodes of 0.4.0, which would misread them in a rolling upgrade.

The leader accepts no such write while an outdated node is connected. One that connects later is sent no entry from the
first such write on, so it lags until it is upgraded. It still gets heartbeats, or it would keep deposing the leader.
A snapshot holds only the effect of these writes, which every version can read.
"""

from collections.abc import Collection, Container
from itertools import takewhile
from typing import Any

from starlette.exceptions import HTTPException

from checker.lang import evolve
from impl.services.store.protocol import decode_command
from specs.consensus.raft.membership import Configuration
from specs.consensus.raft.server import AppendEntries, Entry
from specs.store import operations as op


def downgrade_operation(
    operation: op.Operation, expiring: Container[str], outdated: Collection[str]
) -> op.Operation:
    """Return an operation that the `outdated` nodes can read. Raises HTTPException (503) if there is none."""
    if not outdated or not (keys := _list_kept_leases(operation)):
        return operation
    if isinstance(operation, op.Transact) and not any(key in expiring for key in keys):
        return evolve(
            operation, writes=tuple(evolve(x, lease_ms=max(0, x.lease_ms)) for x in operation.writes)
        )
    names = ", ".join(sorted(outdated))
    raise HTTPException(
        503, f"not done: upgrade {names} first, which cannot read writes that keep the expiry of a key"
    )


def withhold_kept_leases(message: Any) -> Any:
    """Cut a message's entries before the first that an outdated node cannot read."""
    if not isinstance(message, AppendEntries):
        return message
    return evolve(message, entries=tuple(takewhile(_is_readable, message.entries)))


def _is_readable(entry: Entry) -> bool:
    command: Any = entry.command
    return isinstance(command, Configuration) or not _list_kept_leases(decode_command(command).operation)


def _list_kept_leases(operation: op.Operation) -> list[str]:
    inner = operation.transaction if isinstance(operation, op.Fenced) else operation
    return (
        [x.key for x in inner.writes if x.lease_ms == op.KEEP_LEASE] if isinstance(inner, op.Transact) else []
    )
