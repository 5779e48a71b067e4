"""Reads the state of a store from the folders of its stopped nodes, where no majority runs any more.

The rule it keeps: these folders stay as they are.  SQLite changes the files that it opens, so it gets copies.

The state is that after the whole log of the node which would win an election among those that are there.  So this does what
such an election would do.  If the folders are those of a majority, that log has all committed entries.  Otherwise it may lack
some, and entries at its end may never have been committed: nobody can tell, since the other nodes would have to say so.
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
from impl.services.assembly import Place
from impl.services.store.machine import State
from impl.services.store.setup import assemble
from impl.services.store.snapshot import Applied, log_of
from impl.storage.archive import Archive
from impl.storage.disk import checksum_of
from impl.storage.file_errors import reason
from impl.storage.integrity import ANYBODY, VERSION, Files, has_content, look, objection
from specs.consensus.raft_server import Node as Server
from specs.consensus.raft_store import StoreServer, StoreState

OTHERS = "Name the folder of another node, or put back a backup of this folder."


@frozen
class StoppedNode:
    """What a folder has."""

    name: str
    cluster: str
    me: Server
    protocol: StoreServer
    server: StoreState  # what the server held
    after: Applied  # its whole log
    is_whole: bool  # whether all writes are there that the node has counted
    label: str  # the name by which other nodes know it
    memories: Mapping[str, frozenset[str]]  # which `born` it knows of each node (`impl.cluster.identity`)

    @property
    def rank(self) -> tuple[int, int]:
        """Servers vote for a candidate whose log has at least this: the term of the last entry, and the length."""
        return self.after.last.term if self.after.last else 0, len(self.after)


def folders_of_nodes(folder: Path) -> list[Path]:
    """The folder of a node itself, or those in the folder of a cluster.

    Raises:
        CallError: if there is no node.
    """
    if has_content(Files(folder).database):
        return [folder]
    inner = sorted(each.parent for each in folder.glob("*/node.db") if has_content(each))
    if inner:
        return inner
    raise CallError(
        "export/no-node",
        f"there is no node in `{folder}`" if folder.is_dir() else f"there is no folder `{folder}`",
        why="The folder of a node has its data in `node.db`.",
        instead=f"Name the folder of a node, as in `cluster/n1`, or that of a cluster, which has a `{FILE}`.",
    )


@frozen
class Remains:
    """What is left of a cluster: the node with the best log, and the servers that have all their writes, and never lost a disk."""

    best: StoppedNode
    whole: frozenset[Server]
    unreadable: tuple[str, ...]  # why others cannot be read

    @property
    def state(self) -> State:
        """The state after the best log."""
        return cast(State, self.best.after.state)

    def is_majority(self) -> bool:
        """Whether nothing that was committed can be missing."""
        return self.best.protocol.is_quorum(self.best.server, self.whole)

    def doubts(self) -> list[str]:
        """What may be missing, in sentences for the operator."""
        voters = self.best.protocol.voters(self.best.server)
        count = len(self.whole & voters)
        there = f"{count} of {len(voters)} nodes {'is' if count == 1 else 'are'} there"
        if self.is_majority():
            return [*self.unreadable, f"{there}, a majority: no write that was acknowledged is missing"]
        last, committed = self.state.revision, log_of(self.best.server).snapshot.state.revision
        lines = [f"{there}, which is no majority: writes after revision {last} may be missing"]
        if committed < last:
            which = f"those after revision {committed}" if committed else "all of them"
            lines.append(f"of the writes that {self.best.name} has, {which} may never have been acknowledged")
        return [*self.unreadable, *lines]


def read_best(folders: Sequence[Path]) -> Remains:
    """The node with the best log among those that can be read.

    Raises:
        CallError: if none can be read, if one of them runs, or if they do not belong together.
    """
    best: StoppedNode | None = None
    whole: list[StoppedNode] = []
    memories: dict[str, frozenset[str]] = {}
    errors: list[CallError] = []
    for folder in folders:
        try:
            found = read(folder)
        except CallError as error:
            if error.problem.code == "export/runs":
                raise
            errors.append(error)
            continue
        if best is not None and found.cluster != best.cluster:
            raise CallError(
                "export/no-node",
                f"`{folder}` belongs to another cluster than `{folders[0]}`",
                instead="Name folders of one cluster.",
            )
        for label, born in found.memories.items():
            memories[label] = memories.get(label, frozenset()) | born
        if found.is_whole:
            whole.append(found)
        if best is None or found.rank > best.rank:
            best = found
    if best is None:
        raise errors[0]
    remember = frozenset(node.me for node in whole if len(memories.get(node.label, ())) < 2)
    return Remains(best, remember, tuple(f"{e.problem.what}: {e.problem.why}" for e in errors))


def read(folder: Path) -> StoppedNode:
    """The state of a stopped node.

    Raises:
        CallError: if the node runs, or its data are damaged.
    """
    try:
        with _unused(folder), tempfile.TemporaryDirectory(prefix="quorate-") as copy:
            return _read(folder, _copied(folder, Path(copy)))
    except (OSError, sqlite3.Error) as error:
        place = Path(getattr(error, "filename", None) or folder)
        raise _unreadable(folder, reason(error, place)) from error


@contextmanager
def _unused(folder: Path) -> Iterator[None]:
    """See that no process uses a folder meanwhile."""
    opened = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(opened, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield
    except BlockingIOError as error:
        raise CallError(
            "export/runs",
            f"the node in `{folder}` runs",
            why="Its files change all the time.",
            instead="Leave --from-folder out if most nodes run; or stop this one first: `quorate cluster stop`.",
        ) from error
    finally:
        os.close(opened)


def _copied(folder: Path, copy: Path) -> Files:
    """A copy of the files of a database."""
    found = Files(folder)
    for file in (found.database, found.log, found.undo, found.needs_log, found.write_count().path):
        if file.exists():
            shutil.copyfile(file, copy / file.name)
    return Files(copy)


def _read(folder: Path, files: Files) -> StoppedNode:
    found = look(files)
    if found.version != VERSION:
        raise _unreadable(
            folder, f"another version of Quorate wrote them (schema {found.version}, not {VERSION})"
        )
    if not found.fits:
        raise _unreadable(folder, "they are damaged, or of different times")
    is_whole = not objection(files, ANYBODY)  # before they are opened, which empties the log
    owner = found.owner or ANYBODY
    service, nodes = _born(folder)
    if service != "store":
        raise _unreadable(folder, f"they are those of a `{service}`, and only a store can be exported")
    place = Place(owner.node or folder.resolve().name, nodes, dict.fromkeys(nodes, ""), Timing(), "")
    try:
        node = assemble(place)
    except ValueError as error:  # an earlier version did not write the name
        raise _unreadable(
            folder,
            f"this version does not know whose they are: give the folder one of the names {', '.join(nodes)}",
        ) from error
    records = _records(folder, files)
    states = Archive(node.node.protocol, node.node.me, node.codec).states(records)
    known = Identities(place.name, owner.cluster, records).known
    server: StoreState = states.get("") or node.node.protocol.boot(node.node.me)
    return StoppedNode(
        name=name_in(place.name),
        cluster=owner.cluster,
        me=node.node.me,
        protocol=cast(StoreServer, node.node.protocol),
        server=server,
        after=log_of(server).snapshot.after(tuple(log_of(server).entries)),
        is_whole=is_whole,
        label=place.name,
        memories={label: frozenset(identity.born) for label, identity in known.items()},
    )


def _born(folder: Path) -> tuple[str, tuple[str, ...]]:
    """The service, and the nodes with which the cluster has begun."""
    file = folder / BORN
    if not file.exists():
        raise _unreadable(folder, f"`{file.name}` is missing, which names the nodes of the cluster")
    service, *nodes = file.read_text(encoding="utf-8").split("\n")
    return service, tuple(name for name in nodes if " " not in name)  # a later version may say more there


def _records(folder: Path, files: Files) -> Records:
    """All records of a database."""
    records = {}
    with closing(sqlite3.connect(files.database)) as opened:
        for key, value, checksum in opened.execute("select key, value, checksum from record order by key"):
            if checksum != checksum_of(key, value):
                raise _unreadable(folder, f"the record {key!r} is damaged")
            records[key] = value
    return records


def _unreadable(folder: Path, why: str) -> CallError:
    return CallError(
        "export/no-node",
        f"the data of the node in `{folder}` cannot be read",
        why=f"{why[:1].upper()}{why[1:]}.",
        instead=OTHERS,
    )
