"""Generates copies of a model's methods, with new names or changed bodies.

What comes out is an ordinary class with a source of its own, so that every engine reads and runs it like a spec that
somebody wrote.  Each function keeps the names that it sees around it.
"""

from __future__ import annotations

import ast
import itertools
import linecache
import sys
import types
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any, TypeVar, cast

from attrs import evolve, frozen

from checker.changes.methods import Method, calls_in, mangled, name_of_model
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.extensions import method_hints
from checker.lang.hints import readable_hints, type_arguments
from checker.lang.introspection import (
    annotated_namespace,
    copy_function,
    own_annotations,
    set_annotations,
    type_parameters_in_scope,
)
from checker.lang.model import ROLE
from checker.lang.records import frozen as as_model

Naming = Callable[[Method], str | None]
"""The new name of a method that others call; None where it keeps its own."""


@frozen
class Draft:
    """A function to be written: its definition, and the function whose surroundings it keeps.

    `marked` says whether it keeps the mark of that function too, as a property or an action.  `around` is what stands
    around the function in its class: `property`, `staticmethod`, or nothing.
    """

    node: ast.FunctionDef
    like: Any  # a FunctionType, which type checkers take for a method of this class
    marked: bool = True
    around: Callable[[Any], Any] | None = None

    def named(self, name: str) -> Draft:
        """The same under another name."""
        node = deepcopy(self.node)
        node.name = name
        return evolve(self, node=node)


def renamed(cls: type[Any], method: Method, naming: Naming, name: str) -> Draft:
    """A method under a new name, whose calls of others go to their new names.

    `super().x()` becomes a call by name as well.  Raises SpecError where a method hands the model itself on.
    """
    node = _definition(method)
    me = name_of_model(method)
    around = type(vars(method.owner)[method.name])
    if around not in (FunctionType, property, staticmethod) or hasattr(method.function, "__wrapped__"):
        raise SpecError(
            "changes/not-a-call",
            f"`{method.name}` has a decorator, so it cannot be written again",
            why="What is around a method may do more than call it.",
            instead="Write it as a plain method, a property or a static method.",
            at=source.at_function(method.function),
        )
    rewritten = deepcopy(node)
    if me is not None:
        targets = {_place(at): target for at, target in calls_in(cls, method)}
        rewritten = _Calls(targets, naming, me, method).visit(rewritten)
    rewritten.name = name
    return Draft(rewritten, method.function, around=None if around is FunctionType else around)


def _definition(method: Method) -> ast.FunctionDef:
    node = method.node
    if node is None:
        raise SpecError(
            "changes/no-source",
            f"the source of `{method.name}` cannot be read",
            why="A version of a protocol is written again from its source.",
            instead="Define it with `def` in a file.",
            at=source.at_class(method.owner),
        )
    return node


def _place(node: Any) -> tuple[int, int, int, int]:
    return node.lineno, node.col_offset, node.end_lineno, node.end_col_offset


class _Calls(ast.NodeTransformer):
    """Puts new names into the calls of a method."""

    def __init__(self, targets: Mapping[Any, Method], naming: Naming, me: str, method: Method) -> None:
        self._targets = targets
        self._naming = naming
        self._me = me
        self._method = method

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        target = self._targets.get(_place(node))
        if target is None:
            if isinstance(node.value, ast.Name) and node.value.id == self._me:
                return node  # a constant
            return self.generic_visit(node)
        plain = isinstance(node.value, ast.Name) and node.value.id == self._me
        name = self._naming(target)
        if name is None and plain:
            return node
        if name is None:
            raise self._unable(node, f"it calls `{ast.unparse(node)}`")
        return ast.copy_location(ast.Attribute(ast.Name(self._me, ast.Load()), name, node.ctx), node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """`Raft.merge(self, log)` becomes a call of a method, which gets the model by itself."""
        function = node.func
        if isinstance(function, ast.Attribute) and _place(function) in self._targets:
            by_class = isinstance(function.value, ast.Name) and function.value.id != self._me
            if by_class and node.args and isinstance(node.args[0], ast.Name) and node.args[0].id == self._me:
                node.args = node.args[1:]
        return self.generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        if node.id == self._me:
            raise self._unable(node, f"it hands `{self._me}` on")
        return node

    def _unable(self, node: ast.expr, why: str) -> SpecError:
        file = self._method.function.__code__.co_filename
        return SpecError(
            "changes/not-a-call",
            f"`{self._method.name}` cannot run beside another version: {why}",
            why="What is called there would not know which version it belongs to.",
            instead=f"Call methods with {self._me}.name(...), and give functions the values that they need.",
            at=source.at_node(file, node),
        )


def seeing(function: Any, annotations: Mapping[str, Any], names: Mapping[str, Any]) -> Any:
    """A function with other annotations, around which these names are defined as well."""
    made = copy_function(function, names=names)
    set_annotations(made, annotations)
    return made


# -- classes --------------------------------------------------------------------------------------

_numbers: defaultdict[str, Iterator[int]] = defaultdict(lambda: itertools.count(1))
"""How many classes have got each name.  Compiled code names its source, so that the cache knows a class that is written again."""


def derived(
    base: type[Any],
    name: str,
    drafts: Sequence[Draft],
    constants: Mapping[str, tuple[Any, Any]] | None = None,
    more_bases: tuple[Any, ...] = (),
) -> type[Any]:
    """A model that derives from another one and has these methods, and more constants: a type and a default for each."""
    number = next(_numbers[name])
    module = ModuleType(f"quorate_written_{name}_{number}")
    module.__file__ = file = f"<{name} {number}>"
    drafts = [evolve(one, node=_Private(one.like).visit(deepcopy(one.node))) for one in drafts]
    for draft in drafts:
        setattr(draft.node, "type_params", [])  # noqa: B010 - new in Python 3.12; `_function` makes them globals
    body: list[ast.stmt] = [one.node for one in drafts] or [ast.Pass()]
    shown = ast.parse(f"class {name}({base.__name__}): pass").body[0]
    assert isinstance(shown, ast.ClassDef)
    shown.body = body
    text = ast.unparse(ast.fix_missing_locations(shown)) + "\n"
    linecache.cache[file] = (len(text), None, text.splitlines(keepends=True), file)
    tree = source.module_tree(file)
    assert tree is not None
    codes = _codes_of(compile(tree, file, "exec", dont_inherit=True))
    namespace: dict[str, Any] = {"__module__": module.__name__, "__qualname__": name, "__doc__": base.__doc__}
    for draft in drafts:
        meant = _type_parameters(base, draft.like)
        made = _function(codes[draft.node.name], draft, f"{name}.{draft.node.name}", module.__name__, meant)
        if meant:
            with suppress(SpecError):  # a helper may use a name that only type checkers know
                set_annotations(made, method_hints(base, draft.like))
        namespace[draft.node.name] = made if draft.around is None else draft.around(made)
    given = constants or {}
    namespace |= annotated_namespace({constant: kind for constant, (kind, _) in given.items()})
    namespace |= {constant: default for constant, (_, default) in given.items()}
    sys.modules[module.__name__] = module
    made_class = as_model(
        types.new_class(name, (base, *more_bases), exec_body=lambda body: body.update(namespace))
    )
    setattr(module, name, made_class)
    return cast("type[Any]", made_class)


def _type_parameters(cls: type[Any], function: Any) -> dict[str, Any]:
    """What the type parameters that a method names stand for in a class: they mean nothing in the body of another one."""
    owner = next((one for one in cls.__mro__ if function in vars(one).values()), None)
    given = {} if owner is None else type_arguments(cls, owner)
    names = {**function.__globals__, **type_parameters_in_scope(function)}
    return {
        name: given[value] for name, value in names.items() if isinstance(value, TypeVar) and value in given
    }


def _codes_of(module: CodeType) -> dict[str, CodeType]:
    """What Python makes of the methods of the one class in a module."""
    body = next(one for one in module.co_consts if isinstance(one, CodeType))
    return {one.co_name: one for one in body.co_consts if isinstance(one, CodeType)}


class _Private(ast.NodeTransformer):
    """Puts in `self._Lock__mark` for `self.__mark`, which would mean something else in another class."""

    def __init__(self, like: Any) -> None:
        self._owner = like.__qualname__.rpartition(".")[0].rpartition(".")[2]

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        """The attribute by the name that Python gives it."""
        node.attr = mangled(node.attr, self._owner)
        return self.generic_visit(node)


def _function(
    code: CodeType, draft: Draft, title: str, module: str, given: Mapping[str, Any]
) -> FunctionType:
    """A function among the names of the one that it is like, some of which are given."""
    like = draft.like
    seen = zip(like.__code__.co_freevars, like.__closure__ or (), strict=True)
    enclosed = {name: cell.cell_contents for name, cell in seen if name != "__class__" and cell != CellType()}
    more = {**type_parameters_in_scope(like), **enclosed, **given}
    around = {**like.__globals__, **more} if more else like.__globals__  # it now stands at the top of a file
    found = FunctionType(
        code, around, code.co_name, like.__defaults__, tuple(CellType() for _ in code.co_freevars)
    )
    found.__kwdefaults__ = like.__kwdefaults__
    set_annotations(
        found, {**own_annotations(like), **readable_hints(like)}
    )  # strings would lose their scope
    found.__doc__, found.__qualname__, found.__module__ = like.__doc__, title, module
    if draft.marked and hasattr(like, ROLE):
        setattr(found, ROLE, getattr(like, ROLE))
    return found


def choosing(name: str, given: Sequence[str], test: str, here: str, there: str, like: FunctionType) -> Draft:
    """A method that calls one of two others, as an expression says; the first of what is given is the model itself."""
    me, values = given[0], ", ".join(given[1:])
    text = (
        f"def {name}({', '.join(given)}):\n"
        f"    if {test}:\n"
        f"        return {me}.{here}({values})\n"
        f"    return {me}.{there}({values})\n"
    )
    node = ast.parse(text).body[0]
    assert isinstance(node, ast.FunctionDef)
    return Draft(node, like)
