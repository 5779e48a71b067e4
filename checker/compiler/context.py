"""The per-function compilation context, which every statement and expression handler receives.

The tables in `checker.compiler.compile_model` map each AST class to its handler. An expression handler takes
the node, the current `Scope` and an optional expected type. That type is only a hint: the handler may return
a value of another type, which `Context.compile_as` then coerces or rejects.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from typing import Any

from attrs import evolve, field, frozen

from checker.compiler import build
from checker.compiler.errors import (
    not_understood_error,
    subset_error,
    type_mismatch,
    unassigned_error,
    unknown_name,
)
from checker.compiler.flavours import DICT, PLAIN, REITERABLE, flavour, require_flavour
from checker.compiler.ir.nodes import INT, As, Expr, Is, Literal, Local
from checker.compiler.ir.typing import is_subtype, join_all, options
from checker.compiler.scope import SELF, Scope, Self
from checker.compiler.sources import MISSING, Source
from checker.compiler.unit import Unit
from checker.lang.errors import InternalError, Location, QuorateError
from checker.lang.hints import Place
from checker.lang.types import (
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    NoneType,
    RecordType,
    TupleType,
    UnionType,
)


class NameGenerator:
    """Generates unique IR variable names for one function, by numbering repeated source names."""

    def __init__(self) -> None:
        self._used: dict[str, int] = {}

    def reserve(self, name: str) -> None:
        """Mark a name as used, so that `fresh` never returns it."""
        self._used.setdefault(name, 1)

    def fresh(self, name: str) -> str:
        """Return a name, derived from `name`, that is unique in the function."""
        name = name.strip("_") or "item"
        count = self._used.get(name, 0) + 1
        self._used[name] = count
        candidate = name if count == 1 else f"{name}_{count}"
        if count > 1 and candidate in self._used:
            return self.fresh(name)
        self._used.setdefault(candidate, 1)
        return candidate


@frozen(eq=False)
class Context:
    """The context for compiling one source function for particular argument types.

    `result` is the function's return type, or None if it must be inferred.
    """

    unit: Unit
    source: Source
    result: FiniteType | None
    names: NameGenerator = field(factory=NameGenerator)

    # -- source locations --

    def at(self, node: Any) -> Location:
        """Return the source location of an AST node."""
        return self.source.at(node)

    # -- expressions --

    def expr(self, node: ast.expr, scope: Scope, expected: FiniteType | None = None) -> Expr:
        """Compile an expression. `expected` guides type inference but is not enforced."""
        handler = self.unit.expressions.get(type(node))
        if handler is None:
            raise subset_error(
                "subset/expression",
                f"this {_describe(node)} is outside the supported Python subset",
                "The compiler only supports expressions that compute values of the spec language.",
                _ADVICE.get(type(node), "Use the constructs listed in docs/python-subset.md."),
                self.at(node),
            )
        try:
            value = scope.narrow(handler(self, node, scope, expected))
        except (QuorateError, InternalError, RecursionError):
            raise
        except Exception as error:  # a compiler bug must not prevent the fallback to CPython
            raise not_understood_error(f"`{ast.unparse(node)}`", self.at(node)) from error
        return value if value.at is not None else evolve(value, at=self.at(node))

    def compile_as(self, node: ast.expr, scope: Scope, expected: FiniteType) -> Expr:
        """Compile an expression and coerce it to the expected type, or raise a type error."""
        return self.coerce(self.expr(node, scope, expected), scope, expected, self.at(node))

    def coerce(self, value: Expr, scope: Scope, expected: FiniteType, at: Location | None) -> Expr:
        """Coerce a compiled value to the expected type, using the scope's narrowing facts, or raise a type error."""
        if flavour(expected) == PLAIN:
            self.require_immutable(value, at)
        elif isinstance(value.type, TupleType) or flavour(value.type) != flavour(expected):
            raise type_mismatch(value.type, expected, at)
        coerced = build.try_coerce(value, expected)
        if coerced is None:
            coerced = self._coerce_narrowed(value, scope, expected)
        if coerced is None:
            raise type_mismatch(value.type, expected, at)
        return coerced

    def require_immutable(self, value: Expr, at: Location | None) -> Expr:
        """Return the value, or raise if it is a list, range or other object that cannot be stored in a state."""
        require_flavour(value.type, at)
        return value

    def _coerce_narrowed(self, value: Expr, scope: Scope, expected: FiniteType) -> Expr | None:
        """Coerce a union value that earlier tests have narrowed, such as `int | None` to `int` after a None check.

        Return None if the value may still have a type that does not fit `expected`.
        """
        types = scope.possible_options(value)
        if not isinstance(value.type, UnionType) or not all(is_subtype(type_, expected) for type_ in types):
            return None
        return self.split_cases(value, types, lambda option: build.coerce(option, expected))

    def split_cases(self, value: Expr, types: tuple[FiniteType, ...], handle: Callable[[Expr], Expr]) -> Expr:
        """Build an if-else chain on the type of a union value, with one branch for each of `types`.

        `handle` builds each branch. The last branch is the `else`, so it has no test.
        """
        results = [handle(As(value, type=type_, at=value.at)) for type_ in types]
        chain = results[-1]
        for type_, branch in zip(reversed(types[:-1]), reversed(results[:-1]), strict=True):
            test = Is(value, type_, type=BoolType(), at=value.at)
            chain = build.conditional(test, branch, chain, value.at)
        return chain

    def each_option(self, value: Expr, scope: Scope, handle: Callable[[Expr], Expr]) -> Expr:
        """Branch on the type of a union value, calling `handle` to build each branch.

        A value that is not a union goes straight to `handle`.
        """
        if not isinstance(value.type, UnionType):
            return handle(value)
        types = scope.possible_options(value)
        if not types:
            return scope.narrow(value)
        return self.share(value, "value", lambda reference: self.split_cases(reference, types, handle))

    def share(self, value: Expr, name: str, use: Callable[[Expr], Expr]) -> Expr:
        """Evaluate `value` once, however often `use` refers to it. A non-trivial value is bound by a `Let`."""
        if build.is_simple(value):
            return use(value)
        variable = self.names.fresh(name)
        return build.let(variable, value, use(Local(variable, type=value.type, at=value.at)))

    # -- booleans and integers --

    def truth(self, node: ast.expr, scope: Scope) -> Expr:
        """Compile an expression and test its truthiness."""
        return self.truthiness(self.expr(node, scope), scope, node)

    def truthiness(self, value: Expr, scope: Scope, node: ast.expr) -> Expr:
        """Build the truthiness test of a compiled value, following Python's rules."""
        require_flavour(value.type, self.at(node), *REITERABLE)
        test = build.truthiness(value, self.at(node))
        if test is not None:
            return test
        if isinstance(value.type, UnionType):
            return self.each_option(value, scope, lambda option: self.truthiness(option, scope, node))
        always = isinstance(value.type, EnumType | RecordType) or not isinstance(value.type, NoneType)
        items = getattr(value.type, "items", None)
        answer = build.TRUE if always and items != () else build.FALSE
        operand = value.value if isinstance(value, As) else value
        return self.share(operand, "value", lambda _: answer)  # still evaluate it, since it may be stuck

    def integer(self, node: ast.expr, scope: Scope) -> Expr:
        """Compile an expression as an integer. A bool converts to 0 or 1."""
        return self.as_integer(self.expr(node, scope, INT), scope, node)

    def as_integer(self, value: Expr, scope: Scope, node: ast.expr) -> Expr:
        """Convert a compiled value to an integer, or raise a type error."""
        if isinstance(value.type, BoolType):
            return build.conditional(value, build.number(1), build.number(0), self.at(node))
        if not isinstance(value.type, IntType):
            return self.coerce(value, scope, INT, self.at(node))
        return value

    # -- values and names --

    def literal(self, value: Any, node: ast.expr, expected: FiniteType | None = None) -> Expr:
        """Build a literal for a Python value that the source refers to."""
        at = self.at(node)
        type_ = self.unit.types.of_value(value, at)
        return Literal(value, type=type_, at=at)

    def resolve_name(self, node: ast.Name, scope: Scope) -> Expr | Self | Any:
        """Resolve a name to a local's value, SELF for the model, or the Python object of a non-local name."""
        local = scope.lookup(node.id)
        if local is not None:
            return local
        if node.id in scope.unassigned or node.id in self.unit.locals_of(self.source.node):
            raise unassigned_error(node.id, self.at(node))
        target = self.source.lookup(node.id)
        if target is MISSING:
            names = [*scope.names, *self.source.function.__globals__]
            raise unknown_name(node.id, names, self.at(node))
        return target

    def is_model(self, node: ast.expr, scope: Scope) -> bool:
        """True if an expression is the model's `self`."""
        return isinstance(node, ast.Name) and scope.names.get(node.id) is SELF

    def bind(self, name: str, value: Expr, scope: Scope, use: Callable[[Scope], Expr]) -> Expr:
        """Bind a source name to a value, then compile the continuation `use` in the extended scope."""
        require_flavour(
            value.type, value.at, *REITERABLE, DICT
        )  # an iterator could be exhausted by its first use
        if isinstance(value, Local | Literal) or (name == "_" and build.is_simple(value)):
            return use(scope.bind(name, value))
        fresh = self.names.fresh(name)
        body = use(scope.bind(name, Local(fresh, type=value.type, at=value.at)))
        return build.let(fresh, value, body)

    def join(self, types: list[FiniteType], at: Location | None) -> FiniteType:
        """Return the least common supertype of several types. Reject a union of bool and int."""
        joined_type = join_all(tuple(types))
        classes = [type(option) for option in options(joined_type)]
        if BoolType in classes and IntType in classes:
            raise subset_error(
                "subset/type",
                "these values mix bool and int",
                "Python treats True as equal to 1, so these values could not be distinguished.",
                "Wrap the bool values in int(...).",
                at,
            )
        return joined_type

    def resolve_annotation(self, node: ast.expr, what: str) -> FiniteType | None:
        """Resolve an annotation inside the function to a type, or None if the type must be inferred."""
        place = Place(what, lambda: self.at(node))
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            node = ast.copy_location(ast.parse(node.value, mode="eval").body, node)
        return self.unit.types.of_hint(self.source.evaluated(node), self.source.given, place)


Handler = Callable[[Context, Any, Scope, FiniteType | None], Expr]
"""An expression handler. Takes the context, the AST node, the scope and the expected type."""


def _describe(node: ast.expr) -> str:
    return _NOUNS.get(type(node), f"expression ({type(node).__name__})")


_NOUNS: dict[type[ast.expr], str] = {
    ast.Lambda: "lambda",
    ast.JoinedStr: "formatted string",
    ast.Await: "await",
    ast.Yield: "yield",
    ast.YieldFrom: "yield",
    ast.Starred: "star",
    ast.Slice: "slice",
}
_ADVICE: dict[type[ast.expr], str] = {
    ast.Lambda: "Define a named function with `def`; a lambda may only be the argument of Map.map.",
    ast.JoinedStr: "Use an Enum: the language has no strings.",
    ast.Yield: "Return a tuple or a frozenset of all values.",
    ast.YieldFrom: "Return a tuple or a frozenset of all values.",
}
