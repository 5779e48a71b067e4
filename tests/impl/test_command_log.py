"""`quorate.WriteAheadLog` on real files, with torn writes, lost writes, corruption and `kill -9`."""

import errno
import itertools
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from quorate import CorruptLog, Operation, Outcome, WriteAheadLog, check_history

from impl import system
from impl.storage import command_log

COMMANDS = [b"one", b"", b"[00000000 3 2 ]\n\xff", b"four"]

WRITER = """
import sys, quorate
log = quorate.WriteAheadLog(sys.argv[1])
text = log.state + b"".join(log.commands)
for number in range(10**6):
    command = f"{sys.argv[2]}.{number};"
    print("call", command, flush=True)
    log.append(command.encode())
    text += command.encode()
    print("return", command, flush=True)
    if number % 3 == 2:
        log.checkpoint(text)
    if number == 20:
        sys.stdin.read()
"""


@pytest.fixture(autouse=True)
def skip_fsync(monkeypatch: pytest.MonkeyPatch) -> None:
    """These tests damage the files themselves, and thousands of real syncs would only slow them down."""
    monkeypatch.setattr(system, "full_fsync", lambda descriptor: None)


def write(folder: Path, synced: int = len(COMMANDS)) -> list[bytes]:
    """Append `COMMANDS`, of which the first `synced` are synced, and return their records."""
    with WriteAheadLog(folder) as log:
        for number, command in enumerate(COMMANDS, 1):
            assert log.append(command, sync=number <= synced) == number
    return (folder / "log").read_bytes().splitlines(keepends=True)


def recover(folder: Path, contents: bytes) -> list[bytes]:
    """Recover from a log with these contents, and check that it can be continued."""
    (folder / "closed").unlink(missing_ok=True)  # as after a crash
    (folder / "log").write_bytes(contents)
    with WriteAheadLog(folder) as log:
        assert log.append(b"next") == len(log.commands) + 1
    with WriteAheadLog(folder) as reopened:
        assert reopened.commands == [*log.commands, b"next"]
    return log.commands


def flip_each_byte(data: bytes) -> Iterator[bytes]:
    for position in range(len(data) - 1):  # the final newline carries no data
        yield data[:position] + bytes([data[position] ^ 1]) + data[position + 1 :]


@pytest.mark.parametrize("filler", [b"", b"\0", b"\xa5[0"])
def test_a_tail_that_is_cut_or_overwritten_at_any_byte_leaves_a_prefix(tmp_path: Path, filler: bytes) -> None:
    records = write(tmp_path)
    contents, ends = b"".join(records), [*itertools.accumulate(map(len, records))]
    for size in range(len(contents) + 1):
        complete = sum(end - 1 <= size for end in ends)
        assert recover(tmp_path, contents[:size] + filler * (len(contents) - size)) == COMMANDS[:complete]


def test_records_after_a_lost_write_never_reappear(tmp_path: Path) -> None:
    first, *unsynced = write(tmp_path, synced=1)
    for kept in itertools.product((False, True), repeat=len(unsynced)):
        tail = [record if keep else bytes(len(record)) for record, keep in zip(unsynced, kept, strict=True)]
        assert recover(tmp_path, first + b"".join(tail)) == COMMANDS[: 1 + [*kept, False].index(False)]


def test_corruption_before_the_last_sync_is_reported_and_left_alone(tmp_path: Path) -> None:
    records = write(tmp_path)
    for index, record in enumerate(records[:-1]):
        for damaged in (*flip_each_byte(record), bytes(len(record)), b""):
            contents = b"".join([*records[:index], damaged, *records[index + 1 :]])
            with pytest.raises(CorruptLog, match=f"record {index + 1} "):
                recover(tmp_path, contents)
            assert (tmp_path / "log").read_bytes() == contents


def test_a_damaged_missing_or_outdated_checkpoint_is_reported(tmp_path: Path) -> None:
    file = tmp_path / "checkpoint"
    write(tmp_path)
    outdated = file.read_bytes()
    with WriteAheadLog(tmp_path) as log:
        log.checkpoint(b"state")
        log.append(b"five")
    for damaged in (*flip_each_byte(file.read_bytes()), b"", outdated):
        file.write_bytes(damaged)
        with pytest.raises(CorruptLog):
            WriteAheadLog(tmp_path)
    file.unlink()
    with pytest.raises(CorruptLog):
        WriteAheadLog(tmp_path)


@pytest.mark.parametrize("name", ["log", "checkpoint"])
def test_a_missing_file_is_reported_although_the_other_looks_new(tmp_path: Path, name: str) -> None:
    with WriteAheadLog(tmp_path) as log:
        log.append(b"one")
        if name == "checkpoint":
            log.checkpoint(b"state")
    (tmp_path / name).unlink()
    for _ in range(2):
        with pytest.raises(CorruptLog, match=f"the {name} "):
            WriteAheadLog(tmp_path)


def test_creation_can_be_interrupted_at_each_sync(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder, copies = tmp_path / "live", []

    def copy_folder(descriptor: int) -> None:
        copies.append(shutil.copytree(folder, tmp_path / str(len(copies))))

    with monkeypatch.context() as patch:
        patch.setattr(system, "full_fsync", copy_folder)
        WriteAheadLog(folder).close()
    assert len(copies) > 3
    for copy in copies:
        with WriteAheadLog(copy) as log:
            assert (log.state, log.commands, log.append(b"one")) == (b"", [], 1)


def test_a_checkpoint_can_be_interrupted_at_each_sync(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder, copies, synced = tmp_path / "live", [], []

    def copy_folder(descriptor: int) -> None:
        names = {path.stat().st_ino: path.name for path in (folder, *folder.iterdir())}
        synced.append(names[os.fstat(descriptor).st_ino])
        copies.append(shutil.copytree(folder, tmp_path / str(len(copies))))

    write(folder)
    with WriteAheadLog(folder) as log, monkeypatch.context() as patch:
        patch.setattr(system, "full_fsync", copy_folder)
        log.checkpoint(b"state")
    assert synced == ["draft", "live", "log.new", "live", "log"]
    for copy, expected in zip(copies, [(b"", COMMANDS), *[(b"state", [])] * 4], strict=True):
        with WriteAheadLog(copy) as log:
            assert (log.state, log.commands, log.append(b"five")) == (*expected, 5)


def test_a_failed_sync_closes_the_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(descriptor: int) -> None:
        raise OSError(errno.EIO, "disk failure")

    with WriteAheadLog(tmp_path) as log:
        monkeypatch.setattr(system, "full_fsync", fail)
        with pytest.raises(OSError, match="disk failure"):
            log.append(b"one")
        with pytest.raises(ValueError, match="closed"):
            log.sync()


def test_recovery_syncs_a_new_copy_of_the_records(tmp_path, monkeypatch):
    """After a failed sync, no sync of the old file would write them. A crash may come at any point of the copy."""
    folder, copies, synced = tmp_path / "live", [], []

    def copy_folder(descriptor):
        synced.append(os.fstat(descriptor).st_ino)
        copies.append(shutil.copytree(folder, tmp_path / str(len(copies))))

    write(folder)
    (folder / "log").chmod(0o640)
    old = (folder / "log").stat()
    with monkeypatch.context() as patch:
        patch.setattr(system, "full_fsync", copy_folder)
        WriteAheadLog(folder).close()
    new = (folder / "log").stat()
    assert (old.st_ino in synced, new.st_ino in synced, new.st_mode) == (False, True, old.st_mode)
    for copy in copies:
        with WriteAheadLog(copy) as log:
            assert log.commands == COMMANDS


def test_recovery_keeps_the_records_that_it_has_returned(tmp_path, monkeypatch):
    """A page whose sync has failed can be evicted at any time, and then reads as it is on the disk."""
    size, read_log = len(b"".join(write(tmp_path))), command_log._Files.read_log

    async def read_and_evict(files):
        records = await read_log(files)
        (tmp_path / "log").write_bytes(bytes(size))
        return records

    with monkeypatch.context() as patch:
        patch.setattr(command_log._Files, "read_log", read_and_evict)
        WriteAheadLog(tmp_path).close()
    with WriteAheadLog(tmp_path) as log:
        assert log.commands == COMMANDS


def test_misuse_is_refused_and_leaves_the_log_usable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command_log, "MAX_BYTES", 3)
    with WriteAheadLog(tmp_path) as log:
        with pytest.raises(BlockingIOError, match="one writer"):
            WriteAheadLog(tmp_path)
        with pytest.raises(TypeError):
            log.append("one")
        with pytest.raises(ValueError, match="limit"):
            log.checkpoint(b"four")
        with monkeypatch.context() as child:
            child.setattr(os, "getpid", lambda: -1)
            with pytest.raises(ValueError, match="fork"):
                log.append(b"one")
            log.close()
        assert log.append(b"one") == 1


def test_the_history_of_killed_writers_is_linearizable(tmp_path: Path) -> None:
    """The log is a text that commands are appended to, and each recovery reads it."""
    history, clock = [], itertools.count()
    for boot in range(5):
        command = [sys.executable, "-c", WRITER, tmp_path, str(boot)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as writer:
            lines = [writer.stdout.readline() for _ in range(5 + boot)]
            with pytest.raises(BlockingIOError):
                WriteAheadLog(tmp_path)
            writer.kill()
            lines += writer.stdout.readlines()
        words = "".join(lines).split()
        for text in dict.fromkeys(word for word in words if word.endswith(";")):
            if words.count(text) == 2:
                history.append(Operation(boot, "append", text, called=next(clock), returned=next(clock)))
            else:
                history.append(Operation(boot, "append", text, called=next(clock), outcome=Outcome.UNKNOWN))
        with WriteAheadLog(tmp_path) as log:
            text = (log.state + b"".join(log.commands)).decode()
        history.append(Operation("reader", "get", result=text, called=next(clock), returned=next(clock)))
    assert text.count(";") >= 10
    assert check_history(history, object="text").holds


def test_the_directory_entries_of_a_new_log_are_synced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    synced = set()
    monkeypatch.setattr(system, "full_fsync", lambda descriptor: synced.add(os.fstat(descriptor).st_ino))
    write(tmp_path / "new")
    assert {path.stat().st_ino for path in (tmp_path, tmp_path / "new", tmp_path / "new" / "log")} <= synced
