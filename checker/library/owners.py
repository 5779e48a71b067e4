"""Classifies files and stack frames by owner: Python, Quorate, the spec library, an installed package or the user.

The classification only looks at the text of a path.  It runs inside intercepted calls, so it must not touch the file system.
"""

from __future__ import annotations

import os
import sysconfig
from enum import Enum, auto
from functools import lru_cache
from types import FrameType, ModuleType

from checker.library.imports import ROOT


class Owner(Enum):
    """Where a file comes from."""

    PYTHON = auto()
    QUORATE = auto()
    LIBRARY = auto()
    INSTALLED = auto()
    USER = auto()


INSTALLED = ("site-packages", "dist-packages")
"""Folders of installed packages, wherever they are."""

FOUNDATIONS = ("attr", "attrs", "typing_extensions.py")
"""Installed packages that the language is built on.  They count as part of Python."""

_OURS = {
    os.path.join(root, name): owner
    for root in (ROOT, os.path.realpath(ROOT))
    for name, owner in (("checker", Owner.QUORATE), ("impl", Owner.QUORATE), ("specs", Owner.LIBRARY))
}
_STDLIB = (os.path.dirname(os.__file__), sysconfig.get_path("stdlib"), sysconfig.get_path("platstdlib"))

_adopted: set[str] = set()


def is_within(path: str, folder: str) -> bool:
    """True if `path` is `folder` or lies below it, without resolving links."""
    return f"{path}{os.sep}".startswith(folder.rstrip(os.sep) + os.sep)


@lru_cache(maxsize=8192)
def owner_of(path: str) -> Owner:
    """The owner of a file or folder."""
    path = os.path.normpath(path)
    for folder, owner in _OURS.items():
        if is_within(path, folder):
            return owner
    parts = path.split(os.sep)
    for index, part in enumerate(parts):
        if part in INSTALLED:
            package = "".join(parts[index + 1 : index + 2])
            if package == "quorate.py":
                return Owner.QUORATE
            return Owner.PYTHON if package in FOUNDATIONS else Owner.INSTALLED
    if path.startswith("<frozen ") or any(is_within(path, folder) for folder in _STDLIB):
        return Owner.PYTHON
    return Owner.USER


def location_of(module: object) -> str | None:
    """The file of a module or the first folder of a namespace package; None for a built-in module."""
    names = vars(module) if isinstance(module, ModuleType) else {}
    try:
        return names.get("__file__") or next(iter(names.get("__path__") or ()), None)
    except KeyError:  # a namespace package looks up its parent, which may be unloaded
        return None


def adopt(file: str) -> None:
    """Treat an installed file as spec code from now on."""
    _adopted.add(file)


def is_spec_code(file: str) -> bool:
    """True for a file of the user or the library, and for an installed file that a spec has loaded."""
    owner = owner_of(file)
    return owner in (Owner.USER, Owner.LIBRARY) or (owner is Owner.INSTALLED and file in _adopted)


def file_of(frame: FrameType) -> str:
    """The file of a frame.  Generated code belongs to the module whose globals it uses."""
    file = frame.f_code.co_filename
    if file.startswith("<") and not file.startswith("<frozen "):
        return str(frame.f_globals.get("__file__") or file)
    return file
