"""SQLite's write-ahead log: a crash is never mistaken for corruption, nor corruption for a crash."""

import resource
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from itertools import pairwise, takewhile
from pathlib import Path
from random import Random

import pytest

from impl.storage import disk as disks
from impl.storage import wal
from impl.storage.disk import PAGE, DiskError, SQLiteDisk

LOG, WRITE_COUNT = "node.db-wal", "node.db-writes"

SECTOR = 512
"""A write of this many bytes is atomic during a power failure."""
RNG = Random(7)


def copy_as_if_killed(disk: SQLiteDisk, folder: Path) -> Path:
    """Copy the files of an open disk, as they would be if the process were killed now."""
    shutil.copytree(disk.path.parent, folder)
    return folder


def make_writes(disk: SQLiteDisk, numbers: range) -> None:
    """Some writes of different lengths."""
    for number in numbers:
        disk.write({f"{number:03}": b"%d" % number * (3000 if number % 3 else 1)})


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SQLiteDisk]:
    """A disk that checkpoints and restarts its log frequently."""
    monkeypatch.setattr(disks, "MAX_LOG", 200_000)
    disk = SQLiteDisk(tmp_path / "disk")
    yield disk
    disk.close()


WRITER = """
import sys
from pathlib import Path
from impl.storage import disk as disks
disks.MAX_LOG = 200_000
disk = disks.SQLiteDisk(Path(sys.argv[1]))
disk._db.execute("pragma cache_size = 10")  # long writes get into the log before they are whole
found = disk.load()
number = int(found.get("latest", b"0"))
print(number, flush=True)
while True:
    number += 1
    disk.write({"latest": b"%d" % number, f"{number % 7}": b"%d" % number * (1 + number % 5 * 9000)})
    print(number, flush=True)
"""


def test_a_killed_writer_recovers_all_acknowledged_writes(tmp_path: Path) -> None:
    """The kill may come while it opens the file, writes, or checkpoints."""
    acknowledged = 0
    for round_ in range(8):
        writer = subprocess.Popen([sys.executable, "-c", WRITER, str(tmp_path)], stdout=subprocess.PIPE)
        assert writer.stdout
        if round_ % 4:
            first = int(writer.stdout.readline())
            assert first >= acknowledged
        time.sleep(RNG.uniform(0, 0.3))
        writer.kill()
        lines = writer.communicate()[0].split(b"\n")[:-1]
        assert writer.returncode == -9, lines
        acknowledged = max([acknowledged, *map(int, lines)])
    assert acknowledged > 0
    disk = SQLiteDisk(tmp_path)
    assert int(disk.load()["latest"]) >= acknowledged
    disk.close()
    assert {file.name for file in tmp_path.iterdir()} == {"node.db", WRITE_COUNT}


def test_a_torn_last_write_is_not_corruption(disk: SQLiteDisk) -> None:
    """After a power cut, any subset of that write's sectors may be on disk, even if the log has just restarted."""
    log = disk.path.with_name(LOG)
    torn, anew = log.with_name("torn"), 0
    logs = []
    for number in range(26):
        make_writes(disk, range(number, number + 1))
        logs.append(log.read_bytes())
    for before, after in pairwise(logs):
        anew += before[:32] != after[:32]
        # The header is written and synced first.
        old = after[:32] + before[32:].ljust(len(after) - 32, b"\0")
        for _ in range(10):
            sectors = [RNG.choice([old, after])[at : at + SECTOR] for at in range(0, len(after), SECTOR)]
            torn.write_bytes(b"".join(sectors)[: RNG.choice([len(before), len(after), len(after) - 1000])])
            assert not wal.has_lost_writes(torn)
    assert anew > 1


def test_a_flipped_bit_is_detected(disk: SQLiteDisk, tmp_path: Path) -> None:
    """This holds anywhere but in the last write, even if the length of the log is unknown."""
    disk._in_log = -1 << 30  # all of it stays in the log
    make_writes(disk, range(12))
    log = disk.path.with_name(LOG)
    right, end = log.read_bytes(), log.stat().st_size
    make_writes(disk, range(12, 13))
    page = wal.FRAME.size + PAGE
    ends = range(wal.HEADER.size + wal.FRAME.size, end, page)  # the pages of all frames but the last ones
    damaged = tmp_path / "damaged"
    for offset in [*range(32), *(RNG.choice(ends) + RNG.randrange(PAGE) for _ in range(100))]:
        content = bytearray(log.read_bytes())
        content[offset] ^= 1 << RNG.randrange(8)
        damaged.write_bytes(content)
        assert not wal.has_valid_header(damaged) or wal.has_lost_writes(damaged), offset
    assert log.read_bytes().startswith(right)


@pytest.mark.parametrize("damage", ["header", "early", "last write", "cut", "empty", "gone"])
def test_a_node_with_a_damaged_log_refuses_to_start(damage: str, disk: SQLiteDisk, tmp_path: Path) -> None:
    """Every attempt fails and leaves the files unchanged."""
    make_writes(disk, range(5))
    disk._in_log = -1 << 30
    make_writes(disk, range(5, 30))
    folder = copy_as_if_killed(disk, tmp_path / "crashed")
    log = folder / LOG
    content, frames = bytearray(log.read_bytes()), count_frames(log)
    end = wal.HEADER.size + frames * (wal.FRAME.size + PAGE)
    match damage:
        case "header" | "early" | "last write":
            content[{"header": 5, "early": 5000, "last write": end - 1}[damage]] ^= 1
            log.write_bytes(content)
        case "cut" | "empty":
            log.write_bytes(content[: end - 1 if damage == "cut" else 0])
        case "gone":
            log.unlink()
    before = {file.name: file.read_bytes() for file in folder.iterdir()}
    for _ in range(2):
        with pytest.raises(DiskError, match=r"(node.db-wal is damaged|is missing recent writes).* Restore"):
            SQLiteDisk(folder)
    after = {file.name: file.read_bytes() for file in folder.iterdir() if file.name != "node.db-shm"}
    assert after == before


def count_frames(log: Path) -> int:
    """Count the valid frames of a log, which are those that have its salts."""
    with log.open("rb") as file:
        salts = file.read(wal.HEADER.size)[16:24]
        heads = iter(lambda: file.read(wal.FRAME.size + PAGE), b"")
        return sum(1 for _ in takewhile(lambda head: head[8:16] == salts, heads))


def test_a_log_that_could_not_be_checkpointed_is_still_needed(tmp_path: Path) -> None:
    """On a full disk, SQLite cannot checkpoint the log when the database is closed."""
    disk = SQLiteDisk(tmp_path)
    disk.write({"a": b"1" * 100_000})
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (10_000, hard))
    try:
        disk.close()
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    assert {file.name for file in tmp_path.iterdir()} == {"node.db", LOG, WRITE_COUNT}
    again = SQLiteDisk(tmp_path)
    assert again.load() == {"a": b"1" * 100_000}
    again.close()


def test_forgetting_to_close_a_disk_does_no_harm(tmp_path: Path) -> None:
    """Python closes it, which checkpoints and removes the log."""
    SQLiteDisk(tmp_path).write({"a": b"1"})
    assert {file.name for file in tmp_path.iterdir()} == {"node.db", WRITE_COUNT}
    disk = SQLiteDisk(tmp_path)
    assert disk.load() == {"a": b"1"}
    disk.close()
