"""Compiled models, kept by content: the same C, compiler and processor, the same library.

The folder is that of the environment variable QUORATE_CACHE, or `quorate` in the user's folder of
caches.  Entries that were not used for long are removed.  Where the folder cannot be written, a
temporary one serves for the life of the process.
"""

from __future__ import annotations

import atexit
import hashlib
import os
import re
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from attrs import frozen

from checker.native.compiler import WAIT_S, Compiler

RUNTIME = Path(__file__).with_name("runtime")
"""The hand-written part of every compiled model."""

SHARED = (RUNTIME.parent / "cycles" / "graph_view.h", RUNTIME / "rules.h")
"""Headers that are included from another folder than their own."""

UNUSED_DAYS = 30
"""Libraries that were not used for so long are removed."""

BUILDING_DAYS = 1
"""What was killed in the midst of a build has left a folder: removed after so long."""


@frozen
class Source:
    """Generated code, from which every machine can make its own library; `identity` covers the runtime too."""

    text: str
    name: str
    identity: str


def folder() -> Path:
    """Where compiled models are kept; OSError where the user's home is unknown."""
    named = os.environ.get("QUORATE_CACHE")
    if named:
        return (
            Path(named).expanduser().absolute()
        )  # a bare name would be looked up among the system's libraries
    if sys.platform == "darwin":
        return _home() / "Library" / "Caches" / "quorate"
    base = Path(os.environ.get("XDG_CACHE_HOME", ""))
    return (base if base.is_absolute() else _home() / ".cache") / "quorate"


def _home() -> Path:
    try:
        return Path.home()
    except RuntimeError as error:
        raise FileNotFoundError(str(error)) from error


def library(text: str, name: str, compiler: Compiler, parts: Path | None = None) -> Path:
    """The shared library of a C text, compiled now unless it is there already.

    `parts` is the folder of the files that it includes: the runtime, unless another is named.
    """
    parts = parts or RUNTIME
    name = re.sub(r"[^A-Za-z0-9_]", "_", name)  # not every system has a name for every letter
    file = f"{name}-{_key(text, compiler, parts)}.so"
    with suppress(OSError):
        known = folder() / file
        if _is_whole(known):
            _touch(known)
            return known
    path = _writable() / file
    with _alone(path):
        if not _is_whole(path):
            _build(text, name, compiler, parts, path)
            _sweep(path.parent)
    return path


@contextmanager
def _alone(path: Path) -> Iterator[None]:
    """Wait while another process builds the same library; where no file can be locked, both build it."""
    lock = path.with_suffix(".lock")
    file = None
    with suppress(OSError, ImportError):
        import fcntl  # which Windows lacks

        file = lock.open("w")
        while not _is_whole(path):
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                time.sleep(WAIT_S)  # and not in a call that no time limit ends
            else:
                break
    try:
        yield
    finally:
        if file is not None:
            lock.unlink(missing_ok=True)
            file.close()


def _build(text: str, name: str, compiler: Compiler, parts: Path, path: Path) -> None:
    with tempfile.TemporaryDirectory(dir=path.parent, prefix="building-") as workshop:
        source = Path(workshop, f"{name}.c")
        source.write_text(text, encoding="utf-8")
        built = Path(workshop, "built.so")
        compiler.run(source, built, parts)
        size = Path(workshop, "size")
        size.write_text(str(built.stat().st_size), encoding="ascii")
        built.replace(path)  # in one step: another process may compile the same at the same time
        size.replace(_size_of(path))


def _size_of(path: Path) -> Path:
    """Where the size of a library is kept, to tell one that was cut off."""
    return path.with_suffix(".size")


def _is_whole(path: Path) -> bool:
    """Whether a library is there, as large as it was made."""
    try:
        return path.stat().st_size == int(_size_of(path).read_text(encoding="ascii"))
    except (OSError, ValueError):
        return False


def content(text: str) -> str:
    """What identifies a model's code on every machine: its text, and the runtime that it includes."""
    return _digest((text,), RUNTIME)


def _key(text: str, compiler: Compiler, parts: Path) -> str:
    return _digest((text, compiler.identity, *compiler.flags), parts)


def _digest(texts: Sequence[str], parts: Path) -> str:
    content = hashlib.sha256()
    for part in texts:
        content.update(part.encode(errors="surrogateescape") + b"\0")
    for file in (*sorted(parts.glob("*.[ch]")), *SHARED):
        content.update(file.read_bytes() + b"\0")
    return content.hexdigest()[:24]


_temporary: list[Path] = []


def _writable() -> Path:
    """The folder of the cache, made if need be; a temporary one where nothing can be written there."""
    try:
        wanted = folder()
        wanted.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=wanted, prefix="building-"):
            return wanted
    except OSError:
        pass
    if not _temporary:
        made = Path(tempfile.mkdtemp(prefix="quorate-"))
        atexit.register(shutil.rmtree, made, ignore_errors=True)
        _temporary.append(made)
    return _temporary[0]


def _touch(path: Path) -> None:
    try:
        path.touch()
    except OSError:
        return  # a cache that may only be read


def _sweep(cache: Path) -> None:
    """Remove what was not used for long, and what an interrupted build has left."""
    now, day = time.time(), 24 * 3600
    for entry in (*cache.glob("*.so"), *cache.glob("building-*")):
        try:
            days = BUILDING_DAYS if entry.is_dir() else UNUSED_DAYS
            if entry.stat().st_mtime >= now - days * day:
                continue
            if entry.is_dir():
                shutil.rmtree(entry, ignore_errors=True)
            else:
                entry.unlink()
                _size_of(entry).unlink(missing_ok=True)
        except OSError:
            continue  # another process was quicker
