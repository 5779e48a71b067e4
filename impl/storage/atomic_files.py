"""Files that are written whole: readers find the old contents or the new ones, also after a crash."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from impl import system


def write_whole(file: Path, content: bytes | str, mode: int = 0o600) -> None:
    """Write a short file, or replace it."""
    with written_whole(file, mode) as opened:
        opened.write(content.encode() if isinstance(content, str) else content)


@contextmanager
def written_whole(file: Path, mode: int = 0o600) -> Iterator[IO[bytes]]:
    """A file that gets its name when everything is on the disk.  After an error there is the old file, or none."""
    new = file.with_name(f".{file.name}.{os.getpid()}")
    try:
        new.unlink(missing_ok=True)
        with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as opened:
            yield opened
            opened.flush()
            system.synchronise(opened.fileno())
        new.replace(file)
        synchronise(file.parent)
    finally:
        with suppress(OSError):
            new.unlink(missing_ok=True)


def synchronise(path: Path) -> None:
    """Wait until the disk has the contents of a file, or the list of files in a folder."""
    number = os.open(path, os.O_RDONLY)
    try:
        system.synchronise(number)
    finally:
        os.close(number)
