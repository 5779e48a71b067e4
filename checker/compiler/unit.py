"""A model being compiled: its types, its functions, and the tables of handlers.

Functions are compiled when something first calls them, so callees come before callers.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

from checker.compiler.control_flow import assigned
from checker.compiler.faults import outside
from checker.compiler.ir.nodes import Expr
from checker.compiler.ir.program import Function
from checker.compiler.ir.walk import everything
from checker.compiler.kinds import Kinds
from checker.compiler.renaming import unique
from checker.compiler.sources import MISSING, Source, read
from checker.lang import source as places
from checker.lang.declarations import Declaration
from checker.lang.errors import Location
from checker.lang.extensions import meaning
from checker.lang.hints import Place, field_hints, readable_hints
from checker.lang.model import resolver
from checker.lang.types import FiniteType


class Unit:
    """One model, with everything that is known while it is compiled."""

    def __init__(
        self,
        declaration: Declaration,
        expressions: Mapping[type[ast.expr], Callable[..., Expr]],
        statements: Mapping[type[ast.stmt], Callable[..., Expr]],
    ):
        self.model = declaration.model
        self.kinds = Kinds(resolver(declaration.model))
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
        """The source of a function that belongs to a class, or to none."""
        key = (function, owner)
        if key not in self._sources:
            given = meaning(type(self.model), owner) if owner in type(self.model).__mro__ else {}
            self._sources[key] = read(function, owner, given, at)
            self.files[self._sources[key].file] = None
        return self._sources[key]

    def hints(self, source: Source) -> dict[str, Any]:
        """The annotations of a function."""
        if source.function not in self._hints:
            self._hints[source.function] = readable_hints(source.function)
        return self._hints[source.function]

    def locals_of(self, node: ast.FunctionDef) -> frozenset[str]:
        """The names that a function gives values to, its parameters aside."""
        if node not in self._locals:
            comprehended = {
                name.id
                for inner in ast.walk(node)
                if isinstance(inner, ast.comprehension)
                for name in ast.walk(inner.target)
                if isinstance(name, ast.Name)
            }
            self._locals[node] = frozenset(assigned(node.body)) - comprehended
        return self._locals[node]

    def attribute(self, name: str) -> Any:
        """What the model's class has under a name that is no constant."""
        for owner in type(self.model).__mro__:
            if name in vars(owner):
                return vars(owner)[name]
        return MISSING

    def field_type(self, cls: type[Any], name: str) -> FiniteType | None:
        """The type of a field of a generic record, where it names no type parameter."""
        place = Place(f"field `{name}` of `{cls.__name__}`", lambda: places.at_field(cls, name))
        return self.kinds.of_hint(field_hints(cls)[name], {}, place)

    # -- functions --

    def fresh_name(self, base: str, owner: type[Any] | None = None) -> str:
        """A name that no other function of the program has."""
        found = base
        if found in self._names and owner is not None:
            found = f"{owner.__name__}_{base}"
        number = 2
        while found in self._names:
            found = f"{base}_{number}"
            number += 1
        self._names.add(found)
        return found

    def finished(self, body: Expr, parameters: list[str]) -> Expr:
        """A compiled body with names that are bound once; an error where a value is a truth value on
        some ways and a number on others, which Python would take for equal."""
        for node in everything(body):
            if self.kinds.mixed(node.type):
                raise outside(
                    "subset/type",
                    "this is a truth value on some ways and a number on others",
                    "Python takes True for 1, so such values could not be told apart.",
                    "Write int(...) around the truth values.",
                    node.at,
                )
        return unique(body, parameters)
