"""SQLite's write-ahead log as a file: whether it is damaged before its end.

SQLite reads a log up to the first invalid frame.  It takes the rest for a write that a crash has interrupted, and
drops it without an error.  But each write is synchronised before the next one begins, so a crash can only spoil the
last write.  If another write follows an invalid one, the log was damaged in another way.

`impl.storage.write_count` finds lost writes without the format of the log, but not always.  After a power cut the count may
be too low, and databases of earlier versions have no count.  To synchronise the count with each write would take as
long as the write itself.

The format is that of https://www.sqlite.org/fileformat2.html#the_write_ahead_log: a header, then frames, each with a
page.  When all frames are in the database, SQLite begins at the front again, with new salts.  Frames with other salts
are old, and do not count.
"""

from __future__ import annotations

from pathlib import Path
from struct import Struct, unpack

from attrs import frozen

HEADER, FRAME = Struct(">8I"), Struct(">6I")
MAGIC = 0x377F0682
"""The first word of the header.  It is one more if checksums read words with the high byte first."""
SECTOR = 512
"""Bytes that a disk writes all or not at all, also in a power cut."""
Sums = tuple[int, int]


@frozen
class Reach:
    """The number of frames in the log with these salts, which earlier versions wrote into `node.db-needs-wal`."""

    salts: str = ""
    frames: int = 0

    @classmethod
    def read(cls, file: Path) -> Reach | None:
        """The contents of such a file; None if it does not exist or is empty, as this version leaves it."""
        text = file.read_text(encoding="utf-8", errors="replace") if file.exists() else ""
        match text.split():
            case []:
                return None
            case [salts, frames, *_] if frames.isdecimal():
                return cls(salts, int(frames))
        return cls()


def begins(log: Path) -> bool:
    """Whether a log exists and has a valid header.  SQLite takes a log without one for empty."""
    try:
        with log.open("rb") as file:
            return is_header(file.read(HEADER.size))
    except FileNotFoundError:
        return False


def is_header(found: bytes) -> bool:
    """Whether some bytes are a valid header of a log."""
    if len(found) < HEADER.size:
        return False
    magic, *_, first, second = HEADER.unpack(found)
    return magic | 1 == MAGIC | 1 and sums(magic, (0, 0), found[:24]) == (first, second)


def has_lost_writes(log: Path, known: Reach = Reach()) -> bool:
    """Whether a log with a valid header has fewer frames than `known`, or a write after an invalid one."""
    with log.open("rb") as file:
        header = file.read(HEADER.size)
        magic, _, page_size, _, *salts, first, second = HEADER.unpack(header)
        right, broken, ended, before = 0, False, False, (first, second)
        for _ in range((log.stat().st_size - HEADER.size) // (FRAME.size + page_size)):
            whole_head = file.tell() % SECTOR <= SECTOR - FRAME.size
            head, page = file.read(FRAME.size), file.read(page_size)
            _, ends, *its_salts, first, second = FRAME.unpack(head)
            if its_salts != salts:
                broken = True
            elif ended:
                return True
            elif ends or not broken:
                # Each checksum continues the previous one, so a match shows that this frame is complete and follows that one.
                follows = sums(magic, before, head[:8] + page) == (first, second)
                broken |= not follows
                ended = broken and ends > 0 and (follows or whole_head)
            right += not broken
            before = first, second
    return known.salts == header[16:24].hex() and right < known.frames


def sums(magic: int, before: Sums, content: bytes) -> Sums:
    """SQLite's checksum of some words, continued from a previous checksum."""
    words = unpack(f"{'>' if magic & 1 else '<'}{len(content) // 4}I", content)
    first, second = before
    for one, other in zip(words[::2], words[1::2], strict=True):
        first = (first + one + second) & 0xFFFFFFFF
        second = (second + other + first) & 0xFFFFFFFF
    return first, second
