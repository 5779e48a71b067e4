"""`quorate.WriteAheadLog`: runs the rules of `specs.fault_tolerance.write_ahead_log` on the files of a folder.

A record is `[CHECKSUM NUMBER SYNCED BASE64]` and a newline, where the checksum is the CRC-32 of the other fields.
Brackets never occur inside one, so intact records can be found after any damage, and no command can imitate one.
The checkpoint file holds a single record. So does the file `closed`: its `SYNCED` shows how long the log was when it
was last closed, which no later record may be left to do. It needs no sync, since an older number is also true.

A new folder gets its first checkpoint as a draft, then the log, and then the draft is renamed. So an interrupted
creation cannot be mistaken for a lost file.

After a failed sync, Linux keeps the records in the page cache, but no later sync writes them. Recovery
therefore copies the records that it keeps to a new file.

`quorate check write-ahead-log` explores the rules with killed processes, torn and lost writes, crashes during
recovery, failed syncs and bit rot. The model leaves out data that is overwritten in place, undoing
transactions, and the loss of a whole disk.
"""

import fcntl
import os
import re
import shutil
import threading
import zlib
from base64 import b64decode, b64encode
from collections.abc import Callable, Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from impl import system
from impl.coroutines import run_blocking
from impl.storage.atomic_files import atomic_writer, sync_path
from specs.fault_tolerance.write_ahead_log import Checkpoint, CorruptLog, Log, Record

MAX_BYTES = 64 << 20
"""Maximum size of a command or a checkpoint. Recovery reads whole files into memory."""
RECORD = re.compile(rb"\[([0-9a-f]{8}) ((\d{1,20}) (\d{1,20}) ([A-Za-z0-9+/=]*))\]\n?")


class WriteAheadLog:
    """A durable log of commands with checkpoints. Opening it creates the folder, or recovers its contents.

    `state` is the last checkpoint at the time of opening, or `b""`, and `commands` are those appended after it.
    Threads can share a log, but a forked child cannot use it. After an I/O error it is closed: open it again.

    Raises:
        CorruptLog: if a file is missing, or synced data is damaged. Only after a crash may the last records go unnoticed.
            The files are left as they are.
        BlockingIOError: if the log is already open, in this process or another.
    """

    def __init__(self, folder: str | os.PathLike[str]) -> None:
        self._pid = os.getpid()
        self._mutex = threading.Lock()
        self.state: bytes
        self.commands: list[bytes]
        try:
            self._files = _Files(Path(folder))
            self._log = Log(self._files)
            self.state, self.commands = self._run(self._log.recover)
        except CorruptLog as error:
            raise CorruptLog(f"{folder}: {error}; restore the folder from a backup, as a whole") from None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the log without syncing it, so that it can be opened again."""
        if os.getpid() == self._pid:
            with self._mutex:
                self._files.close(self._log.synced)

    def append(self, command: bytes, *, sync: bool = True) -> int:
        """Append a command and return its sequence number, from 1. With `sync`, it is durable on return."""
        _require_payload(command)
        number = self._run(lambda: self._log.append(command))
        if sync:
            self.sync()
        return number

    def sync(self) -> None:
        """Make all appended commands durable."""
        self._run(self._log.sync)

    def checkpoint(self, state: bytes) -> None:
        """Durably replace all commands with `state`, which must reflect every one that has been appended."""
        _require_payload(state)
        self._run(lambda: self._log.checkpoint(state))

    def _run[T](self, operation: Callable[[], Coroutine[Any, Any, T]]) -> T:
        if os.getpid() != self._pid:
            raise ValueError("the log belongs to the parent process: open it after the fork")
        with self._mutex:
            if self._files.log.closed:
                raise ValueError("the log is closed: open it again")
            try:
                return run_blocking(operation())
            except BaseException:
                # A write may be incomplete, and a second fsync can succeed although the first has lost data.
                self._files.close()
                raise


class _Files:
    """Implements `Disk`. The methods block, and never suspend."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        self._folder = folder.resolve()
        self._checkpoint, self._draft = self._folder / "checkpoint", self._folder / "draft"
        self._closed = self._folder / "closed"
        self._contents = b""  # as read; a page whose sync has failed may be evicted before a second read
        self._ends = [0]  # the size of the file with each number of the records that were read
        self._lock = (folder / "lock").open("ab")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            sync_path(self._folder.parent)
            self._create_if_new(self._folder / "log")
            self.log = (self._folder / "log").open("a+b", buffering=0)
        except BaseException as error:
            self._lock.close()
            if isinstance(error, BlockingIOError):
                error.strerror = f"the log in {folder} is already open, and allows only one writer"
            raise

    def _create_if_new(self, log: Path) -> None:
        """Create the files, or finish creating them. Recovery reports a checkpoint that is still missing."""
        if self._checkpoint.exists():
            if not log.exists():
                raise CorruptLog("the log file is missing")
            return
        empty = _encode(Record(0, 0, b""))
        if not log.exists():
            self._draft.write_bytes(empty)
            sync_path(self._draft)
            sync_path(self._folder)
            log.touch()
        if self._draft.exists() and self._draft.read_bytes() == empty:
            sync_path(self._folder)
            self._draft.replace(self._checkpoint)

    def close(self, synced: int = 0) -> None:
        if not self._lock.closed:
            with self._lock:
                if synced:
                    with suppress(OSError):  # a full disk must not keep the log open
                        self._closed.write_bytes(_encode(Record(0, synced, b"")))
                self.log.close()
                fcntl.flock(self._lock, fcntl.LOCK_UN)  # a forked child's descriptor would keep the lock

    async def read_log(self) -> list[Record | None]:
        self.log.seek(0)
        self._contents = self.log.read()
        matches = [*RECORD.finditer(self._contents)]
        self._ends = [0, *(match.end() for match in matches)]
        closing = [RECORD.fullmatch(self._closed.read_bytes())] if self._closed.exists() else []
        return [_decode(match) for match in (*matches, *closing)]

    async def append_log(self, record: Record) -> None:
        data = memoryview(_encode(record))
        while data:
            data = data[self.log.write(data) :]

    async def truncate_log(self, length: int) -> None:
        file, temporary = self._folder / "log", self._folder / "log.new"
        kept, self._contents = self._contents[: self._ends[length]], b""
        with atomic_writer(file, temporary=temporary) as copy:
            copy.write(kept)
            shutil.copymode(file, temporary)
        with self.log:
            self.log = file.open("a+b", buffering=0)

    async def sync_log(self) -> None:
        system.full_fsync(self.log.fileno())

    async def read_checkpoint(self) -> Checkpoint | None:
        record = (
            _decode(RECORD.fullmatch(self._checkpoint.read_bytes())) if self._checkpoint.exists() else None
        )
        return None if record is None else Checkpoint(record.number, record.command)

    async def write_draft(self, checkpoint: Checkpoint) -> None:
        self._draft.write_bytes(_encode(Record(checkpoint.number, checkpoint.number, checkpoint.state)))

    async def sync_draft(self) -> None:
        sync_path(self._draft)

    async def rename_draft(self) -> None:
        self._draft.replace(self._checkpoint)

    async def sync_directory(self) -> None:
        sync_path(self._folder)


def _require_payload(data: object) -> None:
    if not isinstance(data, bytes):
        raise TypeError(f"the log stores bytes, not {type(data).__name__}: serialise it first")
    if len(data) > MAX_BYTES:
        raise ValueError(f"{len(data)} bytes exceed the limit of {MAX_BYTES} for a command or a checkpoint")


def _encode(record: Record) -> bytes:
    fields = b"%d %d %s" % (record.number, record.synced, b64encode(record.command))
    return b"[%08x %s]\n" % (zlib.crc32(fields), fields)


def _decode(match: re.Match[bytes] | None) -> Record | None:
    if match is None or int(match[1], 16) != zlib.crc32(match[2]):
        return None
    return Record(int(match[3]), int(match[4]), b64decode(match[5]))
