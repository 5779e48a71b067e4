"""Keeps a student's Python code away from other programs, the network and other people's files.

This is an audit hook (PEP 578), so it stops accidents and ordinary cheating. Code in the same interpreter can get around it.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable
from typing import Any

from checker.frontend.owners import Owner, is_within, owner_of

_REFUSED_EVENTS = {
    "use the network": ("socket.",),
    "start a program": ("subprocess.", "os.system", "os.exec", "os.fork", "os.posix_spawn", "os.spawn"),
    "send a signal": ("os.kill", "signal.pthread_kill"),
    "call C functions": ("ctypes.", "sqlite3.connect"),
    "change its limits": ("resource.", "os.chdir"),
    "create a link": ("os.link", "os.symlink"),
}
_FILE_EVENTS = frozenset(
    f"os.{name}" for name in ("remove", "rename", "rmdir", "mkdir", "chmod", "chown", "truncate", "utime")
)
_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND
_PUBLIC = (Owner.PYTHON, Owner.QUORATE, Owner.INSTALLED)


class Forbidden(PermissionError):
    """The submission has tried something that the rules forbid. The message is a predicate about the submission."""


def install_guard(readable: Iterable[str] = (), unreadable: Iterable[str] = ()) -> None:
    """Restrict this process for the rest of its life.

    It may write only below the current folder. It may also read Python, installed packages, and the `readable` files and
    folders, but not the spec library or the `unreadable` ones.
    """
    scratch = os.path.realpath(os.curdir)
    allowed, denied = ([os.path.realpath(path) for path in paths] for paths in (readable, unreadable))

    def check_path(name: Any, *, writes: bool) -> None:
        if isinstance(name, int):
            return
        path = os.path.realpath(os.fsdecode(name))
        if is_within(path, scratch) or path == os.devnull:
            return
        if writes:
            raise Forbidden("may not write outside its own folder")
        is_public = owner_of(path) in _PUBLIC or any(is_within(path, folder) for folder in allowed)
        # A descriptor of a folder would let later calls name files relative to it.
        if not is_public or os.path.isdir(path) or any(is_within(path, folder) for folder in denied):
            raise Forbidden("may not read the source of specs, or files outside its own folder")

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            check_path(arguments[0], writes=bool(arguments[2] & _WRITE_FLAGS))
        elif event in _FILE_EVENTS:
            for name in arguments[: 2 if event == "os.rename" else 1]:
                check_path(name, writes=True)
        else:
            for what, prefixes in _REFUSED_EVENTS.items():
                if event.startswith(prefixes):
                    raise Forbidden(f"may not {what}")

    sys.addaudithook(audit)
