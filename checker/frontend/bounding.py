"""Distinguishes constants that only bound a model from those whose values flow into its state.

`max_term` is only a bound in `Between(0, "max_term")`, and so are the constants in `if s.sent ==
self.max_sent` and `range(self.max_ballot + 1)`. A lease duration that an action stores in the state is not,
even if a type mentions it: changing it changes the system being modelled.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from typing import Any

from checker.frontend.picture_hooks import picture_hooks
from checker.lang.source import function_node

LIMIT_FUNCTIONS = {"range", "min", "max", "len"}
"""Functions whose arguments act as limits and do not count as flowing into the state."""


def written_constants(cls: type[Any]) -> frozenset[str]:
    """Return the names of the constants that the model's methods use to build values."""
    names: set[str] = set()
    for owner in cls.__mro__:
        for method, function in vars(owner).items():
            if method in picture_hooks(cls):
                continue
            is_user_defined = inspect.isfunction(function) and not method.startswith(
                "__"
            )  # skip generated methods
            definition = function_node(function) if is_user_defined else None
            if definition is not None:
                self_parameter = definition[1].args.args[:1]
                names.update(
                    _attributes_in_calls(
                        definition[1], self_parameter[0].arg if self_parameter else "", inside=False
                    )
                )
    return frozenset(names)


def _attributes_in_calls(node: ast.AST, self_name: str, *, inside: bool) -> Iterator[str]:
    """Yield each `self.x` that is passed to a call. Uses in comparisons and in `LIMIT_FUNCTIONS` do not count."""
    match node:
        case ast.Attribute(value=ast.Name(id=name), attr=attribute) if name == self_name:
            if inside:
                yield attribute
            return
        case ast.Compare():
            inside = False
        case ast.Call(func=function):
            inside = not (isinstance(function, ast.Name) and function.id in LIMIT_FUNCTIONS)
    for child in ast.iter_child_nodes(node):
        yield from _attributes_in_calls(child, self_name, inside=inside)
