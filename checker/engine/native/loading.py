"""Loads a compiled library into this process, and explains why if the system refuses."""

import ctypes
import os
import platform
import shutil
import tempfile
from pathlib import Path

from checker.lang.errors import CallError


def copy_library(path: Path) -> Path:
    """Copy a library so that it gets its own global variables. The caller may delete the copy after loading it."""
    handle, name = tempfile.mkstemp(suffix=path.suffix, dir=path.parent)
    os.close(handle)
    return Path(shutil.copyfile(path, name))


def load(path: Path, loader: type[ctypes.CDLL] = ctypes.CDLL) -> ctypes.CDLL:
    """Load a shared library. Raises CallError on failure."""
    try:
        return loader(str(path))
    except OSError as error:
        raise CallError(
            "native/cannot-load",
            "the shared library that the C compiler built cannot be loaded",
            why=str(error),
            instead=f"If {path.parent} forbids execution, set QUORATE_CACHE to another folder. If the library is for "
            f"another processor, set CC to a compiler for {platform.machine()}, to match this Python. Or run with --engine python.",
        ) from error
