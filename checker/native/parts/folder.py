"""Claims the folder of a search on disk, and checks that a saved search is of the same spec and version."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from attrs import evolve

from checker.explore.storage import DiskOptions
from checker.lang.errors import CallError
from checker.native.compiled_model import NativeModel
from checker.native.library import Options
from checker.native.parts import checkpoint, part_files
from checker.native.parts.checkpoint import Checkpoint, Part, no_parcels

ASKED = ("always", "step", "sometimes", "deadlock", "keep_going", "compact_bits", "symmetry")
"""The options of the runtime that decide what a search looks for, and what it stores."""


@contextmanager
def claimed(disk: DiskOptions, model: NativeModel, spec: str, options: Options) -> Iterator[Checkpoint]:
    """The search in a folder, which no other process can have meanwhile; if nothing was saved, nothing stays there.

    CallError where the folder has another search, a damaged one or none, or has one already.
    """
    folder, saved = disk.folder, _checkpoint_of(disk, model, spec, options)
    with part_files.alone(folder):
        if disk.resume:
            saved = checkpoint.read(folder)  # again, now that nobody else writes there
            saved.kept |= disk.keep
        else:
            part_files.must_be_free(folder)
            part_files.clear(folder)
        try:
            yield saved
        finally:
            if not checkpoint.exists(folder):
                part_files.remove(folder, made=saved.made_folder)


def discard_outdated(disk: DiskOptions, spec: str) -> DiskOptions | None:
    """Remove an outdated search of this spec, and return the options that start it again; None for any other search."""
    if checkpoint.read(disk.folder).version != checkpoint.OUTDATED:
        return None
    with part_files.alone(disk.folder):
        saved = checkpoint.read(disk.folder)  # again, now that nobody else writes there
        if saved.version != checkpoint.OUTDATED or saved.spec != spec:
            return None
        (disk.folder / checkpoint.NAME).unlink()  # first, so that a crash leaves no damaged search
        part_files.remove(disk.folder, made=saved.made_folder)
    return evolve(disk, resume=False, keep=disk.keep or saved.kept, arguments=saved.arguments)


def _checkpoint_of(disk: DiskOptions, model: NativeModel, spec: str, options: Options) -> Checkpoint:
    """The search that is to go on, or a new one."""
    asked = {name: int(getattr(options, name)) for name in ASKED}
    if disk.resume:
        return _known(disk, model, spec, asked)
    part_files.must_be_free(disk.folder)
    made = part_files.prepare(disk.folder)
    return Checkpoint(
        identity=model.source.identity,
        spec=spec,
        asked=asked,
        arguments=disk.arguments,
        made_folder=made,
        kept=disk.keep,
        parts=[Part() for _ in range(disk.parts)],
        parcels=no_parcels(disk.parts),
        next_parcels=no_parcels(disk.parts),
        taken=[True] * disk.parts,
        decided=True,
    )


def _known(disk: DiskOptions, model: NativeModel, spec: str, asked: dict[str, int]) -> Checkpoint:
    folder = disk.folder
    saved = checkpoint.read(folder)
    if saved.spec != spec:
        raise CallError(
            "disk/another-spec",
            f"{folder} has a search of {saved.spec}, not of {spec}",
            instead=f"Resume it by `quorate check --resume {folder}`, without a SPEC.",
        )
    if saved.identity != model.source.identity:
        raise CallError(
            "disk/another-version",
            f"{folder} has a search of another version of {spec}",
            why="The spec, its constants, the properties that are checked or Quorate itself have changed since. The states of "
            "one version say nothing about another.",
            instead="Go on with the version that has begun the search, or begin again in another folder.",
        )
    if saved.asked != asked:
        changed = next(name for name in ASKED if saved.asked.get(name) != asked[name])
        raise CallError(
            "disk/other-options",
            f"the search in {folder} looks for something else: `{changed}` is {saved.asked.get(changed)} there, and "
            f"{asked[changed]} here",
            why="States that were searched before were not asked what is asked now.",
            instead="Resume the search with the properties and options that it began with, or begin again.",
        )
    return saved
