"""Gives the compiler the syntax tree of a spec's function, with its source locations and its outer names.

A function is compiled only if its source is certain to be what Python runs, so no decorator may have replaced
it.
"""

import ast
import inspect
from collections.abc import Callable, Mapping
from functools import cached_property
from types import FunctionType, ModuleType
from typing import Any

from attrs import field, frozen

from checker.compiler.errors import impurity_error, subset_error, unknown_name
from checker.compiler.lambdas import lambda_definition
from checker.compiler.type_table import TypeArguments
from checker.frontend.compile_time import is_computed, is_pure
from checker.frontend.definitions import definition, matches_file
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.references import MISSING as MISSING
from checker.frontend.references import lookup, static_value
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import Location
from checker.lang.hints import Place, evaluate_hint
from checker.lang.introspection import signature, type_parameters_in_scope
from checker.lang.owners import is_quorate_module, is_user_function


@frozen(eq=False)
class Source:
    """A function to compile: its definition, its class, and the substitution for its type parameters."""

    function: Any  # a FunctionType, which type checkers would treat as a method
    file: str
    node: ast.FunctionDef
    owner: type[Any] | None
    given: TypeArguments
    classes: Mapping[str, type[Any]] = field(factory=dict)
    """The parameters that a call has given a class. The function is compiled for it, and reads them as globals."""
    places: dict[tuple[int, int, int], Location] = field(factory=dict)

    @cached_property
    def signature(self) -> inspect.Signature:
        """The function's parameters."""
        return signature(self.function)

    @property
    def title(self) -> str:
        """The function's name, qualified by its class."""
        name = self.function.__name__
        return f"{self.owner.__name__}.{name}" if self.owner is not None else name

    @property
    def label(self) -> str:
        """How a message refers to the function. The name of a generated method would mean nothing to the user."""
        lowering = lowering_of(self.owner)
        is_generated = lowering is not None and not hasattr(lowering.original, self.function.__name__)
        return "this step of a process" if is_generated else f"`{self.title}`"

    @property
    def is_environment(self) -> bool:
        """True for a method of Quorate's own `Cluster`, or of the network that a proof puts in its place."""
        return (
            self.owner is not None and issubclass(self.owner, Cluster) and not is_user_function(self.function)
        )

    def at(self, node: Any) -> Location:
        """Return the source location of a syntax node in this function's file."""
        key = (node.lineno, node.col_offset, node.end_col_offset)
        location = self.places.get(key)
        if location is None:
            location = self.places[key] = source.at_node(self.file, node)
        return location

    def lookup(self, name: str) -> Any:
        """Return the value of a non-local name, or MISSING. Annotations can also name type parameters."""
        if name in self.classes:
            return self.classes[name]
        parameters = type_parameters_in_scope(self.function)
        if name in parameters and name not in self.function.__code__.co_freevars:
            return parameters[name]
        return lookup(self.function, name)

    def static(self, node: ast.expr, locals: Any) -> Any:
        """Resolve a name or dotted name at compile time. Return MISSING for a local or any other expression."""
        value: object = node.value if isinstance(node, ast.Constant) else None
        if callable(value):  # only the compiler writes such a constant
            return value
        if isinstance(node, ast.Attribute):
            owner = self.static(node.value, locals)
            if isinstance(owner, type | ModuleType) and is_computed(owner, node.attr):
                raise impurity_error(f"`{ast.unparse(node)}`", self.at(node))
        return static_value(node, lambda name: MISSING if name in locals else self.lookup(name))

    def evaluated(self, node: ast.expr) -> Any:
        """Evaluate a type expression in the scope that encloses the function."""
        code = compile(ast.Expression(node), self.file, "eval")
        names = {name: self.lookup(name) for name in code.co_names}
        missing = next((name for name, value in names.items() if value is MISSING), None)
        if missing is not None:
            raise unknown_name(missing, list(self.function.__globals__), self.at(node))
        for call in (part for part in ast.walk(node) if isinstance(part, ast.Call)):
            callee = self.static(call.func, ())
            is_marker = isinstance(callee, type) and is_quorate_module(callee.__module__)
            if not is_marker and (callee is MISSING or not is_pure(callee)):
                raise impurity_error(f"`{ast.unparse(call)}`", self.at(call))
        hint = eval(code, {**names})  # noqa: S307 - the spec's own annotation
        place = Place(f"`{ast.unparse(node)}`", lambda: self.at(node))
        return evaluate_hint(
            hint, place, {**self.function.__globals__, **type_parameters_in_scope(self.function)}
        )


def plain(function: Any) -> FunctionType | None:
    """Return the function itself, unwrapping a caching decorator; None if any other decorator has wrapped it."""
    if type(function).__name__ == "_lru_cache_wrapper":
        function = function.__wrapped__
    if isinstance(function, FunctionType) and not hasattr(function, "__wrapped__"):
        return function
    return None


def read(
    function: Callable[..., Any], owner: type[Any] | None, given: TypeArguments, at: Location | None
) -> Source:
    """Return the source of a function. If it cannot be compiled, raise an error at `at`, where it is used."""
    target = plain(function)
    name = getattr(function, "__name__", repr(function))
    if target is None:
        raise subset_error(
            "subset/decorated",
            f"`{name}` is not a plain function",
            "A decorator has replaced it, so its source does not show what runs.",
            "Remove the decorator, or call the plain function.",
            at,
        )
    if inspect.isgeneratorfunction(target):
        raise subset_error(
            "subset/call",
            f"`{name}` is a generator",
            "A generator yields items lazily, but a compiled function must return a single value.",
            "Return a tuple or a frozenset of all items.",
            at,
        )
    node: ast.AST | None
    if target.__name__ == "<lambda>":
        node = lambda_definition(target, at)[1]
    else:
        node = definition(target) if matches_file(target.__code__) else None
    if not isinstance(node, ast.FunctionDef):
        raise subset_error(
            "subset/no-source",
            f"the source of `{name}` cannot be read",
            "The compiler reads each `def` from its source file, which must not have changed "
            "since Python loaded it.",
            "Define it with `def` in the file of the spec, or in a module that it imports, and run again if "
            "the file has changed since.",
            at,
        )
    return Source(target, target.__code__.co_filename, node, owner, given)
