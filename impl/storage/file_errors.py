"""Why the system does not let a node use a file, and what the operator can do about it."""

from __future__ import annotations

import errno
import os
import shutil
import sqlite3
from pathlib import Path

REASONS = {
    errno.ENOSPC: "the disk is full.  Make room, and start again",
    errno.EDQUOT: "the quota of this user is used up.  Make room, and start again",
    errno.EFBIG: "no file may grow to this size (`ulimit -f`).  Raise that limit, and start again",
    errno.EROFS: "the file system is read-only.  Mount it so that it can be written; after an error the system may have mounted it so",
    errno.EACCES: "this user lacks the permission.  Start the node as the owner of the files, or change their owner",
    errno.EPERM: "this user lacks the permission.  Start the node as the owner of the files, or change their owner",
    errno.ENOTDIR: "there is a file where a folder is needed.  Move it away",
    errno.EEXIST: "there is a file where a folder is needed.  Move it away",
    errno.EISDIR: "there is a folder where a file is needed.  Move it away",
    errno.EIO: "the disk does not work: the system says `input/output error`.  Its log may say more",
    errno.EMFILE: "too many files are open (`ulimit -n`)",
    errno.ENFILE: "too many files are open on this machine",
}
"""Reasons by `errno`."""
SQLITE = {
    "SQLITE_FULL": errno.ENOSPC,
    "SQLITE_READONLY": errno.EACCES,
    "SQLITE_IOERR": errno.EIO,
    "SQLITE_PERM": errno.EACCES,
}
"""The `errno` for an error of SQLite, if `hindrance` finds no other cause."""


def reason(error: Exception, path: Path) -> str:
    """Why a file, or its folder, cannot be used."""
    if isinstance(error, sqlite3.Error):
        name = "_".join(getattr(error, "sqlite_errorname", "").split("_")[:2])
        number = hindrance(path) or SQLITE.get(name)
    else:
        number = error.errno if isinstance(error, OSError) else None
    return REASONS.get(number or 0, str(error))


def hindrance(path: Path) -> int | None:
    """The `errno` with which this process would fail to write a file; None if no cause is visible without writing."""
    folder = path.parent
    if path.is_dir():
        return errno.EISDIR
    if not folder.is_dir():
        return errno.ENOTDIR if folder.exists() else None
    if os.statvfs(folder).f_flag & os.ST_RDONLY:
        return errno.EROFS
    if not os.access(folder, os.W_OK | os.X_OK) or (path.exists() and not os.access(path, os.R_OK | os.W_OK)):
        return errno.EACCES
    return errno.ENOSPC if shutil.disk_usage(folder).free == 0 else None
