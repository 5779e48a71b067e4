"""Finds the user's functions and modules that some objects lead to, through globals, classes and wrappers."""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterable, Iterator
from types import FunctionType, ModuleType
from typing import Any

from checker.frontend.confinement.cells import read_closure
from checker.frontend.owners import Owner, owner_of, owner_of_class, owner_of_module

MODULE = "module "
"""The prefix of a fact that names a module whose code has run, although no other module leads to it."""


def list_roots(model: type[Any], facts: Iterable[str]) -> list[Any]:
    """Return the objects that lead to the code of a model."""
    return [model, *(sys.modules.get(each.removeprefix(MODULE)) for each in facts if each.startswith(MODULE))]


class UserCode:
    """A walk that can be continued. `namespaces` has the globals of the modules so far, by id."""

    def __init__(self) -> None:
        self.namespaces: dict[int, dict[str, Any]] = {}
        self._seen: dict[int, Any] = {}

    def visit(self, roots: Iterable[Any]) -> Iterator[FunctionType]:
        """Yield the functions that are new. No code of the user's runs, not even that of a lazy object."""
        pending = list(roots)
        while pending:
            value = pending.pop()
            if id(value) in self._seen:
                continue
            self._seen[id(value)], cls = value, type(value)
            if cls is FunctionType:
                cells = filter(read_closure, value.__closure__ or ())
                pending += [*(cell.cell_contents for cell in cells), vars(value).get("__wrapped__")]
                if owner_of(value.__code__.co_filename) is Owner.USER:
                    pending += self._enter(value.__globals__)
                    yield value
            elif cls is ModuleType:
                pending += self._enter(vars(value)) if owner_of_module(value) is Owner.USER else ()
            elif issubclass(cls, type):
                if owner_of_class(value) is Owner.USER:
                    pending += [*value.__mro__, *vars(value).values(), sys.modules.get(value.__module__)]
            else:  # a wrapper or a registry holds functions, directly or in a dict
                parts = gc.get_referents(value)
                parts += [item for part in parts if type(part) is dict for item in part.values()]
                pending += [cls, *(part for part in parts if type(part) is FunctionType)]

    def _enter(self, names: dict[str, Any]) -> list[Any]:
        is_new = id(names) not in self.namespaces
        self.namespaces[id(names)] = names
        return list(names.values()) if is_new else []
