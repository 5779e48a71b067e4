"""Finds the submissions of a class in files, folders and ZIP archives, as learning platforms export them."""

from __future__ import annotations

import os
import zipfile
import zlib
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from tempfile import mkdtemp

from attrs import evolve, frozen

from checker.lang.errors import CallError

MAX_MEMBERS = 100_000
MAX_MEMBER_BYTES = 64 << 20
MAX_CLASS_BYTES = 4 << 30
"""Maximum unpacked size of a class's archive. That of one student's archive is `MAX_MEMBER_BYTES`."""

_PLATFORM_FILES = frozenset(
    {"__MACOSX", "__pycache__", "Thumbs.db", "desktop.ini", "submission_metadata.yml", "index.html"}
)


@frozen
class Entry:
    """One student's file or folder. `source` is how reports name it; `problem` says why it cannot be read, if so."""

    student: str
    path: Path
    source: str
    problem: str = ""


def list_children(folder: Path) -> list[Path]:
    """Return what a folder holds, except for hidden files and those that systems and platforms add."""
    return sorted(
        path
        for path in folder.iterdir()
        if not path.name.startswith(".") and path.name not in _PLATFORM_FILES
    )


def list_files(folder: Path) -> Iterator[Path]:
    """Yield the regular files below a student's folder. Links are left out: they could lead to another's work."""
    for path in list_children(folder):
        if path.is_dir() and not path.is_symlink():
            yield from list_files(path)
        elif path.is_file() and not path.is_symlink():
            yield path


def is_archive(path: Path) -> bool:
    """True for a file that is named like a ZIP archive."""
    return path.suffix.lower() == ".zip" and path.is_file()


def collect_entries(arguments: Sequence[str], scratch: Path, *, single: bool = False) -> list[Entry]:
    """Return the submissions that command-line arguments name. Archives are unpacked below `scratch`.

    A folder or archive holds a file or folder for each student, or with `single` the work of one student.
    """
    entries: list[Entry] = []
    for argument in dict.fromkeys(arguments):
        path = Path(argument)
        if not path.exists():
            raise CallError(
                "exercise/no-submissions", f"`{argument}` does not exist", instead="Check the path."
            )
        if single or not (path.is_dir() or is_archive(path)):
            entries.append(Entry(_name_student(Path(os.path.abspath(path))), path, argument))
            continue
        problems: dict[Path, str] = {}
        if is_archive(path):
            path, problems = unpack_archive(path, scratch, MAX_CLASS_BYTES)
            # An archive of a folder has that folder at its top; Moodle's archive of one student has the student's.
            if (
                len(top := list_children(path)) == 1
                and top[0].is_dir()
                and "assignsubmission" not in top[0].name
            ):
                path = top[0]
        for child in list_children(path):
            problem = next((text for file, text in problems.items() if file.is_relative_to(child)), "")
            if child.is_symlink():
                problem = "it is a symbolic link, which could lead to another student's work"
            entries.append(Entry(_name_student(child), child, os.path.join(argument, child.name), problem))
    if not entries:
        raise CallError(
            "exercise/no-submissions",
            "there are no submissions",
            instead="Give files, or a folder or ZIP archive with a file or folder for each student.",
        )
    counts = Counter(entry.student.casefold() for entry in entries)
    return [
        entry if counts[entry.student.casefold()] == 1 else evolve(entry, student=entry.source)
        for entry in entries
    ]


def _name_student(path: Path) -> str:
    return path.name if path.is_dir() else path.stem


def unpack_archive(archive: Path, scratch: Path, limit: int) -> tuple[Path, dict[Path, str]]:
    """Unpack an archive into a new folder. Return it, and the files that were left empty, each with the reason.

    Raises CallError if the archive cannot be read or is over `limit` bytes.
    """
    folder, problems = Path(mkdtemp(dir=scratch)), {}
    try:
        with zipfile.ZipFile(archive) as opened:
            members = opened.infolist()
            size = sum(member.file_size for member in members if member.file_size <= MAX_MEMBER_BYTES)
            if len(members) > MAX_MEMBERS or size > limit:
                raise zipfile.BadZipFile(f"it has more than {MAX_MEMBERS:,} files or {limit >> 20:,} MiB")
            for member in members:
                name = member.filename.replace("\\", "/")
                path = folder.joinpath(*(part for part in name.split("/") if part not in ("", ".", "..")))
                if problem := _unpack_member(opened, member, path, is_folder=name.endswith("/")):
                    problems[path] = f"`{path.name}` cannot be unpacked: {problem}"
    except (OSError, ValueError, zipfile.BadZipFile, NotImplementedError) as error:
        raise CallError(
            "exercise/no-submissions",
            f"the archive `{archive.name}` cannot be read: {error}",
            instead="Export or compress it again.",
        ) from error
    return folder, problems


def _unpack_member(archive: zipfile.ZipFile, member: zipfile.ZipInfo, path: Path, *, is_folder: bool) -> str:
    """Write one member, and return what is wrong with it, if anything."""
    try:
        (path if is_folder else path.parent).mkdir(parents=True, exist_ok=True)
        if is_folder:
            return ""
        path.touch()
        if member.file_size > MAX_MEMBER_BYTES:
            return f"it has more than {MAX_MEMBER_BYTES >> 20} MiB"
        if member.compress_type not in (
            zipfile.ZIP_STORED,
            zipfile.ZIP_DEFLATED,
        ):  # zipfile bounds only these
            return "it is not compressed with Deflate"
        with archive.open(member) as stream:
            path.write_bytes(stream.read(member.file_size + 1))
        if member.external_attr >> 16 & 0o100:
            path.chmod(0o755)
    except OSError as error:
        return error.strerror or "it is damaged"
    except (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError):  # with a password: RuntimeError
        return "it is damaged or encrypted"
    return ""
