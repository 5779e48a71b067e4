"""The files of a cache. Each starts with its SHA-256, so that a damaged one counts as missing."""

import os
import time
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

UNUSED_DAYS = 30
"""Number of days after which an unused entry is removed."""


def read_entry(file: Path) -> bytes | None:
    """Return the content of an entry and mark it as used; None if it is missing or damaged."""
    with suppress(OSError):
        entry = file.read_bytes()
        if sha256(entry[32:]).digest() == entry[:32]:
            file.touch()
            return entry[32:]
    return None


def write_entry(file: Path, content: bytes) -> None:
    """Store an entry if the disk allows it, and remove the unused ones next to it."""
    with suppress(OSError):
        file.parent.mkdir(parents=True, exist_ok=True)
        new = file.with_suffix(f".{os.getpid()}")
        new.write_bytes(sha256(content).digest() + content)
        new.replace(file)  # atomic, since another process may be reading the entry
        for entry in file.parent.iterdir():
            with suppress(OSError):
                if entry.stat().st_mtime < time.time() - UNUSED_DAYS * 24 * 3600:
                    entry.unlink()
