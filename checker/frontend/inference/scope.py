"""Tracks the types of the names in a function: its parameters, its locals, and those of enclosing scopes.

The analysis is flow-insensitive: a local has the union of the types of everything assigned to it, so the
result is valid at every point in the function.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from attrs import evolve, field, frozen

from checker.frontend.inference.hints import Hint, Uncalled, element, item, union_of
from checker.frontend.references import MISSING, lookup, static_value

TypeThunk = Callable[[], Hint]
"""A thunk that infers the type of an assigned value on demand."""


@frozen(eq=False)
class Scope:
    """A lexical scope. `known` holds its own bindings, and `outer` is the enclosing scope."""

    function: Any  # a FunctionType, which type checkers would treat as a method
    owner: type[Any] | None
    """The class that the function is a method of, if it is one."""
    given: Mapping[Any, Any]
    """The substitution for type parameters."""
    known: Mapping[str, tuple[TypeThunk, ...]] = field(factory=dict)
    outer: Scope | None = None
    types: dict[str, Hint] = field(factory=dict)
    """Cache of inferred types. A name whose type depends on itself is unknown."""

    def inner(self, known: Mapping[str, tuple[TypeThunk, ...]]) -> Scope:
        """Return a nested scope with the given bindings."""
        return evolve(self, known=known, outer=self, types={})

    def is_local(self, name: str) -> bool:
        """True if a name is bound in this scope or in an enclosing function."""
        return name in self.known or (self.outer is not None and self.outer.is_local(name))

    def hint(self, name: str) -> Hint:
        """Return the type of a local variable."""
        if name not in self.known:
            return self.outer.hint(name) if self.outer is not None else Any
        if name not in self.types:
            self.types[name] = Any
            self.types[name] = union_of(value() for value in self.known[name])
        return self.types[name]

    def static(self, node: ast.expr) -> Any:
        """Return the value of a non-local name or dotted name, such as `Phase.IDLE`; otherwise MISSING."""
        return static_value(
            node, lambda name: MISSING if self.is_local(name) else lookup(self.function, name)
        )


Infer = Callable[[ast.expr, Scope], Hint]


# -- bindings --


class Bindings:
    """Collects the locals of a function, with the types of the values assigned to them."""

    def __init__(self, infer: Infer, known: Iterable[str] | None = None) -> None:
        self.infer = infer
        self.known = None if known is None else set(known)
        self.into_expressions = known is None
        self.found: dict[str, tuple[TypeThunk, ...]] = {}
        self.names: Scope | None = None  # set after collection; the thunks use it later

    def add(self, name: str, value: TypeThunk) -> None:
        """Record one more value that a name may hold."""
        self.found[name] = (*self.found.get(name, ()), value)

    def infer_later(self, node: ast.expr) -> TypeThunk:
        """Return a thunk that infers the type of an expression."""

        def value() -> Hint:
            assert self.names is not None
            return self.infer(node, self.names)

        return value

    def target(self, target: ast.expr, value: TypeThunk) -> None:
        """Bind the names in an assignment target."""
        if isinstance(target, ast.Name):
            self.add(target.id, value)
        elif isinstance(target, ast.Starred):
            self.target(target.value, unknown)
        elif isinstance(target, ast.Tuple | ast.List):
            is_fixed_length = not any(isinstance(part, ast.Starred) for part in target.elts)
            for index, part in enumerate(target.elts):
                self.target(part, part_of(value, index) if is_fixed_length else unknown)

    def body(self, body: list[ast.AST]) -> None:
        """Collect the bindings of a function body. Expressions are searched for `:=` only if some local is
        still unbound.
        """
        before = dict(self.found)
        self.statements(body)
        if self.known is not None and not self.known <= set(self.found):
            self.found, self.into_expressions = before, True
            self.statements(body)

    def statements(self, body: Iterable[ast.AST]) -> None:
        """Collect the bindings of statements, without descending into nested functions."""
        for node in body:
            self.statement(node)

    def statement(self, node: ast.AST) -> None:
        """Collect the bindings of one statement, or of an expression that may contain `:=`."""
        match node:
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
                self.add(name, unknown if isinstance(node, ast.ClassDef) else lambda: Uncalled)
                for inner in ast.walk(node):
                    self.bind_nonlocals(inner)
                return
            case ast.Lambda():
                return
            case ast.Assign(targets=targets, value=value):
                for target in targets:
                    self.target(target, self.infer_later(value))
            case ast.AnnAssign(target=target, value=value) if value is not None:
                self.target(target, self.infer_later(value))
            case ast.AugAssign(target=target):
                self.target(target, unknown)
            case ast.For(target=target, iter=domain):
                self.target(target, element_of(self.infer_later(domain)))
            case ast.NamedExpr(target=target, value=value):
                self.target(target, self.infer_later(value))
            case ast.withitem(optional_vars=ast.expr() as target):
                self.target(target, unknown)
            case (
                ast.MatchAs(name=str(name))
                | ast.MatchStar(name=str(name))
                | ast.ExceptHandler(name=str(name))
            ):
                self.add(name, unknown)
            case ast.MatchMapping(rest=str(name)):
                self.add(name, unknown)
            case ast.Import(names=aliases) | ast.ImportFrom(names=aliases):
                for alias in aliases:
                    self.add((alias.asname or alias.name).partition(".")[0], unknown)
            case ast.Global() | ast.Nonlocal():
                self.bind_nonlocals(node)
        children = ast.iter_child_nodes(node)
        self.statements(part for part in children if self.into_expressions or not isinstance(part, ast.expr))

    def bind_nonlocals(self, node: ast.AST) -> None:
        """Give the names in a `global` or `nonlocal` statement an unknown type, since other functions assign
        them too.
        """
        if isinstance(node, ast.Global | ast.Nonlocal):
            for name in node.names:
                self.add(name, unknown)

    def comprehension(self, generator: ast.comprehension, outer: Scope) -> None:
        """Bind the target of one `for` clause of a comprehension."""
        self.target(generator.target, element_of(lambda: self.infer(generator.iter, outer)))


def unknown() -> Hint:
    """Return the unknown type, `Any`."""
    return Any


def element_of(value: TypeThunk) -> TypeThunk:
    """Return a thunk for the type of the items that iterating over `value` yields."""
    return lambda: element(value())


def part_of(value: TypeThunk, index: int) -> TypeThunk:
    """Return a thunk for the type of the item at `index` when `value` is unpacked."""
    return lambda: item(value(), index)
