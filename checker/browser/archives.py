"""Packs the library for the static site: an uncompressed archive inside a second archive that compresses it whole.

So a browser inflates once instead of a thousand times.  The same files give the same bytes, wherever and whenever they are written.
"""

from __future__ import annotations

import io
from collections.abc import Iterable
from zipfile import ZIP_DEFLATED, ZIP_STORED, ZipFile, ZipInfo

INNER = "library.zip"


def archive_of(files: Iterable[tuple[str, bytes]]) -> bytes:
    """The files in the order of their names."""
    return _written([(INNER, _written(sorted(files), ZIP_STORED))], ZIP_DEFLATED)


def files_in(archive: bytes) -> dict[str, bytes]:
    """The files of an archive by name."""
    with ZipFile(io.BytesIO(archive)) as outer, ZipFile(io.BytesIO(outer.read(INNER))) as inner:
        return {name: inner.read(name) for name in inner.namelist()}


def add(archive: ZipFile, name: str, data: bytes, method: int) -> None:
    """Add a file without its time."""
    entry = ZipInfo(name, date_time=(1980, 1, 1, 0, 0, 0))
    entry.compress_type = method
    entry.external_attr = 0o644 << 16
    archive.writestr(entry, data)


def _written(files: Iterable[tuple[str, bytes]], method: int) -> bytes:
    made = io.BytesIO()
    with ZipFile(made, "w") as archive:
        for name, data in files:
            add(archive, name, data, method)
    return made.getvalue()
