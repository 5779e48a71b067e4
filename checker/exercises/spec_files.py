"""Finds the files that a lecturer's spec needs on another machine, and the packages that they import."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path, PurePosixPath

from checker.exercises.wire import find_modules
from checker.frontend.owners import Owner, owner_of_module
from checker.library.discovery import file_and_name, find

_SKIPPED_GUARDS = ("__name__ == '__main__'", "TYPE_CHECKING", "typing.TYPE_CHECKING")
"""Conditions that are false when a module is imported. What they import may be private."""


def read_spec_files(spec: str) -> dict[str, bytes]:
    """Return a lecturer's spec and the modules of theirs that it imports, by path relative to its folder."""
    main = Path(file_and_name(spec)[0]).resolve()
    # Loaded modules may come from other folders. Import statements also show those that only supply constants.
    loaded = [module for module in find_modules(find(spec)) if owner_of_module(module) is Owner.USER]
    pending = [main, *(Path(module.__file__).resolve() for module in loaded if module.__file__)]
    files: dict[str, bytes] = {}
    for path in pending:  # the list grows
        root = main.parent if main.parent in path.parents else path.parent
        name = path.relative_to(root).as_posix()
        if name in files or not path.is_file():
            continue
        files[name] = path.read_bytes()
        for level, module in _list_imports(files[name]):
            base = path.parents[level - 1] if 0 < level <= len(path.parents) else root
            for part in module.split("."):
                base /= part
                pending += [base.with_suffix(".py"), base / "__init__.py"]
    return dict(sorted(files.items()))


def find_imported_packages(files: Mapping[str, bytes]) -> set[str]:
    """Return the top-level packages that these files import, and that are not among them."""
    own = {part.removesuffix(".py") for name in files for part in PurePosixPath(name).parts}
    imports = (pair for name in files if name.endswith(".py") for pair in _list_imports(files[name]))
    return {module.partition(".")[0] for level, module in imports if level == 0} - own


def _list_imports(source: bytes) -> Iterator[tuple[int, str]]:
    """Yield the number of leading dots and the dotted name of each import. `from a import b` gives `a.b`."""
    try:
        nodes: list[ast.AST] = [ast.parse(source)]
    except (SyntaxError, ValueError):  # a starter file may have gaps
        return
    for node in nodes:  # the list grows
        if isinstance(node, ast.Import):
            yield from ((0, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            prefix = f"{node.module}." if node.module else ""
            yield from ((node.level, prefix + alias.name) for alias in node.names)
        elif isinstance(node, ast.If) and ast.unparse(node.test) in _SKIPPED_GUARDS:
            nodes += node.orelse
        else:
            nodes += ast.iter_child_nodes(node)
