"""The log of a node that runs in the background: `log.jsonl` in its folder, to which its standard error leads.

The node itself begins a new file when this one is long, or when somebody has moved it away, as `logrotate` does.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from impl.monitoring.logs import ERR, put_away

FILE = "log.jsonl"
OUT = 1
"""The file descriptor of standard output."""


class LogFile:
    """The log of this process, with at most `most` bytes before the next file; 0 stands for no limit."""

    def __init__(self, folder: Path, most: int, keeps: int) -> None:
        self._file = folder / FILE
        self._most = most
        self._keeps = keeps
        self._is_ours = self._is_there()  # in the foreground a node logs to a terminal, or to its parent

    def _is_there(self) -> bool:
        """Whether standard error leads to the file."""
        try:
            return os.path.samestat(os.fstat(ERR), self._file.stat())
        except OSError:
            return False

    def look(self) -> None:
        """Begin a new file if it is time.  If that fails, the old one goes on until the next look."""
        if not self._is_ours:
            return
        there = self._is_there()
        if there and not 0 < self._most <= os.fstat(ERR).st_size:
            return
        with suppress(OSError):
            if there:
                put_away(self._file, self._keeps)
            new = os.open(self._file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
            for descriptor in (OUT, ERR):
                os.dup2(new, descriptor)
            os.close(new)
