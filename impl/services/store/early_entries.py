"""Which messages of a leader need not wait for its disk: new entries.

A leader sends them while it writes them, so the disks of a majority work at the same time (section 10.2.1 of the thesis of Raft's
author).  It must not count itself among those that have an entry before it has written the entry.  That follows from the loop of
`impl.node`: a leader looks at answers only after the write.  `tests/impl/raft_early_entries.py` is the model of this.

The rule it keeps: what leaves early says nothing that a crash could make untrue, except that this server has the new entries, and
nobody relies on that.  So the term and the vote, the snapshot, the members and all that counts as committed are on the disk already.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from checker.lang import Timeout
from impl.node import Batch, Step
from specs.consensus.raft_server import Role, Timer

HEARTBEAT: Timeout[Any] = Timeout(Timer.HEARTBEAT)


def early_steps(batch: Batch) -> Sequence[Step]:
    """The steps of a batch in which a leader sends entries that it may still be writing."""
    beats = [step for step in batch.steps if step.event == HEARTBEAT]
    if not beats:
        return ()
    on_disk, latest = batch.steps[0].before, batch.steps[-1].after
    leads = all(
        server.role is Role.LEADER and server.current_term == on_disk.current_term
        for server in (on_disk, *(step.after for step in batch.steps))
    )
    is_settled = (
        latest.commit_index
        <= len(on_disk.log)  # a server that votes alone commits at once what it has not written yet
        and latest.log.snapshot is on_disk.log.snapshot
        and latest.log.changed_at == on_disk.log.changed_at
    )
    return beats if leads and is_settled else ()
