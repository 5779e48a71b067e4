"""The per-function compilation context, which every statement and expression handler receives.

The tables in `checker.compiler.compile_model` map each AST class to its handler. An expression handler takes
the node, the current `Scope` and an optional expected type. That type is only a hint: the handler may return
a value of another type, which `Context.compile_as` then coerces or rejects.
"""

import ast
import re
from collections.abc import Callable, Iterator, Sequence
from itertools import count
from types import FunctionType
from typing import Any

from attrs import evolve, field, frozen

from checker.compiler import build
from checker.compiler.byte_strings import is_bytes
from checker.compiler.constants import build_constant
from checker.compiler.control_flow import assigned_names, local_names
from checker.compiler.errors import (
    Restart,
    Signal,
    Skipped,
    not_understood_error,
    subset_error,
    type_mismatch,
    unassigned_error,
    unknown_name,
)
from checker.compiler.flavours import (
    REITERABLE,
    find_mismatch,
    flavour_error,
    merge_flavours,
    require_flavour,
    require_hashable,
)
from checker.compiler.heap import Step
from checker.compiler.ir.nodes import INT, As, Expr, Is, Literal, Local, Stuck
from checker.compiler.ir.typing import is_subtype, join_all, options
from checker.compiler.scope import SELF, UNKNOWN, Binding, Function, Scope
from checker.compiler.sources import MISSING, Source
from checker.compiler.type_table import is_hand_written
from checker.compiler.unit import Operation, Unit
from checker.lang.errors import MANUAL, InternalError, Location, QuorateError, SpecError
from checker.lang.hints import Place
from checker.lang.plain import python_class
from checker.lang.types import (
    NOTHING,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    NoneType,
    RecordType,
    UnionType,
)

RESULT = "%result"
"""The hidden variable for the result of an inlined function."""


class NameGenerator:
    """Generates unique IR variable names for one function, by numbering repeated source names."""

    def __init__(self) -> None:
        self._used: dict[str, int] = {}

    def reserve(self, name: str) -> None:
        """Mark a name as used, so that `fresh` never returns it."""
        self._used.setdefault(name, 1)

    def fresh(self, name: str) -> str:
        """Return a name, derived from `name`, that is unique in the function."""
        name = re.sub(r"\W", "_", name).strip("_")
        name = name if name.isidentifier() else "item"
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

    `result` is the function's return type, or None if it must be inferred. `inlined` counts the calls into which
    the function is inlined, and `rules` are the `StepRules` of an action.
    """

    unit: Unit
    source: Source
    result: FiniteType | None
    names: NameGenerator = field(factory=NameGenerator)
    errors: list[SpecError] = field(factory=list)
    inlined: int = 0
    rules: object = None
    statement_count: Iterator[int] = field(factory=count)
    compiled: dict[ast.AST, Expr] = field(factory=dict)
    """The latest value of each expression. This and the next three tables are for `checker.compiler.sharing`."""
    built: dict[ast.AST, list[tuple[tuple[Step, ...], ast.expr | None]]] = field(factory=dict)
    """For a call that returns a new object, the expressions whose values it holds, each after its position."""
    borrowing: dict[ast.AST, Callable[..., Expr] | None] = field(factory=dict)
    """The calls that may return an existing object, each with the `Hoist.perform` that inlines it."""
    sealed: set[ast.AST] = field(factory=set)
    """The frozensets that are passed for a field whose type is a set."""
    shared_results: list[ast.expr] = field(factory=list)
    """The results of this function that may hold an existing object, or one object twice."""
    changed_cells: dict[ast.AST, list[str | None]] = field(factory=dict)
    """For the first statement of some branches, the cells that they change; None if they cannot be merged."""
    definitions: dict[str, Expr] = field(factory=dict)
    """The value of each IR variable that `bind` has made, in order."""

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
                _ADVICE.get(type(node), f"Use the constructs listed in {MANUAL}/python-subset.md."),
                self.at(node),
            )
        self.compiled.pop(node, None)
        self.built.pop(node, None)
        self.borrowing.pop(node, None)
        self.sealed.discard(node)
        try:
            value = scope.narrow(handler(self, node, scope, expected))
        except SpecError as error:
            if not self.lacks_operand(node, error):
                raise
            value = self.stuck("an operand has no suitable value", node)
        except QuorateError, InternalError, RecursionError, Signal:
            raise
        except Exception as error:  # a compiler bug must not prevent the fallback to CPython
            raise not_understood_error(f"`{ast.unparse(node)}`", self.at(node)) from error
        if self.source.function is not _template:  # all parts of a template have the position of its result
            self.unit.expression_types.append((self.source.file, node, value.type))
        self.compiled[node] = value if value.at is not None else evolve(value, at=self.at(node))
        return self.compiled[node]

    def lacks_operand(self, node: ast.AST, error: SpecError) -> bool:
        """True if an error is only due to an operand that has no value, or that has been None in all states so far."""
        parts = [node, *ast.iter_child_nodes(node)]
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
            parts.append(node.func.value)
        parts += [clause.iter for clause in getattr(node, "generators", ())]
        empty = (NOTHING, NoneType()) if self.unit.guessed else (NOTHING,)
        if not any(part in self.compiled and self.compiled[part].type in empty for part in parts[1:]):
            return False
        is_here = any(error.problem.at == self.at(part) for part in parts if hasattr(part, "lineno"))
        return is_here and error.problem.code in ("subset/type", "subset/operator", "subset/unknown-field")

    def stuck(self, reason: str, node: Any) -> Expr:
        """Build an expression without a value."""
        return Stuck(reason, type=NOTHING, at=self.at(node))

    def compile_as(self, node: ast.expr, scope: Scope, expected: FiniteType) -> Expr:
        """Compile an expression and coerce it to the expected type, or raise a type error."""
        return self.coerce(self.expr(node, scope, expected), scope, expected, self.at(node))

    def coerce(self, value: Expr, scope: Scope, expected: FiniteType, at: Location | None) -> Expr:
        """Convert a compiled value to the expected type, with a check at run time if it may not fit.

        If it cannot fit, that is a type error. But a guessed type is widened by such a value, so then it is stuck.
        """
        if mismatch := find_mismatch(value.type, expected):
            raise flavour_error(mismatch[0], at, mismatch[1])
        coerced = build.try_coerce(value, expected)
        if coerced is None:
            self.unit.casts.append((at, UnionType(scope.possible_options(value)), expected))
            coerced = self.cast(value, scope, expected)
        if coerced is None and not self.unit.guessed:
            raise type_mismatch(value.type, expected, at)
        if coerced is None:
            self.unit.misfits.append(value.type)
        return coerced or Stuck("the value does not fit its type", type=expected, at=at)

    def store(self, value: Expr, expected: FiniteType, node: Any) -> Expr:
        """Like `coerce`, for a value that is not narrowed by any test."""
        return self.coerce(value, Scope({}), expected, self.at(node))

    def cast(self, value: Expr, scope: Scope, expected: FiniteType) -> Expr | None:
        """Like `build.cast`, but without the checks that earlier tests have made unnecessary."""
        types = scope.possible_options(value)
        if isinstance(value.type, UnionType) and types and all(is_subtype(each, expected) for each in types):
            return self.split_cases(value, types, lambda option: build.coerce(option, expected))
        return build.cast(value, expected)

    def note_operand(self, operation: Operation, type_: FiniteType, node: Any) -> None:
        """Record that an operation other than a comparison is applied to values of a type."""
        self.unit.operands.append((self.source.file, node, operation, type_))

    def note_comparison(self, left: FiniteType, right: FiniteType, node: Any) -> None:
        """Record that values of two types are compared, even if the types alone decide the result."""
        self.unit.comparisons.append((self.source.file, node, left, right))

    def downcast(self, value: Expr, scope: Scope) -> Expr:
        """Assume that an optional value is not None, for an operation that would raise on None."""
        types = [type_ for type_ in scope.possible_options(value) if not isinstance(type_, NoneType)]
        is_optional = isinstance(value.type, UnionType) and len(types) == 1
        return As(value, type=types[0], at=value.at) if is_optional else scope.narrow(value)

    def require_immutable(self, value: Expr, at: Location | None) -> Expr:
        """Return the value, or raise if it is or contains a list, range or other object without a stable hash."""
        if not (self.unit.plain and self.source.is_environment):  # what a handler sends has been sealed
            require_hashable(value.type, at)
        return value

    def require_reusable(self, value: Expr, at: Location | None) -> Expr:
        """Return the value, or raise if it is an iterator, which its first use could exhaust."""
        require_flavour(value.type, at, *REITERABLE)
        return value

    # -- templates --

    def template(self, text: str, node: Any, /, **values: Expr | Function) -> Expr:
        """Compile a Python expression that defines an operation. It sees `values`, `stuck`, `raises` and the built-ins.

        Each value is evaluated once. Errors point at `node`.
        """
        inner = Context(self.unit, evolve(self.source, function=_template), None, self.names)
        stuck = Stuck("the operation fails", type=NOTHING, at=self.at(node))
        names: dict[str, Binding] = {"stuck": stuck, "raises": evolve(stuck, raises=True), **values}
        operands = {name: value for name, value in values.items() if not isinstance(value, Function)}
        tree = _located(ast.parse(text, mode="eval").body, node)
        return self.share_all(
            list(operands.values()),
            lambda shared: inner.expr(tree, Scope(names | dict(zip(operands, shared, strict=True)))),
        )

    def statements(self, text: str, node: Any, /, **variables: str) -> list[ast.stmt]:
        """Parse statements that are to be compiled at `node`. `variables` renames the names in them."""
        module = _located(ast.parse(text), node)
        for part in ast.walk(module):
            if isinstance(part, ast.Name):
                part.id = variables.get(part.id, part.id)
        return list(module.body)

    def hidden_name(self) -> str:
        """Return the name of a new variable that the source cannot mention."""
        return f"%{self.names.fresh('hidden')}"

    @staticmethod
    def name(name: str, node: ast.AST, use: ast.expr_context | None = None) -> ast.Name:
        """Return the syntax for a variable, located at `node`."""
        return ast.copy_location(ast.Name(name, use or ast.Load()), node)

    def apply(self, function: ast.expr, values: Sequence[Expr], scope: Scope) -> Expr:
        """Compile a call with compiled arguments, of a function that is passed to a built-in."""
        scope = scope.forbid_walrus().nested()

        def call(shared: list[Expr]) -> Expr:
            names = {self.hidden_name(): value for value in shared}
            node = ast.Call(function, [self.name(name, function) for name in names], [])
            result = self.expr(
                ast.copy_location(node, function), evolve(scope, names={**scope.names, **names})
            )
            if node in self.borrowing:
                self.compiled[function], self.borrowing[function] = result, None
            return result

        return self.share_all(values, call)

    # -- unions and shared values --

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

    def share_all(self, values: Sequence[Expr], use: Callable[[list[Expr]], Expr]) -> Expr:
        """Like `share`, for several values."""
        if not values:
            return use([])
        return self.share(
            values[0], "value", lambda first: self.share_all(values[1:], lambda rest: use([first, *rest]))
        )

    # -- booleans and integers --

    def truth(self, node: ast.expr, scope: Scope) -> Expr:
        """Compile an expression and test its truthiness."""
        return self.truthiness(self.expr(node, scope), scope, node)

    def truthiness(self, value: Expr, scope: Scope, node: ast.expr) -> Expr:
        """Build the truthiness test of a compiled value, following Python's rules."""
        require_flavour(value.type, self.at(node), *REITERABLE)
        if isinstance(value.type, EnumType):
            self.note_operand("read", value.type, node)
        test = build.truthiness(value, self.at(node))
        if test is not None:
            return test
        if value.type == NOTHING:
            return build.coerce(value, BoolType())
        cls = python_class(value.type.cls) if isinstance(value.type, RecordType) else object
        has_length = is_bytes(value.type) or is_hand_written(cls, "__len__")
        if has_length and not hasattr(cls, "__bool__"):
            return self.template("len(value) > 0", node, value=value)
        if has_length or is_hand_written(cls, "__bool__"):
            raise subset_error("subset/record", f"`{value.type}` defines its own truth value", "The compiler takes every record without a length for true.",
                               "Test a field, or call a method with another name.", self.at(node))  # fmt: skip
        if isinstance(value.type, UnionType):
            return self.each_option(value, scope, lambda option: self.truthiness(option, scope, node))
        items = getattr(value.type, "fields" if issubclass(cls, tuple) else "items", None)
        answer = build.FALSE if isinstance(value.type, NoneType) or items == () else build.TRUE
        whole = value.value if isinstance(value, As) else value
        self.note_comparison(whole.type, NoneType(), node)  # only None would be false
        operand = value
        if isinstance(value, As) and build.is_present(value.value) == build.TRUE:
            operand = value.value  # it only narrows a union, and does not stand for a missing key
        return self.share(operand, "value", lambda _: answer)  # still evaluate it, since it may be stuck

    def integer(self, node: ast.expr, scope: Scope) -> Expr:
        """Compile an expression as an integer. A bool converts to 0 or 1."""
        return self.as_integer(self.expr(node, scope, INT), scope, node)

    def as_integer(self, value: Expr, scope: Scope, node: ast.expr) -> Expr:
        """Convert a compiled value to an integer, or raise a type error."""
        value = self.downcast(value, scope)
        if isinstance(value.type, BoolType):
            return build.conditional(value, build.number(1), build.number(0), self.at(node))
        if not isinstance(value.type, IntType):
            return self.coerce(value, scope, INT, self.at(node))
        return value

    # -- values and names --

    def literal(self, value: Any, node: ast.expr, expected: FiniteType | None = None) -> Expr:
        """Build a literal for a Python value that the source refers to."""
        return build_constant(self.unit, value, self.at(node), expected)

    @property
    def local_names(self) -> frozenset[str]:
        """The variables of the function, which hide globals even while they are unassigned."""
        return frozenset() if self.source.function is _template else local_names(self.source.node)

    def may_be_unassigned(self, name: str) -> bool:
        """True for a variable that the function reads where only some paths have assigned it."""
        return name == RESULT or (self.source.node, name) in self.unit.partial_names

    def resolve_name(self, node: ast.Name, scope: Scope) -> Binding | Any:
        """Resolve a name to the binding of a local, or to the Python object of a non-local name."""
        local = scope.lookup(node.id)
        if local is UNKNOWN:
            raise Skipped
        if local is not None:
            return local
        if node.id in self.local_names:
            if not _may_have_value(self.source.node, node):
                raise unassigned_error(node.id, self.at(node))
            if not self.may_be_unassigned(node.id):
                self.unit.partial_names.add((self.source.node, node.id))
                raise Restart
            return self.stuck(f"`{node.id}` is unassigned", node)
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
        self.require_reusable(value, value.at)
        if isinstance(value, Local | Literal) or (name == "_" and build.is_simple(value)):
            return use(scope.bind(name, value))
        fresh = self.names.fresh(name)
        self.definitions[fresh] = value
        body = use(scope.bind(name, Local(fresh, type=value.type, at=value.at)))
        return build.let(fresh, value, body)

    def join(self, types: list[FiniteType], at: Location | None) -> FiniteType:
        """Return the least common supertype of several types. Reject a union of bool and int."""
        joined_type = merge_flavours(join_all(tuple(types)), *types)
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


_template = FunctionType((lambda: None).__code__, {}, "template")
"""The function in whose scope templates are compiled. It has no globals that could hide a built-in."""


def _located(tree: Any, node: Any) -> Any:
    for part in ast.walk(tree):
        ast.copy_location(part, node)
    return tree


def _may_have_value(function: ast.FunctionDef, name: ast.Name) -> bool:
    """True if a variable may have been assigned when it is read, because of a loop or an earlier line."""
    return any(
        isinstance(node, ast.stmt) and node.lineno < name.lineno and name.id in assigned_names([node])
        for statement in function.body
        for node in ast.walk(statement)
    )


def _describe(node: ast.expr) -> str:
    return _NOUNS.get(type(node), f"expression ({type(node).__name__})")


_NOUNS: dict[type[ast.expr], str] = {
    ast.Lambda: "lambda",
    ast.Await: "await",
    ast.Yield: "yield",
    ast.YieldFrom: "yield",
    ast.Starred: "star",
    ast.Slice: "slice",
}
_ADVICE: dict[type[ast.expr], str] = {
    ast.Lambda: "Assign it to a variable and call that, or pass it directly to a built-in, as in key=lambda ....",
    ast.Yield: "Return a tuple or a frozenset of all values.",
    ast.YieldFrom: "Return a tuple or a frozenset of all values.",
}
