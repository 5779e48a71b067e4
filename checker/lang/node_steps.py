"""What the handlers of a node protocol may be given and may return. The checker and running nodes share this code.

A handler gets its own copy of each argument, in which no object occurs twice, so it may change them in place. That is
also what a node reads from its disk or its network. Its effects may be any iterable.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable
from functools import wraps
from operator import is_
from types import NoneType
from typing import Any, TypeVar, get_args, get_origin

import attrs

from checker.lang import records
from checker.lang.hints import field_hints_of, members, memoize, strip_annotated, type_arguments
from checker.lang.plain import build, hints_in, is_mutable_hint, is_mutable_value, record_fields
from checker.lang.protocol import HANDLERS, C, CancelTimer, M, NodeProtocol, R, Reply, S, Send, SetTimer
from checker.lang.shared import Each
from checker.lang.thawed import class_of, seal
from checker.lang.values import Map

P = TypeVar("P")

STEPS = ("start", "receive", "timeout", "request")
"""The handlers that return a state and effects."""

_ATOMS = frozenset({int, bool, str, bytes, NoneType, frozenset})

_ISOLATED = "__quorate_isolated__"


def copy_value(value: Any) -> Any:
    """Like `deepcopy`, but an object that occurs twice is copied twice. Immutable parts are not copied."""
    if type(value) in _ATOMS:
        return value
    cls = class_of(value)
    if cls is set:
        return value.copy()
    if cls is list:
        return type(value)(map(copy_value, value))
    if cls is dict:
        table = type(value)({key: copy_value(item) for key, item in dict.items(value)})
        if type(value) is not dict:
            vars(table).update(vars(value))
        return table
    if cls is Map:
        return value.map(copy_value)
    names = record_fields(cls)
    parts = value if cls is tuple else [getattr(value, name) for name in names or ()]
    copies = [copy_value(part) for part in parts]
    if all(map(is_, parts, copies)) and not (names is not None and is_mutable_value(value)):
        return value
    return tuple(copies) if names is None else build(cls, dict(zip(names, copies, strict=True)))


def accept_step(step: Any) -> Any:
    """Return a handler's result with its effects as a hashable tuple. The caller reports any other shape."""
    match step:
        case (state, effects) if isinstance(effects, Iterable) and not isinstance(effects, str):
            return state, seal(tuple(effects))
    return step


def without_order(effects: Iterable[Any], *, fifo: bool) -> Hashable:
    """Return a key that is equal for two sequences of effects if no node can tell them apart.

    Order matters only within a channel: the effects on one timer, or the messages to one node over a FIFO link.
    """
    lengths, numbered = Counter[Any](), Counter[Any]()
    for effect in effects:
        match effect:
            case SetTimer(timer) | CancelTimer(timer):
                channel: Any = SetTimer, timer
            case Send(to, _) if fifo:
                channel = Send, to
            case _:
                channel = None
        numbered[effect, lengths[channel]] += 1
        lengths[channel] += channel is not None
    return frozenset(numbered.items())


def as_declared(value: Any, hint: Any, every: Callable[[Any], Iterable[Any]]) -> Any:
    """Convert the parts of a value that stand for another class, as `checker.lang.freezing` does at the end of a step.

    Those are a frozenset for a set, a dict for a `Map`, and `each`, whose keys come from `every`.
    """
    if not _may_convert(hint):
        return value
    cls = class_of(value)
    for bare in map(strip_annotated, members(strip_annotated(hint))):
        declared, parts = get_origin(bare) or bare, get_args(bare)
        if declared is set and cls in (set, frozenset):
            return set(value)
        if declared in (dict, Map) and cls in (dict, declared) and parts:
            keys = every(parts[0]) if type(value) is Each else value
            return declared({key: as_declared(value[key], parts[1], every) for key in keys})
        if declared is cls and cls in (list, tuple) and parts:
            hints = parts if cls is tuple and ... not in parts else parts[:1] * len(value)
            return cls(as_declared(item, part, every) for item, part in zip(value, hints, strict=True))
        if declared is cls and (names := record_fields(cls)):
            fields = field_hints_of(bare)
            return build(cls, {n: as_declared(getattr(value, n), fields.get(n), every) for n in names})
    return value


@memoize
def _may_convert(hint: Any) -> bool:
    return any(cls in (set, dict, Map) for cls, _, _ in hints_in(hint))


@memoize
def with_copied_states(cls: type[Any]) -> type[Any]:
    """Return a subclass of a protocol whose handlers behave as they do in a check, for use outside one.

    Nodes compare the states before and after a step, and must be able to discard a step.
    """
    if _ISOLATED in vars(cls):
        return cls
    types = type_arguments(cls, NodeProtocol)

    is_mutable = _takes_mutable(cls)

    def convert(model: Any, effect: Any) -> Any:
        match effect:
            case Send(to, message):
                return Send(to, seal(as_declared(message, types[M], model.every)))
            case Reply(value):
                return Reply(seal(as_declared(value, types[R], model.every)))
        return effect

    def wrap(name: str) -> Callable[..., Any]:
        handler = getattr(cls, name)

        @wraps(handler)
        def handle(model: Any, *arguments: Any) -> Any:
            if is_mutable:  # a message is hashable, like the one that a check takes from its network
                arguments = *map(copy_value, arguments[:2]), *map(seal, arguments[2:])
            result = handler(_find_original(model), *arguments)
            if name not in STEPS:
                return as_declared(result, types[S], model.every)
            match accept_step(result):
                case (state, tuple(effects)):
                    state = as_declared(state, types[S], model.every)
                    return state, tuple(convert(model, effect) for effect in effects)
            return result

        return handle

    namespace = {
        "__module__": cls.__module__,
        "__doc__": cls.__doc__,
        **{name: wrap(name) for name in HANDLERS},
    }
    isolated: type[Any] = records.frozen(type(cls.__name__, (cls,), namespace))
    setattr(isolated, _ISOLATED, True)
    return isolated


def _find_original(model: Any) -> Any:
    """Return a model without the wrappers, so that a handler which calls another one passes its own objects."""
    if "_original" not in vars(model):
        cls = next(base for base in type(model).__mro__ if _ISOLATED in vars(base)).__base__
        vars(model)["_original"] = _with_constants(cls, model)
    return vars(model)["_original"]


def _with_constants(cls: Any, model: Any) -> Any:
    return cls(**{field.alias: getattr(model, field.name) for field in attrs.fields(cls) if field.init})


def isolate(protocol: P) -> P:
    """Apply `with_copied_states` to an instance, if its handlers could change their arguments."""
    cls = type(protocol)
    if (
        not isinstance(protocol, NodeProtocol)
        or not attrs.has(cls)
        or _ISOLATED in vars(cls)
        or not _takes_mutable(cls)
    ):
        return protocol
    isolated: P = _with_constants(with_copied_states(cls), protocol)
    return isolated


def _takes_mutable(cls: type[Any]) -> bool:
    types = type_arguments(cls, NodeProtocol)
    return any(is_mutable_hint(types[parameter]) for parameter in (S, M, C))
