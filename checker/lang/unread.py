"""Reports names in a model that nothing reads, although the author probably expected them to have an effect.

A forgotten mark, a misspelt handler or override, a constant that is nearly the name of another one.  Python allows
each, and each can be meant, so they are notes and no errors.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from types import FunctionType, ModuleType
from typing import Any, Never, TypeVar, get_args, get_origin

import attrs

from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.extensions import method_hints
from checker.lang.hints import durability, readable_hints, type_arguments
from checker.lang.introspection import own_annotations, signature
from checker.lang.marks import Marked
from checker.lang.model import Model
from checker.lang.node_rules import HANDLERS, written
from checker.lang.protocol import C, M, NodeProtocol, T
from checker.lang.reading import is_of_spec, modules_of, names_read, read_beside, spec_classes
from checker.lang.temporal import Formula

CLOSE = 0.75
"""How alike two names are, from 0 to 1, for one to be a slip of the other."""


def unread(cls: type[Model[Any]], state: type[Any], marked: Marked) -> Iterator[str]:
    """A note for each name in a model that looks as if something read it, and nothing does."""
    forgotten = dict(_methods(cls, state, marked))
    yield from forgotten.values()
    if not any("did you mean the handler" in note for note in forgotten.values()):
        yield from _handlers(cls)
    yield from _outside(cls, state)
    yield from _never_called(cls)
    yield from _kept(cls, state)
    yield from _constants(cls)
    yield from _other_states(cls, state, marked)


# -- methods --


def _methods(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[tuple[str, str]]:
    """Methods that nothing calls, and that look like a handler, an override, or what a mark belongs above."""
    read = names_read(cls)
    for owner in reversed(spec_classes(cls)):
        for name, function in vars(owner).items():
            if name.startswith("_") or not inspect.isfunction(function) or name in marked or name in read:
                continue
            above = [base for base in cls.__mro__ if not is_of_spec(base) and name in vars(base)]
            if above or inspect.getattr_static(cls, name) is not function:
                continue
            note = _slip(owner, name, function) or _unmarked(cls, name, function, state)
            elsewhere = owner.__module__ != cls.__module__
            if note and not (elsewhere and read_beside(owner, name)):
                yield name, note


def _slip(owner: type[Any], name: str, function: FunctionType) -> str:
    """What a method must have been meant to be, by its name: a handler, or an override."""
    if issubclass(owner, NodeProtocol):
        for meant in get_close_matches(name, HANDLERS, n=1, cutoff=CLOSE):
            return f"nothing calls `{name}`: did you mean the handler `{meant}`?"
    inherited = {
        other: base
        for base in reversed(owner.__mro__[1:])
        for other, value in vars(base).items()
        if inspect.isfunction(value) and not other.startswith("_")
    }
    if name in inherited:
        return ""
    for meant in get_close_matches(name, inherited, n=3, cutoff=CLOSE):
        if _arity(getattr(owner, meant)) != _arity(function):
            continue
        return (
            f"nothing calls `{name}` of `{owner.__name__}`: did you mean to override `{meant}` of "
            f"`{inherited[meant].__name__}`?"
        )
    return ""


def _arity(function: Callable[..., Any]) -> int:
    return len(signature(function).parameters)


def _unmarked(cls: type[Any], name: str, function: FunctionType, state: type[Any]) -> str:
    """What a method must have been meant to be, by its types."""
    mark = likely_mark(cls, function, state)
    if not mark:
        return ""
    if getattr(function, "__final__", False):
        return f"`{name}` is marked with `final` of typing, which says nothing here: import final from checker.lang"
    what = {"action": "an action", "initial": "an initial state", "temporal": "a temporal property"}
    return f"`{name}` looks like {what.get(mark, 'a property')}, and nothing calls it: is @{mark} missing?"


def likely_mark(cls: type[Any], function: FunctionType, state: type[Any]) -> str:
    """The mark that belongs above a method, going by what it takes and returns; "" where it may be a helper."""
    names = list(signature(function).parameters)[1:]
    try:
        found = method_hints(cls, function)
    except SpecError:
        return ""
    if not found:
        return "always" if names else ""
    result = found.get("return")
    takes_state = any((get_origin(found.get(name)) or found.get(name)) is state for name in names)
    if takes_state and result is bool:
        return "always"
    if (get_origin(result) or result) is Formula:
        return "temporal"
    kinds = {get_origin(part) or part for part in (result, *get_args(result))}
    if state not in kinds or get_origin(result) is tuple:
        return ""
    return "action" if takes_state else "initial"


def _never_called(cls: type[Any]) -> Iterator[str]:
    """Methods that another library than attrs would call."""
    for owner in spec_classes(cls):
        if "__post_init__" in vars(owner) and "__post_init__" not in names_read(cls):
            yield f"nothing calls `__post_init__` of `{owner.__name__}`: did you mean `__attrs_post_init__`?"


# -- handlers --


def _handlers(cls: type[Any]) -> Iterator[str]:
    """Events that a node protocol has types for, and no handler."""
    if not issubclass(cls, NodeProtocol):
        return
    given = type_arguments(cls, NodeProtocol)
    events = ((M, "messages", "receive"), (T, "timers", "timeout"), (C, "commands", "request"))
    for parameter, what, handler in events:
        kind = given.get(parameter, Never)
        silent = getattr(cls, handler) is getattr(NodeProtocol, handler)
        if silent and kind is not Never and not isinstance(kind, TypeVar):
            meant = _like_handler(cls, handler)
            if meant:
                yield f"nothing calls `{meant}`: did you mean the handler `{handler}`?"
                continue
            yield (
                f"`{cls.__name__}` has {what} (`{written(kind)}`) and no handler `{handler}`, so nothing ever "
                "comes of them: write one, even if it only returns what the node is"
            )


def _like_handler(cls: type[Any], handler: str) -> str:
    """A method that takes what a handler does, and that nothing calls."""
    given = type_arguments(cls, NodeProtocol)
    expected = [given.get(one, one) for one in HANDLERS[handler]]
    for owner in spec_classes(cls):
        for name, function in vars(owner).items():
            if inspect.isfunction(function) and name not in HANDLERS and name not in names_read(cls):
                hints = readable_hints(function)
                if [hints.get(one) for one in list(signature(function).parameters)[1:]] == expected:
                    return str(name)
    return ""


def _kept(cls: type[Any], state: type[Any]) -> Iterator[str]:
    """Marks for crashes in the state of a model that has none."""
    if not issubclass(cls, NodeProtocol):
        for name, durable in durability(state).items():
            yield (
                f"`{name}` of `{state.__name__}` is marked {'durable' if durable else 'volatile'}, which says nothing "
                f"here: `{cls.__name__}` is no node protocol, so no crash looks at it"
            )


# -- functions outside of models --


def _outside(cls: type[Any], state: type[Any]) -> Iterator[str]:
    """Unmarked functions beside a model that look like a property."""
    for module in modules_of(cls):
        for name, value in list(vars(module).items()) if module.__name__ == cls.__module__ else ():
            if _is_predicate(module, value, state) and _idle(cls, name):
                yield f"`{name}` looks like a property outside of any class, and nothing calls it: move it into the model"


def _idle(cls: type[Any], name: str) -> bool:
    """Whether nothing in the file of a model, or beside that file, uses a name."""
    return name not in names_read(cls) and not _written_elsewhere(cls, name) and not read_beside(cls, name)


def _is_predicate(module: ModuleType, value: Any, state: type[Any]) -> bool:
    """Whether a value is a function of this module that takes the state and says True or False."""
    if not inspect.isfunction(value) or value.__module__ != module.__name__ or value.__name__.startswith("_"):
        return False
    hints = readable_hints(value)
    return hints.get("return") is bool and any((get_origin(hint) or hint) is state for hint in hints.values())


# -- constants and annotations --


def _constants(cls: type[Any]) -> Iterator[str]:
    """Constants that nothing reads, and that are nearly called like an inherited one."""
    owners = {one.name: _owner(cls, one.name) for one in attrs.fields(cls)}
    for name, owner in owners.items():
        if not is_of_spec(owner) or name in names_read(cls):
            continue
        inherited = [other for other, base in owners.items() if base is not owner and issubclass(owner, base)]
        meant = get_close_matches(name, inherited, n=1, cutoff=0.8)
        if meant and not _written_elsewhere(cls, name):
            yield f"nothing reads the constant `{name}` of `{owner.__name__}`: did you mean `{meant[0]}`?"


def _owner(cls: type[Any], name: str) -> type[Any]:
    return next(owner for owner in cls.__mro__ if name in own_annotations(owner))


def _written_elsewhere(cls: type[Any], name: str) -> bool:
    """Whether a name is in the source more than once, as in a bound, or the source is missing."""
    texts = [source.module_text(getattr(module, "__file__", None) or "") for module in modules_of(cls)]
    return not all(texts) or sum(len(re.findall(rf"\b{name}\b", text)) for text in texts) > 1


def _other_states(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[str]:
    """Annotations of the state with other type arguments than the state of the model has."""
    whole = next(iter(type_arguments(cls, Model).values()), None)
    if not get_args(whole):
        return
    for name, (function, _) in marked.items():
        if function.__module__.startswith("checker."):
            continue
        for parameter, known in method_hints(cls, function).items():
            if parameter == "return" or get_origin(known) is not state or known == whole:
                continue
            if Any not in get_args(known):
                yield (
                    f"`{parameter}` of `{name}` is annotated as another `{state.__name__}` than that of "
                    f"`{cls.__name__}`: nothing reads its type arguments, so they may mislead"
                )
