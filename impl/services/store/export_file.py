"""Files with the whole state of a store: written whole or not at all, and read only if nothing of them is missing.

`impl.services.store.export_lines` says what stands in them.  Each error says what is wrong with the file, and what to do.
"""

from __future__ import annotations

import bz2
import gzip
import json
import lzma
import re
import shutil
import sys
import tempfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from hashlib import sha256
from itertools import islice
from pathlib import Path
from typing import IO, Any

from attrs import frozen

from checker.files.kinds import kind_of_data, kind_of_text
from checker.files.packed import kind_of
from checker.lang.errors import CallError
from impl.codec import Malformed
from impl.http.requests import REPLACED
from impl.services.store.export_lines import SCHEMA, last_line, state_of
from impl.services.store.machine import MAX_SIZE, State
from impl.storage.atomic_files import written_whole
from impl.storage.file_errors import reason

LAST = len(last_line("0" * 64))
"""Bytes of the last line."""
HEAD = 1 << 16
"""Bytes that are read in search of the first line."""
PIECE = 1 << 20
OPENERS: dict[bytes, Callable[[Any], Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ": lzma.open,
}
"""By the first bytes of a compressed file."""
BROKEN = (EOFError, zlib.error, lzma.LZMAError, gzip.BadGzipFile)
"""What is raised for a compressed file that is damaged."""
AGAIN = "Copy the file again from where it was written, or take another export."

Progress = Callable[[float], None]
"""Is told from time to time which part is done."""


@frozen
class Export:
    """What a file has: the state of a store, and the first line, with the time and the cluster."""

    state: State
    head: dict[str, Any]


class Sum:
    """Finds out whether pieces of a file, one after the other, end with the right checksum."""

    def __init__(self) -> None:
        self._digest = sha256()
        self._end = b""

    def add(self, piece: bytes) -> None:
        """The next piece."""
        joined = self._end + piece
        cut = max(0, len(joined) - LAST)
        self._digest.update(joined[:cut])
        self._end = joined[cut:]

    def fits(self) -> bool:
        """Whether the last line has the checksum of all lines before it."""
        return self._end == last_line(self._digest.hexdigest())

    def ends(self) -> bool:
        """Whether there is a last line, right or wrong."""
        return self._end.startswith(b'{"sha256": ')


# -- writing --------------------------------------------------------------------------------------


def check_new(file: Path, *, force: bool) -> None:
    """See that a file can be written, before a long command begins.

    Raises:
        CallError: if it exists, unless `force` is given, or cannot be written.
    """
    if file.is_dir():
        raise _cannot_write(file, "it is a folder", "Name a file in it.")
    if not file.parent.is_dir():
        raise _cannot_write(file, f"there is no folder `{file.parent}`", "Make that folder, or name another.")
    if file.is_file() and not force:
        raise CallError(
            "export/exists",
            f"there is a file `{file}` already",
            why="It may be an earlier export, which is replaced only if you say so.",
            instead="Name another file, or write --force.",
        )


def _cannot_write(file: Path, why: str, instead: str = "Name another file.") -> CallError:
    return CallError("call/cannot-write", f"the file `{file}` cannot be written: {why}", instead=instead)


@contextmanager
def export_to(file: Path) -> Iterator[IO[bytes]]:
    """A file for an export, written whole or not at all.

    Raises:
        CallError: if it cannot be written.
    """
    target = file.resolve()  # not the link, if it is one
    is_stream = target.exists() and not target.is_file()  # a pipe, or /dev/null
    try:
        with target.open("wb") if is_stream else written_whole(target) as opened:
            yield opened
    except BrokenPipeError:
        raise
    except OSError as error:
        raise _cannot_write(file, reason(error, target)) from error


class Told:
    """The pieces of an export, which tells in its first line how much there is."""

    def __init__(self, pieces: Iterable[bytes], progress: Progress) -> None:
        self._pieces = pieces
        self._progress = progress
        self.head: dict[str, Any] = {}

    def __iter__(self) -> Iterator[bytes]:
        """The pieces, in their order."""
        first, lines = b"", 0
        for piece in self._pieces:
            yield piece
            lines += piece.count(b"\n")
            if not self.head:
                first += piece
                if not lines:
                    continue
                self.head = json.loads(first.partition(b"\n")[0])
            self._progress(lines / (2 + sum(self.head["counts"].values())))


def copy(pieces: Iterable[bytes], out: IO[bytes]) -> bool:
    """Write all pieces of an export.  Returns whether the last one was there, with the right checksum."""
    total = Sum()
    for piece in pieces:
        total.add(piece)
        out.write(piece)
    return total.fits()


# -- reading --------------------------------------------------------------------------------------


def read(name: str, progress: Progress = lambda part: None) -> Export:
    """The export in a file, which may be compressed; `-` is standard input.

    Raises:
        CallError: if there is none, or if anything of it is missing, damaged or unknown to this version.
    """
    try:
        with _opened(name) as file:
            head = _head(name, file)
            _check_whole(name, file)
            file.seek(0)
            return Export(_state(name, head, file, progress), head)
    except BROKEN as error:
        raise _damaged(name, f"It cannot be unpacked: {error}.") from error
    except OSError as error:
        raise CallError(
            "export/unreadable",
            f"the export `{name}` cannot be read: {error.strerror or error}",
            instead="Name a file that `quorate cluster export` has written.",
        ) from error


@contextmanager
def _opened(name: str) -> Iterator[IO[bytes]]:
    """The file, unpacked.  Standard input, or a pipe, is stored first, since all is read twice."""
    with ExitStack() as ends:
        file: IO[bytes] = sys.stdin.buffer if name == "-" else ends.enter_context(Path(name).open("rb"))
        if name == "-" or not file.seekable():
            stored = ends.enter_context(tempfile.TemporaryFile())
            shutil.copyfileobj(file, stored)
            stored.seek(0)
            file = stored
        start = file.read(6)
        file.seek(0)
        opener = next((each for mark, each in OPENERS.items() if start.startswith(mark)), None)
        yield file if opener is None else ends.enter_context(opener(file))


def _head(name: str, file: IO[bytes]) -> dict[str, Any]:
    """The first line.

    Raises:
        CallError: if this is no export, one of another version, or one of a store that is too large.
    """
    first = file.readline(HEAD)
    found = re.match(rb'\{"schema": "quorate\.export/(\d+)"', first)
    if found is None or first.endswith(b"\r\n"):
        more = file.read(HEAD)
        if b"quorate.export/" in (first + more).replace(b"\0", b""):
            raise _damaged(
                name, "It was changed after it was written, by an editor or as text in a transfer."
            )
        raise CallError(
            "export/unreadable",
            f"`{name}` is no export of a store",
            why=f"It is {_kind(first, more)}.",
            instead="Name a file that `quorate cluster export` has written.",
        )
    if f"quorate.export/{int(found[1])}" != SCHEMA:
        raise _newer(
            name, f"Its format is {int(found[1])}, and this version reads {SCHEMA.rpartition('/')[2]}."
        )
    try:
        head: dict[str, Any] = json.loads(first)
        size = head["state"].get("size", 0)
        if not isinstance(head["counts"], dict) or type(size) is not int:
            raise TypeError("other types than expected")
        count = sum(head["counts"].values())
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError) as error:
        raise _damaged(name, f"Its first line cannot be read: {error}.") from error
    if size > MAX_SIZE:
        raise CallError(
            "export/too-large",
            f"the export `{name}` is too large: {size >> 20:,} MiB of keys and values",
            why=f"A store holds at most {MAX_SIZE >> 20} MiB.",
            instead="Delete what is not needed from the store that it comes from, and export that again.",
        )
    return {**head, "items": count}


def _kind(first: bytes, more: bytes) -> str:
    """What a file is that is no export, by its first line and what follows."""
    if (kind := kind_of(first)) is not None:
        return kind
    with suppress(ValueError, RecursionError):
        return kind_of_data(json.loads(first))
    text = (first + more).decode(errors="replace")
    return "no text" if REPLACED in text[:100] else kind_of_text(text)


def _check_whole(name: str, file: IO[bytes]) -> None:
    """See that the checksum is right.

    Raises:
        CallError: if it is not, or missing.
    """
    file.seek(0)
    total = Sum()
    while piece := file.read(PIECE):
        total.add(piece)
    if total.fits():
        return
    if total.ends():
        raise _damaged(name, "Its contents do not fit the checksum in its last line.")
    raise _damaged(name, "It is cut off: the last line, with the checksum, is missing.")


def _state(name: str, head: dict[str, Any], file: IO[bytes], progress: Progress) -> State:
    """The state in a file that is whole."""
    file.readline()
    count = head["items"]
    try:
        return state_of(head, islice(file, count), lambda number: progress(number / count))
    except Malformed as error:
        raise _newer(name, f"This version does not understand all of it: {error}.") from error


def _damaged(name: str, why: str) -> CallError:
    return CallError("export/damaged", f"the export `{name}` is damaged", why=why, instead=AGAIN)


def _newer(name: str, why: str) -> CallError:
    return CallError(
        "export/newer",
        f"the export `{name}` was written by a later version of Quorate",
        why=why,
        instead="Run this command with that version, or a later one.",
    )
