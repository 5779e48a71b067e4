"""Finds assignments to a module that both versions use, such as `base.LIMIT = 5`.

Both versions run in one process, so the assignment that runs last would apply to both.
"""

from __future__ import annotations

import ast
import warnings
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType

from checker.changes.discovery import module_level
from checker.changes.versions import Version
from checker.library.owners import location_of

ISOLATED = ("sys", "os")
"""Each version has its own `sys.path` and `os.environ` while it loads."""


def conflicting_patches(old: Version, new: Version) -> list[str]:
    """The targets of such assignments, unless both versions assign the same literal."""
    before, after = set(_patches(old, new)), set(_patches(new, old))
    agreed = {patch for patch in before & after if patch[1] is not None}
    return sorted({target for target, _ in (before | after) - agreed})


def _modules(version: Version) -> dict[str, ModuleType]:
    return {} if version.modules is None else version.modules.modules


def _patches(version: Version, other: Version) -> Iterator[tuple[str, str | None]]:
    """What the modules that only `version` has assign to shared ones: each target, and the value if it is a literal."""
    shared = {other.main, *_modules(other).values()}
    own = {name: module for name, module in _modules(version).items() if module not in shared}
    for module in {version.main, *own.values()} - shared:
        nodes = _statements(module)
        foreign = {
            name
            for name, origin in _imported_names(nodes)
            if origin not in own and origin.partition(".")[0] not in ISOLATED
        }
        for target, value in _assignments(nodes):
            root = target
            while isinstance(root, ast.Attribute | ast.Subscript):
                root = root.value
            if isinstance(root, ast.Name) and root.id in foreign:
                yield ast.unparse(target), repr(value.value) if isinstance(value, ast.Constant) else None


def _statements(module: ModuleType | None) -> list[ast.AST]:
    file = location_of(module)
    if file is None or not file.endswith(".py") or not Path(file).is_file():
        return []
    with warnings.catch_warnings(action="ignore"):
        return list(module_level(ast.parse(Path(file).read_bytes())))


def _imported_names(nodes: list[ast.AST]) -> Iterator[tuple[str, str]]:
    """Each name that an absolute import binds, with the module that it comes from."""
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from ((alias.asname or alias.name.partition(".")[0], alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield from ((alias.asname or alias.name, node.module) for alias in node.names)


def _assignments(nodes: list[ast.AST]) -> Iterator[tuple[ast.expr, ast.expr | None]]:
    """Each attribute or item that is assigned, with its value if the assignment is a plain one."""
    values = {target: node.value for node in nodes if isinstance(node, ast.Assign) for target in node.targets}
    for node in nodes:
        match node:
            case ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store()):
                yield node, values.get(node)
            case ast.Call(func=ast.Name(id="setattr"), args=[owner, *_]):
                yield owner, None
