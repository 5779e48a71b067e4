"""Reports names in a model that nothing reads, although the author probably expected them to have an effect.

A forgotten mark, a misspelt handler or override, a constant that is nearly the name of another one.  Python allows
each, and each can be meant, so they are notes and no errors.
"""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Never, TypeVar, get_args, get_origin

import attrs

from checker.frontend.checks.node_protocols import written
from checker.frontend.classes import domains_of, methods_in, modules_of, unwrap, user_classes
from checker.frontend.per_class import once_per_class
from checker.lang import source
from checker.lang.errors import Problem, SpecError, note
from checker.lang.extensions import method_hints
from checker.lang.hints import durability, readable_hints, type_arguments
from checker.lang.introspection import own_annotations, signature
from checker.lang.marks import Marked
from checker.lang.model import Model, Universe
from checker.lang.protocol import HANDLERS, C, M, NodeProtocol, T
from checker.lang.reading import names_in
from checker.lang.spec_files import is_quorate_module, is_user_class
from checker.lang.temporal import Formula

CLOSE = 0.75
"""How alike two names are, from 0 to 1, for one to be a slip of the other."""


MISSPELT_HANDLER = "unused/misspelt-handler"


def find_unused(cls: type[Model[Any]], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Yield a note for each name in a model that looks as if it had an effect, but is never used."""
    methods = list(_methods(cls, state, marked))
    yield from methods
    if not any(problem.code == MISSPELT_HANDLER for problem in methods):
        yield from _handlers(cls)
    yield from _outside(cls, state)
    yield from _never_called(cls)
    yield from _kept(cls, state)
    yield from _constants(cls)
    yield from _other_states(cls, state, marked)


# -- which names are used --


@once_per_class
def _used_names(cls: type[Any]) -> frozenset[str]:
    """Return the names that a model's methods, and the functions and classes in its modules, use.

    Another model counts only if it shares a base with this one: the base may have a method that only the other calls.
    """
    bases = set(user_classes(cls))
    functions = [function for base in bases for function in methods_in(base).values()]
    for module in modules_of(cls):
        for value in list(vars(module).values()):
            if getattr(value, "__module__", None) != module.__name__:
                continue
            if not isinstance(value, type):
                functions += filter(None, [unwrap(value)])
            elif value not in bases and not (issubclass(value, Universe) and bases.isdisjoint(value.__mro__)):
                functions += methods_in(value).values()
    names = {name for function in functions for name in names_in(function.__code__)}
    return frozenset(names | {domain.__name__ for function in functions for domain in domains_of(function)})


def _is_used_by_sibling(cls: type[Any], name: str) -> bool:
    """Whether another file in the folder of a class reads an attribute of that name, or imports the name.

    A base in a file of its own serves models of other files, which need not be loaded.
    """
    file = getattr(sys.modules.get(cls.__module__), "__file__", None)
    if file is None:
        return False
    others = (other for other in Path(file).parent.glob("*.py") if other != Path(file))
    return any(
        re.search(rf"(\.|import .*){name}\b", other.read_text(encoding="utf-8", errors="replace"))
        for other in others
    )


# -- methods --


def _methods(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Methods that nothing calls, and that look like a handler, an override, or what a mark belongs above."""
    read = _used_names(cls)
    for owner in reversed(user_classes(cls)):
        for name, function in vars(owner).items():
            if name.startswith("_") or not inspect.isfunction(function) or name in marked or name in read:
                continue
            above = [base for base in cls.__mro__ if not is_user_class(base) and name in vars(base)]
            if above or inspect.getattr_static(cls, name) is not function:
                continue
            problem = _misspelt(owner, name, function) or _unmarked(cls, name, function, state)
            elsewhere = owner.__module__ != cls.__module__
            if problem and not (elsewhere and _is_used_by_sibling(owner, name)):
                yield problem


def _misspelt(owner: type[Any], name: str, function: FunctionType) -> Problem | None:
    """What a method must have been meant to be, by its name: a handler, or an override."""
    if issubclass(owner, NodeProtocol):
        for meant in get_close_matches(name, HANDLERS, n=1, cutoff=CLOSE):
            return _misspelt_handler(owner, name, meant)
    inherited = {
        other: base
        for base in reversed(owner.__mro__[1:])
        for other, value in vars(base).items()
        if inspect.isfunction(value) and not other.startswith("_")
    }
    if name in inherited:
        return None
    for meant in get_close_matches(name, inherited, n=3, cutoff=CLOSE):
        if _arity(getattr(owner, meant)) != _arity(function):
            continue
        return note(
            "unused/misspelt-override",
            f"nothing calls `{name}` of `{owner.__name__}`: did you mean to override `{meant}` of "
            f"`{inherited[meant].__name__}`?",
            source.at_function(function),
        )
    return None


def _misspelt_handler(cls: type[Any], name: str, handler: str) -> Problem:
    what = f"nothing calls `{name}`: did you mean the handler `{handler}`?"
    return note(MISSPELT_HANDLER, what, source.at_function(getattr(cls, name)))


def _arity(function: Callable[..., Any]) -> int:
    return len(signature(function).parameters)


def _unmarked(cls: type[Any], name: str, function: FunctionType, state: type[Any]) -> Problem | None:
    """What a method must have been meant to be, by its types."""
    mark = likely_mark(cls, function, state)
    if not mark:
        return None
    at = source.at_function(function)
    if getattr(function, "__final__", False):
        return note(
            "unused/typing-final",
            f"`{name}` is marked with `final` of typing, which says nothing here: import final from checker.lang",
            at,
        )
    what = {"action": "an action", "initial": "an initial state", "temporal": "a temporal property"}
    return note(
        "unused/unmarked-method",
        f"`{name}` looks like {what.get(mark, 'a property')}, and nothing calls it: is @{mark} missing?",
        at,
    )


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


def _never_called(cls: type[Any]) -> Iterator[Problem]:
    """Methods that another library than attrs would call."""
    for owner in user_classes(cls):
        if "__post_init__" in vars(owner) and "__post_init__" not in _used_names(cls):
            yield note(
                "unused/post-init",
                f"nothing calls `__post_init__` of `{owner.__name__}`: did you mean `__attrs_post_init__`?",
                source.at_class(owner),
            )


# -- handlers --


def _handlers(cls: type[Any]) -> Iterator[Problem]:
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
                yield _misspelt_handler(cls, meant, handler)
                continue
            yield note(
                "unused/no-handler",
                f"`{cls.__name__}` has {what} (`{written(kind)}`) and no handler `{handler}`, so nothing ever "
                "comes of them: write one, even if it only returns what the node is",
                source.at_class(cls),
            )


def _like_handler(cls: type[Any], handler: str) -> str:
    """A method that takes what a handler does, and that nothing calls."""
    given = type_arguments(cls, NodeProtocol)
    expected = [given.get(one, one) for one in HANDLERS[handler]]
    for owner in user_classes(cls):
        for name, function in vars(owner).items():
            if inspect.isfunction(function) and name not in HANDLERS and name not in _used_names(cls):
                hints = readable_hints(function)
                if [hints.get(one) for one in list(signature(function).parameters)[1:]] == expected:
                    return str(name)
    return ""


def _kept(cls: type[Any], state: type[Any]) -> Iterator[Problem]:
    """Marks for crashes in the state of a model that has none."""
    if not issubclass(cls, NodeProtocol):
        for name, durable in durability(state).items():
            yield note(
                "unused/durability",
                f"`{name}` of `{state.__name__}` is marked {'durable' if durable else 'volatile'}, which says nothing "
                f"here: `{cls.__name__}` is no node protocol, so no crash looks at it",
                source.at_field(state, name),
            )


# -- functions outside of models --


def _outside(cls: type[Any], state: type[Any]) -> Iterator[Problem]:
    """Unmarked functions beside a model that look like a property."""
    for module in modules_of(cls):
        for name, value in list(vars(module).items()) if module.__name__ == cls.__module__ else ():
            if _is_predicate(module, value, state) and _idle(cls, name):
                yield note(
                    "unused/predicate",
                    f"`{name}` looks like a property outside of any class, and nothing calls it: move it into the model",
                    source.at_function(value),
                )


def _idle(cls: type[Any], name: str) -> bool:
    """Whether nothing in the file of a model, or beside that file, uses a name."""
    return (
        name not in _used_names(cls)
        and not _written_elsewhere(cls, name)
        and not _is_used_by_sibling(cls, name)
    )


def _is_predicate(module: ModuleType, value: Any, state: type[Any]) -> bool:
    """Whether a value is a function of this module that takes the state and says True or False."""
    if not inspect.isfunction(value) or value.__module__ != module.__name__ or value.__name__.startswith("_"):
        return False
    hints = readable_hints(value)
    return hints.get("return") is bool and any((get_origin(hint) or hint) is state for hint in hints.values())


# -- constants and annotations --


def _constants(cls: type[Any]) -> Iterator[Problem]:
    """Constants that nothing reads, and that are nearly called like an inherited one."""
    owners = {one.name: _owner(cls, one.name) for one in attrs.fields(cls)}
    for name, owner in owners.items():
        if not is_user_class(owner) or name in _used_names(cls):
            continue
        inherited = [other for other, base in owners.items() if base is not owner and issubclass(owner, base)]
        meant = get_close_matches(name, inherited, n=1, cutoff=0.8)
        if meant and not _written_elsewhere(cls, name):
            yield note(
                "unused/constant",
                f"nothing reads the constant `{name}` of `{owner.__name__}`: did you mean `{meant[0]}`?",
                source.at_field(owner, name),
            )


def _owner(cls: type[Any], name: str) -> type[Any]:
    return next(owner for owner in cls.__mro__ if name in own_annotations(owner))


def _written_elsewhere(cls: type[Any], name: str) -> bool:
    """Whether a name is in the source more than once, as in a bound, or the source is missing."""
    texts = [source.module_text(getattr(module, "__file__", None) or "") for module in modules_of(cls)]
    return not all(texts) or sum(len(re.findall(rf"\b{name}\b", text)) for text in texts) > 1


def _other_states(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Annotations of the state with other type arguments than the state of the model has."""
    whole = next(iter(type_arguments(cls, Model).values()), None)
    if not get_args(whole):
        return
    for name, (function, _) in marked.items():
        if is_quorate_module(function.__module__):
            continue
        for parameter, known in method_hints(cls, function).items():
            if parameter == "return" or get_origin(known) is not state or known == whole:
                continue
            if Any not in get_args(known):
                yield note(
                    "unused/type-arguments",
                    f"`{parameter}` of `{name}` is annotated as another `{state.__name__}` than that of "
                    f"`{cls.__name__}`: nothing reads its type arguments, so they may mislead",
                    source.at_parameter(function, parameter),
                )
