"""Finds the mapping that `--from` means: a name for the logs of a known system, or a file of the user's own.

The mapping of a spec in `raft.py` for the logs of etcd is in `raft_from_etcd.py` beside it.
"""

from __future__ import annotations

import sys
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

from checker.lang.errors import CallError, SpecError, suggestion
from checker.lang.logged_node import LoggedNode
from checker.lang.model import Model, identify
from checker.library.finding import is_path, load_file, on_command_line

Mapping = type[LoggedNode[Any, Any]]


def mapping_for(spec: type[Model[Any]], named: str) -> Mapping:
    """The mapping with a name, for a spec; otherwise an error that lists the available mappings."""
    file, _, name = named.rpartition(":") if ".py:" in named else (named, "", "")
    module = load_file(Path(file), named) if is_path(file) else _in_library(spec, named)
    found = {cls.__name__: cls for cls in vars(module).values() if _is_mapping(cls, module)}
    if name not in found and (name or len(found) != 1):
        raise SpecError(
            "spec/no-model",
            f"`{file}` holds {f'{len(found)} mappings' if found and not name else f'no mapping {name}'.rstrip()}",
            why="A mapping is a class derived from LoggedNode, which says what the lines of a log mean.",
            instead=" or ".join(f"--from {file}:{one}" for one in found)
            or "docs/validating-logs.md shows one.",
            at=on_command_line(named),
        )
    mapping: Mapping = found[name] if name else next(iter(found.values()))
    if mapping.model is not spec:
        raise CallError(
            "call/unknown-spec",
            f"the mapping `{named}` is for `{identify(mapping.model)}`, and not for `{identify(spec)}`",
            why="A mapping says which rules take the steps, so another spec would not be looked at.",
            instead=f"Validate {identify(mapping.model)}, or set `model` in a copy of the mapping.",
            at=on_command_line(named),
        )
    return mapping


def _is_mapping(value: Any, module: ModuleType) -> bool:
    return isinstance(value, type) and issubclass(value, LoggedNode) and value.__module__ == module.__name__


def _in_library(spec: type[Model[Any]], named: str) -> ModuleType:
    """The module beside that of the spec."""
    home = Path(str(sys.modules[spec.__module__].__file__))
    begin = f"{home.stem}_from_"
    known = {path.stem.removeprefix(begin) for path in home.parent.glob(f"{begin}*.py")}
    if named not in known:
        raise CallError(
            "log/unknown-format",
            f"`{named}` is no system whose logs `{identify(spec)}` can read",
            instead=suggestion(named, sorted(known))
            if known
            else "Name a file of your own: --from my_mapping.py",
            at=on_command_line(named),
        )
    return import_module(f"{spec.__module__}_from_{named}")
