"""Stable storage: checksummed key-value records with atomic writes.

Invariant: once `write` returns, the records survive anything but the loss of the disk. If that cannot be
guaranteed, `write` raises `DiskError` and the node stops before sending anything. This module does not
interpret the records.

The records live in SQLite, with a write-ahead log (WAL) that is synced on every commit. SQLite does not
detect that its files changed while the node was stopped, so `impl.storage.integrity` checks them before they
are opened.
"""

import fcntl
import os
import sqlite3
import weakref
import zlib
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from itertools import chain
from pathlib import Path
from typing import Protocol

from impl.node import Changes, Records
from impl.storage.atomic_files import sync_path
from impl.storage.file_errors import explain_file_error
from impl.storage.integrity import (
    DATA_LOSS_ADVICE,
    UNKNOWN_OWNER,
    VERSION,
    Files,
    Owner,
    find_integrity_problem,
)
from impl.storage.write_count import WriteCount

SCHEMA = (
    "create table if not exists record (key text primary key, checksum integer not null, value blob not null)",
    "create table if not exists total (row integer primary key, checksums integer not null)",
    "create table if not exists node (row integer primary key, name text not null, cluster text not null, writes integer not null)",
    "insert or ignore into node values (0, '', '', 0)",
    "alter table node add column checksums integer not null default 0",
    "update node set checksums = coalesce((select checksums from total), 0)",
    "drop table total",
    "create view total as select row, checksums from node",
)
"""The records, plus one row with the owner, the write count and the sum of all checksums. The sum reveals a
missing or stale record.

`record` is not a `without rowid` table, because SQLite would then read large values while searching for a
key. With 100 MB of values, a small write would take four times as long.

Older databases keep the sum in the table `total`, so the integrity check reads it under that name, which is
now a view. Using a single row saves one page per write and keeps the write count consistent with the sum.
"""

COUNT = (
    "update node set writes = writes + {writes}, "
    "checksums = checksums + {more} - (select coalesce(sum(checksum), 0) from record where key in ({keys}))"
)
"""Increments the write count, adds the checksums of the new records, and subtracts those of replaced or
deleted records.
"""
DELETE = "delete from record where key in ({})"
INSERT = "insert or replace into record (key, value, checksum) values {}"
ONE_RECORD = (
    "create temp view one_record as select key, value, checksum from record",
    "create temp trigger one_record_is_written instead of insert on one_record begin "
    f"{COUNT.format(writes=1, more='new.checksum', keys='new.key')}; "
    f"{INSERT.format('(new.key, new.value, new.checksum)')}; end",
)
"""SQL for a temporary view through which one record is written in one statement instead of four.

This cuts latency when there is only one client.
"""

PAGE = 1 << 12
"""Page size in bytes. Larger pages speed up large writes and slow down small ones."""
CACHE = 64 << 20
"""Bytes of dirty pages that SQLite keeps in memory during a write. Beyond that, some pages go to the WAL more
than once.
"""
MAX_LOG = 8 << 20
"""Approximate WAL size in bytes that triggers a checkpoint. A checkpoint costs four syncs."""
PAGES = 5
"""Number of pages that a small write changes."""
MAX_ROWS = 64
"""Maximum number of records per statement. The disk thread must reacquire the GIL after every statement."""
MAX_INLINE_BYTES = 2000
"""Maximum size in bytes of a value in a multi-row statement. Each prepared statement keeps its last values in
memory.
"""


class DiskError(Exception):
    """The disk is full, faulty or locked by another process, or the files are invalid. The message says which."""


class Disk(Protocol):
    """The interface to a node's stable storage."""

    def load(self) -> Records:
        """Return all records."""

    def write(self, changes: Changes) -> None:
        """Atomically write records, deleting those whose value is None.

        Raises:
            DiskError: if the write may not be durable.
        """

    def close(self) -> None:
        """Close the files, so that another process can open them."""


class SQLiteDisk:
    """Stable storage in the SQLite database `node.db`.

    The database must belong to the node `owner`. Its directory is locked by one process, and is private to
    the user.
    """

    def __init__(self, directory: Path, owner: Owner = UNKNOWN_OWNER) -> None:
        self.files = Files(directory)
        self.path = self.files.database
        self._write_count = self.files.write_count()
        self._failed = False
        self._in_log = 0
        self._log_begins = True
        try:
            directory.mkdir(parents=True, exist_ok=True, mode=0o700)
            with ExitStack() as cleanup:
                lock = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
                cleanup.callback(os.close, lock)
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                if problem := find_integrity_problem(self.files, owner):
                    raise DiskError(problem)
                self.path.touch(mode=0o600)  # SQLite gives its other files the same mode
                self._db = sqlite3.connect(
                    self.path,
                    timeout=0,
                    isolation_level=None,
                    check_same_thread=False,
                    cached_statements=4 * MAX_ROWS,
                )
                cleanup.callback(close, self._db, self._write_count)
                self._open(owner)
                # A disk that is garbage-collected must be closed by the same function.
                self._close = weakref.finalize(self, cleanup.pop_all().close)
        except (OSError, sqlite3.Error) as error:
            raise DiskError(self._format_error(error)) from error

    def _open(self, owner: Owner) -> None:
        self._db.execute("pragma locking_mode = exclusive")
        self._db.execute(f"pragma page_size = {PAGE}")
        self._db.execute(f"pragma cache_size = {-CACHE // 1024}")
        # Otherwise SQLite overwrites deleted records with zeros.
        self._db.execute("pragma secure_delete = off")
        self._db.execute("pragma temp_store = memory")  # never write records outside the directory
        self._db.execute("pragma journal_mode = wal")
        self._db.execute("pragma synchronous = full")
        self._db.execute("pragma fullfsync = on")  # for macOS, as in `impl.system`
        self._db.execute("pragma wal_autocheckpoint = 0")  # SQLite reports no error if this fails
        self._db.execute(f"pragma journal_size_limit = {2 * MAX_LOG}")
        # Restart the WAL, so that the remains of a torn write cannot be mistaken for a later write after
        # another crash.
        self._db.execute("pragma wal_checkpoint(full)")
        if self.files.needs_log.exists():  # the log that it describes has just been checkpointed
            self.files.needs_log.unlink()
            sync_path(self.files.folder)
        checkpoint(self._db)
        self._write_count.open()  # first: a database with a count but no count file is rejected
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
        checkpoint(self._db)  # keeps the count even if the first WAL is lost
        (self._writes,) = self._db.execute("select writes from node").fetchone()
        self._write_count.set(self._writes, wait=True)
        self.files.index.unlink(missing_ok=True)  # no other process can open the database

    def load(self) -> Records:
        """Return all records.

        Raises:
            DiskError: if a checksum is wrong. `impl.storage.integrity` has already checked that no record is
                missing.
        """
        records = {}
        try:
            for key, value, checksum in self._db.execute(
                "select key, value, checksum from record order by key"
            ):
                if checksum != checksum_of(key, value):
                    raise DiskError(
                        f"the record {key!r} in {self.path} is corrupt: its checksum is wrong. A node must not run with "
                        f"incomplete data. {DATA_LOSS_ADVICE}"
                    )
                records[key] = value
        except sqlite3.Error as error:
            raise DiskError(self._format_error(error)) from error
        return records

    def find(self, prefix: str) -> Records:
        """Return the records whose keys start with `prefix`. Intended for small ranges.

        Raises:
            DiskError: if the database cannot be read.
        """
        try:
            rows = self._db.execute(
                "select key, value from record where key >= ? and key < ?", (prefix, f"{prefix}\U0010ffff")
            )
            return dict(rows.fetchall())
        except sqlite3.Error as error:
            raise DiskError(self._format_error(error)) from error

    def write(self, changes: Changes) -> None:
        """Write and delete records in one transaction, and wait until it is durable."""
        if not changes:
            return
        if self._failed:
            raise DiskError(f"{self.path} accepts no more writes, because an earlier write failed")
        written = [
            (key, value, checksum_of(key, value)) for key, value in changes.items() if value is not None
        ]
        length = sum([len(value) for _, value, _ in written])
        try:
            if len(changes) == len(written) == 1 and length <= MAX_INLINE_BYTES:
                self._db.execute("insert into one_record values (?,?,?)", written[0])
            else:
                self._transact(changes, written)
            self._count_write(length)
        except (OSError, sqlite3.Error) as error:
            self._failed = True  # the WAL may hold any part of this write
            raise DiskError(self._format_error(error)) from error

    def _transact(self, changes: Changes, written: Sequence[tuple[str, bytes, int]]) -> None:
        """Apply changes in one transaction. `written` holds the rows for the changes that are not deletions."""
        self._db.execute("begin immediate")
        checksum_sum = sum(checksum for _, _, checksum in written)
        count = COUNT.format(writes="?", more="?", keys="{}")
        for number, keys in enumerate(split_into_groups([*changes])):
            self._db.execute(
                with_placeholders(count, "?", keys), (0, 0, *keys) if number else (1, checksum_sum, *keys)
            )
        for keys in split_into_groups([key for key, value in changes.items() if value is None]):
            self._db.execute(with_placeholders(DELETE, "?", keys), keys)
        for rows in split_into_groups([row for row in written if len(row[1]) <= MAX_INLINE_BYTES]):
            self._db.execute(with_placeholders(INSERT, "(?,?,?)", rows), [*chain.from_iterable(rows)])
        if large_rows := [row for row in written if len(row[1]) > MAX_INLINE_BYTES]:
            self._db.executemany(INSERT.format("(?,?,?)"), large_rows)
        self._db.execute("commit")

    def _count_write(self, length: int) -> None:
        """Count a durable write of `length` bytes, and checkpoint if the WAL is large.

        After the first write to a new WAL, the write count file is synced too. If the WAL is later deleted,
        that file is ahead of the database, which reveals the loss even after a power failure.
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

    def _format_error(self, error: Exception) -> str:
        """Return a message for an error that says what is wrong and what to do."""
        if isinstance(error, BlockingIOError):
            return f"another process uses {self.path}: each node needs its own directory"
        if "locked" in str(error):
            return f"another process uses {self.path}, perhaps `sqlite3` or a backup. Stop it and restart the node"
        if type(error) is sqlite3.DatabaseError:
            return f"cannot use {self.path}: {error}. {DATA_LOSS_ADVICE}"
        return f"cannot use {self.path}: {explain_file_error(error, self.path)}"


def split_into_groups[T](items: Sequence[T]) -> list[Sequence[T]]:
    """Split items into groups that each fit in one statement."""
    return [items[start : start + MAX_ROWS] for start in range(0, len(items), MAX_ROWS)]


def with_placeholders(statement: str, placeholder: str, items: Sequence[object]) -> str:
    """Insert one placeholder per item into a statement."""
    return statement.format(",".join([placeholder] * len(items)))


def close(database: sqlite3.Connection, write_count: WriteCount) -> None:
    """Close a database. The WAL is kept if the checkpoint fails, for example on a full disk."""
    with suppress(OSError, sqlite3.Error):
        database.rollback()
        checkpoint(database)
    database.close()
    with suppress(OSError):
        write_count.sync()
    write_count.close()


def checkpoint(database: sqlite3.Connection) -> None:
    """Checkpoint and truncate the WAL, so that the database file is complete on its own."""
    # No other process uses the database, so this fails only if the disk does.
    database.execute("pragma wal_checkpoint(truncate)")


def checksum_of(key: str, value: bytes) -> int:
    """Return the CRC-32 of a record's key and value."""
    return zlib.crc32(value, zlib.crc32(key.encode()))
