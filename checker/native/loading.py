"""Loads a compiled library into this process; where the system refuses, it says what stands in the way."""

from __future__ import annotations

import ctypes
import os
import platform
import shutil
import tempfile
from pathlib import Path

from checker.lang.errors import CallError


def copied(path: Path) -> Path:
    """A copy of a library, which gets variables of its own when it is loaded; the caller may delete it after loading."""
    handle, name = tempfile.mkstemp(suffix=path.suffix, dir=path.parent)
    os.close(handle)
    return Path(shutil.copyfile(path, name))


def load(path: Path) -> ctypes.CDLL:
    """The library in a file; CallError where this machine does not load it."""
    try:
        return ctypes.CDLL(str(path))
    except OSError as error:
        raise CallError(
            "native/cannot-load",
            "this machine does not load the library that the C compiler has made",
            why=str(error),
            instead=f"If no program may run from {path.parent}, name another folder in QUORATE_CACHE. If the library is for "
            f"another processor, set CC to a compiler for {platform.machine()}, as this Python is. Or run with --engine python.",
        ) from error
