"""Find the steps that only one version of a model has, by checking a refinement with the identity mapping.

The search explores one version. The first step that the other version lacks ends a shortest trace, all of
whose earlier steps are common to both.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping
from types import FunctionType
from typing import Any

import attrs

from checker.changes.rewriting import Draft, derived
from checker.frontend.declarations import Declaration
from checker.lang.introspection import set_annotations
from checker.lang.model import ROLE, Role
from checker.lang.types import RecordType
from checker.result.codec import decode, encode

MAPPING = "same_state"
"""The name of the refinement."""


CONVERTED = "in_other_classes"
"""The name of the function that the mapping calls to convert a state to the other version's classes."""


def same_shape(left: Any, right: Any) -> bool:
    """True if two types are equal except for the identity of their classes, which have the same names and fields."""
    if isinstance(left, type) and isinstance(right, type):
        members = [list(getattr(each, "__members__", ())) for each in (left, right)]
        return left is right or (left.__name__ == right.__name__ and members[0] == members[1])
    if type(left) is not type(right):
        return False
    if isinstance(left, tuple):
        return len(left) == len(right) and all(map(same_shape, left, right))
    if attrs.has(type(left)):
        names = [field.name for field in attrs.fields(type(left)) if field.eq]
        return all(same_shape(getattr(left, name), getattr(right, name)) for name in names)
    return bool(left == right)


def same_state(model: Any, state: Any) -> Any:
    """Map a state to itself: the refinement mapping between two versions."""
    return state


def with_identity_refinement(
    cls: type[Any],
    declared: Declaration,
    other: type[Any],
    constants: Mapping[str, str] | None = None,
    state: RecordType | None = None,
) -> type[Any]:
    """Derive a model with the extra property `same_state`: every step is also a step of `other`.

    `constants` sets the constants whose values differ in `other`, as expressions. Pass `state`, the state
    type of `other`, if it has the same shape but different classes. Only the Python engine can convert
    between such classes.
    """
    other_state = declared.state if state is None else state
    names = {CONVERTED: lambda value: decode(encode(value, declared.state), other_state)}
    mapping = FunctionType(same_state.__code__, {**same_state.__globals__, **names}, MAPPING)
    set_annotations(mapping, {"state": declared.state.cls, "return": other_state.cls})
    mapping.__doc__ = f"Each step is one that {other.__name__} has too."
    setattr(mapping, ROLE, Role("refines", other, tuple((constants or {}).items())))
    result = "state" if other_state == declared.state else f"{CONVERTED}(state)"
    node = ast.parse(f"def {MAPPING}(model, state):\n    return {result}").body[0]
    assert isinstance(node, ast.FunctionDef)
    return derived(cls, cls.__name__, [Draft(node, mapping)])
