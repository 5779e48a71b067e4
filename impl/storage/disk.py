"""Stable storage: records by key, with checksums.  Each write stores all of its records, or none.

The rule it keeps: when `write` returns, the records survive everything but the loss of the disk.  If that is not
certain, `write` raises `DiskError`, and the node stops before it sends anything.  This module does not know what the
records mean.

SQLite does the work, with a write-ahead log that is synchronised at each commit.  SQLite does not notice that its
files were changed while the node was stopped, so `impl.storage.integrity` checks them before they are opened.
"""

from __future__ import annotations

import fcntl
import os
import sqlite3
import weakref
import zlib
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from itertools import chain
from pathlib import Path
from typing import Protocol, TypeVar

from impl.node import Changes, Records
from impl.storage.atomic_files import synchronise
from impl.storage.file_errors import reason
from impl.storage.integrity import ANYBODY, INSTEAD, VERSION, Files, Owner, has_content, objection
from impl.storage.write_count import WriteCount

T = TypeVar("T")

SCHEMA = (
    "create table if not exists record (key text primary key, checksum integer not null, value blob not null)",
    "create table if not exists total (row integer primary key, checksums integer not null)",
    "create table if not exists node (row integer primary key, name text not null, cluster text not null, writes integer not null)",
    "insert or ignore into node values (0, '', '', 0)",
    "alter table node add column checksums integer not null default 0",
    "update node set checksums = coalesce((select checksums from total), 0)",
    "drop table total",
    "create view total as select row, checksums from node",
    "create trigger total_is_there instead of insert on total begin select 1; end",
    "create trigger total_changes instead of update on total begin update node set checksums = new.checksums; end",
)
"""Records; and one row with the owner, the number of writes, and the sum of all checksums.  The sum shows that a record is missing or old.

The first table has row numbers besides the keys (it is not `without rowid`).  Otherwise SQLite would read long values while it looks for a
key, and with 100 MB of values a short write would take four times as long.

Earlier versions keep the sum in the table `total`, which is a view for them.  With one row, each write changes one page
less, and the number of writes always fits the sum.
"""

COUNT = (
    "update node set writes = writes + {writes}, "
    "checksums = checksums + {more} - (select coalesce(sum(checksum), 0) from record where key in ({keys}))"
)
"""Adds a write and the checksums of its new records, and subtracts those of the records that it replaces or deletes."""
DELETE = "delete from record where key in ({})"
INSERT = "insert or replace into record (key, value, checksum) values {}"
ONE_RECORD = (
    "create temp view one_record as select key, value, checksum from record",
    "create temp trigger one_record_is_written instead of insert on one_record begin "
    f"{COUNT.format(writes=1, more='new.checksum', keys='new.key')}; "
    f"{INSERT.format('(new.key, new.value, new.checksum)')}; end",
)
"""A view in memory, with which a whole write is one statement in place of four.  A single client waits for such writes."""

PAGE = 1 << 12
"""Bytes of a page.  With longer pages a large write takes less time, and a short write takes more."""
CACHE = 64 << 20
"""Bytes of changed pages that SQLite keeps in memory during a write.  If there are more, it writes some pages to the log more than once."""
MAX_LOG = 8 << 20
"""Bytes in the log, roughly, at which it is copied into the database.  The disk has to synchronise four times for that."""
PAGES = 5
"""Pages that a short write changes."""
ROWS_AT_ONCE = 64
"""Records in one statement.  After each statement the thread of the disk has to wait for the interpreter's lock."""
SHORT = 2000
"""Bytes of a value that may share a statement.  Each prepared statement keeps its last values in memory."""


class DiskError(Exception):
    """The disk is full, broken or locked by another process, or the files are wrong.  The message says which."""


class Disk(Protocol):
    """The operations that a node needs of stable storage."""

    def load(self) -> Records:
        """All records."""

    def write(self, changes: Changes) -> None:
        """Write some records, and delete those that are None: all of them, or none.

        Raises:
            DiskError: if it is not certain that they are stored.
        """

    def close(self) -> None:
        """Close the files, so that another process can open them."""


class SQLiteDisk:
    """A file `node.db` in a folder that one process uses, and that belongs to `owner`.  Other users may not read it."""

    def __init__(self, directory: Path, owner: Owner = ANYBODY) -> None:
        self.files = Files(directory)
        self.path = self.files.database
        self._write_count = self.files.write_count()
        self._failed = False
        self._in_log = 0
        self._log_begins = True
        try:
            directory.mkdir(parents=True, exist_ok=True, mode=0o700)
            with ExitStack() as ends:
                lock = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
                ends.callback(os.close, lock)
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                if wrong := objection(self.files, owner):
                    raise DiskError(wrong)
                self.path.touch(mode=0o600)  # SQLite gives its other files the same mode
                self._db = sqlite3.connect(
                    self.path,
                    timeout=0,
                    isolation_level=None,
                    check_same_thread=False,
                    cached_statements=4 * ROWS_AT_ONCE,
                )
                ends.callback(close, self._db, self.files, self._write_count)
                self._open(owner)
                # If nobody closes the disk, Python does, and it has to use the same function.
                self._close = weakref.finalize(self, ends.pop_all().close)
        except (OSError, sqlite3.Error) as error:
            raise DiskError(self._told(error)) from error

    def _open(self, owner: Owner) -> None:
        self._db.execute("pragma locking_mode = exclusive")
        self._db.execute(f"pragma page_size = {PAGE}")
        self._db.execute(f"pragma cache_size = {-CACHE // 1024}")
        self._db.execute(
            "pragma secure_delete = off"
        )  # otherwise SQLite overwrites deleted records with zeros
        self._db.execute("pragma temp_store = memory")  # no record is ever outside the folder
        self._db.execute("pragma journal_mode = wal")
        self._db.execute("pragma synchronous = full")
        self._db.execute("pragma fullfsync = on")  # for macOS, as in `impl.system`
        self._db.execute("pragma wal_autocheckpoint = 0")  # SQLite reports no error if this fails
        self._db.execute(f"pragma journal_size_limit = {2 * MAX_LOG}")
        # The log begins again, so that the rest of an interrupted write is never taken for a later write after another crash.
        self._db.execute("pragma wal_checkpoint(full)")
        if has_content(self.files.needs_log):  # a file of an earlier version, which is out of date
            self.files.needs_log.unlink()
            synchronise(self.files.folder)
        empty_log(self._db)
        self._write_count.open()  # before the database counts: without this file it would be refused
        self._db.execute("begin immediate")
        if not self._db.execute("select 1 from sqlite_master where type = 'view'").fetchone():
            for statement in SCHEMA:
                self._db.execute(statement)
        for column, value in (("name", owner.node), ("cluster", owner.cluster)):
            self._db.execute(f"update node set {column} = ? where {column} = ''", (value,))  # noqa: S608 - our own names
        self._db.execute(f"pragma user_version = {VERSION}")
        self._db.execute("commit")
        for statement in ONE_RECORD:
            self._db.execute(statement)
        empty_log(self._db)  # so the database has its count, even if its first log is lost
        (self._writes,) = self._db.execute("select writes from node").fetchone()
        self._write_count.set(self._writes, wait=True)
        self.files.index.unlink(missing_ok=True)  # no other process can open the database
        self._db.execute(f"pragma user_version = {VERSION}")  # earlier versions expect a log if there is ...
        self.files.needs_log.touch(mode=0o600)  # ... this file

    def load(self) -> Records:
        """All records.

        Raises:
            DiskError: if a record has changed.  `impl.storage.integrity` has already checked that none is missing.
        """
        found = {}
        try:
            for key, value, checksum in self._db.execute(
                "select key, value, checksum from record order by key"
            ):
                if checksum != checksum_of(key, value):
                    raise DiskError(
                        f"the record {key!r} in {self.path} is damaged: its checksum is wrong.  A node must not run with "
                        f"a part of its memory.  {INSTEAD}"
                    )
                found[key] = value
        except sqlite3.Error as error:
            raise DiskError(self._told(error)) from error
        return found

    def find(self, prefix: str) -> Records:
        """The few records whose keys begin with a prefix.

        Raises:
            DiskError: if the database cannot be read.
        """
        try:
            rows = self._db.execute(
                "select key, value from record where key >= ? and key < ?", (prefix, f"{prefix}\U0010ffff")
            )
            return dict(rows.fetchall())
        except sqlite3.Error as error:
            raise DiskError(self._told(error)) from error

    def write(self, changes: Changes) -> None:
        """Write and delete records in one transaction, and wait for the disk."""
        if not changes:
            return
        if self._failed:
            raise DiskError(f"{self.path} is not written any more: a write has failed")
        written = [
            (key, value, checksum_of(key, value)) for key, value in changes.items() if value is not None
        ]
        length = sum([len(value) for _, value, _ in written])
        try:
            if len(changes) == len(written) == 1 and length <= SHORT:
                self._db.execute("insert into one_record values (?,?,?)", written[0])
            else:
                self._transact(changes, written)
            self._count(length)
        except (OSError, sqlite3.Error) as error:
            self._failed = True  # the log may have any part of it
            raise DiskError(self._told(error)) from error

    def _transact(self, changes: Changes, written: Sequence[tuple[str, bytes, int]]) -> None:
        """Make some changes in one transaction.  `written` are the rows of those that delete nothing."""
        self._db.execute("begin immediate")
        more = sum(checksum for _, _, checksum in written)
        count = COUNT.format(writes="?", more="?", keys="{}")
        for number, keys in enumerate(in_groups([*changes])):
            self._db.execute(filled(count, "?", keys), (0, 0, *keys) if number else (1, more, *keys))
        for keys in in_groups([key for key, value in changes.items() if value is None]):
            self._db.execute(filled(DELETE, "?", keys), keys)
        for rows in in_groups([row for row in written if len(row[1]) <= SHORT]):
            self._db.execute(filled(INSERT, "(?,?,?)", rows), [*chain.from_iterable(rows)])
        if long := [row for row in written if len(row[1]) > SHORT]:
            self._db.executemany(INSERT.format("(?,?,?)"), long)
        self._db.execute("commit")

    def _count(self, length: int) -> None:
        """Count a write of so many bytes that is on the disk, and copy the log into the database if the log is long.

        The first write of a log also waits until the count is on the disk.  So the count is higher than that of the database
        without its log, also after a power cut, and the check notices if the log is gone.
        """
        self._writes += 1
        self._write_count.set(self._writes, wait=self._log_begins)
        self._in_log += PAGES * PAGE + length
        self._log_begins = self._in_log >= MAX_LOG
        if self._log_begins:
            self._db.execute("pragma wal_checkpoint(full)")
            self._in_log = 0

    def check(self) -> None:
        """Check that the files still exist: a process can write to a deleted file without an error.

        Raises:
            DiskError: if they were deleted.
        """
        if self._write_count.is_deleted():
            raise DiskError(f"the files of {self.path} were deleted while this node ran")

    def close(self) -> None:
        """Close the files, so that another process can open them."""
        self._close()

    def _told(self, error: Exception) -> str:
        """The message for an error: what is wrong, and what to do."""
        if isinstance(error, BlockingIOError):
            return f"another process uses {self.path}: a directory belongs to one node"
        if "locked" in str(error):
            return f"another process uses {self.path}, `sqlite3` perhaps, or a backup.  End that, and start the node again"
        if type(error) is sqlite3.DatabaseError:
            return f"cannot use {self.path}: {error}.  {INSTEAD}"
        return f"cannot use {self.path}: {reason(error, self.path)}"


def in_groups(items: Sequence[T]) -> list[Sequence[T]]:
    """Some items in groups that fit into one statement."""
    return [items[start : start + ROWS_AT_ONCE] for start in range(0, len(items), ROWS_AT_ONCE)]


def filled(statement: str, place: str, items: Sequence[object]) -> str:
    """A statement with a place for each item."""
    return statement.format(",".join([place] * len(items)))


def close(database: sqlite3.Connection, files: Files, write_count: WriteCount) -> None:
    """Close a database.  If its log cannot be copied into it, because the disk is full for example, the log stays."""
    with suppress(OSError, sqlite3.Error):
        database.rollback()
        empty_log(database)
    database.close()
    with suppress(OSError):
        write_count.synchronise()
        if not files.log.exists():
            files.needs_log.unlink(missing_ok=True)
    write_count.close()


def empty_log(database: sqlite3.Connection) -> None:
    """Copy the whole log into the database, and wait for the disk.  Then the database is complete without the log."""
    database.execute(
        "pragma wal_checkpoint(truncate)"
    )  # no other process uses the database, so this fails only if the disk does


def checksum_of(key: str, value: bytes) -> int:
    """CRC-32 of a record."""
    return zlib.crc32(value, zlib.crc32(key.encode()))
