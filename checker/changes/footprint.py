"""Collects what a property can read of its model and of the classes of the state, through every function that it calls.

`SameCode` follows globals and closures. It cannot follow `self.MOST` or `s.is_safe()`, whose meaning depends on the
model and the state that the function is called with. A footprint lists those attributes with their values.

Invariant: a footprint contains every such attribute that the property can read, or is marked `incomplete`.
"""

from __future__ import annotations

import ast
import dataclasses
import gc
import inspect
from enum import Enum, Flag
from itertools import product
from types import FunctionType, MemberDescriptorType, ModuleType
from typing import Any

import attrs
from attrs import define, field

from checker.changes.tabulated import ReachedCode
from checker.changes.written import python_classes
from checker.frontend.bytecode import names_in
from checker.frontend.classes import declared_attributes
from checker.frontend.declarations import Declaration
from checker.frontend.definitions import body_nodes, definition
from checker.frontend.marks import roles_in
from checker.frontend.methods import Method, calls_in, find_method, mangled, name_of_model
from checker.frontend.owners import is_trusted_module
from checker.frontend.references import MISSING, free_paths, has_hidden_inputs, is_mangled, lookup, member
from checker.frontend.walker import Origin, Walker
from checker.lang.hints import sort_sizes
from checker.lang.model import Universe, constants_of
from checker.lang.temporal import enabled, strongly_fair, taken, weakly_fair
from checker.lang.wrappers import strip_wrappers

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


@define
class Footprint:
    """The attributes that one property, or another decorated method of a model, can read."""

    methods: list[Method] = field(factory=list)
    """The method itself and the methods of the model that it reaches, callers first."""
    values: dict[str, Any] = field(factory=dict)
    """Constants and class attributes of the model."""
    sizes: dict[str, int] = field(factory=dict)
    """The sizes of the sorts that the method enumerates with `every`."""
    of_state: dict[tuple[type[Any], str], Any] = field(factory=dict)
    """Methods and class attributes of the classes of the state."""
    attributes: set[str] = field(factory=set)
    """The names of all attributes read from objects other than the model, including fields of the state."""
    enumerates: bool = False
    """True if the method calls `every` on a type other than a sort. The result may then depend on any constant."""
    incomplete: bool = False
    """True if the method passes `self` to other code, or reads attributes by computed names."""
    hidden_inputs: bool = False
    """True if the method imports modules or looks up globals at run time.

    It might then see the modules or globals of the other version.
    """


def footprint(declaration: Declaration, name: str) -> Footprint:
    """Compute the attributes that a property, or another decorated method of a model, can read."""
    return _Collector(declaration).collect(name)


class _Collector(Walker):
    def __init__(self, declaration: Declaration) -> None:
        super().__init__()
        self.cls = type(declaration.model)
        self.constants = constants_of(declaration.model)
        self.state_classes = python_classes(declaration)
        reached = ReachedCode(type(declaration.model)).classes if declaration.tabulation else ()
        self.helpers = [cls for cls in reached if cls not in self.state_classes]
        """The classes of a tabulated model whose objects may be in a field without a type."""
        self.actions = {name for name, role in roles_in(self.cls).items() if role.kind == "action"}
        self.result = Footprint()
        self.strings: set[str] = set()

    def collect(self, name: str) -> Footprint:
        self.read(name)
        done: set[str] = set()
        for cls in self.state_classes:
            self.implicit_members(cls)
        for cls, method in product(self.helpers, _OPERATORS):
            self.read_of_state(cls, method)
        while True:
            if self.result.incomplete:  # the best guess: any name or string may be used on the model
                self.result.attributes |= self.strings
                for attribute in sorted(self.result.attributes):
                    self.read(attribute, maybe=True)
            if self.result.attributes <= done:
                return self.result
            for attribute in sorted(self.result.attributes - done):
                done.add(attribute)
                for cls in self.state_classes:
                    self.read_of_state(cls, attribute)
                for cls in self.helpers:
                    if not inspect.iscoroutinefunction(inspect.getattr_static(cls, attribute, None)):
                        self.read_of_state(cls, attribute)

    # -- the model --

    def read(self, name: str, *, maybe: bool = False) -> None:
        """Record an attribute of the model."""
        method = find_method(self.cls, name)
        if name in self.constants:
            self.result.values[name] = self.constants[name]
        elif method is not None:
            self.call(method)
        elif not maybe or member(self.cls, name) is not MISSING:
            value = self.result.values[name] = member(self.cls, name)
            self.result.incomplete |= value is MISSING  # a descriptor, or `__getattr__`
            self.walk(value, Origin())

    def call(self, method: Method) -> None:
        if method in self.result.methods:
            return
        if method.owner is Universe:
            self.result.enumerates = True
            return
        self.result.methods.append(method)
        node, me = definition(method.function), name_of_model(method)
        is_static = isinstance(vars(method.owner)[method.name], staticmethod)
        if not isinstance(node, ast.FunctionDef) or me is None:
            self.result.incomplete |= not is_static
            self.scan(method.function)
            return
        self.scan(method.function, me)
        targets = dict(calls_in(self.cls, method))
        parents = {child: parent for parent, child in body_nodes(node)}
        for child, parent in parents.items():
            if isinstance(child, ast.Attribute) and child in targets:
                self.refer(method, child, targets[child], parent)
            elif isinstance(child, ast.Name) and child.id == me and parent not in targets:
                if isinstance(parent, ast.Attribute):
                    self.read(mangled(parent.attr, method.owner.__name__))
                elif not (isinstance(parent, ast.Call) and _calls_base(parent, child, me, targets)):
                    self.result.incomplete = True
            elif isinstance(child, ast.Name) and child.id == "super":
                self.result.incomplete |= parents.get(parent) not in targets

    def refer(self, caller: Method, node: ast.Attribute, target: Method, parent: ast.AST) -> None:
        """Record a reference to a method."""
        call = parent if isinstance(parent, ast.Call) else None
        if target.owner is Universe and call is not None and call.func is node and len(call.args) == 1:
            sizes = sort_sizes(self.cls, self.constants)
            kind = _value_of(caller.function, call.args[0])
            if isinstance(kind, type) and kind in sizes:
                self.result.sizes[kind.__name__] = sizes[kind]
                return
        if target.name in self.actions and (call is None or call.func is not node):
            operator = None if call is None else _value_of(caller.function, call.func)
            self.result.incomplete |= not any(
                operator is naming_operator for naming_operator in _NAME_ACTIONS
            )
            return
        self.call(target)

    # -- everything else --

    def scan(self, function: FunctionType, me: str | None = None) -> None:
        """Record the attribute names in a function, and visit what it refers to."""
        code, node = function.__code__, definition(function)
        self.result.hidden_inputs |= has_hidden_inputs(function)
        self.result.incomplete |= self.result.hidden_inputs or not _REFLECTION.isdisjoint(names_in(code))
        self.result.attributes.update(
            attribute for attribute in names_in(code) if node is None or is_mangled(attribute)
        )
        for _, child in () if node is None else body_nodes(node):
            match child:
                case ast.Attribute(value=ast.Name(id=name)) if name == me:
                    pass
                case ast.Attribute(attr=name):
                    self.result.attributes.add(name)
                case ast.MatchClass(kwd_attrs=names):
                    self.result.attributes.update(names)
                case ast.Constant(value=str(text)):
                    self.strings.add(text)
        self.walk([function.__defaults__, function.__kwdefaults__], Origin())
        for name, *path in free_paths(function):
            value = lookup(function, name)
            for attribute in path:
                if member(value, attribute) is MISSING:
                    break
                value = member(value, attribute)
            if me is None or len(path) != 1 or not self.is_method(value):
                self.walk(value, Origin())

    def is_method(self, value: Any) -> bool:
        """True if a value is a method of the model or a base, such as `Base.helper`. `call` analyses those."""
        return isinstance(value, FunctionType) and any(
            value is member for owner in self.cls.__mro__ for member in vars(owner).values()
        )

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        if is_trusted_module(function.__globals__.get("__name__")):  # a wrapper from the standard library
            self.follow([function.__closure__], origin)
        else:
            self.scan(function)

    def visit_class(self, cls: type[Any], origin: Origin) -> None:
        if cls not in self.state_classes:
            owners = [owner for owner in cls.__mro__ if not is_trusted_module(owner.__module__)]
            self.follow([value for owner in owners for _, value in declared_attributes(owner)], origin)

    def visit_object(self, value: Any, origin: Origin) -> None:
        if isinstance(value, ModuleType):
            self.result.incomplete |= not is_trusted_module(value.__name__)
        elif isinstance(value, str):
            self.strings.add(value)
        else:
            self.result.incomplete |= type(value).__module__ in ("operator", "_operator")  # attrgetter
            self.follow(gc.get_referents(value), origin)  # also finds what objects written in C hold

    # -- classes of the state --

    def read_of_state(self, cls: type[Any], name: str) -> None:
        if issubclass(cls, Enum) and any(name in ("value", *vars(member)) for member in cls):
            self.enum_values(cls)
        owner = next((base for base in cls.__mro__ if name in vars(base)), None)
        if owner is None or is_trusted_module(owner.__module__):
            return
        declared = dict(declared_attributes(owner))
        if name in declared:
            self.result.of_state[cls, name] = declared[name]
            self.walk(declared[name], Origin())
            self.result.incomplete |= self.calls_super(declared[name])
        elif isinstance(vars(owner)[name], MemberDescriptorType) and attrs.has(cls):
            self.result.incomplete |= name not in attrs.fields_dict(cls)  # a cached property

    @staticmethod
    def calls_super(value: Any) -> bool:
        function = strip_wrappers(value)
        return isinstance(function, FunctionType) and "super" in function.__code__.co_names

    def implicit_members(self, cls: type[Any]) -> None:
        """Record the members of a class that operators use implicitly: special methods and comparison settings."""
        for owner in cls.__mro__:
            for name, _ in () if is_trusted_module(owner.__module__) else declared_attributes(owner):
                if name.startswith("__") and name not in ("__repr__", "__str__", "__match_args__"):
                    self.read_of_state(cls, name)
        if dataclasses.is_dataclass(cls):
            options: Any = vars(cls).get("__dataclass_params__")
            compared = [field.name for field in dataclasses.fields(cls) if field.compare]
            if options and (options.order or not options.eq or len(compared) < len(dataclasses.fields(cls))):
                self.result.of_state[cls, "=="] = [options.eq, compared]
        elif issubclass(cls, tuple):  # its fields can be read by position
            self.result.of_state[cls, "=="] = getattr(cls, "_fields", None)
        elif attrs.has(cls):
            fields = attrs.fields(cls)
            is_ordered = any("__lt__" in vars(base) for base in cls.__mro__[:-1])
            special = [
                (attribute.name, attribute.eq_key)
                for attribute in fields
                if is_ordered or attribute.eq_key or not attribute.eq
            ]
            if special:
                self.result.of_state[cls, "=="] = special
        elif issubclass(cls, Enum) and not {int, str, float, tuple, Flag}.isdisjoint(cls.__mro__):
            self.enum_values(cls)

    def enum_values(self, cls: type[Enum]) -> None:
        self.result.of_state[cls, "value"] = [
            (name, member.value) for name, member in cls.__members__.items()
        ]


def _calls_base(call: ast.Call, argument: ast.Name, me: str, targets: dict[ast.AST, Method]) -> bool:
    """True if `argument` is the explicit `self` in a call such as `Base.helper(self, ...)`."""
    match call:
        case ast.Call(func=ast.Attribute(value=ast.Name(id=owner)), args=[first, *_]):
            return first is argument and owner != me and call.func in targets
    return False


def _value_of(function: FunctionType, node: ast.expr) -> Any:
    """Return the value of a global name, or of an attribute of one."""
    if isinstance(node, ast.Attribute):
        return member(_value_of(function, node.value), node.attr)
    is_local = isinstance(node, ast.Name) and (node.id,) not in {path[:1] for path in free_paths(function)}
    return lookup(function, node.id) if isinstance(node, ast.Name) and not is_local else MISSING
