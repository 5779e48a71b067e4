"""`--disk` and `--resume` of `quorate check`: saves the command's options with a search and restores them on resume."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from checker.engine.native.partitions import checkpoint, partition_files
from checker.engine.search.budget import GIB
from checker.engine.search.storage import DiskOptions
from checker.lang.errors import CallError
from checker.lang.former_names import CURRENT_NAMES, rename
from checker.library.discovery import find, is_path, on_command_line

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
"""The options that define the search and are saved with it. Budgets may differ on each resume."""


def resolve_disk_options(specs: Sequence[str], params: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    """Return the spec and the options of a search on disk, with `disk` set to a `DiskOptions`."""
    if len(specs) > 1:
        raise click.UsageError("--disk and --resume require a single SPEC: each search needs its own folder")
    if params["resume"] is None:
        return _resolve_new_search(specs, params)
    if params["disk"] is not None:
        raise click.UsageError("--disk starts a search and --resume continues one: use only one of them")
    folder = Path(params["resume"])
    stored = checkpoint.read(folder).arguments
    if not specs and not stored.get("spec"):
        raise click.UsageError(f"the search in {folder} was started from Python: name its SPEC")
    if specs and stored.get("spec") and not is_path(specs[0]) and specs[0] != stored.get("spec"):
        raise CallError(
            "disk/another-spec",
            f"{folder} has a search of {stored.get('spec')}, not of {specs[0]}",
            instead="Omit SPEC to resume that search.",
            at=on_command_line(specs[0]),
        )
    spec = specs[0] if specs else str(stored.get("spec", ""))
    if not CURRENT_NAMES.keys().isdisjoint(names := stored.get("properties", ())):
        stored = {**stored, "properties": [rename(name, find(spec)) for name in names]}
    ctx = click.get_current_context()
    source = ctx.get_parameter_source
    explicit = [name for name in SAVED if name in stored and source(name) is ParameterSource.COMMANDLINE]
    changed = [name for name in explicit if _to_json(params[name]) != stored[name]]
    if changed:
        param = next(param for param in ctx.command.params if param.name == changed[0])
        is_negated = params[changed[0]] is False and param.secondary_opts
        option = param.secondary_opts[0] if is_negated else param.opts[0]
        raise CallError(
            "disk/other-options",
            f"the search in {folder} was started with a different value of {option}",
            why="A search cannot be resumed with different constants or properties.",
            instead=f"Leave {option} out, or start a new search with --disk.",
            at=on_command_line(option),
        )
    saved = {name: stored[name] for name in SAVED if name in stored}
    disk = _build_disk_options(folder, params, {"spec": spec, **saved}, resume=True)
    return spec, {**params, **saved, "disk": disk}


def _resolve_new_search(specs: Sequence[str], params: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    if not specs:
        raise click.UsageError("--disk requires a SPEC")
    if not params["disk"].strip():
        raise click.UsageError("--disk needs the name of a folder")
    partition_files.require_no_search(Path(params["disk"]))  # before the spec is compiled
    spec = str(Path(specs[0]).absolute()) if is_path(specs[0]) else specs[0]
    arguments = {"spec": spec, **{name: _to_json(params[name]) for name in SAVED}}
    disk = _build_disk_options(Path(params["disk"]), params, arguments, resume=False)
    return specs[0], {**params, "disk": disk}


def _to_json(value: Any) -> Any:
    """Convert a value to the form that it has after a round trip through JSON."""
    return [str(item) for item in value] if isinstance(value, tuple) else value


def _build_disk_options(
    folder: Path, params: Mapping[str, Any], arguments: dict[str, Any], *, resume: bool
) -> DiskOptions:
    limit = params["disk_limit"]
    return DiskOptions(
        folder,
        limit_bytes=None if limit is None else int(limit * GIB),
        resume=resume,
        keep=params["keep_disk"],
        arguments=arguments,
    )
