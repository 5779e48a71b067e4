"""Reports names in a model that probably do not have the effect that the author expected.

Examples are a forgotten decorator, a misspelt handler, override or constant, and an accidental override. Each could be
intentional, so they are notes and not errors.
"""

import inspect
import re
import sys
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Never, TypeVar, get_args, get_origin

import attrs

from checker.frontend.bytecode import names_in
from checker.frontend.checks.node_protocols import format_annotation
from checker.frontend.classes import domains_of, methods_in, modules_of, unwrap, user_classes
from checker.frontend.marks import Marked
from checker.frontend.per_class import once_per_class
from checker.frontend.picture_hooks import picture_hooks
from checker.lang import source
from checker.lang.bounds import SAMPLE_CONSTANTS, SAMPLED
from checker.lang.errors import Problem, SpecError, note
from checker.lang.extensions import method_hints
from checker.lang.goals import Goal
from checker.lang.hints import durability, readable_hints, type_arguments
from checker.lang.introspection import is_plain_class, own_annotations, signature
from checker.lang.model import Model, Universe
from checker.lang.node_handlers import is_generated_cluster
from checker.lang.owners import is_quorate_module, is_user_class
from checker.lang.protocol import HANDLERS, C, M, NodeProtocol, T
from checker.lang.temporal import Formula

MIN_SIMILARITY = 0.75
"""Minimum similarity, from 0 to 1, for one name to count as a misspelling of another."""


MISSPELT_HANDLER = "unused/misspelt-handler"


def find_unused(cls: type[Model[Any]], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Yield a note for each name in a model that looks as if it had an effect, but is never used."""
    methods = list(_check_methods(cls, state, marked))
    yield from methods
    if not any(problem.code == MISSPELT_HANDLER for problem in methods):
        yield from _check_handlers(cls)
    yield from _check_module_functions(cls, state)
    yield from _check_post_init(cls)
    yield from _check_durability_marks(cls, state)
    yield from _check_constants(cls)
    yield from _check_state_annotations(cls, state, marked)


# -- which names are used --


@once_per_class
def _used_names(cls: type[Any]) -> frozenset[str]:
    """Return the names that are used by a model's methods and by the other code in its modules.

    Unrelated models in those modules are ignored. A model that shares a base class counts, because it may be
    the only caller of a base method.
    """
    bases = set(user_classes(cls))
    functions = [function for base in bases for function in methods_in(base).values()]
    goals = [value for base in bases for value in vars(base).values() if isinstance(value, Goal)]
    functions += [
        each for goal in goals for each in (goal.function, goal.connected) if inspect.isfunction(each)
    ]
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
    """True if another file in the model's folder imports `name` or reads an attribute of that name.

    A base class may be used by models in other files, which need not be loaded.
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


def _check_methods(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Report uncalled methods that look like a misspelt handler or override, or seem to lack a decorator."""
    read = _used_names(cls) | picture_hooks(cls)
    for owner in reversed(user_classes(cls)):
        for name, function in vars(owner).items():
            if name.startswith("_") or not inspect.isfunction(function) or name in marked or name in read:
                continue
            framework_bases = [base for base in cls.__mro__ if not is_user_class(base) and name in vars(base)]
            if framework_bases or inspect.getattr_static(cls, name) is not function:
                continue
            problem = _check_spelling(owner, name, function) or _check_missing_mark(
                cls, name, function, state
            )
            is_imported = owner.__module__ != cls.__module__
            if problem and not (is_imported and _is_used_by_sibling(owner, name)):
                yield problem


def _check_spelling(owner: type[Any], name: str, function: FunctionType) -> Problem | None:
    """Return a note if a method's name is close to that of a handler or an inherited method."""
    if issubclass(owner, NodeProtocol):
        matches = get_close_matches(name, HANDLERS, n=1, cutoff=MIN_SIMILARITY)
        if matches:
            return _misspelt_handler(owner, name, matches[0])
    inherited = {
        other: base
        for base in reversed(owner.__mro__[1:])
        for other, value in vars(base).items()
        if inspect.isfunction(value) and not other.startswith("_")
    }
    if name in inherited:
        return None
    for intended in get_close_matches(name, inherited, n=3, cutoff=MIN_SIMILARITY):
        method = getattr(owner, intended)  # None if a subclass has removed it
        if not callable(method) or _arity(method) != _arity(function):
            continue
        return note(
            "unused/misspelt-override",
            f"nothing calls `{name}` of `{owner.__name__}`: did you mean to override `{intended}` of "
            f"`{inherited[intended].__name__}`?",
            source.at_function(function),
        )
    return None


def _misspelt_handler(cls: type[Any], name: str, handler: str) -> Problem:
    what = f"nothing calls `{name}`: did you mean the handler `{handler}`?"
    return note(MISSPELT_HANDLER, what, source.at_function(getattr(cls, name)))


def _arity(function: Callable[..., Any]) -> int:
    return len(signature(function).parameters)


def _check_missing_mark(
    cls: type[Any], name: str, function: FunctionType, state: type[Any]
) -> Problem | None:
    """Return a note if a method's signature suggests a missing decorator."""
    mark = likely_mark(cls, function, state)
    if not mark:
        return None
    at = source.at_function(function)
    if getattr(function, "__final__", False):
        return note(
            "unused/typing-final",
            f"`{name}` is marked with `final` of typing, which has no effect here: import final from quorate",
            at,
        )
    what = {
        "action": "an action",
        "initial": "an initial state",
        "temporal": "a temporal property",
        "process": "a process",
    }
    return note(
        "unused/unmarked-method",
        f"`{name}` looks like {what.get(mark, 'a property')}, and nothing calls it: is @{mark} missing?",
        at,
    )


def likely_mark(cls: type[Any], function: FunctionType, state: type[Any]) -> str:
    """Guess a method's missing decorator from its signature; return "" if it may be a helper."""
    names = list(signature(function).parameters)[1:]
    try:
        hints = method_hints(cls, function)
    except SpecError:
        return ""
    if inspect.iscoroutinefunction(function):
        return "process" if names else ""
    if not hints:
        return "always" if names else ""
    result = hints.get("return")
    takes_state = any((get_origin(hints.get(name)) or hints.get(name)) is state for name in names)
    if takes_state and result is bool:
        return "always"
    if takes_state and is_plain_class(state) and not source.returns_value(function):
        return "action"
    if (get_origin(result) or result) is Formula:
        return "temporal"
    result_types = {get_origin(part) or part for part in (result, *get_args(result))}
    if state not in result_types or get_origin(result) is tuple:
        return ""
    return "action" if takes_state else "initial"


def _check_post_init(cls: type[Any]) -> Iterator[Problem]:
    """Report `__post_init__`, which dataclasses call but attrs does not."""
    for owner in user_classes(cls):
        if "__post_init__" in vars(owner) and "__post_init__" not in _used_names(cls):
            yield note(
                "unused/post-init",
                f"nothing calls `__post_init__` of `{owner.__name__}`: did you mean `__attrs_post_init__`?",
                source.at_class(owner),
            )


# -- handlers --


def _check_handlers(cls: type[Any]) -> Iterator[Problem]:
    """Report the events of a node protocol that have no handler, or of which only some are tried."""
    if not issubclass(cls, NodeProtocol):
        return
    for record, name, kind in getattr(cls, SAMPLED, ()):
        constant = SAMPLE_CONSTANTS[kind]
        if not any(constant in vars(owner) and not is_generated_cluster(owner) for owner in cls.__mro__):
            values = "a few small integers" if kind is int else "a few strings"
            text = (
                f"`{record.__name__}.{name}` has no bounds, so clients send only {values}: "
                f"to choose, write {constant}: int = 2 in the model"
            )
            if kind is str:
                text += ". If the field holds one of a few commands, list them with `Literal`."
            yield note("model/sampled-request", text, source.at_field(record, name))
    arguments = type_arguments(cls, NodeProtocol)
    events = ((M, "messages", "receive"), (T, "timers", "timeout"), (C, "commands", "request"))
    for parameter, what, handler in events:
        kind = arguments.get(parameter, Never)
        is_default = getattr(cls, handler) is getattr(NodeProtocol, handler)
        if is_default and kind is not Never and not isinstance(kind, TypeVar):
            candidate = _find_handler_lookalike(cls, handler)
            if candidate:
                yield _misspelt_handler(cls, candidate, handler)
                continue
            yield note(
                "unused/no-handler",
                f"`{cls.__name__}` has {what} (`{format_annotation(kind)}`) and no handler `{handler}`, so they are "
                "ignored: write one, even if it only returns the node unchanged",
                source.at_class(cls),
            )


def _find_handler_lookalike(cls: type[Any], handler: str) -> str:
    """Return the name of an uncalled method with the same parameter types as the handler, or ""."""
    arguments = type_arguments(cls, NodeProtocol)
    expected = [arguments.get(parameter, parameter) for parameter in HANDLERS[handler]]
    for owner in user_classes(cls):
        for name, function in vars(owner).items():
            if inspect.isfunction(function) and name not in HANDLERS and name not in _used_names(cls):
                hints = readable_hints(function)
                parameters = list(signature(function).parameters)[1:]
                if [hints.get(parameter) for parameter in parameters] == expected:
                    return str(name)
    return ""


def _check_durability_marks(cls: type[Any], state: type[Any]) -> Iterator[Problem]:
    """Report `Durable` and `Volatile` markers in a model that is not a node protocol, and so never crashes."""
    if not issubclass(cls, NodeProtocol):
        for name, durable in durability(state).items():
            yield note(
                "unused/durability",
                f"`{name}` of `{state.__name__}` is marked {'durable' if durable else 'volatile'}, which has no effect "
                f"here: `{cls.__name__}` is not a node protocol, so it never crashes",
                source.at_field(state, name),
            )


# -- functions outside of models --


def _check_module_functions(cls: type[Any], state: type[Any]) -> Iterator[Problem]:
    """Report unused module-level functions that look like properties."""
    for module in modules_of(cls):
        if module.__name__ != cls.__module__:
            continue
        for name, value in list(vars(module).items()):
            if _is_predicate(module, value, state) and _is_unused(cls, name):
                yield note(
                    "unused/predicate",
                    f"`{name}` looks like a property outside of any class, and nothing calls it: move it into the model",
                    source.at_function(value),
                )


def _is_unused(cls: type[Any], name: str) -> bool:
    """True if nothing in the model's files, or in the files beside them, uses `name`."""
    return (
        name not in _used_names(cls)
        and not _is_mentioned_again(cls, name)
        and not _is_used_by_sibling(cls, name)
    )


def _is_predicate(module: ModuleType, value: Any, state: type[Any]) -> bool:
    """True if a value is a public function of `module` that takes the state and returns a bool."""
    if not inspect.isfunction(value) or value.__module__ != module.__name__ or value.__name__.startswith("_"):
        return False
    hints = readable_hints(value)
    return hints.get("return") is bool and any((get_origin(hint) or hint) is state for hint in hints.values())


# -- constants and annotations --


def _check_constants(cls: type[Any]) -> Iterator[Problem]:
    """Report unused constants whose names are close to that of an inherited constant."""
    owners = {field.name: _owner(cls, field.name) for field in attrs.fields(cls)}
    for name, owner in owners.items():
        if not is_user_class(owner) or name in _used_names(cls):
            continue
        inherited = [other for other, base in owners.items() if base is not owner and issubclass(owner, base)]
        similar = get_close_matches(name, inherited, n=1, cutoff=0.8)
        if similar and not _is_mentioned_again(cls, name):
            yield note(
                "unused/constant",
                f"nothing reads the constant `{name}` of `{owner.__name__}`: did you mean `{similar[0]}`?",
                source.at_field(owner, name),
            )


def _owner(cls: type[Any], name: str) -> type[Any]:
    return next(owner for owner in cls.__mro__ if name in own_annotations(owner))


def _is_mentioned_again(cls: type[Any], name: str) -> bool:
    """True if a name occurs more than once in the source, for example in a bound, or if the source is missing."""
    texts = [source.module_text(getattr(module, "__file__", None) or "") for module in modules_of(cls)]
    return not all(texts) or sum(len(re.findall(rf"\b{name}\b", text)) for text in texts) > 1


def _is_base_of(written: Any, actual: Any) -> bool:
    return written == actual or (isinstance(actual, type) and written in actual.__mro__)


def _check_state_annotations(cls: type[Any], state: type[Any], marked: Marked) -> Iterator[Problem]:
    """Report parameters that are annotated with the model's state class, but with different type arguments."""
    state_type = next(iter(type_arguments(cls, Model).values()), None)
    if not get_args(state_type):
        return
    for name, (function, _) in marked.items():
        if is_quorate_module(function.__module__):
            continue
        for parameter, hint in method_hints(cls, function).items():
            if parameter == "return" or get_origin(hint) is not state or hint == state_type:
                continue
            if Any not in get_args(hint) and not all(map(_is_base_of, get_args(hint), get_args(state_type))):
                yield note(
                    "unused/type-arguments",
                    f"`{parameter}` of `{name}` is annotated as a different `{state.__name__}` than that of "
                    f"`{cls.__name__}`: nothing reads its type arguments, so they may mislead",
                    source.at_parameter(function, parameter),
                )
