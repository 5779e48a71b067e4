"""Which functions of a model name members of a sort: statically, from their code and what that reaches.

A function names a member if its code, or that of a function that it may call, holds one (`FIRST = Node(1)`, a
closure, a default), makes one (`Node(1)`), or asks a member for its name (`repr`, `hash`).  An attribute may be
that of any class that is known here, so more is looked at than is called.  What cannot be looked into may name
members of any sort: `Sort` stands for them all.

That nothing is found proves no symmetry: what depends on the order of a set is left to `picking` and to the
law that `law` checks in samples.
"""

from __future__ import annotations

import builtins
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from os.path import basename
from types import BuiltinFunctionType, CodeType, FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, TypeVar, get_args, get_origin

import attrs
from attrs import define, field, frozen

from checker.explore.symmetry.order_choices import Picks
from checker.explore.symmetry.reading import Reading, Use, reading
from checker.explore.system import Predicate
from checker.lang.declarations import Declaration
from checker.lang.hints import is_alias
from checker.lang.introspection import own_attributes
from checker.lang.model import Universe
from checker.lang.per_class import once_per_class
from checker.lang.type_parts import all_parts
from checker.lang.types import RecordType, SortType
from checker.lang.values import Bag, Map, Sort, number_of, order

TELLING: tuple[Any, ...] = (
    repr, str, ascii, hash, id, format, vars, dir, eval, exec, compile, globals, locals, open, input, __import__,
    number_of, order,
)  # fmt: skip
"""Functions whose results depend on which member they are given, or can be anything."""

TELLING_ATTRIBUTES = {
    "_number", "_members", "__class__", "__dict__", "__format__", "__hash__", "__new__", "__reduce__",
    "__reduce_ex__", "__repr__", "__str__", "__subclasses__", "format",
}  # fmt: skip
"""Attributes that lead from a member to its name, or from a class to its members."""

BY_NAME = {"attrgetter", "getattr", "methodcaller"}
"""Functions that read attributes whose names stand in texts."""

WRAPPERS: dict[type[Any], tuple[str, ...]] = {
    BuiltinFunctionType: ("__self__",),
    cached_property: ("func",),
    classmethod: ("__func__",),
    partial: ("func", "args", "keywords"),
    property: ("fget",),
    staticmethod: ("__func__",),
}
"""Where what stands for a function keeps it."""

SHOWING = {"__format__", "__repr__", "__str__"}
"""Methods that a spec reaches by asking for a text, and not otherwise."""

PLAIN = frozenset({"attr", "attrs", "checker"})
"""Packages whose code names no member of a sort, beside Python's own."""

ATOMS = (bool, int, float, str, bytes, type(None), ModuleType, MemberDescriptorType, TypeVar)
"""Values in which there is nothing to find."""

MADE_IN_PYTHON = 1 << 9
"""The flag of types that a class statement makes (Py_TPFLAGS_HEAPTYPE)."""


@frozen
class Named:
    """The code that names members of a sort, how, and where; `at` is empty for what a closure or an argument holds."""

    who: str
    how: str
    at: str

    def __str__(self) -> str:
        return f"{self.who} {self.how}{self.at}"


def named_by(declaration: Declaration, asked: Sequence[Predicate]) -> dict[type[Sort], Named]:
    """The sorts of which something that a search relies on names members: which code, how and where.

    That is how the model begins and goes on, and the predicates that are asked; of a refinement also the
    abstract model.
    """
    naming = Naming.of(declaration)
    _look_at_model(naming, declaration, {predicate.name for predicate in asked})
    for predicate in asked:
        abstract = getattr(getattr(predicate.holds, "__self__", None), "abstract", None)
        if isinstance(abstract, Declaration):
            naming.know(abstract)
            _look_at_model(naming, abstract, set())
            same = {(one.name, one.value) for one in declaration.constants}
            for constant in abstract.constants:
                if (constant.name, constant.value) not in same:
                    naming.look(constant.value, f"the constant `{constant.name}` of `{abstract.name}`")
    return naming.found


@once_per_class
def chosen_by_order(declaration: Declaration) -> tuple[str, ...]:
    """Where an action takes one of several in the order in which Python comes to them.

    The search then sees the one choice and none of the others.  An initial state may choose: others differ from it
    in names only.
    """
    naming = Naming.of(declaration)
    for step in declaration.actions:
        naming.look(step.function, f"`{step.name}`")
    return tuple(naming.choices)


def _look_at_model(naming: Naming, declaration: Declaration, names: Collection[str]) -> None:
    """Look at all functions of a model that a search runs, of predicates those with these names."""
    asked = [one for one in (*declaration.properties, *declaration.lemmas) if one.name in names]
    mappings = [one for one in declaration.refinements if one.name in names]
    for one in (*declaration.boundary, *declaration.final, *asked):
        naming.look(one.function, f"`{one.name}`")
    for mapping in mappings:
        naming.look(mapping.function, f"`{mapping.name}`")
    for step in (*declaration.initial, *declaration.actions):
        for function in (step.function, *(parameter.function for parameter in step.parameters)):
            naming.look(function, f"`{step.name}`")


@define(eq=False)
class Naming:
    """Finds the sorts of which functions name members; each function and each class is looked at once."""

    classes: dict[type[Any], None] = field(factory=dict)
    picks: Picks = field(factory=Picks)
    found: dict[type[Sort], Named] = field(factory=dict)
    """The sorts of which something names members, with the first that does."""
    choices: dict[str, None] = field(factory=dict)
    """The functions that pick an item by iteration order, each with how and where."""
    _asked: dict[str, tuple[str, str]] = field(factory=dict)
    """The attributes that are read of values not known here: the first function that reads each, and where."""
    _seen: dict[int, Any] = field(factory=dict)
    _waiting: list[tuple[Any, str, str]] = field(factory=list)

    @classmethod
    def of(cls, declaration: Declaration) -> Naming:
        """For the functions of a model."""
        found = cls()
        found.know(declaration)
        return found

    def know(self, declaration: Declaration) -> None:
        """A model whose attributes, and those of records in its states, may be meant by what is read."""
        held = [declaration.state, *(constant.type for constant in declaration.constants)]
        held += [p.type for a in (*declaration.initial, *declaration.actions) for p in a.parameters]
        kinds = tuple(dict.fromkeys(all_parts(*held)))
        self.picks.know(kinds)
        self.meet(type(declaration.model))
        for kind in kinds:
            if isinstance(kind, RecordType | SortType):
                self.meet(kind.cls)

    def look(self, function: Any, who: str) -> None:
        """Find what a function names, and all that it may call; `who` are the words for it."""
        self._waiting.append((function, who, ""))
        while self._waiting:
            value, asker, at = self._waiting.pop()
            self._value(value, asker, at)

    def meet(self, cls: type[Any]) -> None:
        """A class whose attributes may be meant wherever an attribute is read."""
        if cls in self.classes or _is_plain(cls):
            return
        self.classes[cls] = None
        for owner in cls.__mro__:
            if not _is_plain(owner):
                made = [
                    one
                    for name, one in own_attributes(owner).items()
                    if name[:2] == "__" and name not in SHOWING
                ]
                self._later([one for one in made if isinstance(one, FunctionType)], f"`{cls.__name__}`", "")
        for name, (who, at) in self._asked.items():
            self._attribute(cls, name, who, at)

    # -- values --

    def _add(self, sort: type[Sort], who: str, how: str, at: str = "") -> None:
        self.found.setdefault(sort, Named(who, how, at))

    def _later(self, values: Iterable[Any], who: str, at: str) -> None:
        self._waiting.extend((value, who, at) for value in values if not isinstance(value, ATOMS))

    def _value(self, value: Any, who: str, at: str) -> None:
        """A value that code can get at."""
        if isinstance(value, Sort):
            self._add(type(value), who, f"names `{type(value).__name__}({number_of(value)})`", at)
            return
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value  # which keeps it, so that no other object gets its id
        if any(value is one for one in TELLING):
            self._add(Sort, who, f"asks for names by `{value.__name__}`", at)
        elif isinstance(value, type):
            self._class(value, who, at)
        elif isinstance(value, FunctionType):
            self._function(value, who)
        elif isinstance(value, MethodType):
            self._method(value, who, at)
        else:
            self._object(value, who, at)

    def _method(self, method: MethodType, who: str, at: str) -> None:
        """A method with its object."""
        told_apart = getattr(method.__self__, "__quorate_told_apart__", None)
        if told_apart is None:
            self._later([method.__func__, method.__self__], who, at)
            return
        for sort in told_apart:
            self._add(sort, who, f"names members of `{sort.__name__}`", at)

    def _class(self, cls: type[Any], who: str, at: str) -> None:
        """A class that code can call."""
        if issubclass(cls, Sort):
            self._add(cls, who, f"uses `{cls.__name__}`", at)
        elif not _is_plain(cls):
            self.meet(cls)
            if attrs.has(cls) and not issubclass(cls, Universe):
                defaults = [one.default for one in attrs.fields(cls)]
                self._later([getattr(one, "factory", one) for one in defaults], who, at)

    def _object(self, value: Any, who: str, at: str) -> None:
        """A value that is neither a class nor a function of Python: what it holds."""
        if isinstance(value, Universe):
            self.meet(type(value))  # its constants are looked at by their types: all may be treated alike
            return
        held = [getattr(value, name) for name in WRAPPERS.get(type(value), ())]
        if isinstance(value, Mapping | Map):
            held += [*value.keys(), *value.values()]
        elif isinstance(value, Collection | Bag):
            held += value
        names = [name for owner in type(value).__mro__ for name in _slots(owner)]
        held += [getattr(value, name) for name in names if hasattr(value, name)]
        held += getattr(value, "__dict__", {}).values()
        held += get_args(value)  # some versions of Python keep the members of a union out of sight
        if is_alias(value):
            with suppress(NameError):  # code that evaluated it would fail too
                held.append(value.__value__)
        if not _is_plain(type(value)):
            self.meet(type(value))
            if not held and not type(value).__flags__ & MADE_IN_PYTHON:
                self._add(Sort, who, f"uses `{type(value).__name__}`, which cannot be looked into", at)
        self._later(held, who, at)

    # -- functions --

    def _function(self, function: FunctionType, who: str) -> None:
        """What the code of a function reaches."""
        code = function.__code__
        if code.co_filename.startswith("<attrs generated") or _is_plain(function, but="checker"):
            return
        found = reading(code)
        dynamic = any(use.name in BY_NAME for use in found.uses)
        names = [name for text in found.strings for name in text.split(".")] if dynamic else []
        if not _is_plain(function):
            self._own(function, found, who)
        for name, line in [*found.attributes, *((name, code.co_firstlineno) for name in names)]:
            if not _is_plain(function) and name in TELLING_ATTRIBUTES:
                self._add(Sort, who, f"reads `.{name}`", _place(code, line))
            self._read(name, who, _place(code, line))

    def _own(self, function: FunctionType, found: Reading, who: str) -> None:
        """What a function that is neither Python's nor the language's names itself."""
        code = function.__code__
        defaults = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
        self._later(defaults, who, _place(code, code.co_firstlineno))
        for use in found.uses:
            self._use(function, use, who)
        for line in found.texts[:1]:
            self._add(Sort, who, "makes text of a value", _place(code, line))
        for words, line in self.picks.found(function):
            self._add(Sort, who, words, _place(code, line))
            self.choices[str(Named(who, words, _place(code, line)))] = None

    def _use(self, function: FunctionType, use: Use, who: str) -> None:
        """A name from outside, with the attributes that are read of it."""
        if use.name.startswith("@"):
            return  # what pytest puts into assertions, to tell of them where they fail
        at = _place(function.__code__, use.line)
        try:
            value, path = _meant(function, use)
        except LookupError:
            return  # to use the name is an error, with symmetry and without
        for name in path:
            if name in TELLING_ATTRIBUTES:
                self._add(Sort, who, f"reads `.{name}`", at)
            self._read(name, who, at)
        if value is type and use.made:
            self._add(Sort, who, "calls what `type` gives", at)
        if isinstance(value, type) and (issubclass(value, Sort) or value in TELLING):
            if not use.asks:
                sort = value if issubclass(value, Sort) else Sort
                self._add(sort, who, f"names `{use.text or value.__name__}`", at)
        elif not ((get_origin(value) or is_alias(value)) and use.asks):
            self._later([value], who, "" if use.root == "free" else at)

    def _read(self, name: str, who: str, at: str) -> None:
        """An attribute of a value that is not known here."""
        if name not in self._asked:
            self._asked[name] = who, at
            for cls in tuple(self.classes):
                self._attribute(cls, name, who, at)

    def _attribute(self, cls: type[Any], name: str, who: str, at: str) -> None:
        self._later([vars(owner)[name] for owner in cls.__mro__ if name in vars(owner)], who, at)


def _meant(function: FunctionType, use: Use) -> tuple[Any, Sequence[str]]:
    """What a name stands for in a function, through modules, and which attributes of that are read.

    Raises LookupError where it stands for nothing yet.
    """
    value: Any
    if use.root == "module":
        value = sys.modules[use.name]
    elif use.root == "global":
        known = function.__globals__
        value = known[use.name] if use.name in known else vars(builtins)[use.name]
    elif use.name == "__class__" or use.name not in function.__code__.co_freevars:
        value = None
    else:
        cell = (function.__closure__ or ())[function.__code__.co_freevars.index(use.name)]
        try:
            value = cell.cell_contents
        except ValueError:
            raise LookupError(use.name) from None
    path = use.path
    while path and isinstance(value, ModuleType) and hasattr(value, path[0]):
        value, path = getattr(value, path[0]), path[1:]
    return value, path


def _is_plain(value: Any, *, but: str = "") -> bool:
    """Whether a class or a function is Python's or the language's own, `but` for those of one package."""
    if value is attrs.evolve:
        return True  # from Python 3.13 on, attrs makes it a method of each class, and gives it the module of the last
    root = (getattr(value, "__module__", None) or "builtins").partition(".")[0]
    return root != but and (root in PLAIN or (root in sys.stdlib_module_names and root != "__main__"))


def _slots(owner: type[Any]) -> Iterator[str]:
    slots = vars(owner).get("__slots__", ())
    yield from (slots,) if isinstance(slots, str) else slots


def _place(code: CodeType, line: int) -> str:
    return f" ({basename(code.co_filename)}:{line})"
