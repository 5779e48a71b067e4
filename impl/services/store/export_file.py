"""Reads and writes export files. Writes are atomic, and a file is accepted only if it is complete.

`impl.services.store.export_lines` defines the format.
"""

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

from checker.files.archives import describe_binary
from checker.files.kinds import describe_json, describe_text
from checker.lang.errors import CallError
from impl.codec import Malformed
from impl.http.requests import REPLACED
from impl.services.store.export_lines import SCHEMA, last_line, parse_state
from impl.storage.atomic_files import atomic_writer
from impl.storage.file_errors import explain_file_error
from specs.store.machine import MAX_SIZE, State

TRAILER_BYTES = len(last_line("0" * 64))
"""Length of the checksum line in bytes."""
MAX_HEADER_BYTES = 1 << 16
"""Maximum number of bytes to read when looking for the header line."""
CHUNK_BYTES = 1 << 20
OPENERS: dict[bytes, Callable[[Any], Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ": lzma.open,
}
"""Maps the magic bytes of each compression format to the function that opens it."""
DECOMPRESSION_ERRORS = (EOFError, zlib.error, lzma.LZMAError, gzip.BadGzipFile)
"""Exceptions that indicate a corrupt compressed file."""
DAMAGED_HINT = "Copy the file again from its source, or make a new export."

Progress = Callable[[float], None]
"""A callback that periodically receives the completed fraction."""


@frozen
class Export:
    """The contents of an export file: the store's state, and the header with the time and cluster ID."""

    state: State
    head: dict[str, Any]


class Checksum:
    """Incrementally verifies that a file ends with the correct checksum line."""

    def __init__(self) -> None:
        self._digest = sha256()
        self._end = b""

    def add(self, chunk: bytes) -> None:
        """Feed in the next chunk of the file."""
        data = self._end + chunk
        cut = max(0, len(data) - TRAILER_BYTES)
        self._digest.update(data[:cut])
        self._end = data[cut:]

    def is_valid(self) -> bool:
        """True if the last line holds the checksum of all preceding lines."""
        return self._end == last_line(self._digest.hexdigest())

    def has_trailer(self) -> bool:
        """True if the file ends with a checksum line, correct or not."""
        return self._end.startswith(b'{"sha256": ')


# -- writing --------------------------------------------------------------------------------------


def check_new(file: Path, *, force: bool) -> None:
    """Check that the output path is usable before a long export starts.

    Raises:
        CallError: if the file cannot be written, or exists and `force` is false.
    """
    if file.is_dir():
        raise _cannot_write(file, "it is a folder", "Give the path of a file inside that folder.")
    if not file.parent.is_dir():
        raise _cannot_write(
            file, f"there is no folder `{file.parent}`", "Create that folder, or choose another."
        )
    if file.is_file() and not force:
        raise CallError(
            "export/exists",
            f"there is a file `{file}` already",
            why="It may be an earlier export, so it is not overwritten by default.",
            instead="Choose another file, or pass --force.",
        )


def _cannot_write(file: Path, why: str, instead: str = "Name another file.") -> CallError:
    return CallError("call/cannot-write", f"the file `{file}` cannot be written: {why}", instead=instead)


@contextmanager
def export_to(file: Path) -> Iterator[IO[bytes]]:
    """Open an export file for atomic writing.

    Raises:
        CallError: if it cannot be written.
    """
    target = file.resolve()  # follow symlinks
    is_stream = target.exists() and not target.is_file()  # a pipe, or /dev/null
    try:
        with target.open("wb") if is_stream else atomic_writer(target) as opened:
            yield opened
    except BrokenPipeError:
        raise
    except OSError as error:
        raise _cannot_write(file, explain_file_error(error, target)) from error


class ProgressStream:
    """Passes the chunks of an export through, and reports progress from the item counts in its header."""

    def __init__(self, chunks: Iterable[bytes], progress: Progress) -> None:
        self._chunks = chunks
        self._progress = progress
        self.head: dict[str, Any] = {}

    def __iter__(self) -> Iterator[bytes]:
        """Yield the chunks unchanged."""
        first, lines = b"", 0
        for chunk in self._chunks:
            yield chunk
            lines += chunk.count(b"\n")
            if not self.head:
                first += chunk
                if not lines:
                    continue
                self.head = json.loads(first.partition(b"\n")[0])
            self._progress(lines / (2 + sum(self.head["counts"].values())))


def copy(chunks: Iterable[bytes], out: IO[bytes]) -> bool:
    """Write the chunks of an export to `out`. Return True if they end with a valid checksum."""
    checksum = Checksum()
    for chunk in chunks:
        checksum.add(chunk)
        out.write(chunk)
    return checksum.is_valid()


# -- reading --------------------------------------------------------------------------------------


def read(name: str, progress: Progress = lambda part: None) -> Export:
    """Read an export file, which may be compressed. `-` means standard input.

    Raises:
        CallError: if the file is unreadable, truncated, corrupt, or from a newer version.
    """
    try:
        with _open(name) as file:
            head = _read_header(name, file)
            _verify_checksum(name, file)
            file.seek(0)
            return Export(_read_state(name, head, file, progress), head)
    except DECOMPRESSION_ERRORS as error:
        raise _damaged_error(name, f"It cannot be decompressed: {error}.") from error
    except OSError as error:
        raise CallError(
            "export/unreadable",
            f"the export `{name}` cannot be read: {error.strerror or error}",
            instead="Pass a file written by `quorate cluster export`.",
        ) from error


@contextmanager
def _open(name: str) -> Iterator[IO[bytes]]:
    """Open a file and decompress it. Standard input and pipes are spooled first, because the file is read twice."""
    with ExitStack() as stack:
        file: IO[bytes] = sys.stdin.buffer if name == "-" else stack.enter_context(Path(name).open("rb"))
        if name == "-" or not file.seekable():
            spool = stack.enter_context(tempfile.TemporaryFile())
            shutil.copyfileobj(file, spool)
            spool.seek(0)
            file = spool
        start = file.read(6)
        file.seek(0)
        opener = next((function for magic, function in OPENERS.items() if start.startswith(magic)), None)
        yield file if opener is None else stack.enter_context(opener(file))


def _read_header(name: str, file: IO[bytes]) -> dict[str, Any]:
    """Read and validate the header line.

    Raises:
        CallError: if the file is not an export, has another format version, or is too large for a store.
    """
    first = file.readline(MAX_HEADER_BYTES)
    match = re.match(rb'\{"schema": "quorate\.export/(\d+)"', first)
    if match is None or first.endswith(b"\r\n"):
        more = file.read(MAX_HEADER_BYTES)
        if b"quorate.export/" in (first + more).replace(b"\0", b""):
            raise _damaged_error(
                name, "The file was modified after the export, by an editor or a text-mode transfer."
            )
        raise CallError(
            "export/unreadable",
            f"`{name}` is not a store export",
            why=f"It is {_describe_file(first, more)}.",
            instead="Pass a file written by `quorate cluster export`. For that of a spec, add --service SPEC.",
        )
    if f"quorate.export/{int(match[1])}" != SCHEMA:
        raise _newer_version_error(
            name,
            f"The file has format version {int(match[1])}, and this version reads {SCHEMA.rpartition('/')[2]}.",
        )
    try:
        head: dict[str, Any] = json.loads(first)
        size = head["state"].get("size", 0)
        if not isinstance(head["counts"], dict) or type(size) is not int:
            raise TypeError("unexpected field types")
        count = sum(head["counts"].values())
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError) as error:
        raise _damaged_error(name, f"Its first line cannot be read: {error}.") from error
    if size > MAX_SIZE:
        raise CallError(
            "export/too-large",
            f"the export `{name}` is too large: {size >> 20:,} MiB of keys and values",
            why=f"A store holds at most {MAX_SIZE >> 20} MiB.",
            instead="Delete unneeded keys from the source store, then export it again.",
        )
    return {**head, "items": count}


def _describe_file(first: bytes, more: bytes) -> str:
    """Describe the type of a file that is not an export, judging by its first bytes."""
    if (kind := describe_binary(first)) is not None:
        return kind
    with suppress(ValueError, RecursionError):
        return describe_json(json.loads(first))
    text = (first + more).decode(errors="replace")
    return "no text" if REPLACED in text[:100] else describe_text(text)


def _verify_checksum(name: str, file: IO[bytes]) -> None:
    """Verify the file's checksum.

    Raises:
        CallError: if the checksum is wrong or missing.
    """
    file.seek(0)
    checksum = Checksum()
    while chunk := file.read(CHUNK_BYTES):
        checksum.add(chunk)
    if checksum.is_valid():
        return
    if checksum.has_trailer():
        raise _damaged_error(name, "Its contents do not match the checksum in its last line.")
    raise _damaged_error(name, "It is truncated: the last line, with the checksum, is missing.")


def _read_state(name: str, head: dict[str, Any], file: IO[bytes], progress: Progress) -> State:
    """Parse the state from a file whose checksum has been verified."""
    file.readline()
    count = head["items"]
    try:
        return parse_state(head, islice(file, count), lambda number: progress(number / count))
    except Malformed as error:
        raise _newer_version_error(
            name, f"The file contains data that this version does not support: {error}."
        ) from error


def _damaged_error(name: str, why: str) -> CallError:
    return CallError("export/damaged", f"the export `{name}` is damaged", why=why, instead=DAMAGED_HINT)


def _newer_version_error(name: str, why: str) -> CallError:
    return CallError(
        "export/newer",
        f"the export `{name}` was written by a later version of Quorate",
        why=why,
        instead="Run this command with that version, or a later one.",
    )
