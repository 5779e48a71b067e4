"""Keeps specs of one run apart: each may import neighbours, and neighbours of two specs may have the same name.

Invariant: after a spec, Python has forgotten the modules that the spec loaded, so the next spec reads them again and sees no
change that this one made to them.  Objects that are still in use keep working, since they hold what they need.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from types import FunctionType, ModuleType

from checker.lang.spec_files import Owner, owner_of_module
from checker.lang.wrappers import inside
from checker.library.dependencies import Dependencies
from checker.library.imports import PACKAGES, finder
from checker.library.spec_imports import spec_folders


@contextmanager
def separate_modules() -> Iterator[Dependencies]:
    """On exit, forget the modules of the user and of the library that were loaded meanwhile.

    Installed packages are forgotten only if they were recorded in the yielded object and found to be plain Python.  Others may
    not survive a second import.
    """
    known, dependencies = finder(), Dependencies()
    modules, folders, path, neighbours = (
        set(sys.modules),
        list(known.folders),
        list(sys.path),
        set(spec_folders),
    )
    try:
        yield dependencies
    finally:
        owners = {name: owner_of_module(sys.modules[name]) for name in sys.modules.keys() - modules}
        if "impl" in owners:  # it stays loaded, and holds classes of the library
            owners = {name: owner for name, owner in owners.items() if owner is not Owner.LIBRARY}
        plain = dependencies.searched if dependencies.certain else set()
        remove_modules(
            name
            for name, owner in owners.items()
            if owner in (Owner.USER, Owner.LIBRARY) or (owner is Owner.INSTALLED and name in plain)
        )
        known.folders[:], sys.path[:] = folders, path
        spec_folders.intersection_update(neighbours)
        for name in PACKAGES:
            if name in sys.modules:
                sys.modules[name].__path__ = known.places(name)


def remove_modules(names: Iterable[str]) -> dict[str, ModuleType]:
    """Take modules out of `sys.modules`, and return them."""
    removed = {name: sys.modules.pop(name) for name in list(names) if name in sys.modules}
    for name, module in removed.items():
        package, _, tail = name.rpartition(".")
        if package in sys.modules and vars(sys.modules[package]).get(tail) is module:
            delattr(sys.modules[package], tail)  # or `from package import tail` would find it there
    return removed


def restore_modules(modules: Mapping[str, ModuleType]) -> None:
    """Undo `remove_modules`."""
    sys.modules.update(modules)
    for name, module in modules.items():
        package, _, tail = name.rpartition(".")
        if package in sys.modules and package not in modules:
            setattr(sys.modules[package], tail, module)


def rename_module(module: ModuleType, name: str, importers: Iterable[ModuleType]) -> None:
    """Rename a module with all that it defines, including the classes that its functions have built for `importers`."""
    before, module.__name__ = module.__name__, name
    values = [value for each in (module, *importers) for value in vars(each).values()]
    for value in (*values, *(base for cls in values if isinstance(cls, type) for base in cls.__mro__)):
        if getattr(value, "__module__", None) != before:
            continue
        if isinstance(value, type):
            value.__module__ = name
            for one in vars(value).values():
                function = inside(one)
                if isinstance(function, FunctionType):
                    function.__module__ = name
        elif isinstance(value, FunctionType):
            value.__module__ = name
    sys.modules[name] = module
