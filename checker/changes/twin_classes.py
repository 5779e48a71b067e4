"""Imports a second version of a spec, so that both versions share their unchanged classes.

    twins ──► first import ──► which classes say the same? ──► second import, with the other version's classes

States of two versions can be compared only if they are made of the same classes.  So a class that a version leaves as
it was is replaced by that of the other version, before anything further down in the file uses it.  Models are not
replaced, for they are what is compared.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Mapping
from importlib.machinery import SourceFileLoader
from types import CodeType, ModuleType
from typing import Any

from checker.changes.same_code import SameCode
from checker.lang.model import Universe

TWINS = "__quorate_twins__"

Twins = Mapping[str, Mapping[str, type[Any]]]
"""For each file the classes that take the place of its own."""


class TwinLoader(SourceFileLoader):
    """Runs a file, in which some classes are replaced as soon as they are defined."""

    def __init__(self, twins: Twins, name: str, path: str) -> None:
        super().__init__(name, path)
        self.twins = twins.get(path, {})

    def get_code(self, fullname: str) -> CodeType:
        """The code of the module, from its source; nothing is cached in the folder."""
        tree = ast.parse(self.get_data(self.path), self.path)
        tree.body = [one for statement in tree.body for one in (statement, *self._replacing(statement))]
        return compile(tree, self.path, "exec", dont_inherit=True)

    def _replacing(self, statement: ast.stmt) -> Iterator[ast.stmt]:
        if isinstance(statement, ast.ClassDef) and statement.name in self.twins:
            for one in ast.parse(f"{statement.name} = {TWINS}[{statement.name!r}]").body:
                for node in ast.walk(one):
                    ast.copy_location(node, statement)
                yield one

    def exec_module(self, module: ModuleType) -> None:
        """Run the file, with the other version's classes at hand."""
        vars(module)[TWINS] = self.twins
        super().exec_module(module)


def find_twins(modules: Iterable[ModuleType], twin_of: Callable[[ModuleType], ModuleType | None]) -> Twins:
    """The classes of a first import that have an equal class in the other version."""
    same = SameCode()
    twins: dict[str, dict[str, type[Any]]] = {}
    for module in modules:
        twin = twin_of(module)
        if twin is None:
            continue
        twins[str(module.__file__)] = {
            name: other
            for name, cls in _classes_of(module)
            if isinstance(other := getattr(twin, name, None), type) and same.classes(cls, other)
        }
    return twins


def _classes_of(module: ModuleType) -> Iterator[tuple[str, type[Any]]]:
    """The classes that a module defines, without models and protocols: these are what is compared."""
    for name, value in vars(module).items():
        if (
            isinstance(value, type)
            and value.__module__ == module.__name__
            and not issubclass(value, Universe)
        ):
            yield name, value
