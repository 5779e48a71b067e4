"""`--disk` and `--resume` of `quorate check`: what is saved of the command with a search, and read again to resume it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from checker.explore.budget import GIB
from checker.explore.storage import DiskOptions
from checker.lang.errors import CallError
from checker.library.finding import is_path, on_command_line
from checker.native.parts import checkpoint, part_files

SAVED = (
    "constants",
    "without",
    "properties",
    "lemmas",
    "compact",
    "no_symmetry",
    "keep_going",
    "deadlock",
    "temporal",
)
"""The options that decide what is searched for.  Budgets are those of each command."""


def resolve_disk_options(specs: Sequence[str], given: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    """The spec and the options of a search on disk, in which `disk` is a `DiskOptions`."""
    if len(specs) > 1:
        raise click.UsageError("--disk and --resume go with one SPEC: each search needs a folder of its own")
    if given["resume"] is None:
        return _new(specs, given)
    if given["disk"] is not None:
        raise click.UsageError("--disk begins a search and --resume goes on with one: leave one of them out")
    folder = Path(given["resume"])
    known = checkpoint.read(folder).arguments
    if not specs and not known.get("spec"):
        raise click.UsageError(f"the search in {folder} was begun by a program: name its SPEC")
    if specs and known.get("spec") and not is_path(specs[0]) and specs[0] != known.get("spec"):
        raise CallError(
            "disk/another-spec",
            f"{folder} has a search of {known.get('spec')}, not of {specs[0]}",
            instead="Leave SPEC out to go on with that search.",
            at=on_command_line(specs[0]),
        )
    source = click.get_current_context().get_parameter_source
    named = [name for name in SAVED if name in known and source(name) is ParameterSource.COMMANDLINE]
    changed = [name for name in named if _listed(given[name]) != known[name]]
    if changed:
        params = click.get_current_context().command.params
        param = next(param for param in params if param.name == changed[0])
        option = (
            param.secondary_opts if given[changed[0]] is False and param.secondary_opts else param.opts
        )[0]
        raise CallError(
            "disk/other-options",
            f"the search in {folder} was begun without this value of {option}",
            why="Other constants or properties make another search.",
            instead=f"Leave {option} out, or begin again with --disk.",
            at=on_command_line(option),
        )
    spec = specs[0] if specs else str(known.get("spec", ""))
    saved = {name: known[name] for name in SAVED if name in known}
    return spec, {
        **given,
        **saved,
        "disk": _disk_options(folder, given, {"spec": spec, **saved}, resume=True),
    }


def _new(specs: Sequence[str], given: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    if not specs:
        raise click.UsageError("--disk goes with a SPEC")
    if not given["disk"].strip():
        raise click.UsageError("--disk needs the name of a folder")
    part_files.must_be_free(Path(given["disk"]))  # before the spec is compiled
    spec = str(Path(specs[0]).absolute()) if is_path(specs[0]) else specs[0]
    arguments = {"spec": spec, **{name: _listed(given[name]) for name in SAVED}}
    return specs[0], {**given, "disk": _disk_options(Path(given["disk"]), given, arguments, resume=False)}


def _listed(value: Any) -> Any:
    """A value as JSON gives it back."""
    return [str(one) for one in value] if isinstance(value, tuple) else value


def _disk_options(
    folder: Path, given: Mapping[str, Any], arguments: dict[str, Any], *, resume: bool
) -> DiskOptions:
    limit = given["disk_limit"]
    return DiskOptions(
        folder,
        limit_bytes=None if limit is None else int(limit * GIB),
        resume=resume,
        keep=given["keep_disk"],
        arguments=arguments,
    )
