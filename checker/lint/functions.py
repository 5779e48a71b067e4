"""The functions that a model runs: its methods, those of its records, and whatever these name.

Only what users write is looked at, not the language itself, Python's library or installed packages.
"""

from __future__ import annotations

import ast
import linecache
from collections.abc import Iterable, Iterator
from itertools import product
from types import FunctionType
from typing import Any

import attrs
from attrs import frozen

from checker.frontend.inference.expressions import infer
from checker.frontend.inference.hints import Hint
from checker.frontend.inference.scope import Bindings, Names, Value, unknown
from checker.frontend.references import resolve
from checker.frontend.walker import Origin, Walker
from checker.lang import source
from checker.lang.declarations import Declaration
from checker.lang.hints import readable_hints, substitute, type_arguments
from checker.lang.introspection import own_annotations, own_attributes
from checker.lang.marks import owner_of
from checker.lang.model import ROLE, Model, Role
from checker.lang.reading import names_in, scan
from checker.lang.spec_files import is_spec_file
from checker.lang.type_parts import all_parts
from checker.lang.types import RecordType


@frozen(eq=False)
class Looked:
    """A function with its syntax and its names; `state` is the type of the model's state."""

    function: FunctionType
    node: ast.FunctionDef
    names: Names
    state: Hint

    @property
    def file(self) -> str:
        """The file that it stands in."""
        return self.function.__code__.co_filename

    @property
    def result(self) -> Hint:
        """The declared type of the result: None if there is none, its source text if it cannot be evaluated."""
        return readable_hints(self.function).get("return", own_annotations(self.function).get("return"))

    @property
    def role(self) -> str | None:
        """What the function is marked as."""
        found = getattr(self.function, ROLE, None)
        return found.kind if isinstance(found, Role) else None


def functions_of(declaration: Declaration) -> Iterator[Looked]:
    """Yield every function of a model that has a source, each once; methods come before the functions that they call."""
    cls = type(declaration.model)
    state = next(iter(type_arguments(cls, Model).values()), Any)
    linecache.checkcache()  # a file may have changed since it was last read
    collector = _Collector(cls)
    for name in dict.fromkeys(name for base in cls.__mro__ for name in own_attributes(base)):
        definer = owner_of(cls, name)
        collector.add(vars(definer)[name], cls, definer)
    for part in all_parts(declaration.state):
        if isinstance(part, RecordType):
            collector.visit_class(part.cls, Origin())
    collector.run()
    for function, (owner, home, static) in collector.functions.items():
        given = type_arguments(owner, home) if owner is not None and home is not None else {}
        looked = _looked(function, owner, given, state, static=static)
        if looked is not None:
            yield looked


class _Collector(Walker):
    """Follows the functions and record classes that a function names, and the methods that it calls with `super()`."""

    def __init__(self, model: type[Any]) -> None:
        super().__init__()
        self._model = model
        self.functions: dict[FunctionType, tuple[type[Any] | None, type[Any] | None, bool]] = {}
        """For each function: the class that uses it, the class that defines it, and whether it is a static method."""

    def add(self, value: Any, owner: type[Any] | None = None, home: type[Any] | None = None) -> None:
        """Collect a function or method if it is the user's."""
        function = _plain(value)
        if (
            function is not None
            and function not in self.functions
            and is_spec_file(function.__code__.co_filename)
        ):
            self.functions[function] = owner, home, isinstance(value, staticmethod)
            self.follow([function], Origin())

    def visit_class(self, cls: type[Any], origin: Origin) -> None:
        if attrs.has(cls) and not issubclass(cls, Model):
            for value in own_attributes(cls).values():
                self.add(value, cls, cls)

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        for reference in scan(function.__code__).references:
            value, _ = resolve(function, reference)
            if value is super:
                for home, name in product(self._model.__mro__[1:], names_in(function.__code__)):
                    self.add(vars(home).get(name), self._model, home)
            elif isinstance(value, type):
                self.follow([value], origin)
            else:
                self.add(value)


def _plain(found: Any) -> FunctionType | None:
    """The function that stands behind a method, a property or a cache."""
    if isinstance(found, property):
        found = found.fget
    found = getattr(found, "__func__", found)
    found = getattr(found, "__wrapped__", found)
    return found if isinstance(found, FunctionType) else None


# -- the names of a function ----------------------------------------------------------------------


def _looked(
    function: FunctionType, owner: type[Any] | None, given: dict[Any, Any], state: Hint, *, static: bool
) -> Looked | None:
    found = source.function_node(function)
    if found is None:
        return None
    node = found[1]
    names = Names(function, owner, given)
    me = None if owner is None or static else owner
    code = function.__code__
    inside = _with_locals(node, names, _hints(function, given), me, (*code.co_varnames, *code.co_cellvars))
    return Looked(function, node, inside, state)


def _hints(function: FunctionType, given: dict[Any, Any]) -> dict[str, Hint]:
    return {name: substitute(hint, given) for name, hint in readable_hints(function).items()}


def _with_locals(
    node: Any, names: Names, hints: dict[str, Hint], me: type[Any] | None, known: Iterable[str] | None = None
) -> Names:
    """The names inside a function: its parameters and its locals, which `known` lists if that is known."""
    bindings = Bindings(infer, known)
    arguments = node.args
    places = [*arguments.posonlyargs, *arguments.args]
    defaults = dict(zip([one.arg for one in reversed(places)], reversed(arguments.defaults), strict=False))
    for place, parameter in enumerate(places):
        hint = me if place == 0 and me is not None else hints.get(parameter.arg, Any)
        bindings.add(parameter.arg, _known(hint))
        default = defaults.get(parameter.arg)
        if isinstance(default, ast.Constant | ast.Name | ast.Attribute):  # not `one_of(...)`
            bindings.add(parameter.arg, _known(infer(default, names)))
    for parameter in (*arguments.kwonlyargs, arguments.vararg, arguments.kwarg):
        if parameter is not None:
            bindings.add(parameter.arg, unknown)
    bindings.body(node.body if isinstance(node.body, list) else [node.body])
    bindings.names = names.inner(bindings.found)
    return bindings.names


def _known(hint: Hint) -> Value:
    return lambda: hint


def inside_function(
    node: ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda, names: Names, first: Hint = Any
) -> Names:
    """The names inside a function that stands in another one; `first` is the type of its one parameter."""
    places = [*node.args.posonlyargs, *node.args.args]
    hints = {places[0].arg: first} if len(places) == 1 else {}
    return _with_locals(node, names, hints, None)
