"""Finds the files of a repository that may define a model, without running them.

Loading a file runs it, and a repository has scripts that must not be run.  So this module follows class names through the syntax
trees.  It only decides which files are loaded: what a spec depends on is recorded while it loads and runs.
"""

from __future__ import annotations

import ast
import sys
import warnings
from collections.abc import Iterable, Iterator, Set
from pathlib import Path

from checker.lang.marks import KINDS

QUORATE = {"checker", "quorate"}
BASES = {"Model", "Cluster"}


def spec_files(root: Path, files: Iterable[str]) -> set[str]:
    """The files that define a model, derive from one, build one with a factory, or configure an imported one."""
    sources = {file: _Source(root / file) for file in files}
    classes = {node.name for source in sources.values() for node in source.classes}
    models = {name for source in sources.values() for name in source.root_models(classes)}
    factories: set[str] = set()
    found: set[str] = set()
    while True:
        size = len(models), len(factories)
        for file, source in sources.items():
            if source.extend(models, factories) and not source.needs_package:
                found.add(file)
        if size == (len(models), len(factories)):
            return found


class _Source:
    """The imports and definitions of one file; none if it is not valid Python."""

    def __init__(self, file: Path) -> None:
        try:
            with warnings.catch_warnings(action="ignore"):
                tree = ast.parse(file.read_bytes())
        except (OSError, SyntaxError, ValueError, RecursionError):
            tree = ast.Module([], [])
        nodes = list(ast.walk(tree))
        self.classes = [node for node in nodes if isinstance(node, ast.ClassDef) and node.bases]
        self.functions = [node for node in tree.body if isinstance(node, ast.FunctionDef)]
        self.statements = list(module_level(tree))
        self.needs_package = any(isinstance(node, ast.ImportFrom) and node.level for node in tree.body)
        """A file with a relative import cannot be loaded by its path, so it is not a spec."""
        self.imports: dict[str, tuple[str, str]] = {}
        """For each imported name, its top-level package and its original name."""
        for node in nodes:
            if isinstance(node, ast.Import | ast.ImportFrom):
                for alias in node.names:
                    module = alias.name if isinstance(node, ast.Import) else node.module or ""
                    top = module.partition(".")[0]
                    local = alias.asname or alias.name.partition(".")[0]
                    self.imports[f"*{top}" if local == "*" else local] = top, alias.name
        self.roots: set[str] = set()

    def root_models(self, classes: Set[str]) -> set[str]:
        """The classes that look like models, whatever other files define.  `classes` are those of the repository."""
        packages = {package for package, _ in self.imports.values()}
        for node in self.classes:
            bases = self._names(node.bases)
            origins = {self.imports[name][0] for name in bases if name in self.imports}
            marks = self._names(mark for item in node.body for mark in getattr(item, "decorator_list", ()))
            installed = origins - QUORATE - sys.stdlib_module_names and bases.isdisjoint(classes)
            if (
                "specs" in origins
                or "*specs" in self.imports
                or (bases & BASES and packages & QUORATE)
                or (
                    marks.intersection(KINDS) and (packages & QUORATE or bases & BASES) and "initial" in marks
                )
                or (installed and packages & QUORATE and (marks.intersection(KINDS) or node.decorator_list))
            ):
                self.roots.add(node.name)
        return self.roots

    def extend(self, models: set[str], factories: set[str]) -> bool:
        """Add the names of this file's models and model factories; true if loading the file may yield a model."""
        own = {
            node
            for node in self.classes
            if node.name in self.roots or self._names(node.bases) & (models | factories)
        }
        models.update(node.name for node in own)
        for function in self.functions:
            if any(self._builds(node, own, factories) for node in ast.walk(function)):
                factories.add(function.name)
        found = any(node in own for node in self.statements)
        imports_model = any(name in models for _, name in self.imports.values())
        for node in self.statements:
            if isinstance(node, ast.Assign | ast.AnnAssign | ast.AugAssign):
                targets = node.targets if isinstance(node, ast.Assign) else [node.target]
                if any(isinstance(target, ast.Attribute | ast.Subscript) for target in targets):
                    found |= imports_model
                elif (
                    isinstance(node.value, ast.Name | ast.Attribute) and self._names([node.value]) & models
                ) or (isinstance(node.value, ast.Call) and self._creates(node.value, models, factories)):
                    models.update(self._names(targets))
                    found = True
            elif isinstance(node, ast.Call):
                found |= self._creates(node, models, factories)
                found |= "setattr" in self._names([node.func]) and imports_model
        return found

    def _builds(self, node: ast.AST, own: Set[ast.ClassDef], factories: Set[str]) -> bool:
        if isinstance(node, ast.Return) and isinstance(node.value, ast.Call):
            return bool(self._names([node.value.func]) & factories)
        return node in own

    def _creates(self, call: ast.Call, models: Set[str], factories: Set[str]) -> bool:
        called = self._names([call.func])
        if called & {"type", "make_class", "new_class"}:
            return bool(self._names([*call.args, *call.keywords]) & models)
        return bool(called & factories)

    def _names(self, nodes: Iterable[ast.AST]) -> set[str]:
        """The identifiers in some expressions, with the original names of those that were imported."""
        names = {
            inner.id if isinstance(inner, ast.Name) else inner.attr
            for node in nodes
            for inner in ast.walk(node)
            if isinstance(inner, ast.Name | ast.Attribute)
        }
        return names | {self.imports[name][1] for name in names if name in self.imports}


def module_level(node: ast.AST) -> Iterator[ast.AST]:
    """The nodes of a module outside the bodies of its functions and classes."""
    for child in ast.iter_child_nodes(node):
        yield child
        if not isinstance(child, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            yield from module_level(child)
