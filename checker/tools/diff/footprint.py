"""Collects what a property can read of its model and of the classes of the state, through every function that it calls.

`SameCode` follows globals and closures. It cannot follow `self.MOST` or `s.is_safe()`, whose meaning depends on the
model and the state that the function is called with. A footprint lists those attributes with their values.

Invariant: a footprint contains every such attribute that the property can read, or is marked `incomplete`.
"""

import ast
import dataclasses
import gc
from enum import Enum, Flag
from inspect import getattr_static, iscoroutinefunction
from itertools import product
from types import FunctionType, MemberDescriptorType, ModuleType
from typing import Any

import attrs

from checker.frontend.bytecode import names_in
from checker.frontend.classes import declared_attributes, user_classes
from checker.frontend.declared import Declaration
from checker.frontend.definitions import body_nodes, definition
from checker.frontend.marks import roles_in
from checker.frontend.methods import Method, calls_in, find_method, mangled, name_of_model, passes_self
from checker.frontend.references import (
    MISSING,
    follow_path,
    free_paths,
    has_hidden_inputs,
    is_mangled,
    lookup,
    member,
    static_value,
)
from checker.frontend.walker import Origin, Walker
from checker.lang.held_values import list_attached, read_enclosed
from checker.lang.hints import sort_sizes
from checker.lang.model import Universe, constants_of
from checker.lang.owners import is_trusted_module
from checker.lang.temporal import enabled, strongly_fair, taken, weakly_fair
from checker.lang.wrappers import strip_wrappers
from checker.tools.diff.reached_code import find_run_code
from checker.tools.diff.written import python_classes

_REFLECTION = frozenset(
    {"getattr", "hasattr", "vars", "dir", "locals", "attrgetter", "methodcaller", "getattr_static", "asdict", "astuple",
     "__getattribute__", "__dict__", "__class__", "format", "format_map", "repr", "str"}
)  # fmt: skip
"""Ways to read an attribute without naming it in the code."""

_OPERATORS = ("__bool__", "__contains__", "__eq__", "__ge__", "__getattr__", "__getitem__", "__gt__", "__iter__",
              "__le__", "__len__", "__lt__")  # fmt: skip
"""The special methods by which a property reads an object."""

_NAME_ACTIONS = (taken, enabled, weakly_fair, strongly_fair)
"""Operators that use only the name of the action that they are given."""


class Footprint(Walker):
    """The attributes that one property, or another decorated method of a model, can read."""

    def __init__(self, declaration: Declaration, name: str) -> None:
        super().__init__()
        self.methods: list[Method] = []
        """The method itself and the methods of the model that it reaches, callers first."""
        self.values: dict[str, Any] = {}
        """Constants and class attributes of the model."""
        self.sizes: dict[str, int] = {}
        """The sizes of the sorts that the method enumerates with `every`."""
        self.of_state: dict[tuple[type[Any], str], Any] = {}
        """Methods and class attributes of the classes of the state."""
        self.attributes: set[str] = set()
        """The names of all attributes read from objects other than the model, including fields of the state."""
        self.enumerates = False
        """True if the method calls `every` on a type other than a sort, which may depend on any constant."""
        self.incomplete = False
        """True if the method passes `self` to other code, or reads attributes by computed names."""
        self.calls_type = False
        """True if the method may tell a class from its subclasses."""
        self.hidden_inputs = False
        """True if the method imports modules or looks up globals at run time, and so may see the other version's."""
        self.cls, self.constants = type(declaration.model), constants_of(declaration.model)
        self.state_classes = python_classes(declaration)
        self.strings: set[str] = set()
        # In a tabulated model, their objects may be in a field without a type.
        helpers = [cls for cls in find_run_code(declaration).classes if cls not in self.state_classes]
        self._read(name)
        for cls in self.state_classes:
            self._read_implicit_members(cls)
        for cls, method in product(helpers, _OPERATORS):
            self._read_of_state(cls, method)
        done: set[str] = set()
        while True:
            if self.incomplete:  # the best guess: any name or string may be used on the model
                self.attributes |= self.strings
                for attribute in sorted(self.attributes):
                    self._read(attribute, maybe=True)
            if not (pending := sorted(self.attributes - done)):
                break
            done.update(pending)
            for attribute, cls in product(pending, (*self.state_classes, *helpers)):
                if cls in self.state_classes or not iscoroutinefunction(getattr_static(cls, attribute, None)):
                    self._read_of_state(cls, attribute)

    # -- the model --

    def _read(self, name: str, *, maybe: bool = False) -> None:
        """Record an attribute of the model."""
        method = find_method(self.cls, name)
        if name in self.constants:
            self.values[name] = self.constants[name]
        elif method is not None:
            self._call(method)
        elif not maybe or member(self.cls, name) is not MISSING:
            value = self.values[name] = member(self.cls, name)
            self.incomplete |= value is MISSING  # a descriptor, or `__getattr__`
            self.walk(value, Origin())

    def _call(self, method: Method) -> None:
        """Record a method of the model, and what it reads."""
        if method in self.methods:
            return
        if method.owner is Universe:
            self.enumerates = True
            return
        self.methods.append(method)
        node, me = definition(method.function), name_of_model(method)
        is_static = isinstance(vars(method.owner)[method.name], staticmethod)
        if not isinstance(node, ast.FunctionDef) or me is None:
            self.incomplete |= not is_static
            self._scan(method.function)
            return
        self._scan(method.function, me)
        targets = dict(calls_in(self.cls, method))
        self.incomplete |= passes_self(method)
        parents = {child: parent for parent, child in body_nodes(node)}
        for child, parent in parents.items():
            match child:
                case ast.Attribute() if child in targets:
                    self._read_reference(method, child, targets[child], parent)
                case ast.Attribute(ast.Name(owner), name) if owner == me:
                    self._read(mangled(name, method.owner.__name__))
                case ast.Name("super"):
                    self.incomplete |= parents.get(parent) not in targets

    def _read_reference(self, caller: Method, node: ast.Attribute, target: Method, parent: ast.AST) -> None:
        """Record a reference to a method."""
        outer = {name: lookup(caller.function, name) for name, *_ in free_paths(caller.function)}
        call = parent if isinstance(parent, ast.Call) else ast.Call(ast.Constant(None), [], [])
        callee, *arguments = (static_value(part, outer.get) for part in (call.func, *call.args))
        sizes = sort_sizes(self.cls, self.constants) if target.owner is Universe and call.func is node else {}
        role = roles_in(self.cls).get(target.name)
        if len(arguments) == 1 and isinstance(arguments[0], type) and arguments[0] in sizes:
            self.sizes[arguments[0].__name__] = sizes[arguments[0]]
        elif role and role.kind == "action" and call.func is not node:
            self.incomplete |= not any(callee is operator for operator in _NAME_ACTIONS)
        else:
            self._call(target)

    # -- everything else --

    def _scan(self, function: FunctionType, me: str | None = None) -> None:
        """Record the attribute names in a function, and visit what it refers to."""
        code, node = function.__code__, definition(function)
        self.calls_type |= "type" in names_in(code)
        self.hidden_inputs |= has_hidden_inputs(function)
        self.incomplete |= self.hidden_inputs or not _REFLECTION.isdisjoint(names_in(code))
        self.attributes.update(
            attribute for attribute in names_in(code) if node is None or is_mangled(attribute)
        )
        for _, child in () if node is None else body_nodes(node):
            match child:
                case ast.Attribute(value=ast.Name(id=name)) if name == me:
                    pass
                case ast.Attribute(attr=name):
                    self.attributes.add(name)
                case ast.MatchClass(kwd_attrs=names):
                    self.attributes.update(names)
                case ast.Constant(value=str(text)):
                    self.strings.add(text)
        self.walk(list_attached(function), Origin())
        for path in free_paths(function):
            value = next((each for each in follow_path(function, path)[::-1] if each is not MISSING), MISSING)
            if me is None or len(path) != 2 or not self._is_method(value):
                self.walk(value, Origin())

    def _is_method(self, value: Any) -> bool:
        """True if a value is a method of the model or a base, such as `Base.helper`. `_call` analyses those."""
        return isinstance(value, FunctionType) and any(
            value is member for owner in self.cls.__mro__ for member in vars(owner).values()
        )

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        """Scan one of the user's functions."""
        if is_trusted_module(function.__globals__.get("__name__")):  # a wrapper from the standard library
            self.follow(read_enclosed(function).values(), origin)
        else:
            self._scan(function)

    def visit_class(self, cls: type[Any], origin: Origin) -> None:
        """Follow all of a class, unless it is part of the state."""
        if cls not in self.state_classes:
            self.follow(
                [value for owner in user_classes(cls) for _, value in declared_attributes(owner)], origin
            )

    def visit_object(self, value: Any, origin: Origin) -> None:
        """Follow what an object holds."""
        if isinstance(value, ModuleType):
            self.incomplete |= not is_trusted_module(value.__name__)
        elif isinstance(value, str):
            self.strings.add(value)
        else:
            self.incomplete |= type(value).__module__ in ("operator", "_operator")  # attrgetter
            self.follow(gc.get_referents(value), origin)  # also finds what objects written in C hold

    # -- classes of the state --

    def _read_of_state(self, cls: type[Any], name: str) -> None:
        if issubclass(cls, Enum) and any(name in ("value", *vars(member)) for member in cls):
            self._read_enum_values(cls)
        owner = next((base for base in cls.__mro__ if name in vars(base)), None)
        if owner is None or is_trusted_module(owner.__module__):
            return
        declared = dict(declared_attributes(owner))
        if name in declared:
            self.of_state[cls, name] = declared[name]
            self.walk(declared[name], Origin())
            function = strip_wrappers(declared[name])
            self.incomplete |= isinstance(function, FunctionType) and "super" in function.__code__.co_names
        elif isinstance(vars(owner)[name], MemberDescriptorType) and attrs.has(cls):
            self.incomplete |= name not in attrs.fields_dict(cls)  # a cached property

    def _read_implicit_members(self, cls: type[Any]) -> None:
        """Record the members of a class that operators use implicitly: special methods and comparison settings."""
        for owner in user_classes(cls):
            for name, _ in declared_attributes(owner):
                if name.startswith("__") and name not in ("__repr__", "__str__", "__match_args__"):
                    self._read_of_state(cls, name)
        if dataclasses.is_dataclass(cls):
            options: Any = vars(cls).get("__dataclass_params__")
            compared = [field.name for field in dataclasses.fields(cls) if field.compare]
            if options and (options.order or not options.eq or len(compared) < len(dataclasses.fields(cls))):
                self.of_state[cls, "=="] = [options.eq, compared]
        elif issubclass(cls, tuple):  # its fields can be read by position
            self.of_state[cls, "=="] = getattr(cls, "_fields", None)
        elif attrs.has(cls):
            fields = attrs.fields(cls)
            is_ordered = any("__lt__" in vars(base) for base in cls.__mro__[:-1])
            special = [
                (attribute.name, attribute.eq_key)
                for attribute in fields
                if is_ordered or attribute.eq_key or not attribute.eq
            ]
            if special:
                self.of_state[cls, "=="] = special
        elif issubclass(cls, Enum) and not {int, str, float, tuple, Flag}.isdisjoint(cls.__mro__):
            self._read_enum_values(cls)

    def _read_enum_values(self, cls: type[Enum]) -> None:
        self.of_state[cls, "value"] = [(name, member.value) for name, member in cls.__members__.items()]
