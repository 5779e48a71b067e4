"""What a class that extends a record of its bases must take care of, so that no inherited method loses what was added.

Each mistake is a located error.  That a class extends a type at all is checked in `checker.frontend.checks.node_protocols`.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from types import FunctionType
from typing import Annotated, Any, get_origin

import attrs

from checker.frontend.checks.node_protocols import written
from checker.frontend.classes import user_classes
from checker.frontend.references import lookup
from checker.lang import source
from checker.lang.bounds import Kept
from checker.lang.errors import SpecError
from checker.lang.extensions import extended_types, is_larger_record
from checker.lang.hints import extends, field_hints
from checker.lang.introspection import signature
from checker.lang.model import ROLE, Role


def check_extensions(cls: type[Any]) -> None:
    """Raise SpecError where a model extends a record, and something would lose or change what the record had."""
    larger = {old: new for old, new in extended_types(cls).items() if is_larger_record(old, new)}
    for old, new in larger.items():
        _check_fields(old, new)
    for name, function in _inherited(cls) if larger else ():
        for node, made in _records_made(function):
            if made in larger:
                raise _loses(cls, name, function, node, made, larger[made])


def _check_fields(old: type[Any], new: type[Any]) -> None:
    """Check that a record declares no field of its base anew as something else."""
    before, after = field_hints(old), field_hints(new)
    for name, hint in before.items():
        here = after[name]
        if here == hint or (_marks(here) == _marks(hint) and extends(_bare(here), _bare(hint))):
            continue
        raise SpecError(
            "protocol/changed-field",
            f"field `{name}` of `{new.__name__}` is `{_shown(here)}`, and of `{old.__name__}`, which it extends, "
            f"`{_shown(hint)}`",
            why="The methods for the smaller record work on this field as they know it, and a crash keeps or resets it as "
            "it is marked last.",
            instead=f"Leave `{name}` out of `{new.__name__}`, or give the new field another name.",
            at=source.at_field(new, name),
        )


def _marks(hint: Any) -> tuple[Any, ...]:
    return tuple(mark for mark in getattr(hint, "__metadata__", ()) if isinstance(mark, Kept))


def _bare(hint: Any) -> Any:
    return hint.__origin__ if get_origin(hint) is Annotated else hint


def _shown(hint: Any) -> str:
    mark = next((("Durable" if one.durable else "Volatile") for one in _marks(hint)), None)
    inside = written(_bare(hint))
    return inside if mark is None else f"{mark}[{inside}]"


def _inherited(cls: type[Any]) -> Iterator[tuple[str, FunctionType]]:
    """The methods that a class has from those that it derives from, and that nothing overrides.

    A refinement mapping is none of them: it leads to the states of another model, whose records may be the smaller ones.
    """
    for owner in user_classes(cls):
        for name, value in vars(owner).items():
            role = getattr(value, ROLE, None)
            if isinstance(role, Role) and role.kind == "refines":
                continue
            if inspect.isfunction(value) and inspect.getattr_static(cls, name) is value:
                yield name, value


def _records_made(function: FunctionType) -> Iterator[tuple[ast.Call, type[Any]]]:
    """The calls in a function that make a record, and its class; what `extend` is given is made to be extended."""
    definition = source.code_node(function.__code__)
    if definition is None:
        return
    waiting: list[ast.AST] = [definition]
    while waiting:
        node = waiting.pop()
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            if node.func.id == "extend":
                continue
            made = lookup(function, node.func.id)
            if isinstance(made, type) and attrs.has(made):
                yield node, made
        waiting.extend(ast.iter_child_nodes(node))


def _loses(
    cls: type[Any], name: str, function: FunctionType, node: ast.Call, old: type[Any], new: type[Any]
) -> SpecError:
    added = [
        one.name for one in attrs.fields(new) if one.name not in {each.name for each in attrs.fields(old)}
    ]
    owner = next(one for one in cls.__mro__ if function in vars(one).values())
    values = ", ".join(f"{each}=..." for each in added)
    arguments = ", ".join(list(signature(function).parameters)[1:])
    return SpecError(
        "protocol/lost-fields",
        f"`{name}` of `{owner.__name__}` makes a `{old.__name__}`, and `{cls.__name__}` has `{new.__name__}` in its place",
        why=f"The new record would lack {', '.join(f'`{each}`' for each in added)}.",
        instead=f"Override it, and return extend(super().{name}({arguments}), {new.__name__}, {values}); or let "
        f"`{owner.__name__}` change the record that there is, with evolve(...).",
        at=source.at_node(function.__code__.co_filename, node),
    )
