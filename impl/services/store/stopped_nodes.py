"""Recovers a store's state from the folders of stopped nodes, for when no majority is running.

Invariant: the folders are never modified. SQLite writes to files that it opens, so it is given copies.

The recovered state comes from applying the whole log of the node that would win an election among those
available. If they form a majority, that log has every committed entry. Otherwise it may be missing some, and
its last entries may never have been committed; only the missing nodes could tell.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import sqlite3
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import cast

from attrs import frozen

from checker.lang.errors import CallError
from impl.cluster.identity import Identities
from impl.cluster.lineage import BORN
from impl.cluster.settings import FILE, Timing
from impl.labels import name_in
from impl.node import Records
from impl.services.assembly import NodeConfig
from impl.services.store.setup import assemble
from impl.services.store.snapshot import Applied, log_of
from impl.storage.archive import Archive
from impl.storage.disk import checksum_of
from impl.storage.file_errors import explain_file_error
from impl.storage.integrity import (
    UNKNOWN_OWNER,
    VERSION,
    Files,
    find_integrity_problem,
    has_content,
    inspect_database,
)
from specs.consensus.raft_server import Node as Server
from specs.consensus.raft_store import StoreServer, StoreState
from specs.store.machine import State

UNREADABLE_HINT = "Use the folder of another node, or restore this folder from a backup."


@frozen
class StoppedNode:
    """The data read from one stopped node's folder."""

    name: str
    cluster: str
    me: Server
    protocol: StoreServer
    server: StoreState  # the durable Raft state
    after: Applied  # the state after applying the whole log
    is_whole: bool  # True if the database has every write that the node counted
    label: str  # the name by which other nodes know it
    memories: Mapping[str, frozenset[str]]  # the `born` IDs seen for each node (`impl.cluster.identity`)

    @property
    def rank(self) -> tuple[int, int]:
        """How up to date the log is, as compared in elections: the term of the last entry, then the length."""
        return self.after.last.term if self.after.last else 0, len(self.after)


def find_node_folders(folder: Path) -> list[Path]:
    """Return `folder` itself if it is a node's folder, else the node folders inside it.

    Raises:
        CallError: if no node is found.
    """
    if has_content(Files(folder).database):
        return [folder]
    inner = sorted(file.parent for file in folder.glob("*/node.db") if has_content(file))
    if inner:
        return inner
    raise CallError(
        "export/no-node",
        f"there is no node in `{folder}`" if folder.is_dir() else f"there is no folder `{folder}`",
        why="The folder of a node has its data in `node.db`.",
        instead=f"Pass a node folder such as `cluster/n1`, or a cluster folder, which contains `{FILE}`.",
    )


@frozen
class Survivors:
    """The nodes that could be read from a stopped cluster.

    `best` has the most up-to-date log. `whole` holds the intact nodes, which never lost a write or a disk.
    """

    best: StoppedNode
    whole: frozenset[Server]
    unreadable: tuple[str, ...]  # errors for the folders that could not be read

    @property
    def state(self) -> State:
        """The state after applying the most up-to-date log."""
        return cast(State, self.best.after.state)

    def is_majority(self) -> bool:
        """True if the intact nodes form a majority, so no committed entry can be missing."""
        return self.best.protocol.is_quorum(self.best.server, self.whole)

    def caveats(self) -> list[str]:
        """Return notes for the operator about which writes may be missing."""
        voters = self.best.protocol.voters(self.best.server)
        count = len(self.whole & voters)
        summary = f"{count} of {len(voters)} nodes {'is' if count == 1 else 'are'} there"
        if self.is_majority():
            return [*self.unreadable, f"{summary}, a majority: no acknowledged write is missing"]
        last, committed = self.state.revision, log_of(self.best.server).snapshot.state.revision
        lines = [f"{summary}, which is not a majority: writes after revision {last} may be missing"]
        if committed < last:
            which = f"those after revision {committed}" if committed else "all of them"
            lines.append(f"of the writes that {self.best.name} has, {which} may never have been acknowledged")
        return [*self.unreadable, *lines]


def read_best(folders: Sequence[Path]) -> Survivors:
    """Read the folders and select the node with the most up-to-date log.

    Raises:
        CallError: if no folder is readable, a node is running, or the folders belong to different clusters.
    """
    best: StoppedNode | None = None
    intact: list[StoppedNode] = []
    born_ids: dict[str, frozenset[str]] = {}
    errors: list[CallError] = []
    for folder in folders:
        try:
            stopped = read(folder)
        except CallError as error:
            if error.problem.code == "export/runs":
                raise
            errors.append(error)
            continue
        if best is not None and stopped.cluster != best.cluster:
            raise CallError(
                "export/no-node",
                f"`{folder}` belongs to another cluster than `{folders[0]}`",
                instead="Pass only folders from the same cluster.",
            )
        for label, born in stopped.memories.items():
            born_ids[label] = born_ids.get(label, frozenset()) | born
        if stopped.is_whole:
            intact.append(stopped)
        if best is None or stopped.rank > best.rank:
            best = stopped
    if best is None:
        raise errors[0]
    trusted = frozenset(node.me for node in intact if len(born_ids.get(node.label, ())) < 2)
    return Survivors(best, trusted, tuple(f"{e.problem.what}: {e.problem.why}" for e in errors))


def read(folder: Path) -> StoppedNode:
    """Read the state of a stopped node.

    Raises:
        CallError: if the node is running or its data is corrupt.
    """
    try:
        with _lock_folder(folder), tempfile.TemporaryDirectory(prefix="quorate-") as copy:
            return _read(folder, _copy_database(folder, Path(copy)))
    except (OSError, sqlite3.Error) as error:
        path = Path(getattr(error, "filename", None) or folder)
        raise _unreadable_error(folder, explain_file_error(error, path)) from error


@contextmanager
def _lock_folder(folder: Path) -> Iterator[None]:
    """Lock a node's folder so that no process can use it meanwhile."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield
    except BlockingIOError as error:
        raise CallError(
            "export/runs",
            f"the node in `{folder}` is running",
            why="Its files may change while they are being read.",
            instead="Omit --from-folder if a majority is running, or stop this node first: `quorate cluster stop`.",
        ) from error
    finally:
        os.close(descriptor)


def _copy_database(folder: Path, copy: Path) -> Files:
    """Copy a node's database files into the folder `copy`."""
    files = Files(folder)
    for file in (files.database, files.log, files.undo, files.needs_log, files.write_count().path):
        if file.exists():
            shutil.copyfile(file, copy / file.name)
    return Files(copy)


def _read(folder: Path, files: Files) -> StoppedNode:
    info = inspect_database(files)
    if info.version != VERSION:
        raise _unreadable_error(
            folder, f"another version of Quorate wrote the files (schema {info.version}, not {VERSION})"
        )
    if not info.fits:
        raise _unreadable_error(folder, "the files are damaged, or date from different times")
    is_whole = not find_integrity_problem(
        files, UNKNOWN_OWNER
    )  # check first: opening the database empties the WAL
    owner = info.owner or UNKNOWN_OWNER
    service, nodes = _read_origin(folder)
    if service != "store":
        raise _unreadable_error(
            folder, f"the files belong to a `{service}`, and only a store can be exported"
        )
    config = NodeConfig(owner.node or folder.resolve().name, nodes, dict.fromkeys(nodes, ""), Timing(), "")
    try:
        node = assemble(config)
    except ValueError as error:  # an earlier version did not write the name
        raise _unreadable_error(
            folder,
            f"the files do not record which node they belong to: rename the folder to one of {', '.join(nodes)}",
        ) from error
    records = _read_records(folder, files)
    states = Archive(node.node.protocol, node.node.me, node.codec).states(records)
    identities = Identities(config.name, owner.cluster, records).known
    server: StoreState = states.get("") or node.node.protocol.boot(node.node.me)
    return StoppedNode(
        name=name_in(config.name),
        cluster=owner.cluster,
        me=node.node.me,
        protocol=cast(StoreServer, node.node.protocol),
        server=server,
        after=log_of(server).snapshot.after(tuple(log_of(server).entries)),
        is_whole=is_whole,
        label=config.name,
        memories={label: frozenset(identity.born) for label, identity in identities.items()},
    )


def _read_origin(folder: Path) -> tuple[str, tuple[str, ...]]:
    """Return the service and the initial nodes of the cluster."""
    file = folder / BORN
    if not file.exists():
        raise _unreadable_error(folder, f"`{file.name}` is missing, so the nodes of the cluster are unknown")
    service, *nodes = file.read_text(encoding="utf-8").split("\n")
    return service, tuple(name for name in nodes if " " not in name)  # later versions may add other lines


def _read_records(folder: Path, files: Files) -> Records:
    """Read all records of a database and verify their checksums."""
    records = {}
    with closing(sqlite3.connect(files.database)) as connection:
        for key, value, checksum in connection.execute(
            "select key, value, checksum from record order by key"
        ):
            if checksum != checksum_of(key, value):
                raise _unreadable_error(folder, f"the record {key!r} is damaged")
            records[key] = value
    return records


def _unreadable_error(folder: Path, why: str) -> CallError:
    return CallError(
        "export/no-node",
        f"the data of the node in `{folder}` cannot be read",
        why=f"{why[:1].upper()}{why[1:]}.",
        instead=UNREADABLE_HINT,
    )
