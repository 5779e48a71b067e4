"""Keeps specs of one run apart: each may import neighbours, and neighbours of two specs may have the same name.

The rule it keeps: after a spec, Python has forgotten what that spec imported from folders of the user.  What is installed, and the
library itself, stay loaded.  Objects that are still in use keep working, since they hold what they need.
"""

from __future__ import annotations

import itertools
import os
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FunctionType, ModuleType

from checker.lang.wrappers import inside
from checker.library.imports import PACKAGES, ROOT, finder

INSTALLED = ("site-packages", "dist-packages")
"""Folders of installed packages, wherever they are."""


@contextmanager
def separate_modules() -> Iterator[None]:
    """Forget at the end which modules of the user were loaded meanwhile."""
    known = finder()
    modules, folders = set(sys.modules), list(known.folders)
    try:
        yield
    finally:
        known.folders[:] = folders
        for name in set(sys.modules) - modules:
            if is_users(getattr(sys.modules[name], "__file__", None)):
                _forget(name)
        for name in PACKAGES:
            if name in sys.modules:
                sys.modules[name].__path__ = known.places(name)


@contextmanager
def own_neighbours(known: dict[str, ModuleType]) -> Iterator[None]:
    """Give the modules that a spec imports from folders of the user names of their own, so that another spec may have a
    neighbour of the same name.

    `known` are the files that earlier specs have imported this way: every import of such a file gets the same module.
    """
    finding = finder()
    modules = set(sys.modules)
    finding.loaded.update(known)
    try:
        yield
    finally:
        for file in known:
            finding.loaded.pop(file, None)
        for name in set(sys.modules) - modules:
            module = sys.modules[name]
            place = os.path.realpath(getattr(module, "__file__", None) or "")
            if is_users(getattr(module, "__file__", None)) and not name.startswith("quorate_"):
                _forget(name)
                if place not in known:
                    rename_module(module, f"quorate_neighbour_{next(_numbers)}.{name}")
                    known[place] = module


_numbers = itertools.count(1)


def rename_module(module: ModuleType, name: str) -> None:
    """Give a module another name, with all that it defines."""
    before, module.__name__ = module.__name__, name
    for value in [*vars(module).values()]:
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


def is_users(file: str | None) -> bool:
    """Whether a module comes from a folder of the user: neither from Python, nor installed, nor the library's own."""
    if not file or any(part in INSTALLED for part in Path(file).parts):
        return False
    ours = [os.path.join(ROOT, package) for package in PACKAGES]
    python = [sysconfig.get_path("stdlib"), sysconfig.get_path("platstdlib")]
    return not any(Path(file).is_relative_to(folder) for folder in (*ours, *python))


def _forget(name: str) -> None:
    module = sys.modules.pop(name)
    package, _, tail = name.rpartition(".")
    if vars(sys.modules.get(package, module)).get(tail) is module:
        delattr(sys.modules[package], tail)  # or `from package import tail` would find it there
