"""Load the two versions of a model to compare, from the names that the user gives.

raft                              an id of the library
path/to/file.py[:ClassName]       a file
REVISION:path/to/file.py[:Name]   a file as it was in a revision of the enclosing git repository
"""

import os
import re
import sys
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

from attrs import evolve, field, frozen

from checker.lang import source
from checker.lang.errors import CallError
from checker.lang.model import Model, identify
from checker.lang.owners import Owner, location_of, owner_of_module
from checker.library.discovery import (
    file_and_name,
    find,
    find_by_source,
    is_path,
    load_file,
    model_in,
    on_command_line,
    variant_of,
)
from checker.library.packages import list_packages
from checker.result.result import Package
from checker.tools.diff.git_files import Snapshot, commit_of, repository_of, snapshot_of, suggest_revisions
from checker.tools.diff.renames import apply_renames, find_renames
from checker.tools.diff.shared_classes import SharedClasses, SharingLoader, find_shared_classes
from checker.tools.diff.version_modules import VersionModules

_REVISION = re.compile(r"(?P<revision>[^:]+):(?P<file>[^:]+\.py)(?P<name>:\w+)?")


@frozen
class Version:
    """A version of a model: the name that the user gave, its class, and the modules that it loaded."""

    given: str
    cls: type[Model[Any]]
    modules: VersionModules | None = field(default=None, eq=False, repr=False)
    main: ModuleType | None = field(default=None, eq=False, repr=False)
    """The module of the file that was named, which may only import the class."""
    renames: tuple[tuple[str, str], ...] = ()
    """The names of the new version that an old one was loaded with."""

    def list_packages(self) -> tuple[Package, ...]:
        """Return the packages that this version has imported. A path in a revision is given as REVISION:PATH."""
        with self.modules.active() if self.modules else nullcontext():
            packages = list_packages(self.cls)
        if self.modules is None or (snapshot := self.modules.snapshot) is None:
            return packages
        folder, revision = os.path.join(snapshot.folder, ""), f"{snapshot.revision}:"
        return tuple(evolve(each, path=each.path.replace(folder, revision)) for each in packages)


def two_versions(old: str, new: str) -> tuple[Version, Version]:
    """Load two versions so that they share the state classes that are unchanged.

    Raises the errors of `find`, and CallError for an unknown revision.
    """
    shared: dict[str, ModuleType] = {}
    if _rank(new) > _rank(old):  # library classes are imported by name and cannot be replaced
        earlier = _load(old, shared, None)
        return earlier, _load(new, shared, earlier)
    later = _load(new, shared, None)
    return _load(old, shared, later, is_old=True), later


def version_and_origin(new: str) -> tuple[Version, Version]:
    """Return a model's base model and the model itself. Raise CallError if it has no base model."""
    try:
        later = _load(new, {}, None)
    except CallError as error:
        raise _mistyped_revision_error(new) or error from error
    origin = variant_of(later.cls)
    if origin is None:
        raise CallError(
            "call/nothing-to-compare",
            f"`{later.cls.__name__}` has no base model to compare with",
            why="If only one model is given, it is compared with its base class.",
            instead=f"Name both: quorate diff OLD {new}",
            at=on_command_line(new),
        )
    return Version(identify(origin), origin), later


def _mistyped_revision_error(text: str) -> CallError | None:
    """Return an error if `text` resembles a revision but names neither a revision nor a spec, and otherwise None."""
    repository = repository_of(Path.cwd())
    near = "" if repository is None or is_path(text) or ":" in text else suggest_revisions(repository, text)
    if not near:
        return None
    return CallError(
        "call/unknown-revision",
        f"`{text}` is neither a revision of the git repository {repository} nor a library spec",
        instead=near,
        at=on_command_line(text),
    )


def is_revision(text: str) -> bool:
    """True if `text` names a git revision, and neither a file nor a library spec."""
    repository = repository_of(Path.cwd())
    if text.endswith(".py") or ":" in text or repository is None or Path(text).is_file():
        return False
    return commit_of(repository, text) is not None and find_by_source(text) is None


def _rank(spec: str) -> int:
    """Return a version's load order. The version loaded later adopts the other's classes."""
    return 2 if _match_revision(spec) else int(is_path(spec))


def _match_revision(spec: str) -> re.Match[str] | None:
    match = _REVISION.fullmatch(spec)
    return None if match is None or Path(match["revision"]).suffix == ".py" else match


def _load(
    spec: str, shared: dict[str, ModuleType], other: Version | None, *, is_old: bool = False
) -> Version:
    """Load a version. If `other` is given, load it twice: the second time with the other's equal classes."""
    snapshot, file, reference = None, Path(file_and_name(spec)[0]), spec
    if (match := _match_revision(spec)) is not None:
        snapshot, file = _locate_in_revision(spec, match)
        reference = f"{match['file']}{match['name'] or ''}"
    elif not is_path(spec):
        return Version(spec, find(spec))

    def load(shared_classes: SharedClasses, text: str = "") -> tuple[VersionModules, ModuleType]:
        modules = VersionModules(snapshot, shared, shared_classes)
        with modules.loading():
            return modules, load_file(file, spec, partial(SharingLoader, shared_classes, text=text))

    if other is None:
        modules, main = load({})
        return Version(spec, model_in(main, reference), modules, main)
    counterpart = other.main or sys.modules[other.cls.__module__]
    if snapshot is None and file.is_file() and _real_file(counterpart) == os.path.realpath(file):
        return Version(spec, model_in(counterpart, reference), other.modules, counterpart)
    loaded = {
        _real_file(module): module
        for module in (*sys.modules.values(), *(other.modules.modules.values() if other.modules else ()))
        if snapshot is not None and owner_of_module(module) not in (Owner.PYTHON, Owner.QUORATE)
    }
    modules, main = load({})
    renames = find_renames(main, counterpart, modules.modules.values()) if is_old else {}
    text = apply_renames(source.module_text(str(main.__file__)), renames) if renames else ""
    if renames:
        modules, main = load({}, text)

    def counterpart_of(module: ModuleType) -> ModuleType | None:
        if module is main:
            return counterpart
        if snapshot is None or (relative := snapshot.relative(_real_file(module) or os.sep)) is None:
            return None
        path = str(snapshot.repository / relative)
        return loaded.get(os.path.realpath(other.modules.locate(path) if other.modules else path))

    files = (module for module in modules.modules.values() if getattr(module, "__file__", None))
    modules, main = load(find_shared_classes([main, *files], counterpart_of), text)
    return Version(spec, model_in(main, reference), modules, main, tuple(renames.items()))


def _real_file(module: ModuleType) -> str | None:
    file = location_of(module)
    return file and os.path.realpath(file)


def _locate_in_revision(spec: str, match: re.Match[str]) -> tuple[Snapshot, Path]:
    """Return the snapshot of a revision, and the path of the spec file in it."""
    repository = repository_of(Path.cwd())
    start = len(match["revision"]) + 1
    if repository is None:
        raise CallError(
            "call/no-repository",
            "the current folder is not in a git repository",
            why=f"`{spec}` means a file as it was in a revision.",
            instead="Change to a folder of the repository, or give the path of a file.",
            at=on_command_line(spec, 0, start - 1),
        )
    snapshot = snapshot_of(repository, match["revision"], on_command_line(spec, 0, start - 1))
    relative = snapshot.relative(os.path.abspath(match["file"]))
    if relative is None or not (snapshot.folder / relative).is_file():
        raise CallError(
            "call/not-in-revision",
            f"`{match['revision']}` has no file `{match['file']}`",
            instead=f"List its files: git ls-tree -r --name-only {match['revision']}",
            at=on_command_line(spec, start, start + len(match["file"])),
        )
    return snapshot, snapshot.folder / relative
