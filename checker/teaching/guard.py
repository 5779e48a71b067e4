"""Keeps a student's Python code away from other programs, the network and other people's files.

This is an audit hook (PEP 578), so it stops accidents and ordinary cheating. Code in the same interpreter can get around it.
It imports only the standard library, because each node of a lab loads it.
"""

import os
import sys
from collections.abc import Callable
from typing import Any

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


class Forbidden(PermissionError):
    """The submission has tried something that the rules forbid. The message is a predicate about the submission."""


def install_guard(is_readable: Callable[[str], bool], c_function: int | None = None) -> None:
    """Restrict this process for the rest of its life.

    It may write only below the current folder. Elsewhere it may read the files whose real path `is_readable`.
    It may call only the C function at the address `c_function`.
    """
    scratch = os.path.realpath(os.curdir)

    def check_path(name: Any, *, writes: bool) -> None:
        if isinstance(name, int):
            return
        path = os.path.realpath(os.fsdecode(name))
        if os.path.commonpath([path, scratch]) == scratch or path == os.devnull:
            return
        if writes:
            raise Forbidden("may not write outside its own folder")
        # A descriptor of a folder would let later calls name files relative to it.
        if not is_readable(path) or os.path.isdir(path):
            raise Forbidden("may not read the source of specs, or files outside its own folder")

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            check_path(arguments[0], writes=bool(arguments[2] & _WRITE_FLAGS))
        elif event in _FILE_EVENTS:
            for name in arguments[: 2 if event == "os.rename" else 1]:
                check_path(name, writes=True)
        elif event != "ctypes.call_function" or arguments[0] != c_function:
            for what, prefixes in _REFUSED_EVENTS.items():
                if event.startswith(prefixes):
                    raise Forbidden(f"may not {what}")

    sys.addaudithook(audit)
