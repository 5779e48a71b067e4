"""The compilation unit: state shared by all functions of the model being compiled.

Functions are compiled on their first call, so callees precede their callers in `Unit.functions`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

from checker.compiler.control_flow import assigned_names
from checker.compiler.errors import subset_error
from checker.compiler.ir.nodes import Expr
from checker.compiler.ir.program import Function
from checker.compiler.ir.traversal import iter_subexpressions
from checker.compiler.renaming import make_names_unique
from checker.compiler.sources import MISSING, Source, read
from checker.compiler.type_table import TypeTable
from checker.frontend.declarations import Declaration
from checker.lang import source as locations
from checker.lang.errors import Location
from checker.lang.extensions import substitutions_for
from checker.lang.hints import Place, field_hints, readable_hints
from checker.lang.model import resolver
from checker.lang.types import FiniteType


class Unit:
    """The model being compiled, with its types, syntax handlers, compiled functions and source caches."""

    def __init__(
        self,
        declaration: Declaration,
        expressions: Mapping[type[ast.expr], Callable[..., Expr]],
        statements: Mapping[type[ast.stmt], Callable[..., Expr]],
    ):
        self.model = declaration.model
        self.types = TypeTable(resolver(declaration.model))
        self.constants = {c.name: c.type for c in declaration.constants}
        self.expressions = expressions
        self.statements = statements
        self.functions: list[Function] = []
        self.files: dict[str, None] = {}
        self._names: set[str] = set()
        self.instances: dict[Any, Function] = {}
        self.in_progress: list[tuple[Any, Source]] = []  # the instances being compiled, outermost first
        self._sources: dict[Any, Source] = {}
        self._hints: dict[Any, dict[str, Any]] = {}
        self._locals: dict[ast.FunctionDef, frozenset[str]] = {}

    # -- the source --

    def source(self, function: Callable[..., Any], owner: type[Any] | None, at: Location | None) -> Source:
        """Return the cached source of a function. `owner` is its class, or None for a plain function."""
        key = (function, owner)
        if key not in self._sources:
            type_arguments = (
                substitutions_for(type(self.model), owner) if owner in type(self.model).__mro__ else {}
            )
            self._sources[key] = read(function, owner, type_arguments, at)
            self.files[self._sources[key].file] = None
        return self._sources[key]

    def hints(self, source: Source) -> dict[str, Any]:
        """Return the cached type annotations of a function."""
        if source.function not in self._hints:
            self._hints[source.function] = readable_hints(source.function)
        return self._hints[source.function]

    def locals_of(self, node: ast.FunctionDef) -> frozenset[str]:
        """Return the names that a function assigns, other than comprehension variables."""
        if node not in self._locals:
            comprehension_variables = {
                name.id
                for inner in ast.walk(node)
                if isinstance(inner, ast.comprehension)
                for name in ast.walk(inner.target)
                if isinstance(name, ast.Name)
            }
            self._locals[node] = frozenset(assigned_names(node.body)) - comprehension_variables
        return self._locals[node]

    def attribute(self, name: str) -> Any:
        """Look up a name on the model's class without invoking descriptors. Return MISSING if it is undefined."""
        for owner in type(self.model).__mro__:
            if name in vars(owner):
                return vars(owner)[name]
        return MISSING

    def field_type(self, cls: type[Any], name: str) -> FiniteType | None:
        """Return the type of a field of a generic record, or None if it depends on a type parameter."""
        place = Place(f"field `{name}` of `{cls.__name__}`", lambda: locations.at_field(cls, name))
        return self.types.of_hint(field_hints(cls)[name], {}, place)

    # -- functions --

    def fresh_name(self, base: str, owner: type[Any] | None = None) -> str:
        """Reserve and return a function name, derived from `base`, that is unique in the program."""
        name = base
        if name in self._names and owner is not None:
            name = f"{owner.__name__}_{base}"
        number = 2
        while name in self._names:
            name = f"{base}_{number}"
            number += 1
        self._names.add(name)
        return name

    def finish_body(self, body: Expr, parameters: list[str]) -> Expr:
        """Finish a compiled function body: give its variables unique names, and reject the type `bool | int`.

        Python treats True and 1 as equal, so the two halves of that union could not be distinguished.
        """
        for node in iter_subexpressions(body):
            if self.types.has_bool_int_union(node.type):
                raise subset_error(
                    "subset/type",
                    "this is a bool on some paths and an int on others",
                    "Python treats True as equal to 1, so these values could not be distinguished.",
                    "Wrap the bool values in int(...).",
                    node.at,
                )
        return make_names_unique(body, parameters)
