"""The functions that a model runs: its methods, those of its records, and whatever these name.

Only what users write is looked at, not the language itself, Python's library or installed packages.
"""

from __future__ import annotations

import ast
import linecache
from collections import deque
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType, ModuleType
from typing import Any

import attrs
from attrs import frozen

from checker.lang import source
from checker.lang.declarations import Declaration
from checker.lang.hints import readable_hints, substitute, type_arguments
from checker.lang.introspection import own_annotations, own_attributes
from checker.lang.model import ROLE, Model, Role
from checker.lang.spec_files import is_spec_file
from checker.lang.type_parts import all_parts
from checker.lang.types import RecordType
from checker.lint.hints import Hint
from checker.lint.inference import infer
from checker.lint.names import Bindings, Names, Value, unknown

Method = tuple[Any, type[Any] | None, type[Any] | None]
"""What a class has under a name, the class that uses it, and the one that defines it; a function has neither."""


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
    """Every function of a model that has a source, each once."""
    cls = type(declaration.model)
    state = next(iter(type_arguments(cls, Model).values()), Any)
    waiting = deque(_methods(cls))
    records = [kind.cls for kind in all_parts(declaration.state) if isinstance(kind, RecordType)]
    for record in dict.fromkeys(records):
        waiting.extend((value, record, record) for value in own_attributes(record).values())
    seen: set[Any] = set()
    linecache.checkcache()  # a file may have changed since the last look
    while waiting:
        found, owner, home = waiting.popleft()
        function = _plain(found)
        if function is None or function in seen or not is_spec_file(function.__code__.co_filename):
            continue
        seen.add(function)
        given = type_arguments(owner, home) if owner is not None and home is not None else {}
        looked = _looked(function, owner, given, state, static=isinstance(found, staticmethod))
        if looked is not None:
            yield looked
            waiting.extend(_named_in(looked, cls))


def _methods(cls: type[Any]) -> Iterator[Method]:
    """What a model's class has under each name, from the class where Python finds it."""
    seen: set[str] = set()
    for home in cls.__mro__:
        for name, value in own_attributes(home).items():
            if name not in seen:
                seen.add(name)
                yield value, cls, home


def _plain(found: Any) -> FunctionType | None:
    """The function that stands behind a method, a property or a cache."""
    if isinstance(found, property):
        found = found.fget
    found = getattr(found, "__func__", found)
    found = getattr(found, "__wrapped__", found)
    return found if isinstance(found, FunctionType) else None


def _named_in(looked: Looked, cls: type[Any]) -> Iterator[Method]:
    """The functions and record classes that a function names, and what it calls with `super()`."""
    names = set(_names_in(looked.function.__code__))
    outside = [looked.names.outside(name) for name in names]
    outside += [getattr(one, name, None) for one in outside if isinstance(one, ModuleType) for name in names]
    for found in outside:
        if isinstance(found, type) and attrs.has(found) and not issubclass(found, Model):
            yield from ((value, found, found) for value in own_attributes(found).values())
        elif _plain(found) is not None:
            yield found, None, None
    if "super" in names:
        yield from ((vars(home).get(name), cls, home) for home in cls.__mro__[1:] for name in names)


def _names_in(code: CodeType) -> Iterator[str]:
    """Every name that a function looks up outside itself, in itself and in what it defines."""
    yield from code.co_names
    yield from code.co_freevars
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)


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
