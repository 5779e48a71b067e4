"""Keeps the translations of a model for the length of one check or proof, so that each instance is translated once.

A translation depends on the model's functions, constants and types, which `describe` lists, and on the globals that those
functions read. No step can change a global, but a caller can between two checks, so nothing is kept for longer.
Forked processes inherit what has been translated. This module does not import the compiler, which small models never need.
"""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, cast

from attrs import evolve

from checker.frontend.declared import Declaration
from checker.lang.wrappers import as_written

MAX_KEPT = 8

_scopes: list[deque[tuple[object, object]]] = []


@contextmanager
def translating_once() -> Iterator[None]:
    """Reuse translations in this block, or in the function that this decorates."""
    _scopes.append(deque(maxlen=MAX_KEPT))
    try:
        yield
    finally:
        _scopes.pop()


def reuse[T](key: object, translate: Callable[[], T]) -> T:
    """Return the translation for an equal key, or make it. Keys hold constants, which may not be hashable."""
    kept = _scopes[-1] if _scopes else deque()
    for other, translation in kept:
        if other == key:
            return cast(T, translation)
    kept.append((key, translation := translate()))
    return translation


def describe(declaration: Declaration) -> object:
    """Return all that the compiler reads of a declaration. Each declaration of a model has its own wrappers."""

    def unwrap(item: Any) -> object:
        parameters = (
            {"parameters": tuple(map(unwrap, item.parameters))} if hasattr(item, "parameters") else {}
        )
        return evolve(item, function=item.function and as_written(item.function), **parameters)

    d = declaration
    groups = d.initial, d.actions, d.properties, d.lemmas, d.final, d.boundary
    guesses = d.adapter and (d.adapter.plain, d.adapter.table.level, d.adapter.table.max_integer)
    return type(d.model), d.name, d.constants, d.state, guesses, [[*map(unwrap, group)] for group in groups]
