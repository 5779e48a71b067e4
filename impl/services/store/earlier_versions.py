"""What nodes of the released version can read: neither transactions, nor keys that expire, nor changes of the members.

`StoreNode` refuses such requests while such a node is connected.  One that connects later gets no entry and no snapshot with them.  So it
stays behind, until it is upgraded.  It still hears the leader: otherwise it would stand for election again and again, and depose it.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Any, get_args

from checker.lang import evolve
from impl.services.store import operations as op
from impl.services.store.machine import ADDED, State
from impl.services.store.protocol import request_of
from impl.services.store.snapshot import CompactedLog
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import AppendEntries, Entry
from specs.consensus.raft_snapshots import InstallSnapshot, Message
from specs.consensus.raft_store import StoreMessage

NEW_MESSAGES = (*({*get_args(StoreMessage)} - {*get_args(Message)}),)
NEW_OPERATIONS = op.Transact
NEW_ANSWERS = op.Committed | op.Unmet | op.TooMuch


def readable(message: Any) -> Any:
    """What a node of the released version gets in place of a message: no more entries than it can read; None if it gets nothing.

    In place of a snapshot that it cannot read, it gets no entries after none, which every log has.
    """
    if isinstance(message, NEW_MESSAGES):
        return None
    if isinstance(message, AppendEntries):
        known = tuple(takewhile(can_read, message.entries))
        return message if len(known) == len(message.entries) else evolve(message, entries=known)
    if isinstance(message, InstallSnapshot):
        log: Any = message.snapshot
        if isinstance(log, CompactedLog) and not (
            log.snapshot.configuration is None and can_hold(log.snapshot.state)
        ):
            return AppendEntries(message.term, 0, 0, (), 0)
    return message


def can_read(entry: Entry) -> bool:
    """Whether the released version can read an entry."""
    command: Any = entry.command
    return not isinstance(command, Configuration) and not isinstance(
        request_of(command).operation, NEW_OPERATIONS
    )


def can_hold(state: State) -> bool:
    """Whether the released version can have a state."""
    sessions = state.sessions.items()
    return not any(getattr(state, name) for name in ADDED) and not any(
        isinstance(session.answer, NEW_ANSWERS) for _, session in sessions
    )
