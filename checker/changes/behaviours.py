"""Finds steps that only one version of a model has, by checking a refinement whose mapping is the identity.

The search goes through the states of one version. Its first step that the other version lacks ends a shortest run, all
of whose steps before that one both versions have.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping
from types import FunctionType
from typing import Any

import attrs

from checker.changes.rewriting import Draft, derived
from checker.lang.declarations import Declaration
from checker.lang.introspection import set_annotations
from checker.lang.model import ROLE, Role
from checker.lang.types import RecordType
from checker.result.codec import decode, encode

MAPPING = "same_state"
"""The name of the refinement."""


CONVERTED = "in_other_classes"
"""What a mapping calls between states that are made of other classes."""


def same_shape(one: Any, other: Any) -> bool:
    """Whether two types differ in nothing but which classes they name: these have the same names and fields."""
    if isinstance(one, type) and isinstance(other, type):
        members = [list(getattr(each, "__members__", ())) for each in (one, other)]
        return one is other or (one.__name__ == other.__name__ and members[0] == members[1])
    if type(one) is not type(other):
        return False
    if isinstance(one, tuple):
        return len(one) == len(other) and all(map(same_shape, one, other))
    if attrs.has(type(one)):
        names = [field.name for field in attrs.fields(type(one)) if field.eq]
        return all(same_shape(getattr(one, name), getattr(other, name)) for name in names)
    return bool(one == other)


def same_state(model: Any, state: Any) -> Any:
    """The mapping from a version to another: their states are the same."""
    return state


def within(
    cls: type[Any],
    declared: Declaration,
    other: type[Any],
    constants: Mapping[str, str] | None = None,
    state: RecordType | None = None,
) -> type[Any]:
    """A version of a model, with the property `same_state`: each of its steps is one of the other version.

    `constants` are those that have other values there, as expressions.  `state` is the type of a state there, where it
    has the same shape and is made of other classes: only CPython can take a state from one to the other.
    """
    there = declared.state if state is None else state
    names = {CONVERTED: lambda value: decode(encode(value, declared.state), there)}
    like = FunctionType(same_state.__code__, {**same_state.__globals__, **names}, MAPPING)
    set_annotations(like, {"state": declared.state.cls, "return": there.cls})
    like.__doc__ = f"Each step is one that {other.__name__} has too."
    setattr(like, ROLE, Role("refines", other, tuple((constants or {}).items())))
    result = "state" if there == declared.state else f"{CONVERTED}(state)"
    node = ast.parse(f"def {MAPPING}(model, state):\n    return {result}").body[0]
    assert isinstance(node, ast.FunctionDef)
    return derived(cls, cls.__name__, [Draft(node, like)])
