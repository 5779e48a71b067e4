"""Decides whether two functions, classes or values mean the same, regardless of where they are defined.

Two functions are the same if their syntax is, apart from docstrings and signatures' annotations, and every global,
closure variable and default that they use has the same value. Values are compared as they are at run time, so it does
not matter whether they were written in the source, computed, or loaded from a file.

`SameCode.of_models` also accepts functions with the same normal form (`normal_source`). A helper then counts as part of
its callers, and not of its class. `has_same_source` applies this to all of two models except their properties.

Invariant: "same" is never a guess. Whatever cannot be inspected counts as different.
"""

import ast
import copyreg
import sys
from collections.abc import Collection, Mapping
from enum import Enum
from functools import _lru_cache_wrapper, cached_property
from types import CodeType, FunctionType, MappingProxyType, MethodType, ModuleType
from typing import Any, NewType, TypeVar, get_args, get_origin

import attrs
from attrs import define, field

from checker.frontend.bytecode import names_in
from checker.frontend.classes import declared_attributes, domains_of, functions_in, user_classes
from checker.frontend.definitions import definition
from checker.frontend.equivalence.normal_source import NormalSource
from checker.frontend.equivalence.whole_program import WholeProgram
from checker.frontend.marks import marked_methods
from checker.frontend.methods import PROPERTIES, hands_model_on, steps_of
from checker.frontend.picture_hooks import picture_hooks
from checker.frontend.processes import has_blocking_process
from checker.frontend.references import (
    MISSING,
    content,
    free_paths,
    has_hidden_inputs,
    is_mangled,
    lookup,
    member,
)
from checker.lang import source
from checker.lang.closures import SNAPSHOTS
from checker.lang.consistency import GENERATED_FROM
from checker.lang.goals import list_goals
from checker.lang.hints import all_type_arguments, field_hints, function_hints, is_alias
from checker.lang.introspection import is_plain_class
from checker.lang.model import ROLE, Model, Universe, constants_of
from checker.lang.node_class import BaseNode, handlers_of
from checker.lang.plain import field_names
from checker.lang.shared import Each, default_of
from checker.lang.values import frozendict
from checker.lang.wrappers import strip_wrappers

_SCALARS = (bool, int, float, complex, str, bytes)

_FIELD_OPTIONS = (
    "name",
    "alias",
    "default",
    "converter",
    "validator",
    "eq",
    "eq_key",
    "order",
    "init",
    "kw_only",
)


@define
class SameCode:
    """Compares functions, classes and values across two versions, and caches the results.

    `counterparts` maps state classes of the second version to the classes of the first that they extend. Each
    such pair counts as one class, so the caller must compare the methods and attributes that it uses.
    """

    counterparts: Mapping[type[Any], type[Any]] = field(factory=dict)
    sources: tuple[NormalSource, ...] = ()
    """The normal forms of the two versions. With them, the first version's value must be given first."""
    _answers: dict[tuple[int, int], bool] = field(factory=dict, init=False)
    _alive: list[Any] = field(factory=list, init=False)
    """Keeps the ids in `_answers` from being reused."""

    @classmethod
    def of_models(
        cls, old: Model[Any], new: Model[Any], counterparts: Mapping[type[Any], type[Any]]
    ) -> SameCode:
        """Return a comparison of the code of two models that sees through refactorings."""
        try:
            before, after = WholeProgram(old), WholeProgram(new)
        except Exception:  # user-defined attributes and annotations may raise anything
            return cls(counterparts)
        before.align(after)
        after.align(before)
        return cls(counterparts, (NormalSource(before), NormalSource(after)))

    @property
    def helpers(self) -> set[str]:
        """The names of the methods that are compared where they are called."""
        return {name for each in self.sources for name in each.program.helpers}

    def values(self, left: Any, right: Any) -> bool:
        """True if one value can replace the other."""
        if left is right:
            return True
        key = (id(left), id(right))
        if key in self._answers:
            return self._answers[key]
        self._alive += [left, right]
        earlier = len(self._answers)
        self._answers[key] = True  # assumed while the parts are compared, which may refer back to the whole
        try:
            same = self._compare(left, right)
        except Exception:  # user-defined attributes and `__reduce__` may raise anything
            same = False
        if not same:
            while len(self._answers) > earlier:  # these answers may depend on the wrong assumption
                self._answers.popitem()
            self._answers[key] = False
        return same

    def _compare(self, left: Any, right: Any) -> bool:
        if get_args(left) or get_args(right):
            return self.values((get_origin(left), *get_args(left)), (get_origin(right), *get_args(right)))
        if isinstance(left, type):
            return isinstance(right, type) and self._classes(left, right)
        if isinstance(left, Enum):
            paired = self.counterparts.get(type(right)) is type(left)
            return (paired or self.values(type(left), type(right))) and left.name == right.name
        if not self.values(type(left), type(right)):
            return False
        if isinstance(left, FunctionType):
            return self._functions(left, right)
        if type(left) in _SCALARS:
            return repr(left) == repr(right)
        if type(left) in (tuple, list):
            return len(left) == len(right) and all(map(self.values, left, right))
        return self.values(_parts(left), _parts(right))

    def _functions(self, left: FunctionType, right: FunctionType) -> bool:
        if has_hidden_inputs(left) or not self.values(_settings(left), _settings(right)):
            return False
        if (
            dump_body(left) == dump_body(right)
            and self.helpers.isdisjoint(names_in(left.__code__))
            and all(
                self._same_at(lookup(left, name), lookup(right, name), path)
                for name, *path in free_paths(left)
            )
        ):
            return True
        pairs = list(zip(self.sources, (left, right), strict=False))
        if not pairs or not all(function in each.program.functions for each, function in pairs):
            return False
        return self.values(*(each.list_tokens(function) for each, function in pairs))

    def _same_at(self, left: Any, right: Any, path: list[str]) -> bool:
        """Compare only the part of two values that the code reads: for `limits.MOST`, `MOST` and not all of
        `limits`.

        If the path cannot be followed to its end, the last values reached are compared.
        """
        for name in path:
            inner = member(left, name), member(right, name)
            if inner[0] is MISSING or inner[1] is MISSING:
                break
            left, right = inner
        return self.values(left, right)

    def _classes(self, left: type[Any], right: type[Any]) -> bool:
        if self.counterparts.get(right) is left and attrs.has(left):
            old, new = _fields(left), _fields(right)
            bases = [[base.__name__ for base in cls.__mro__] for cls in (left, right)]
            return bases[0] == bases[1] and self.values(old, new[: len(old)])
        if self.counterparts.get(right) is left and issubclass(left, BaseNode):
            return self.values(field_hints(left), field_hints(right))
        if GENERATED_FROM in vars(left):
            return self._sequential_classes(vars(left)[GENERATED_FROM], vars(right).get(GENERATED_FROM))
        first, second = source.class_node(left), source.class_node(right)
        if first is None or second is None or self._outline(first[1]) != self._outline(second[1]):
            return False
        return self.values(
            _class_parts(left, first[1], self.helpers), _class_parts(right, second[1], self.helpers)
        )

    def _sequential_classes(self, left: tuple[Any, ...], right: Any) -> bool:
        """Compare what the sequential classes of two consistency models are generated from. They have no source."""
        base, method, _ = left
        if base in self.counterparts.values() or method in self.helpers:
            return False  # the comparison of the bases would skip the method
        return self.values(left, right)

    def _outline(self, node: ast.ClassDef) -> str:
        """Return the syntax of a class, without what the normal forms of its methods cover."""
        if not self.sources:
            return dump_syntax(node)
        tree: Any = ast.parse(ast.unparse(node)).body[0]
        tree.body = [
            part
            for part in tree.body
            if getattr(part, "name", None) not in self.helpers
            and not isinstance(part.value if isinstance(part, ast.Expr) else part, ast.Constant | ast.Pass)
        ] or [ast.Pass()]
        for method in (part for part in tree.body if isinstance(part, source.Definition)):
            method.body = [ast.Pass()]
            if self.sources[0].program.is_closed and not method.name.startswith("__"):
                method.args, method.returns = ast.arguments([], [], None, [], [], None, []), None
        return ast.dump(tree)


def has_same_source(old: Model[Any], new: Model[Any], *, with_properties: bool = False) -> bool:
    """True if two models differ at most in refactorings, in all code that they refer to.

    Properties and pictures count only `with_properties`.
    """
    classes = type(old), type(new)
    if classes[0] is not classes[1] and any(map(has_blocking_process, classes)):
        return False  # a framework calls code that nothing names, such as a view by its URL
    same = SameCode.of_models(old, new, {})
    if any(hasattr(cls, "__getattr__") for cls in classes):  # attrs keeps cached properties there
        return same.values(old, new)
    with_properties = with_properties or any(
        hands_model_on(method) for cls in classes for method in steps_of(cls)
    )
    return same.values(
        *(_describe(each, same.helpers, with_properties=with_properties) for each in (old, new))
    )


def _describe(model: Model[Any], helpers: set[str], *, with_properties: bool) -> list[Any]:
    cls = type(model)
    marks = describe_marks(cls)
    properties = {name for name, (role, *_) in marks.items() if role.kind in PROPERTIES} | picture_hooks(cls)
    properties = (properties | list_goals(cls).keys()) - {method.name for method in steps_of(cls)}
    members = [
        (name, value, marks.get(name))
        for owner in user_classes(cls)
        for name, value in declared_attributes(owner)
        if name not in helpers and (with_properties or name not in properties)
    ]
    members.sort(key=lambda member: member[0])
    bases = [base for base in cls.__mro__ if base not in user_classes(cls)]
    return [members, bases, constants_of(model), field_hints(cls), list(all_type_arguments(cls).values())]


def describe_marks(cls: type[Any]) -> dict[str, Any]:
    """Return the role (action, property, ...) and the parameter types of each decorated method, by name."""
    marks = {}
    for name, (function, role) in marked_methods(cls).items():
        code, hints = function.__code__, function_hints(function)
        first = 1 if role.kind == "initial" else 2  # after the model and the state
        ranging = code.co_varnames[first : code.co_argcount + code.co_kwonlyargcount]
        marks[name] = [role, *map(hints.get, ranging)]
    return marks


def _parts(value: Any) -> Any:
    """Return a list of the components that determine a value. Raises an exception if they are unknown."""
    kind = type(value)
    if kind in (dict, frozendict, MappingProxyType):
        return list(value.items())
    if kind is Each:
        return [value.value, list(dict.items(value))]
    if kind in (set, frozenset):
        return sorted(value, key=repr)
    if kind is MethodType:
        return [value.__func__, value.__self__]
    if kind is property:
        return [value.fget, value.fset, value.fdel]
    if kind in (staticmethod, classmethod, cached_property, _lru_cache_wrapper):
        return [strip_wrappers(value)]
    if kind is TypeVar:
        return [value.__name__, value.__bound__, getattr(value, "__default__", None)]
    if kind is NewType:
        return [value.__name__, value.__supertype__]
    if is_alias(value):
        return [value.__value__]
    reduce = copyreg.dispatch_table.get(kind)
    recipe = value.__reduce_ex__(4) if reduce is None else reduce(value)
    if isinstance(value, ModuleType) or isinstance(recipe, str):
        raise TypeError("the value has no inspectable contents")
    return [*recipe[:3], *(list(items or ()) for items in recipe[3:5])]


def _settings(function: FunctionType) -> list[Any]:
    """Return a function's defaults and attributes, for comparison.

    Captured snapshots and the role (such as action) are left out. The role is treated as part of the class,
    because overrides inherit it.
    """
    attributes = {name: value for name, value in vars(function).items() if name not in (ROLE, SNAPSHOTS)}
    domains = [domain.__name__ for domain in domains_of(function)]  # a subclass overrides them by name
    return [function.__defaults__, function.__kwdefaults__, attributes, domains]


def dump_body(function: FunctionType) -> Any:
    """Return a function's code without positions. Decorators have already run, so they are compared by their
    results.
    """
    node = definition(function)
    if not isinstance(node, source.Definition):
        return _instructions(function.__code__)
    bare = ast.parse(ast.unparse(node)).body[0]
    assert isinstance(bare, source.Definition)
    bare.returns, bare.decorator_list = None, []
    for argument in ast.walk(bare.args):
        if isinstance(argument, ast.arg):
            argument.annotation = None
    return dump_syntax(bare), sorted(filter(is_mangled, names_in(function.__code__)))


def _instructions(code: CodeType) -> tuple[Any, ...]:
    constants = tuple(
        _instructions(constant) if isinstance(constant, CodeType) else repr(constant)
        for constant in code.co_consts
    )
    signature = code.co_argcount, code.co_kwonlyargcount, code.co_flags, code.co_varnames
    return code.co_code, code.co_exceptiontable, constants, code.co_names, code.co_freevars, signature


def dump_syntax(node: source.Definition | ast.ClassDef) -> str:
    """Return a definition without its docstrings."""
    tree = ast.parse(ast.unparse(node))
    for inner in ast.walk(tree):
        if isinstance(inner, source.Definition | ast.ClassDef) and ast.get_docstring(inner) is not None:
            inner.body = inner.body[1:] or [ast.Pass()]
    return ast.dump(tree)


def _fields(cls: type[Any]) -> list[list[Any]]:
    return [[getattr(attribute, option) for option in _FIELD_OPTIONS] for attribute in attrs.fields(cls)]


def _class_parts(cls: type[Any], node: ast.ClassDef, helpers: Collection[str]) -> list[Any]:
    """Return everything that determines a class, apart from its syntax."""
    attributes = {name: value for name, value in declared_attributes(cls) if name not in helpers}
    parts: list[Any] = [type(cls), cls.__bases__, vars(cls).get("__orig_bases__"), attributes]
    if attrs.has(cls):
        parts += [_fields(cls), field_hints(cls)]
    elif is_plain_class(cls) and not issubclass(cls, Universe):
        parts += [[default_of(cls, name, calls=False) for name in field_names(cls)], field_hints(cls)]
    if issubclass(cls, Enum):
        parts.append([[name, member.value, _own_vars(member)] for name, member in cls.__members__.items()])
    if issubclass(cls, Universe):  # parameters of actions range over their types
        parts += [
            [getattr(function, ROLE, None), function_hints(function)]
            for name, function in functions_in(cls)
            if name not in helpers
        ]
    if issubclass(cls, BaseNode):  # annotations decide which handler gets a message
        parts += [handlers_of(cls), cls.__quorate_constants__, cls.__quorate_replies__]
    parts.append(_cached_properties(cls))
    module = getattr(sys.modules.get(cls.__module__), "__dict__", {})
    header = (inner for part in (*node.decorator_list, *node.keywords) for inner in ast.walk(part))
    return [*parts, [module.get(inner.id) for inner in header if isinstance(inner, ast.Name)]]


def _own_vars(enum_member: Enum) -> dict[str, Any]:
    return {name: value for name, value in vars(enum_member).items() if not name.endswith("_")}


def _cached_properties(cls: type[Any]) -> Any:
    """Return a class's cached properties, which attrs moves into a generated `__getattr__` if it has slots."""
    generated = vars(cls).get("__getattr__")
    if not isinstance(generated, FunctionType):
        return None
    cells = map(content, generated.__closure__ or ())
    return [value for value in (*(generated.__defaults__ or ()), *cells) if value is not cls]
