"""Detects state outside the model, such as a global counter. A table has each result once, and would hide its effect."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from random import Random
from types import FunctionType, MethodWrapperType, ModuleType, SimpleNamespace
from typing import Any

from checker.frontend.bytecode import Reference
from checker.frontend.owners import is_user_class
from checker.frontend.references import resolve
from checker.frontend.walker import Namespace, Origin, Walker, contents
from checker.lang.protocol import HANDLERS
from checker.lang.records import is_frozen
from checker.network.conditions import Unsupported


class Snapshot(Walker):
    """The variables and mutable objects that a cluster's handlers and some further functions can reach."""

    def __init__(self, model: type[Any], functions: Iterable[Callable[..., Any]]) -> None:
        super().__init__()
        self._saved: list[tuple[Callable[[], Any], Any, Origin]] = []
        self.add_class(model)
        for name in (*HANDLERS, "remember", "may_fire", "is_new", "record"):
            self.read_attribute(name, Origin())
        self.follow(functions, Origin())
        self.run()

    def require_unchanged(self) -> None:
        """Raise Unsupported if any of them has changed."""
        for read, value, origin in self._saved:
            if read() != value:
                where = f" (used at {origin.at})" if origin.at else ""
                raise Unsupported(f"its code changes a value outside the state{where}")

    def _save(self, read: Callable[[], Any], origin: Origin) -> None:
        self._saved.append((read, read(), origin))

    def find_attribute(self, namespace: Namespace, name: str) -> list[Any]:
        """Save the attribute of a class or module."""
        read = partial(super().find_attribute, namespace, name)
        if values := read():
            self._save(read, Origin())
        return values

    def read_attribute(self, name: str, origin: Origin) -> None:
        """Raise Unsupported for the one constant that the search ignores. It also ignores `with_message`."""
        if name == "max_in_flight":
            raise Unsupported("its code reads `max_in_flight`")
        if name != "with_message":
            super().read_attribute(name, origin)

    def visit_reference(self, function: FunctionType, reference: Reference, origin: Origin) -> None:
        """Save a global variable, or one of an enclosing function."""
        self._save(partial(resolve, function, reference), origin)
        super().visit_reference(function, reference, origin)

    def visit_object(self, value: Any, origin: Origin) -> None:
        """Save the contents of an object. Those of libraries, such as loggers, may keep caches of their own."""
        is_own = is_user_class(type(value))
        if isinstance(value, Random):
            self._save(value.getstate, origin)
        elif isinstance(value, SimpleNamespace):
            self.follow([vars(value)], origin)
        elif isinstance(value, Iterator) and not hasattr(value, "write"):
            self._save(object, origin)  # its position cannot be read, so it counts as changed
        elif isinstance(value, list | set | dict | deque) or (is_own and not is_frozen(type(value))):
            self._save(partial(contents, value), origin)
        elif isinstance(value, MethodWrapperType):
            self.follow([value.__self__], origin)
        if is_own or callable(value) or isinstance(value, _CONTAINERS):
            super().visit_object(value, origin)


_CONTAINERS = (list, dict, deque, tuple, ModuleType, property, classmethod)
