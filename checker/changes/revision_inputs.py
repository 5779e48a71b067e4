"""Compares the inputs of a spec between a git revision and the working tree."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from checker.changes.git_files import Snapshot, ignored_files
from checker.changes.version_modules import VersionModules
from checker.frontend.owners import Owner, is_within, owner_of
from checker.library.dependencies import Dependencies
from checker.library.inputs import Aspect, Input
from checker.result.gaps import GapReason

REQUIREMENTS = (
    "*requirements*.txt",
    "requirements/*.txt",
    "*constraints*.txt",
    "*.lock",
    "pylock*.toml",
    "pyproject.toml",
)
"""The files that say which versions of packages are installed."""


def has_changed(dependencies: Dependencies, snapshot: Snapshot) -> bool:
    """True unless every input that the spec has read is known to be identical in the git revision."""
    return (
        not dependencies.certain
        or not dependencies.is_current()
        or any(_differing(dependencies.inputs, snapshot, snapshot.repository))
        or any(_untracked(dependencies.inputs, snapshot))
        or any(_changed_requirements(dependencies.inputs, snapshot, snapshot.repository))
    )


def caveats(versions: list[VersionModules], late: Dependencies) -> Iterator[tuple[GapReason, str]]:
    """Yield reasons why a comparison with a revision may have missed a change. `late` is what was read after
    loading.
    """
    snapshots = [version.snapshot for version in versions if version.snapshot is not None]
    if not snapshots:
        return
    snapshot = snapshots[0]
    other = snapshots[1].folder if len(snapshots) > 1 else snapshot.repository
    recordings = [*(version.loaded for version in versions), late]
    inputs = [source for recorded in recordings for source in recorded.inputs]
    by_reason = {
        GapReason.ESCAPED: [event for recorded in recordings for event in recorded.escapes],
        GapReason.UNTRACKED: [
            path for other_snapshot in snapshots for path in _untracked(inputs, other_snapshot, snapshots)
        ],
        # Identical code is assumed to behave identically, which is false if it reads different files.
        GapReason.READ_LATE: [
            path for other_snapshot in snapshots for path in _differing(late.inputs, other_snapshot, other)
        ],
        GapReason.REQUIREMENTS: list(_changed_requirements(inputs, snapshot, other)),
        GapReason.NOT_REDIRECTED: [
            path for version in versions for path in _from_working_tree(version, versions)
        ],
    }
    for reason, details in by_reason.items():
        if details:
            names = sorted(set(details))
            yield reason, ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")


def _changed_requirements(inputs: Iterable[Input], snapshot: Snapshot, other: Path) -> Iterator[str]:
    """Yield the files whose pins differ, if the spec has read an installed package. Only one version of it is here."""

    def read_pins(file: Path) -> list[bytes]:
        text = file.read_bytes() if file.is_file() else b""
        return re.findall(rb".*(?:[=~]=|[<>^@]).*", text) if file.name == "pyproject.toml" else [text]

    if any(
        source.aspect is Aspect.CONTENT and owner_of(source.subject) is Owner.INSTALLED for source in inputs
    ):
        for name in snapshot.files:
            if any(map(Path(name).match, REQUIREMENTS)) and read_pins(snapshot.folder / name) != read_pins(
                other / name
            ):
                yield name


def _from_working_tree(version: VersionModules, versions: Iterable[VersionModules]) -> Iterator[str]:
    """Yield the changed files that a revision read from the working tree, directly or through an installed package."""
    snapshot, read = version.snapshot, version.loaded.inputs
    if snapshot is None:
        return
    direct = [
        source
        for source in _paths(read)
        if source.aspect is not Aspect.MODULE and version.locate(source.subject) != source.subject
    ]
    reopened = {snapshot.relative(source.subject) for source in version.loaded.opened_by_packages}
    kept = [
        source
        for other in versions
        for source in other.loaded.opened_by_packages
        if snapshot.relative(source.subject) not in reopened
    ]
    yield from _differing([*direct, *kept], snapshot, snapshot.repository)


def _paths(inputs: Iterable[Input]) -> Iterator[Input]:
    """Yield the inputs that can differ. Both versions share the environment, Python, Quorate and installed packages."""
    for source in inputs:
        if source.aspect is not Aspect.VARIABLE and owner_of(source.subject) in (Owner.USER, Owner.LIBRARY):
            yield source


def _differing(inputs: Iterable[Input], snapshot: Snapshot, other: Path) -> Iterator[str]:
    """Yield the paths that differ between a snapshot and another tree, or that lead to different files there."""

    def observe(source: Input, root: Path, path: Path) -> tuple[str, str]:
        real = os.path.realpath(root / path)
        return Input(source.aspect, str(root / path)).fingerprint(), real.removeprefix(str(root))

    for source in _paths(inputs):
        path = snapshot.relative(source.subject)
        if path is not None and observe(source, snapshot.folder, path) != observe(source, other, path):
            yield os.path.normpath(path)


def _untracked(inputs: Iterable[Input], snapshot: Snapshot, known: Iterable[Snapshot] = ()) -> Iterator[str]:
    """Yield the paths whose old content git does not know: outside the repository, in a submodule, or ignored."""
    roots = [str(snapshot.repository), str(snapshot.folder), *(str(each.folder) for each in known)]
    inside = []
    for source in _paths(inputs):
        real = os.path.realpath(source.subject)
        if source.aspect is Aspect.MODULE or owner_of(real) not in (Owner.USER, Owner.LIBRARY):
            continue  # a module that is found is also read
        if source.aspect is Aspect.STATUS and any(is_within(root, real) for root in roots):
            continue  # `Path.resolve` visits every folder above a file
        path = snapshot.relative(real)
        if path is None:
            if owner_of(real) is Owner.USER and not any(is_within(real, root) for root in roots):
                yield real
        elif any(path.is_relative_to(submodule) for submodule in snapshot.submodules):
            yield str(path)
        elif path.parts and (snapshot.repository / path).exists() and not (snapshot.folder / path).exists():
            inside.append(str(path))
    yield from ignored_files(snapshot.repository, inside)
