"""What a node protocol must say, and the mistakes in it that would make events or crashes do nothing.

Each is a located error at the class, method or field that is to change.  What can be meant is no error; it is
in `checker.frontend.checks.unused`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from typing import Annotated, Any, Never, TypeVar, get_args, get_origin

import attrs
from attrs import frozen

from checker.lang import source
from checker.lang.bounds import Kept
from checker.lang.cluster import Cluster
from checker.lang.errors import SpecError
from checker.lang.extensions import has_a_name, method_hints
from checker.lang.hints import (
    durability,
    extends,
    field_hints,
    given_to_bases,
    members,
    own_arguments,
    substitute,
    type_arguments,
    type_arguments_in,
)
from checker.lang.introspection import signature
from checker.lang.model import Model
from checker.lang.protocol import HANDLERS, C, H, M, N, NodeProtocol, R, S, T

_NAMES = {
    N: "the nodes",
    S: "a node's state",
    M: "the messages",
    T: "the timers",
    C: "the commands",
    R: "the replies",
}


def check_node_protocol(cls: type[Any]) -> None:
    """Raise SpecError for a mistake in the node protocol that a model derives from, if there is one."""
    if not issubclass(cls, NodeProtocol):
        return
    _must_boot(cls)
    for name, types in HANDLERS.items():
        _handler(cls, name, types)
    _check_durability(cls)


def _must_boot(cls: type[Any]) -> None:
    """Check that a protocol says how a node begins; all else has a default."""
    if cls.boot is not NodeProtocol.boot:
        return
    above = (one for one in cls.__mro__[1:] if NodeProtocol in one.__mro__[1:])
    protocol = next((one for one in above if Model not in one.__mro__), cls)
    rename = "".join(
        f"Rename `{near}` to `boot`." for near in get_close_matches("boot", vars(protocol), n=1, cutoff=0.75)
    )
    raise SpecError(
        "protocol/no-boot",
        f"the node protocol `{protocol.__name__}` does not define `boot`",
        why="It gives the state of a node that has never run, and what a crash resets.",
        instead=rename or "Write def boot(self, me: Node) -> Server, with your names for the two types.",
        at=source.at_class(protocol),
    )


def _handler(cls: type[Any], name: str, types: tuple[TypeVar, ...]) -> None:
    """Check that a handler takes what its event has, in that order."""
    function: Callable[..., Any] = getattr(cls, name)
    if function is getattr(NodeProtocol, name):
        return
    bound = 0 if isinstance(inspect.getattr_static(cls, name), staticmethod) else 1
    given = type_arguments(cls, NodeProtocol)
    expected = [given.get(one, one) for one in types]
    declared = signature(function)
    try:
        declared.bind(*range(bound + len(types)))
    except TypeError:
        what = f"takes {len(declared.parameters) - bound} parameters after self, and should take {len(types)}"
    else:
        hints = method_hints(cls, function)
        found = [hints.get(each) for each in list(declared.parameters)[bound:]]
        wrong = [(hint, kind) for hint, kind in zip(found, expected, strict=False) if not _takes(hint, kind)]
        if not wrong:
            return
        what = f"takes only `{written(wrong[0][0])}` where `{written(wrong[0][1])}` may come"
        if wrong[0][0] in expected:
            what = "takes its parameters in another order"
    names = {N: "me", S: "node", M: "message", T: "timer", C: "command"}
    words = [names[one] for one in types]
    if name == "receive":
        words[2] = "sender"
    parameters = ", ".join(f"{word}: {written(kind)}" for word, kind in zip(words, expected, strict=True))
    raise SpecError(
        "protocol/handler-parameters",
        f"the handler `{name}` of `{cls.__name__}` {what}",
        why="The environment gives each handler what its event has, by place.",
        instead=f"Write def {name}(self, {parameters}).",
        at=source.at_function(function),
    )


def _takes(hint: Any, kind: Any) -> bool:
    """Whether a parameter with this annotation can be given each value of a type; of builtin types nothing is said."""
    return (
        not has_a_name(hint)
        or isinstance(kind, TypeVar)
        or extends(hint, kind)
        or all(
            isinstance(one, type) and isinstance(hint, type) and issubclass(one, hint)
            for one in members(kind)
        )
    )


def check_types(cls: type[Any]) -> None:
    """Check that each class extends the types that its bases give, and gives Cluster those of the protocol."""
    for owner in reversed(cls.__mro__):
        if not issubclass(owner, NodeProtocol) or issubclass(Cluster, owner):
            continue
        whole = type_arguments(owner, NodeProtocol)
        for base, types in _given_by_bases(owner):
            for parameter, kind in types.items():
                if not extends(whole[parameter], kind):
                    raise _differs(owner, base, parameter, kind, whole[parameter])
        given = type_arguments(owner, Cluster) if issubclass(owner, Cluster) else whole
        for parameter, kind in whole.items():
            if given[parameter] != kind and not isinstance(kind, TypeVar):
                raise _lacks(owner, parameter, given, whole)


def _differs(owner: type[Any], base: type[Any], parameter: TypeVar, kind: Any, other: Any) -> SpecError:
    """Two types, neither of which extends the other."""
    theirs = next(one for one, types in _given_by_bases(owner) if types[parameter] == other)
    why = "The methods of each base work on what that base has, so all of it must be there."
    union = " | ".join(dict.fromkeys(written(part) for part in (*members(kind), *members(other))))
    instead = f"Let {owner.__name__} give a type with the members of both: {union}."
    if parameter is S:
        together = f"class Both({written(other)}, {written(kind)})"
        instead = f"Write a record that derives from both, as in {together}, and give that: NodeProtocol[Node, Both, ...]."
    return SpecError(
        "protocol/type-arguments",
        f"`{owner.__name__}` has two types for {_NAMES[parameter]}: `{base.__name__}` has `{written(kind)}`, and "
        f"`{theirs.__name__}` has `{written(other)}`, which does not extend it",
        why=why,
        instead=instead,
        at=source.at_class(owner),
    )


def _lacks(owner: type[Any], parameter: TypeVar, given: dict[Any, Any], whole: dict[Any, Any]) -> SpecError:
    """An environment that knows less than the protocol."""
    other, kind = given[parameter], whole[parameter]
    protocol = next(one for one, types in _given_by_bases(owner) if types[parameter] == kind)
    lacks = f"lacks the type of {_NAMES[parameter]}" if other is Never else "differs"
    history = given.get(H)
    listed = _listed({**whole, **({} if history is None or isinstance(history, TypeVar) else {H: history})})
    return SpecError(
        "protocol/type-arguments",
        f"Cluster[...] of `{owner.__name__}` {lacks}: `{protocol.__name__}` has `{written(kind)}`"
        + ("" if other is Never else f", and it has `{written(other)}`"),
        why="The environment gives nodes only the messages, timers and commands whose types it has.",
        instead=f"Write Cluster[{listed}] as the last base of `{owner.__name__}`.",
        at=source.at_class(owner),
    )


def _given_by_bases(cls: type[Any]) -> Iterator[tuple[type[Any], dict[Any, Any]]]:
    """What each base of a class gives for the type parameters of a node protocol."""
    own = own_arguments(cls)
    for base, given in given_to_bases(cls):
        if issubclass(base, NodeProtocol):
            filled = {parameter: substitute(argument, own) for parameter, argument in given.items()}
            yield base, {p: substitute(a, filled) for p, a in type_arguments_in(base, NodeProtocol).items()}


def _listed(types: dict[Any, Any]) -> str:
    names = ["None" if kind is Never else written(kind) for kind in types.values()]
    while names[-1] == "None":
        names.pop()
    return ", ".join(names)


def written(hint: Any) -> str:
    """A type as a spec writes it."""
    if hint is Never or hint is type(None):
        return "None"
    if get_origin(hint) is Annotated:
        return written(hint.__origin__)
    if len(members(hint)) > 1:
        return " | ".join(written(part) for part in members(hint))
    return getattr(hint, "__name__", None) or str(hint)


@frozen
class Mark:
    """A mark somewhere inside the type of a field: what it says, and the field that it stands at."""

    durable: bool
    cls: type[Any]
    field: str


def _check_durability(cls: type[Any]) -> None:
    """Check that each field of a node's state says whether it survives a crash, once, and nothing inside differs."""
    hint = type_arguments(cls, NodeProtocol).get(S)
    state = get_origin(hint) or hint
    if not (isinstance(state, type) and attrs.has(state)):
        return
    marks = durability(state)
    hints = field_hints(state)
    for attribute in attrs.fields(state):
        name = attribute.name
        if name not in marks:
            raise SpecError(
                "protocol/unmarked-field",
                f"field `{name}` of `{state.__name__}` is marked neither durable nor volatile",
                why="A crash keeps the durable fields of a node and resets the volatile ones.",
                instead=f"Write {name}: Durable[...] or Volatile[...] around its type.",
                at=source.at_field(state, name),
            )
        for mark in _inside(hints[name], state, name, ()):
            if mark.durable != marks[name]:
                raise _without_effect(mark, state, name)


def _inside(hint: Any, cls: type[Any], name: str, around: tuple[Any, ...]) -> Iterator[Mark]:
    """Every mark in the type of a field, also in the fields of records there."""
    if get_origin(hint) is Annotated:
        yield from (Mark(one.durable, cls, name) for one in hint.__metadata__ if isinstance(one, Kept))
        hint = hint.__origin__
    for part in get_args(hint):
        yield from _inside(part, cls, name, around)
    record = get_origin(hint) or hint
    if isinstance(record, type) and attrs.has(record) and record not in around:
        given = own_arguments(hint)
        for field, inner in field_hints(record).items():
            yield from _inside(substitute(inner, given), record, field, (*around, record))


def _without_effect(mark: Mark, state: type[Any], name: str) -> SpecError:
    said, outside = ("durable", "volatile") if mark.durable else ("volatile", "durable")
    what = f"field `{mark.field}` of `{mark.cls.__name__}`" if mark.cls is not state else "a part of its type"
    return SpecError(
        "protocol/mark-inside",
        f"field `{name}` of `{state.__name__}` is {outside}, and {what} is marked {said}",
        why=f"A crash keeps or resets whole fields of a node's state, so all of `{name}` is {outside}.",
        instead=f"Make it a field of `{state.__name__}` of its own, marked {said.capitalize()}[...].",
        at=source.at_field(mark.cls, mark.field),
    )
