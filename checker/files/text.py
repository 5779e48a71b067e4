"""Text files as people save them: any Unicode encoding, with or without a mark, any ends of lines, perhaps compressed.

The rule it keeps: a text is read in one way or not at all, so no letter is guessed.  It does not know what the text is about.
"""

from __future__ import annotations

import codecs
import gzip
import lzma
import os
import re
import select
import sys
import zlib
from array import array
from bisect import bisect_right
from collections.abc import Callable
from contextlib import suppress
from os import PathLike
from typing import Any

from checker.files.limits import MAX_LINE
from checker.files.packed import kind_of, unpacked
from checker.lang.errors import CallError, Location

LIMIT = 1 << 30
"""Bytes of a text, unpacked.  A history of a million operations has about a tenth of them."""

_MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # begins like the mark of UTF-16, so it comes first
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)


def read_text(
    path: str | PathLike[str], code: str, instead: str, *, limit: int = LIMIT, long_lines: bool = False
) -> str:
    """The text of a file, or of standard input for `-`, with `\\n` at the end of each line.

    Raises:
        CallError: with `code`, and `instead` as what to give in its place, if the file cannot be read as text, or
            has more than `limit` bytes, or a line that is too long, unless `long_lines` allows those.
    """
    name = str(path)
    try:
        return decode(unpacked(read_bytes(name, limit), limit), limit=limit, long_lines=long_lines)
    except Undecodable as error:
        at = None if error.line is None else Location(name, error.line, error.column)
        raise CallError(
            code, f"the file `{name}` cannot be read: {error}", instead=error.instead or instead, at=at
        ) from error
    except (EOFError, gzip.BadGzipFile, lzma.LZMAError, zlib.error) as error:
        raise CallError(
            code,
            f"the file `{name}` cannot be read: {error}",
            instead="The compressed file is cut off or damaged. Copy it again, or compress the original again.",
        ) from error
    except (OSError, ValueError) as error:
        why = getattr(error, "strerror", None) or error
        raise CallError(code, f"the file `{name}` cannot be read: {why}", instead=instead) from error


def read_bytes(name: str, limit: int = LIMIT) -> bytes:
    """The bytes of a file, a pipe, or standard input for `-`.

    Raises:
        OSError: if they cannot be read.
        Undecodable: if there are more than `limit`.
    """
    if name == "-":
        if sys.stdin is None:
            raise OSError("standard input is closed")
        return _read_stream(sys.stdin.buffer, limit)
    # Opening a FIFO would block until it has a writer.
    no_wait = getattr(os, "O_NONBLOCK", 0)
    with open(name, "rb", opener=lambda path, flags: os.open(path, flags | no_wait)) as file:
        if os.fstat(file.fileno()).st_size > limit:
            raise _too_long(limit)
        if no_wait:
            os.set_blocking(file.fileno(), True)
        return _read_stream(file, limit)


def _read_stream(stream: Any, limit: int) -> bytes:
    """Read to the end without blocking for long, so that a timeout can interrupt the wait for a silent pipe."""
    chunks: list[bytes] = []
    size = 0
    while size <= limit:
        with suppress(OSError, ValueError):  # a stream in memory, or a system that can only wait for sockets
            if not select.select([stream], [], [], 0.1)[0]:
                continue
        if not (chunk := stream.read1(1 << 20)):
            return b"".join(chunks)
        chunks.append(chunk)
        size += len(chunk)
    raise _too_long(limit)


class Undecodable(ValueError):
    """Bytes that are no text in a Unicode encoding, and where the first of them stands."""

    def __init__(self, what: str, line: int | None = None, column: int = 1, *, instead: str = "") -> None:
        super().__init__(what)
        self.instead = instead
        self.line = line
        self.column = column


def _too_long(limit: int) -> Undecodable:
    return Undecodable(
        f"it has more than {limit >> 20:,} MiB, which is the limit",
        instead="Record a shorter run, or smaller values.",
    )


def decode(content: bytes, *, limit: int = LIMIT, long_lines: bool = False) -> str:
    """The text of some bytes.

    Raises:
        Undecodable: if it is longer than `limit`, has a line that is too long, or is not Unicode text.
    """
    if len(content) > limit:
        raise _too_long(limit)
    if (kind := kind_of(content)) is not None:
        raise Undecodable(f"it is {kind}")
    encoding, start = _encoding(content)
    try:
        text = content[start:].decode(encoding)
    except UnicodeDecodeError as error:
        if encoding == "utf-8" and b"\x00" in content[:1000]:
            raise Undecodable("it is no text") from error
        before = content[start : start + error.start].decode(encoding)
        line = before.count("\n") + 1
        column = len(before) - before.rfind("\n")
        told = f"byte 0x{content[start + error.start]:02x} is no {encoding.upper()}, so it was saved in another encoding"
        raise Undecodable(f"{told}. Save it as UTF-8", line, column) from error
    # Files that were put together have a mark where each of them begins.
    text = text.replace("\r\n", "\n").replace("\r", "\n").replace("\n\ufeff", "\n")
    if not long_lines:
        _check_lines(text)
    return text


def _check_lines(text: str) -> None:
    start = 0
    while len(text) - start > MAX_LINE:
        end = text.rfind("\n", start, start + MAX_LINE + 1)
        if end < 0:
            line = text.count("\n", 0, start) + 1
            raise Undecodable(
                f"line {line:,} is longer than the limit of {MAX_LINE >> 20} MiB",
                instead="Put each event of a large document on a line of its own.",
            )
        start = end + 1


def places(text: str, name: str) -> Callable[[int], Location]:
    """From places in a text to lines and columns."""
    begins = array("I", [0])
    begins.extend(found.end() for found in re.finditer("\n", text))

    def where(place: int) -> Location:
        line = bisect_right(begins, place)
        return Location(name, line, place - begins[line - 1] + 1)

    return where


def _encoding(content: bytes) -> tuple[str, int]:
    """The encoding of a text, and how many bytes its mark has.  UTF-16 without one has a zero beside each ASCII letter."""
    for mark, encoding in _MARKS:
        if content.startswith(mark):
            return encoding, len(mark)
    zeros = [byte == 0 for byte in content[:4]]
    if zeros == [False, True, False, True]:
        return "utf-16-le", 0
    if zeros == [True, False, True, False]:
        return "utf-16-be", 0
    return "utf-8", 0
