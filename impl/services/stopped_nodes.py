"""Recovers a cluster's keys and counters from the folders of stopped nodes, for when no majority is running.

Invariant: the folders are never modified. SQLite writes to files that it opens, so it is given copies.

A store's state comes from applying the whole log of the node that would win an election among those
available. If they form a majority, that log has every committed entry. Otherwise it may be missing some, and
its last entries may never have been committed; only the missing nodes could tell. The states of other services
are merged, as they are for running nodes.
"""

import fcntl
import os
import shutil
import sqlite3
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, cast

from attrs import evolve, frozen

from checker.lang.errors import CallError
from impl.cluster.identity import Identities
from impl.cluster.lineage import BORN
from impl.cluster.schema_guard import read_facts
from impl.cluster.settings import FILE, SpecSettings, Timing
from impl.labels import name_in
from impl.node import Records
from impl.schema import name_constant
from impl.services.assembly import Assembly, NodeConfig, States
from impl.services.generic.export import cannot_export, to_store_state
from impl.services.registry import BUILDERS, QUORUMS, SPEC, assemble
from impl.services.store.snapshot import log_of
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
from specs.consensus.raft.store import StoreServer, StoreState
from specs.store.machine import State

UNREADABLE_HINT = "Use the folder of another node, or restore this folder from a backup."


@frozen
class StoppedNode:
    """The data read from one stopped node's folder."""

    label: str  # the name by which other nodes know it
    cluster: str
    service: str
    parts: Assembly
    states: States
    is_whole: bool  # True if the database has its schema, and every write that the node counted
    memories: Mapping[str, frozenset[str]]  # the `born` IDs seen for each node (`impl.cluster.identity`)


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
class Recovered:
    """The data of a stopped cluster, metadata for its export, and notes for the operator about what may be missing."""

    state: State
    about: dict[str, str]
    caveats: list[str]


def read_stopped(folders: Sequence[Path]) -> Recovered:
    """Read the folders of one cluster, skipping those that are damaged.

    Raises:
        CallError: if no folder is readable, a node is running, or the folders belong to different clusters.
    """
    nodes: list[StoppedNode] = []
    errors: list[CallError] = []
    for folder in folders:
        try:
            nodes.append(read(folder))
        except CallError as error:
            if error.problem.code == "export/runs":
                raise
            errors.append(error)
        if len({node.cluster for node in nodes}) > 1:
            raise CallError(
                "export/no-node",
                f"`{folder}` belongs to another cluster than `{folders[0]}`",
                instead="Pass only folders from the same cluster.",
            )
    if not nodes:
        raise errors[0]
    # A node that was seen with two `born` IDs has lost a disk.
    intact = frozenset(
        node.parts.node.me
        for node in nodes
        if node.is_whole and len({born for other in nodes for born in other.memories.get(node.label, ())}) < 2
    )
    recovered = _select_best(nodes, intact) if nodes[0].service == "store" else _merge(nodes, intact)
    return evolve(
        recovered, caveats=[*(f"{e.problem.what}: {e.problem.why}" for e in errors), *recovered.caveats]
    )


def read_stopped_spec(folders: Sequence[Path]) -> dict[str, Records | None] | None:
    """Return the records of each node of a cluster that runs a spec; None for any other cluster. Raises CallError."""
    if not (folders[0] / BORN).exists() or (origin := _read_origin(folders[0]))[0] != SPEC:
        return None
    nodes, clusters = dict[str, Records | None].fromkeys(origin[1]), set[str]()
    for folder in folders:
        with _open_copy(folder) as files:
            if problem := find_integrity_problem(files, UNKNOWN_OWNER):
                raise _unreadable_error(folder, str(problem))
            owner = inspect_database(files).owner or UNKNOWN_OWNER
            nodes[owner.node], clusters = _read_records(folder, files), clusters | {owner.cluster}
        if len(clusters) > 1:
            raise _unreadable_error(folder, f"it belongs to another cluster than `{folders[0]}`")
    return nodes


def _select_best(nodes: Sequence[StoppedNode], intact: frozenset[Any]) -> Recovered:
    """Apply the log that is the most up to date, as compared in elections: by its last term, then by its length."""

    def server_of(node: StoppedNode) -> StoreState:
        return cast(StoreState, node.states.get("") or node.parts.node.protocol.boot(node.parts.node.me))

    def rank(node: StoppedNode) -> tuple[int, int]:
        log = log_of(server_of(node))
        return log[-1].term if len(log) else 0, len(log)

    best = max(nodes, key=rank)
    protocol, server, name = cast(StoreServer, best.parts.node.protocol), server_of(best), name_in(best.label)
    log, voters = log_of(server), protocol.voters(server)
    state, committed = log.snapshot.after(tuple(log.entries)).state, log.snapshot.state.revision
    summary = _format_present(len(intact & voters), len(voters))
    if protocol.is_quorum(server, intact):
        caveats = [f"{summary}, a majority: no acknowledged write is missing"]
    else:
        caveats = [
            f"{summary}, which is not a majority: writes after revision {state.revision} may be missing"
        ]
        if committed < state.revision:
            which = f"those after revision {committed}" if committed else "all of them"
            caveats.append(f"of the writes that {name} has, {which} may never have been acknowledged")
    return Recovered(state, {"cluster": best.cluster, "node": name}, caveats)


def _merge(nodes: Sequence[StoppedNode], intact: frozenset[Any]) -> Recovered:
    first = nodes[0]
    if (export := first.parts.export) is None:
        raise cannot_export(first.service)
    total = len(first.parts.names)
    # A node that has no data yet accepts other quorums than its peers have.
    needed = max(node.parts.export.quorum for node in nodes if node.parts.export)
    verdict = (
        "no acknowledged write is missing" if len(intact) >= needed else "acknowledged writes may be missing"
    )
    return Recovered(
        to_store_state(export, [node.states for node in nodes]),
        {"service": first.service, "cluster": first.cluster},
        [f"{_format_present(len(intact), total)}: {verdict}"],
    )


def _format_present(count: int, total: int) -> str:
    return f"{count} of {total} nodes {'is' if count == 1 else 'are'} there"


def read(folder: Path) -> StoppedNode:
    """Read the state of a stopped node.

    Raises:
        CallError: if the node is running or its data is corrupt.
    """
    with _open_copy(folder) as files:
        return _read(folder, files)


@contextmanager
def _open_copy(folder: Path) -> Iterator[Files]:
    try:
        with _lock_folder(folder), tempfile.TemporaryDirectory(prefix="quorate-") as copy:
            yield _copy_database(folder, Path(copy))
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
    # Check first: opening the database empties the WAL.
    is_whole = not find_integrity_problem(files, UNKNOWN_OWNER)
    owner = info.owner or UNKNOWN_OWNER
    service, nodes = _read_origin(folder)
    if service == SPEC or service not in BUILDERS:
        raise cannot_export(service)
    records = _read_records(folder, files)
    facts = read_facts(records)
    constants = tuple(
        f"{name}={facts[name_constant(name)]}" for name in QUORUMS if name_constant(name) in facts
    )
    label, urls = owner.node or folder.resolve().name, dict.fromkeys(nodes, "")
    config = NodeConfig(label, nodes, urls, Timing(), "", spec=SpecSettings(constants=constants))
    try:
        parts = assemble(service, config)
    except ValueError as error:  # an earlier version did not write the name
        raise _unreadable_error(
            folder,
            f"the files do not record which node they belong to: rename the folder to one of {', '.join(nodes)}",
        ) from error
    identities = Identities(config.name, owner.cluster, records).known
    return StoppedNode(
        label=config.name,
        cluster=owner.cluster,
        service=service,
        parts=parts,
        states=Archive(parts.node.protocol, parts.node.me, parts.codec).states(records),
        is_whole=is_whole and (parts.schema is None or bool(facts)),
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
