"""What `specs`, `impl`, `checker` and `quorate` mean in an import statement, whatever folders a user has.

A folder `specs/` beside a user's tests comes before the library on Python's path, and would hide all of it.  So a finder joins
the two: a name that only one of them has is found there.  The rules it keeps: a file has one module object, whichever name led
to it; a user's own modules are found as if Quorate were not there; and a module of `specs` that both have is refused with both
places, since either may be meant.  Commands ask for `library_first`: they run the library's own modules and no user's package.

`quorate` is another name of `checker`; the modules that released versions had elsewhere are in `MOVED`.
This module is loaded wherever pytest runs, in projects that never use Quorate too: it needs the standard library alone.
"""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import spec_from_file_location
from types import ModuleType
from typing import Any, cast

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
"""The folder that holds the library: a checkout, or site-packages."""

PACKAGES = ("checker", "impl", "specs")
ALIAS = "quorate"

NAMES = ("check", "simulate")
"""What `checker` itself has; see `checker/__init__.py`."""

MOVED = {
    "checker.assumptions": "checker.surveys.assumptions",
    "checker.budgeted": "checker.surveys.budgeted",
    "checker.choice": "checker.checking.choice",
    "checker.cli.ordeals": "checker.cli.simulate_cluster",
    "checker.comparison": "checker.surveys.comparison",
    "checker.compile": "checker.compiler",
    "checker.conclusion": "checker.traces.conclusion",
    "checker.constants": "checker.library.constants",
    "checker.engines": "checker.checking.engines",
    "checker.everything": "checker.surveys.whole_library",
    "checker.history.bank": "checker.history.objects.bank",
    "checker.history.catalogue": "checker.history.objects.catalogue",
    "checker.history.cells": "checker.history.objects.registers",
    "checker.history.others": "checker.history.objects.catalogue",
    "checker.history.transactions": "checker.history.objects.transactions",
    "checker.interpret": "checker.compiler.interpreter",
    "checker.ir": "checker.compiler.ir",
    "checker.judge": "checker.checking.judge",
    "checker.lang.containers": "checker.lang.types",
    "checker.lang.declarations": "checker.lang.declarations",
    "checker.lang.show": "checker.lang.show",
    "checker.liveness": "checker.temporal",
    "checker.manifest": "checker.library.manifest",
    "checker.processes": "checker.surveys.processes",
    "checker.prove": "checker.proofs",
    "checker.reference": "checker.explore.reference",
    "checker.refinement": "checker.temporal.refinement",
    "checker.replay": "checker.traces.replay",
    "checker.result.show": "checker.lang.show",
    "checker.solve": "checker.proofs.solvers",
    "checker.strict_json": "checker.files.strict_json",
    "checker.symbolic": "checker.proofs.symbolic",
    "checker.symmetry": "checker.explore.symmetry",
    "checker.system": "checker.explore.system",
    "checker.validation": "checker.traces",
    "checker.why": "checker.result.why",
    "impl.addresses": "impl.network.addresses",
    "impl.archive": "impl.storage.archive",
    "impl.bank": "impl.services.bank",
    "impl.cluster.assembly": "impl.services.assembly",
    "impl.cluster.connection": "impl.http.connection",
    "impl.cluster.draining": "impl.http.draining",
    "impl.cluster.front": "impl.http.server",
    "impl.cluster.notices": "impl.cluster.upkeep",
    "impl.cluster.pid_files": "impl.cluster.files",
    "impl.cluster.server": "impl.http.server",
    "impl.cluster.settings_text": "impl.cluster.settings_editor",
    "impl.cluster.transports": "impl.http.connection",
    "impl.disk": "impl.storage.disk",
    "impl.file_errors": "impl.storage.file_errors",
    "impl.frames": "impl.network.frames",
    "impl.greetings": "impl.network.greetings",
    "impl.health": "impl.http.health",
    "impl.http_requests": "impl.http.requests",
    "impl.inbox": "impl.network.messages",
    "impl.integrity": "impl.storage.integrity",
    "impl.journal": "impl.storage.journal",
    "impl.journal_reader": "impl.storage.journal_reader",
    "impl.line": "impl.network.frames",
    "impl.links": "impl.network.links",
    "impl.listener": "impl.network.listener",
    "impl.listing": "impl.http.listing",
    "impl.logs": "impl.monitoring.logs",
    "impl.metrics": "impl.monitoring.metrics",
    "impl.names": "impl.http.names",
    "impl.openapi": "impl.http.openapi",
    "impl.outbox": "impl.network.messages",
    "impl.peers": "impl.network.peers",
    "impl.reading": "impl.storage.journal_reader",
    "impl.reconnection": "impl.network.reconnection",
    "impl.replicas.answering": "impl.services.replicas.reply_service",
    "impl.replicas": "impl.services.replicas",
    "impl.simulation.journal": "impl.simulation.schedules",
    "impl.store.passing_time": "impl.services.store.lease_timer",
    "impl.store.stored": "impl.services.store.server_state",
    "impl.store.witness": "impl.services.store.digests",
    "impl.store": "impl.services.store",
    "impl.tls": "impl.network.tls",
    "impl.vitals": "impl.monitoring.metrics",
    "impl.wal": "impl.storage.wal",
    "impl.web": "impl.http.application",
    "impl.whole_files": "impl.storage.atomic_files",
    "impl.write_count": "impl.storage.write_count",
    "impl.asking": "impl.calls",
    "impl.cluster.making": "impl.cluster.creation",
}
"""Modules and packages of released versions, and where they are now."""


class SameName(ImportError):
    """A module of the library and a user's file have one name, and an import statement cannot tell them apart."""


class _Existing(Loader):
    """A loader that gives a module which is there already another name."""

    def __init__(self, module: ModuleType) -> None:
        self.module = module
        self.spec = module.__spec__

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """The module itself, so that its classes exist once."""
        return self.module

    def exec_module(self, module: ModuleType) -> None:
        """Nothing is run again; the import system has just replaced the module's own spec."""
        module.__spec__ = self.spec


class _Joined:
    """The loader of a user's own package `checker`, which gets the names of the library that it lacks."""

    def __init__(self, loader: Any) -> None:
        self.loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self.loader, name)

    def exec_module(self, module: ModuleType) -> None:
        """Run the user's package as ever."""
        self.loader.exec_module(module)
        vars(module).setdefault("__getattr__", from_api)


def from_api(name: str) -> Any:
    """`check` or `simulate`, imported on first use."""
    if name in NAMES:
        return getattr(importlib.import_module("checker.api"), name)
    raise AttributeError(f"module 'checker' has no attribute {name!r}")


class LibraryFinder(MetaPathFinder):
    """Finds the modules of the library, and a user's modules in packages of the same names."""

    def __init__(self) -> None:
        self.library_first = False
        self.loaded: dict[str, ModuleType] = {}
        """Files that are loaded by path at the moment, under names of their own."""
        self.folders: list[str] = []
        """Folders outside Python's path that hold a user's packages."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Where a module is; None for all names but those of the library, and of files that are being loaded."""
        top, _, rest = name.partition(".")
        if top == ALIAS and rest:
            return _same(name, "checker." + rest)
        if name == ALIAS and PathFinder.find_spec(name) is None:  # a bare checkout, or the static site
            return spec_from_file_location(name, os.path.join(ROOT, "checker", "quorate.py"))
        if top in PACKAGES:
            found = self._inside(name, path or ()) if rest else self._package(name)
            if rest and (found is None or _is_emptied(found)):
                return _moved(name)
        else:
            found = PathFinder.find_spec(name, path) if self._may_be_loaded(name) else None
        return self.deduplicate(name, found)

    def _may_be_loaded(self, name: str) -> bool:
        file = name.rpartition(".")[2] + ".py"
        return any(os.path.basename(path) == file for path in self.loaded)

    def deduplicate(self, name: str, found: ModuleSpec | None) -> ModuleSpec | None:
        """The module itself where the file is one that is loaded already."""
        if found is None or not found.origin or not self.loaded:
            return found
        there = self.loaded.get(os.path.realpath(found.origin))
        return found if there is None else ModuleSpec(name, _Existing(there))

    def _package(self, name: str) -> ModuleSpec | None:
        """`specs` itself: the package that Python would import, with the places of all others of that name."""
        ours = PathFinder.find_spec(name, [ROOT])
        found = ours if self.library_first else PathFinder.find_spec(name)
        if found is None or found.loader is None or found.origin is None:  # a folder without __init__.py
            found = ours
        if found is not None:
            found.submodule_search_locations = self.places(name)
            if name == "checker" and found.origin and not _within(found.origin, ROOT):
                found.loader = cast(Any, _Joined(found.loader))
        return found

    def places(self, package: str) -> list[str]:
        """The folders of a package, in the order in which they are searched."""
        tail = package.split(".")
        theirs = [
            root
            for root in (*self.folders, *(entry or os.getcwd() for entry in sys.path))
            if _is_theirs(root)
        ]
        roots = [ROOT, *theirs] if self.library_first else [*theirs, ROOT]
        folders = (os.path.join(root, *tail) for root in roots)
        return list(dict.fromkeys(folder for folder in folders if os.path.isdir(folder)))

    def _inside(self, name: str, path: Sequence[str]) -> ModuleSpec | None:
        """A module in one of the packages."""
        package = name.rpartition(".")[0]
        places = list(dict.fromkeys((*self.places(package), *path)))
        found = PathFinder.find_spec(name, places)
        if found is None:
            return None
        if found.submodule_search_locations is not None:
            if (
                found.loader is None or found.origin is None
            ):  # the library's has an __init__.py, and this none
                found = PathFinder.find_spec(name, [os.path.join(ROOT, *package.split("."))]) or found
            found.submodule_search_locations = self.places(name) or found.submodule_search_locations
        elif not self.library_first and found.origin and not _within(found.origin, ROOT):
            _refuse_two(name, found.origin)
        return found


def _same(name: str, other: str) -> ModuleSpec:
    return ModuleSpec(name, _Existing(importlib.import_module(other)))


def _moved(name: str) -> ModuleSpec | None:
    """A module of a released version, under the name that it has now."""
    return next(
        (
            _same(name, new + name[len(old) :])
            for old, new in MOVED.items()
            if f"{name}.".startswith(f"{old}.")
        ),
        None,
    )


def _is_emptied(found: ModuleSpec) -> bool:
    """Whether a package is a folder that the library no longer has: an update leaves it with nothing but `__pycache__`."""
    folders = found.submodule_search_locations or ()
    return found.origin is None and all(_within(folder, ROOT) for folder in folders)


def _refuse_two(name: str, theirs: str) -> None:
    """Raise SameName where the library has a module of this name too, and the program uses the library."""
    ours = os.path.join(ROOT, *name.split(".")) + ".py"
    if not os.path.isfile(ours) or os.path.samefile(ours, theirs) or "checker.lang" not in sys.modules:
        return
    if not name.startswith("specs.") and not _within(_importer(), ROOT):
        return  # only the library itself imports its own `impl` and `checker`
    raise SameName(
        f"`{name}` is the name of two files: {theirs} and {ours}. An import cannot tell them apart. "
        f"Rename {theirs}; the library keeps its name.",
        name=name,
        path=theirs,
    )


def _importer() -> str:
    """The file whose import statement is being followed."""
    frame = sys._getframe(1)
    while frame.f_back is not None and (
        os.path.dirname(frame.f_code.co_filename) == os.path.dirname(__file__)
        or "importlib" in frame.f_code.co_filename
    ):
        frame = frame.f_back
    return frame.f_code.co_filename


def _within(file: str, folder: str) -> bool:
    return os.path.realpath(file).startswith(os.path.realpath(folder) + os.sep)


def _is_theirs(root: str) -> bool:
    """Whether a folder is neither the library's nor that of another copy of it."""
    return not os.path.isfile(os.path.join(root, "checker", "lang", "model.py"))


def finder() -> LibraryFinder:
    """The one finder of this process, first among all."""
    for each in sys.meta_path:
        if type(each).__name__ == LibraryFinder.__name__:
            return cast(LibraryFinder, each)
    made = LibraryFinder()
    sys.meta_path.insert(0, made)
    for name in PACKAGES:
        there: Any = sys.modules.get(name)
        if there is not None:  # imported before; a single file becomes a package
            there.__path__ = made.places(name)
    return made


def put_library_first() -> None:
    """For commands: `checker`, `specs` and `impl` are the library's, whatever the current folder holds."""
    finder().library_first = True


@contextmanager
def loaded_by_path(file: str, module: ModuleType) -> Iterator[None]:
    """While a file runs: an import of that file by a name gives the same module, and its package is found."""
    known, folder = finder(), _root_of_package(file)
    known.loaded[file] = module
    if folder is not None and folder not in known.folders:
        known.folders.append(folder)
    try:
        yield
    finally:
        del known.loaded[file]


def _root_of_package(file: str) -> str | None:
    """The folder that holds a user's `specs/`, `impl/` or `checker/` in which a file lies."""
    parent = os.path.dirname(file)
    while parent != os.path.dirname(parent):
        if os.path.basename(parent) in PACKAGES:
            return os.path.dirname(parent)
        parent = os.path.dirname(parent)
    return None
