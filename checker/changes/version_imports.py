"""Imports a second version of a spec, so that both versions share their unchanged classes.

    twins ──► first import ──► which classes say the same? ──► second import, with the other version's classes

States of two versions can be compared only if they are made of the same classes.  So a class that a version leaves as
it was is replaced by that of the other version, before anything further down in the file uses it.  Models are not
replaced, for they are what is compared.

A file of another revision finds the modules of that revision, and of `checker` the one that runs.
"""

from __future__ import annotations

import ast
import itertools
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib.abc import MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from attrs import field, frozen

from checker.changes.same_code import SameCode
from checker.lang.model import Universe
from checker.library.finding import load_file
from checker.library.imports import PACKAGES, finder
from checker.library.separation import rename_module

OURS = ("checker", "quorate", "impl")
"""The packages that are imported only once and shared by all revisions of a spec."""

TWINS = "__quorate_twins__"

Twins = Mapping[str, Mapping[str, type[Any]]]
"""For each file the classes that take the place of its own."""


class _Loader(SourceFileLoader):
    """Runs a file, in which some classes are replaced as soon as they are defined."""

    def __init__(self, name: str, path: str, twins: Mapping[str, type[Any]]) -> None:
        super().__init__(name, path)
        self.twins = twins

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


def import_beside(file: Path, spec: str, twin: ModuleType) -> ModuleType:
    """Import a file whose classes are those of another module, where they say the same."""

    def load(twins: Twins) -> list[ModuleType]:
        return [load_file(file, spec, lambda name, path: _Loader(name, path, twins.get(path, {})))]

    return _twice(load, lambda _: twin)


def import_revision(
    file: Path, spec: str, snapshot: Path, repository: Path, twin: ModuleType | None
) -> ModuleType:
    """Import a file of another revision; modules of the repository that were imported before are their twins.

    `twin` is that of the file itself, where it is known.
    """
    known = [(getattr(one, "__file__", None), one) for one in [*sys.modules.values()]]
    present = {os.path.realpath(place): one for place, one in known if place}

    def load(twins: Twins) -> list[ModuleType]:
        with _revision(snapshot, repository, file.parent, twins) as found:
            main = load_file(file, spec, lambda name, path: _Loader(name, path, twins.get(path, {})))
        return [main, *found]

    def twin_of(module: ModuleType) -> ModuleType | None:
        place = Path(module.__file__ or "").resolve()
        if twin is not None and place == file.resolve():
            return twin
        return present.get(str(repository / place.relative_to(snapshot)))

    return _twice(load, twin_of)


def _twice(
    load: Callable[[Twins], list[ModuleType]], twin_of: Callable[[ModuleType], ModuleType | None]
) -> ModuleType:
    """What a second import gives, after the first one has shown which classes say the same."""
    same = SameCode()
    twins: dict[str, dict[str, type[Any]]] = {}
    for module in load({}):
        twin = twin_of(module)
        if twin is None:
            continue
        twins[str(module.__file__)] = {
            name: other
            for name, cls in _classes_of(module)
            if isinstance(other := getattr(twin, name, None), type) and same.classes(cls, other)
        }
    return load(twins)[0]


def _classes_of(module: ModuleType) -> Iterator[tuple[str, type[Any]]]:
    """The classes that a module defines, without models and protocols: these are what is compared."""
    for name, value in vars(module).items():
        if (
            isinstance(value, type)
            and value.__module__ == module.__name__
            and not issubclass(value, Universe)
        ):
            yield name, value


# -- modules of a revision ------------------------------------------------------------------------

_numbers = itertools.count(1)


@frozen
class _RevisionFinder(MetaPathFinder):
    """Finds modules among the files of a revision, before all others."""

    snapshot: Path
    repository: Path
    roots: Sequence[str]
    twins: Twins
    found: dict[str, ModuleSpec] = field(factory=dict)

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Where a module of the revision is; None for all others."""
        top = name.partition(".")[0]
        if top in OURS:
            return None
        made = PathFinder.find_spec(name, list(path) if path else list(self.roots))
        if made is None or not self._is_here(made):
            return None
        if top in PACKAGES and made.submodule_search_locations is not None:
            library = (one for one in finder().places(name) if not Path(one).is_relative_to(self.repository))
            made.submodule_search_locations = [*made.submodule_search_locations, *library]
        if made.origin is None:
            return made
        loaded = finder().loaded.get(os.path.realpath(made.origin))
        if loaded is not None:
            return finder()._once(name, made)
        places = made.submodule_search_locations
        loader = _Loader(name, made.origin, self.twins.get(made.origin, {}))
        made = spec_from_file_location(name, made.origin, loader=loader, submodule_search_locations=places)
        assert made is not None
        self.found[name] = made
        return made

    def _is_here(self, made: ModuleSpec) -> bool:
        places = [made.origin] if made.origin else list(made.submodule_search_locations or ())
        return any(Path(place).resolve().is_relative_to(self.snapshot) for place in places if place)


@contextmanager
def _revision(snapshot: Path, repository: Path, folder: Path, twins: Twins) -> Iterator[list[ModuleType]]:
    """While it lasts, the modules of a repository are those of a revision; afterwards these have names of their own."""
    here = [Path(entry or os.getcwd()).resolve() for entry in sys.path]
    inside = [snapshot / one.relative_to(repository) for one in here if one.is_relative_to(repository)]
    roots = dict.fromkeys(map(str, (folder.resolve(), snapshot, *inside)))
    ours = _RevisionFinder(snapshot, repository, list(roots), twins)
    tops = {one.name.removesuffix(".py") for root in roots for one in Path(root).iterdir()} - {
        *OURS,
        *PACKAGES,
    }
    aside = {
        name: module
        for name, module in sys.modules.items()
        if _varies(name, module, repository) or name.partition(".")[0] in tops
    }
    for name in aside:
        del sys.modules[name]
    sys.meta_path.insert(0, ours)
    found: list[ModuleType] = []
    try:
        yield found
    finally:
        sys.meta_path.remove(ours)
        number = next(_numbers)
        for name in [name for name, module in sys.modules.items() if _varies(name, module, snapshot)]:
            if name in ours.found:
                module = sys.modules.pop(name)
                found.append(module)
                rename_module(module, f"quorate_revision_{number}.{name}")
            elif "." in name or name in PACKAGES:
                sys.modules.pop(name)  # a folder without __init__.py
        sys.modules.update(aside)


def _varies(name: str, module: ModuleType | None, folder: Path) -> bool:
    """Whether a module is one of a folder's own, and may be another one in another revision."""
    if name.partition(".")[0] in (*OURS, "__main__"):
        return False
    places = [getattr(module, "__file__", None)]
    if places == [None]:
        places = [*getattr(module, "__path__", ())]
    paths = [Path(place).resolve() for place in places if place]
    return any(one.is_relative_to(folder) and "site-packages" not in one.parts for one in paths)
