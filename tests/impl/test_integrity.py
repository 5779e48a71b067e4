"""Whatever happens to the files of a stopped node, it either recovers all of its writes or refuses to start."""

import resource
import shutil
import sqlite3
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from impl.storage import disk as disks
from impl.storage.disk import DiskError, SQLiteDisk
from impl.storage.integrity import Owner

ME = Owner("n1", "ours")


def write(disk: SQLiteDisk, *numbers: int) -> None:
    """Write some records. Later writes overwrite earlier ones."""
    for number in numbers:
        disk.write({"latest": b"%d" % number, f"key {number % 5}": b"%d" % number * 2000})


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SQLiteDisk]:
    """A disk that checkpoints its write-ahead log every few writes."""
    monkeypatch.setattr(disks, "MAX_LOG", 200_000)
    disk = SQLiteDisk(tmp_path / "disk", ME)
    yield disk
    disk.close()


def copy_as_if_killed(disk: SQLiteDisk, folder: Path) -> Path:
    """Copy the files as they would be if the process were killed now."""
    shutil.copytree(disk.path.parent, folder)
    return folder


def latest(folder: Path) -> bytes:
    """Open the files as a starting node does, and return the last write."""
    disk = SQLiteDisk(folder, ME)
    try:
        return disk.load()["latest"]
    finally:
        disk.close()


def look(folder: Path) -> None:
    """Query the database as the `sqlite3` shell does. Closing it checkpoints the log and deletes it."""
    seen = sqlite3.connect(folder / "node.db")
    seen.execute("select count(*) from record").fetchone()
    seen.close()
    assert not (folder / "node.db-wal").exists()


@pytest.mark.parametrize("writes", [1, 12])
def test_inspecting_the_database_of_a_killed_node_does_no_harm(
    writes: int, disk: SQLiteDisk, tmp_path: Path
) -> None:
    """An operator may open it with `sqlite3`, a database browser or a backup tool."""
    write(disk, *range(writes))
    folder = copy_as_if_killed(disk, tmp_path / "killed")
    look(folder)
    assert latest(folder) == b"%d" % (writes - 1)
    look(folder)
    assert latest(folder) == b"%d" % (writes - 1)


def remove(*names: str) -> Callable[[Path, Path], None]:
    """Delete files of the node."""
    return lambda folder, older: [(folder / name).unlink() for name in names] and None


def put_back(*names: str) -> Callable[[Path, Path], None]:
    """Restore older copies of some files, and leave the other files as they are."""
    return lambda folder, older: [shutil.copy(older / name, folder / name) for name in names] and None


def put_back_alone(folder: Path, older: Path) -> None:
    """Put an older database into an empty folder."""
    shutil.rmtree(folder)
    folder.mkdir()
    look(older)
    shutil.copy(older / "node.db", folder)


def restore_old_database(folder: Path, older: Path) -> None:
    """Restore an older database without its log, and keep the current write count."""
    look(older)
    remove("node.db", "node.db-wal")(folder, older)
    shutil.copy(older / "node.db", folder)


DAMAGE = {
    "the log is deleted": (remove("node.db-wal"), "is missing recent writes"),
    "the log and the count": (remove("node.db-wal", "node.db-writes"), "node.db-writes is missing"),
    "the count": (remove("node.db-writes"), "node.db-writes is missing"),
    "the database": (remove("node.db"), "node.db is missing"),
    "all but the count": (remove("node.db", "node.db-wal"), "node.db is missing"),
    "an older database": (put_back("node.db"), "do not match"),
    "an older log": (put_back("node.db-wal"), "is missing recent writes|do not match"),
    "an older database and log": (put_back("node.db", "node.db-wal"), "is missing recent writes"),
    "an older database alone": (put_back_alone, "node.db-writes is missing"),
    "an older database without a log": (restore_old_database, "is missing recent writes"),
}


@pytest.mark.parametrize("damage", DAMAGE)
@pytest.mark.parametrize("writes", [5, 21])
def test_a_node_that_has_lost_writes_refuses_to_start(
    damage: str, writes: int, disk: SQLiteDisk, tmp_path: Path
) -> None:
    """Each attempt reports the problem and changes no file, so the right files can still be restored."""
    disk.write({f"old {number}": b"x" * 1000 for number in range(50)})
    write(disk, *range(writes))
    older = copy_as_if_killed(disk, tmp_path / "older")
    disk.write({f"old {number}": b"y" * 1000 for number in range(20)})
    write(disk, *range(writes, writes + 17))
    folder, intact = copy_as_if_killed(disk, tmp_path / "killed"), copy_as_if_killed(disk, tmp_path / "whole")
    do, expected = DAMAGE[damage]
    do(folder, older)
    before = {file.name: file.read_bytes() for file in folder.iterdir()}
    for _ in range(2):
        with pytest.raises(DiskError, match=expected):
            SQLiteDisk(folder, ME)
    after = {file.name: file.read_bytes() for file in folder.iterdir() if file.name != "node.db-shm"}
    assert after == before
    for file in intact.iterdir():
        shutil.copy(file, folder)
    assert latest(folder) == b"%d" % (writes + 16)


def test_a_missing_log_is_detected_after_a_power_cut(disk: SQLiteDisk, tmp_path: Path) -> None:
    """The write count on disk may be as old as the first write after the last checkpoint."""
    write_count, oldest, seen = disk._write_count, b"", set()
    synchronise = write_count.sync

    def notes() -> None:
        nonlocal oldest
        synchronise()
        oldest = write_count.path.read_bytes()

    write_count.sync = notes  # type: ignore[method-assign]
    for number in range(20):
        write(disk, number)
        folder = copy_as_if_killed(disk, tmp_path / f"cut {number}")
        (folder / write_count.path.name).write_bytes(oldest)
        seen.add(oldest)
        assert latest(killed_copy(folder)) == b"%d" % number
        (folder / "node.db-wal").unlink()
        if disk._log_begins:  # everything is checkpointed
            assert latest(folder) == b"%d" % number
        else:
            with pytest.raises(DiskError, match="is missing recent writes"):
                SQLiteDisk(folder, ME)
    assert 2 < len(seen) < 10


def test_a_node_killed_during_a_checkpoint_needs_its_log(disk: SQLiteDisk, tmp_path: Path) -> None:
    """After a power cut, any subset of the database's pages may have been updated."""
    disk.write({f"old {number}": b"x" * 1000 for number in range(20)})
    write(disk, *range(5))
    disks.checkpoint(disk._db)
    write(disk, 5, 6)
    folder = copy_as_if_killed(disk, tmp_path / "killed")
    before = pages(folder)
    look(killed_copy(folder))
    after = pages(tmp_path / "killed again")
    changed = [index for index, page in enumerate(after) if before[index : index + 1] != [page]]
    assert len(changed) > 4
    chosen = [changed[:count] for count in range(len(changed))] + [[offset] for offset in changed]
    for number, new in enumerate(chosen):
        torn = Path(shutil.copytree(folder, tmp_path / f"torn {number}"))
        mixed = [
            after[index] if index in new else before[index] if index < len(before) else bytes(disks.PAGE)
            for index in range(len(after))
        ]
        (torn / "node.db").write_bytes(b"".join(mixed))
        assert latest(killed_copy(torn)) == b"6"
        (torn / "node.db-wal").unlink()
        with pytest.raises(DiskError, match=r"is missing recent writes|are missing, or older|malformed"):
            SQLiteDisk(torn, ME)


@pytest.mark.parametrize("extra", [0, 1])
def test_a_damaged_log_may_be_moved_away(extra: int, disk: SQLiteDisk, tmp_path: Path) -> None:
    """The node then starts only if the database already had every write in the log."""
    write(disk, 0)
    while not disk._log_begins:
        write(disk, 0)
    write(disk, *range(1, 1 + extra))
    folder = copy_as_if_killed(disk, tmp_path / "killed")
    log = folder / "node.db-wal"
    content = bytearray(log.read_bytes())
    content[(disks.PAGE + 24) * (8 if extra else 1) + 100] ^= 1
    log.write_bytes(content)
    if not extra:
        with pytest.raises(DiskError, match=r"move node\.db-wal away"):
            SQLiteDisk(folder, ME)
    log.rename(tmp_path / "away")
    if extra:
        with pytest.raises(DiskError, match="is missing recent writes"):
            SQLiteDisk(folder, ME)
    else:
        assert latest(folder) == b"0"


def pages(folder: Path) -> list[bytes]:
    """Return the pages of the database file, ignoring its log."""
    content = (folder / "node.db").read_bytes()
    return [content[index : index + disks.PAGE] for index in range(0, len(content), disks.PAGE)]


def killed_copy(folder: Path) -> Path:
    """Make another copy of a killed node's files."""
    shutil.copytree(folder, copy := folder.with_name(f"{folder.name} again"))
    return copy


def test_a_database_is_refused_by_another_node_or_cluster(disk: SQLiteDisk, tmp_path: Path) -> None:
    """The error names the node that owns it."""
    write(disk, 1)
    folder = copy_as_if_killed(disk, tmp_path / "killed")
    with pytest.raises(DiskError, match=r"is the database of n1, and this is n2\."):
        SQLiteDisk(folder, Owner("n2", "ours"))
    with pytest.raises(DiskError, match=r"is the database of n1 of another cluster, and this is n1\."):
        SQLiteDisk(folder, Owner("n1", "theirs"))
    assert latest(folder) == b"1"


def test_only_the_owner_of_a_database_may_read_it(tmp_path: Path) -> None:
    """The permissions do not depend on the umask."""
    disk = SQLiteDisk(tmp_path / "disk", ME)
    write(disk, 1)
    modes = {
        file.name: file.stat().st_mode & 0o777 for file in [disk.path.parent, *disk.path.parent.iterdir()]
    }
    disk.close()
    assert modes.pop("disk") == 0o700
    assert len(modes) == 3
    assert set(modes.values()) == {0o600}


def test_the_log_shrinks_again_after_a_large_write(disk: SQLiteDisk) -> None:
    disk.write({"long": b"x" * 2_000_000})
    assert disk.files.log.stat().st_size > 2_000_000
    write(disk, *range(30))
    assert disk.files.log.stat().st_size <= 4 * disks.MAX_LOG


def test_a_short_write_changes_few_pages(disk: SQLiteDisk) -> None:
    """One page each for the record, its key and the metadata. Every additional page adds to the client's latency."""
    disk.write({"latest": b"0"})
    before = disk.files.log.stat().st_size
    for number in range(8):  # more writes would restart the log
        disk.write({"latest": b"%d" % number})
    assert disk.files.log.stat().st_size - before == 8 * 3 * (disks.PAGE + 24)


def write_new(disk: SQLiteDisk, count: int) -> None:
    """Write new records, so that the database has to grow although the log can stay short."""
    for number in range(count):
        disk.write({f"new {number}": b"x" * 10_000})


def test_a_failed_checkpoint_is_reported(disk: SQLiteDisk) -> None:
    """SQLite does not report it, and the log would grow until it fills the disk."""
    for number in range(100):
        disk.write({f"{number}": b"x" * 10_000})
    longest = disk.path.stat().st_size
    assert disk.files.log.stat().st_size < longest / 2
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (longest, hard))
    try:
        with pytest.raises(DiskError, match=r"file size limit|I/O error"):
            write_new(disk, 20)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
