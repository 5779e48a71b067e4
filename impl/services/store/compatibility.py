"""Compatibility with nodes of earlier versions, which cannot decode transactions, key leases or membership changes.

`StoreNode` rejects such requests while an old node is connected. An old node that connects later is sent no
entry or snapshot that contains them, so it lags until it is upgraded. It still receives heartbeats; otherwise
it would keep starting elections and deposing the leader.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Any, get_args

from checker.lang import evolve
from impl.services.store import operations as op
from impl.services.store.machine import NEWER_FIELDS, State
from impl.services.store.protocol import decode_command
from impl.services.store.snapshot import CompactedLog
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import AppendEntries, Entry
from specs.consensus.raft_snapshots import InstallSnapshot, Message
from specs.consensus.raft_store import StoreMessage

NEW_MESSAGES = (*({*get_args(StoreMessage)} - {*get_args(Message)}),)
NEW_OPERATIONS = op.Transact
NEW_ANSWERS = op.Committed | op.Unmet | op.TooMuch


def downgrade_message(message: Any) -> Any:
    """Downgrade a message for a node of an earlier version. Return None if it must be dropped.

    Entries are truncated at the first one that the node cannot decode. A snapshot that it cannot decode
    becomes an empty AppendEntries at index 0, which matches every log.
    """
    if isinstance(message, NEW_MESSAGES):
        return None
    if isinstance(message, AppendEntries):
        supported = tuple(takewhile(is_compatible_entry, message.entries))
        return message if len(supported) == len(message.entries) else evolve(message, entries=supported)
    if isinstance(message, InstallSnapshot):
        log: Any = message.snapshot
        if isinstance(log, CompactedLog) and not (
            log.snapshot.configuration is None and is_compatible_state(log.snapshot.state)
        ):
            return AppendEntries(message.term, 0, 0, (), 0)
    return message


def is_compatible_entry(entry: Entry) -> bool:
    """True if earlier versions can decode this log entry."""
    command: Any = entry.command
    return not isinstance(command, Configuration) and not isinstance(
        decode_command(command).operation, NEW_OPERATIONS
    )


def is_compatible_state(state: State) -> bool:
    """True if earlier versions can decode this state."""
    sessions = state.sessions.items()
    return not any(getattr(state, name) for name in NEWER_FIELDS) and not any(
        isinstance(session.answer, NEW_ANSWERS) for _, session in sessions
    )
