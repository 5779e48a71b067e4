"""Whether the files of a database hold all writes of a node.  This is checked before anything in the folder changes.

SQLite opens any files that it finds: an older copy, a database whose log was deleted, a log of another time.  A node
that went on with such files would break its promises to other nodes.  Four checks find them:

- The database counts its writes, and so does `impl.storage.write_count`, in a file beside it.  The database must have at
  least as many.
- A database without that file is refused: it may be a copy, or its log may be missing as well.
- The sum of all checksums is stored with each write, so pages of different times do not fit together.  Such pages are
  also found without a log, if it was deleted after a crash had interrupted SQLite while it copied the log into the
  database.
- A log that is damaged before its end was not left by a crash (`impl.storage.wal`).

The result is the same if SQLite has copied the log into the database since, as it does when somebody opens the
database with `sqlite3`.  No check can find out that the whole folder is an older copy.
"""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path

from attrs import frozen

from impl.storage import wal
from impl.storage.write_count import WriteCount

VERSION = 5
"""The version of the schema, in SQLite's `user_version`."""
NEW_NODE = "put a new node in its place: `quorate cluster replace NODE`, for a `store`"
INSTEAD = f"Restore the whole folder as it was when the node stopped, or {NEW_NODE}."
"""What the operator can do if a node has lost data."""


@frozen
class Owner:
    """The node and the cluster that a database belongs to.  An empty text means unknown."""

    node: str = ""
    cluster: str = ""


ANYBODY = Owner()


@frozen
class Files:
    """The files of a database."""

    folder: Path

    @property
    def database(self) -> Path:
        """SQLite's database."""
        return self.folder / "node.db"

    @property
    def log(self) -> Path:
        """SQLite's write-ahead log: the last writes, which are not in the database yet."""
        return self.folder / "node.db-wal"

    @property
    def index(self) -> Path:
        """SQLite's index of the log, for several processes.  SQLite can create it again."""
        return self.folder / "node.db-shm"

    @property
    def undo(self) -> Path:
        """SQLite's rollback journal, in case a crash interrupts the very first write."""
        return self.folder / "node.db-journal"

    @property
    def needs_log(self) -> Path:
        """Tells earlier versions that the log is needed.  The file exists until the node has stopped in good order."""
        return self.folder / "node.db-needs-wal"

    def write_count(self) -> WriteCount:
        """The number of writes, in a file beside the database."""
        return WriteCount(self.folder / "node.db-writes", self.database.name)


@frozen
class Found:
    """The facts that a database with its log has about itself."""

    version: int = VERSION
    owner: Owner | None = None  # None if an earlier version wrote it, which counted no writes either
    writes: int = 0
    fits: bool = True  # whether the sum of all checksums is right


def look(files: Files) -> Found:
    """Read the facts without changing the database.  SQLite may leave an index."""
    if has_content(files.undo):
        with closing(sqlite3.connect(files.database)) as opened:
            opened.execute("pragma user_version")  # rolls back a write that was interrupted
    logged = has_content(files.log)
    # A read-only connection does not copy the log into the database when it is closed.
    place = f"{files.database.resolve().as_uri()}?{'mode=ro' if logged else 'immutable=1'}"
    with closing(sqlite3.connect(place, uri=True, timeout=0)) as opened:
        try:
            return _found(opened)
        except sqlite3.OperationalError:
            raise
        except sqlite3.DatabaseError:
            if not logged or not is_database(files.database):
                raise
            return Found(fits=False)  # the pages do not even form a database


def _found(opened: sqlite3.Connection) -> Found:
    """Read the facts over an open connection."""
    (version,) = opened.execute("pragma user_version").fetchone()
    if version != VERSION:
        return Found(version)
    owner, writes = None, 0
    if opened.execute("select 1 from sqlite_master where name = 'node'").fetchone():
        name, cluster, writes = opened.execute("select name, cluster, writes from node").fetchone()
        owner = Owner(name, cluster)
    return Found(version, owner, writes, opened.execute(FITS).fetchone() == (1,))


FITS = """
select checksums = (
    select coalesce(sum(checksum), 0) from record indexed by sqlite_autoindex_record_1 where key >= ''
) from total
"""
"""Whether the sum of all checksums is right.  The query uses the index of keys, so it also finds old pages of the index."""


def is_database(file: Path) -> bool:
    """Whether a file begins like a database of SQLite."""
    with file.open("rb") as opened:
        return opened.read(16) == b"SQLite format 3\0"


def has_content(file: Path) -> bool:
    """Whether a file exists and is not empty."""
    return file.exists() and file.stat().st_size > 0


def objection(files: Files, owner: Owner) -> str:
    """Why a node must not run on these files, in sentences; an empty text if it may.

    Raises:
        OSError, sqlite3.Error: if they cannot be read.
    """
    write_count = files.write_count()
    try:
        known = write_count.known()
    except ValueError:
        return f"{write_count.path} is damaged, and without it nothing shows whether {files.database.name} is complete.  {INSTEAD}"
    before = wal.Reach.read(files.needs_log)
    if not has_content(files.database):
        if known or before or has_content(files.log):
            return (
                f"{files.database} is gone, and with it the promises of this node to the others.  {INSTEAD}"
            )
        return ""
    if before and not wal.begins(files.log):
        return _lost(f"{files.log} is gone, or its beginning is damaged")
    if wal.begins(files.log) and wal.has_lost_writes(files.log, before or wal.Reach()):
        # Only the count of writes can tell whether the database is complete without the log.
        perhaps = f"  Before that, move {files.log.name} away, and start again: {files.database.name} may be complete without it."
        return _lost(f"{files.log} is damaged, or was cut off") + perhaps * (
            known is not None and before is None
        )
    found = look(files)
    return _doubt(files, found, known) or strange(files.database, found.owner or ANYBODY, owner)


def _lost(what: str) -> str:
    return (
        f"{what}, and it had the last writes of this node: promises to the other nodes are lost.  {INSTEAD}"
    )


def _doubt(files: Files, found: Found, known: int | None) -> str:
    """Why a database does not hold the last writes of the node."""
    if found.version not in {0, VERSION}:
        return f"{files.database} was written by another version of Quorate (schema {found.version}, not {VERSION})"
    write_count = files.write_count().path
    if found.owner and known is None:
        return (
            f"{write_count} is missing.  Without it nothing shows whether {files.database.name} is complete, or "
            f"an older copy.  Put the file back.  {INSTEAD}"
        )
    if not found.fits and has_content(files.log):
        return f"{files.database} and {files.log.name} are of different times, and do not fit together.  {INSTEAD}"
    if found.writes < (known or 0):
        gone = "" if has_content(files.log) else f"{files.log.name} was deleted, or "
        return (
            f"{files.database} lacks the last writes of this node: it has {found.writes}, and there were {known}, as "
            f"{write_count.name} says.  Perhaps {gone}one of the files is an older copy.  {INSTEAD}"
        )
    if not found.fits:
        return (
            f"records in {files.database} are missing, or older than the last write.  A node must not run with a part of its "
            f"data.  {INSTEAD}"
        )
    return ""


def strange(database: Path, found: Owner, owner: Owner) -> str:
    """Why a database belongs to another node; an empty text if it does not."""
    same_node = "" in {found.node, owner.node} or found.node == owner.node
    same_cluster = "" in {found.cluster, owner.cluster} or found.cluster == owner.cluster
    if same_node and same_cluster:
        return ""
    whose = f"{found.node or 'a node'}{'' if same_cluster else ' of another cluster'}"
    return (
        f"{database} is the database of {whose}, and this is {owner.node or 'another node'}.  Put back the one that was here, "
        "or start the node whose database it is."
    )
