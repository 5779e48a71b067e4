"""How many writes a database has had, in a small file beside the database.

The database also counts its writes, in the transaction of each write.  If SQLite's log is gone, cut off or damaged,
SQLite drops the writes that were in it without an error.  This file shows the loss: the database then has fewer
writes than the file says.

The rule it keeps: it never counts a write that is not on the disk.  After a kill of the process the count is exact,
since the system still writes the file.  The file is not synchronised with each write, so after a power cut the count
may be too low.
"""

from __future__ import annotations

import os
from pathlib import Path

from impl import system
from impl.storage.atomic_files import write_whole

TEXT = "{:020} writes are in {}.  Keep both files together.\n"
"""Always the same length, and within one sector: the disk writes all of it or nothing."""


class WriteCount:
    """The file that counts the writes of one database."""

    def __init__(self, path: Path, database: str) -> None:
        self.path = path
        self._database = database
        self._file = -1

    def known(self) -> int | None:
        """The lowest possible number of writes; None if there is no file.

        Raises:
            ValueError: if the file holds no number.
        """
        try:
            return int(self.path.read_bytes()[:20])
        except FileNotFoundError:
            return None

    def open(self) -> None:
        """Open the file, or create it with a 0.  It holds a number at any moment, also after a crash."""
        if not self.path.exists():
            write_whole(self.path, TEXT.format(0, self._database))
        self._file = os.open(self.path, os.O_RDWR)

    def set(self, writes: int, *, wait: bool = False) -> None:
        """Store the number of writes; with `wait`, until the disk has it."""
        os.pwrite(self._file, TEXT.format(writes, self._database).encode(), 0)
        if wait:
            self.synchronise()

    def synchronise(self) -> None:
        """Wait until the disk has the file."""
        if self._file != -1:
            system.synchronise(self._file)

    def is_deleted(self) -> bool:
        """Whether the file was deleted, and so probably all files of the database."""
        return self._file != -1 and os.fstat(self._file).st_nlink == 0

    def close(self) -> None:
        """Close the file."""
        if self._file != -1:
            os.close(self._file)
        self._file = -1
