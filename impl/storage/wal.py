"""Detects corruption before the end of SQLite's write-ahead log (WAL).

SQLite reads a WAL up to the first invalid frame, treats the rest as a torn write, and silently drops it. But
each write is synced before the next begins, so a crash can tear only the last one. A later write after an
invalid one means that something else corrupted the WAL.

`impl.storage.write_count` detects lost writes without parsing the WAL, but not always: the count may be too
low after a power failure, and databases from older versions have none. Syncing the count on every write would
double the write latency.

The format (https://www.sqlite.org/fileformat2.html#the_write_ahead_log) is a header followed by frames of one
page each. After a full checkpoint SQLite restarts at the front with new salts. Frames with other salts are
stale and are ignored.
"""

from pathlib import Path
from struct import Struct, unpack

from attrs import frozen

HEADER, FRAME = Struct(">8I"), Struct(">6I")
MAGIC = 0x377F0682
"""The first word of the header. Its lowest bit is set if the checksums use big-endian words."""
SECTOR = 512
"""Number of bytes that a disk writes atomically, even during a power failure."""
Sums = tuple[int, int]


@frozen
class WalExtent:
    """The salts and frame count of the WAL, as older versions recorded them in `node.db-needs-wal`."""

    salts: str = ""
    frames: int = 0

    @classmethod
    def read(cls, file: Path) -> WalExtent | None:
        """Parse the marker file. Returns None if it is missing or empty."""
        text = file.read_text(encoding="utf-8", errors="replace") if file.exists() else ""
        match text.split():
            case []:
                return None
            case [salts, frames, *_] if frames.isdecimal():
                return cls(salts, int(frames))
        return cls()


def has_valid_header(log: Path) -> bool:
    """True if the WAL exists and has a valid header. SQLite treats any other WAL as empty."""
    try:
        with log.open("rb") as file:
            return is_header(file.read(HEADER.size))
    except FileNotFoundError:
        return False


def is_header(header: bytes) -> bool:
    """True if the bytes are a valid WAL header."""
    if len(header) < HEADER.size:
        return False
    magic, *_, first, second = HEADER.unpack(header)
    return magic | 1 == MAGIC | 1 and wal_checksum(magic, (0, 0), header[:24]) == (first, second)


def has_lost_writes(log: Path, known: WalExtent = WalExtent()) -> bool:
    """True if SQLite would silently drop durable writes from this WAL, whose header must be valid.

    That is so if the WAL has fewer frames than `known` records, or if another write follows a corrupt one.
    """
    with log.open("rb") as file:
        header = file.read(HEADER.size)
        magic, _, page_size, _, *salts, first, second = HEADER.unpack(header)
        valid_frames, before = 0, (first, second)
        broken = ended = False
        for _ in range((log.stat().st_size - HEADER.size) // (FRAME.size + page_size)):
            head_in_one_sector = file.tell() % SECTOR <= SECTOR - FRAME.size
            head, page = file.read(FRAME.size), file.read(page_size)
            _, commit_size, *frame_salts, first, second = FRAME.unpack(head)
            if frame_salts != salts:
                broken = True
            elif ended:
                return True
            elif commit_size or not broken:
                # Each checksum continues the previous one, so a match shows that this frame is complete and follows that one.
                checksum_matches = wal_checksum(magic, before, head[:8] + page) == (first, second)
                broken = broken or not checksum_matches
                ended = broken and commit_size > 0 and (checksum_matches or head_in_one_sector)
            if not broken:
                valid_frames += 1
            before = first, second
    return known.salts == header[16:24].hex() and valid_frames < known.frames


def wal_checksum(magic: int, before: Sums, content: bytes) -> Sums:
    """Compute SQLite's WAL checksum of `content`, continuing from the checksum `before`."""
    words = unpack(f"{'>' if magic & 1 else '<'}{len(content) // 4}I", content)
    first, second = before
    for even, odd in zip(words[::2], words[1::2], strict=True):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return first, second
