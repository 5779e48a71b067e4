"""What the names in a function stand for: parameters, locals by all that is assigned to them, and what is outside.

A local has the types of everything that is ever assigned to it, whatever the order.  So what is said of its
value is true at every place.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from attrs import evolve, field, frozen

from checker.frontend.inference.hints import Hint, Uncalled, element, item, joined
from checker.frontend.references import MISSING, lookup, static_value

Value = Callable[[], Hint]
"""The type of something that is assigned, found out when it is asked for."""

Infer = Callable[[ast.expr, "Names"], Hint]


@frozen(eq=False)
class Names:
    """The names at one place: `known` are the function's own, and what encloses them comes after."""

    function: Any  # a FunctionType, which type checkers take for a method of this class
    owner: type[Any] | None
    """The class that the function is a method of, if it is one."""
    given: Mapping[Any, Any]
    """What type parameters stand for."""
    known: Mapping[str, tuple[Value, ...]] = field(factory=dict)
    outer: Names | None = None
    types: dict[str, Hint] = field(factory=dict)
    """What was found out of them; one that depends on itself is not known."""

    def inner(self, known: Mapping[str, tuple[Value, ...]]) -> Names:
        """A place inside this one with names of its own."""
        return evolve(self, known=known, outer=self, types={})

    def is_local(self, name: str) -> bool:
        """Whether a name is one of the function's own, or of a function around it."""
        return name in self.known or (self.outer is not None and self.outer.is_local(name))

    def hint(self, name: str) -> Hint:
        """The type of a local."""
        if name not in self.known:
            return self.outer.hint(name) if self.outer is not None else Any
        if name not in self.types:
            self.types[name] = Any
            self.types[name] = joined(value() for value in self.known[name])
        return self.types[name]

    def static(self, node: ast.expr) -> Any:
        """Return the value of a name or dotted name; MISSING if it starts with a local, or is another expression."""
        return static_value(
            node, lambda name: MISSING if self.is_local(name) else lookup(self.function, name)
        )


# -- what gives names a value ---------------------------------------------------------------------


class Bindings:
    """Collects the locals of a function, and the types of what they get."""

    def __init__(self, infer: Infer, known: Iterable[str] | None = None) -> None:
        self.infer = infer
        self.known = None if known is None else set(known)
        self.into_expressions = known is None
        self.found: dict[str, tuple[Value, ...]] = {}
        self.names: Names | None = None  # once they are known, for types that are asked for later

    def add(self, name: str, value: Value) -> None:
        """One more thing that a name may stand for."""
        self.found[name] = (*self.found.get(name, ()), value)

    def of(self, node: ast.expr) -> Value:
        """The type of an expression, found out later."""

        def value() -> Hint:
            assert self.names is not None
            return self.infer(node, self.names)

        return value

    def target(self, target: ast.expr, value: Value) -> None:
        """What stands left of an assignment gets a value."""
        if isinstance(target, ast.Name):
            self.add(target.id, value)
        elif isinstance(target, ast.Starred):
            self.target(target.value, unknown)
        elif isinstance(target, ast.Tuple | ast.List):
            whole = not any(isinstance(part, ast.Starred) for part in target.elts)
            for place, part in enumerate(target.elts):
                self.target(part, part_of(value, place) if whole else unknown)

    def body(self, body: list[ast.AST]) -> None:
        """Everything that a function assigns; expressions are gone through only if some `:=` is among them."""
        before = dict(self.found)
        self.statements(body)
        if self.known is not None and not self.known <= set(self.found):
            self.found, self.into_expressions = before, True
            self.statements(body)

    def statements(self, body: Iterable[ast.AST]) -> None:
        """Everything that statements assign; not what functions inside them do."""
        for node in body:
            self.statement(node)

    def statement(self, node: ast.AST) -> None:
        """One statement, or an expression with `:=` in it."""
        match node:
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
                self.add(name, unknown if isinstance(node, ast.ClassDef) else lambda: Uncalled)
                for inner in ast.walk(node):
                    self.elsewhere(inner)
                return
            case ast.Lambda():
                return
            case ast.Assign(targets=targets, value=value):
                for target in targets:
                    self.target(target, self.of(value))
            case ast.AnnAssign(target=target, value=value) if value is not None:
                self.target(target, self.of(value))
            case ast.AugAssign(target=target):
                self.target(target, unknown)
            case ast.For(target=target, iter=domain):
                self.target(target, element_of(self.of(domain)))
            case ast.NamedExpr(target=target, value=value):
                self.target(target, self.of(value))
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
                self.elsewhere(node)
        inside = ast.iter_child_nodes(node)
        self.statements(part for part in inside if self.into_expressions or not isinstance(part, ast.expr))

    def elsewhere(self, node: ast.AST) -> None:
        """Names that another function gives a value to as well."""
        if isinstance(node, ast.Global | ast.Nonlocal):
            for name in node.names:
                self.add(name, unknown)

    def comprehension(self, generator: ast.comprehension, around: Names) -> None:
        """The names that one `for` of a comprehension binds."""
        self.target(generator.target, element_of(lambda: self.infer(generator.iter, around)))


def unknown() -> Hint:
    """The type of what is not known."""
    return Any


def element_of(value: Value) -> Value:
    """What a `for` over something gives."""
    return lambda: element(value())


def part_of(value: Value, place: int) -> Value:
    """What a target gets from its place in a tuple."""
    return lambda: item(value(), place)
