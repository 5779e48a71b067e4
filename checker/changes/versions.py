"""The two versions of a model that a comparison is about, from what a user writes.

raft                              an id of the library
path/to/file.py[:ClassName]       a file
REVISION:path/to/file.py[:Name]   a file as it was in a revision of the git repository around the current folder
"""

from __future__ import annotations

import re
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

from attrs import frozen

from checker.changes.git_files import commit_of, files_of, near_revisions, repository_of
from checker.changes.version_imports import import_beside, import_revision
from checker.lang.errors import CallError
from checker.lang.model import Model, identify
from checker.library.finding import find, is_path, model_in, on_command_line, variant_of
from checker.library.separation import own_neighbours

_REVISION = re.compile(r"(?P<revision>[^:]+):(?P<file>[^:]+\.py)(?P<name>:\w+)?")


@frozen
class Version:
    """A version of a model: what the user called it, and its class."""

    given: str
    cls: type[Model[Any]]


def two_versions(old: str, new: str) -> tuple[Version, Version]:
    """Two versions, whose states are made of the same classes wherever these say the same.

    Raises what `find` raises, and CallError for a revision that git does not know.
    """
    if _rank(new) > _rank(old):
        second, first = two_versions(new, old)  # the classes of the library are imported by name, and stay
        return first, second
    neighbours: dict[str, ModuleType] = {}
    with own_neighbours(neighbours):
        later = Version(new, _alone(new))
    with own_neighbours(neighbours):
        return Version(old, _beside(old, later)), later


def version_and_origin(new: str) -> tuple[Version, Version]:
    """What a model derives from, and the model.  Raises CallError where it derives from none."""
    with own_neighbours({}):
        try:
            later = Version(new, _alone(new))
        except CallError as error:
            raise _mistyped(new) or error from error
    origin = variant_of(later.cls)
    if origin is None:
        raise CallError(
            "call/nothing-to-compare",
            f"`{later.cls.__name__}` derives from no other model",
            why="A model that is given alone is compared with the one that it derives from.",
            instead=f"Name both: quorate diff OLD {new}",
            at=on_command_line(new),
        )
    return Version(identify(origin), origin), later


def _mistyped(text: str) -> CallError | None:
    """The error for a text that names no spec, and looks like a revision; None where it does not."""
    repository = repository_of(Path.cwd())
    near = "" if repository is None or is_path(text) or ":" in text else near_revisions(repository, text)
    if not near:
        return None
    return CallError(
        "call/unknown-revision",
        f"`{text}` is no revision of the git repository {repository}, and no spec of the library",
        instead=near,
        at=on_command_line(text),
    )


def is_revision(text: str) -> bool:
    """Whether a text names a revision, and neither a file nor a spec of the library."""
    repository = repository_of(Path.cwd())
    if text.endswith(".py") or ":" in text or repository is None or Path(text).is_file():
        return False
    if is_path(text):  # feature/lease
        return commit_of(repository, text) is not None
    try:
        find(text)
    except CallError:
        return commit_of(repository, text) is not None
    return False


def _rank(spec: str) -> int:
    """How late a version is imported, for the later one takes on the classes of the other."""
    return 2 if _at_revision(spec) else int(is_path(spec))


def _at_revision(spec: str) -> re.Match[str] | None:
    found = _REVISION.fullmatch(spec)
    return None if found is None or Path(found["revision"]).suffix == ".py" else found


def _alone(spec: str) -> type[Model[Any]]:
    """The model that a name means, with nothing beside it."""
    found = _at_revision(spec)
    return find(spec) if found is None else _of_revision(spec, found, None)


def _beside(spec: str, later: Version) -> type[Model[Any]]:
    """The model that a name means, made of the classes of another version."""
    found = _at_revision(spec)
    if found is not None:
        return _of_revision(spec, found, later)
    if not is_path(spec):
        return find(spec)
    file = Path(spec.rpartition(":")[0] if ".py:" in spec else spec)
    twin = sys.modules[later.cls.__module__]
    if not file.is_file() or (twin.__file__ and Path(twin.__file__).resolve() == file.resolve()):
        return model_in(twin, spec) if file.is_file() else find(spec)
    return model_in(import_beside(file, spec, twin), spec)


def _of_revision(spec: str, found: re.Match[str], later: Version | None) -> type[Model[Any]]:
    repository = repository_of(Path.cwd())
    start = len(found["revision"]) + 1
    if repository is None:
        raise CallError(
            "call/no-repository",
            "the current folder is in no git repository",
            why=f"`{spec}` means a file as it was in a revision.",
            instead="Change to a folder of the repository, or give the path of a file.",
            at=on_command_line(spec, 0, start - 1),
        )
    snapshot = files_of(repository, found["revision"], on_command_line(spec, 0, start - 1))
    inside = (Path.cwd() / found["file"]).resolve()
    file = snapshot / inside.relative_to(repository) if inside.is_relative_to(repository) else inside
    if not file.is_file() or not inside.is_relative_to(repository):
        raise CallError(
            "call/not-in-revision",
            f"`{found['revision']}` has no file `{found['file']}`",
            instead=f"List its files: git ls-tree -r --name-only {found['revision']}",
            at=on_command_line(spec, start, start + len(found["file"])),
        )
    named = f"{found['file']}{found['name'] or ''}"
    twin = None if later is None else sys.modules[later.cls.__module__]
    return model_in(import_revision(file, spec, snapshot, repository, twin), named)
