"""Lets the nodes of a new cluster begin with the state of another one, as their first snapshot.

All nodes begin with the same snapshot, so this must be a state that Raft can reach.  It is: the first node was elected in
term 1 by all, and the first entry of its log brought the state.  All nodes have that entry, have compacted their logs, and
have stopped.  So what is proved of Raft holds from here on.  A node that starts late has the entry like all others.

The rule it keeps: no revision, no fencing token and no session of the old cluster comes again, nor does one of another new
cluster with the same state.  All three are revisions, so it is enough that revisions go on where none of them can have been.
"""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

from checker.lang import Start, evolve
from impl.cluster import certificates, files, lineage
from impl.cluster.settings import Settings
from impl.node import Batch, Changes, Step
from impl.services.assembly import Assembly, Place
from impl.services.store import machine
from impl.services.store.protocol import NOTHING_TO_DO
from impl.services.store.protocol import apply as apply_command
from impl.services.store.setup import assemble
from impl.services.store.snapshot import Applied, CompactedLog
from impl.storage.archive import Archive
from impl.storage.atomic_files import synchronise
from impl.storage.disk import SQLiteDisk
from impl.storage.integrity import Files, Owner
from specs.consensus.raft_server import Entry, Node
from specs.consensus.raft_store import StoreState

FIRST_TERM = 1
STEP = 1 << 32
"""Revisions, at least, that are left out: the old cluster may have gone on after the export."""
LAP = 1 << 42
"""Microseconds, 51 days, that are added to the time as often as needed where the time is not far enough ahead."""
LATEST = 1 << 52
"""The highest revision that a clock can cause.  Some languages round numbers beyond 2^53."""


def next_revision(revision: int, now_us: int) -> int:
    """Where the revisions of a new cluster go on, by the revision of an export and the microseconds since 1970.

    One export may be imported more than once, so it is not enough to add a number to its revision.  No store writes once in a
    microsecond.  So a cluster never gets as far as the time, and a later import begins beyond all earlier ones.

    The time may be less than `STEP` ahead of the revision, if the old cluster has begun with an export itself.  Then whole laps are
    added to the time.  So two imports begin as far apart as they are in time, unless there is just a lap between them.
    """
    time_us = min(now_us, LATEST)
    missing = max(0, revision + STEP - time_us)
    return time_us + -(-missing // LAP) * LAP


def renewed(state: machine.State) -> machine.State:
    """The state for a new cluster.  Entries, locks and sessions keep their numbers, since clients know them."""
    return evolve(state, revision=next_revision(state.revision, time.time_ns() // 1000))


def begun(parts: Assembly, state: machine.State) -> StoreState:
    """What a server holds at first."""
    last = Entry(FIRST_TERM, cast(Any, NOTHING_TO_DO))
    log: Any = CompactedLog(Applied(apply_command, state, 1, last))
    booted: StoreState = parts.node.protocol.boot(parts.node.me)
    return evolve(booted, current_term=FIRST_TERM, voted_for=Node(1), log=log, covered=1)


def records(parts: Assembly, state: machine.State) -> Changes:
    """The same as records for the disk."""
    archive = Archive(parts.node.protocol, parts.node.me, parts.codec)
    booted = parts.node.protocol.boot(parts.node.me)
    return archive.changes(Batch([Step("", Start(), None, booted, begun(parts, state), ())]))


def begin(
    folder: Path,
    cluster: Settings,
    state: machine.State,
    progress: Callable[[float], None] = lambda part: None,
) -> None:
    """Write the first snapshot into the folder of each node, which have not run yet.

    Raises:
        DiskError, OSError: if that fails.
    """
    names = tuple(cluster.nodes)
    identity = certificates.identity(folder / files.AUTHORITY)
    first = assemble(Place(names[0], names, dict.fromkeys(names, ""), cluster.timing, ""))
    disk = SQLiteDisk(folder / names[0], Owner(cluster=identity))  # a node adds its name when it starts
    try:
        disk.write(records(first, state))
    finally:
        disk.close()
    progress(1 / 2)
    for done, name in enumerate(names, 1):
        if name != names[0]:
            _copy(disk.files, Files(folder / name))
        # Without its database a node then refuses to start.
        lineage.begin(folder / name, cluster)
        progress((1 + done / len(names)) / 2)


def _copy(source: Files, target: Files) -> None:
    """Copy a closed database."""
    for old, new in (
        (source.database, target.database),
        (source.write_count().path, target.write_count().path),
    ):
        new.touch(mode=0o600)
        shutil.copyfile(old, new)
        synchronise(new)
    synchronise(target.folder)
