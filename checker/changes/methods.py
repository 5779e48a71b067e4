"""Which methods of a model call which: those that its steps are made of, as the class of the model finds them.

`self.merge(...)`, `super().merge(...)` and `Raft.merge(self, ...)` are calls.  A method stands here with the class that
owns it, for `super()` leads to one that an override hides.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable, Iterator
from types import FunctionType
from typing import Any

from attrs import frozen

from checker.frontend.classes import domains_of
from checker.frontend.references import lookup
from checker.lang import source
from checker.lang.marks import marked_methods
from checker.lang.protocol import HANDLERS, NodeProtocol
from checker.lang.wrappers import inside

PROPERTIES = ("always", "sometimes", "lemma", "temporal", "refines")
"""The marks of methods that say something of a model, and take no part in its steps."""


@frozen
class Method:
    """A method, and the class that defines it."""

    name: str
    owner: type[Any]
    function: Any  # a FunctionType, which type checkers take for a method of this class

    @property
    def node(self) -> ast.FunctionDef | None:
        """Its definition; None where there is no source."""
        found = source.function_node(self.function)
        return None if found is None else found[1]

    @property
    def is_of_language(self) -> bool:
        """Whether the language defines it, and no spec."""
        return self.owner.__module__.startswith("checker.lang.")


def mangled(name: str, owner: str) -> str:
    """The name that Python gives to `self.__name` in the body of a class."""
    private = name.startswith("__") and not name.endswith("__")
    return f"_{owner.lstrip('_')}{name}" if private else name


def find_method(cls: type[Any], name: str, after: type[Any] | None = None) -> Method | None:
    """The method that a class runs under a name; with `after`, the one that `super()` finds from there."""
    order = cls.__mro__
    if after is not None:
        order = order[order.index(after) + 1 :]
    for owner in order:
        if name in vars(owner):
            function = inside(vars(owner)[name])
            return Method(name, owner, function) if isinstance(function, FunctionType) else None
    return None


def calls_in(cls: type[Any], method: Method) -> Iterator[tuple[ast.AST, Method]]:
    """The places in a method that name another method of the model, each with the method that a class finds there."""
    node, me = method.node, name_of_model(method)
    if node is None or me is None:
        return
    for inner in ast.walk(node):
        if isinstance(inner, ast.Attribute):
            found = _named(cls, method, inner, me)
            if found is not None:
                yield inner, found


def name_of_model(method: Method) -> str | None:
    """What a method calls the model: mostly `self`; None for a static method."""
    node = method.node
    if node is None or isinstance(vars(method.owner).get(method.name), staticmethod):
        return None
    parameters = (*node.args.posonlyargs, *node.args.args)
    return parameters[0].arg if parameters else None


def hands_model_on(method: Method) -> bool:
    """Whether a method gives the model itself to something else, which may then call any of its methods.

    Those of the language do so too, and call none that a spec defines.
    """
    node, me = method.node, name_of_model(method)
    if node is None or me is None or method.is_of_language:
        return False
    inner = list(ast.walk(node))
    plain = {id(one.value) for one in inner if isinstance(one, ast.Attribute)}
    of_bases = {
        id(at) for at, _ in calls_in(method.owner, method) if not ast.unparse(at).startswith(f"{me}.")
    }
    plain |= {
        id(one.args[0])
        for one in inner
        if isinstance(one, ast.Call) and one.args and id(one.func) in of_bases
    }
    return any(isinstance(one, ast.Name) and one.id == me and id(one) not in plain for one in inner)


def _named(cls: type[Any], method: Method, node: ast.Attribute, me: str) -> Method | None:
    match node.value:
        case ast.Name(id=name) if name == me:
            return find_method(cls, mangled(node.attr, method.owner.__name__))
        case ast.Call(func=ast.Name(id="super"), args=[]):
            return find_method(cls, node.attr, method.owner)
        case ast.Name(id=name):
            owner = lookup(method.function, name)
            if isinstance(owner, type) and owner in cls.__mro__ and owner is not object:
                return find_method(cls, node.attr, _before(cls, owner))
    return None


def _before(cls: type[Any], owner: type[Any]) -> type[Any] | None:
    """The class after which a search for an attribute of `owner` begins: `Raft.merge` may be that of a base."""
    place = cls.__mro__.index(owner)
    return cls.__mro__[place - 1] if place else None


def methods_reached(cls: type[Any], names: Iterable[str], without: Collection[str] = ()) -> list[Method]:
    """The methods of these names and all that they lead to, callers first; nothing that only those `without` lead to."""
    waiting = [found for name in names if (found := find_method(cls, name)) is not None]
    known = dict.fromkeys(waiting)
    while waiting:
        method = waiting.pop(0)
        domains = [find_method(cls, one.__name__) for one in domains_of(method.function)]
        for found in (*(target for _, target in calls_in(cls, method)), *domains):
            if found is not None and found not in known and found.name not in without:
                known[found] = None
                waiting.append(found)
    return list(known)


def is_protocol(cls: type[Any]) -> bool:
    """Whether a model puts nodes that run one protocol into an environment."""
    return issubclass(cls, NodeProtocol)


def steps_of(cls: type[Any]) -> list[Method]:
    """The methods that decide which steps a model takes, without those of the language."""
    marked = [name for name, (_, role) in marked_methods(cls).items() if role.kind not in PROPERTIES]
    handlers = list(HANDLERS) if is_protocol(cls) else []
    found = methods_reached(cls, [*handlers, *marked])
    return [one for one in found if not one.is_of_language]
