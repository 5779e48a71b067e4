"""The import hook that keeps Quorate's modules apart from a user's `specs`, `impl` and `checker`.

The library's folders `specs` and `impl` are loaded as `quorate.specs` and `quorate.impl`. In Quorate's own code,
`from specs.x import y` always means `quorate.specs.x`. Anywhere else, `specs.x` is the user's module if there is one, and
otherwise an alias of `quorate.specs.x`. So the library takes no name from users, and each of its modules is loaded once.

`checker` keeps its name, and `quorate.x` is an alias of `checker.x`. A user's `checker` package is merged with it, and a
module that both have is an error.

This module is loaded by path, before Quorate's packages can be imported, so it imports only the standard library.
"""

import builtins
import importlib
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import spec_from_file_location
from operator import methodcaller
from pathlib import Path
from types import CodeType, FrameType, ModuleType
from typing import cast

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
"""The folder that holds the library: a checkout, or site-packages."""

NESTED = ("impl", "specs")
"""The packages that are loaded inside `quorate`."""

PACKAGES = ("checker", *NESTED)
ALIAS = "quorate"

_FOLDERS = tuple(os.path.join(root, name, "") for root in {ROOT, os.path.realpath(ROOT)} for name in PACKAGES)


class SameName(ImportError):
    """An import is ambiguous: both Quorate and the user have a module with this name."""

    advice = "Rename your file or its package: Quorate needs this name."

    @classmethod
    def between(cls, name: str, user_file: str, own_file: str, advice: str = advice) -> SameName:
        """Build the error. `advice` says how to resolve it."""
        error = cls(
            f"`{name}` is the name of two files: {user_file} and {own_file}", name=name, path=user_file
        )
        error.advice = advice
        error.add_note(advice)
        return error


# -- Quorate's own imports --


def own_name(name: str) -> str:
    """Return the name under which a module of Quorate is loaded: `specs.x` gives `quorate.specs.x`."""
    return f"{ALIAS}.{name}" if name.partition(".")[0] in NESTED else name


def import_own(name: str) -> ModuleType:
    """Import a module of Quorate, and never a user's module of the same name."""
    return _require_own(name, importlib.import_module(own_name(name)))


def _require_own(name: str, module: ModuleType) -> ModuleType:
    if name.startswith("checker.") and not is_own(module):
        own_file = os.path.join(ROOT, *name.split(".")) + ".py"
        if module.__file__ and os.path.isfile(own_file) and not os.path.samefile(own_file, module.__file__):
            raise SameName.between(name, module.__file__, own_file)
    return module


def _import(
    name: str,
    globals: Mapping[str, object] | None = None,
    locals: Mapping[str, object] | None = None,
    fromlist: Sequence[str] = (),
    level: int = 0,
) -> ModuleType:
    """Execute an import statement of Quorate's own code, which always has the form `from specs.x import y`.

    `pickle` also calls this function, without a `fromlist`, and may mean a user's module.
    """
    if level or not fromlist:
        return builtins.__import__(name, globals, locals, fromlist, level)
    return _require_own(name, builtins.__import__(own_name(name), globals, locals, fromlist))


OWN_GLOBALS = {"__builtins__": {**vars(builtins), "__import__": _import}}
"""What Quorate's modules start with. Other modules keep Python's `__import__`."""


def is_own(module: object) -> bool:
    """True for a module from the folders of this copy of Quorate."""
    return str(getattr(module, "__file__", "")).startswith(_FOLDERS)


# -- loaders --


class _OwnLoader(SourceFileLoader):
    """Loads a module of Quorate."""

    def exec_module(self, module: ModuleType) -> None:
        """Run the module so that it imports Quorate's modules only."""
        vars(module).update(OWN_GLOBALS)
        super().exec_module(module)


class _Alias(Loader):
    """Makes the module that `load` returns available under another name. `file` is its source, if known."""

    def __init__(self, load: Callable[[], ModuleType], file: str | None = None) -> None:
        self.load = load
        self.file = file

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Return the existing module, so that its classes are not defined twice."""
        module = self.load()
        self.spec = module.__spec__
        # A package may export a function under the name of a submodule. Importing that by its alias would replace it.
        for name, value in list(vars(module).items()):
            if sys.modules.get(f"{module.__name__}.{name}", value) is not value:
                sys.modules[f"{spec.name}.{name}"] = sys.modules[f"{module.__name__}.{name}"]
        return module

    def exec_module(self, module: ModuleType) -> None:
        """Restore the module's `__spec__`, which the import system has just overwritten. No code runs."""
        module.__spec__ = self.spec

    def get_code(self, name: str) -> CodeType | None:
        """Return the module's code, for `python -m`."""
        return SourceFileLoader(name, self.file).get_code(name) if self.file else None


class _FileOverFolder(ModuleSpec):
    """A user's file, such as `specs/store.py`, with the name of one of Quorate's folders.

    It gets an empty `__path__`, or Python would not even search for `specs.store.machine`.
    """

    def __init__(self, spec: ModuleSpec) -> None:
        super().__init__(spec.name, spec.loader, origin=spec.origin, is_package=True)
        self.has_location = spec.has_location

    @property
    def parent(self) -> str:
        """The package of relative imports: that of a file, in spite of the `__path__`."""
        return self.name.rpartition(".")[0]


# -- the finder --


class LibraryFinder(MetaPathFinder):
    """Finds the modules of Quorate, and a user's modules in packages of the same names."""

    def __init__(self) -> None:
        self.library_first = False
        """True if Quorate's `checker` precedes the user's, as it must in commands."""
        self.loaded: dict[str, ModuleType] = {}
        """The files currently being loaded by path, with their modules."""
        self.folders: list[str] = []
        """Folders outside `sys.path` that contain a user's packages."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Find a module of Quorate's packages, or a file that is being loaded by path. Return None for all others."""
        top, _, rest = name.partition(".")
        if top == ALIAS and rest.partition(".")[0] in NESTED:
            return self.deduplicate(name, _find_own(name))
        if name == "quorate.views":  # the only public name that is a module
            return _find_alias(name, "checker.lang.views")
        if top == ALIAS and rest:
            return _find_alias(name, "checker." + rest)
        if name == ALIAS and PathFinder.find_spec(name) is None:  # a bare checkout, or the static site
            return spec_from_file_location(name, os.path.join(ROOT, "checker", "quorate.py"))
        if top in NESTED:
            return self.find_users(name, path) or _find_fallback(name)
        if top == "checker":
            return self._find_checker(name, path)
        return self.deduplicate(name, PathFinder.find_spec(name, path)) if self._may_be_loaded(name) else None

    def find_own_module(self, name: str) -> ModuleType | None:
        """Return a module that has been imported already, unless it is a user's. The pytest plugin calls this."""
        module = sys.modules.get(name)
        return module if is_own(module) else None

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
        return found if module is None else ModuleSpec(name, _Alias(lambda: module))

    def roots(self) -> list[str]:
        """Return the folders in which a user's top-level packages may be, in search order."""
        return [root for root in map(os.path.abspath, (*self.folders, *sys.path)) if _is_theirs(root)]

    def find_users(self, name: str, path: Sequence[str] | None) -> ModuleSpec | None:
        """Find a module as if Quorate were not installed. `path` is that of its package."""
        parts = name.split(".")
        folders = [folder for folder in path or () if _is_theirs(folder + f"{os.sep}.." * (len(parts) - 1))]
        folders += filter(os.path.exists, (os.path.join(root, *parts[:-1]) for root in self.roots()))
        # The later finders include pytest's, which rewrites assertions, and those of editable installs.
        others = sys.meta_path[sys.meta_path.index(finder()) + 1 :]
        specs = (other.find_spec(name, list(dict.fromkeys(folders))) for other in others)
        spec = self.deduplicate(name, next(filter(None, specs), None))
        if spec and spec.submodule_search_locations is None and os.path.isdir(os.path.join(ROOT, *parts)):
            return _FileOverFolder(spec)
        return spec

    def _find_checker(self, name: str, path: Sequence[str] | None) -> ModuleSpec | None:
        own = self.deduplicate(name, _find_own(name))
        users = None if own and self.library_first else self.find_users(name, path)
        if users is None or (own and users.loader is None):  # a folder without `__init__.py` defines nothing
            return own
        if name == "checker":
            first = PathFinder.find_spec(name)
            if first and first.origin != users.origin:  # Quorate's comes first, as in a command's workers
                return own
        return users


def _find_own(name: str) -> ModuleSpec | None:
    """Find a module in Quorate's folders. An update may leave a folder with only `__pycache__`, which is none."""
    file = find_source(ROOT, name.removeprefix(f"{ALIAS}."))
    return spec_from_file_location(name, file, loader=_OwnLoader(name, file)) if file else None  # type: ignore[arg-type]  # typeshed asks for `load_module`, which 3.15 lacks


def find_source(root: str | Path, name: str) -> str | None:
    """Return the file of a module or regular package below the folder `root`, or None."""
    spec = PathFinder.find_spec(name.rpartition(".")[2], [os.path.join(root, *name.split(".")[:-1])])
    return spec.origin if spec else None


def _find_fallback(name: str) -> ModuleSpec | None:
    """Find the library's module for a name in `specs` or `impl` that the user does not have.

    A package is loaded again instead of aliased, so that a user's modules never become attributes of the
    library's. That is safe because the library's `__init__.py` files define nothing.
    """
    spec = _find_own(name)
    if spec is None or spec.origin is None or spec.submodule_search_locations is not None:
        return spec
    for folder in _importing_project():
        if _is_theirs(folder) and (user_file := find_source(folder, name)):
            advice = (
                f"For your file, add {folder} to PYTHONPATH. For the library's, import `{own_name(name)}`."
            )
            raise SameName.between(name, user_file, spec.origin, advice)
    return ModuleSpec(name, _Alias(lambda: import_own(name), spec.origin), origin=spec.origin)


def _importing_project() -> Iterator[Path]:
    """Yield the folders above the file that is importing, up to the root of its project.

    They may be missing from `sys.path`, as in `python specs/ours.py`. Without Quorate the import would then fail, so it
    must not silently get the library's module instead.
    """
    machinery = ("<frozen ", os.path.dirname(importlib.__file__), *_FOLDERS)
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame.f_code.co_filename.startswith(machinery):
        frame = frame.f_back
    for folder in Path(frame.f_code.co_filename).absolute().parents if frame else ():
        yield folder
        if not _is_theirs(folder) or os.path.exists(folder / ".git"):
            return


def _find_alias(name: str, target: str) -> ModuleSpec | None:
    """Alias the module `target` if it exists. Returning None lets a misspelt `from quorate import X` fail as usual."""
    try:
        module = import_own(target)
    except ModuleNotFoundError as error:
        if error.name != target:
            raise
        return None
    return ModuleSpec(name, _Alias(lambda: module))


def _is_theirs(root: str | Path) -> bool:
    """True if a folder contains neither this nor any other copy of Quorate."""
    return not os.path.isfile(os.path.join(root, "checker", "library", "imports.py"))


def finder() -> LibraryFinder:
    """Return the process-wide finder, installing it at the front of `sys.meta_path` on first use."""
    for candidate in sys.meta_path:
        if type(candidate).__name__ == LibraryFinder.__name__:
            return cast(LibraryFinder, candidate)
    new_finder = LibraryFinder()
    sys.meta_path.insert(0, new_finder)
    for name, module in list(sys.modules.items()):
        if name in NESTED and is_own(module):
            # Its `__init__.py` is installing the hook. Python prefers it to a user's folder without one, so search again.
            del sys.modules[name]
            importlib.import_module(name)
        elif name.partition(".")[0] in PACKAGES and os.path.isdir(os.path.join(ROOT, *name.split("."))):
            vars(module).setdefault("__path__", [])  # see `_FileOverFolder`
    return new_finder


def put_library_first() -> None:
    """Make `checker` resolve to Quorate's package, whatever the current folder contains."""
    finder().library_first = True


def forget_fallbacks() -> None:
    """Free the names in `specs` and `impl` that stand for the library's modules, for a project that may have its own."""
    # This may run in a step, whose profile hook would inspect a call from Python for every module.
    for name in filter(methodcaller("startswith", NESTED), list(sys.modules)):
        if name.partition(".")[0] in NESTED and is_own(sys.modules[name]):
            del sys.modules[name]


@contextmanager
def loaded_by_path(file: str, module: ModuleType) -> Iterator[None]:
    """Register a file while it is loaded by path, so that importing it by name returns the same `module`.

    The `specs`, `impl` and `checker` around or beside the file also become importable.
    """
    library_finder = finder()
    library_finder.loaded[file] = module
    if roots := _package_roots(file):
        library_finder.folders[:] = dict.fromkeys((*roots, *library_finder.folders))
        forget_fallbacks()
    try:
        yield
    finally:
        del library_finder.loaded[file]


def _package_roots(file: str | Path) -> list[str]:
    """Return the folders that hold a user's `specs`, `impl` or `checker`: those around a file, then the one beside it."""
    parents = Path(file).parents
    roots = [folder.parent for folder in parents if folder.name in PACKAGES]
    if any(os.path.exists(parents[0] / f"{name}{suffix}") for name in PACKAGES for suffix in ("", ".py")):
        roots.append(parents[0])
    return [str(root) for root in roots if _is_theirs(root)]
