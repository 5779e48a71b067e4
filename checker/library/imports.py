"""The import hook that resolves `specs`, `impl`, `checker` and `quorate`, even if a user has folders with
those names.

A user's `specs/` folder precedes the library on `sys.path` and would shadow all of it, so the finder merges
the two packages. Invariants:

- A file has one module object, whichever name it was imported by.
- A user's own modules are found as if Quorate were not installed.
- A module of `specs` that exists in both places is rejected as ambiguous, with both paths in the error.

Commands set `library_first`, so that they run Quorate's modules and never a user's package of the same name.
`quorate.x` is an alias of `checker.x`, and `MOVED` redirects the old paths of released modules.

pytest loads this module in every project, including those that never use Quorate, so it imports only the
standard library.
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
"""The attributes that the `checker` package itself exports; see `checker/__init__.py`."""

MOVED = {
    "checker.assumptions": "checker.surveys.assumptions",
    "checker.budgeted": "checker.surveys.budgeted",
    "checker.choice": "checker.checking.selection",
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
    "checker.judge": "checker.checking.verdicts",
    "checker.lang.containers": "checker.lang.types",
    "checker.lang.declarations": "checker.frontend.declarations",
    "checker.lang.show": "checker.display.show",
    "checker.library.finding": "checker.library.discovery",
    "checker.liveness": "checker.temporal",
    "checker.manifest": "checker.library.manifest",
    "checker.processes": "checker.surveys.processes",
    "checker.prove": "checker.proofs",
    "checker.reference": "checker.explore.reference",
    "checker.refinement": "checker.temporal.refinement",
    "checker.replay": "checker.traces.replay",
    "checker.result.show": "checker.display.show",
    "checker.solve": "checker.proofs.solvers",
    "checker.strict_json": "checker.files.strict_json",
    "checker.symbolic": "checker.proofs.symbolic",
    "checker.symmetry": "checker.explore.symmetry",
    "checker.system": "checker.explore.system",
    "checker.validation": "checker.traces",
    "checker.views": "checker.lang.views",  # never a module itself: this makes `quorate.views` importable
    "checker.why": "checker.result.why",
    "impl.addresses": "impl.network.addresses",
    "impl.archive": "impl.storage.archive",
    "impl.bank": "impl.services.bank",
    "impl.cluster.assembly": "impl.services.assembly",
    "impl.cluster.connection": "impl.http.connection",
    "impl.cluster.draining": "impl.http.draining",
    "impl.cluster.front": "impl.http.server",
    "impl.cluster.notices": "impl.cluster.maintenance",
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
    "impl.services.store.leases": "specs.store.leases",
    "impl.services.store.machine": "specs.store.machine",
    "impl.services.store.operations": "specs.store.operations",
    "impl.simulation.journal": "impl.simulation.schedules",
    "impl.store.passing_time": "impl.services.store.lease_timer",
    "impl.store.stored": "impl.services.store.server_state",
    "impl.store.witness": "impl.services.store.digests",
    "impl.store": "impl.services.store",
    "impl.tables": "specs.store.tables",
    "impl.tls": "impl.network.tls",
    "impl.vitals": "impl.monitoring.metrics",
    "impl.wal": "impl.storage.wal",
    "impl.web": "impl.http.application",
    "impl.whole_files": "impl.storage.atomic_files",
    "impl.write_count": "impl.storage.write_count",
    "impl.asking": "impl.calls",
    "impl.cluster.making": "impl.cluster.creation",
}
"""Maps the old paths of released modules and packages to their current paths."""


class SameName(ImportError):
    """An import is ambiguous: both the library and the user have a module with this name."""


class _Existing(Loader):
    """A loader that makes an already loaded module available under another name."""

    def __init__(self, module: ModuleType) -> None:
        self.module = module
        self.spec = module.__spec__

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Return the existing module, so that its classes are not defined twice."""
        return self.module

    def exec_module(self, module: ModuleType) -> None:
        """Restore the module's `__spec__`, which the import system has just overwritten. No code runs."""
        module.__spec__ = self.spec


class _Joined:
    """A loader for a user's own `checker` package. It adds Quorate's `check` and `simulate` as fallback attributes."""

    def __init__(self, loader: Any) -> None:
        self.loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self.loader, name)

    def exec_module(self, module: ModuleType) -> None:
        """Run the user's package, then install the fallback unless it defines its own `__getattr__`."""
        self.loader.exec_module(module)
        vars(module).setdefault("__getattr__", from_api)


def from_api(name: str) -> Any:
    """Return `check` or `simulate`, importing it on first use."""
    if name in NAMES:
        return getattr(importlib.import_module("checker.api"), name)
    raise AttributeError(f"module 'checker' has no attribute {name!r}")


class LibraryFinder(MetaPathFinder):
    """Finds the modules of the library, and a user's modules in packages of the same names."""

    def __init__(self) -> None:
        self.library_first = False
        self.loaded: dict[str, ModuleType] = {}
        """The files currently being loaded by path, with their modules."""
        self.folders: list[str] = []
        """Folders outside `sys.path` that contain a user's packages."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Find a module of Quorate's packages, or a file that is being loaded by path. Return None for all others."""
        top, _, rest = name.partition(".")
        if top == ALIAS and rest:
            return _find_alias(name, "checker." + rest)
        if name == ALIAS and PathFinder.find_spec(name) is None:  # a bare checkout, or the static site
            return spec_from_file_location(name, os.path.join(ROOT, "checker", "quorate.py"))
        if top in PACKAGES:
            spec = self._inside(name, path or ()) if rest else self._package(name)
            if rest and (spec is None or _is_emptied(spec)):
                return _moved(name)
        else:
            spec = PathFinder.find_spec(name, path) if self._may_be_loaded(name) else None
        return self.deduplicate(name, spec)

    def _may_be_loaded(self, name: str) -> bool:
        file = name.rpartition(".")[2] + ".py"
        return any(os.path.basename(path) == file for path in self.loaded)

    def deduplicate(self, name: str, found: ModuleSpec | None) -> ModuleSpec | None:
        """Avoid loading a file twice: if it is already being loaded by path, return an alias of that module.

        Otherwise return `found` unchanged.
        """
        if found is None or not found.origin or not self.loaded:
            return found
        module = self.loaded.get(os.path.realpath(found.origin))
        return found if module is None else ModuleSpec(name, _Existing(module))

    def _package(self, name: str) -> ModuleSpec | None:
        """Find a top-level package such as `specs`, and extend its search path with all other folders of that name."""
        library_spec = PathFinder.find_spec(name, [ROOT])
        spec = library_spec if self.library_first else PathFinder.find_spec(name)
        if spec is None or spec.loader is None or spec.origin is None:  # a folder without __init__.py
            spec = library_spec
        if spec is not None:
            spec.submodule_search_locations = self.places(name)
            if name == "checker" and spec.origin and not _within(spec.origin, ROOT):
                spec.loader = cast(Any, _Joined(spec.loader))
        return spec

    def places(self, package: str) -> list[str]:
        """Return the folders of a package in search order."""
        tail = package.split(".")
        user_roots = [
            root
            for root in (*self.folders, *(entry or os.getcwd() for entry in sys.path))
            if os.path.isdir(os.path.join(root, *tail)) and _is_theirs(root)
        ]
        roots = [ROOT, *user_roots] if self.library_first else [*user_roots, ROOT]
        folders = (os.path.join(root, *tail) for root in roots)
        return list(dict.fromkeys(folder for folder in folders if os.path.isdir(folder)))

    def _inside(self, name: str, path: Sequence[str]) -> ModuleSpec | None:
        """Find a submodule of one of the merged packages."""
        package = name.rpartition(".")[0]
        library_folder = os.path.join(ROOT, *package.split("."))
        if self.library_first:  # nothing can hide a module of the library, so `places` need not scan sys.path
            spec = PathFinder.find_spec(name, [library_folder])
            if spec is not None and spec.submodule_search_locations is None:
                return spec
        folders = list(dict.fromkeys((*self.places(package), *path)))
        spec = PathFinder.find_spec(name, folders)
        if spec is None:
            return None
        if spec.submodule_search_locations is not None:
            if (
                spec.loader is None or spec.origin is None
            ):  # a namespace package: prefer the library's regular package
                spec = PathFinder.find_spec(name, [library_folder]) or spec
            spec.submodule_search_locations = self.places(name) or spec.submodule_search_locations
        elif not self.library_first and spec.origin and not _within(spec.origin, ROOT):
            _refuse_two(name, spec.origin)
        return spec


def _same(name: str, other: str) -> ModuleSpec:
    return ModuleSpec(name, _Existing(importlib.import_module(other)))


def _find_alias(name: str, target: str) -> ModuleSpec | None:
    """Alias the module `target` if it exists. Returning None lets a misspelt `from quorate import X` fail as usual."""
    try:
        return _same(name, target)
    except ModuleNotFoundError as error:
        if error.name != target:
            raise
        return None


def _moved(name: str) -> ModuleSpec | None:
    """Resolve the old path of a moved module to an alias of the current module; None if it has not moved."""
    return next(
        (
            _same(name, new + name[len(old) :])
            for old, new in MOVED.items()
            if f"{name}.".startswith(f"{old}.")
        ),
        None,
    )


def _is_emptied(spec: ModuleSpec) -> bool:
    """True for a leftover folder of a removed package: an update leaves it with nothing but `__pycache__`."""
    folders = spec.submodule_search_locations or ()
    return spec.origin is None and all(_within(folder, ROOT) for folder in folders)


def _refuse_two(name: str, user_file: str) -> None:
    """Raise SameName if a user's module has the same name as one in the library.

    A program that does not use the library gets no error.
    """
    library_file = os.path.join(ROOT, *name.split(".")) + ".py"
    if (
        not os.path.isfile(library_file)
        or os.path.samefile(library_file, user_file)
        or "checker.lang" not in sys.modules
    ):
        return
    if not name.startswith("specs.") and not _within(_importer(), ROOT):
        return  # only the library itself imports its own `impl` and `checker`
    raise SameName(
        f"`{name}` is the name of two files: {user_file} and {library_file}. An import cannot tell them apart. "
        f"Rename {user_file}; the library keeps its name.",
        name=name,
        path=user_file,
    )


def _importer() -> str:
    """Return the file that contains the import statement being executed."""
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
    """True if a folder contains neither this nor any other copy of Quorate."""
    return not os.path.isfile(os.path.join(root, "checker", "lang", "model.py"))


def finder() -> LibraryFinder:
    """Return the process-wide finder, installing it at the front of `sys.meta_path` on first use."""
    for candidate in sys.meta_path:
        if type(candidate).__name__ == LibraryFinder.__name__:
            return cast(LibraryFinder, candidate)
    new_finder = LibraryFinder()
    sys.meta_path.insert(0, new_finder)
    for name in PACKAGES:
        module: Any = sys.modules.get(name)
        if module is not None:  # imported before; a single file becomes a package
            module.__path__ = new_finder.places(name)
    return new_finder


def put_library_first() -> None:
    """Make `checker`, `specs` and `impl` resolve to Quorate's packages, whatever the current folder contains."""
    finder().library_first = True


@contextmanager
def loaded_by_path(file: str, module: ModuleType) -> Iterator[None]:
    """Register a file while it is loaded by path, so that importing it by name returns the same `module`.

    The package that contains the file also becomes importable.
    """
    library_finder, folder = finder(), _root_of_package(file)
    library_finder.loaded[file] = module
    if folder is not None and folder not in library_finder.folders:
        library_finder.folders.append(folder)
    try:
        yield
    finally:
        del library_finder.loaded[file]


def _root_of_package(file: str) -> str | None:
    """Return the parent of the `specs/`, `impl/` or `checker/` folder that contains a file, or None."""
    parent = os.path.dirname(file)
    while parent != os.path.dirname(parent):
        if os.path.basename(parent) in PACKAGES:
            return os.path.dirname(parent)
        parent = os.path.dirname(parent)
    return None
