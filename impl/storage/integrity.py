"""Checks that a node's database files contain all its writes, before anything in the directory is modified.

SQLite will open whatever it finds: a stale copy, a database whose WAL was deleted, or a mismatched WAL. A
node running on such files would go back on its votes and acknowledgements. Four checks detect this:

- The database counts its writes, and so does a separate file (`impl.storage.write_count`). The database's
  count must not be lower.
- A database without that file is rejected, since it may be a copy or may have lost its WAL too.
- Every write updates the sum of all checksums, so a mix of old and new pages is detected. This includes a WAL
  that was deleted after a crash during a checkpoint.
- A crash cannot corrupt a WAL anywhere but at its end (`impl.storage.wal`).

The result is the same after a checkpoint, which happens when someone opens the database with `sqlite3`. No
check can detect that the whole directory is a stale copy.
"""

import sqlite3
from contextlib import closing
from pathlib import Path

from attrs import frozen

from impl.storage import wal
from impl.storage.write_count import WriteCount

VERSION = 5
"""The version of the schema, in SQLite's `user_version`."""
REPLACE_ADVICE = "replace the node: `quorate cluster replace NODE`, for a `store`"
DATA_LOSS_ADVICE = f"Restore the whole folder as it was when the node stopped, or {REPLACE_ADVICE}."
"""Advice for the operator of a node that has lost data."""


@frozen
class Owner:
    """The node and cluster that a database belongs to. An empty string means unknown."""

    node: str = ""
    cluster: str = ""


UNKNOWN_OWNER = Owner()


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
        """SQLite's shared-memory WAL index, which SQLite can rebuild."""
        return self.folder / "node.db-shm"

    @property
    def undo(self) -> Path:
        """SQLite's rollback journal, in case a crash interrupts the very first write."""
        return self.folder / "node.db-journal"

    @property
    def needs_log(self) -> Path:
        """The file in which versions without a write count recorded the extent of the WAL. It is only read."""
        return self.folder / "node.db-needs-wal"

    def write_count(self) -> WriteCount:
        """Return the write counter that is stored next to the database."""
        return WriteCount(self.folder / "node.db-writes", self.database.name)


@frozen
class DatabaseInfo:
    """The metadata read from a database and its WAL."""

    version: int = VERSION
    owner: Owner | None = None  # None for a database from an older version, which has no write count either
    writes: int = 0
    fits: bool = True  # whether the sum of all checksums is right


def inspect_database(files: Files) -> DatabaseInfo:
    """Read a database's metadata without modifying it. SQLite may leave a WAL index behind."""
    if has_content(files.undo):
        with closing(sqlite3.connect(files.database)) as connection:
            connection.execute("pragma user_version")  # rolls back a write that was interrupted
    logged = has_content(files.log)
    # A read-only connection does not checkpoint when it is closed.
    uri = f"{files.database.resolve().as_uri()}?{'mode=ro' if logged else 'immutable=1'}"
    with closing(sqlite3.connect(uri, uri=True, timeout=0)) as connection:
        try:
            return _read_info(connection)
        except sqlite3.OperationalError:
            raise
        except sqlite3.DatabaseError:
            if not logged or not is_database(files.database):
                raise
            return DatabaseInfo(fits=False)  # the pages do not even form a database


def _read_info(connection: sqlite3.Connection) -> DatabaseInfo:
    """Read the metadata over an open connection."""
    (version,) = connection.execute("pragma user_version").fetchone()
    if version != VERSION:
        return DatabaseInfo(version)
    owner, writes = None, 0
    if connection.execute("select 1 from sqlite_master where name = 'node'").fetchone():
        name, cluster, writes = connection.execute("select name, cluster, writes from node").fetchone()
        owner = Owner(name, cluster)
    return DatabaseInfo(version, owner, writes, connection.execute(CHECKSUM_QUERY).fetchone() == (1,))


CHECKSUM_QUERY = """
select checksums = (
    select coalesce(sum(checksum), 0) from record indexed by sqlite_autoindex_record_1 where key >= ''
) from total
"""
"""Query that verifies the sum of all checksums. It goes through the key index, so it detects stale index pages too."""


def is_database(file: Path) -> bool:
    """True if a file starts with the SQLite header."""
    with file.open("rb") as opened:
        return opened.read(16) == b"SQLite format 3\0"


def has_content(file: Path) -> bool:
    """True if a file exists and is not empty."""
    return file.exists() and file.stat().st_size > 0


def find_integrity_problem(files: Files, owner: Owner) -> str:
    """Return the reason why a node must not run on these files, or an empty string if they are sound.

    Raises:
        OSError, sqlite3.Error: if the files cannot be read.
    """
    write_count = files.write_count()
    try:
        expected_writes = write_count.read()
    except ValueError:
        return f"{write_count.path} is damaged, so {files.database.name} cannot be checked for lost writes. {DATA_LOSS_ADVICE}"
    legacy_extent = wal.WalExtent.read(files.needs_log)
    if not has_content(files.database):
        if expected_writes or legacy_extent or has_content(files.log):
            return f"{files.database} is missing, so this node has lost its votes and acknowledged writes. {DATA_LOSS_ADVICE}"
        return ""
    if legacy_extent and not wal.has_valid_header(files.log):
        return _format_lost_writes(f"{files.log} is missing, or its header is damaged")
    if wal.has_valid_header(files.log) and wal.has_lost_writes(files.log, legacy_extent or wal.WalExtent()):
        # Only the count of writes can tell whether the database is complete without the log.
        has_count = expected_writes is not None and legacy_extent is None
        hint = f"  Before that, move {files.log.name} away, and start again: {files.database.name} may be complete without it."
        return _format_lost_writes(f"{files.log} is damaged or truncated") + (hint if has_count else "")
    info = inspect_database(files)
    return _find_lost_writes(files, info, expected_writes) or find_owner_mismatch(
        files.database, info.owner or UNKNOWN_OWNER, owner
    )


def _format_lost_writes(what: str) -> str:
    return f"{what}, so this node has lost acknowledged writes. {DATA_LOSS_ADVICE}"


def _find_lost_writes(files: Files, info: DatabaseInfo, expected_writes: int | None) -> str:
    """Return the evidence that a database lacks the node's latest writes, or an empty string."""
    if info.version not in {0, VERSION}:
        return f"{files.database} was written by another version of Quorate (schema {info.version}, not {VERSION})"
    write_count = files.write_count().path
    if info.owner and expected_writes is None:
        return (
            f"{write_count} is missing. Without it the node cannot tell whether {files.database.name} is complete, or "
            f"an older copy. Put the file back. {DATA_LOSS_ADVICE}"
        )
    if not info.fits and has_content(files.log):
        return f"{files.database} and {files.log.name} do not match: one is older than the other. {DATA_LOSS_ADVICE}"
    if info.writes < (expected_writes or 0):
        gone = "" if has_content(files.log) else f"{files.log.name} was deleted, or "
        return (
            f"{files.database} is missing recent writes: it contains {info.writes}, but {write_count.name} records that this "
            f"node made {expected_writes}. Perhaps {gone}one of the files is an older copy. {DATA_LOSS_ADVICE}"
        )
    if not info.fits:
        return (
            f"records in {files.database} are missing, or older than the last write. A node must not run with incomplete "
            f"data. {DATA_LOSS_ADVICE}"
        )
    return ""


def find_owner_mismatch(database: Path, actual: Owner, owner: Owner) -> str:
    """Return an error message if a database belongs to another node or cluster, or else an empty string."""
    same_node = "" in {actual.node, owner.node} or actual.node == owner.node
    same_cluster = "" in {actual.cluster, owner.cluster} or actual.cluster == owner.cluster
    if same_node and same_cluster:
        return ""
    whose = f"{actual.node or 'a node'}{'' if same_cluster else ' of another cluster'}"
    return (
        f"{database} is the database of {whose}, and this is {owner.node or 'another node'}. Restore this node's own database, "
        "or start the node that owns this one."
    )
