"""Compatibility with nodes of earlier versions.

The first release cannot decode transactions, key leases or membership changes. Later ones
lack only fenced transactions and writes that keep an expiry, which leave nothing in a snapshot that they cannot decode.

`StoreNode` rejects such requests while an old node is connected. An old node that connects later is sent no
entry or snapshot that contains them, so it lags until it is upgraded. It still receives heartbeats; otherwise
it would keep starting elections and deposing the leader.
"""

from collections.abc import Callable
from itertools import takewhile
from typing import Any, get_args

from checker.lang import evolve
from impl.network.greetings import Level
from impl.services.store.protocol import decode_command
from impl.services.store.snapshot import CompactedLog
from specs.consensus.raft.membership import Configuration
from specs.consensus.raft.server import AppendEntries, Entry
from specs.consensus.raft.snapshots import InstallSnapshot, Message
from specs.consensus.raft.store import StoreMessage
from specs.store import operations as op
from specs.store.machine import NEWER_FIELDS, State

NEW_MESSAGES = (*({*get_args(StoreMessage)} - {*get_args(Message)}),)
NEW_OPERATIONS = op.Transact | op.Fenced
NEW_ANSWERS = op.Committed | op.Unmet | op.TooMuch


def downgrade_message(message: Any, level: int = Level.FIRST_RELEASE) -> Any:
    """Downgrade a message for a node of an earlier version. Return None if it must be dropped.

    Entries are truncated at the first one that the node cannot decode. A snapshot that it cannot decode
    becomes an empty AppendEntries at index 0, which matches every log.
    """
    if level >= Level.INTRODUCTIONS:
        may_lack = level < Level.KEPT_LEASES and isinstance(message, AppendEntries)
        return truncate_entries(message, lambda entry: _find_level(entry) <= level) if may_lack else message
    if isinstance(message, NEW_MESSAGES):
        return None
    if isinstance(message, AppendEntries):
        return truncate_entries(message, is_compatible_entry)
    if isinstance(message, InstallSnapshot):
        log: Any = message.snapshot
        if isinstance(log, CompactedLog) and not (
            log.snapshot.configuration is None and is_compatible_state(log.snapshot.state)
        ):
            return AppendEntries(message.term, 0, 0, (), 0)
    return message


def truncate_entries(message: AppendEntries, is_supported: Callable[[Entry], bool]) -> AppendEntries:
    """Return the message with only the entries before the first unsupported one."""
    supported = tuple(takewhile(is_supported, message.entries))
    return message if len(supported) == len(message.entries) else evolve(message, entries=supported)


def _find_level(entry: Entry) -> Level:
    """Return the level that a node needs for an entry, if it has introductions."""
    command: Any = entry.command
    operation = None if isinstance(command, Configuration) else decode_command(command).operation
    if list_kept_leases(operation):
        return Level.KEPT_LEASES
    return Level.FENCES if isinstance(operation, op.Fenced) else Level.INTRODUCTIONS


def list_kept_leases(operation: op.Operation | None) -> list[str]:
    """Return the keys that an operation writes without changing their expiry."""
    inner = operation.transaction if isinstance(operation, op.Fenced) else operation
    return (
        [x.key for x in inner.writes if x.lease_ms == op.KEEP_LEASE] if isinstance(inner, op.Transact) else []
    )


def is_compatible_entry(entry: Entry) -> bool:
    """True if earlier versions can decode this log entry."""
    command: Any = entry.command
    if isinstance(command, Configuration):
        return False
    return not isinstance(decode_command(command).operation, NEW_OPERATIONS)


def is_compatible_state(state: State) -> bool:
    """True if earlier versions can decode this state."""
    if any(getattr(state, name) for name in NEWER_FIELDS):
        return False
    return not any(isinstance(session.answer, NEW_ANSWERS) for _, session in state.sessions.items())
