"""Generate copies of a model's methods with new names or modified bodies.

The result is an ordinary class with its own source, so every engine treats it like any other spec. Each
copied function keeps its original globals and closure variables.
"""

import ast
import itertools
import sys
import types
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any, TypeVar

from attrs import evolve, frozen

from checker.frontend.methods import Method, calls_in, mangled, name_of_model
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.extensions import extended_types, is_larger_record, method_hints
from checker.lang.hints import function_hints, readable_hints, type_arguments
from checker.lang.introspection import (
    annotated_namespace,
    copy_function,
    own_annotations,
    set_annotations,
    type_parameters_in_scope,
)
from checker.lang.model import ROLE, Role
from checker.lang.node_class import BaseNode
from checker.lang.records import frozen as as_model

Naming = Callable[[Method], str | None]
"""Returns the new name of a called method, or None if it keeps its name."""


@frozen
class Draft:
    """A function that is yet to be generated from its syntax tree.

    It gets the globals and closure variables of the function `like`. If `marked` is true, it also gets that
    function's role, such as property or action. `around` is the descriptor that wraps it in its class:
    `property`, `staticmethod` or None. `role` gives the role explicitly, since an undecorated override has none itself.
    """

    node: source.Definition
    like: Any  # a FunctionType; with that annotation, type checkers would treat it as a bound method
    marked: bool = True
    around: Callable[[Any], Any] | None = None
    role: Role | None = None

    def named(self, name: str) -> Draft:
        """Return a copy of this function draft with another name."""
        node = deepcopy(self.node)
        node.name = name
        return evolve(self, node=node)


def renamed(cls: type[Any], method: Method, naming: Naming, name: str) -> Draft:
    """Draft a copy of a method under a new name, with its calls redirected by `naming`.

    `super().x()` also becomes a call by name. Raises SpecError if the method lets the model escape.
    """
    node = _definition(method)
    me = name_of_model(method)
    around = type(vars(method.owner)[method.name])
    if around not in (FunctionType, property, staticmethod) or hasattr(method.function, "__wrapped__"):
        raise SpecError(
            "changes/not-a-call",
            f"`{method.name}` has a decorator, so it cannot be rewritten",
            why="A decorator may do more than call the method.",
            instead="Write it as a plain method, a property or a static method.",
            at=source.at_function(method.function),
        )
    rewritten = deepcopy(node)
    if me is not None:
        targets = {_place(at): target for at, target in calls_in(cls, method)}
        rewritten = _CallRenamer(targets, naming, me, method).visit(rewritten)
    rewritten.name = name
    return Draft(rewritten, method.function, around=None if around is FunctionType else around)


def _definition(method: Method) -> source.Definition:
    node = method.node
    if node is None:
        raise SpecError(
            "changes/no-source",
            f"the source of `{method.name}` cannot be read",
            why="Quorate regenerates each version of a protocol from its source.",
            instead="Define it with `def` in a file.",
            at=source.at_class(method.owner),
        )
    return node


def _place(node: Any) -> tuple[int, int, int, int]:
    return node.lineno, node.col_offset, node.end_lineno, node.end_col_offset


class _CallRenamer(ast.NodeTransformer):
    """Redirects the calls in a method to new names."""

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
            raise self._error(node, f"it calls `{ast.unparse(node)}`")
        return ast.copy_location(ast.Attribute(ast.Name(self._me, ast.Load()), name, node.ctx), node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """Turn `Raft.merge(self, log)` into a bound method call, dropping the explicit `self`."""
        function = node.func
        if isinstance(function, ast.Attribute) and _place(function) in self._targets:
            by_class = isinstance(function.value, ast.Name) and function.value.id != self._me
            if by_class and node.args and isinstance(node.args[0], ast.Name) and node.args[0].id == self._me:
                node.args = node.args[1:]
        return self.generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        if node.id == self._me:
            raise self._error(node, f"it hands `{self._me}` on")
        return node

    def _error(self, node: ast.expr, why: str) -> SpecError:
        file = self._method.function.__code__.co_filename
        return SpecError(
            "changes/not-a-call",
            f"`{self._method.name}` cannot run beside another version: {why}",
            why="The called code would not know which version it belongs to.",
            instead=f"Call methods with {self._me}.name(...), and give functions the values that they need.",
            at=source.at_node(file, node),
        )


def with_environment(function: Any, annotations: Mapping[str, Any], names: Mapping[str, Any]) -> Any:
    """Return a copy of a function with new annotations and additional globals."""
    copy = copy_function(function, names=names)
    set_annotations(copy, annotations)
    return copy


# -- classes --------------------------------------------------------------------------------------

_numbers: defaultdict[str, Iterator[int]] = defaultdict(lambda: itertools.count(1))
"""A counter for each class name. Compiled code names its source, so deterministic names let the cache
recognise a regenerated class.
"""


def derived(
    base: type[Any],
    name: str,
    drafts: Sequence[Draft],
    constants: Mapping[str, tuple[Any, Any]] | None = None,
    more_bases: tuple[Any, ...] = (),
) -> type[Any]:
    """Generate a subclass of a model or a node class with the drafted methods and extra `constants`, each a type and a default."""
    number = next(_numbers[name])
    module = ModuleType(f"quorate_written_{name}_{number}")
    module.__file__ = file = f"<{name} {number}>"
    drafts = [evolve(draft, node=_NameMangler(draft.like).visit(deepcopy(draft.node))) for draft in drafts]
    for draft in drafts:
        draft.node.type_params = []  # `_function` makes them globals
    body: list[ast.stmt] = [draft.node for draft in drafts] or [ast.Pass()]
    shown = ast.parse(f"class {name}({base.__name__}): pass").body[0]
    assert isinstance(shown, ast.ClassDef)
    shown.body = body
    text = ast.unparse(ast.fix_missing_locations(shown)) + "\n"
    source.register_text(file, text)
    tree = source.module_tree(file)
    assert tree is not None
    codes = _codes_of(compile(tree, file, "exec", dont_inherit=True))
    namespace: dict[str, Any] = {"__module__": module.__name__, "__qualname__": name, "__doc__": base.__doc__}
    for draft in drafts:
        function = _function(codes[draft.node.name], draft, base)
        function.__qualname__, function.__module__ = f"{name}.{draft.node.name}", module.__name__
        namespace[draft.node.name] = function if draft.around is None else draft.around(function)
    extra = constants or {}
    namespace |= annotated_namespace({constant: kind for constant, (kind, _) in extra.items()})
    namespace |= {constant: default for constant, (_, default) in extra.items()}
    sys.modules[module.__name__] = module
    cls = types.new_class(name, (base, *more_bases), exec_body=lambda body: body.update(namespace))
    cls = cls if issubclass(base, BaseNode) else as_model(cls)
    setattr(module, name, cls)
    return cls


def _copy_hints(cls: type[Any], function: Any, *, is_generic: bool) -> dict[str, Any]:
    """Return the annotations for a copy of a method: resolved, since strings would lose their scope, and as `cls`
    widens them, since a copy in a subclass would keep the narrow ones.

    An extended record stays as written, because it may still stand for the base record.
    """
    if is_generic or extended_types(cls):
        with suppress(SpecError):  # a helper may use a name that only type checkers know
            written = function_hints(function)
            return {
                name: written[name] if is_larger_record(written[name], hint) else hint
                for name, hint in method_hints(cls, function).items()
            }
    return {**own_annotations(function), **readable_hints(function)}


def _type_parameters(cls: type[Any], function: Any) -> dict[str, Any]:
    """Map the type parameters that a method can use to their arguments in `cls`.

    A copy of the method needs them, because they are out of scope in another class's body.
    """
    owner = next((base for base in cls.__mro__ if function in vars(base).values()), None)
    arguments = {} if owner is None else type_arguments(cls, owner)
    names = {**function.__globals__, **type_parameters_in_scope(function)}
    return {
        name: arguments[value]
        for name, value in names.items()
        if isinstance(value, TypeVar) and value in arguments
    }


def _codes_of(module: CodeType) -> dict[str, CodeType]:
    """Return the code objects of the methods of the module's only class."""
    body = next(code for code in module.co_consts if isinstance(code, CodeType))
    return {code.co_name: code for code in body.co_consts if isinstance(code, CodeType)}


class _NameMangler(ast.NodeTransformer):
    """Mangles `self.__mark` to `self._Lock__mark`, because another class would mangle it differently."""

    def __init__(self, like: Any) -> None:
        self._owner = like.__qualname__.rpartition(".")[0].rpartition(".")[2]

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        """Replace the attribute's name with its mangled form."""
        node.attr = mangled(node.attr, self._owner)
        return self.generic_visit(node)


def _function(code: CodeType, draft: Draft, base: type[Any]) -> FunctionType:
    """Create the function for a draft from its compiled code.

    It sees the globals and closure variables of the original function, and the type arguments of `base`.
    """
    like, type_values = draft.like, _type_parameters(base, draft.like)
    seen = zip(like.__code__.co_freevars, like.__closure__ or (), strict=True)
    enclosed = {name: cell.cell_contents for name, cell in seen if name != "__class__" and cell != CellType()}
    more = {**type_parameters_in_scope(like), **enclosed, **type_values}
    around = {**like.__globals__, **more} if more else like.__globals__  # the copy has no enclosing scope
    function = FunctionType(
        code, around, code.co_name, like.__defaults__, tuple(CellType() for _ in code.co_freevars)
    )
    function.__kwdefaults__, function.__doc__ = like.__kwdefaults__, like.__doc__
    set_annotations(function, _copy_hints(base, like, is_generic=bool(type_values)))
    if draft.marked and (role := draft.role or getattr(like, ROLE, None)):
        setattr(function, ROLE, role)
    return function


def draft_branch(
    name: str, parameters: Sequence[str], test: str, if_true: str, if_false: str, like: FunctionType
) -> Draft:
    """Draft a method that calls `if_true` or `if_false`, depending on `test`. The first parameter is the model."""
    me, values = parameters[0], ", ".join(parameters[1:])
    text = (
        f"def {name}({', '.join(parameters)}):\n"
        f"    if {test}:\n"
        f"        return {me}.{if_true}({values})\n"
        f"    return {me}.{if_false}({values})\n"
    )
    node = ast.parse(text).body[0]
    assert isinstance(node, ast.FunctionDef)
    return Draft(node, like)
