"""Checks the marks that say which fields of a node's state survive a crash, and finds marks without effect.

A crash keeps or resets whole fields of the state of a node.  So a mark deeper inside a field, in a record, a map,
a tuple or a union, has no effect, and one that says the opposite is an error.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated, Any, get_args, get_origin

import attrs
from attrs import frozen

from checker.lang import source
from checker.lang.bounds import Kept
from checker.lang.errors import SpecError
from checker.lang.hints import durability, field_hints, own_arguments, substitute, type_arguments
from checker.lang.protocol import NodeProtocol, S


@frozen
class Mark:
    """A mark somewhere inside the type of a field: what it says, and the field that it stands at."""

    durable: bool
    cls: type[Any]
    field: str


def check_durability(cls: type[Any]) -> None:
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
