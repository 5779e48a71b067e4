"""The files of a search on disk: for each part its states, and the parcels that it is sent.

    states-007           packed states in the order in which they were found, level by level
    parcel-17-007        what other parts have found for this one at depth 17

Files are only appended to.  How much of them counts is the checkpoint's business.
"""

from __future__ import annotations

import ctypes
import os
import re
import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from io import FileIO
from pathlib import Path
from typing import Any

from attrs import define, field

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.budget import GIB
from checker.lang.errors import CallError
from checker.native.parts.checkpoint import NAME, Parcel, Part, damaged, exists, read, sync_folder

LOCK = "search.lock"
"""A file that the process holds which searches."""


@define
class PartFiles:
    """The files in one folder; a state has so many bytes, a record of a parcel as well, and `at_once` of them are in memory."""

    folder: Path
    state_bytes: int
    record_bytes: int
    at_once: int
    _states: list[int] = field(factory=list)
    _parcels: list[int] = field(factory=list)
    _open_parcels: list[Path] = field(factory=list)
    _not_synced: list[Path] = field(factory=list)
    _changed: set[int] = field(factory=set)

    def open(self, parts: Sequence[Part]) -> None:
        """Open the files of states; what they have beyond the checkpoint is cut off.

        CallError for a file that is too short.
        """
        self._states = [
            self._opened(self.states_path(number), part.states * self.state_bytes)
            for number, part in enumerate(parts)
        ]

    def close_parcels(self) -> None:
        """Close the files of parcels that are written to."""
        self._not_synced += self._open_parcels
        for handle in self._parcels:
            os.close(handle)
        self._parcels, self._open_parcels = [], []

    def open_parcels(self, parcels: Sequence[Parcel], depth: int) -> None:
        """Open the files of the parcels for a depth, to write to them; they are cut off in the same way."""
        self.close_parcels()
        for number, parcel in enumerate(parcels):
            path = self.parcel_path(depth, number)
            self._open_parcels.append(path)
            self._parcels.append(self._opened(path, parcel.records * self.record_bytes))

    def states_path(self, part: int) -> Path:
        """The file with the states of a part."""
        return self.folder / f"states-{part:03}"

    def _opened(self, path: Path, length: int) -> int:
        handle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o644)
        has = os.fstat(handle).st_size
        if has < length:
            os.close(handle)
            raise damaged(path, f"it has {has:,} bytes, and {length:,} were saved")
        if has > length:
            os.ftruncate(handle, length)
        return handle

    def parcel_path(self, depth: int, part: int) -> Path:
        """The file of a parcel."""
        return self.folder / f"parcel-{depth}-{part:03}"

    def close(self) -> None:
        """Close all files."""
        self.close_parcels()
        for handle in self._states:
            os.close(handle)
        self._states = []

    # -- states --

    def append(self, part: int, content: memoryview) -> None:
        """Add states to those of a part."""
        while content:
            self._changed.add(part)
            content = content[os.write(self._states[part], content) :]

    def read(self, part: int, places: range, address: int) -> int:
        """Read the states of a part at some places to an address in memory; how many bytes those are.

        Several threads may read at a time.
        """
        path, size = self.states_path(part), len(places) * self.state_bytes
        handle = os.open(path, os.O_RDONLY)
        try:
            os.lseek(handle, places.start * self.state_bytes, os.SEEK_SET)
            if not _filled(handle, address, size):
                raise damaged(path, "it ends too soon")
        finally:
            os.close(handle)
        return size

    # -- parcels --

    def parcel_handle(self, part: int) -> int:
        """The file to which the runtime appends what is sent to a part."""
        return self._parcels[part]

    def parcel(self, depth: int, part: int, records: int, at_once: int) -> Iterator[tuple[Any, int]]:
        """What a part was sent for a depth: so many records at a time, in memory until the next ones are asked for."""
        if not records:
            return  # there may be no file
        path = self.parcel_path(depth, part)
        room = ctypes.create_string_buffer(min(records, at_once) * self.record_bytes)
        try:
            handle = os.open(path, os.O_RDONLY)
        except FileNotFoundError:
            raise damaged(path, "it is missing") from None
        try:
            while records:
                count = min(records, at_once)
                if not _filled(handle, ctypes.addressof(room), count * self.record_bytes):
                    raise damaged(path, "it ends too soon")
                yield room, count
                records -= count
        finally:
            os.close(handle)

    def remove_parcels(self, depth: int, taken: Sequence[bool]) -> None:
        """Remove the parcels for all earlier depths, and those for a depth that their parts have taken in."""
        for path in ours(self.folder):
            if path.name.startswith("parcel-"):
                level, part = map(int, path.name.split("-")[1:])
                if level < depth or (level == depth and all(taken[part : part + 1])):
                    path.unlink()

    # -- the folder --

    def take_unsynced(self) -> list[Path]:
        """The files that were written to since the last call."""
        paths = [*map(self.states_path, self._changed), *self._open_parcels, *self._not_synced]
        self._changed.clear()
        self._not_synced.clear()
        return [*dict.fromkeys(paths)]

    def sync(self, paths: Iterable[Path]) -> None:
        """Let what was written to some files reach the disk.  Another thread may append meanwhile."""
        for path in paths:
            with suppress(FileNotFoundError), path.open("rb") as file:
                os.fsync(file.fileno())
        sync_folder(self.folder)

    @property
    def bytes(self) -> int:
        """What the files take."""
        return used(self.folder)

    @property
    def free(self) -> int:
        """What the disk has left."""
        return shutil.disk_usage(self.folder).free


def _filled(handle: int, address: int, size: int) -> bool:
    """Read so many bytes from where a file stands to an address in memory; False if it ends before."""
    room = memoryview((ctypes.c_char * size).from_address(address)).cast("B")
    with FileIO(handle, closefd=False) as file:
        while room:
            more = file.readinto(room)
            if not more:
                return False
            room = room[more:]
    return True


def not_written(error: OSError) -> Diagnostic:
    """Why a search was stopped that could not write."""
    where = f" {error.filename}" if error.filename else ""
    return Diagnostic(StopReason.DISK_ERROR, f"the states could not be written{where}: {error.strerror}")


def out_of_disk(limit_bytes: int) -> Diagnostic:
    """Return the stop reason for `--disk-limit`."""
    return Diagnostic(StopReason.DISK_LIMIT, f"the disk budget of {size_text(limit_bytes)} ran out")


def size_text(size: int) -> str:
    """A number of bytes, in units of which it has at least one."""
    unit, name = next(
        ((unit, name) for unit, name in ((GIB, "GiB"), (1 << 20, "MiB")) if size >= unit), (1024, "KiB")
    )
    return f"{size / unit:.3g} {name}"


def used(folder: Path) -> int:
    """What the files of a search take on the disk."""
    size = 0
    for path in ours(folder):
        with suppress(FileNotFoundError):  # a checkpoint is renamed when it is complete
            size += path.stat().st_size
    return size


OURS = re.compile(rf"{re.escape(NAME)}(\.new)?|{re.escape(LOCK)}|states-\d{{3,4}}|parcel-\d+-\d{{3,4}}")


def ours(folder: Path) -> Iterator[Path]:
    """The files that a search has written in a folder."""
    names = os.listdir(folder) if folder.is_dir() else ()
    return (folder / name for name in names if OURS.fullmatch(name))


def remove(folder: Path, *, made: bool) -> None:
    """Remove the files of a search, and a folder that was `made` for it if nothing else is there."""
    for path in ours(folder):
        path.unlink(missing_ok=True)
    if made:
        with suppress(OSError):  # it has other files
            folder.rmdir()


@contextmanager
def alone(folder: Path) -> Iterator[None]:
    """Keep other processes away from a search; CallError where one has it already."""
    import fcntl  # which Windows lacks

    try:
        file = (folder / LOCK).open("w")
    except OSError as error:
        raise _unusable(folder, error) from error
    with file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise CallError(
                "disk/in-use",
                f"another command searches in {folder}",
                instead="Wait until it has ended, or name another folder.",
            ) from None
        yield


def prepare(folder: Path) -> bool:
    """Make the folder for a new search, and say whether there was none; CallError where it cannot be used."""
    made = not folder.exists()
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise _unusable(folder, error) from error
    return made


def clear(folder: Path) -> None:
    """Remove what a search has left that ended before it saved anything."""
    for path in ours(folder):
        if path.name != LOCK:
            path.unlink()


def must_be_free(folder: Path) -> None:
    """CallError where a folder has a search that can be resumed."""
    if not exists(folder):
        return
    saved = read(folder)
    constants = ", ".join(saved.arguments.get("constants", ()))
    raise CallError(
        "disk/not-empty",
        f"{folder} has the states of another search, of {saved.spec}{constants and f' with {constants}'}",
        instead=f"Go on with that search by `--resume {folder}`, remove the folder, or name another one.",
    )


def _unusable(folder: Path, error: OSError) -> CallError:
    return CallError(
        "disk/folder",
        f"{folder} cannot be used for the states",
        why=str(error),
        instead="Name a folder that can be written to, on a disk with enough room.",
    )
